"""Types the steps that `ringraft cluster prepare` prints, and those of "Move to more groups" in the manual.

    printed_steps.py BINARY secured|open|move

No printed command is changed. The machines are those of life.py: namespaces with their own address, /etc, /usr and /var,
and a stand-in for systemctl. The operator has stand-ins for ssh and scp. Needs root.
Its files go to the working directory, which must be outside /etc, /usr and /var: the machines do not share those.
"""

import json
import os
import re
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
import life  # noqa: E402

TIMEOUT_S = 300
SETTINGS = "--segment-bytes 32MiB --segment-pool 1 --flush-method fdatasync --io-backend auto"

# $MACHINES/HOST is a link to the home directory of a machine, and $MACHINES/HOST.pid names a process in its namespaces.
# As with real ssh, neither the operator's variables nor the operator's programs reach the machine.
SSH = """\
#!/bin/bash
host=${1#root@}
exec env -i PATH="${PATH#*:}" nsenter --target "$(cat "$MACHINES/$host.pid")" --net --mount --pid \\
    bash -c "cd $(realpath "$MACHINES/$host") && ${*:2}"
"""
SCP = """\
#!/bin/bash
words=()
for word in "$@"; do
    if [[ $word =~ ^(root@)?([^/]+):(.*)$ ]]; then word=$MACHINES/${BASH_REMATCH[2]}/${BASH_REMATCH[3]}; fi
    words+=("$word")
done
exec cp "${words[@]}"
"""


def address(number):
    return f"10.0.0.{number}"


class Site:
    """Some machines with the package installed, and the operator's shell."""

    def __init__(self, binary):
        self.home = Path.cwd()
        self.life = life.Life(self.home, binary)
        self.exports = []
        for directory in "bin", "machines":
            (self.home / directory).mkdir()
        for name, text in ("ssh", SSH), ("scp", SCP):
            (self.home / "bin" / name).write_text(text)
            (self.home / "bin" / name).chmod(0o755)
        (self.home / "bin/ringraft").symlink_to(binary)

    def boot(self, *numbers):
        """Sets up new machines. Each has a second disk at /var/disk, which belongs to root."""
        for number in numbers:
            machine = self.life.machine(number)
            machine.plug(self.life.operator, address(number))
            self.life.install(machine)
            machine.run(f"mkdir -m 755 /var/disk {machine.folder}/second && mount --bind {machine.folder}/second /var/disk")
            link = self.home / "machines" / address(number)
            link.unlink(missing_ok=True)
            link.symlink_to(machine.work)
            Path(f"{link}.pid").write_text(machine.pid)

    def on(self, number, command):
        return self.life.machines[number].run(command)

    def shell(self, command):
        """The operator shares only the network of its machine, so that its ssh sees the processes of the others."""
        setup = [f"export PATH={self.home}/bin:$PATH MACHINES={self.home}/machines", *self.exports]
        return ["nsenter", "--target", self.life.operator.pid, "--net", "bash", "-euo", "pipefail", "-c", "\n".join([*setup, command])]

    def attempt(self, command):
        return subprocess.run(self.shell(command), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)

    def here(self, command):
        """Runs a command of the operator, and returns its output."""
        print(f"operator$ {command}", flush=True)
        done = self.attempt(command)
        assert done.returncode == 0, f"exit code {done.returncode}: {command}\n{done.stdout}{done.stderr}"
        return done.stdout

    def prepare(self, arguments, machines, nodes):
        """Runs `cluster prepare` and its steps, for new nodes on these `machines`. The cluster must then have these `nodes`."""
        self.follow(self.here(f"ringraft cluster prepare {arguments}"), machines, nodes)

    def follow(self, printed, machines, nodes):
        print(printed, flush=True)
        self.exports = []
        for heading, commands in blocks(printed):
            if "Let Ansible" in heading:
                continue  # tools/tests/ansible.sh runs the playbooks
            if "Watch the cluster" in heading:
                self.watch(*commands, len(nodes))
            elif re.search(r"\bhere\b", heading, re.IGNORECASE):
                for command in commands:
                    self.here(command)
                    if command.startswith("export "):
                        self.exports.append(command)
            else:
                for number in machines_of(heading, machines):
                    for command in commands:
                        self.on(number, command)

        # The printed wait has returned, so nothing may be left to wait for.
        listed = json.loads(self.here("ringraft node list --json"))["nodes"]
        assert {node["id"]: node["state"] for node in listed} == dict.fromkeys(nodes, "active"), listed
        self.check_shares(printed, listed)

    def check_shares(self, printed, listed):
        """Without zones, the fullest node holds as many groups as was predicted."""
        predicted = [int(groups) for groups in re.findall(r"holds (\d+) of \d+ groups", printed)]
        assert not predicted or max(predicted) == max(node["groups"] for node in listed), (predicted, listed)

    def watch(self, command, targets):
        """Runs Prometheus until it has scraped all nodes, and knows no other."""
        query = "curl -s --noproxy '*' '127.0.0.1:9090/api/v1/targets?state=active'"
        with subprocess.Popen(self.shell(f"exec {command}")) as prometheus:
            try:
                deadline, health = time.monotonic() + TIMEOUT_S, []
                while health != ["up"] * targets:
                    assert prometheus.poll() is None and time.monotonic() < deadline, f"{command}: the targets are {health}"
                    time.sleep(0.5)
                    health = re.findall(r'"health":"(\w+)"', self.attempt(query).stdout)
            finally:
                prometheus.kill()

        # Its default directory belongs to the machine's own Prometheus, and would be shared with the other cases.
        assert list(self.home.glob("*/prometheus/data/wal")), f"{command}: the samples are not in the cluster's directory"

    def keys(self, flags=""):
        return dict(line.split("\t") for line in self.here(f"ringraft list --limit 0 {flags}").splitlines())

    def fill(self):
        """Writes keys to every group, and returns them."""
        self.here("seq 200 | sed 's/.*/key-&=value &/' | ringraft put-batch - --timeout-ms 60000")
        return {f"key-{number}": f"value {number}" for number in range(1, 201)}


