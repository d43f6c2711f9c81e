#!/usr/bin/env bash
# Compiles the program of each release against this tree, and runs it against a cluster.
#   tools/tests/releases/programs.sh [BINARY]
# BINARY runs the cluster; it is the dev build of this tree unless it is named.
set -euo pipefail
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../..")
build=$(realpath -m "${CARGO_TARGET_DIR:-$root/target}")
binary=$(realpath "${1:-$build/debug/ringraft}")

cd "$root"
# With these arguments, both commands reuse what the steps `clippy` and `tests` of CI have compiled.
cargo clippy --quiet --locked --workspace --examples --features ringraft-releases/signatures -- -D warnings
cargo build --quiet --locked --workspace --examples --features ringraft-releases/programs

mkdir -p "$build/releases"
cluster=$(mktemp -d "$build/releases/cluster-XXXXXX")
finish() {
    "$binary" cluster stop --dir "$cluster" >/dev/null || true
    rm -rf "$cluster"
}
trap finish EXIT

started=$("$binary" cluster start --dir "$cluster" --groups 3 -- --segment-bytes=32MiB --segment-pool=1)
endpoint=${started##*[ ,]}
mapfile -t releases <"$root/tools/tests/releases/list.txt"
for release in "${releases[@]}"; do
    timeout 600 "$build/debug/examples/program-$release" "$endpoint"
    echo "the program of $release works"
done
