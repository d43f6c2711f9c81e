# shellcheck shell=bash
# Sourced by the other scripts. Sets RINGRAFT, the binary: the one that is given, else the release build of this tree.
if [ -z "${RINGRAFT:-}" ]; then
    root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
    target_dir=$(realpath -m "${CARGO_TARGET_DIR:-$root/target}")
    # cargo looks for .cargo/config.toml from the working directory.
    (cd "$root" && cargo build --release --quiet --locked --target-dir "$target_dir")
    RINGRAFT=$target_dir/release/ringraft
fi
export RINGRAFT
