"""Holds runs back while the disk stalls.

Some hosts stall their disk every few seconds after memory or files were freed, whoever writes. A thread notices that with
small direct writes of its own, and holds a file lock meanwhile. It never sees the result of a run.
"""

import fcntl
import mmap
import os
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

PROBE_PAUSE_SECONDS = 0.02
STALL_SECONDS = 0.04
# Longer than the period of such stalls, which is about two seconds.
QUIET_SECONDS = 3
# The longest wait before one run, and the time after which a disk that keeps stalling is taken as it is.
WAIT_SECONDS_MAX = 20
STALLING_SECONDS_MAX = 30 * 60


def probe(file: int, is_over: threading.Event) -> None:
    block = mmap.mmap(-1, 4096)  # aligned, as direct writes need it
    quiet_from = stalling_seconds = 0.0
    while stalling_seconds < STALLING_SECONDS_MAX and not is_over.wait(PROBE_PAUSE_SECONDS):
        began = time.monotonic()
        os.pwrite(file, block, 0)
        now = time.monotonic()
        if now - began > STALL_SECONDS:
            stalling_seconds += now + QUIET_SECONDS - max(now, quiet_from)
            quiet_from = now + QUIET_SECONDS
        fcntl.flock(file, fcntl.LOCK_EX if now < quiet_from else fcntl.LOCK_UN)
    fcntl.flock(file, fcntl.LOCK_UN)
    if not is_over.is_set():
        print("warning: the disk keeps stalling, and runs no longer wait for it", file=sys.stderr)


@contextmanager
def disk_gate(directory: Path) -> Iterator[list[str]]:
    """Gives the words that, put before a command, let it begin once the disk of `directory` is quiet."""
    path, is_over = directory / "disk-probe", threading.Event()
    file = os.open(path, os.O_CREAT | os.O_WRONLY | os.O_DIRECT, 0o600)
    thread = threading.Thread(target=probe, args=(file, is_over))
    thread.start()
    try:
        yield ["sh", "-c", f'flock --shared --wait {WAIT_SECONDS_MAX} "$0" true; exec "$@"', str(path)]
    finally:
        is_over.set()
        thread.join()
        os.close(file)
