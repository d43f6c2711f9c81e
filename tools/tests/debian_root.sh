#!/usr/bin/env bash
# Prints the folder of a small Debian with systemd, SSH and Python. The first call makes it, which needs root.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
root=$(realpath -m "${CARGO_TARGET_DIR:-target}/debian-root")

if [ ! -d "$root" ]; then
    rm -rf "$root.part"
    mkdir -p "$root.part"
    debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,openssh-server,python3 \
        bookworm "$root.part" >"$root.log" || { tail "$root.log" >&2; exit 1; }
    rm -rf "$root.part"/var/cache/apt/archives/*.deb "$root.part"/var/lib/apt/lists/*_*
    mv "$root.part" "$root"
fi
echo "$root"
