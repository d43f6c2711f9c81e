"""A local cluster of three nodes and other servers, for redis_differential.py and redis_failover.py, which import it."""

import contextlib
import json
import os
import select
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HOST = "127.0.0.1"
NODES = (1, 2, 3)
# Only a test that fails waits this long.
TIMEOUT_S = 120


def wait_until(what, condition):
    """Returns the first true result of `condition`."""
    deadline = time.monotonic() + TIMEOUT_S
    while not (result := condition()):
        assert time.monotonic() < deadline, f"waited {TIMEOUT_S} s in vain until {what}"
        time.sleep(0.05)
    return result


def free_port():
    with socket.create_server((HOST, 0)) as listener:
        return listener.getsockname()[1]


@contextlib.contextmanager
def server(port, *command):
    """Runs a program that listens at `port`."""

    def listens():
        assert process.poll() is None, f"{command[0]} exited with {process.returncode}"
        with socket.socket() as probe:
            return probe.connect_ex((HOST, port)) == 0

    with subprocess.Popen(map(str, command), stdout=subprocess.DEVNULL) as process:
        try:
            wait_until(f"{command[0]} listens", listens)
            yield
        finally:
            process.kill()


class Cluster:
    def __init__(self, binary, directory):
        self.binary = binary
        self.directory = directory

    def run(self, command, *options):
        words = [self.binary, *command.split(), "--dir", self.directory, *map(str, options)]
        ended = subprocess.run(words, capture_output=True, text=True)
        assert ended.returncode == 0, f"`{command}` exited with {ended.returncode}\n{ended.stdout}{ended.stderr}"
        return ended.stdout

    def describe(self, node):
        return json.loads((self.directory / "cluster.json").read_text())["nodes"][node - 1]

    def port(self, node):
        return int(self.describe(node)["addresses"][0].rpartition(":")[2])

    def start(self, *options):
        """Starts the nodes that do not run."""
        self.run("cluster start", "--patience-seconds", TIMEOUT_S, *options)

    def stop(self, node, signal_number):
        """Returns when the node's process has ended."""
        process = os.pidfd_open(self.describe(node)["pid"])
        signal.pidfd_send_signal(process, signal_number)
        ended, _, _ = select.select([process], [], [], TIMEOUT_S)
        os.close(process)
        assert ended, f"node {node} does not stop"

    def wait_healthy(self, *options):
        self.run("wait --healthy", "--timeout-ms", TIMEOUT_S * 1000, *options)

    def leader(self):
        """Waits until one node leads all groups, and returns it."""

        def only_leader():
            try:
                groups = json.loads(self.run("cluster leader --json"))
            except AssertionError as error:
                if "without a leader" in str(error):
                    return False
                raise
            leaders = {group["node"] for group in groups}
            return len(leaders) == 1 and leaders.pop()

        return wait_until("one node leads all groups", only_leader)


@contextlib.contextmanager
def local_cluster(binary, groups, *settings):
    """A healthy cluster with small logs, on free ports. It is removed at the end, also after a failure or SIGTERM."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    binary = Path(binary).resolve()
    # Beside the binary, because the system's temporary directory may not support direct I/O.
    with tempfile.TemporaryDirectory(prefix="cluster-", dir=binary.parent) as directory:
        cluster = Cluster(binary, Path(directory))
        try:
            cluster.start("--groups", groups, "--", "--segment-bytes=32MiB", "--segment-pool=1", *settings)
            cluster.wait_healthy()
            yield cluster
        finally:
            with contextlib.suppress(AssertionError):
                cluster.run("cluster stop", "--patience-seconds", 2)
