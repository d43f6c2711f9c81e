"""The measurements with millions of keys."""

import json
import re
import statistics
import time
from pathlib import Path

from .lab import Cluster, Lab, Report
from .pages import number, table


def measure(lab: Lab, release: Path | None) -> dict[str, str]:
    arguments = f"--background --keys {lab.size(5_000_000, 50_000)} --groups 6"
    binaries = [lab.binary, release.resolve()] if release else [lab.binary]
    runs: dict[str, list[Report]] = {}
    for binary in binaries * lab.size(3, 1):
        name = lab.run([binary, "--version"]).split()[1]
        lab.say(f"background work of {name}")
        # A release may fail operations, and then the exit code is 1.
        with lab.started([*lab.when_quiet, lab.binary, "bench", "--json", "--binary", binary, *arguments.split()]) as process:
            runs.setdefault(name, []).append(json.loads(process.communicate()[0]))
        lab.say("p99, ms: " + ", ".join(number(phase["p99_us"] / 1000) for phase in runs[name][-1]["phases"]))
    lab.began = time.monotonic()
    return {"size-background": background(arguments, runs), "size-memory": memory(lab)}


def background(arguments: str, runs: dict[str, list[Report]]) -> str:
    """`runs` has the reports of each version, first those of this one."""

    def cells(reports: list[Report], step: int) -> list[str]:
        phases = [report["phases"][step] for report in reports]
        p50, p99, seconds = (number(statistics.median(at[key] for at in phases) / 1000) for key in ("p50_us", "p99_us", "step_ms"))
        return [f"{p50}, {p99}", seconds, str(sum(phase["errors"] for phase in phases))]

    own = next(iter(runs.values()))
    head = [text for name in runs for text in (f"{name}: p50 and p99, ms", "for, s", "failed")]
    rows = [
        [phase["step"], *(cell for reports in runs.values() for cell in cells(reports, step))]
        for step, phase in enumerate(own[0]["phases"])
    ]
    counts = " and ".join(f"{len(reports)} of {name}" for name, reports in runs.items())
    return f"`ringraft bench {arguments}`. Runs: {counts}.\n\n{table(['meanwhile', *head], rows)}"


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
    return table(["keys", "bytes per key", "once all are listed", "a start, s", "it reads, MB"], rows)
