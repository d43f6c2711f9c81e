#!/usr/bin/env bash
# Rolls a cluster under load from one release to the next, node by node, and checks that there is no way back.
#   tools/tests/upgrade.sh BEFORE [AFTER]
# BEFORE and AFTER are `ringraft` binaries; AFTER is the release build of this tree unless it is named.
# No operation may fail, and locks keep their length. tools/tests/releases/build.sh builds a release.
set -euo pipefail
before=$(realpath "$1")
after=$(realpath "${2:-$(dirname "${BASH_SOURCE[0]}")/../../target/release/ringraft}")

directory=$(mktemp -d "$PWD/.upgrade-XXXXXX")
cluster=$directory/cluster
finish() {
    touch "$directory/rolled"
    wait
    "$after" cluster stop --dir "$cluster" >/dev/null 2>&1 || true
    rm -rf "$directory"
}
trap finish EXIT

node_pid() { # node_pid ID
    python3 -c 'import json, sys
print(next(node["pid"] for node in json.load(open(sys.argv[1]))["nodes"] if node["id"] == int(sys.argv[2])))' \
        "$cluster/cluster.json" "$1"
}

node_release() { # node_release ID
    "$after" status --json --dir "$cluster" | python3 -c 'import json, sys
print(next(shard["release"] for shard in json.load(sys.stdin)["shards"] if shard["node"] == int(sys.argv[1])))' "$1"
}

# Stops one node gracefully.
stop() { # stop ID
    local pid
    pid=$(node_pid "$1")
    kill -TERM "$pid"
    timeout 60 tail --pid "$pid" --sleep-interval 0.05 --follow /dev/null
}

# Starts the stopped node with this binary; returns when the cluster serves.
start() { # start ID BINARY
    "$2" cluster start --dir "$cluster" >/dev/null
    "$after" wait --healthy --timeout-ms 60000 --dir "$cluster" >/dev/null

    [ "ringraft $(node_release "$1")" = "$("$2" -V)" ] || { echo "node $1 does not run $2" >&2; exit 1; }
    sleep 2 # each mixture of releases serves for a while
}

# Puts load on the cluster until all nodes are rolled, for ten minutes at most.
load() { # load BINARY REPORT
    for _ in {1..60}; do
        "$1" bench --endpoints "$endpoints" --rate 300 --duration 10s --json >"$2"
        [ ! -e "$directory/rolled" ] || return 0
    done
    return 1
}

"$before" cluster start --dir "$cluster" --groups 2 >/dev/null
"$before" put kept 'from BEFORE' --dir "$cluster" >/dev/null
endpoints=$(python3 -c 'import json, sys
print(",".join(node["addresses"][0] for node in json.load(open(sys.argv[1]))["nodes"]))' "$cluster/cluster.json")

# Some of the locks end during the upgrade, and some outlast it.
locks() { python3 "$(dirname "${BASH_SOURCE[0]}")/upgrade_locks.py" "$endpoints" "$directory/locks.json" "$1"; }
locks take

# A client of each release holds a lock during all steps, and one of the other release waits for it.
holders=()
hold() { # hold NAME HOLDER WAITER
    local file=$directory/$1
    # shellcheck disable=SC2016 # the inner shell expands them
    "$2" lock "$1" --endpoints "$endpoints" -- \
        sh -c 'touch "$0.held"; until [ -e "$1" ]; do sleep 0.1; done; touch "$0.done"' "$file" "$directory/rolled" &
    holders+=($!)
    until [ -e "$file.held" ]; do kill -0 $!; sleep 0.1; done
    "$3" lock "$1" --endpoints "$endpoints" --wait-ms 600000 -- test -e "$file.done" &
    holders+=($!)
}
hold old "$before" "$after"
hold new "$after" "$before"

# Clients of both releases run during all steps.
loads=()
for binary in "$before" "$after"; do
    load "$binary" "$directory/load-${#loads[@]}.json" &
    loads+=($!)
done

for id in 1 2 3; do
    stop "$id"
    start "$id" "$after"
    locks check
    echo "node $id runs the new release"
done

# The old binary would misread what the new one writes, so it must refuse the data directory.
stop 2
if refusal=$("$before" cluster start --dir "$cluster" 2>&1); then
    echo 'BEFORE starts on a directory of AFTER' >&2
    exit 1
fi
grep --quiet 'format' <<<"$refusal" || { echo "$refusal" >&2; exit 1; }
start 2 "$after"

touch "$directory/rolled"
for number in "${!loads[@]}"; do
    wait "${loads[$number]}" || { cat "$directory/load-$number.json"; echo "operations failed during the upgrade" >&2; exit 1; }
done
for pid in "${holders[@]}"; do
    wait "$pid" || { echo 'a lock was lost during the upgrade, or had two holders' >&2; exit 1; }
done

locks check
[ "$("$after" get kept --dir "$cluster")" = 'from BEFORE' ] || { echo 'a value is lost' >&2; exit 1; }
"$after" wait --healthy --timeout-ms 60000 --dir "$cluster" >/dev/null
echo 'rolled three nodes under load: no operation failed, and the locks kept their length'
