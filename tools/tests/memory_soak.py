#!/usr/bin/env python3
"""Three nodes in cgroups, while value sizes drift, the data moves between groups, keys expire and nodes are killed.

    python3 tools/tests/memory_soak.py BINARY MINUTES        (as root)

The data stays below half of the budget. So no node may be killed by the kernel, pass 9/8 of its budget, or refuse a write.
"""

import collections
import os
import pathlib
import random
import socket
import subprocess
import sys
import tempfile
import time

LIMIT_BYTES = 256 << 20
BUDGET_BYTES = LIMIT_BYTES // 5 * 4
DATA_BYTES = BUDGET_BYTES * 46 // 100
BYTES_PER_SECOND = 6 << 20
KILL_SECONDS = 45
FIRST_PORT = 23400
NODES = (1, 2, 3)


class Node:
    """A node in a cgroup of its own."""

    def __init__(self, number, binary, directory):
        self.number, self.binary, self.directory = number, binary, directory
        self.peak_bytes = 0
        version_1 = pathlib.Path("/sys/fs/cgroup/memory")
        self.cgroup = (version_1 if version_1.is_dir() else version_1.parent) / f"ringraft-soak-{os.getpid()}-{number}"
        self.cgroup.mkdir()
        (self.cgroup / ("memory.limit_in_bytes" if version_1.is_dir() else "memory.max")).write_text(str(LIMIT_BYTES))
        self.start("--init")

    def start(self, *flags):
        peers = ",".join(f"{n}=127.0.0.1:{FIRST_PORT + n}" for n in NODES)
        words = [self.binary, "node", f"--id={self.number}", f"--cluster-id={'5' * 32}", f"--peers={peers}", "--groups=6"]
        words += [f"--data-dir={self.directory}/{self.number}", "--stop-on-stdin-end", *flags]
        with open(f"{self.directory}/{self.number}.log", "ab") as log:
            self.process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=log, stderr=log, preexec_fn=self.enter)

    def enter(self):
        (self.cgroup / "cgroup.procs").write_text("0")

    def measure(self):
        """Notes the most memory that the process has had, without the pages of files."""
        if self.process.poll() is not None:
            sys.exit(f"node {self.number} has ended with {self.process.returncode}: see {self.directory}")
        lines = pathlib.Path(f"/proc/{self.process.pid}/status").read_text().splitlines()
        kib = {line.split(":")[0]: int(line.split()[1]) for line in lines if line.endswith(" kB")}
        self.peak_bytes = max(self.peak_bytes, (kib["VmHWM"] - kib["RssFile"]) << 10)

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()


class Client:
    """Sends commands of one tag to its leader until all are done."""

    def __init__(self):
        self.port, self.stream = FIRST_PORT + 1, None
        self.retried = collections.Counter()

    def run(self, commands):
        deadline = time.monotonic() + 60
        while commands:
            if time.monotonic() > deadline:
                sys.exit(f"no progress for a minute: {self.retried}")
            try:
                answers = self.exchange(commands)
            except OSError:
                answers = [b"-CLOSED"] * len(commands)
            errors = [answer.split() for answer in answers if answer.startswith(b"-")]
            commands = [command for command, answer in zip(commands, answers, strict=True) if answer.startswith(b"-")]
            if errors:
                self.recover(errors[0])

    def exchange(self, commands):
        if not self.stream:
            self.stream = socket.create_connection(("127.0.0.1", self.port), 10).makefile("rwb")
        for command in commands:
            self.stream.write(b"*%d\r\n" % len(command) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in command))
        self.stream.flush()
        return [self.stream.readline() or b"-CLOSED" for _ in commands]

    def recover(self, error):
        if error[0] in (b"-OOM", b"-MISCONF"):
            sys.exit(f"a write was refused: {b' '.join(error).decode()}")
        self.stream = None
        if error[0] == b"-MOVED":
            self.port = int(error[2].rsplit(b":", 1)[1])
            return
        self.retried[b" ".join(error[:5]).decode()] += 1
        self.port = FIRST_PORT + 1 + (self.port - FIRST_PORT) % len(NODES)
        time.sleep(0.05)


def write(client, rng, batches, number, size):
    """Deletes old batches until a new one fits, and writes that. One key in ten outlives its batch by a round."""
    count = max(10, min(500, (256 << 10) // size))
    cost = size * 5 // 4 + 300  # what deploy.md says of a key, at most
    while sum(len(keys) * each for keys, each, _ in batches) + count * cost > DATA_BYTES:
        keys, each, is_thinned = batches.popleft()
        kept = [] if is_thinned else keys[::10]
        client.run([(b"DEL", key) for key in keys if key not in kept])
        batches.extend([(kept, each, True)] if kept else [])
    keys = [b"{t%d}%d-%d" % (number // 400, number, at) for at in range(count)]
    expiry = (b"PX", b"%d" % rng.randrange(1_000, 30_000)) if rng.random() < 0.2 else ()
    client.run([(b"SET", key, b"v" * size, *expiry) for key in keys])
    batches.append((keys, cost, False))
    return count * size


def soak(nodes, seconds):
    rng, client, batches = random.Random(1), Client(), collections.deque()
    began, number, written, kills = time.monotonic(), 0, 0, 0
    while (now := time.monotonic() - began) < seconds:
        if number % 300 == 0:
            size = int(100 * 1_000 ** rng.random())
        added = write(client, rng, batches, number, size)
        number, written = number + 1, written + added
        time.sleep(max(0, now + added / BYTES_PER_SECOND - (time.monotonic() - began)))
        for node in nodes:
            node.measure()
        if now > (kills + 1) * KILL_SECONDS:
            kills += 1
            victims = nodes if kills % 3 == 0 else [rng.choice(nodes)]
            for node in victims:
                node.kill()
            for node in victims:
                node.start()
    peaks = [node.peak_bytes >> 20 for node in nodes]
    print(f"{written >> 20} MiB written, {kills} kills; MiB at most, of a budget of {BUDGET_BYTES >> 20}: {peaks}")
    print("tried again:", dict(client.retried))
    if max(node.peak_bytes for node in nodes) > BUDGET_BYTES // 8 * 9:
        sys.exit("a node has passed 9/8 of its budget")


def main():
    binary, minutes = sys.argv[1], float(sys.argv[2])
    directory, nodes = tempfile.mkdtemp(prefix="soak-", dir="target"), []
    try:
        for number in NODES:
            nodes.append(Node(number, binary, directory))
        soak(nodes, minutes * 60)
    finally:
        for node in nodes:
            node.kill()
            node.cgroup.rmdir()
    subprocess.run(["rm", "-r", directory], check=True)


main()
