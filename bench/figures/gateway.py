"""HTTP and gRPC under the load of wrk and h2load, beside the same protocols of etcd, or beside another build."""

import base64
import json
import shutil
import urllib.request
from contextlib import ExitStack
from pathlib import Path

from .lab import PROBE, Cluster, Failure, Lab
from .pages import number, ratio, table
from .scaling import pids

KEY, VALUE = b"bench-0000000000", b"v" * 128
ROUNDS = 7
# The program and its flags.
LOADS = {
    "HTTP, 1 client": ("wrk", "-t1 -c1"),
    "HTTP, 8 clients": ("wrk", "-t1 -c8"),
    "HTTP, 256 clients": ("wrk", "-t1 -c256"),
    "gRPC, 1 client": ("h2load", "-c1 -m1"),
    "gRPC, 8 clients": ("h2load", "-c8 -m1"),
    "gRPC, 256 clients": ("h2load", "-c8 -m32"),
}


def requests(lab: Lab, name: str, json_body: dict[str, str], http_url: str, grpc_url: str) -> dict[str, str]:
    """The flags with which each program sends a put."""
    script, message = lab.directory / f"{name}.lua", lab.directory / "put.grpc"
    script.write_text(f"wrk.method = 'POST'\nwrk.headers['Content-Type'] = 'application/json'\nwrk.body = '{json.dumps(json_body)}'\n")
    # In both systems, the key is field 1 and the value field 2. Each tag is followed by the length, as a varint.
    fields = b"\x0a\x10" + KEY + b"\x12\x80\x01" + VALUE
    message.write_bytes(b"\0" + len(fields).to_bytes(4, "big") + fields)
    seconds = lab.size(2, 1)
    return {
        "wrk": f"-d{seconds} -s {script} {http_url}",
        "h2load": f"-D{seconds} -d {message} -H content-type:application/grpc -H te:trailers {grpc_url}",
    }


def of_ringraft(lab: Lab, cluster: Cluster) -> tuple[list[int], dict[str, str]]:
    leader = "http://" + json.loads(lab.run([lab.binary, "cluster", "leader", "--json", "--dir", cluster.directory]))[0]["http"]
    return pids(cluster), requests(lab, "ringraft", {"value": VALUE.decode()}, f"{leader}/kv/{KEY.decode()}", f"{leader}/kv.v1.KVService/Put")


def of_etcd(lab: Lab, endpoints: str) -> tuple[list[int], dict[str, str]]:
    started = (line.split() for line in (lab.directory / "rivals/pids").read_text().splitlines())
    processes = [int(pid) for pid, _, port in started if f"127.0.0.1:{port}" in endpoints.split(",")]
    body = {"key": base64.b64encode(KEY).decode(), "value": base64.b64encode(VALUE).decode()}
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for node in endpoints.split(","):
        with direct.open(f"http://{node}/v3/maintenance/status", b"{}", timeout=30) as response:
            status = json.load(response)
        if status.get("leader") == status["header"]["member_id"]:
            return processes, requests(lab, "etcd", body, f"http://{node}/v3/kv/put", f"http://{node}/etcdserverpb.KV/Put")
    raise Failure("etcd has no leader")


def measure(lab: Lab, cluster: Cluster, rivals: dict[str, str], release: Path | None = None) -> str:
    """`cluster` has one group. With `release`, that binary is the rival."""
    if not all(map(shutil.which, ("wrk", "h2load"))) or not (release or "etcd" in rivals):
        return "This needs `wrk`, `h2load` and etcd."
    rival, rows = "the release" if release else "etcd", []
    with ExitStack() as running:
        if release:
            other = Lab(release.resolve(strict=True), lab.directory, lab.is_check, lab.when_quiet)
            theirs = of_ringraft(other, running.enter_context(other.cluster(3, 1, 1)))
        else:
            theirs = of_etcd(lab, rivals["etcd"])
        systems = {"ringraft": of_ringraft(lab, cluster), rival: theirs}
        for load, (program, flags) in LOADS.items():
            lab.say(load)
            commands = {name: f"{','.join(map(str, servers))} {flags} {put[program]}" for name, (servers, put) in systems.items()}
            runs = lab.in_turns(commands, ROUNDS, [PROBE, program])
            rates = (number(of.rate) for of in runs.values())
            costs = (number(of.median("server_cpu_us_per_op")) for of in runs.values())
            rows.append((load, f"`{program} {flags}`", *rates, ratio(runs["ringraft"].over(runs[rival])), *costs))
    head = ("load", "client", "ringraft", rival, "ratio", *(f"CPU per put, us: {name}" for name in systems))
    return f"{ROUNDS} rounds of 2 s. Puts per second:\n\n{table(head, rows)}"
