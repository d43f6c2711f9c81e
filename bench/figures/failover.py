"""How long writes wait when the leader is killed or falls silent, beside etcd, and when it is killed with much data."""

import http.client
import json
import os
import re
import shutil
import signal
import socket
import statistics
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from .lab import Cluster, Failure, Lab
from .pages import host, number, table
from .scaling import pids

ROUNDS = 5
LARGE_ROUNDS = 3
LARGE_MIB = 3 * 1024
VALUE_BYTES = 1_000_000
TIMEOUT_SECONDS = 20
# One key of each of the six groups.
KEYS = ("3", "11", "2", "1", "13", "4")
FAULTS = {"its process is killed (`SIGKILL`)": signal.SIGKILL, "it falls silent (`SIGSTOP`)": signal.SIGSTOP}


def post(address: str, path: str, body: str) -> bytes | None:
    """The reply, if the request succeeds within a second."""
    try:
        with closing(http.client.HTTPConnection(address, timeout=1)) as connection:
            connection.request("POST", path, body, {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.read() if response.status == 200 else None
    except (OSError, http.client.HTTPException):
        return None


def until_written_ms(address: str, paths: list[str], body: str) -> float:
    """Every 10 ms, posts to each path until one such request has succeeded. No request waits for an earlier one."""
    began = time.monotonic()
    written: dict[str, float] = {}

    def put(path: str) -> None:
        if post(address, path, body) is not None:
            written.setdefault(path, time.monotonic())

    with ThreadPoolExecutor(100 * len(paths)) as pool:
        while missing := [path for path in paths if path not in written]:
            if time.monotonic() > began + TIMEOUT_SECONDS:
                raise Failure(f"{address} accepted no write for {TIMEOUT_SECONDS} s")
            for path in missing:
                pool.submit(put, path)
            time.sleep(0.01)
    return (max(written.values()) - began) * 1000


def outage_ms(leader: int, fault: signal.Signals, survivor: str, paths: list[str], body: str) -> float:
    until_written_ms(survivor, paths, body)
    os.kill(leader, fault)
    try:
        return until_written_ms(survivor, paths, body)
    finally:
        if fault == signal.SIGSTOP:
            os.kill(leader, signal.SIGKILL)


def leader_index(lab: Lab, cluster: Cluster) -> int:
    """The position among the nodes of the one that leads the first group."""
    leader = json.loads(lab.run([lab.binary, "cluster", "leader", "--json", "--dir", cluster.directory]))[0]["http"]
    return cluster.http.split(",").index(leader)


def outage_of_node_ms(cluster: Cluster, index: int, fault: signal.Signals) -> float:
    survivor = cluster.http.split(",")[index - 1]
    return outage_ms(pids(cluster)[index], fault, survivor, [f"/kv/{key}" for key in KEYS], '{"value": "v"}')


def of_ringraft(lab: Lab, fault: signal.Signals) -> float:
    with lab.cluster(3, 6, 0) as cluster:
        lab.run([*lab.when_quiet, "true"])
        return outage_of_node_ms(cluster, leader_index(lab, cluster), fault)


def of_etcd(lab: Lab, fault: signal.Signals) -> float:
    paths, body = ["/v3/kv/put"], '{"key": "aw==", "value": "dg=="}'
    with lab.rivals() as rivals:
        nodes = rivals["etcd"].split(",")
        started = (line.split() for line in (lab.directory / "rivals/pids").read_text().splitlines())
        processes = {f"127.0.0.1:{port}": int(pid) for pid, _, port in started}
        lab.run([*lab.when_quiet, "true"])
        for index, node in enumerate(nodes):
            until_written_ms(node, paths, body)
            status = json.loads(post(node, "/v3/maintenance/status", "{}") or "{}")
            if status and status.get("leader") == status["header"]["member_id"]:
                return outage_ms(processes[node], fault, nodes[index - 1], paths, body)
    raise Failure("etcd has no leader")


def with_range(values: Sequence[float]) -> str:
    return f"{number(statistics.median(values))} ({number(min(values))} to {number(max(values))})"


def measure(lab: Lab) -> dict[str, str]:
    systems = {"ringraft": of_ringraft} | ({"etcd": of_etcd} if shutil.which("etcd") else {})
    rows = []
    for name, fault in FAULTS.items():
        lab.say(f"the leader fails: {name}")
        rounds = [[of_system(lab, fault) for of_system in systems.values()] for _ in range(lab.size(ROUNDS, 1))]
        rows.append((name, *(with_range(ms) for ms in zip(*rounds, strict=True))))
    method = f"{ROUNDS} rounds in turns, each with a new cluster. Milliseconds, with their range:"
    return {"failover": f"{method}\n\n{table(('the leader', *systems), rows)}"}


def memory_mib(path: str, field: str) -> float:
    """A field of a file such as /proc/meminfo."""
    if found := re.search(rf"^{field}:\s*(\d+) kB", Path(path).read_text(), re.MULTILINE):
        return int(found[1]) / 1024
    raise Failure(f"{path} has no {field}")


def fill(lab: Lab, cluster: Cluster, mebibytes: int) -> None:
    """Copies one value within the first group until its leader has that much memory. Copies leave the log small."""
    key = f"{{{KEYS[0]}}}"
    index = leader_index(lab, cluster)
    status = f"/proc/{pids(cluster)[index]}/status"
    address, port = cluster.endpoints.split(",")[index].rsplit(":", 1)
    with socket.create_connection((address, int(port)), TIMEOUT_SECONDS) as connection, connection.makefile("rb") as replies:

        def ask(*words: str) -> None:
            connection.sendall("".join([f"*{len(words)}\r\n", *(f"${len(word)}\r\n{word}\r\n" for word in words)]).encode())
            if (reply := replies.readline()) not in (b"+OK\r\n", b":1\r\n"):
                raise Failure(f"the leader replies {reply!r} to {words[0]}")

        ask("SET", key, "v" * VALUE_BYTES)
        for copy in range(2 * mebibytes):
            if memory_mib(status, "VmRSS") >= mebibytes:
                return
            ask("COPY", key, f"{key}{copy}")
    raise Failure(f"the copies have not filled {mebibytes} MiB of the leader's memory")


def kill_filled(lab: Lab, mebibytes: int) -> tuple[float, float]:
    """The leader's resident memory in MiB, and the milliseconds without writes after it is killed."""
    with lab.cluster(3, 6, 0) as cluster:
        if mebibytes:
            fill(lab, cluster, mebibytes)

        # A follower that still had copies to make would add their time to the failover.
        lab.run([*lab.when_quiet, lab.binary, "wait", "--healthy", "--dir", cluster.directory, "--timeout-ms", "60000"])

        index = leader_index(lab, cluster)
        resident_mib = memory_mib(f"/proc/{pids(cluster)[index]}/status", "VmRSS")
        return resident_mib, outage_of_node_ms(cluster, index, signal.SIGKILL)


def measure_large(lab: Lab) -> dict[str, str]:
    """A kill with little and with much data, or nothing if three such nodes do not fit into memory."""
    large_mib = lab.size(LARGE_MIB, 128)

    # The fourth share is for everything else.
    if memory_mib("/proc/meminfo", "MemAvailable") < 4 * large_mib:
        lab.say(f"warning: without {4 * large_mib:,} MiB of free memory the figures for a kill with much data are left out")
        return {}

    # The sizes take no turns. Some hosts stall their disk after gigabytes were freed, and each small run would wait that out.
    rounds, rows = lab.size(LARGE_ROUNDS, 1), []
    for mebibytes in 0, large_mib:
        lab.say(f"the leader is killed with {mebibytes:,} MiB of data")
        resident_mib, outages_ms = zip(*(kill_filled(lab, mebibytes) for _ in range(rounds)), strict=True)
        rows.append((f"{statistics.median(resident_mib):,.0f} MiB", with_range(outages_ms)))

    method = f"`SIGKILL`, {rounds} round(s), each with a new cluster. Milliseconds, with their range:"
    head = ("resident memory of the leader", "until writes resume")
    return {"failover-large": f"{method}\n\n{table(head, rows)}\n\nMeasured on {host()}."}
