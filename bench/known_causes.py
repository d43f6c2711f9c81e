#!/usr/bin/env python3
"""Injects one known cause at a time into a run of `ringraft bench`, and checks what the report blames.

On a quiet machine the report must name the right cause. On a busy one it may also name none, but never a wrong one.
Needs root, the kernel's limits for block devices, and a machine on which nothing else runs. It takes about seven minutes.

    bench/known_causes.py target/release/ringraft
    bench/known_causes.py target/release/ringraft --only link --machine busy
"""

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from figures import machines
from figures.lab import Command, Failure, Lab, Report
from figures.machines import Machine, Network

PORT = 7100
RATE = 2_000
WINDOW_SECONDS = 8
# The fault begins this long after the window, so that the run has a calm part.
CALM_SECONDS = 2
# Beside the busy programs, the servers and the generator really wait for a core.
OF_BUSY_MACHINE = {"cores", "generator"}
OF_SNAPSHOT = frozenset({"cores", "disk"})
# The kernel's limits for block devices: their directory in cgroup v1 and v2, the file, and its line.
THROTTLES = (
    (Path("/sys/fs/cgroup/blkio"), "blkio.throttle.write_bps_device", "{device} {bytes_per_second}"),
    (Path("/sys/fs/cgroup"), "io.max", "{device} wbps={bytes_per_second}"),
)


@dataclass(frozen=True)
class Scene:
    """A running cluster under load."""

    lab: Lab
    cluster: "Cluster"
    leader: Machine
    followers: list[Machine]
    generator: "subprocess.Popen[str]"


@dataclass(frozen=True)
class Case:
    name: str
    # Causes the fault, ends it, and returns the nodes that deserve the blame.
    strike: Callable[[Scene], Sequence[Machine]]
    # The `cause` that the report must name, if any.
    cause: str | None
    # Whether the other nodes usually hide the fault from the clients, so that there is nothing to explain.
    is_masked: bool = False
    # Further causes through which this one acts.
    through: frozenset[str] = frozenset()
    # With 0, the generator starts a cluster of its own.
    nodes: int = 3
    # Whether each node has a network of its own. The generator then takes them for remote, and does not watch their cores.
    are_apart: bool = False
    # The keys that the cluster has before the run.
    stored_keys: int = 0
    load_flags: str = ""
    # The kind of an event that the report must list for each node to blame.
    event: str | None = None


def hold(process: "subprocess.Popen[str]", seconds: float) -> None:
    process.send_signal(signal.SIGSTOP)
    time.sleep(seconds)
    process.send_signal(signal.SIGCONT)


def nothing(_: Scene) -> Sequence[Machine]:
    return []


def freeze_leader(at: Scene) -> Sequence[Machine]:
    hold(at.cluster.nodes[at.leader.number], 2)
    return [at.leader]


def freeze_follower(at: Scene) -> Sequence[Machine]:
    hold(at.cluster.nodes[at.followers[0].number], 2)
    return [at.followers[0]]


def pause_disks(victims: Sequence[Machine], pause_ms: int) -> Sequence[Machine]:
    with ExitStack() as pausing:
        for victim in victims:
            pausing.enter_context(machines.pausing_disk(victim, pause_ms))
        time.sleep(4.1)
    return victims


def slow_link(at: Scene) -> Sequence[Machine]:
    with machines.slow_link(at.lab, at.leader, 8):
        time.sleep(0.8)
    return [at.leader]


def take_cores(at: Scene) -> Sequence[Machine]:
    """A real-time program on each core. Each ends by itself, since nothing else runs meanwhile."""
    spin = "import sys, time\nstart = float(sys.argv[1])\ntime.sleep(start - time.time())\nwhile time.time() < start + 0.25: pass"
    start = str(time.time() + 1)
    with ExitStack() as running:
        thieves = [
            running.enter_context(at.lab.started(["taskset", "-c", str(core), "chrt", "--fifo", "1", sys.executable, "-c", spin, start]))
            for core in os.sched_getaffinity(0)
        ]
        for thief in thieves:
            at.lab.finish(thief, 20)
    return []


