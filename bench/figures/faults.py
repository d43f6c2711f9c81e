"""The p99 of puts while one disk or link misbehaves, beside etcd."""

import json
import shutil
import statistics
import time
from collections.abc import Callable, Iterator
from contextlib import (
    AbstractContextManager,
    ExitStack,
    contextmanager,
    nullcontext,
    suppress,
)
from dataclasses import dataclass
from pathlib import Path

from . import machines
from .lab import Command, Failure, Lab, Report
from .machines import Machine, Network
from .pages import host, number, table

ROUNDS = 3
SECONDS = 4
WARM_SECONDS = 1
# The time that a system gets to move its leader away from a slow link.
SETTLE_SECONDS = 10
TIMEOUT_SECONDS = 2
START_SECONDS = 30
LINK_MBIT_S = 20
# The values alone overfill the slow link, even if the leader sends them to only one follower.
FILLING_MBIT_S = 32
GROUPS = 6
# The systems share no port, because io_uring keeps the sockets of a killed node open for a moment.
RINGRAFT_PORT, RINGRAFT_METRICS_PORT = 7100, 7200
ETCD_PORT, ETCD_PEER_PORT, ETCD_METRICS_PORT = 2379, 2380, 2381


@dataclass(frozen=True)
class System:
    name: str
    rate: int
    port: int
    metrics_port: int
    # The command of one node, given its data directory.
    node: Callable[[Lab, Network, Machine, Path], Command]
    # The flags of `ringraft bench` that the addresses follow.
    flags: str
    # The leader has this line among its metrics.
    leads: str

    @property
    def filling_bytes(self) -> int:
        """The size of the values with which the rate amounts to `FILLING_MBIT_S`."""
        return FILLING_MBIT_S * 1_000_000 // 8 // self.rate


@dataclass(frozen=True)
class Scene:
    """What a fault can strike."""

    lab: Lab
    leader: Machine
    followers: list[Machine]


@dataclass(frozen=True)
class Fault:
    name: str
    strike: Callable[[Scene], AbstractContextManager[None]]
    is_headline: bool = False
    fills_link: bool = False


FAULTS = (
    Fault("none", lambda _: nullcontext(), is_headline=True),
    Fault("a follower's disk pauses for 100 ms every second", lambda at: machines.pausing_disk(at.followers[0], 100)),
    Fault("the leader's disk pauses for 100 ms every second", lambda at: machines.pausing_disk(at.leader, 100), is_headline=True),
    Fault("the leader's disk pauses for 500 ms every second", lambda at: machines.pausing_disk(at.leader, 500)),
    Fault("the links between nodes lose 1 packet in 100", lambda at: machines.lossy_links(at.lab, [at.leader, *at.followers], 100)),
    # This one is last, because it can leave a backlog that the next run would pay for.
    Fault(
        f"the leader's link is limited to {LINK_MBIT_S} Mbit/s",
        lambda at: machines.slow_link(at.lab, at.leader, LINK_MBIT_S),
        is_headline=True,
        fills_link=True,
    ),
)


def ringraft_node(lab: Lab, network: Network, machine: Machine, data: Path) -> Command:
    peers = ",".join(f"{peer.number}={peer.address}:{RINGRAFT_PORT}" for peer in network.machines)
    identity = f"--init --id {machine.number} --cluster-id {'5' * 32} --peers {peers} --groups {GROUPS}"
    settings = f"--open-network on --http-address {machine.address}:{RINGRAFT_METRICS_PORT} --log-level error"
    return [lab.binary, "node", "--data-dir", data, *identity.split(), *settings.split()]


def etcd_node(_: Lab, network: Network, machine: Machine, data: Path) -> Command:
    peers = ",".join(f"n{peer.number}=http://{peer.address}:{ETCD_PEER_PORT}" for peer in network.machines)
    client, peer, metrics = (f"http://{machine.address}:{port}" for port in (ETCD_PORT, ETCD_PEER_PORT, ETCD_METRICS_PORT))
    identity = f"--name n{machine.number} --initial-cluster {peers} --initial-advertise-peer-urls {peer} --advertise-client-urls {client}"
    settings = f"--listen-client-urls {client} --listen-peer-urls {peer} --listen-metrics-urls {metrics} --logger zap --log-level error"
    return ["etcd", "--data-dir", data, *identity.split(), *settings.split()]


RINGRAFT = System(
    name="ringraft",
    rate=10_000,
    port=RINGRAFT_PORT,
    metrics_port=RINGRAFT_METRICS_PORT,
    node=ringraft_node,
    flags="--keep-keys --endpoints",
    leads=f'ringraft_groups{{state="leader"}} {GROUPS}',
)
ETCD = System(
    name="etcd",
    rate=1_000,  # far below its peak, so that the p99 shows the fault and not a queue
    port=ETCD_PORT,
    metrics_port=ETCD_METRICS_PORT,
    node=etcd_node,
    flags="--target etcd --etcd",
    leads="etcd_server_is_leader 1",
)


@contextmanager
def cluster(lab: Lab, network: Network, system: System) -> Iterator[None]:
    """A new cluster of the system. It leaves the disks empty."""
    with ExitStack() as running:
        for machine in network.machines:
            data = machine.disk / system.name
            running.callback(lab.run, [*machine.enter, "rm", "-rf", data], 60)

            # Nobody reads the pipes of a node, and a full one would stop it.
            logged: Command = ["sh", "-c", 'exec "$@" >"$0" 2>&1', log(lab, system, machine)]
            node = running.enter_context(lab.started([*logged, *machine.enter, *system.node(lab, network, machine, data)]))

            # An orderly stop would hand the leadership to nodes that are gone, and wait for them.
            running.callback(node.kill)
        yield


