#!/usr/bin/env bash
# Builds the Debian package and prints its path: tools/scripts/package.sh
# tools/Cargo.toml says what is in it. A release build that is up to date is used as it is.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

release=${CARGO_TARGET_DIR:-target}/release
cargo build --release --quiet --locked --package ringraft-tools

made=$release/package
rm -rf "$made"
"$release/ringraft" man "$made/man"
sed -i 's/^\.SH EXTRA$/.SH NOTES\n.ad l/' "$made"/man/* # do not justify command lines
gzip --best --no-name "$made"/man/*
for shell in bash zsh fish; do
    "$release/ringraft" completions "$shell" >"$made/ringraft.$shell"
done

# These options build cargo-deb in less than half the time. The system's xz then compresses the package.
command -v cargo-deb >/dev/null ||
    CARGO_PROFILE_RELEASE_OPT_LEVEL=0 cargo install --quiet --locked --no-default-features cargo-deb --version 3.8.0
# With its symbols, `ringraft profile` and perf can name the functions of a node in production.
cargo deb --quiet --locked --no-build --no-strip --fast --package ringraft-tools
