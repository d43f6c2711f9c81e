#!/usr/bin/env bash
# Builds a release from the history, without optimisation, and prints the path of its binary.
#   tools/tests/releases/build.sh COMMIT
# The releases use glommio 0.9.0, which does not compile with glibc 2.43. So `cargo test` builds none of them.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
commit=$1
releases=$(realpath -m "${CARGO_TARGET_DIR:-target}/releases")
binary=$releases/ringraft-$commit

if [ ! -x "$binary" ]; then
    git -c safe.directory='*' cat-file -e "$commit^{commit}" ||
        { echo "the history of this clone lacks $commit: run git fetch --unshallow" >&2; exit 1; }
    mkdir -p "$releases/$commit"
    # Fresh times on the files, or cargo takes the crates of another release for these.
    git -c safe.directory='*' archive "$commit" | tar -x --touch -C "$releases/$commit"
    sed -i '/^\[profile\./,$d' "$releases/$commit/Cargo.toml"
    CARGO_PROFILE_DEV_DEBUG=false CARGO_INCREMENTAL=0 cargo build --locked --quiet --bin ringraft \
        --manifest-path "$releases/$commit/Cargo.toml" --target-dir "$releases/target"
    cp "$releases/target/debug/ringraft" "$binary"
fi
echo "$binary"
