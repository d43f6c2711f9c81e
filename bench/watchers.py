#!/usr/bin/env python3
"""The rate of puts beside idle watchers, divided by the rate without them, in turns: bench/watchers.py BINARY [WATCHERS] [ROUNDS]

One node with default settings and six groups. Each watcher has an HTTP connection and a prefix of its own.
"""

import json
import resource
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

BINARY = sys.argv[1]
WATCHERS = int(sys.argv[2]) if len(sys.argv) > 2 else 10_000
ROUNDS = int(sys.argv[3]) if len(sys.argv) > 3 else 5


def ringraft(*words: str) -> str:
    return subprocess.run([BINARY, *words], check=True, capture_output=True, text=True).stdout


def rate(endpoint: str) -> float:
    report = json.loads(ringraft("bench", "--endpoints", endpoint, "--closed", "--clients", "256", "--duration", "3s", "--json"))
    return float(report["achieved_ops_s"])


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


def measure(folder: str) -> None:
    node = json.loads(Path(folder, "cluster.json").read_text())["nodes"][0]
    endpoint, port, ratios = node["addresses"][0], int(node["http"].rsplit(":", 1)[1]), []
    for _ in range(ROUNDS):
        alone = rate(endpoint)
        watchers = [watch(port, number) for number in range(WATCHERS)]
        beside = rate(endpoint)
        for number in (0, WATCHERS - 1):
            ringraft("put", "--endpoints", endpoint, f"app/{number}/key", "value")
            read_until(watchers[number], b"event: put")
        for watcher in watchers:
            watcher.close()
        time.sleep(2)
        ratios.append(beside / alone)
        print(f"{alone:.0f} puts/s alone, {beside:.0f} beside {WATCHERS} watchers", flush=True)
    print(f"median ratio {statistics.median(ratios):.2f}, from {min(ratios):.2f} to {max(ratios):.2f}")


resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
with tempfile.TemporaryDirectory(dir=".", prefix=".watchers-") as cluster:
    ringraft("cluster", "start", "--dir", cluster, "--nodes", "1", "--groups", "6", "--http-port", "28081")
    try:
        measure(cluster)
    finally:
        ringraft("cluster", "stop", "--dir", cluster)
