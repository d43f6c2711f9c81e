#!/usr/bin/env bash
# Checks with cargo-semver-checks that every library crate still exports all that the newest release exports,
# and with new_items.py that it exports no more.
#   tools/tests/releases/interface.sh
# It installs that tool below target/, and leaves rustdoc's JSON of both sides in target/releases/interface.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
build=$(realpath -m "${CARGO_TARGET_DIR:-target}")
work=$build/releases/interface
# It must know the JSON format of the toolchain; this version knows that of Rust 1.95.
version=0.51.0
checker=$build/semver-checks-$version/bin/cargo-semver-checks

# Optimising it would take longer than it runs.
[ -x "$checker" ] || CARGO_PROFILE_DEV_DEBUG=false CARGO_INCREMENTAL=0 \
    cargo install --quiet --locked --debug --config 'profile.dev.package."*".opt-level=0' \
    --root "${checker%/bin/*}" "cargo-semver-checks@$version"

# JSON is an unstable output. Only rustdoc is told to allow it, so that cargo reuses what it has compiled.
rm -rf "$work"
mkdir -p "$work"
cat >"$work/rustdoc" <<'END'
#!/bin/sh
RUSTC_BOOTSTRAP=1 exec rustdoc "$@"
END
chmod +x "$work/rustdoc"
tools/tests/releases/profile.sh >"$work/profile.toml"

describe() { # describe SOURCE_FOLDER NAME
    rm -f "$build"/doc/*.json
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

failed=0
python3 -B tools/tests/releases/new_items.py "$work/release" "$work/tree" || failed=1
tools/tests/releases/moved.py "$work/release"
for before in "$work"/release/*.json; do
    name=$(basename "$before" .json)
    echo "$name:"
    # Whatever the version numbers say, only additions are allowed.
    "$checker" semver-checks --release-type minor --baseline-rustdoc "$before" \
        --current-rustdoc "$work/tree/${name%%.*}.json" || failed=1
done
exit "$failed"
