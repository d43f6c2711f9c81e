#!/usr/bin/env bash
# Unpacks the source of a release from the history, and prints the path of its directory.
#   tools/tests/releases/source.sh [RELEASE]      a line of list.txt; default: the last one
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
release=${1:-$(tail -n 1 tools/tests/releases/list.txt)}
directory=$(realpath -m "${CARGO_TARGET_DIR:-target}/releases/$release")

if [ ! -d "$directory" ]; then
    git -c safe.directory='*' cat-file -e "$release^{commit}" ||
        { echo "the history of this clone lacks $release: run git fetch --unshallow" >&2; exit 1; }
    mkdir -p "$directory.part"
    # Fresh times on the files, or cargo takes the crates of another release for these.
    git -c safe.directory='*' archive "$release" | tar -x --touch -C "$directory.part"
    mv "$directory.part" "$directory"
fi
# Its builds share a directory with those of this tree, and cargo tells their crates apart by the version.
[ "$(grep -m 1 '^version' "$directory/Cargo.toml")" != "$(grep -m 1 '^version' Cargo.toml)" ] ||
    { echo "$release has the version of this tree: raise that in Cargo.toml" >&2; exit 1; }
echo "$directory"
