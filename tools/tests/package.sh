#!/usr/bin/env bash
# Tests the Debian package by installing it into a minimal root file system: tools/tests/package.sh [PACKAGE]
# Without PACKAGE, tools/scripts/package.sh builds it.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

if [ "$(id -u)" -ne 0 ]; then
    echo 'skipped: dpkg --root needs root'
    exit 0
fi
package=${1:-$(tools/scripts/package.sh)}
work=$(mktemp -d "${CARGO_TARGET_DIR:-target}/package-test-XXXXXX")
work=$(realpath "$work")
trap 'rm -rf "$work"' EXIT
root=$work/root

fail() {
    printf 'tools/tests/package.sh: %s\n' "$*" >&2
    exit 1
}

# An empty system, as dpkg needs it.
make_system() { # make_system FOLDER
    mkdir -p "$1"/{dev,etc,run/systemd/system,tmp,usr/{bin,sbin,lib,lib64},var/{lib/dpkg/{info,updates},log}}
    ln -s usr/bin usr/sbin usr/lib usr/lib64 "$1"
    : >"$1/var/lib/dpkg/status"
    echo 'root:x:0:0:root:/root:/bin/sh' >"$1/etc/passwd"
    echo 'root:x:0:' >"$1/etc/group"
}

# Copies programs of this machine with their libraries. If a program is already there, copies only its libraries.
copy_programs() { # copy_programs PROGRAM...
    local program library
    for program in "$@"; do
        program=$(command -v "$program")
        [[ $program == "$root"/* ]] || cp -L "$program" "$root$program"
        for library in $(ldd "$program" | grep -o '/[^ ]*'); do
            mkdir -p "$root${library%/*}"
            cp -L "$library" "$root$library"
        done
    done
}

dpkg_in() { # dpkg_in ROOT ARGUMENT...
    dpkg --root="$1" --force-depends --force-confold "${@:2}" >"$work/log" 2>&1 </dev/null ||
        fail "dpkg ${*:2} has failed: $(cat "$work/log")"
}

expect_file() { # expect_file ROOT PATH 'MODE USER GROUP'
    local found
    found=$(stat -c '%a %u %g' "$1/$2") || fail "$2 is missing"
    [ "$found" = "$3" ] || fail "$2 has mode, user and group $found, not $3"
}

owner_in() { # owner_in ROOT
    sed -n 's/^ringraft:[^:]*:\([0-9]*\):\([0-9]*\):.*/\1 \2/p' "$1/etc/passwd"
}

make_system "$root"
copy_programs sh getent groupadd useradd grep sed chown chmod mkdir
printf '#!/bin/sh\necho "$*" >>/systemctl.log\n' >"$root/usr/bin/systemctl"
chmod 755 "$root/usr/bin/systemctl"

dpkg_in "$root" --install "$package"
owner=$(owner_in "$root")
[ -n "$owner" ] || fail 'there is no user ringraft'
expect_file "$root" etc/ringraft "750 $owner"
expect_file "$root" var/lib/ringraft "700 $owner"
expect_file "$root" etc/ringraft/node.toml '644 0 0'
expect_file "$root" usr/bin/ringraft '755 0 0'
expect_file "$root" usr/lib/ringraft/backup.sh '755 0 0'
for file in usr/lib/systemd/system/{ringraft.service,ringraft-backup.service,ringraft-backup.timer} \
    usr/share/man/man1/{ringraft,ringraft-join}.1.gz usr/share/bash-completion/completions/ringraft \
    usr/share/zsh/vendor-completions/_ringraft usr/share/fish/vendor_completions.d/ringraft.fish \
    usr/share/doc/ringraft/{copyright,RUNBOOK.md}; do
    expect_file "$root" "$file" '644 0 0'
done
grep -q 'Apache' "$root/usr/share/doc/ringraft/copyright" || fail 'the copyright file does not name the licence'
[ "$(dpkg-query --root="$root" -Wf '${Conffiles}' ringraft | wc -w)" -eq 2 ] || fail 'node.toml is not the only conffile'

copy_programs "$root/usr/bin/ringraft"
version=$(dpkg-query --root="$root" -Wf '${Version}' ringraft)
[[ $(chroot "$root" ringraft --version) == "ringraft ${version%-*}"* ]] || fail "ringraft is not of release $version"
says=$(chroot "$root" ringraft config check /etc/ringraft/node.toml)
[[ $says == 'valid; '*' id, cluster_id, peers' ]] || fail "the example configuration: $says"

# Upgrade to a release with a different example configuration, after the operator has edited the file.
mkdir "$work/next"
dpkg-deb --raw-extract "$package" "$work/next"
sed -i 's/^Version: .*/Version: 999/' "$work/next/DEBIAN/control"
echo '# new' >>"$work/next/etc/ringraft/node.toml"
dpkg-deb -Znone --build "$work/next" "$work/next.deb" >/dev/null
echo 'id = 7' >"$root/etc/ringraft/node.toml"
chmod 755 "$root/etc/ringraft"
mkdir "$root/var/lib/ringraft/data"
echo precious >"$root/var/lib/ringraft/data/file"
dpkg_in "$root" --install "$work/next.deb"
[ "$(cat "$root/etc/ringraft/node.toml")" = 'id = 7' ] || fail 'the upgrade has changed node.toml'
expect_file "$root" etc/ringraft/node.toml.dpkg-dist '644 0 0'
expect_file "$root" etc/ringraft "755 $owner"

expect_data() {
    [ "$(cat "$root/var/lib/ringraft/data/file")" = precious ] || fail "$1 has deleted data"
    [ "$(owner_in "$root")" = "$owner" ] || fail "$1 has deleted the user, who owns data"
}
dpkg_in "$root" --remove ringraft
expect_data 'remove'
if [ -e "$root/usr/bin/ringraft" ] || [ ! -e "$root/etc/ringraft/node.toml" ]; then
    fail 'remove must delete the program and keep the configuration'
fi
dpkg_in "$root" --purge ringraft
expect_data 'purge'
[ ! -e "$root/etc/ringraft/node.toml" ] || fail 'purge has left node.toml'
[ "$(sort -u "$root/systemctl.log")" = daemon-reload ] ||
    fail "the package must not touch a service, but called systemctl: $(cat "$root/systemctl.log")"

# A system without programs: the scripts run outside of it.
bare=$work/bare
make_system "$bare"
dpkg_in "$bare" --force-script-chrootless --install "$package"
expect_file "$bare" var/lib/ringraft "700 $(owner_in "$bare")"
expect_file "$bare" etc/ringraft "750 $(owner_in "$bare")"
dpkg_in "$bare" --force-script-chrootless --purge ringraft
expect_file "$bare" var/lib/ringraft "700 $(owner_in "$bare")"

echo "$package: good"
