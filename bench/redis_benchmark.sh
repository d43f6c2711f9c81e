#!/usr/bin/env bash
# Loads a ringraft cluster and one Redis on loopback with redis-benchmark, in turns, and prints the medians.
#   bench/redis_benchmark.sh RINGRAFT_PORT REDIS_PORT [ROUNDS]
# Several nodes must lead groups: `ringraft cluster start --dir DIR --groups 3 --port RINGRAFT_PORT`.
# bench/rivals.sh starts the Redis. Both keep the keys of the load. RINGRAFT names the binary that takes the turns.
set -euo pipefail
if [ $# -lt 2 ]; then
    sed -n '2,5s/^# //p' "$0" >&2
    exit 2
fi
ringraft=$1 redis=$2 rounds=${3:-5}
# shellcheck source=tools/scripts/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/../tools/scripts/common.sh"
probe="$(dirname "${BASH_SOURCE[0]}")/probe.py"

for pipeline in 1 16; do
    # With --cluster, redis-benchmark rounds its time up to 250 ms, so a run must take seconds.
    requests=${REQUESTS:-$((pipeline == 1 ? 150000 : 1200000))}
    for connections in 64 256; do
        load="${probe@Q} redis-benchmark $requests -t set -d 128 -r 100000 -c $connections -P $pipeline"
        "$RINGRAFT" bench turns --rounds "$rounds" --figure achieved_ops_s --figure client_cpu_us \
            "$load -p $redis" "$load -p $ringraft --cluster"
    done
done
