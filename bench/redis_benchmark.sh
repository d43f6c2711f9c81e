#!/usr/bin/env bash
# Loads a ringraft cluster and one Redis on loopback with redis-benchmark, in turns, and prints the medians.
#   bench/redis_benchmark.sh RINGRAFT_PORT REDIS_PORT [ROUNDS]
# Several nodes must lead groups: `ringraft cluster start --dir DIR --groups 3 --port RINGRAFT_PORT`.
# bench/rivals.sh starts the Redis. Both keep the keys of the load.
set -euo pipefail
export LC_ALL=C
if [ $# -lt 2 ]; then
    sed -n '2,5s/^# //p' "$0" >&2
    exit 2
fi
ringraft=$1 redis=$2 rounds=${3:-5}

# Prints the SETs per second, and the microseconds of CPU that redis-benchmark itself needs for each.
run() { # run REQUESTS ARGUMENTS...
    local TIMEFORMAT='cpu,%U,%S' said
    if ! said=$({ time timeout 300 redis-benchmark -t set -d 128 -r 100000 --csv -n "$@"; } 2>&1); then
        echo "redis-benchmark -n $* failed: ${said%cpu,*}" >&2
        return 1
    fi
    tr -d '"' <<<"$said" | awk -F, -v n="$1" '$1 == "SET" { rate = $2 } $1 == "cpu" { print rate, ($2 + $3) * 1e6 / n }'
}

median() { # median EXPRESSION: of the lines in $rows
    printf '%s' "$rows" | awk "{ print $1 }" | sort -g | sed -n "$(((rounds + 1) / 2))p"
}

echo '| connections | pipeline | ringraft, SET/s | Redis, SET/s | ratio | CPU of the client per SET, us: ringraft | Redis |'
echo '|---|---|---|---|---|---|---|'
for pipeline in 1 16; do
    # With --cluster, redis-benchmark rounds its time up to 250 ms, so a run must take seconds.
    requests=$((pipeline == 1 ? 150000 : 1200000))
    for connections in 64 256; do
        rows=
        for _ in $(seq "$rounds"); do
            rows+="$(run "$requests" -c "$connections" -P "$pipeline" -p "$ringraft" --cluster) "
            rows+="$(run "$requests" -c "$connections" -P "$pipeline" -p "$redis")"$'\n'
        done
        # shellcheck disable=SC2016 # awk expands the fields
        printf '| %d | %d | %.0f | %.0f | %.2f | %.1f | %.1f |\n' "$connections" "$pipeline" \
            "$(median '$1')" "$(median '$3')" "$(median '$1 / $3')" "$(median '$2')" "$(median '$4')"
    done
done
