#!/usr/bin/env bash
# Tests the Redis protocol with redis-py, a third-party client: bash tools/tests/redis_client.sh [BINARY]
# Makes a Python environment in the build directory, starts a cluster beside it, and stops it at the end, even on failure.
set -euo pipefail
name=redis-client
# shellcheck source=tools/tests/with_python.sh
source "$(dirname "${BASH_SOURCE[0]}")/with_python.sh"
install redis 'redis==8.2.1'

start --groups 6 --shards 2
"$environment/bin/python" -B tools/tests/redis_client.py "$binary" "$cluster"
stop

start --secure
"$binary" access user admin --role admin --dir "$cluster" >/dev/null
"$binary" access role shop --read shop/ --write shop/ --dir "$cluster" >/dev/null
"$binary" access user shop --role shop --dir "$cluster" >/dev/null
"$binary" access on --dir "$cluster" >/dev/null
"$binary" access token shop --to "$cluster/shop" --dir "$cluster" >/dev/null
"$environment/bin/python" -B tools/tests/redis_client.py "$binary" "$cluster" --secure
