#!/usr/bin/env bash
# Compiles the program of each release against this tree, as a package of its own, and runs it against a cluster.
#   tools/tests/releases/programs.sh [BINARY]
# BINARY runs the cluster; it is the dev build of this tree unless it is named.
set -euo pipefail
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../../..")
build=$(realpath -m "${CARGO_TARGET_DIR:-$root/target}")
binary=$(realpath "${1:-$build/debug/ringraft}")

mkdir -p "$build/releases"
"$root/tools/tests/releases/profile.sh" >"$build/releases/profile.toml"
flags=(--quiet --config "$build/releases/profile.toml" --config profile.dev.incremental=false --target-dir "$build")
cluster=$(mktemp -d "$build/releases/cluster-XXXXXX")
finish() {
    "$binary" cluster stop --dir "$cluster" >/dev/null || true
    rm -rf "$cluster" "$root"/tools/tests/releases/*/Cargo.lock
}
trap finish EXIT

started=$("$binary" cluster start --dir "$cluster" --groups 3 -- --segment-bytes=32MiB --segment-pool=1)
endpoint=${started##*[ ,]}
mapfile -t releases <"$root/tools/tests/releases/list.txt"
for release in "${releases[@]}"; do
    folder=$root/tools/tests/releases/$release
    manifest=$folder/Cargo.toml
    cp "$root/Cargo.lock" "$folder" # the versions that this tree is tested with
    if [ -e "$folder/signatures.rs" ]; then
        cargo check "${flags[@]}" --features signatures --manifest-path "$manifest"
    fi
    timeout 1800 cargo run "${flags[@]}" --manifest-path "$manifest" -- "$endpoint"
    echo "the program of $release works"
done
