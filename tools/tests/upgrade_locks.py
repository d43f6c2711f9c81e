"""Takes locks in a cluster, or checks that each has as much time left as it should.

upgrade_locks.py ENDPOINTS FILE take|check
"""

import json
import socket
import sys
import time
from pathlib import Path

LENGTHS_MS = [5_000, 20_000, 3_600_000]
# The keys fall into different groups.
TAGS = "abcd"
# Each election may add this much to a lock. A group has a few of them during an upgrade.
LATE_MS = 3_000


def ask(address, line):
    """The reply of the group's leader to a Redis command."""
    words = line.split()
    command = f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
    for _ in range(100):
        host, port = address.rsplit(":", 1)
        with socket.create_connection((host, int(port)), 30) as link:
            link.sendall(command.encode())
            reply = link.makefile().readline().strip()
        if not reply.startswith("-"):
            return reply
        if reply.startswith("-MOVED"):
            address = reply.split()[-1]
        time.sleep(0.1)
    raise SystemExit(f"{line}: {reply}")


def now_ms():
    return time.monotonic() * 1_000


def take(address):
    """The earliest and the latest end of each lock."""
    ends = {}
    for length_ms in LENGTHS_MS:
        for tag in TAGS:
            key, asked_ms = f"{{{tag}}}lock{length_ms}", now_ms()
            assert ask(address, f"SET {key} mine NX PX {length_ms}") == "+OK"
            ends[key] = (asked_ms + length_ms, now_ms() + length_ms)
    return ends


def check(address, ends):
    for key, (earliest_ms, latest_ms) in ends.items():
        asked_ms = now_ms()
        left_ms = int(ask(address, f"PTTL {key}")[1:])
        assert now_ms() + max(left_ms, 0) >= earliest_ms - 5, f"{key} ends early: {left_ms} ms are left"
        assert left_ms == -2 or asked_ms + left_ms <= latest_ms + LATE_MS, f"{key} ends late: {left_ms} ms are left"


if __name__ == "__main__":
    endpoints, file, step = sys.argv[1:]
    if step == "take":
        Path(file).write_text(json.dumps(take(endpoints.split(",")[0])))
    else:
        check(endpoints.split(",")[0], json.loads(Path(file).read_text()))
