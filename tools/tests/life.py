#!/usr/bin/env python3
"""The life of a cluster on five machines, by the commands of tools/docs, which are read from the pages.

    tools/tests/life.py BINARY [BEFORE]

BINARY is a build of `ringraft`. If BEFORE (another release) is given, the cluster starts with it and is upgraded to BINARY.
Each machine is a network, mount and process namespace with its own address, its own /etc, /usr and /var, and its own disk.
Clients write all the time. No operation may fail as long as a majority of the nodes works. Needs root.
"""

import contextlib
import functools
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parents[2]
RUNBOOK = [CHECKOUT / f"tools/docs/{page}.md" for page in ("deploy", "operate", "recovery", "upgrade", "troubleshoot")]
SERVICE, UPGRADE = "Run a node as a service", "Upgrade node by node"
SEVERAL, NODES = "A cluster on several machines", "Add, remove and replace nodes"
BACKUP, MAJORITY = "Back up and restore", "A majority is lost for good"
# Timeout for one command, long enough for the slowest machine.
PATIENCE_S = 300
BATCH = 20

CONFIGURATION = """\
id = {id}
cluster_id = "{cluster}"
data_dir = "/var/lib/ringraft/data"
peers = "{peers}"
groups = 6
replication_factor = 5
open_network = "on"
segment_bytes = "32MiB"
segment_pool = 1
"""

MACHINE = """\
set -e
for top in etc usr var; do
    mkdir -p "$1/$top" "$1/$top.work"
    mount -t overlay overlay -o "lowerdir=/$top,upperdir=$1/$top,workdir=$1/$top.work" "/$top"
done
mkdir -p "$1/disk" /var/lib/ringraft
mount --bind "$1/disk" /var/lib/ringraft
ip link set lo up
echo ready
sleep infinity & wait
"""

# A stand-in for systemd: it runs the unit's command as the unit's user, and waits until the node reports that it is ready.
SYSTEMCTL = """\
#!/usr/bin/env python3
import os, re, shlex, signal, socket, subprocess, sys, time
from pathlib import Path

STATE, UNIT = Path("/var/lib/systemctl"), "systemd/system/ringraft.service"

def runs(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False

def start():
    unit = next(Path(top, UNIT) for top in ("/etc", "/usr/lib") if Path(top, UNIT).exists())
    text = "".join(path.read_text() for path in [unit, *Path("/etc", UNIT + ".d").glob("*.conf")])
    setting = dict(re.findall(r"^(\\w+)=(.*)$", text.replace("%%", "%"), re.MULTILINE))
    address = STATE / "notify"
    address.unlink(missing_ok=True)
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    listener.bind(str(address))
    address.chmod(0o666)
    listener.settimeout(0.1)
    become = ["setpriv", "--reuid", setting["User"], "--regid", setting["Group"], "--init-groups"]
    with open("/var/log/ringraft.log", "a") as log:
        node = subprocess.Popen(become + shlex.split(setting["ExecStart"]), cwd="/", stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                start_new_session=True, pass_fds=[listener.fileno()], env={**os.environ, "NOTIFY_SOCKET": str(address)})
    (STATE / "pid").write_text(str(node.pid))
    while node.poll() is None:
        try:
            if b"READY=1" in listener.recv(4096):
                return
        except TimeoutError:
            pass
    sys.exit(f"ringraft.service failed: exit code {node.returncode}, see /var/log/ringraft.log")

def stop():
    if not (STATE / "pid").exists():
        return
    pid = int((STATE / "pid").read_text())
    if runs(pid):
        os.kill(pid, signal.SIGTERM)
    while runs(pid):
        time.sleep(0.02)

STATE.mkdir(exist_ok=True)
{"start": start, "enable": start, "stop": stop, "disable": stop, "daemon-reload": lambda: None}[sys.argv[1]]()
"""


@functools.cache
def documented_commands():
    """(section, command) for each command in a shell block of the manual."""
    commands, section, block, begun = [], "", None, ""
    for line in "".join(page.read_text() for page in RUNBOOK).splitlines():
        if line.startswith("```"):
            block = line[3:] if block is None else None
        elif block == "sh" and line.endswith("\\"):
            begun += line[:-1]
        elif block == "sh" and line:
            commands.append((section, " ".join((begun + line).split(" # ")[0].split())))
            begun = ""
        elif block is None and line.startswith("#"):
            section = line.lstrip("# ")
    return commands


