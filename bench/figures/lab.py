"""Starts servers on loopback and runs loads against them, in turns and within one time limit."""

import json
import os
import shlex
import signal
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

CHECKOUT = Path(__file__).resolve().parents[2]
WAL_BENCH = "cargo run --quiet --locked --release --manifest-path bench/rivals/Cargo.toml --bin device --".split()
WAL_RIVAL = "cargo run --quiet --locked --release --manifest-path bench/rivals/Cargo.toml --".split()
PROBE = CHECKOUT / "bench/probe.py"
LIMIT_SECONDS = 100 * 60
# For a race that is closer than the noise of a round, which is about a tenth.
CLOSE_ROUNDS = 15

NAMES = {"valkey": "Valkey", "redis": "Redis", "etcd": "etcd"}

Report = dict[str, Any]
Command = Sequence[str | Path]


class Failure(Exception):
    """A measurement cannot be made."""


def target(name: str, rivals: dict[str, str]) -> str:
    return f"--target {name} --{name} {rivals[name]}"


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as free:
        return int(free.getsockname()[1])


@dataclass(frozen=True)
class Cluster:
    directory: Path
    endpoints: str
    http: str

    @property
    def flags(self) -> str:
        credentials = self.directory / "tls/admin.json"
        return f"--endpoints {self.endpoints} --keep-keys" + (f" --credentials {credentials}" if credentials.exists() else "")

    @property
    def segments(self) -> int:
        return len(list(self.directory.glob("node-*/data/shard-*/*.segment")))


@dataclass(frozen=True)
class Runs:
    """The reports of one load on one system, one for each round."""

    reports: list[Report]
    # The index of this command among those that took turns, and the ratio of its figure, by default the rate, to each command's.
    index: int
    ratios: list[Report | None]

    def each(self, path: str) -> list[float]:
        def look_up(value: Any) -> float:
            for key in path.split("."):
                value = value[key]
            if value is None:
                raise Failure(f"this machine does not report {path}")
            return float(value)

        return [look_up(report) for report in self.reports]

    def median(self, path: str) -> float:
        return statistics.median(self.each(path))

    @property
    def rate(self) -> float:
        return self.median("achieved_ops_s")

    def compared(self, other: "Runs") -> Report:
        if (ratio := self.ratios[other.index]) is None:
            raise Failure("a system has answered nothing")
        return ratio

    def over(self, other: "Runs") -> float:
        """The median of the ratios within the rounds."""
        return float(self.compared(other)["ratio"])

    def interval_over(self, other: "Runs") -> tuple[float, float]:
        """The 95% interval of the ratio that `over` returns."""
        return self.compared(other)["ratio_low"], self.compared(other)["ratio_high"]


class Lab:
    def __init__(self, binary: Path, directory: Path, is_check: bool, when_quiet: Command) -> None:
        self.binary, self.directory, self.is_check = binary, directory, is_check
        self.when_quiet = when_quiet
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
        environment["TMPDIR"] = str(self.directory)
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
        report = self.json([*self.when_quiet, self.binary, "bench", "--json", *arguments.split()])
        if report.get("steal_percent") is not None:
            self.steal.append(report["steal_percent"])
        return report

    def in_turns(self, loads: dict[str, str], rounds: int, program: Command = (), flags: Command = ()) -> dict[str, Runs]:
        """Runs a program in turns with each of these arguments. By default it is `ringraft bench`. `flags` are for `bench turns`."""
        start = shlex.join(map(str, [*self.when_quiet, *(program or [self.binary, "bench", "--json"])]))
        commands = (f"{start} {arguments}" for arguments in loads.values())
        result = self.json([self.binary, "bench", "turns", "--json", "--with-generator", "--rounds", str(self.size(rounds, 1)), *flags, *commands])
        steals = (report.get("steal_percent") for reports in result["reports"] for report in reports)
        self.steal.extend(steal for steal in steals if steal is not None)
        (figure,) = result["figures"].values()
        return {name: Runs(result["reports"][index], index, figure[index]["over"]) for index, name in enumerate(loads)}

    def warm(self, system: str, seconds: int) -> None:
        if seconds and not self.is_check:
            self.run([self.binary, "bench", *f"{system} --closed --clients 1024 --warmup 0s --duration {seconds}s".split()])

    def age(self, cluster: Cluster) -> None:
        """A new log writes each of its files twice. This writes until the logs have stopped growing, and reuse their files."""
        for _ in range(self.size(12, 0)):
            before = cluster.segments
            load = "--closed --clients 64 --warmup 0s --keys 100 --value-size 16384 --operations 10000"
            self.run([self.binary, "bench", *f"{cluster.flags} {load}".split()])
            if cluster.segments <= before:
                return

    @contextmanager
    def cluster(self, nodes: int, groups: int, warm_seconds: int, is_secure: bool = False, shards: int = 1) -> Iterator[Cluster]:
        """A running cluster. With `warm_seconds` it has had full load, and its logs are aged."""
        directory = self.directory / f"cluster-{nodes}-{groups}-{time.monotonic_ns()}"
        try:
            size = f"--nodes {nodes} --groups {groups} --shards {shards} {'--secure' * is_secure}"
            shape = f"--json {size} --patience-seconds 120 -- --http-proxy on".split()
            result = self.json([self.binary, "cluster", "start", "--dir", directory, *shape])
            cluster = Cluster(directory, ",".join(result["endpoints"]), ",".join(result["http"]))
            self.warm(cluster.flags, warm_seconds)
            if warm_seconds:
                self.age(cluster)
            yield cluster
        finally:
            if (directory / "cluster.json").exists():
                self.run([self.binary, "cluster", "stop", "--dir", directory], seconds=60)

    @contextmanager
    def rivals(self) -> Iterator[dict[str, str]]:
        """The addresses of etcd, and of Valkey or else Redis, as far as they are installed."""
        script, directory = CHECKOUT / "bench/rivals.sh", self.directory / "rivals"
        try:
            try:
                words = self.run([script, "start", directory]).split()
            except Failure as error:  # the logs are deleted with the directory
                logs = (log.read_text(errors="replace")[-500:] for log in sorted(directory.glob("*.log")))
                raise Failure("\n".join([str(error), *logs])) from None
            found = {flag.removeprefix("--"): address for flag, address in zip(words[::2], words[1::2], strict=True)}
            yield {name: found[name] for name in ("valkey" if "valkey" in found else "redis", "etcd") if name in found}
        finally:
            if (directory / "pids").exists():
                self.run([script, "stop", directory], seconds=120)