def blocks(printed):
    """Each run of indented commands, with the line before it."""
    for heading, commands in re.findall(r"^(\S.*)\n((?:  .*\n)+)", printed, re.MULTILINE):
        yield heading, [command.strip() for command in commands.splitlines()]
    assert not re.search(r"(\A|\n\n) ", printed), "a command has no heading"


def machines_of(heading, machines):
    """The machines on which the commands below this line are to be typed."""
    if named := re.search(r"\b[Oo]n 10\.0\.0\.(\d+)", heading):
        return [int(named[1])]
    if "on each other machine" in heading:
        return machines[1:]
    assert "on each machine" in heading, f"this line does not say where its commands run: {heading}"
    return machines


def secured(site):
    site.boot(1, 2, 3, 4, 5)
    site.prepare(f"--dir ./prod --cores 1 10.0.0.1 10.0.0.2 10.0.0.3 -- {SETTINGS}", [1, 2, 3], [1, 2, 3])
    written = site.fill()
    site.prepare("--dir ./prod --add --cores 1 10.0.0.4", [4], [1, 2, 3, 4])

    # The same machine, on which the old node still runs.
    site.prepare("--dir ./prod --replace 3 10.0.0.3", [3], [1, 2, 4, 5])

    # Another machine, for one that is lost.
    site.life.machines.pop(1).lose()
    site.prepare("--dir ./prod --replace 1 10.0.0.5", [5], [2, 4, 5, 6])

    # Another machine, for one that still runs.
    site.boot(6)
    site.prepare("--dir ./prod --replace 2 10.0.0.6", [6], [4, 5, 6, 7])

    # A machine comes back after its node was removed as the manual says.
    site.here("ringraft node remove 4 --timeout-ms 60000 && sed -i /node-4:/d prod/inventory.yml && rm prod/prometheus/node-4.json")
    site.prepare("--dir ./prod --add --cores 1 10.0.0.4", [4], [5, 6, 7, 8])

    # The files of node 9 are given up before it has joined.
    site.boot(1)
    site.here("ringraft cluster prepare --dir ./prod --add --cores 1 10.0.0.1 && sed -i /node-9:/d prod/inventory.yml")
    site.here("rm prod/prometheus/node-9.json")
    site.prepare("--dir ./prod --add --cores 1 10.0.0.1", [1], [5, 6, 7, 8, 10])
    assert site.keys() == written


