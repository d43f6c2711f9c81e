#!/usr/bin/env bash
# Changes three nodes from one shard to two and back under `bench --verify`, and prints how long requests waited.
#   bench/shards.sh RINGRAFT [KEYS [SECONDS]]
# RINGRAFT is a binary. The cluster holds KEYS (100,000) keys, and each way has SECONDS (20). The nodes listen on loopback.
set -euo pipefail
export LC_ALL=C
if [ $# -lt 1 ]; then
    sed -n '2,4s/^# //p' "$0" >&2
    exit 2
fi
ringraft=$1 keys=${2:-100000} seconds=${3:-20}
# The address derives from the process id, so that the load cannot reach another cluster on the same ports.
host=127.$((128 + ($$ >> 16))).$((($$ >> 8) & 255)).$(($$ & 255))
export RINGRAFT_ENDPOINTS=$host:27400,$host:27410,$host:27420
dir=$(mktemp -d) pids=()
trap '[ $? -eq 0 ] || tail -n 20 "$dir"/*.log >&2; kill "${pids[@]}" 2>/dev/null; wait; rm -rf "$dir"' EXIT

start() { # start NODE [FLAG]
    "$ringraft" node --id "$1" --data-dir "$dir/$1" --peers "1=$host:27400,2=$host:27410,3=$host:27420" "${@:2}" \
        2>>"$dir/node-$1.log" &
    pids[$1]=$!
}

healthy() { "$ringraft" wait --healthy --timeout-ms 120000 "$@" >>"$dir/wait.log" 2>&1; }

for node in 1 2 3; do start $node --init; done
healthy
"$ringraft" bench --endpoints "$RINGRAFT_ENDPOINTS" --keys "$keys" --preload always --keep-keys --closed --warmup 0s \
    --duration 100ms >"$dir/preload.log" 2>&1
for shards in 2 1; do
    "$ringraft" bench --endpoints "$RINGRAFT_ENDPOINTS" --verify --rate 1000 --warmup 0s --duration "${seconds}s" --json \
        --fail-if 'errors>0' >"$dir/report.json" 2>"$dir/bench.log" &
    pids[0]=$!
    sleep 1
    began=$SECONDS
    "$ringraft" node shards $shards --timeout-ms 60000 >>"$dir/wait.log"
    for node in 1 2 3; do
        healthy --node $node
        kill "${pids[$node]}"
        wait "${pids[$node]}"
        start $node
    done
    healthy
    took=$((SECONDS - began))
    kill -0 "${pids[0]}" || { echo 'the load ended before the change: give more SECONDS' >&2; exit 1; }
    wait "${pids[0]}"
    longest=$(python3 -c 'import json, sys; print(round(json.load(sys.stdin)["latency_us"]["max"] / 1e6, 1))' <"$dir/report.json")
    echo "to $shards shard(s): $took s in all, the longest request took $longest s; none failed, and all were linearizable"
done
