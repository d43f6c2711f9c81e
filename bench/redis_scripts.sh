#!/usr/bin/env bash
# Runs a rate limiter as a script against servers on loopback with redis-benchmark, in turns, and prints the medians.
#   bench/redis_scripts.sh PORT...
# Each port must lead all keys: `ringraft cluster start --dir DIR --groups 1` and the leader's port, or one Redis.
# ROUNDS (default 3) and REQUESTS (default 20000 for many clients, a tenth for one) set the length. The keys expire.
# RINGRAFT names the binary that takes the turns.
set -euo pipefail
if [ $# -lt 1 ]; then
    sed -n '2,6s/^# //p' "$0" >&2
    exit 2
fi
rounds=${ROUNDS:-3} requests=${REQUESTS:-20000}
limiter="local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], 60) end return n"
# shellcheck source=tools/scripts/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/../tools/scripts/common.sh"
probe="$(dirname "${BASH_SOURCE[0]}")/probe.py"

for load in '1 1' '8 1' '64 1' '32 100000'; do
    read -r clients keys <<<"$load"
    commands=()
    for port in "$@"; do
        name=$(redis-cli -p "$port" SCRIPT LOAD "$limiter")
        count=$((clients == 1 ? requests / 10 : requests))
        commands+=("${probe@Q} redis-benchmark $count -p $port -c $clients -r $keys EVALSHA $name 1 limit:__rand_int__")
    done
    "$RINGRAFT" bench turns --rounds "$rounds" --figure={achieved_ops_s,p50_ms,p99_ms,max_ms} "${commands[@]}"
done
