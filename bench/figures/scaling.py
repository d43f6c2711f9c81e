"""What more connections, shards and cores cost. Each function returns a table, with the command that it ran."""

import json
import os
import shutil
import statistics
import time
from contextlib import ExitStack
from pathlib import Path

from .lab import CLOSE_ROUNDS, PROBE, Cluster, Command, Failure, Lab, Runs
from .pages import interval, number, ratio, table

SHARDS = (1, 2, 8, 32)
RATE_PER_SHARD = 250
SMALL_LOG = "--segment-bytes 32MiB --segment-pool 1"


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
    head = ("connections", "rounds", "one node", name, "ratio", "95% interval", "the client is busy: with us, and with the rival")
    return f"`{command} -c N`. Requests per second:\n\n{table(head, rows)}"


def busiest_node_us(runs: Runs) -> float:
    each = [[node["cpu_us_per_op"] for node in report["per_node"] or []] for report in runs.reports]
    if not all(costs and None not in costs for costs in each):
        raise Failure("this machine does not tell the CPU of each node")
    return statistics.median(float(max(costs)) for costs in each)


def machines(lab: Lab, together: Cluster, loads: dict[str, str]) -> str:
    """`together` has three nodes with default settings. It is measured beside the same with spread leaders."""
    lab.say("the busiest node")
    rows = []
    with lab.cluster(3, 6, 5, flags="--spread-leaders on") as spread:
        for load, flags in loads.items():
            runs = lab.in_turns({"on": f"{spread.flags} {flags}", "off": f"{together.flags} {flags}"}, 3)
            cost_us = busiest_node_us(runs["off"])
            rows.append((load, number(cost_us), number(busiest_node_us(runs["on"]))))
    return table(("load for each shard", "busiest node, us", "the same with `spread_leaders`"), rows)


def pids(cluster: Cluster) -> list[int]:
    return [node["pid"] for node in json.loads((cluster.folder / "cluster.json").read_text())["nodes"]]


def round_cost(lab: Lab, clusters: dict[str, Cluster]) -> str:
    """With one client, each put is a commit round."""
    lab.say("the cost of a round")
    load = f"--closed --clients 1 --warmup 0s --duration {lab.size(3000, 200)}ms"
    counter = f"perf stat -x, -e raw_syscalls:sys_enter -o {lab.folder / 'calls'}".split()
    try:
        lab.run([*counter, "true"])
    except (Failure, FileNotFoundError):
        return "This needs `perf`, and the right to count system calls."
    rows = []
    for name, cluster in clusters.items():
        arguments = f"{cluster.flags} {load}"
        cpu_us = lab.in_turns({name: arguments}, 3)[name].median("server_cpu_us_per_op")
        nodes = ",".join(map(str, pids(cluster)))
        report = lab.json([*counter, "-p", nodes, "--", lab.binary, "bench", "--json", *arguments.split()])
        calls = int((lab.folder / "calls").read_text().splitlines()[-1].split(",")[0])
        rows.append((name, number(calls / report["operations"]), number(cpu_us)))
    return (
        f"`ringraft bench --endpoints NODES --keep-keys {load}`, 3 runs for the CPU, and one under `perf stat -e "
        f"raw_syscalls:sys_enter`. All nodes together, per round:\n\n{table(('cluster', 'system calls', 'CPU, us'), rows)}"
    )


def use_of(node: Cluster) -> tuple[float, int]:
    """The seconds of CPU that a node has used, and its resident bytes."""
    fields = Path(f"/proc/{pids(node)[0]}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK"), int(fields[21]) * os.sysconf("SC_PAGE_SIZE")


def shards(lab: Lab) -> str:
    lab.say("many shards")
    cores = sorted(os.sched_getaffinity(0))
    load, idle_s = f"--warmup 0s --duration {lab.size(2000, 200)}ms", lab.size(5, 1)

    with ExitStack() as running:
        nodes, loads = {}, {}
        for count in SHARDS[:2] if lab.is_check else SHARDS:
            pins = f"--cpus {','.join(map(str, cores[:count]))}" if count <= len(cores) else ""
            name = f"{count}, {'pinned' if pins else 'not pinned'}"
            nodes[name] = running.enter_context(lab.cluster(1, 6 * count, 0, count, f"{SMALL_LOG} {pins}"))
            loads[name] = f"{nodes[name].flags} {load} --rate {RATE_PER_SHARD * count}"
        runs = lab.in_turns(loads, 3, [PROBE, "interrupts", lab.binary])
        before = {name: use_of(node) for name, node in nodes.items()}
        time.sleep(idle_s)
        rows = []
        for name, node in nodes.items():
            cpu_s, resident = use_of(node)
            costs = (number(runs[name].median(path)) for path in ("server_cpu_us_per_op", "interrupts"))
            rows.append((name, *costs, f"{(cpu_s - before[name][0]) / idle_s:.1%}", number(resident / 2**20)))
    head = ("shards", "CPU per put, us", "interrupts between cores per put", "idle: share of a core", "memory, MiB")
    return (
        f"One node; each shard has 6 groups and gets {RATE_PER_SHARD} puts/s. `ringraft bench --endpoints NODE --keep-keys "
        f"{load} --rate N`, 3 rounds:\n\n{table(head, rows)}"
    )
