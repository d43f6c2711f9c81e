#!/usr/bin/env bash
# Checks with new_items.py that the library crates export what the newest release exports: no less, and no more.
#   tools/tests/releases/interface.sh
# It leaves rustdoc's JSON of both sides in target/releases/interface.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
build=$(realpath -m "${CARGO_TARGET_DIR:-target}")
work=$build/releases/interface

# JSON is an unstable output. Only rustdoc is told to allow it, so that cargo reuses what it has compiled.
rm -rf "$work"
mkdir -p "$work"
cat >"$work/rustdoc" <<'END'
#!/bin/sh
RUSTC_BOOTSTRAP=1 exec rustdoc "$@"
END
chmod +x "$work/rustdoc"
tools/tests/releases/profile.sh >"$work/profile.toml"

describe() { # describe SOURCE_DIRECTORY NAME
    # While a crate's HTML page exists, cargo may take its documentation for fresh and write no JSON.
    rm -rf "$build/doc"
    RUSTDOC=$work/rustdoc \
        RUSTDOCFLAGS='-Z unstable-options --output-format json --document-private-items --document-hidden-items --cap-lints allow' \
        cargo doc --quiet --locked --workspace --lib --no-deps --all-features --config "$work/profile.toml" \
        --manifest-path "$1/Cargo.toml" --target-dir "$build"
    mkdir "$work/$2"
    mv "$build"/doc/*.json "$work/$2"
}
release=$(tools/tests/releases/source.sh)
describe "$release" release
describe . tree

python3 -B tools/tests/releases/new_items_test.py "$work/rustdoc"
python3 -B tools/tests/releases/new_items.py "$work/release" "$work/tree"
