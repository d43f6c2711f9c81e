"""The measurements with millions of keys."""

import json
import re
import statistics
import time
from pathlib import Path

from .lab import Cluster, Lab, Report
from .pages import number, table

# The goal for the p99, in milliseconds. A p99 that misses it is bold.
P99_GOAL_MS = 10
# The manual's labels for the steps of `ringraft bench --background`. Any other step keeps its name.
LABELS = {
    "nothing": "none",
    "snapshots that fall due": "automatic snapshots",
    "snapshots on request": "requested snapshots",
    "a backup": "backup",
    "a mass expiry": "mass expiry",
    "the first list of a prefix": "first listing of a prefix",
    "a follower returns": "follower catches up from snapshots",
    "a rolling restart": "rolling restart",
}


def measure(lab: Lab, release: Path | None) -> dict[str, str]:
    """The blocks of the manual, which show only this build. With `release`, both take turns, and their comparison is printed."""
    arguments = f"--background --keys {lab.size(5_000_000, 50_000)} --groups 6"
    binaries = {"this build": lab.binary}
    if release:
        binaries[f"release {lab.run([release.resolve(), '--version']).split()[1]}"] = release.resolve()
    runs: dict[str, list[Report]] = {name: [] for name in binaries}
    for _ in range(lab.size(3, 1)):
        for name, binary in binaries.items():
            lab.say(f"background work of {name}")
            # A release may fail operations, and then the exit code is 1.
            with lab.started([*lab.when_quiet, lab.binary, "bench", "--json", "--binary", binary, *arguments.split()]) as process:
                runs[name].append(json.loads(process.communicate()[0]))
            lab.say("p99, ms: " + ", ".join(number(phase["p99_us"] / 1000) for phase in runs[name][-1]["phases"]))
    if release:
        print(side_by_side(arguments, runs), end="\n\n", flush=True)
    lab.began = time.monotonic()
    return {"size-background": background(arguments, runs["this build"]), "size-memory": memory(lab)}


def labels(reports: list[Report]) -> list[str]:
    return [LABELS.get(phase["step"], phase["step"]) for phase in reports[0]["phases"]]


def medians(reports: list[Report], step: int) -> list[str]:
    """The p50 and the p99 of one step in milliseconds, and its duration in seconds."""
    phases = [report["phases"][step] for report in reports]
    p50_ms, p99_ms, seconds = (statistics.median(phase[key] for phase in phases) / 1000 for key in ("p50_us", "p99_us", "step_ms"))
    return [number(p50_ms), f"**{number(p99_ms)}**" if p99_ms >= P99_GOAL_MS else number(p99_ms), number(seconds)]


def failed(reports: list[Report], step: int) -> int:
    """The operations that failed during one step, in all runs together."""
    return sum(report["phases"][step]["errors"] for report in reports)


def background(arguments: str, reports: list[Report]) -> str:
    steps = list(enumerate(labels(reports)))
    rows = [[label, *medians(reports, step)] for step, label in steps]
    failures = ", ".join(f"{count:,} ({label})" for step, label in steps if (count := failed(reports, step)))
    outcome = f"Failed operations: {failures}." if failures else "No operation failed."
    head = ["background work", "p50, ms", "p99, ms", "measured for, s"]
    return f"`ringraft bench {arguments}`, {len(reports)} runs. {outcome}\n\n{table(head, rows)}"


def side_by_side(arguments: str, runs: dict[str, list[Report]]) -> str:
    """`runs` has the reports of each binary, by its name."""
    first = next(iter(runs.values()))
    head = [text for name in runs for text in (f"{name}: p50, ms", "p99, ms", "measured for, s", "failed")]
    rows = [
        [label, *(cell for reports in runs.values() for cell in (*medians(reports, step), str(failed(reports, step))))]
        for step, label in enumerate(labels(first))
    ]
    return f"`ringraft bench {arguments}`, {len(first)} runs of each, in turns:\n\n{table(['background work', *head], rows)}"


def of_process(cluster: Cluster, file: str, field: str) -> int:
    pid = json.loads((cluster.directory / "cluster.json").read_text())["nodes"][0]["pid"]
    return int(re.findall(rf"^{field}:\s*(\d+)", Path(f"/proc/{pid}/{file}").read_text(), re.MULTILINE)[0])


def memory(lab: Lab) -> str:
    rows = []
    for keys in lab.size(1_000_000, 10_000), lab.size(10_000_000, 100_000):
        with lab.cluster(1, 6, 0) as cluster:
            dir_flag = ["--dir", str(cluster.directory)]
            with_timeout = [*dir_flag, "--timeout-ms", "300000"]
            lab.bench(f"{cluster.flags} --keys {keys} --preload always --warmup 0s --duration 100ms --timeout 30s")
            lab.run([lab.binary, "snapshot", "--all", *with_timeout])
            lab.run([lab.binary, "cluster", "stop", *dir_flag])
            began = time.monotonic()
            lab.run([lab.binary, "cluster", "start", "--patience-seconds", "300", *dir_flag])
            start = [number(time.monotonic() - began), number(of_process(cluster, "io", "read_bytes") / 1e6)]
            sizes = []
            for prefix in "none", "b":
                lab.run([lab.binary, "list", "--prefix", prefix, "--limit", "1", *with_timeout])
                time.sleep(3)  # the allocator returns its empty pages
                sizes.append(number(of_process(cluster, "status", "RssAnon") * 1024 / keys))
        rows.append([number(keys), *sizes, *start])
    return table(["keys", "bytes per key", "after listing all keys", "startup, s", "read at startup, MB"], rows)
