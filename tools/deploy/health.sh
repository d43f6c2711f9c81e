#!/usr/bin/env bash
# The health check of the image, which has no curl. It asks /readyz, or else connects to the node's first shard.
set -euo pipefail

connect() { # connect HOST:PORT
    local host=${1%:*}
    host=${host//[][]/}
    exec 3<>"/dev/tcp/${host:-0.0.0.0}/${1##*:}"
}

address=${RINGRAFT_METRICS_ADDRESS:-}
[ "${RINGRAFT_TLS:-}" = require ] || address=${address:-${RINGRAFT_HTTP_ADDRESS:-}}
if [ -z "$address" ]; then
    connect "${RINGRAFT_LISTEN:-$HOSTNAME:7100}"
    exit
fi
connect "$address"
printf 'GET /readyz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' >&3
answer=$(cat <&3)
echo "${answer##*$'\r\n'}"
[[ $answer == 'HTTP/1.1 200 '* ]]
