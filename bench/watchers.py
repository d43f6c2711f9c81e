#!/usr/bin/env python3
"""The rate of puts beside idle watchers, divided by the rate without them, in turns: bench/watchers.py BINARY [WATCHERS] [ROUNDS]

One node with default settings and six groups. Each watcher has an HTTP connection and a prefix of its own.
"""

import json
import resource
import shlex
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

# `ringraft bench turns` calls this script for each turn, with `--turn BINARY WATCHERS DIRECTORY`.
IS_TURN = sys.argv[1] == "--turn"
BINARY, *REST = sys.argv[2:] if IS_TURN else sys.argv[1:]
WATCHERS = int(REST[0]) if REST else 10_000


def ringraft(*words: str) -> str:
    return subprocess.run([BINARY, *words], check=True, capture_output=True, text=True).stdout


def read_until(watcher: socket.socket, text: bytes) -> None:
    got = b""
    while text not in got:
        piece = watcher.recv(4096)
        got += piece
        if not piece or b'"retryable"' in got:
            sys.exit(f"a watch has failed: {got!r}")


def watch(port: int, number: int) -> socket.socket:
    # One address may have only a part of the connections.
    watcher = socket.create_connection(("127.0.0.1", port), 30, (f"127.0.0.{2 + number % 8}", 0))
    watcher.sendall(f"GET /watch?prefix=app/{number}/&list=true HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
    read_until(watcher, b"event: complete")
    return watcher


def turn(directory: str) -> None:
    node = json.loads(Path(directory, "cluster.json").read_text())["nodes"][0]
    endpoint, port = node["addresses"][0], int(node["http"].rsplit(":", 1)[1])
    watchers = [watch(port, number) for number in range(WATCHERS)]
    print(ringraft("bench", "--endpoints", endpoint, "--closed", "--clients", "256", "--duration", "3s", "--json"))
    for number in {0, WATCHERS - 1} if watchers else ():
        ringraft("put", "--endpoints", endpoint, f"app/{number}/key", "value")
        read_until(watchers[number], b"event: put")
    for watcher in watchers:
        watcher.close()
    time.sleep(2)


def measure(rounds: str = "5") -> None:
    with tempfile.TemporaryDirectory(dir=".", prefix=".watchers-") as directory:
        ringraft("cluster", "start", "--dir", directory, "--nodes", "1", "--groups", "6", "--http-port", "28081")
        try:
            turns = (shlex.join([__file__, "--turn", BINARY, str(count), directory]) for count in (0, WATCHERS))
            subprocess.run([BINARY, "bench", "turns", "--rounds", rounds, *turns], check=True)
        finally:
            ringraft("cluster", "stop", "--dir", directory)


resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
if IS_TURN:
    turn(REST[1])
else:
    measure(*REST[1:])
