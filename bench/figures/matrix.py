"""Looks for cliffs: many ordinary loads on three nodes, each in turns with one Valkey."""

import re
import shutil
import time
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass

from .lab import PROBE, Cluster, Command, Failure, Lab, free_port
from .pages import number, ratio, table

PROGRAMS = ("valkey-benchmark", "valkey-cli", "h2load")
ROUNDS = 3
KEYS = 10_000
MIXES = {"puts": 0, "gets": 100, "half gets": 50}
KEY = "key:__rand_int__"
# What valkey-benchmark sends. The keys of one command must be in one slot.
COMMANDS = {
    "SET": f"SET {KEY} __data__",
    "GET": f"GET {KEY}",
    "SET and 9 GET": f"SET {KEY} __data__ ';' 9 GET {KEY}",
    "SET EX": "SET brief:__rand_int__ __data__ EX 3600",
    "INCR": "INCR count:__rand_int__",
    "MGET of 4": "MGET" + " key:__rand_1st__" * 4,
    "MULTI": "MULTI ';' SET '{__rand_1st__}a' __data__ ';' INCR '{__rand_1st__}b' ';' EXEC",
}
SPEAKERS = {"native": "native", "Redis": "redis", "HTTP": "http", "gRPC": "grpc"}

# The result of one load: the ratio, the load's name, our rate and Valkey's rate.
Cell = tuple[float, str, float, float]


@dataclass(frozen=True)
class Load:
    """One load on Valkey, and on each of `systems`: a client and a number of groups."""

    name: str
    flags: str
    systems: list[tuple[str, int]]
    # For valkey-benchmark.
    requests: int = 0
    is_secure: bool = False

    def cell(self, client: str, groups: int) -> str:
        return f"{client}: {self.name}" + {1: ", 1 group", 6: ""}.get(groups, f", {groups} groups")


def loads() -> Iterator[Load]:
    """Each differs in one way from 256 requests in flight on 8 connections, with values of 128 bytes and six groups."""
    usual = [("native", 6), ("Redis", 6)]
    others = [("HTTP", 6), ("gRPC", 6), *((client, groups) for client, _ in usual for groups in (1, 64))]
    for name, percent in MIXES.items():
        flags = f"--read-percent {percent} --clients 256"
        yield Load(name, f"{flags} --keys {KEYS}", usual + others)
        yield Load(f"{name}, no pipeline", f"{flags} --keys {KEYS} --connections 256", usual)
        yield Load(f"{name}, one key", f"{flags} --keys 1", usual)
    client = "valkey-benchmark"
    for name, command in COMMANDS.items():
        piped, each = f"-d 128 -c 8 -P {4 if '9' in name else 32}", [(client, groups) for groups in (1, 6, 64)]
        yield Load(name, f"{piped} -r {KEYS} -- {command}", each, 60_000)
        yield Load(f"{name}, no pipeline", f"-d 128 -c 256 -r {KEYS} -- {command}", [(client, 6)], 15_000)
        if name in ("SET", "GET"):
            yield Load(f"{name}, TLS", f"{piped} -r {KEYS} -- {command}", [(client, 6)], 60_000, is_secure=True)
        if name in ("INCR", "MULTI"):
            yield Load(f"{name}, one key", f"{piped} -r 1 -- {command}", [(client, 6)], 60_000)
    # These come last, because all systems go on cutting their logs after them.
    for kib in (4, 64):
        for name in ("gets", "puts"):
            yield Load(f"{name}, {kib} KiB", f"--read-percent {MIXES[name]} --clients 64 --keys 200 --value-size {kib << 10}", usual)


def certificate(cluster: Cluster) -> str:
    tls = cluster.directory / "tls"
    return f"--tls --cacert {tls}/authority.pem --cert {tls}/admin.pem --key {tls}/admin.key" if tls.exists() else ""


