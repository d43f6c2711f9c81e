"""How long writes wait when the leader is killed or falls silent, beside etcd."""

import http.client
import json
import os
import shutil
import signal
import statistics
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from .lab import Failure, Lab
from .pages import number, table
from .scaling import pids

ROUNDS = 5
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


def of_ringraft(lab: Lab, fault: signal.Signals) -> float:
    with lab.cluster(3, 6, 0) as cluster:
        lab.run([*lab.when_quiet, "true"])
        leader = json.loads(lab.run([lab.binary, "cluster", "leader", "--json", "--dir", cluster.directory]))[0]["http"]
        nodes = cluster.http.split(",")
        index = nodes.index(leader)
        return outage_ms(pids(cluster)[index], fault, nodes[index - 1], [f"/kv/{key}" for key in KEYS], '{"value": "v"}')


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


def measure(lab: Lab) -> dict[str, str]:
    systems = {"ringraft": of_ringraft} | ({"etcd": of_etcd} if shutil.which("etcd") else {})
    rows = []
    for name, fault in FAULTS.items():
        lab.say(f"the leader fails: {name}")
        rounds = [[of_system(lab, fault) for of_system in systems.values()] for _ in range(lab.size(ROUNDS, 1))]
        cells = (f"{number(statistics.median(ms))} ({number(min(ms))} to {number(max(ms))})" for ms in zip(*rounds, strict=True))
        rows.append((name, *cells))
    method = f"{ROUNDS} rounds in turns, each with a new cluster. Milliseconds, with their range:"
    return {"failover": f"{method}\n\n{table(('the leader', *systems), rows)}"}
