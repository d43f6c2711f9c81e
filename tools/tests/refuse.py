#!/usr/bin/env python3
"""Runs a program for which one system call fails, as under the seccomp profile of a container.

    tools/tests/refuse.py CALL ERRNO PROGRAM...       425 1 refuses io_uring_setup with EPERM, as Docker does
"""

import ctypes
import os
import signal
import struct
import sys

call, errno = int(sys.argv[1]), int(sys.argv[2])
# Load the number of the call. If it is ours, return the error, and else allow it (seccomp(2)).
rules = [(0x20, 0, 0, 0), (0x15, 0, 1, call), (0x06, 0, 0, 0x50000 | errno), (0x06, 0, 0, 0x7FFF0000)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in rules))
libc = ctypes.CDLL(None)
NO_NEW_PRIVILEGES, SET_SECCOMP, FILTER = 38, 22, 2
assert libc.prctl(NO_NEW_PRIVILEGES, 1, 0, 0, 0) == 0
assert libc.prctl(SET_SECCOMP, FILTER, struct.pack("HP", len(rules), ctypes.addressof(code)), 0, 0) == 0
for ignored_by_python in [signal.SIGPIPE, signal.SIGXFSZ]:
    signal.signal(ignored_by_python, signal.SIG_DFL)
os.execvp(sys.argv[3], sys.argv[3:])
