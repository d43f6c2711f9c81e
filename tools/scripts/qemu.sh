#!/usr/bin/env bash
# Runs a shell command in a virtual machine with another kernel and an NVMe disk. For use by hand.
#   tools/scripts/qemu.sh KERNEL BINARY COMMAND
#   tools/scripts/qemu.sh linux-image-*.deb target/release/ringraft 'ringraft doctor --data-dir /data'
# COMMAND runs in busybox's sh, with BINARY as `ringraft`. /data (the working directory) and /tmp are on a new ext4 disk. The only
# network is the guest's loopback. Both of its output streams go to standard output, and its exit code is the script's, except
# 124: out of time, and 125: the guest could not run it.
#
# KERNEL is a Debian kernel package of the flavour cloud-amd64, which needs no modules for NVMe and ext4, or a directory into which
# `dpkg-deb -x` has unpacked one. This finds a package and gets it without installing it (Debian's backports have newer ones):
#   apt-cache search --names-only '^linux-(image|binary)-[0-9].*-cloud-amd64$'
#   apt-get download NAME
# From 6.19 on, the kernel is in linux-binary-*, not in linux-image-*.
#
#   CPUS=2             number of CPUs
#   MEMORY_MIB=4096    memory
#   MEMLOCK_KIB=8192   limit of locked memory, or `unlimited`
#   AS_ROOT=0          1: run as root, whom that limit does not bind
#   SECTOR_BYTES=512   or 4096
#   KERNEL_ARGS=       for example 'nvme.poll_queues=2 isolcpus=1'
#   FILES=             a directory that is copied over the guest's root, for modules or scripts; its bin/ gets its libraries
#   TIMEOUT_S=120      for the boot and the command together
#   ACCEL=             kvm or tcg (software emulation); by default KVM if it is there
# It needs the packages qemu-system-x86, busybox-static (or busybox) and e2fsprogs, and no root.
# Under emulation, seven nodes or shards need over a minute to prepare their logs. Give `cluster start` more --patience-seconds, and
# let COMMAND make the logs smaller: export RINGRAFT_SEGMENT_BYTES=33554432 RINGRAFT_SEGMENT_POOL=1
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
fail() { echo "qemu.sh: $*" >&2; exit 125; }

