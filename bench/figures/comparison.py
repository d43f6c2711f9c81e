"""The comparison of the README: one node beside one Valkey, and three nodes beside three of Valkey and of etcd."""

import os
import socket
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress

from .lab import NAMES, Cluster, Failure, Lab, Runs, free_port, target
from .pages import interval, number, table

ONE, ONE_GROUP, THREE = "one node", "three nodes, 1 group", "three nodes, 6 groups"
SHAPES = {ONE: (1, 1), ONE_GROUP: (3, 1), THREE: (3, 6)}
LOADS = {"puts": "", "gets": "--read-percent 100 --keys 2000", "half of each": "--read-percent 50 --keys 2000"}
ROUNDS = 11
WARM_SECONDS = 5


def ask(port: int, command: str) -> bytes:
    """The beginning of the reply to a Redis command."""
    with socket.create_connection(("127.0.0.1", port), timeout=30) as connection:
        connection.sendall(f"{command}\r\n".encode())
        return connection.recv(4096)


@contextmanager
def replicated(lab: Lab, name: str) -> Iterator[int]:
    """The port of a Valkey or Redis with two replicas. All three flush every write."""
    program = os.environ.get("VALKEY_SERVER", "valkey-server") if name == "valkey" else "redis-server"
    settings = "--bind 127.0.0.1 --appendonly yes --appendfsync always --repl-diskless-sync-delay 0 --logfile log".split()
    primary = free_port()
    with ExitStack() as running:
        for port in primary, free_port(), free_port():
            (directory := lab.directory / f"{name}-{port}").mkdir()
            role = [] if port == primary else ["--replicaof", "127.0.0.1", str(primary)]
            running.enter_context(lab.started([program, "--port", str(port), "--dir", directory, "--save", "", *settings, *role]))
        for _ in range(60):
            with suppress(ConnectionError):
                if ask(primary, "INFO replication").count(b"state=online") == 2:
                    break
            time.sleep(0.5)
        else:
            raise Failure(f"{program} has no two replicas after 30 s")
        yield primary


def measure(lab: Lab, clusters: dict[str, Cluster], rivals: dict[str, str]) -> dict[str, str]:
    """The table of the README, and those of the manual. The runs are long, so that rates and ratios agree."""
    lab.say("the comparison of the README")
    load = f"--closed --clients 256 --warmup 300ms --duration {lab.size(1500, 200)}ms"
    systems = {name: cluster.flags for name, cluster in clusters.items()}
    alike, unlike = [], []
    with ExitStack() as running:
        for name in rivals.keys() - {"etcd"}:
            port = running.enter_context(replicated(lab, name))
            alone, three = f"one {NAMES[name]}", f"{NAMES[name]} with two replicas"
            systems[alone] = target(name, rivals)
            systems[three] = target(name, {name: f"127.0.0.1:{port}"})
            lab.warm(systems[three], WARM_SECONDS)
            alike += [(ONE, alone), (THREE, three)]
            unlike += [(THREE, alone), (ONE_GROUP, alone)]
            if ask(port, "WAITAOF 0 0 1").startswith(b"*"):  # from version 7.2 on
                systems[f"{three} and `WAITAOF`"] = f"{systems[three]} --wait-replicas 1"
                alike.append((THREE, f"{three} and `WAITAOF`"))
        if "etcd" in rivals:
            systems["three nodes of etcd"] = target("etcd", rivals)
            alike.append((THREE, "three nodes of etcd"))
        runs = {}
        for kind, flags in LOADS.items():
            # Gets would wait behind the `WAITAOF` of other clients on their connection, which no careful client does.
            fair = {name: at for name, at in systems.items() if kind != "half of each" or "WAITAOF" not in name}
            runs[kind] = lab.in_turns({name: f"{at} {load} {flags}" for name, at in fair.items()}, ROUNDS)
    parts = (
        f"`ringraft bench --endpoints NODES --keep-keys {load}`, {ROUNDS} rounds in turns. "
        "Loads with gets add `--read-percent N --keys 2000`. Operations per second:",
        rates(runs),
        "The rate of ringraft divided by the rival's, with its 95% interval:",
        table(("ringraft", "rival", *LOADS), [(*pair, *(over(of, *pair) for of in runs.values())) for pair in alike + unlike]),
    )
    return {"headline": headline(runs, alike), "comparison": "\n\n".join(parts)}


def over(runs: dict[str, Runs], ours: str, theirs: str) -> str:
    if theirs not in runs:
        return ""
    return f"{runs[ours].over(runs[theirs]):.2f} ({interval(*runs[ours].interval_over(runs[theirs]))})"


def rates(runs: dict[str, dict[str, Runs]]) -> str:
    rows = []
    for name, puts in runs["puts"].items():
        # The generator finds only the primary's process.
        cpu_us = "" if "replicas" in name else number(puts.median("server_cpu_us_per_op"))
        per_load = (number(of[name].rate) if name in of else "" for of in runs.values())
        rows.append((name, *per_load, number(puts.median("latency_us.p99") / 1000), cpu_us))
    return table(("system", *LOADS, "p99 of puts, ms", "CPU per put, us"), rows)


def headline(runs: dict[str, dict[str, Runs]], pairs: list[tuple[str, str]]) -> str:
    rows = []
    for ours, theirs in pairs:
        ratios = (number(of[ours].over(of[theirs])) if theirs in of else "" for of in runs.values())
        rows.append((ours.split(",")[0], number(runs["puts"][ours].rate), theirs, number(runs["puts"][theirs].rate), *ratios))
    return table(("ringraft", "puts/s", "rival", "puts/s", *(f"ratio: {kind}" for kind in LOADS)), rows)


def measure_alone(lab: Lab) -> dict[str, str]:
    with lab.rivals() as rivals, ExitStack() as running:
        clusters = {name: running.enter_context(lab.cluster(*shape, WARM_SECONDS)) for name, shape in SHAPES.items()}
        for name in rivals:
            lab.warm(target(name, rivals), WARM_SECONDS)
        return measure(lab, clusters, rivals)
