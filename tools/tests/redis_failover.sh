#!/usr/bin/env bash
# Tests third-party Redis clients while leaders change: bash tools/tests/redis_failover.sh [BINARY [--only idle|busy|haproxy]]
# Makes a Python environment in the build directory. Needs haproxy.
set -euo pipefail
name=redis-failover
# shellcheck source=tools/tests/with_python.sh
source "$(dirname "${BASH_SOURCE[0]}")/with_python.sh"
install 'limits, redis' 'limits==5.8.0' 'redis==8.2.1'
"$environment/bin/python" -B tools/tests/redis_failover.py "$binary" "${@:2}"
