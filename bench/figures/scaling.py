"""One node under `redis-benchmark` with more and more connections, and the process ids of a cluster."""

import json
import shutil

from .lab import CLOSE_ROUNDS, PROBE, Cluster, Command, Lab
from .pages import interval, number, ratio, table


def redis_benchmark(lab: Lab, node: Cluster, name: str, address: str | None) -> str:
    """One node beside the rival `name`, with the share of the time in which the client itself runs."""
    if address is None or not shutil.which("redis-benchmark"):
        return "This needs `redis-benchmark`, and Valkey or Redis."
    lab.say("redis-benchmark")
    requests = lab.size(100_000, 2_000)
    command = f"redis-benchmark -t set -n {requests}"
    probe: Command = [PROBE, "redis-benchmark", str(requests), "-t", "set"]
    ports = {"ours": node.endpoints.rsplit(":", 1)[1], "theirs": address.rsplit(":", 1)[1]}
    rows = []
    for connections, rounds in ((50, 9), (256, CLOSE_ROUNDS)):
        runs = lab.in_turns({whose: f"-c {connections} -p {port}" for whose, port in ports.items()}, rounds, probe)
        ours, theirs = runs["ours"], runs["theirs"]
        busy = " and ".join(f"{of.median('busy'):.0%}" for of in (ours, theirs))
        rates = (number(ours.rate), number(theirs.rate), ratio(ours.over(theirs)), interval(*ours.interval_over(theirs)))
        rows.append((str(connections), str(rounds), *rates, busy))
    head = ("connections", "rounds", "one node", name, "ratio", "95% interval", f"client busy: with ringraft, and with {name}")
    return f"`{command} -c N`. Requests per second:\n\n{table(head, rows)}"


def pids(cluster: Cluster) -> list[int]:
    return [node["pid"] for node in json.loads((cluster.directory / "cluster.json").read_text())["nodes"]]
