#!/usr/bin/env bash
# Rewrites the licenses of the libraries in the binary, which package and image carry: tools/scripts/notices.sh
# It installs cargo-about below target/, and needs python3. With --check it needs neither, and fails if the file lacks a crate
# of the binary or has a placeholder for a copyright holder.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
notices=tools/deploy/notices
version=0.9.3
about=${CARGO_TARGET_DIR:-target}/about-$version/bin/cargo-about

if [ "${1:-}" != --check ]; then
    # Only its comparison of texts is worth optimising.
    [ -x "$about" ] || CARGO_PROFILE_DEV_DEBUG=false CARGO_PROFILE_DEV_DEBUG_ASSERTIONS=false CARGO_INCREMENTAL=0 \
        cargo install --quiet --locked --debug --features cli --config profile.dev.package.spdx.opt-level=3 \
        --root "${about%/bin/*}" "cargo-about@$version"
    cargo fetch --locked --quiet
    "$about" generate --frozen --fail --manifest-path tools/Cargo.toml --config $notices/about.toml \
        --output-file $notices/THIRD-PARTY.txt $notices/about.hbs
    tools/scripts/notice_holders.py $notices/THIRD-PARTY.txt
fi

if grep -niE '<(year|owner|copyright holders?)>' $notices/THIRD-PARTY.txt >&2; then
    echo "$notices/THIRD-PARTY.txt has a placeholder for a copyright holder: run tools/scripts/notices.sh" >&2
    exit 1
fi

cargo tree --locked --edges no-dev --prefix none | grep -v '^ringraft' | sort -u | while read -r name release _; do
    grep -qF "  $name $release " $notices/THIRD-PARTY.txt ||
        { echo "$notices/THIRD-PARTY.txt lacks $name $release: run tools/scripts/notices.sh" >&2; exit 1; }
done
