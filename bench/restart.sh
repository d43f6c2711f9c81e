#!/usr/bin/env bash
# Times how long a local cluster needs to get healthy: after one node was down under load, and after a stop of all.
#   bench/restart.sh RINGRAFT GROUPS [PUTS]
# RINGRAFT is a binary. PUTS (1,000,000) are written while the node is down. The data is in a temporary directory.
set -euo pipefail
export LC_ALL=C
if [ $# -lt 2 ]; then
    sed -n '2,4s/^# //p' "$0" >&2
    exit 2
fi
ringraft=$1 groups=$2 puts=${3:-1000000}
dir=$(mktemp -d)
trap '"$ringraft" cluster stop --dir "$dir" >/dev/null; rm -rf "$dir"' EXIT

pids() {
    sed -n 's/.*"pid": \([0-9]*\).*/\1/p' "$dir/cluster.json"
}

most() { # most FILE FIELD: the highest value of a field of /proc/PID/FILE among the nodes
    for pid in $(pids); do awk -v field="$2:" '$1 == field { print $2 }' "/proc/$pid/$1"; done | sort -n | tail -n 1
}

start() { # start WHAT: starts the stopped nodes, and prints one line
    local TIMEFORMAT=%1R seconds
    seconds=$({ time {
        "$ringraft" cluster start --dir "$dir" --patience-seconds 300 >/dev/null 2>&3 &&
            "$ringraft" wait --healthy --dir "$dir" --timeout-ms 300000 >/dev/null 2>&3
    }; } 3>&2 2>&1)
    echo "$1: healthy after $seconds s; per node at most $(($(most io read_bytes) >> 20)) MiB read," \
        "$(($(most status VmHWM) >> 10)) MiB of memory"
}

endpoints=$("$ringraft" cluster start --dir "$dir" --groups "$groups" | sed -n 's/.*endpoints: //p')
down=$(pids | tail -n 1)
kill "$down"
tail --pid="$down" -f /dev/null
"$ringraft" bench --endpoints "${endpoints%,*}" --closed --operations "$puts" --warmup 0s --duration 10m >/dev/null
start 'one node was down'
"$ringraft" cluster stop --dir "$dir" >/dev/null
start 'all nodes were stopped'