def leader_port(lab: Lab, cluster: Cluster) -> str:
    """Waits until one node leads all groups."""
    for _ in range(120):
        nodes = lab.run(f"valkey-cli {certificate(cluster)} -p {cluster.endpoints.rsplit(':', 1)[1]} cluster nodes".split())
        if found := re.search(r":(\d+)@.* 0-16383$", nodes, re.MULTILINE):
            return found[1]
        time.sleep(0.5)
    raise Failure(f"no node of {cluster.endpoints} leads all groups")


def secure_port(lab: Lab, port: str, cluster: Cluster) -> str:
    """Lets Valkey accept TLS too, with the certificates of a cluster."""
    added, tls = str(free_port()), cluster.directory / "tls"
    files = f"tls-ca-cert-file {tls}/authority.pem tls-cert-file {tls}/node-1.pem tls-key-file {tls}/node-1.key"
    lab.run(f"valkey-cli -e -p {port} config set {files} tls-port {added}".split())
    return added


def has_clients(lab: Lab) -> bool:
    """An older valkey-benchmark sends no sequences of commands."""
    return all(map(shutil.which, PROGRAMS)) and "__rand_1st__" in lab.run(["valkey-benchmark", "--help"])


def measure(lab: Lab, valkey: str, pattern: str = "") -> list[Cell]:
    """The results of the loads whose name matches, the worst first."""
    cells, port = [], valkey.rsplit(":", 1)[1]
    clusters: dict[tuple[int, bool], Cluster] = {}
    fill = f"valkey-benchmark -t set -d 128 -c 8 -P 32 --sequential -r {KEYS} -n {KEYS}"
    lab.run(f"{fill} -p {port}".split())
    with ExitStack() as running:
        for load in loads():
            systems = {}
            for client, groups in load.systems:
                if not re.search(pattern, load.cell(client, groups)):
                    continue
                if (cluster := clusters.get((groups, load.is_secure))) is None:
                    cluster = running.enter_context(lab.cluster(3, groups, 1, is_secure=load.is_secure))
                    clusters[groups, load.is_secure] = cluster
                    lab.run(f"{fill} {certificate(cluster)} -p {leader_port(lab, cluster)}".split())
                endpoints = cluster.http if client in ("HTTP", "gRPC") else cluster.endpoints
                at_leader = f"{certificate(cluster)} -p {leader_port(lab, cluster)}"
                own = at_leader if load.requests else f"--endpoints {endpoints} --keep-keys --protocol {SPEAKERS[client]}"
                systems[load.cell(client, groups)] = own
            if not systems:
                continue
            lab.say(load.name)
            program: Command = [lab.binary, "bench", *f"--json --closed --warmup 100ms --duration {lab.size(500, 100)}ms".split()]
            rival = f"--target valkey --valkey {valkey}"
            if load.requests:
                program, rival = [PROBE, "valkey-benchmark", str(load.requests)], f"-p {port}"
            if load.is_secure:
                rival = f"{certificate(clusters[6, True])} -p {secure_port(lab, port, clusters[6, True])}"
            runs = lab.in_turns({name: f"{at} {load.flags}" for name, at in (systems | {"": rival}).items()}, ROUNDS, program)
            cells += [(runs[name].over(runs[""]), name, runs[name].rate, runs[""].rate) for name in systems]
    return sorted(cells)


def as_table(cells: list[Cell]) -> str:
    rows = [(name, number(ours), number(theirs), ratio(times)) for times, name, ours, theirs in cells]
    return table(("client and load", "three nodes", "Valkey", "ratio"), rows)


def summary(cells: list[Cell]) -> str:
    """The block of results.md. `cells` is empty if the matrix could not be measured."""
    if not cells:
        return "This needs Valkey 9, its `valkey-benchmark`, and `h2load`."
    return (
        f"`bench/performance.py --matrix`, {ROUNDS} rounds. "
        f"Of {len(cells)} loads, ringraft is ahead of Valkey in {sum(cell[0] >= 1 for cell in cells)}, and the median ratio is "
        f"{cells[len(cells) // 2][0]:.2f}. These reach at most 0.5, per second:\n\n"
        f"{as_table([cell for cell in cells if cell[0] < 0.5])}"
    )
