"""Third-party Redis clients while leaders change: redis_failover.py BINARY [--only idle|busy|haproxy]

idle, busy: redis-py's `Lock` and all strategies of the library `limits`, with their default settings, get no error during
a rolling restart. The lock has one holder at a time, and each hit counts once. Idle clients send nothing
while a node restarts, and busy ones never pause.

haproxy: a client without cluster support, behind HAProxy as tools/docs/redis.md configures it, goes on after the leader
is killed and after a hand-over. No acknowledged write is lost.

`bash tools/tests/redis_failover.sh [BINARY]` installs the libraries and runs it.
"""

import argparse
import collections
import contextlib
import os
import re
import shutil
import signal
import threading
import time
import traceback
from pathlib import Path

import limits
import redis
from local_cluster import HOST, NODES, free_port, local_cluster, server, wait_until

MANUAL = Path(__file__).resolve().parents[1] / "docs/redis.md"
GROUPS = 6
# What the manual tells a client behind HAProxy to expect while the leader changes, apart from TIMEOUT.
FAILOVER_ERRORS = (
    redis.ConnectionError,
    redis.TimeoutError,
    redis.exceptions.MovedError,
    redis.exceptions.TryAgainError,
    redis.exceptions.ClusterDownError,
)


class Worker(threading.Thread):
    """Repeats `step`, and records each exception."""

    def __init__(self, name):
        super().__init__(name=name, daemon=True)
        self.stopping = threading.Event()
        self.steps = 0
        self.errors = collections.Counter()

    def run(self):
        while not self.stopping.wait(0.005):
            self.try_step()

    def try_step(self):
        try:
            self.step()
        except Exception as error:
            if not self.errors:
                print(f"{self.name}: {traceback.format_exc()}", flush=True)
            self.errors[f"{type(error).__name__}: {error}"] += 1
        self.steps += 1


@contextlib.contextmanager
def running(workers):
    """Runs the workers, and fails at the end if any had an error."""
    for worker in workers:
        worker.start()
    try:
        yield
    finally:
        for worker in workers:
            worker.stopping.set()
        for worker in workers:
            worker.join(30)
            for error, count in worker.errors.items():
                print(f"{worker.name}: {count} times {error}")
    assert not any(worker.is_alive() for worker in workers), "a client hangs"
    assert not any(worker.errors for worker in workers), "clients had errors"


def wait_for_steps(workers):
    goals = {worker: worker.steps + 10 for worker in workers}
    wait_until("all clients go on", lambda: all(worker.steps >= goal for worker, goal in goals.items()))


class Locker(Worker):
    """Adds one to a counter by reading and writing it, which is only right under the lock."""

    inside = threading.Lock()

    def __init__(self, port):
        super().__init__("Lock")
        self.client = redis.RedisCluster(HOST, port)

    def step(self):
        with self.client.lock("lock", timeout=30) as lock:
            assert self.inside.acquire(blocking=False), "the lock has two holders"
            try:
                count = int(self.client.get("counter") or 0)
                lock.reacquire()
                self.client.set("counter", count + 1)
                lock.extend(1)
            finally:
                self.inside.release()
        # `Lock` polls and has no queue, so the others need a gap.
        time.sleep(0.02)


class Limiter(Worker):
    """Hits a limit that it never reaches, and one that it soon reaches."""

    WIDE = limits.RateLimitItemPerDay(1_000_000)
    NARROW = limits.RateLimitItemPerDay(2)

    def __init__(self, strategy, ports, user):
        super().__init__(f"{user}-{strategy}")
        addresses = ",".join(f"{HOST}:{port}" for port in ports)
        storage = limits.storage.storage_from_string(f"redis+cluster://{addresses}")
        self.limiter = limits.strategies.STRATEGIES[strategy](storage)

    def step(self):
        assert self.limiter.hit(self.WIDE, self.name), "a hit below the limit was denied"
        allowed = self.limiter.hit(self.NARROW, self.name)
        assert allowed == (self.steps < self.NARROW.amount), "the limit was not kept exactly"

    def check_count(self):
        assert not self.errors, f"{self.name} had errors: {dict(self.errors)}"
        counted = self.WIDE.amount - self.limiter.get_window_stats(self.WIDE, self.name).remaining
        assert counted == self.steps, f"{self.name} counted {counted} of {self.steps} hits"


def restart_next(cluster, remaining):
    """Restarts one of these nodes and removes it: the leader if possible, so that a node without cached scripts takes over."""
    leader = cluster.leader()
    node = leader if leader in remaining else min(remaining)
    remaining.remove(node)
    cluster.wait_healthy("--node", node)
    print(f"node {node} restarts while node {leader} leads", flush=True)
    cluster.stop(node, signal.SIGTERM)
    cluster.start()


