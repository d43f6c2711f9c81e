"""What more shards give on the cores of this machine, and what the shards of a large machine ask of its disk."""

import json
import os
import shutil
import statistics
import time
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from .comparison import WARM_SECONDS
from .lab import Cluster, Lab, Runs
from .pages import host, interval, number, table
from .scaling import pids

# The plots that `measure` leaves in the directory of the lab, and their names in the manual.
PLOTS = {"cores/achieved_ops_s.svg": "cores-rate.svg", "cores/latency_us.p99.svg": "cores-p99.svg"}
# As `ringraft cluster prepare` chooses them.
GROUPS_PER_SHARD = 6
# The most shards of a local cluster.
SHARDS_MAX = 64
# The puts per second of the default benchmark.
RATE = 10_000
# All numbers of shards share this many runs of each load, so that a larger machine needs about the same time.
RUNS = 21
ROUNDS_MIN = 3
# With fewer rounds, `ringraft bench turns` gives the range of a ratio in place of its 95% interval.
INTERVAL_ROUNDS_MIN = 6
# The shards whose costs are counted. `cluster prepare --cores 32` chooses the last.
COUNTED_SHARDS = (1, 8, 28)
# More than the log of a shard takes under these loads.
SHARD_BYTES_MAX = 512 << 20


@dataclass(frozen=True)
class LogWork:
    """What the logs of a node do for one put."""

    flushes: float
    written_bytes: float


def shard_counts(cores: int) -> list[int]:
    """The powers of two below the cores, and the cores. A small machine also shows what too many shards cost."""
    most = min(cores, SHARDS_MAX)
    counts = [1 << power for power in range(most.bit_length()) if 1 << power < most]
    counts.append(most)
    if most <= 4:
        counts.append(2 * most)
    return counts


def measure(lab: Lab) -> dict[str, str]:
    """Both blocks, or nothing if the disk has no room for so many logs."""
    counts = shard_counts(len(os.sched_getaffinity(0)))
    if lab.is_check:
        counts = counts[:2]
    counted = COUNTED_SHARDS[: lab.size(len(COUNTED_SHARDS), 2)]

    # The nodes of the curve run at the same time, and the others one after another.
    needed_bytes = max(sum(counts), *counted) * SHARD_BYTES_MAX
    if shutil.disk_usage(lab.directory).free < needed_bytes:
        lab.say(f"warning: without {needed_bytes / 2**30:.0f} GiB of free disk space the figures for more shards are left out")
        return {}

    # The counts come last. They free gigabytes, after which some hosts stall their disk.
    return {"cores-curve": curve(lab, counts), "cores-costs": costs(lab, counted)}


