#!/usr/bin/env bash
# Installs ringraft into an empty root file system, and runs the main job and a profile there, out of reach of the checkout:
#   tools/tests/install.sh                  in every way
#   tools/tests/install.sh clone            with the README's command for a clone; it builds the last commit from scratch
#   tools/tests/install.sh cargo            the same with its command for a URL
#   tools/tests/install.sh package [FILE]   from the Debian package, also upgraded and removed; tools/scripts/package.sh builds it
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

# With frame pointers about 85% are whole, as some functions of the C library have none. Without them, almost none is.
WHOLE_STACKS_MIN_PERCENT=50

if [ "$(id -u)" -ne 0 ]; then
    echo 'a root file system of its own needs root' >&2
    exit 1
fi
work=$(mktemp -d /var/tmp/ringraft-install-XXXXXX) # on a disk, as nodes need it
trap 'rm -rf "$work"' EXIT

fail() {
    printf 'tools/tests/install.sh: %s\n' "$*" >&2
    exit 1
}

# An empty system, as dpkg needs it.
make_system() { # make_system DIRECTORY
    mkdir -p "$1"/{dev,etc,mnt,proc,sys,run/systemd/system,tmp,usr/{bin,sbin,lib,lib64},var/{lib/dpkg/{info,updates},log}}
    ln -s usr/bin usr/sbin usr/lib usr/lib64 "$1"
    : >"$1/var/lib/dpkg/status"
    echo 'root:x:0:0:root:/root:/bin/sh' >"$1/etc/passwd"
    echo 'root:x:0:' >"$1/etc/group"
}

# Copies programs of this machine with their libraries. If a program is already there, copies only its libraries.
copy_programs() { # copy_programs PROGRAM...
    local program library
    for program in "$@"; do
        program=$(type -P "$program")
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

# Runs a command in the root. Its mounts and processes end with it, and its network is a loopback of its own.
inside() { # inside COMMAND...
    # shellcheck disable=SC2016 # the inner shell expands them
    env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin unshare --mount --net --pid --kill-child sh -ec '
        ip link set lo up
        mount --bind "$0" "$0"
        mount -t proc proc "$0/proc"
        mount --rbind /sys "$0/sys"
        mount --rbind /dev "$0/dev"
        cd "$0"
        pivot_root . mnt
        umount --lazy /mnt
        exec "$@"' "$root" "$@"
}

run_main_job() {
    local report whole
    copy_programs "$root/usr/bin/ringraft" umount perf cat true
    report=$(inside ringraft bench --duration 2s --json) || fail "ringraft bench has failed: $report"
    grep -Eq '"errors": ?0\b' <<<"$report" || fail "ringraft bench does not say that there were no errors: $report"
    report=$(inside ringraft profile --duration 2s --json) || fail "ringraft profile has failed: $report"
    whole=$(sed -n 's/.*"whole_stacks_percent": *\([0-9]*\).*/\1/p' <<<"$report")
    [ "$whole" -ge "$WHOLE_STACKS_MIN_PERCENT" ] || fail "$whole% of the stacks are whole, not $WHOLE_STACKS_MIN_PERCENT%"
    grep -q ';ringraft_engine::' "$root/profile/on-cpu.folded" || fail 'the profile names no function of the engine'
    echo "the main job ran without errors, and $whole% of a profile's stacks are whole"
}

readme_command() { # readme_command MARKER
    sed -n "/<!-- $1-begin -->/,/<!-- $1-end -->/p" README.md | sed '/^<!--/d; /^```/d'
}

test_clone() {
    local root=$work/from-clone command
    command=$(readme_command ci-install-clone)
    [ -n "$command" ] || fail 'README.md has no command between <!-- ci-install-clone-begin --> and <!-- ci-install-clone-end -->'
    make_system "$root"
    git -c safe.directory='*' clone --quiet . "$work/clone"
    (cd "$work/clone" && env -u RUSTFLAGS -u MIMALLOC_DEFINES -u CARGO_TARGET_DIR CARGO_INSTALL_ROOT="$root/usr" bash -exc "$command")
    run_main_job
    echo 'cargo install from a clone: good'
}

test_cargo() {
    local root=$work/cargo url=file://$PWD command
    command=$(readme_command ci-install)
    [[ $command == *' URL '* ]] || fail 'README.md has no command with URL between <!-- ci-install-begin --> and <!-- ci-install-end -->'
    make_system "$root"
    # Outside the checkout and its build directory, so that only the command says how to build.
    (cd "$work" && env -u RUSTFLAGS -u CARGO_TARGET_DIR CARGO_INSTALL_ROOT="$root/usr" bash -exc "${command/ URL / ${url@Q} }")
    run_main_job
    echo 'cargo install: good'
}

test_package() { # test_package [FILE]
    local root=$work/package package
    package=${1:-$(tools/scripts/package.sh)}
    lintian --allow-root --fail-on error "$package" || fail 'lintian reports errors'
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
        usr/share/doc/ringraft/{copyright,operate.md,latency.svg,examples/profiling.conf} \
        usr/share/ringraft/{alerts.yml,dashboards/raft-node.json,proto/kv/v1/kv.proto,ansible/tasks/install.yml}; do
        expect_file "$root" "$file" '644 0 0'
    done
    grep -q 'Apache' "$root/usr/share/doc/ringraft/copyright" || fail 'the copyright file does not name the licence'
    [ "$(dpkg-query --root="$root" -Wf '${Conffiles}' ringraft | wc -w)" -eq 2 ] || fail 'node.toml is not the only conffile'

    run_main_job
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
}

case ${1:-} in
clone) test_clone ;;
cargo) test_cargo ;;
package) test_package "${2:-}" ;;
'')
    test_package
    test_clone
    test_cargo
    ;;
*) fail "the argument is clone, cargo or package, not $1" ;;
esac
