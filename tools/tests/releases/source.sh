#!/usr/bin/env bash
# Unpacks the source of a release from the history, and prints the path of its folder.
#   tools/tests/releases/source.sh [RELEASE]      a line of list.txt; default: the last one
# A release with a number is the commit with the tag vNUMBER.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
release=${1:-$(tail -n 1 tools/tests/releases/list.txt)}
folder=$(realpath -m "${CARGO_TARGET_DIR:-target}/releases/$release")
commit=$release
[[ $release != *.* ]] || commit=v$release

if [ ! -d "$folder" ]; then
    git -c safe.directory='*' cat-file -e "$commit^{commit}" ||
        { echo "the history of this clone lacks $commit: run git fetch --unshallow --tags" >&2; exit 1; }
    mkdir -p "$folder.part"
    # Fresh times on the files, or cargo takes the crates of another release for these.
    git -c safe.directory='*' archive "$commit" | tar -x --touch -C "$folder.part"
    mv "$folder.part" "$folder"
fi
echo "$folder"