def open_in_other_directories(site):
    site.boot(1, 2, 3, 4)
    directories = "--config-dir '/etc/my store' --data-dir /var/disk/data"
    settings = f"--wal-dir '/var/disk/the log at 100%' {SETTINGS}"
    site.prepare(f"--dir 'our:prod' --open --cores 1 {directories} 10.0.0.1 10.0.0.2 10.0.0.3 -- {settings}", [1, 2, 3], [1, 2, 3])
    written = site.fill()

    # A node has lost its data directory but not its log, and the operator deletes its line. Another machine joins with it.
    site.on(3, "systemctl stop ringraft && rm -r /var/disk/data")
    site.here("sed -i /node-3:/d our:prod/inventory.yml")
    site.prepare("--dir 'our:prod' --add --cores 1 10.0.0.3 10.0.0.4", [3, 4], [1, 2, 4, 5])

    site.here("ringraft backup --to 'my backup' --timeout-ms 60000")
    site.life.machines.pop(4).lose()
    site.boot(1, 2, 3)
    site.prepare(f"--dir next --restore 'my backup' --cores 1 10.0.0.1 10.0.0.2 10.0.0.3 -- {SETTINGS}", [1, 2, 3], [1, 2, 3])
    assert site.keys() == written


def write_until(site, has_stopped, acknowledged):
    """Writes one key after the other, and notes those that the cluster has acknowledged."""
    number = 0
    while not has_stopped.is_set():
        number += 1
        if site.attempt(f"ringraft put late-{number} {number} --timeout-ms 1000").returncode == 0:
            acknowledged[f"late-{number}"] = str(number)


def move(site):
    page = (life.CHECKOUT / "tools/docs/operate.md").read_text()
    section = page.split("\n## Move to more groups\n")[1].split("\n## ")[0]
    export, prepare, playbook, go_back = re.findall(r"```sh\n(.*?)\n```", section, re.DOTALL)
    assert playbook.startswith("ansible-playbook")

    site.boot(1, 2, 3)
    site.prepare(f"--dir ./prod --cores 1 10.0.0.1 10.0.0.2 10.0.0.3 -- {SETTINGS}", [1, 2, 3], [1, 2, 3])
    acknowledged = site.fill()

    # A client writes while the nodes stop, one after the other.
    has_stopped = threading.Event()
    writer = threading.Thread(target=write_until, args=(site, has_stopped, acknowledged), daemon=True)
    writer.start()
    while len(acknowledged) < 205:
        assert writer.is_alive() and site.attempt("ringraft wait --healthy --timeout-ms 60000").returncode == 0
    site.here(export)
    has_stopped.set()
    writer.join()

    for number in 1, 2, 3:
        start = site.attempt(f"ssh {address(number)} systemctl start ringraft")
        assert start.returncode != 0 and "must not start again" in site.life.machines[number].log(), start

    # These machines have one core, and small disks.
    assert "--cores 32 " in prepare and prepare.endswith(" --groups 168")
    prepare = prepare.replace("--cores 32 ", "--cores 1 ").replace("--groups 168", f"--groups 14 {SETTINGS}")
    site.follow(site.here(prepare), [1, 2, 3], [1, 2, 3])
    old_credentials = "--credentials ./prod/operator/admin.json"
    assert json.loads(site.here(f"ringraft node list --json {old_credentials}"))["groups"] == 14
    assert acknowledged.items() <= site.keys(old_credentials).items()

    site.exports = ["export RINGRAFT_ENDPOINTS=10.0.0.1:7100"]
    site.here(go_back)
    site.here(go_back)  # whoever repeats it must not lose the old data
    assert json.loads(site.here(f"ringraft node list --json {old_credentials}"))["groups"] == 6
    assert acknowledged.items() <= site.keys(old_credentials).items()


def main():
    cases = {"secured": secured, "open": open_in_other_directories, "move": move}
    if len(sys.argv) != 3 or sys.argv[2] not in cases:
        sys.exit(__doc__)
    if os.geteuid() != 0:
        sys.exit("machines of their own need root")
    for name in [name for name in os.environ if name.startswith("RINGRAFT_")]:
        del os.environ[name]

    site = Site(Path(sys.argv[1]).resolve())
    try:
        cases[sys.argv[2]](site)
    except BaseException:
        for machine in site.life.machines.values():
            print(f"--- log of {machine.name}\n{machine.log()}", file=sys.stderr)
        raise
    finally:
        site.life.end()


if __name__ == "__main__":
    main()