def curve(lab: Lab, counts: list[int]) -> str:
    """The highest rate, and the p99 at the default rate, of one node with each number of shards."""
    closed = f"--closed --warmup 300ms --duration {lab.size(1500, 200)}ms"
    steady = f"--warmup 500ms --duration {lab.size(2000, 200)}ms"
    rounds = lab.size(max(RUNS // len(counts), ROUNDS_MIN), 1)
    plot = ["--over", f"shards={','.join(map(str, counts))}", "--output", str(lab.directory / "cores")]

    with ExitStack() as running:
        nodes = {}
        for shards in counts:
            lab.say(f"warming up a node with {shards} shard(s)")
            nodes[str(shards)] = running.enter_context(lab.cluster(1, GROUPS_PER_SHARD * shards, WARM_SECONDS, shards=shards))

        def in_turns(load: str, figure: str) -> dict[str, Runs]:
            lab.say(f"{figure} by shards")
            loads = {shards: f"{node.flags} {load}" for shards, node in nodes.items()}
            return lab.in_turns(loads, rounds, flags=[*plot, "--figure", figure])

        # The steady load comes second, but its warm-up and the other nodes' turns let the snapshots of the first end.
        highest = in_turns(closed, "achieved_ops_s")
        latencies = in_turns(steady, "latency_us.p99")

    rows = [(shards, *rate_cells(highest[shards], highest["1"]), p99_cell(latencies[shards])) for shards in nodes]
    spread = "95% interval" if rounds >= INTERVAL_ROUNDS_MIN else "range"
    head = (
        "shards",
        "puts/s",
        f"ratio to one shard ({spread})",
        "clients",
        "CPU per put, us: node",
        "generator",
        f"p99 at {RATE:,} puts/s, ms (range)",
    )
    method = (
        f"One node with {GROUPS_PER_SHARD} groups for each shard, {rounds} round(s) in turns. The rate is that of "
        f"`ringraft bench --endpoints NODE --keep-keys {closed}`. The p99 is from other runs, with `{steady}` and without `--closed`:"
    )
    steal = max(max(runs.each("steal_percent")) for runs in (*highest.values(), *latencies.values()))
    return f"{method}\n\n{table(head, rows)}\n\nMeasured on {host()}. The worst run had {steal:.0f}% steal."


def rate_cells(runs: Runs, of_one_shard: Runs) -> list[str]:
    ratio = "" if runs is of_one_shard else f"{runs.over(of_one_shard):.2f} ({interval(*runs.interval_over(of_one_shard))})"
    cpu = [number(runs.median(f"{whose}_cpu_us_per_op")) for whose in ("server", "generator")]
    return [number(runs.rate), ratio, f"{runs.median('clients'):,.0f}", *cpu]


def p99_cell(runs: Runs) -> str:
    tails_ms = [us / 1000 for us in runs.each("latency_us.p99")]
    return f"{number(statistics.median(tails_ms))} ({number(min(tails_ms))} to {number(max(tails_ms))})"


def costs(lab: Lab, counted: tuple[int, ...]) -> str:
    """What a node with each number of shards costs at the default rate."""
    load = f"--warmup 0s --duration {lab.size(5000, 300)}ms"

    # Shards that share a core wait for it, and meanwhile gather larger batches than they would on cores of their own. So
    # a single shard gets the part of the load that each of them would get.
    lab.say("the flushes of one shard at its part of the load")
    with lab.cluster(3, GROUPS_PER_SHARD, 0) as cluster:
        modelled = {shards: log_work(lab, cluster, RATE // shards, load) for shards in counted}

    rows = []
    for shards in counted:
        lab.say(f"the threads and the files of {shards} shard(s)")
        with lab.cluster(1, GROUPS_PER_SHARD * shards, 0, shards=shards) as node:
            # Some threads start only when they get work.
            lab.bench(f"{node.flags} {load}")
            threads = len(list(Path(f"/proc/{pids(node)[0]}/task").iterdir()))
            space_bytes = settled_bytes(node.directory)

        work = modelled[shards]
        terabytes_a_day = work.written_bytes * RATE * 86_400 / 1e12
        of_model = (number(work.flushes * RATE), number(work.written_bytes), number(terabytes_a_day))
        rows.append((str(shards), *of_model, str(threads), f"{space_bytes / 2**20:,.0f}"))

    head = ("shards", "flushes/s", "bytes per put", "TB a day", "threads", "disk space, MiB")
    method = f"`ringraft bench --endpoints NODES --keep-keys --rate N {load}`, one run each. For one node at {RATE:,} puts/s:"
    return f"{method}\n\n{table(head, rows)}\n\nMeasured on {host()}."


def log_work(lab: Lab, cluster: Cluster, rate: int, load: str) -> LogWork:
    """Runs a load, and takes the mean of what the nodes have counted meanwhile."""

    def total(counter: str) -> int:
        status = json.loads(lab.run([lab.binary, "status", "--json", "--endpoints", cluster.endpoints]))
        return sum(shard["wal"][counter] for shard in status["shards"])

    # The counters cannot leave a warm-up out, so it is a run of its own.
    lab.bench(f"{cluster.flags} --rate {rate} --warmup 0s --duration {lab.size(1000, 100)}ms")

    flushes_before = total("flushes")
    bytes_before = total("bytes_written")
    report = lab.bench(f"{cluster.flags} --rate {rate} {load}")

    copies = report["operations"] * report["nodes"]
    return LogWork((total("flushes") - flushes_before) / copies, (total("bytes_written") - bytes_before) / copies)


def settled_bytes(directory: Path) -> int:
    """The disk space of a directory, once the shards have prepared their spare log files, or after half a minute."""
    earlier = -1
    for _ in range(15):
        now = allocated_bytes(directory)
        if now == earlier:
            break
        earlier = now
        time.sleep(2)
    return earlier


def allocated_bytes(directory: Path) -> int:
    blocks = 0
    for path in directory.glob("node-*/data/**/*"):
        try:
            blocks += path.stat().st_blocks
        except FileNotFoundError:  # the node has just renamed or deleted it
            continue
    return blocks * 512
