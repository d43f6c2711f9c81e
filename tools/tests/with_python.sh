# For tests by clients in Python: source it after `name=...`, which names the environment.
# Provides a Python environment in the build directory and a directory for a cluster. The cluster stops on exit, even on failure.
# shellcheck shell=bash

set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
build=${CARGO_TARGET_DIR:-target}
environment=$build/${name:?}
binary=${1:-$build/debug/ringraft}
cluster=$(mktemp -d "$build/$name-XXXXXX")

stop() {
    "$binary" cluster stop --dir "$cluster" >/dev/null || return 1
    rm -rf "$cluster"
}

finish() {
    stop 2>/dev/null || rm -rf "$cluster"
}
trap finish EXIT

# Installs packages unless these modules are there: install MODULES PACKAGE...
install() {
    local modules=$1
    shift
    [ -x "$environment/bin/python" ] || python3 -m venv "$environment"
    "$environment/bin/python" -c "import $modules" 2>/dev/null ||
        "$environment/bin/pip" install --quiet --disable-pip-version-check "$@"
}

# Starts a cluster with small logs: start OPTION...
start() {
    "$binary" cluster start --dir "$cluster" "$@" -- --segment-bytes 32MiB --segment-pool 1 >/dev/null
}
