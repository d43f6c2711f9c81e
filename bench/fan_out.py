#!/usr/bin/env python3
"""Measures how fast changes reach many watchers of one prefix, and prints the events per second as JSON.

    bench/fan_out.py http|grpc|valkey HOST:PORT WATCHERS CHANGES WRITER CLEAN_UP
    bench/fan_out.py command 'ringraft watch --list watched:' WATCHERS CHANGES WRITER CLEAN_UP

WRITER is a shell command that sets CHANGES keys `watched:N`. It runs when all watchers are ready, and CLEAN_UP when they have
ended. Events are only counted and not parsed, which keeps the cost of this program low.
"""

import json
import os
import selectors
import shlex
import socket
import subprocess
import sys
import time
from contextlib import ExitStack
from dataclasses import dataclass

PREFIX = b"watched:"
TIMEOUT_S = 60
WINDOW_MAX = 2**31 - 1
# By kind of watcher: what it reads when its watch has begun. Each event after that has the prefix once, or twice.
READY = {"command": b"complete", "http": b"event: complete", "grpc": b"\0\0\0\0\x02\x2a\0", "valkey": b":1\r\n"}
PREFIXES_PER_EVENT = {"command": 1, "http": 1, "grpc": 1, "valkey": 2}


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


def grpc_watch() -> bytes:
    """A connection of HTTP/2 with one call of `Watch` (RFC 9113). Its windows and frames are so large that it need only read."""
    settings = b"\0\x04" + WINDOW_MAX.to_bytes(4, "big") + b"\0\x05" + (2**24 - 1).to_bytes(4, "big")
    opening = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, settings) + frame(8, 0, 0, (WINDOW_MAX - 65_535).to_bytes(4, "big"))

    headers = {
        b":method": b"POST", b":scheme": b"http", b":authority": b"localhost", b":path": b"/kv.v1.KVService/Watch",
        b"content-type": b"application/grpc",
    }
    literals = b"".join(bytes([0, len(name)]) + name + bytes([len(value)]) + value for name, value in headers.items())

    # The fields `prefix` and `list`.
    message = bytes([0x0A, len(PREFIX)]) + PREFIX + b"\x20\x01"
    return opening + frame(1, 4, 1, literals) + frame(0, 1, 1, b"\0" + len(message).to_bytes(4, "big") + message)


REQUESTS = {
    "http": b"GET /watch?list=true&prefix=" + PREFIX + b" HTTP/1.1\r\nHost: localhost\r\n\r\n",
    "grpc": grpc_watch(),
    "valkey": b"SUBSCRIBE " + PREFIX + b"\r\n",
}


@dataclass
class Watcher:
    descriptor: int
    # The end of what it has read, in which a text may begin.
    rest: bytes = b""

    def count(self, text: bytes) -> int:
        """Reads once, and returns how often `text` has come."""
        piece = os.read(self.descriptor, 1 << 18)
        if not piece:
            sys.exit(f"fan_out.py: a watch has ended after {self.rest!r}")
        data = self.rest[1 - len(text) :] + piece
        self.rest = data[-100:]
        return data.count(text)


def begin(kind: str, where: str, running: ExitStack) -> Watcher:
    if kind == "command":
        process = running.enter_context(subprocess.Popen(shlex.split(where), stdout=subprocess.PIPE))
        running.callback(process.kill)
        assert process.stdout is not None
        return Watcher(process.stdout.fileno())

    host, port = where.rsplit(":", 1)
    connection = running.enter_context(socket.create_connection((host, int(port))))
    connection.sendall(REQUESTS[kind])
    return Watcher(connection.fileno())


def await_all(watchers: list[Watcher], text: bytes, times: int) -> None:
    missing = {watcher.descriptor: times for watcher in watchers}
    deadline = time.monotonic() + TIMEOUT_S
    with selectors.DefaultSelector() as selector:
        for watcher in watchers:
            selector.register(watcher.descriptor, selectors.EVENT_READ, watcher)

        while missing:
            if time.monotonic() > deadline:
                sys.exit(f"fan_out.py: {len(missing)} watchers still wait for {text!r}, up to {max(missing.values())} times")
            for key, _ in selector.select(1):
                missing[key.fd] -= key.data.count(text)
                if missing[key.fd] <= 0:
                    del missing[key.fd]
                    selector.unregister(key.fd)


def measure(kind: str, where: str, count: int, changes: int, writer: str) -> float:
    with ExitStack() as running:
        watchers = [begin(kind, where, running) for _ in range(count)]
        await_all(watchers, READY[kind], 1)

        began = time.monotonic()
        writing = running.enter_context(subprocess.Popen(writer, shell=True, stdout=subprocess.DEVNULL))
        await_all(watchers, PREFIX, changes * PREFIXES_PER_EVENT[kind])
        rate = count * changes / (time.monotonic() - began)

        if writing.wait(TIMEOUT_S) != 0:
            sys.exit("fan_out.py: the writer has failed")
        return rate


if len(sys.argv) != 7 or sys.argv[1] not in READY:
    sys.exit(__doc__)
print(json.dumps({"achieved_ops_s": measure(sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4]), sys.argv[5])}))
subprocess.run(sys.argv[6], shell=True, check=True, stdout=subprocess.DEVNULL)
