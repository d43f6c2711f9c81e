#!/usr/bin/env bash
# redis-py's own tests of Redis Cluster, from its source package: bash tools/tests/redis_suite.sh [BINARY]
# The results must match tools/tests/redis_suite.txt. Nothing of the package is kept outside of the build directory.
set -euo pipefail
name=redis-suite
# shellcheck source=tools/tests/with_python.sh
source "$(dirname "${BASH_SOURCE[0]}")/with_python.sh"
install 'redis, hiredis, pytest, pytest_asyncio, pytest_timeout, numpy, packaging, ujson, click, xxhash' \
    redis==8.2.1 hiredis==3.5.0 pytest==9.2.0 pytest-asyncio==1.5.0 pytest-timeout==2.4.0 \
    numpy packaging ujson click xxhash
if [ ! -d "$environment/redis-8.2.1/tests" ]; then
    "$environment/bin/pip" download --quiet --disable-pip-version-check --no-deps --no-binary redis \
        --dest "$environment" redis==8.2.1
    tar -xzf "$environment/redis-8.2.1.tar.gz" -C "$environment"
fi

# These tests expect that one node leads everything: they talk to it as to a single server too.
start --groups 1
"$environment/bin/python" -B tools/tests/redis_suite.py "$environment/redis-8.2.1" "$cluster"
stop