def documented(section, start, changes=None):
    """The command of a section that begins with `start`; `changes` puts values of this cluster in place of the document's."""
    found = {command for where, command in documented_commands() if where == section and f"{command} ".startswith(f"{start} ")}
    assert len(found) == 1, f"{section!r} has {len(found)} commands that begin with {start!r}"
    command = found.pop()
    for old, new in (changes or {}).items():
        assert old in command, f"{old!r} is not in the documented command {command!r}"
        command = command.replace(old, str(new))
    return command


class Machine:
    """A machine that runs until it is lost."""

    def __init__(self, folder, name, binary):
        self.name, self.folder = name, Path(tempfile.mkdtemp(prefix=f"{name}-", dir=folder))
        self.disk, self.work = self.folder / "disk", self.folder / "work"
        self.exported = ""
        self.holder = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--mount", "--propagation", "private", "--pid", "--fork",
             "--kill-child", "--mount-proc", "bash", "-c", MACHINE, "machine", str(self.folder)],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)
        assert self.holder.stdout.readline() == "ready\n", f"{name} does not start"
        children = Path(f"/proc/{self.holder.pid}/task/{self.holder.pid}/children")
        self.pid = children.read_text().split()[0]
        self.use(binary)
        self.write("/usr/local/bin/systemctl", SYSTEMCTL, mode=0o755)

    def use(self, binary):
        """Provides this binary in the checkout that the commands use."""
        (self.work / "target/release").mkdir(parents=True, exist_ok=True)
        for link, target in (("target/release/ringraft", binary), ("tools", CHECKOUT / "tools")):
            (self.work / link).unlink(missing_ok=True)
            (self.work / link).symlink_to(target)

    def write(self, path, text, mode=0o644):
        self.run(f"install -D -m {mode:o} /dev/stdin {path}", say=False, given=text)

    def command(self, command):
        spaces = ["nsenter", "--target", self.pid, "--net", "--mount", "--pid"]
        return [*spaces, "bash", "-euo", "pipefail", "-c", f"cd {self.work}; {self.exported}{command}"]

    def run(self, command, say=True, given=None):
        """Runs a command to its end, and returns what it prints."""
        begun = time.monotonic()
        done = subprocess.run(self.command(command), input=given or "", capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        if say:
            print(f"{self.name}$ {command}   [{time.monotonic() - begun:.1f} s]", flush=True)
        if done.returncode != 0:
            raise RuntimeError(f"exit code {done.returncode} on {self.name}: {command}\n{done.stdout}{done.stderr}")
        return done.stdout

    @contextlib.contextmanager
    def beside(self, command):
        """Runs a command while the body does something else; it must succeed too."""
        print(f"{self.name}$ {command} &", flush=True)
        process = subprocess.Popen(self.command(command), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        try:
            yield
            said, _ = process.communicate(timeout=PATIENCE_S)
        finally:
            process.kill()
        assert process.returncode == 0, f"exit code {process.returncode} on {self.name}: {command}\n{said}"

    def plug(self, network, *addresses):
        """Connects the machine to the others; their bridge is in the namespace of `network`."""
        link = f"to{self.pid}"
        outside = ["nsenter", "--target", network.pid, "--net", "ip", "link"]
        # The other machines cache the hardware address, so a replacement machine must have the same one.
        hardware = f"02:00:00:00:00:{int(self.name.split('-')[-1]):02x}"
        peer = ["peer", "name", "eth0", "address", hardware, "netns", self.pid]
        subprocess.run([*outside, "add", link, "type", "veth", *peer], check=True)
        subprocess.run([*outside, "set", link, "master", "between", "up"], check=True)
        self.run("ip link set eth0 up", say=False)
        self.has(*addresses)

    def has(self, *addresses, link="eth0"):
        """Gives the machine these addresses, and no others."""
        self.run(f"ip address flush dev {link}", say=False)
        for address in addresses:
            self.run(f"ip address add {address}/16 dev {link}", say=False)
        for network in ("10.0.0.0/16", "10.1.0.0/16"):
            self.run(f"ip route replace {network} dev {link}", say=False)

    def lose(self):
        """Destroys the machine and its disk."""
        self.holder.kill()
        self.holder.wait()
        while Path(f"/proc/{self.pid}").exists():
            time.sleep(0.01)
        shutil.rmtree(self.folder, ignore_errors=True)
        print(f"{self.name} is lost", flush=True)

    def log(self):
        path = self.folder / "var/log/ringraft.log"
        return path.read_text()[-3000:] if path.exists() else ""


class Clients:
    """A writer that records acknowledged writes, and a background load. Both run until they are stopped."""

    def __init__(self, machine, endpoints):
        self.machine, self.endpoints = machine, endpoints
        self.acknowledged, self.tried, self.failures = {}, 0, []
        self.goes_on = False

    @contextlib.contextmanager
    def at_work(self, may_fail=False):
        self.goes_on = True
        threads = [threading.Thread(target=task, daemon=True) for task in (self.write, self.load)]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            self.goes_on = False
            for thread in threads:
                thread.join(PATIENCE_S)
        failures, self.failures = self.failures, []
        assert may_fail or not failures, f"{len(failures)} operations of clients failed, first:\n{failures[0]}"

    def attempt(self, command, given=""):
        try:
            self.machine.run(command, say=False, given=given)
            return True
        except (RuntimeError, subprocess.TimeoutExpired) as error:
            self.failures.append(error)
            return False

    def write(self):
        while self.goes_on:
            batch = {f"life-{number:07}": f"value {number * 7919}" for number in range(self.tried, self.tried + BATCH)}
            self.tried += BATCH
            lines = "".join(f"{key}={value}\n" for key, value in batch.items())
            if self.attempt(f"ringraft put-batch - --endpoints {self.endpoints}", lines):
                self.acknowledged.update(batch)

    def load(self):
        while self.goes_on:
            self.attempt(f"ringraft bench --endpoints {self.endpoints} --rate 200 --duration 2s --warmup 0s")

    def compare(self, endpoints, held):
        """Everything in `held` is there, and nothing that was never written."""
        listed = self.machine.run(f"ringraft list --prefix life- --limit 0 --endpoints {endpoints}")
        there = dict(line.split("\t") for line in listed.splitlines())
        lost = [key for key, value in held.items() if there.get(key) != value]
        assert not lost, f"{len(lost)} of {len(held)} acknowledged values are lost, first: {lost[0]}"
        invented = [key for key, value in there.items() if value != f"value {int(key[5:]) * 7919}" or int(key[5:]) >= self.tried]
        assert not invented, f"nobody wrote {invented[0]}"
        print(f"{len(held)} acknowledged values compared, {len(there)} are there", flush=True)


class Life:
    """The machines, by the number in their addresses; machine 100 belongs to the operator and the clients."""

    def __init__(self, folder, binary):
        self.folder, self.binary, self.machines = folder, binary, {}
        self.operator = self.machines[100] = Machine(folder, "operator", binary)
        self.operator.run(documented(SERVICE, "install -m 755 target/release/ringraft"))
        subprocess.run(["nsenter", "--target", self.operator.pid, "--net", "ip", "link", "add", "between", "type", "bridge"], check=True)
        self.operator.run("ip link set between up", say=False)
        self.operator.has("10.0.0.100", link="between")

    def machine(self, number, binary=None):
        """A new machine with an empty disk; an old one of this number is lost."""
        if number in self.machines:
            self.machines.pop(number).lose()
        self.machines[number] = Machine(self.folder, f"machine-{number}", binary or self.binary)
        return self.machines[number]

    def install(self, machine, configuration=None):
        """Runs the service section's commands for a machine without the package, and writes node.toml."""
        for section, command in documented_commands():
            if section == SERVICE and command.startswith(("useradd", "install", "systemctl daemon-reload")):
                machine.run(command)
        if configuration:
            machine.write("/etc/ringraft/node.toml", configuration)

    def end(self):
        for machine in self.machines.values():
            machine.lose()


def as_service(command):
    """As the manual says: the user of the service runs it, where that user can write."""
    return f"cd /var/lib/ringraft; runuser -u ringraft -- {command}"


def configuration(first, **more):
    peers = more.pop("peers", f"1=10.0.0.{first}:7100")
    return CONFIGURATION.format(id=more.pop("id", 1), peers=peers, cluster=more.pop("cluster", os.urandom(16).hex()))


def wait_until_healthy(life, endpoints):
    life.operator.run(documented(UPGRADE, "ringraft wait", {" --node 1": "", "10.0.0.1:7100": endpoints}))


def form(life, binary):
    """Three founders, by the steps that `cluster prepare` prints. The third machine gets its address late, as after a power cut."""
    settings = "--groups 6 --replication-factor 5 --segment-bytes 32MiB --segment-pool 1"
    printed = life.operator.run(documented(SEVERAL, "ringraft cluster prepare", {"--cores 32": "--cores 2"}) + f" -- {settings}")
    assert "with 2 shard(s) each" in printed, printed
    steps = [line.strip() for line in printed.splitlines() if line.startswith("  ")]
    life.operator.exported = "".join(f"{step}; " for step in steps if step.startswith("export RINGRAFT_CREDENTIALS"))
    for number in (1, 2, 3):
        machine = life.machine(number, binary)
        machine.plug(life.operator, *([f"10.0.0.{number}"] if number < 3 else []))
        life.install(machine)
        source, target = next(step.split()[2:] for step in steps if step.startswith("scp") and f" 10.0.0.{number}:" in step)
        shutil.copytree(life.operator.work / source, machine.work / target.split(":")[1])
        for step in steps:
            if step.startswith(("install", "runuser")) or (step.startswith("systemctl") and number < 3):
                machine.run(step)
    with life.machines[3].beside(documented(SERVICE, "systemctl enable")):
        time.sleep(1)
        life.machines[3].has("10.0.0.3")
    wait_until_healthy(life, "10.0.0.1:7100")


def back_up(life, clients):
    held = dict(clients.acknowledged)
    assert held, "nothing was written yet"
    life.operator.run(documented(BACKUP, "ringraft backup --to"))
    life.operator.run(documented(BACKUP, "ringraft backup verify"))
    return held


def upgrade(life):
    for number in (1, 2, 3):
        machine = life.machines[number]
        machine.use(life.binary)
        life.operator.run(documented(UPGRADE, "ringraft wait", {"--node 1": f"--node {number}"}))
        for step in ("systemctl stop", "install", "systemctl start"):
            machine.run(documented(UPGRADE, step))


def join(life, number, node, changes):
    """An empty machine joins as this node."""
    machine = life.machine(number)
    machine.plug(life.operator, f"10.0.0.{number}")
    life.install(machine)
    life.operator.run(documented(NODES, "ringraft tls node", {"--id 4": f"--id {node}", "10.0.0.4": f"10.0.0.{number}"}))
    for name in (f"node-{node}.pem", f"node-{node}.key", f"node-{node}.json", "authority.pem"):
        shutil.copy2(life.operator.work / "prod/operator" / name, machine.work / name)
    own = {"node-4": f"node-{node}"}
    machine.run(documented(NODES, "install", own))
    machine.run(documented(NODES, "rm /etc/ringraft/node.toml"))
    command = documented(NODES, "runuser -u ringraft -- ringraft join", {**own, "--id 4": f"--id {node}", **changes})
    machine.run(f"{command} --segment-bytes 32MiB --segment-pool 1")
    machine.run(documented(NODES, "systemctl enable"))
    wait_until_healthy(life, "10.0.0.1:7100")


def move(life):
    machine = life.machines[3]
    with life.operator.beside(documented("Move a node to another address", "ringraft node move")):
        time.sleep(1)
        machine.run("systemctl stop ringraft")
        machine.has("10.1.0.3")
        machine.run("sed -i s/10.0.0.3:/10.1.0.3:/ /etc/ringraft/node.toml")
        machine.run("systemctl start ringraft")
    wait_until_healthy(life, "10.0.0.1:7100")


def recover(life, survivors, lost):
    """Makes a backup from each survivor's data; returns the machine that holds them all."""
    def copy(names, source, target):
        for name in names if source is not target else ():
            shutil.copy2(source.disk / name, target.disk / name)
            shutil.chown(target.disk / name, *(source.disk.stat()[4:6]))

    reports, backups = [f"node-{number}.report" for number in survivors], [f"node-{number}.backup" for number in survivors]
    machines = [life.machines[number] for number in survivors]
    for machine, report in zip(machines, reports):
        machine.run("systemctl stop ringraft")
        machine.run(as_service(documented(MAJORITY, "ringraft recover inspect", {"node-1.report": report})))
        copy([report], machine, machines[0])
    machines[0].run(as_service(documented(MAJORITY, "ringraft recover plan", {"--lost 2,4,5": f"--lost {','.join(map(str, lost))}"})))
    for machine, backup in zip(machines, backups):
        copy(["recovery.plan"], machines[0], machine)
        machine.run(as_service(documented(MAJORITY, "ringraft recover backup", {"node-1.backup": backup})))
    new = new_home(life, 2)
    for machine, backup in zip(machines, backups):
        copy([backup], machine, new)
    new.run(as_service(documented(MAJORITY, "ringraft restore")))
    new.run(documented(BACKUP, "systemctl start ringraft"))
    wait_until_healthy(life, "10.0.0.2:7100")


def new_home(life, number):
    """An empty machine, with the configuration of a cluster of its own."""
    machine = life.machine(number)
    machine.plug(life.operator, f"10.0.0.{number}")
    life.install(machine, configuration(number))
    return machine


def restore_elsewhere(life, number):
    machine = new_home(life, number)
    backup = "/var/backups/today.backup"
    shutil.copy2(life.operator.folder / backup[1:], machine.folder / "work/today.backup")
    machine.run(f"mv today.backup {backup}", say=False)
    for step in ("chown", "runuser", "systemctl start ringraft"):
        machine.run(documented(BACKUP, step))
    wait_until_healthy(life, f"10.0.0.{number}:7100")


def live(life, before):
    form(life, before)
    clients = Clients(life.operator, "10.0.0.1:7100,10.0.0.2:7100,10.0.0.3:7100")
    with clients.at_work():
        time.sleep(2)
        backed_up = back_up(life, clients)
        upgrade(life)
        join(life, 4, 4, {})
        join(life, 5, 5, {"10.0.0.4": "10.0.0.5"})
        move(life)
        life.machines.pop(2).lose()
        join(life, 2, 6, {"10.0.0.4": "10.0.0.2", "--seed 10.0.0.1:7100,10.0.0.2:7100": "--seed 10.0.0.1:7100 --replace 2"})
    wait_until_healthy(life, "10.0.0.1:7100")
    clients.compare("10.0.0.1:7100", clients.acknowledged)
    held = dict(clients.acknowledged)
    with clients.at_work(may_fail=True):
        time.sleep(1)
        for number in (2, 4, 5):
            life.machines.pop(number).lose()
    life.operator.exported = ""
    recover(life, survivors=(1, 3), lost=(4, 5, 6))
    clients.compare("10.0.0.2:7100", held)
    restore_elsewhere(life, 4)
    clients.compare("10.0.0.4:7100", backed_up)


def main():
    if not 2 <= len(sys.argv) <= 3:
        sys.exit(__doc__)
    if os.geteuid() != 0:
        sys.exit("machines of their own need root")
    binary, before = Path(sys.argv[1]).resolve(), Path(sys.argv[-1]).resolve()
    folder = Path(tempfile.mkdtemp(prefix=".life-", dir=Path.cwd()))
    folder.chmod(0o755)
    life = Life(folder, binary)
    try:
        live(life, before)
        print("the cluster has lived: no operation failed before the majority was lost, and nothing that was held is missing")
    except BaseException:
        for machine in life.machines.values():
            print(f"--- log of {machine.name}\n{machine.log()}", file=sys.stderr)
        raise
    finally:
        life.end()
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    main()
