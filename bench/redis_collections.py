#!/usr/bin/env python3
"""A node's CPU time for one command on a collection, for each binary in turns: bench/redis_collections.py BINARY...

One node each. A client sends pipelines of 50 commands, in which the collection keeps its size.
The last binary must have `ringraft bench turns`, which calls this script for each turn, with `--turn DIRECTORY KIND SIZE`.
"""

import contextlib
import json
import shlex
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

SIZES, ROUNDS, PIPELINES, PIPELINE = (100, 25_000), 5, 10, 50
# How a member is added, and two commands that together keep the size.
KINDS = {
    "ZADD": ("ZADD z {n} member-{n:08}", "ZADD z {n}.5 member-{n:08}", "ZADD z {n} member-{n:08}"),
    "HSET": ("HSET h member-{n:08} a", "HSET h member-{n:08} b", "HSET h member-{n:08} a"),
    "SADD, SREM": ("SADD s member-{n:08}", "SREM s member-{n:08}", "SADD s member-{n:08}"),
    "RPUSH, LPOP": ("RPUSH l member-{n:08}", "RPUSH l member-{n:08}", "LPOP l"),
    "LMOVE": ("RPUSH l member-{n:08}", "LMOVE l l LEFT RIGHT", "LMOVE l l RIGHT LEFT"),
    "LREM, RPUSH": ("RPUSH l member-{n:08}", "LREM l 1 member-{n:08}", "RPUSH l member-{n:08}"),
    "HGET": ("HSET h member-{n:08} a", "HGET h member-{n:08}", "HGET h member-{n:08}"),
    "ZRANK": ("ZADD z {n} member-{n:08}", "ZRANK z member-{n:08}", "ZREVRANK z member-{n:08}"),
}


class Node:
    def __init__(self, directory: str) -> None:
        node = json.loads(Path(directory, "cluster.json").read_text())["nodes"][0]
        host, port = node["addresses"][0].rsplit(":", 1)
        self.pid = int(node["pid"])
        self.stream = socket.create_connection((host, int(port)), 30).makefile("rwb")
        self.send(["PING"])

    def send(self, lines: list[str]) -> None:
        for words in map(str.split, lines):
            self.stream.write("".join([f"*{len(words)}\r\n", *(f"${len(word)}\r\n{word}\r\n" for word in words)]).encode())
        self.stream.flush()
        for line in lines:
            reply = self.stream.readline()
            if reply.startswith(b"$"):
                self.stream.readline()
            elif not reply.startswith((b":", b"+")):
                sys.exit(f"{line[:40]}: {reply!r}")

    def cpu_us(self) -> float:
        return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{self.pid}/task").glob("*/schedstat")) / 1e3

    def fill(self, add: str, size: int) -> None:
        verb, key, member = add.split(maxsplit=2)
        self.send([f"DEL {key}"])
        for first in range(0, size, 500):
            self.send([" ".join([verb, key, *(member.format(n=n) for n in range(first, min(size, first + 500)))])])

    def cost_us(self, changes: list[str], size: int) -> float:
        before = self.cpu_us()
        for first in range(0, PIPELINES * PIPELINE, PIPELINE):
            self.send([change.format(n=n * 7919 % size) for n in range(first, first + PIPELINE, 2) for change in changes])
        return (self.cpu_us() - before) / (PIPELINES * PIPELINE)


@contextlib.contextmanager
def started(binary: str) -> Iterator[str]:
    with tempfile.TemporaryDirectory(dir=".", prefix=".collections-") as directory:
        subprocess.run([binary, "cluster", "start", "--dir", directory, "--nodes", "1"], check=True, stdout=subprocess.DEVNULL)
        try:
            yield directory
        finally:
            subprocess.run([binary, "cluster", "stop", "--dir", directory], check=True, stdout=subprocess.DEVNULL)


def measure(binaries: list[str]) -> None:
    with contextlib.ExitStack() as stack:
        directories = [stack.enter_context(started(binary)) for binary in binaries]
        for name, (add, *_) in KINDS.items():
            for size in SIZES:
                for directory in directories:
                    Node(directory).fill(add, size)
                turns = (shlex.join([__file__, "--turn", directory, name, str(size)]) for directory in directories)
                command = [binaries[-1], "bench", "turns", "--json", "--rounds", str(ROUNDS), "--figure", "cpu_us", *turns]
                told = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)
                costs = (f"{cost['median']:6.0f} us ({cost['over'][0]['ratio']:.2f})" for cost in told["figures"]["cpu_us"])
                print(f"{name:12}{size:7} members:", *costs, flush=True)


if sys.argv[1:2] == ["--turn"]:
    _, *changes = KINDS[sys.argv[3]]
    print(json.dumps({"cpu_us": Node(sys.argv[2]).cost_us(changes, int(sys.argv[4]))}))
else:
    measure(sys.argv[1:])
