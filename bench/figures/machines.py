"""Three machines on this one, each with a network namespace and a disk of its own, and the faults that one of them can have.

Their bridge and their mounts are in private namespaces, which the kernel removes when the last process in them has ended.
"""

import fcntl
import json
import os
import re
import shutil
import subprocess
import threading
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from .lab import LIMIT_SECONDS, Command, Failure, Lab

PROGRAMS = ("unshare", "nsenter", "mount", "mkfs.ext4", "ip", "tc", "nft", "curl")
SUBNET = "10.77.0"
DISK_MIB = 640
# From linux/fs.h.
FIFREEZE, FITHAW = 0xC0045877, 0xC0045878


@dataclass(frozen=True)
class Machine:
    number: int
    # Put before a command, these words run it on this machine.
    enter: Command
    disk: Path
    # The file system that holds the image of the disk, by a path that works outside the namespaces.
    below_disk: Path

    @property
    def address(self) -> str:
        return f"{SUBNET}.{self.number}"


@dataclass(frozen=True)
class Network:
    # Put before a command, these words run it as a client of the machines.
    enter: Command
    machines: Sequence[Machine]


def missing() -> str | None:
    """Something that the machines need, and this process lacks."""
    if os.geteuid() != 0:
        return "root"
    for program in PROGRAMS:
        if not shutil.which(program):
            return f"`{program}`"

    # In a container, root may have neither.
    if not os.access("/dev/loop-control", os.W_OK):
        return "loop devices"
    if subprocess.run(["unshare", "--net", "--mount", "true"], capture_output=True).returncode != 0:
        return "permission for namespaces"
    return None


def shell(lab: Lab, enter: Command, script: str, *arguments: str | Path) -> str:
    return lab.run([*enter, "sh", "-ec", script, "sh", *arguments], seconds=60)


def entering(pid: int) -> Command:
    return ["nsenter", f"--target={pid}", "--net", "--mount"]


@contextmanager
def namespaces(lab: Lab, unshare: Command) -> Iterator[int]:
    """The id of a process that keeps the namespaces alive which the command `unshare` creates."""
    with lab.started([*unshare, "sh", "-c", f"echo ready; exec sleep {LIMIT_SECONDS}"]) as keeper:
        # Before this line the process may still be in our own namespaces, where nothing must be mounted or changed.
        if keeper.stdout is None or keeper.stdout.readline() != "ready\n":
            raise Failure(f"{keeper.args!r} has created no namespace")
        yield keeper.pid


@contextmanager
def network(lab: Lab) -> Iterator[Network]:
    directory = lab.directory / f"machines-{time.monotonic_ns()}"
    directory.mkdir()
    with ExitStack() as running:
        hub = running.enter_context(namespaces(lab, ["unshare", "--net", "--mount", "--propagation=private"]))
        client = entering(hub)

        # The disks are in memory. On one real disk, a stall of that disk would be a fault of all three.
        shell(lab, client, f'mount -t tmpfs -o size={4 * DISK_MIB}m,mode=700 disks "$1"', directory)
        shell(lab, client, f"ip link add name lan type bridge; ip address add {SUBNET}.254/24 dev lan; ip link set lan up")

        machines = []
        for number in 1, 2, 3:
            pid = running.enter_context(namespaces(lab, [*client, "unshare", "--net"]))
            below, disk = directory / f"below-{number}", directory / f"disk-{number}"
            machine = Machine(number, entering(pid), disk, Path(f"/proc/{hub}/root{below}"))
            machines.append(machine)

            port = f"port{number}"
            shell(lab, client, f"ip link add name {port} type veth peer name eth0 netns {pid}; ip link set {port} master lan up")
            shell(lab, machine.enter, f"ip link set lo up; ip address add {machine.address}/24 dev eth0; ip link set eth0 up")

            # tmpfs cannot be frozen, so a file system that can lies between it and the disk. It needs some room of its own.
            mount_image(lab, client, directory / f"image-{number}", DISK_MIB + 96, below)
            mount_image(lab, client, below / "image", DISK_MIB, disk)
        yield Network(client, machines)


def mount_image(lab: Lab, enter: Command, image: Path, mebibytes: int, at: Path) -> None:
    """Writes all of a new image and its tables now, so that no measurement pays for that."""
    script = f"""
        dd if=/dev/zero of="$1" bs=1M count={mebibytes} oflag=sync
        mkfs.ext4 -q -m 0 -E nodiscard,lazy_itable_init=0,lazy_journal_init=0 "$1"
        mkdir "$2"
        mount -o loop "$1" "$2"
    """
    shell(lab, enter, script, image, at)


@contextmanager
def pausing_disk(machine: Machine, pause_ms: int) -> Iterator[None]:
    """The disk completes no write during the last `pause_ms` of every second. The file system on it is not frozen."""
    is_over = threading.Event()

    def pause_every_second(below: int) -> None:
        due = time.monotonic() + 1
        while not is_over.wait(due - pause_ms / 1000 - time.monotonic()):
            # Writes already wait while the freeze is under way, so that time is a part of the pause.
            fcntl.ioctl(below, FIFREEZE, 0)
            try:
                is_over.wait(due - time.monotonic())
            finally:
                fcntl.ioctl(below, FITHAW, 0)
            due += 1

    with ExitStack() as running:
        below = os.open(machine.below_disk, os.O_RDONLY | os.O_DIRECTORY)
        running.callback(os.close, below)
        pauses = running.enter_context(ThreadPoolExecutor(1)).submit(pause_every_second, below)
        running.callback(is_over.set)
        yield

    # A disk that could not be paused must not pass for one whose pauses were hidden.
    pauses.result()


@contextmanager
def lossy_links(lab: Lab, machines: Sequence[Machine], one_in: int) -> Iterator[None]:
    """Loses packets between the machines, and none of their clients. The receiver drops them, since a sender would be told."""
    peers = ", ".join(machine.address for machine in machines)
    rules = f"""
        add table ip lossy
        add chain ip lossy arriving {{ type filter hook input priority 0; }}
        add rule ip lossy arriving ip saddr {{ {peers} }} numgen random mod {one_in} 0 counter drop
    """
    for machine in machines:
        shell(lab, machine.enter, 'echo "$1" | nft -f -', rules)
    yield

    counters = "".join(shell(lab, machine.enter, "nft list table ip lossy; nft delete table ip lossy") for machine in machines)
    if not re.search(r"packets [1-9]", counters):
        raise Failure("the links have lost no packet")


@contextmanager
def slow_link(lab: Lab, machine: Machine, mbit_s: int) -> Iterator[None]:
    """Limits what the machine sends. A packet that would wait for more than 100 ms is dropped."""
    shell(lab, machine.enter, f"tc qdisc add dev eth0 root tbf rate {mbit_s}mbit burst 32k latency 100ms")
    yield

    queues = json.loads(shell(lab, machine.enter, "tc -json -statistics qdisc show dev eth0; tc qdisc delete dev eth0 root"))
    if queues[0]["overlimits"] == 0:
        raise Failure(f"the load has not filled a link of {mbit_s} Mbit/s")
