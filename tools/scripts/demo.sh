#!/usr/bin/env bash
# Starts a fresh cluster of three nodes, shows the leader, runs put, get, delete, get and status, and stops cleanly.
#   tools/scripts/demo.sh
# Environment: RINGRAFT (the binary; default: the release build of this tree).
set -euo pipefail
# shellcheck source=tools/scripts/common.sh
source "$(dirname "${BASH_SOURCE[0]}")/common.sh"

# On the disk of the working directory: the temporary directory may be in memory.
directory=$(mktemp -d "$PWD/.demo-XXXXXX")
cluster=$directory/cluster
finish() {
    "$RINGRAFT" cluster stop --dir "$cluster" >/dev/null 2>&1 || true
    rm -rf "$directory"
}
trap finish EXIT

show() { # show COMMAND ARGUMENTS...
    printf '\n$ ringraft %s\n' "$*"
    "$RINGRAFT" "$@" --dir "$cluster"
}

show cluster start
show cluster leader
show put greeting hello
show get greeting
show delete greeting
code=0
show get greeting || code=$?
[ "$code" -eq 3 ] || { echo "a deleted key must not be found (exit code 3), this was $code" >&2; exit 1; }
echo '(not found: exit code 3)'
show cluster status
show cluster stop
