#!/usr/bin/env bash
# Prints the directory of a small Debian with systemd, SSH and Python. The first call makes it, which needs root.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
root=$(realpath -m "${CARGO_TARGET_DIR:-target}/debian-root")

mkdir -p "$(dirname "$root")"
exec 9>"$root.lock"
flock --timeout 3600 9 # two tests may ask at once
if [ ! -d "$root" ]; then
    rm -rf "$root.part"
    mkdir -p "$root.part"
    # Its mounts end with it, so that no later call deletes through them.
    unshare --mount debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,openssh-server,python3 \
        bookworm "$root.part" >"$root.log" || { tail "$root.log" >&2; exit 1; }
    rm -rf "$root.part"/var/cache/apt/archives/*.deb "$root.part"/var/lib/apt/lists/*_*
    mv "$root.part" "$root"
fi
echo "$root"
