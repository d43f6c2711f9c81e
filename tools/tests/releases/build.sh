#!/usr/bin/env bash
# Builds a release from the history, without optimisation, and prints the path of its binary.
#   tools/tests/releases/build.sh [RELEASE]      a line of list.txt; default: the last one
# The first two releases use glommio 0.9.0, which does not compile with glibc 2.43.
set -euo pipefail
source=$("$(dirname "${BASH_SOURCE[0]}")/source.sh" "$@")
releases=$(dirname "$source")
binary=$releases/ringraft-$(basename "$source")

if [ ! -x "$binary" ]; then
    cd "$(dirname "${BASH_SOURCE[0]}")"
    mkdir -p "$source-plain"
    cp -r "$source/." "$source-plain"
    sed -i '/^\[profile\./,$d' "$source-plain/Cargo.toml"
    ./profile.sh >>"$source-plain/Cargo.toml"
    # With the examples, the dependencies have the same features as in the tests.
    CARGO_BUILD_BUILD_DIR=$(dirname "$releases") CARGO_INCREMENTAL=0 cargo build --locked --quiet --workspace --bin ringraft --examples \
        --manifest-path "$source-plain/Cargo.toml" --target-dir "$releases/target"
    cp "$releases/target/debug/ringraft" "$binary"
fi
echo "$binary"
