#!/usr/bin/env python3
"""Runs one measurement and prints its figures as JSON, for `ringraft bench turns`.

    bench/probe.py redis-benchmark REQUESTS ARGUMENT...   its rate and latency, and its own CPU
    bench/probe.py valkey-benchmark REQUESTS ARGUMENT...  the same
    bench/probe.py wrk PID,... ARGUMENT...                its rate, and the CPU of those servers per request
    bench/probe.py h2load PID,... ARGUMENT...             the same, for gRPC calls
    bench/probe.py entries BINARY ENDPOINTS ARGUMENT...   `ringraft bench`, and the log entries per put
    bench/probe.py timed COUNT SCRIPT BEFORE              the rate of a shell script that does COUNT things, after another one
    bench/probe.py handovers PORT CLIENTS COUNT           the rate at which Redis clients pass on the one member of a list
"""

import csv
import json
import os
import re
import resource
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

Report = dict[str, Any]


def output(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=300).stdout


def bench(binary: str, *arguments: str) -> Report:
    report: Report = json.loads(output(binary, "bench", "--json", *arguments))
    return report


def benchmark(program: str, requests: str, *arguments: str) -> Report:
    lines = output(program, "--csv", "-n", requests, *arguments).splitlines()
    *_, row = csv.DictReader(line for line in lines if line.startswith('"'))
    used, rate = resource.getrusage(resource.RUSAGE_CHILDREN), float(row["rps"])
    cpu_s = (used.ru_utime + used.ru_stime) / int(requests)
    latencies = {f"{name}_ms": float(row[f"{name}_latency_ms"]) for name in ("p50", "p99", "max")}
    return {"achieved_ops_s": rate, "client_cpu_us": cpu_s * 1e6, "busy": cpu_s * rate, **latencies}


def http_load(program: str, servers: str, *arguments: str) -> Report:
    def cpu_us() -> float:
        stats = (Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split() for pid in servers.split(","))
        return sum(int(fields[11]) + int(fields[12]) for fields in stats) * 1e6 / os.sysconf("SC_CLK_TCK")

    def figure(pattern: str, text: str) -> float:
        return float(found[1]) if (found := re.search(pattern, text)) else 0

    one_call = output(program, *arguments, "-D0", "-n1", "-c1") if program == "h2load" else ""
    before = cpu_us()
    text = output(program, *arguments)
    used_us = cpu_us() - before
    if program == "wrk":
        count, rate = figure(r"(\d+) requests in", text), figure(r"Requests/sec: +(\S+)", text)
        has_failed = "Non-2xx" in text or "Socket errors" in text
    else:
        count, rate = figure(r"(\d+) succeeded", text), figure(r"(\S+) req/s,", text)
        # h2load reads no gRPC status. But a failed call has no message, and later messages are hardly shorter than the first.
        first_bytes, all_bytes = (figure(r"\((\d+)\) data", of) for of in (one_call, text))
        has_failed = figure(r"(\d+) failed", text) > 0 or not 0 < (first_bytes - 2) * count <= all_bytes
    if has_failed or count == 0:
        sys.exit(f"probe.py: requests have failed:\n{text}")
    return {"achieved_ops_s": rate, "server_cpu_us_per_op": used_us / count}


def entries(binary: str, endpoints: str, *arguments: str) -> Report:
    def count() -> int:
        status = json.loads(output(binary, "status", "--json", "--endpoints", endpoints))
        return sum(group["commit_index"] for shard in status["shards"] for group in shard["groups"])

    before = count()
    report = bench(binary, "--endpoints", endpoints, *arguments)
    return report | {"entries_per_put": (count() - before) / report["operations"]}


def timed(count: str, script: str, before: str) -> Report:
    output("sh", "-c", before)

    began = time.monotonic()
    # With a timeout of its own, `run` would look for the end only every few milliseconds.
    subprocess.run(["timeout", "300", "sh", "-c", script], check=True, stdout=subprocess.DEVNULL)
    return {"achieved_ops_s": int(count) / (time.monotonic() - began)}


def handovers(port: str, clients: str, count: str) -> Report:
    turns = int(count) // int(clients)

    def hold(_: int) -> None:
        with socket.create_connection(("127.0.0.1", int(port)), 60) as connection, connection.makefile("rb") as replies:
            for command, expected in ((b"BLPOP token 0", b"*2\r\n$5\r\ntoken\r\n$4\r\nfree\r\n"), (b"LPUSH token free", b":1\r\n")) * turns:
                connection.sendall(command + b"\r\n")
                if (reply := replies.read(len(expected))) != expected:
                    raise OSError(f"the reply to {command!r} begins with {reply!r}")

    began = time.monotonic()
    with ThreadPoolExecutor(int(clients)) as threads:
        list(threads.map(hold, range(int(clients))))
    return {"achieved_ops_s": turns * int(clients) / (time.monotonic() - began)}


PROBES: dict[str, Callable[..., Report]] = {"entries": entries, "timed": timed, "handovers": handovers}
PROBES |= {program: partial(benchmark, program) for program in ("redis-benchmark", "valkey-benchmark")}
PROBES |= {program: partial(http_load, program) for program in ("wrk", "h2load")}

if len(sys.argv) < 4 or sys.argv[1] not in PROBES:
    sys.exit(__doc__)
try:
    print(json.dumps(PROBES[sys.argv[1]](*sys.argv[2:])))
except (OSError, subprocess.SubprocessError) as error:
    sys.exit(f"probe.py: {error}")
