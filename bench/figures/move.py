"""The pause of a move to more groups, by the steps of the manual. All nodes are on this machine, so no file is copied."""

import json
import shutil
import time
from contextlib import ExitStack
from pathlib import Path

from .lab import Command, Failure, Lab, free_port
from .pages import host, number, table

NODES = (1, 2, 3)
GROUPS_BEFORE, GROUPS_AFTER = 6, 24
VALUE_BYTES = 1000
# Three old nodes hold the data, and later three new ones. `recover` needs as much as one node.
MEMORY_BYTES_MIN = 8 << 30


class Stopwatch:
    """The duration of each step, in the order of the steps."""

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.seconds: dict[str, float] = {}
        self.began = time.monotonic()

    def lap(self, step: str) -> None:
        now = time.monotonic()
        self.seconds[step] = now - self.began
        self.began = now
        self.lab.say(f"{step}: {number(self.seconds[step])} s")


def memory_bytes() -> int:
    available = next(line for line in Path("/proc/meminfo").read_text().splitlines() if line.startswith("MemAvailable:"))
    return int(available.split()[1]) << 10


def measure(lab: Lab) -> dict[str, str]:
    if not lab.is_check and memory_bytes() < MEMORY_BYTES_MIN:
        lab.say("warning: the move to more groups needs 8 GiB of memory, and is left out")
        return {}
    lab.say("a move to more groups")
    keys = lab.size(1_000_000, 5_000)
    directory = lab.directory / "move"
    directory.mkdir()

    with lab.cluster(len(NODES), GROUPS_BEFORE, 0) as old:
        load = f"--keys {keys} --value-size {VALUE_BYTES} --closed --preload always --warmup 0s --duration 100ms --timeout 30s"
        lab.bench(f"{old.flags} {load}")
        watch = Stopwatch(lab)
    watch.lap("stop the nodes")

    backups = export(lab, old.directory, directory, watch)
    with ExitStack() as running:
        endpoints = deploy(lab, directory, backups, watch, running)
        pause = sum(watch.seconds.values())
        join(lab, directory, endpoints, running)
        until_settled = time.monotonic() - watch.began
        check_keys(lab, endpoints, keys)
    for used in directory, old.directory:
        shutil.rmtree(used)

    rows = [(step, f"{number(seconds)} s") for step, seconds in watch.seconds.items()]
    rows.append(("**the pause**", f"**{number(pause)} s**"))
    rows.append(("then, while it serves: the other nodes join and get their data", f"{number(until_settled)} s"))
    method = (
        f"`bench/performance.py --move`: three nodes with {keys:,} values of {VALUE_BYTES:,} bytes move from {GROUPS_BEFORE} to "
        f"{GROUPS_AFTER} groups, on one machine ({host()}). Add the time to copy the data to your machine and back, and to deploy."
    )
    return {"move": f"{method}\n\n{table(('step', f'for {keys * VALUE_BYTES / 1e9:g} GB'), rows)}"}


def export(lab: Lab, old: Path, directory: Path, watch: Stopwatch) -> list[Path]:
    """Turns the stopped nodes into backups, one node after the other."""
    data = [old / f"node-{node}/data" for node in NODES]
    reports = [directory / f"node-{node}.report" for node in NODES]
    backups = [directory / f"node-{node}.backup" for node in NODES]
    plan = directory / "move.plan"

    for source, report in zip(data, reports, strict=True):
        lab.run([lab.binary, "recover", "inspect", source, "--to", report])
    lab.run([lab.binary, "recover", "plan", *reports, "--all-stopped", "--to", plan])
    watch.lap("write three reports and the plan")

    for source, backup in zip(data, backups, strict=True):
        lab.run([lab.binary, "recover", "backup", source, "--plan", plan, "--to", backup])
    watch.lap("write three backups")
    return backups


def config(directory: Path, node: int) -> Path:
    return directory / f"next/node-{node}/node.toml"


def start(lab: Lab, directory: Path, node: int, running: ExitStack) -> None:
    # Into a file, because nobody would read a pipe.
    logged: Command = ["sh", "-c", 'exec "$@" 2>"$0"', directory / f"node-{node}.log"]
    running.enter_context(lab.started([*logged, lab.binary, "node", "--config", config(directory, node)]))


def deploy(lab: Lab, directory: Path, backups: list[Path], watch: Stopwatch, running: ExitStack) -> str:
    """Prepares the new cluster, and runs its first node until that serves. Returns the node's address."""
    port = free_port()
    flags = f"--open --cores 1 --port {port} --http-port {free_port()} --data-dir /DATA".split()
    machines = [f"127.0.0.{node}" for node in NODES]
    restore = [f"--restore={backup}" for backup in backups]
    settings = f"-- --groups {GROUPS_AFTER} --io-backend auto".split()
    lab.run([lab.binary, "cluster", "prepare", "--dir", directory / "next", *flags, *machines, *restore, *settings])

    # The nodes share this file system, so each needs a data directory of its own.
    for node in NODES:
        file = config(directory, node)
        file.write_text(file.read_text().replace('"/DATA"', json.dumps(str(directory / f"data-{node}"))))
    lab.run([lab.binary, "restore", "--config", config(directory, 1), *backups])
    watch.lap("prepare, and restore the first node")

    endpoint = f"127.0.0.1:{port}"
    start(lab, directory, 1, running)
    lab.run([lab.binary, "wait", "--healthy", "--timeout-ms", "600000", "--endpoints", endpoint])
    watch.lap("start it")
    return endpoint


def join(lab: Lab, directory: Path, endpoint: str, running: ExitStack) -> None:
    for node in NODES[1:]:
        lab.run([lab.binary, "join", "--config", config(directory, node), "--seed", endpoint])
        start(lab, directory, node, running)
    lab.run([lab.binary, "wait", "--settled", "--endpoints", endpoint])


def check_keys(lab: Lab, endpoint: str, keys: int) -> None:
    """A move that is fast because it has lost keys must not become a figure."""
    listed = lab.run([lab.binary, "list", "--keys-only", "--limit", "0", "--timeout-ms", "600000", "--endpoints", endpoint])
    if (found := len(listed.splitlines())) < keys:
        raise Failure(f"the new cluster has {found} of {keys} keys")