def check_idle_clients(cluster):
    """After each restart, the clients send a script to the former leader. Neither that nor the new one has it cached."""
    ports = [cluster.port(node) for node in NODES]
    client = redis.RedisCluster(HOST, ports[0])
    limiters = [Limiter(strategy, ports, "idle") for strategy in limits.strategies.STRATEGIES]
    remaining = set(NODES)
    while remaining:
        with client.lock("idle-lock", timeout=600):
            restart_next(cluster, remaining)
            for limiter in limiters:
                limiter.try_step()
            assert not redis.RedisCluster(HOST, ports[0]).lock("idle-lock").acquire(blocking=False), "the lock has two holders"
    cluster.wait_healthy()
    for limiter in limiters:
        limiter.check_count()
    print("idle clients: no error")


def check_busy_clients(cluster):
    ports = [cluster.port(node) for node in NODES]
    lockers = [Locker(port) for port in ports]
    limiters = [Limiter(strategy, ports, "busy") for strategy in limits.strategies.STRATEGIES]
    workers = lockers + limiters
    with running(workers):
        wait_for_steps(workers)
        remaining = set(NODES)
        while remaining:
            restart_next(cluster, remaining)
            wait_for_steps(workers)
        cluster.wait_healthy()

    held = sum(locker.steps for locker in lockers)
    counted = int(lockers[0].client.get("counter"))
    assert counted == held, f"the lock was held {held} times, but the counter is {counted}"
    for limiter in limiters:
        limiter.check_count()
    print(f"busy clients: {held} locks and {sum(limiter.steps for limiter in limiters)} hits, without an error")


class SessionWriter(Worker):
    """Stores sessions in all groups, with a client that knows only one address."""

    def __init__(self, port):
        super().__init__("sessions")
        self.client = redis.Redis(HOST, port)
        self.acknowledged = []
        self.last_failure = 0

    def step(self):
        try:
            self.client.set(f"session:{self.steps}", self.steps, ex=3600)
            self.acknowledged.append(self.steps)
        except redis.RedisError as error:
            self.last_failure = self.steps
            if not isinstance(error, FAILOVER_ERRORS) and not str(error).startswith("TIMEOUT"):
                raise

    def wait_until_served(self):
        first = self.steps
        wait_until("200 writes in a row succeed", lambda: self.steps > max(first, self.last_failure) + 200)


def haproxy_configuration(cluster, port):
    """The configuration of the manual, with the addresses of this test."""
    [text] = re.findall(r"^```haproxy\n(.*?)^```$", MANUAL.read_text(), re.MULTILINE | re.DOTALL)
    ports = {f"10.0.0.{node}:7100": cluster.port(node) for node in NODES}
    ports["127.0.0.1:6379"] = port
    return re.sub(r"\S+:\d+", lambda address: f"{HOST}:{ports[address[0]]}", text)


def check_haproxy(cluster):
    haproxy = shutil.which("haproxy", path=f"{os.environ['PATH']}:/usr/sbin")
    assert haproxy, "haproxy is missing: `.ci/run packages` installs it"
    port = free_port()
    configuration = cluster.directory / "haproxy.cfg"
    configuration.write_text(haproxy_configuration(cluster, port))
    with server(port, haproxy, "-db", "-q", "-f", configuration):
        writer = SessionWriter(port)
        with running([writer]):
            writer.wait_until_served()

            print("the leader is killed", flush=True)
            cluster.stop(cluster.leader(), signal.SIGKILL)
            writer.wait_until_served()
            cluster.start()
            cluster.wait_healthy()

            # The old leader keeps its connections open, so HAProxy has to close them.
            print("the leader hands over", flush=True)
            successor = cluster.leader() % len(NODES) + 1
            cluster.run("transfer", "--group", 0, "--to", successor)
            wait_until("all groups have followed", lambda: cluster.leader() == successor)
            writer.wait_until_served()

        lost = [number for number in writer.acknowledged if writer.client.get(f"session:{number}") != b"%d" % number]
        assert not lost, f"acknowledged writes are lost: {lost}"
    print(f"HAProxy: {len(writer.acknowledged)} of {writer.steps} writes were acknowledged, and none of those is lost")


def main():
    checks = {"idle": check_idle_clients, "busy": check_busy_clients, "haproxy": check_haproxy}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--only", choices=checks)
    arguments = parser.parse_args()
    with local_cluster(arguments.binary, GROUPS) as cluster:
        for name, check in checks.items():
            if arguments.only in (None, name):
                check(cluster)


if __name__ == "__main__":
    main()
