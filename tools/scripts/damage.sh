#!/usr/bin/env bash
# Damages the files of a secured cluster under `bench --verify`, each time on another node, and expects it to heal unaided.
#   tools/scripts/damage.sh [ROUNDS [SECONDS_PER_ROUND [ARGUMENTS of `ringraft bench`]]]      default: 20 rounds of 30 s
# In every second round the node is also killed, and started again as a service manager would do it.
# Environment: RESULTS (default .results/damage), RINGRAFT (the binary; default: the release build of this tree).
set -euo pipefail
# shellcheck source=tools/scripts/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

rounds=${1:-20} seconds=${2:-30}
shift $(($# < 2 ? $# : 2))
results=${RESULTS:-.results/damage}/$(date -u +%Y%m%dT%H%M%SZ)
cluster=$results/cluster
mkdir -p "$results"
trap 'kill $(jobs -p) 2>/dev/null || true; "$RINGRAFT" cluster stop --dir "$cluster" >/dev/null' EXIT
"$RINGRAFT" cluster start --dir "$cluster" --secure --groups 3 -- --repair-pause-ms 0 \
    --scrub-interval-ms 1000 --snapshot-log-bytes 8MiB >"$results/start.txt"
endpoints=$(sed -n 's/.*endpoints: //p' "$results/start.txt")
"$RINGRAFT" bench --credentials "$cluster/tls/admin.json" --endpoints "$endpoints" --verify --duration "$((rounds * seconds))s" \
    --fail-if 'errors>0' --output "$results/bench" "$@" >"$results/bench.txt" 2>&1 &
bench=$!

for round in $(seq "$rounds"); do
    sleep $((round == 1 ? seconds / 2 : seconds))
    node=$(((round - 1) % 3 + 1))
    if ((round % 2 == 0)); then
        kill -KILL "$(sed -n 's/.*"pid": \([0-9]*\).*/\1/p' "$cluster/cluster.json" | sed -n "${node}p")"
    fi
    for file in "$cluster/node-$node"/data/wal/shard-0/*.{segment,snapshot}; do
        dd if=/dev/urandom of="$file" bs=4096 count=3 conv=notrunc,nocreat,fsync status=none 2>/dev/null || true
    done
    if ((round % 2 == 0)); then
        "$RINGRAFT" cluster start --dir "$cluster" >>"$results/start.txt" &
    fi
done

status=0
wait $bench || status=$?
cat "$results/bench.txt"
"$RINGRAFT" wait --dir "$cluster" --healthy --timeout-ms 60000 || status=$?
echo "repairs: $(cat "$cluster"/node-*/log | grep -c 'the repair is complete')," \
    "files replaced from memory: $(cat "$cluster"/node-*/log | grep -c 'is damaged (')"
echo "results: $results"
exit $status
