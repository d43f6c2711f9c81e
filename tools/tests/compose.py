#!/usr/bin/python3
"""Runs the nodes of tools/deploy/docker-compose.yml without Docker, and writes to each of their published ports.

    tools/tests/compose.py BINARY

BINARY is a build of `ringraft`. Each node gets the command, environment and volumes that the compose file and the
Dockerfile give it, in its own network namespace and root folder. The host is one more namespace: it resolves no
service's name, and reaches only the published ports. Services of other images do not run, and `ulimits` and
`security_opt` are not applied. Needs root, iproute2, socat, curl and PyYAML.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import yaml

DEPLOY = Path(__file__).resolve().parents[1] / "deploy"
PATIENCE_S = 60
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

# Arguments: root folder, binary, its place in the image, command. The programs under /usr stand for the base image.
CONTAINER = """\
set -e
cd "$1"
for top in usr bin lib lib64 dev proc sys; do
    [ ! -e "/$top" ] || { mkdir "$top"; mount --rbind "/$top" "$top"; }
done
mount -t tmpfs tmpfs ".${3%/*}"
touch ".$3"
mount --bind "$2" ".$3"
shift 3
exec chroot . "$@"
"""


def run(command):
    subprocess.run(command.split(), check=True)


def interpolated(text):
    """What Compose makes of `$$` and `${NAME:-default}` if no variable is set."""
    return re.sub(r"\$(\$)|\$\{\w+:-([^}]*)\}", lambda found: found[1] or found[2], str(text))


def start(folder, binary, name, service, hosts):
    """Starts the container of a service."""
    dockerfile = (DEPLOY / service["build"]["context"] / service["build"]["dockerfile"]).read_text()
    image = dict(re.findall(r"^([A-Z]+) (.*)$", dockerfile.rsplit("\nFROM ", 1)[1], re.MULTILINE))
    assert set(image) <= {"COPY", "VOLUME", "EXPOSE", "ENTRYPOINT", "CMD"}, f"this test cannot imitate all of {set(image)}"
    entrypoint = service.get("entrypoint", json.loads(image["ENTRYPOINT"]))
    arguments = service.get("command", [] if "entrypoint" in service else json.loads(image["CMD"]))
    environment = {key: interpolated(value) for key, value in service["environment"].items()}

    root = folder / name
    for path in ["/etc", *(volume.split(":")[1] for volume in service["volumes"])]:
        (root / path.lstrip("/")).mkdir(parents=True)
    (root / "etc/hosts").write_text(hosts)
    # `ip netns exec` makes a mount namespace too.
    container = ["ip", "netns", "exec", name, "sh", "-c", CONTAINER, name, root, binary, image["COPY"].split()[-1]]
    with open(folder / f"{name}.log", "w") as log:
        command = [*container, *map(interpolated, entrypoint + arguments)]
        subprocess.Popen(command, env={"PATH": PATH, **environment}, stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def up(folder, binary):
    """Starts the nodes, and returns the addresses that they publish. The host is the namespace of this process."""
    services = yaml.safe_load((DEPLOY / "docker-compose.yml").read_text())["services"]
    nodes = {name: service for name, service in services.items() if "build" in service}
    addresses = {name: f"172.18.0.{number}" for number, name in enumerate(nodes, 2)}
    hosts = "127.0.0.1 localhost\n" + "".join(f"{address} {name}\n" for name, address in addresses.items())
    run("mount -t tmpfs tmpfs /run")
    run("mount --bind /dev/null /etc/hosts")
    run("ip link set lo up")
    run("ip netns add network")
    run("ip -n network link add between up type bridge")
    run("ip -n network address add 172.18.0.1/16 dev between")
    published = []
    for name, service in nodes.items():
        run(f"ip netns add {name}")
        run(f"ip -n network link add {name} up master between type veth peer name eth0 netns {name}")
        run(f"ip -n {name} address add {addresses[name]}/16 dev eth0")
        run(f"ip -n {name} link set eth0 up")
        run(f"ip -n {name} link set lo up")
        start(folder, binary, name, service, hosts)
        for ports in service["ports"]:
            address, outside, inside = ports.split(":")
            relay = rf"EXEC:ip netns exec network socat - TCP\:{addresses[name]}\:{inside}"
            subprocess.Popen(["socat", f"TCP-LISTEN:{outside},bind={address},fork", relay], stderr=subprocess.DEVNULL)
            published.append(f"{address}:{outside}")
    return published


def curl(*arguments, given=b""):
    """What curl prints, or says about its failure."""
    command = ["curl", "-sSL", "--fail-with-body", "--noproxy", "*", "--max-time", "10", *arguments]
    return subprocess.run(command, input=given, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False).stdout


def put_by_http(address, key, value):
    return curl("-X", "PUT", f"{address}/kv/{key}", "-d", json.dumps({"value": value}))


def put_by_grpc(address, key, value):
    message = bytes([0x0A, len(key), *key.encode(), 0x12, len(value), *value.encode()])  # kv.v1.PutRequest
    options = ["--http2-prior-knowledge", "--include", "-H", "content-type: application/grpc", "--data-binary", "@-"]
    return curl(*options, f"{address}/kv.v1.KVService/Put", given=len(message).to_bytes(5, "big") + message)


def check(published):
    assert published, "no node publishes a port"
    deadline = time.monotonic() + PATIENCE_S
    for address in published:
        while (said := curl("-o", "/dev/null", "-w", "%{http_code}", f"{address}/readyz")) != b"200":
            assert time.monotonic() < deadline, f"{address} does not become ready: {said}"
            time.sleep(0.1)
    for address in published:
        for put in (put_by_http, put_by_grpc):
            value = f"{put.__name__} at {address}"
            said = put(address, "key", value)
            for reader in published:
                found = curl(f"{reader}/kv/key")
                assert found == value.encode(), f"{value} says {said}, and then {reader} has {found}"
    print(f"the host has written by HTTP and gRPC to {', '.join(published)}")


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    if os.geteuid() != 0:
        sys.exit("namespaces need root")
    binary = Path(sys.argv[1]).resolve(strict=True)
    if "COMPOSE_TEST_FOLDER" in os.environ:
        check(up(Path(os.environ["COMPOSE_TEST_FOLDER"]), binary))
        return
    # All processes and mounts of the test end with the first process of these namespaces.
    unshare = ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "--pid", "--kill-child", "--mount-proc"]
    with tempfile.TemporaryDirectory(prefix="ringraft-compose-", dir="/var/tmp") as folder:
        environment = {**os.environ, "COMPOSE_TEST_FOLDER": folder}
        if subprocess.run([*unshare, sys.executable, __file__, binary], env=environment, check=False).returncode != 0:
            sys.exit("".join(f"--- {log.name}\n{log.read_text()[-1500:]}" for log in sorted(Path(folder).glob("*.log"))))


if __name__ == "__main__":
    main()