[ $# -eq 3 ] || fail 'usage: qemu.sh KERNEL BINARY COMMAND'
kernel=$1 binary=$2 command=$3
: "${CPUS:=2}" "${MEMORY_MIB:=4096}" "${MEMLOCK_KIB:=8192}" "${AS_ROOT:=0}" "${SECTOR_BYTES:=512}" "${TIMEOUT_S:=120}"
[[ $MEMLOCK_KIB =~ ^([0-9]+|unlimited)$ ]] || fail "MEMLOCK_KIB must be a number or unlimited, not $MEMLOCK_KIB"
[[ $AS_ROOT =~ ^[01]$ ]] || fail "AS_ROOT must be 0 or 1, not $AS_ROOT"
[[ $SECTOR_BYTES =~ ^(512|4096)$ ]] || fail "SECTOR_BYTES must be 512 or 4096, not $SECTOR_BYTES"
[[ $TIMEOUT_S =~ ^[1-9][0-9]*$ ]] || fail "TIMEOUT_S must be 1 or more, not $TIMEOUT_S"
[ -f "$binary" ] || fail "$binary is not a file"
for tool in qemu-system-x86_64 busybox mkfs.ext4; do
    command -v "$tool" >/dev/null || fail "$tool is not installed"
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
if [ ! -d "$kernel" ]; then
    dpkg-deb -x "$kernel" "$work/kernel" || fail "cannot unpack $kernel"
    kernel=$work/kernel
fi
image=$(find -H "$kernel" -type f -name 'vmlinuz*')
[ -f "$image" ] || fail "$1 must hold exactly one vmlinuz (from 6.19 on, it is in linux-binary-*)"

umask 022
guest=$work/guest
mkdir -p "$guest"/{bin,data,dev,etc,proc,sys,tmp}
install "$(command -v busybox)" "$guest/bin/busybox"
install "$binary" "$guest/bin/ringraft"
[ -z "${FILES:-}" ] || cp -r "$FILES/." "$guest" || fail "cannot copy $FILES"
# ldd fails on a static program, which needs no libraries.
for library in $(ldd "$guest"/bin/* 2>/dev/null | grep -oP '\s\K/\S+(?= \(0x)' || true); do
    install -D "$library" "$guest$library"
done
printf '%s\n' root:x:0:0::/data:/bin/sh user:x:1000:1000::/data:/bin/sh >"$guest/etc/passwd"
printf '%s\n' root:x:0: user:x:1000: >"$guest/etc/group"
printf '%s\n' '127.0.0.1 localhost' '::1 localhost' >"$guest/etc/hosts"
printf '%s\n' "$command" >"$guest/command"
user=user
[ "$AS_ROOT" = 0 ] || user=root

# Three serial ports: the kernel's messages, the command's output, and its exit code.
cat >"$guest/init" <<INIT
#!/bin/busybox sh
set -e
/bin/busybox --install -s /bin
export PATH=/bin
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs devtmpfs /dev
ip link set lo up
for _ in \$(seq 100); do [ -b /dev/nvme0n1 ] || sleep 0.1; done
mount -t ext4 /dev/nvme0n1 /data || { echo 'no NVMe disk with ext4: is the kernel of the flavour cloud-amd64?'; reboot -f; }
chown $user: /data
mkdir -m 1777 /data/tmp
mount --bind /data/tmp /tmp
cd /data
ulimit -l $MEMLOCK_KIB
ulimit -Hn 524288 # as under systemd
stty -F /dev/ttyS1 raw
mkfifo -m 666 /output
cat /output >/dev/ttyS1 &
# The PID namespace ends what the command leaves running, so that cat sees the end of the output.
code=0
unshare -fp --mount-proc sh -c 'su $user -c "sh /command"; exit \$?' </dev/null >/output 2>&1 || code=\$?
wait
printf %s \$code >/dev/ttyS2
reboot -f
INIT
chmod +x "$guest/init"
(cd "$guest" && find . | busybox cpio -o -H newc -R 0:0 2>/dev/null) >"$work/initrd" || fail 'cannot pack the files of the guest'
truncate -s 16G "$work/disk"
mkfs.ext4 -q -b 4096 -E lazy_journal_init=1 "$work/disk" || fail 'cannot format the disk'

# /dev/kvm can be there on a CPU that cannot run guests.
if [ -z "${ACCEL:-}" ]; then
    ACCEL=tcg
    if [ -w /dev/kvm ] && grep -qwE 'vmx|svm' /proc/cpuinfo; then ACCEL=kvm; fi
fi
ended=0
timeout --foreground --kill-after 5 "$TIMEOUT_S" qemu-system-x86_64 -nodefaults -nic none -display none -no-reboot \
    -machine q35 -accel "$ACCEL" -cpu max -smp "$CPUS" -m "$MEMORY_MIB" \
    -kernel "$image" -initrd "$work/initrd" -append "console=ttyS0 quiet panic=-1 ${KERNEL_ARGS:-}" \
    -drive "file=$work/disk,format=raw,if=none,id=disk,cache=unsafe" \
    -device "nvme,drive=disk,serial=ringraft,logical_block_size=$SECTOR_BYTES,physical_block_size=$SECTOR_BYTES" \
    -serial "file:$work/console" -serial stdio -serial "file:$work/code" </dev/null | cat || ended=$?

[ ! -s "$work/code" ] || exit "$(<"$work/code")"
[ ! -s "$work/console" ] || tail -n 40 "$work/console" >&2
[ "$ended" -ne 124 ] || { echo "qemu.sh: stopped after $TIMEOUT_S s (TIMEOUT_S)" >&2; exit 124; }
fail 'the guest ended without the exit code of the command'