def take_snapshots(at: Scene, seconds: float = 2.5) -> Sequence[Machine]:
    """Nodes slow a snapshot down to protect their clients, unless its timeout is short. The command then gives up first."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        subprocess.run(at.cluster.command("snapshot --all --timeout-ms 100"), capture_output=True, timeout=60)
    return [at.leader, *at.followers]


@contextmanager
def slow_disk(node: "subprocess.Popen[str]", disk: Path) -> Iterator[None]:
    """The node can write 20 MiB per second to its disk."""
    root, name, line = next(throttle for throttle in THROTTLES if (throttle[0] / "cgroup.procs").exists())
    number = os.stat(f"/proc/{node.pid}/root{disk}").st_dev

    with ExitStack() as undoing:
        group = root / f"ringraft-{node.pid}"
        group.mkdir()
        undoing.callback(group.rmdir)
        (group / name).write_text(line.format(device=f"{os.major(number)}:{os.minor(number)}", bytes_per_second=20 << 20))

        (group / "cgroup.procs").write_text(str(node.pid))
        undoing.callback((root / "cgroup.procs").write_text, str(node.pid))
        yield


def take_slow_snapshots(at: Scene) -> Sequence[Machine]:
    """This lasts to the end of the window. Otherwise the last snapshot would go on for seconds on a fast disk, and delay nobody."""
    with ExitStack() as slowing:
        for machine in [at.leader, *at.followers]:
            slowing.enter_context(slow_disk(at.cluster.nodes[machine.number], machine.disk))
        return take_snapshots(at, WINDOW_SECONDS - CALM_SECONDS)


def hold_generator(at: Scene) -> Sequence[Machine]:
    for _ in range(10):
        hold(at.generator, 0.05)
        time.sleep(0.3)
    return []


CASES = (
    Case("nothing", nothing, None),
    Case("frozen leader", freeze_leader, "silent_node"),
    Case("frozen single node", freeze_leader, "silent_node", nodes=1),
    Case("frozen follower", freeze_follower, "silent_node", is_masked=True, event="silent_node"),
    Case("paused disk of the leader", lambda at: pause_disks([at.leader], 100), "disk", is_masked=True, event="slow_flush"),
    Case("paused disk of a follower", lambda at: pause_disks(at.followers[:1], 100), "disk", is_masked=True, event="slow_flush"),
    Case("paused disks of a majority", lambda at: pause_disks([at.leader, at.followers[0]], 100), "disk"),
    Case("paused disk of a single node", lambda at: pause_disks([at.leader], 100), "disk", nodes=1),
    Case("slow link", slow_link, "link", are_apart=True, load_flags="--value-size 1000"),
    Case("stolen time", take_cores, "cores"),
    # This lasts for the whole run, which then has no calm part from which it could stand out.
    Case("steadily stolen time", nothing, None, through=frozenset({"cores"}), nodes=0, load_flags="--steal 30"),
    Case("snapshot", take_snapshots, "background", is_masked=True, through=OF_SNAPSHOT, stored_keys=1_000_000),
    Case("snapshot on slow disks", take_slow_snapshots, "background", through=OF_SNAPSHOT, stored_keys=1_000_000),
    Case("slow generator", hold_generator, "generator"),
)


@dataclass(frozen=True)
class Cluster:
    lab: Lab
    network: Network
    endpoints: str
    nodes: dict[int, "subprocess.Popen[str]"]

    def command(self, words: str) -> Command:
        return [*self.network.enter, self.lab.binary, *words.split(), "--endpoints", self.endpoints]

    def ask(self, words: str) -> str:
        return self.lab.run(self.command(words), 120)

    def find_leader(self) -> Machine:
        shards = json.loads(self.ask("status --json"))["shards"]
        (leader,) = (int(shard["node"]) for shard in shards if shard["groups"][0]["role"] == "leader")
        return self.network.machines[leader - 1]


@contextmanager
def new_cluster(lab: Lab, network: Network, case: Case) -> Iterator[Cluster]:
    """A cluster with one group, whose nodes have disks of their own. It leaves the disks empty."""
    members = network.machines[: case.nodes]
    addresses = [f"{machine.address if case.are_apart else '127.0.0.1'}:{PORT + 10 * machine.number}" for machine in members]
    peers = ",".join(f"{machine.number}={address}" for machine, address in zip(members, addresses, strict=True))
    flags = f"--init --cluster-id {'5' * 32} --peers {peers} --groups 1 --open-network on --log-level error --segment-bytes 32MiB"

    with ExitStack() as running:
        cluster = Cluster(lab, network, ",".join(addresses), {})
        for machine in members:
            data = machine.disk / "data"
            running.callback(lab.run, [*machine.enter, "rm", "-rf", data], 60)

            enter = machine.enter if case.are_apart else network.enter
            node = running.enter_context(lab.started([*enter, lab.binary, "node", f"--id={machine.number}", "--data-dir", data, *flags.split()]))
            running.callback(node.kill)
            cluster.nodes[machine.number] = node

        cluster.ask("wait --healthy --timeout-ms 60000")
        yield cluster


@contextmanager
def busy_programs(lab: Lab, is_busy: bool) -> Iterator[None]:
    """On a busy machine, two programs of the usual priority spin on each core."""
    with ExitStack() as running:
        for _ in range(2 * len(os.sched_getaffinity(0)) if is_busy else 0):
            spinner = running.enter_context(lab.started(["sh", "-c", "while :; do :; done"]))
            running.callback(spinner.kill)
        yield


def run(lab: Lab, network: Network, case: Case, is_busy: bool) -> tuple[Report, set[int]]:
    """The report of one case, and the nodes that deserve the blame."""
    load = f"bench --json --keys 1000 --rate {RATE} --warmup 1s --duration {WINDOW_SECONDS}s {case.load_flags}"
    if case.nodes == 0:
        with busy_programs(lab, is_busy):
            return lab.json([*network.enter, lab.binary, *load.split(), "--dir", lab.directory]), set()

    with ExitStack() as running:
        cluster = running.enter_context(new_cluster(lab, network, case))
        if case.stored_keys:
            cluster.ask(f"bench --keep-keys --closed --read-percent 100 --keys {case.stored_keys} --value-size 16 --warmup 0s --duration 0.1s")

        running.enter_context(busy_programs(lab, is_busy))

        # By this time a new node has prepared the files of its log, and its leader has settled.
        start = int(time.time()) + 4
        generator = running.enter_context(lab.started(cluster.command(f"{load} --keep-keys --start-at {start}")))

        time.sleep(start - time.time())
        leader = cluster.find_leader()
        followers = [machine for machine in network.machines[: case.nodes] if machine != leader]

        time.sleep(max(0, start + 1 + CALM_SECONDS - time.time()))
        guilty = case.strike(Scene(lab, cluster, leader, followers, generator))
        output, errors = generator.communicate(timeout=60)

    # Failed operations give exit code 1 with a report, which under a fault is a result.
    if not output:
        raise Failure(errors)
    return json.loads(output), {machine.number for machine in guilty}


def mistakes(case: Case, report: Report, guilty: set[int], is_busy: bool) -> Iterator[str]:
    longest_s = report["latency_us"]["max"] / 1e6
    for named in report["causes"]:
        is_right = named["cause"] == case.cause and set(named["nodes"]) <= guilty

        # Only the host knows whether it has stolen time.
        is_also_true = named["cause"] in case.through or named["cause"] == "steal"
        if is_busy and named["cause"] in OF_BUSY_MACHINE:
            # But the busy programs must not get the blame for the waits that the fault has made.
            is_minor = named["wait_s"] is not None and named["wait_s"][1] - named["wait_s"][0] < longest_s / 2
            is_also_true |= is_minor or case.cause in (None, "background")

        if not is_right and not is_also_true:
            yield f"it blames {named['cause']} {named['nodes']}"

    needs_cause = case.cause and not is_busy and (report["verdict"] or not case.is_masked)
    if needs_cause and all(named["cause"] != case.cause for named in report["causes"]):
        yield f"it does not name {case.cause}"
    if case.event and not guilty <= {event["node"] for event in report["events"] if event["kind"] == case.event}:
        yield f"it has no event {case.event} of the nodes {guilty}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary", type=Path)
    parser.add_argument("--only", default="", help="the cases whose names contain this")
    parser.add_argument("--machine", choices=("quiet", "busy"), help="by default both")
    arguments = parser.parse_args()

    cases = [case for case in CASES if arguments.only in case.name]
    if not cases:
        parser.error(f"no case has this in its name: expected a part of one of {[case.name for case in CASES]}")
    if wanted := machines.missing():
        raise Failure(f"the faults cannot be made without {wanted}")

    failures = 0
    with tempfile.TemporaryDirectory() as directory:
        lab = Lab(arguments.binary.resolve(), Path(directory), is_check=False, when_quiet=[])
        with machines.network(lab) as network:
            machines.shell(lab, network.enter, "ip link set lo up")
            for machine in [arguments.machine] if arguments.machine else ["quiet", "busy"]:
                for case in cases:
                    report, guilty = run(lab, network, case, machine == "busy")
                    found = list(mistakes(case, report, guilty, machine == "busy"))
                    failures += bool(found)

                    print(f"{machine}, {case.name}: {'; '.join(found) or 'ok'}")
                    for sentence in report["verdict"] or [f"no verdict, and a p99 of {report['latency_us']['p99'] / 1e3:.1f} ms"]:
                        print(f"    {sentence}", flush=True)

    print(f"{failures} reports are wrong")
    return 1 if failures else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Failure as failure:
        sys.exit(f"error: {failure}")
