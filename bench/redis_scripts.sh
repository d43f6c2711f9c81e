#!/usr/bin/env bash
# Runs a rate limiter as a script against servers on loopback with redis-benchmark, in turns, and prints the medians.
#   bench/redis_scripts.sh PORT...
# Each port must lead all keys: `ringraft cluster start --dir DIR --groups 1` and the leader's port, or one Redis.
# ROUNDS (default 3) and REQUESTS (default 20000 for many clients, a tenth for one) set the length. The keys expire.
set -euo pipefail
export LC_ALL=C
if [ $# -lt 1 ]; then
    sed -n '2,5s/^# //p' "$0" >&2
    exit 2
fi
rounds=${ROUNDS:-3} requests=${REQUESTS:-20000}
limiter="local n = redis.call('INCR', KEYS[1]) if n == 1 then redis.call('EXPIRE', KEYS[1], 60) end return n"

# Prints the scripts per second, and the median, p99 and longest wait in milliseconds.
run() { # run PORT CLIENTS KEYS
    local name
    name=$(redis-cli -p "$1" SCRIPT LOAD "$limiter")
    timeout 300 redis-benchmark -p "$1" -c "$2" -r "$3" -n $(($2 == 1 ? requests / 10 : requests)) --csv \
        EVALSHA "$name" 1 limit:__rand_int__ | tr -d '"' | awk -F, 'NR == 2 { print $2, $5, $7, $8 }'
}

median() { # median PORT COLUMN: of the lines in $rows
    awk -v port="$1" -v column="$2" '$1 == port { print $(column + 1) }' <<<"$rows" | sort -g | sed -n "$(((rounds + 1) / 2))p"
}

echo '| clients | keys | port | scripts/s | median, ms | p99 | longest |'
echo '|---|---|---|---|---|---|---|'
for load in '1 1' '8 1' '64 1' '32 100000'; do
    read -r clients keys <<<"$load"
    rows=
    for _ in $(seq "$rounds"); do
        for port in "$@"; do
            rows+="$port $(run "$port" "$clients" "$keys")"$'\n'
        done
    done
    for port in "$@"; do
        printf '| %d | %d | %d | %.0f | %.2f | %.2f | %.2f |\n' "$clients" "$keys" "$port" \
            "$(median "$port" 1)" "$(median "$port" 2)" "$(median "$port" 3)" "$(median "$port" 4)"
    done
done
