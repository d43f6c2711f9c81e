#!/usr/bin/env bash
# Compiles the client's examples and the program in its README, as a release has them, against this tree's ringraft-client.
#   tools/tests/releases/client_programs.sh [RELEASE]      a line of list.txt; default: the last one
# If one fails, a user's program fails too. Restore the item, unless users gain: see the promise in tools/docs/upgrade.md.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
source=$(tools/tests/releases/source.sh "$@")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The client as a program gets it, without the features that the rest of the workspace turns on.
artifacts=$(cargo check --locked --package ringraft-client --message-format=json-render-diagnostics)
metadata_of() { grep -m 1 -o "[^\"]*/lib$1-[0-9a-f]*\.rmeta" <<<"$artifacts"; }
client=$(metadata_of ringraft_client)
tokio=$(metadata_of tokio)

# shellcheck disable=SC2016 # the backticks are those of Markdown
sed -n '/^```rust/,/^```$/ { /^```/!p }' "$source/net/client/README.md" >"$work/readme.rs"

# A package of its own would make cargo compile the client again. So rustc gets the two crates that such a package names.
for program in "$work/readme.rs" "$source"/net/client/examples/*.rs; do
    rustc --edition 2024 --emit metadata --out-dir "$work" -L "dependency=$(dirname "$client")" \
        --extern "ringraft_client=$client" --extern "tokio=$tokio" "$program"
    echo "$(basename "$program") of $(basename "$source") compiles"
done