def log(lab: Lab, system: System, machine: Machine) -> Path:
    return lab.directory / f"faults-{system.name}-{machine.number}.log"


def find_leader(lab: Lab, network: Network, system: System) -> Machine:
    """Waits until one node leads all groups."""
    deadline = time.monotonic() + START_SECONDS
    while time.monotonic() < deadline:
        for machine in network.machines:
            curl = f"curl --silent --noproxy * --max-time 2 http://{machine.address}:{system.metrics_port}/metrics"
            with suppress(Failure):  # the node does not listen yet
                if system.leads in lab.run([*network.enter, *curl.split()]).splitlines():
                    return machine
        time.sleep(0.1)

    logs = (log(lab, system, machine).read_text(errors="replace")[-500:] for machine in network.machines)
    raise Failure("\n".join([f"{system.name} has no single leader after {START_SECONDS} s", *logs]))


def common_flags(lab: Lab) -> str:
    return f"--keys 1000 --duration {lab.size(SECONDS, 1)}s --timeout {TIMEOUT_SECONDS}s"


def settle_seconds(lab: Lab) -> int:
    return lab.size(SETTLE_SECONDS, 1)


def load(lab: Lab, network: Network, system: System, fills_link: bool) -> Report:
    addresses = ",".join(f"{machine.address}:{system.port}" for machine in network.machines)
    flags = f"--json {system.flags} {addresses} --rate {system.rate} {common_flags(lab)}"
    if fills_link:
        flags += f" --warmup {settle_seconds(lab)}s --value-size {system.filling_bytes}"
    else:
        flags += f" --warmup {WARM_SECONDS}s"

    # Exit code 1 with a report says that puts have failed, which under a fault is a result.
    tolerant = 'report=$("$@") || { [ $? -eq 1 ] && [ -n "$report" ]; } || exit; printf %s "$report"'
    report: Report = json.loads(machines.shell(lab, network.enter, tolerant, lab.binary, "bench", *flags.split()).splitlines()[-1])
    return report


def one_round(lab: Lab, network: Network, system: System) -> dict[Fault, Report]:
    reports = {}
    with cluster(lab, network, system):
        find_leader(lab, network, system)

        # A new node still prepares the files of its log.
        time.sleep(lab.size(2, 0))

        for fault in FAULTS:
            # The fault before may have moved the leader.
            leader = find_leader(lab, network, system)
            followers = [machine for machine in network.machines if machine != leader]
            with fault.strike(Scene(lab, leader, followers)):
                reports[fault] = load(lab, network, system, fault.fills_link)
    return reports


def cell(reports: list[Report], has_range: bool) -> str:
    """The p99 of the median run. Once a put in a hundred fails, the p99 shows only the timeout, so the failures take its place."""
    failed_share = statistics.median(report["error_rate"] for report in reports)
    if failed_share >= 0.01:
        return f"{failed_share:.0%} of the puts fail"

    tails_ms = [report["latency_us"]["p99"] / 1000 for report in reports]
    text = number(statistics.median(tails_ms))
    if has_range:
        text += f" ({number(min(tails_ms))} to {number(max(tails_ms))})"
    if failed := sum(report["errors"] for report in reports):
        text += f"; {failed:,} puts failed"
    return text


def blocks(lab: Lab, reports: dict[Fault, dict[System, list[Report]]]) -> dict[str, str]:
    systems = list(reports[FAULTS[0]])
    head = ("fault", *(f"{system.name} at {system.rate:,} puts/s: p99, ms" for system in systems))
    rows = [(fault.name, *(cell(runs, has_range=True) for runs in of.values())) for fault, of in reports.items()]
    headline = [(fault.name, *(cell(runs, has_range=False) for runs in of.values())) for fault, of in reports.items() if fault.is_headline]

    sizes = " and ".join(f"{system.filling_bytes:,} bytes for {system.name}" for system in systems)
    method = (
        f"`ringraft bench --endpoints NODES --rate N {common_flags(lab)} --warmup {WARM_SECONDS}s`. "
        f"The median and range of {lab.size(ROUNDS, 1)} round(s) in turns, each with a new cluster:"
    )
    slow_link = (
        f"The last row is measured from {settle_seconds(lab)} s after the limit and the load begin. "
        f"Its values have {sizes}, which is {FILLING_MBIT_S} Mbit/s to each follower."
    )

    every_run = [report for of in reports.values() for runs in of.values() for report in runs]
    worst_steal = max(report["steal_percent"] or 0 for report in every_run)
    rival = f"; etcd {reports[FAULTS[0]][ETCD][0]['settings']['version']}" if ETCD in systems else ""
    machine = f"Measured on {host()}{rival}. The worst run had {worst_steal:.0f}% steal."
    return {
        "faults": "\n\n".join([method, table(head, rows), f"{slow_link} {machine}"]),
        "headline-faults": f"{table(head, headline)}\n\nMeasured on {host()}.",
    }


def measure(lab: Lab) -> dict[str, str]:
    """The table of the manual and its headline for the README, or nothing if this process cannot make the faults."""
    if wanted := machines.missing():
        lab.say(f"warning: without {wanted} the figures for a bad disk or link are left out")
        return {}
    systems = [RINGRAFT]
    if shutil.which("etcd"):
        systems.append(ETCD)
    else:
        lab.say("warning: without etcd its figures for a bad disk or link are left out")

    reports: dict[Fault, dict[System, list[Report]]] = {fault: {system: [] for system in systems} for fault in FAULTS}
    with machines.network(lab) as network:
        for index in range(lab.size(ROUNDS, 1)):
            for system in systems:
                lab.say(f"a bad disk or link: {system.name}, round {index + 1}")
                for fault, report in one_round(lab, network, system).items():
                    reports[fault][system].append(report)
    return blocks(lab, reports)
