#!/usr/bin/env bash
# Checks with cargo-semver-checks that every library crate is compatible with the newest release.
#   tools/tests/releases/semver.sh
# It compiles that tool below target/, which takes minutes. `interface.sh` finds the usual breaks without it.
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

tools/tests/releases/interface.sh
tools/tests/releases/moved.py "$work/release"
failed=0
for before in "$work"/release/*.json; do
    name=$(basename "$before" .json)
    echo "$name:"
    # Whatever the version numbers say, only additions are allowed.
    "$checker" semver-checks --release-type minor --baseline-rustdoc "$before" \
        --current-rustdoc "$work/tree/${name%%.*}.json" || failed=1
done
exit "$failed"
