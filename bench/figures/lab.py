"""Starts servers on loopback and runs loads against them, in turns and within one time limit."""

import json
import math
import os
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

CHECKOUT = Path(__file__).resolve().parents[2]
WAL_BENCH = "cargo bench --quiet --locked -p ringraft-wal --bench device --".split()
WAL_RIVAL = "cargo run --quiet --locked --release --manifest-path bench/rivals/Cargo.toml --".split()
LIMIT_SECONDS = 45 * 60
# For a race that is closer than the noise of a round, which is about a tenth.
CLOSE_ROUNDS = 35

Report = dict[str, Any]
Command = Sequence[str | Path]


class Failure(Exception):
    """A measurement cannot be made."""


@dataclass(frozen=True)
class Cluster:
    folder: Path
    endpoints: str
    http: str

    @property
    def flags(self) -> str:
        return f"--endpoints {self.endpoints} --keep-keys"


@dataclass(frozen=True)
class Runs:
    """The reports of one load on one system, one for each round."""

    reports: list[Report]

    def each(self, path: str) -> list[float]:
        def look_up(value: Any) -> float:
            for key in path.split("."):
                value = value[key]
            if value is None:
                raise Failure(f"this machine does not tell {path}")
            return float(value)

        return [look_up(report) for report in self.reports]

    def median(self, path: str) -> float:
        return statistics.median(self.each(path))

    @property
    def rate(self) -> float:
        return self.median("achieved_ops_s")

    def ratios(self, other: "Runs") -> list[float]:
        """The ratios of the rates within the rounds, so that a slow minute hits both sides. The lowest comes first."""
        pairs = zip(self.each("achieved_ops_s"), other.each("achieved_ops_s"), strict=True)
        return sorted(ours / max(theirs, 1) for ours, theirs in pairs)

    def over(self, other: "Runs") -> float:
        return statistics.median(self.ratios(other))

    def interval_over(self, other: "Runs") -> tuple[float, float]:
        """The 95% interval of that median, by the sign test. With fewer than 6 rounds it is only their range."""
        ratios = self.ratios(other)
        count, outside = len(ratios), 0
        while sum(math.comb(count, below) for below in range(outside + 2)) <= 0.025 * 2**count:
            outside += 1
        return ratios[outside], ratios[-1 - outside]


class Lab:
    def __init__(self, binary: Path, folder: Path, is_check: bool) -> None:
        self.binary, self.folder, self.is_check = binary, folder, is_check
        self.began = time.monotonic()
        self.steal: list[float] = []

    def size(self, full: int, checked: int) -> int:
        return checked if self.is_check else full

    def say(self, what: str) -> None:
        print(f"{time.monotonic() - self.began:4.0f} s  {what}", file=sys.stderr)

    @contextmanager
    def started(self, command: Command) -> Iterator["subprocess.Popen[str]"]:
        """A program that does not outlive the block. SIGINT lets it stop the nodes that it has started."""
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("RINGRAFT_", "APP_"))}
        environment["TMPDIR"] = str(self.folder)
        pipe = subprocess.PIPE
        with subprocess.Popen(
            command, cwd=CHECKOUT, env=environment, stdout=pipe, stderr=pipe, text=True, start_new_session=True
        ) as process:
            try:
                yield process
            finally:
                for stop in (signal.SIGINT, signal.SIGKILL):
                    if process.poll() is None:
                        os.killpg(process.pid, stop)
                        try:
                            process.communicate(timeout=20)
                        except subprocess.TimeoutExpired:
                            continue

    def finish(self, process: "subprocess.Popen[str]", seconds: float | None = None) -> str:
        """Waits for a program and returns its output."""
        try:
            output, errors = process.communicate(timeout=seconds or LIMIT_SECONDS - (time.monotonic() - self.began))
        except subprocess.TimeoutExpired:
            raise Failure(f"the time is over, and this still runs: {process.args!r}") from None
        if process.returncode != 0:
            raise Failure(f"exit code {process.returncode} of {process.args!r}:\n{output[-2000:]}{errors[-2000:]}")
        return output

    def run(self, command: Command, seconds: float | None = None) -> str:
        with self.started(command) as process:
            return self.finish(process, seconds)

    def json(self, command: Command) -> Report:
        """The JSON object in the last line of a program's output."""
        report: Report = json.loads(self.run(command).splitlines()[-1])
        return report

    def bench(self, arguments: str) -> Report:
        report = self.json([self.binary, "bench", "--json", *arguments.split()])
        if report.get("steal_percent") is not None:
            self.steal.append(report["steal_percent"])
        return report

    def in_turns(self, loads: dict[str, str], rounds: int, bench: Callable[[str], Report] | None = None) -> dict[str, Runs]:
        """Runs each load once per round. Every second round has the opposite order."""
        runs = {name: Runs([]) for name in loads}
        for number in range(self.size(rounds, 1)):
            for name in reversed(loads) if number % 2 else loads:
                runs[name].reports.append((bench or self.bench)(loads[name]))
        return runs

    def warm(self, system: str, seconds: int) -> None:
        if seconds and not self.is_check:
            self.bench(f"{system} --closed --clients 1024 --warmup 0s --duration {seconds}s")

    @contextmanager
    def cluster(self, nodes: int, groups: int, warm_seconds: int, shards: int = 1, flags: str = "") -> Iterator[Cluster]:
        """A running cluster. A new one writes each file of its log twice, so it gets full load before it is measured."""
        folder = self.folder / f"cluster-{nodes}-{groups}-{time.monotonic_ns()}"
        try:
            size = f"--nodes {nodes} --groups {groups} --shards {shards}"
            shape = f"--json {size} --patience-seconds 120 -- --http-proxy on {flags}".split()
            told = self.json([self.binary, "cluster", "start", "--dir", folder, *shape])
            cluster = Cluster(folder, ",".join(told["endpoints"]), ",".join(told["http"]))
            self.warm(cluster.flags, warm_seconds)
            yield cluster
        finally:
            if (folder / "cluster.json").exists():
                self.run([self.binary, "cluster", "stop", "--dir", folder], seconds=60)

    @contextmanager
    def rivals(self) -> Iterator[dict[str, str]]:
        """The addresses of etcd, and of Valkey or else Redis, as far as they are installed."""
        script, folder = CHECKOUT / "bench/rivals.sh", self.folder / "rivals"
        try:
            try:
                words = self.run([script, "start", folder]).split()
            except Failure as error:  # the logs are deleted with the folder
                logs = (log.read_text(errors="replace")[-500:] for log in sorted(folder.glob("*.log")))
                raise Failure("\n".join([str(error), *logs])) from None
            found = {flag.removeprefix("--"): address for flag, address in zip(words[::2], words[1::2], strict=True)}
            yield {name: found[name] for name in ("valkey" if "valkey" in found else "redis", "etcd") if name in found}
        finally:
            if (folder / "pids").exists():
                self.run([script, "stop", folder], seconds=120)
