"""Follows the quick starts of five other Raft stores, in a network namespace: quick_starts.py BINARY

Each command is theirs with `--init`. Whatever else it needs must come from one of our messages.
"""

import json
import os
import re
import shlex
import subprocess
import sys
import time
from pathlib import Path

os.environ.update(PATH=f"{Path(sys.argv[1]).parent}:{os.environ['PATH']}", no_proxy="*")
os.environ.update(RINGRAFT_SEGMENT_BYTES="32MiB", RINGRAFT_SEGMENT_POOL="1")
NODES, running = (1, 2, 3), []


def said(command):
    return subprocess.run(command, shell=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60).stdout.decode(errors="replace")


def expect(command, pattern):
    deadline = time.monotonic() + 60
    while not (found := re.search(pattern, output := said(command))):
        assert time.monotonic() < deadline, f"{command}: {output}\n{Path('log').read_text()}"
        time.sleep(0.1)
    return found


def start(command):
    with open("log", "a") as log:
        running.append(subprocess.Popen(["env", *shlex.split(command)], stderr=log))


def start_as_suggested(command):
    found = re.search(r": (ringraft (node|join) .*)", output := said(command))
    assert found, f"{command}: {output}"
    start(found[1])


def stop():
    while running:
        running[-1].kill()
        running.pop().wait()


def start_on_one_port(commands, ports):
    """A request at the node's port names the flag that is missing."""
    [start(command) for command in commands]
    flags = [expect(f"curl -s 127.0.0.1:{port}/health", "`(--http-address .*)`")[1] for port in ports]
    stop()
    [start(f"{command} {flag}") for command, flag in zip(commands, flags, strict=True)]


def grpc_stores_a_key(writer, reader):
    call = "curl -s --http2-prior-knowledge -H content-type:application/grpc --data-binary @- -i localhost:{}/kv.v1.KVService/{}"
    expect(rf"printf '\0\0\0\0\12\n\1g\022\005{writer:05}' | " + call.format(writer, "Put"), "grpc-status: 0")
    expect(r"printf '\0\0\0\0\3\n\1g' | " + call.format(reader, "Get"), f"{writer:05}")


def http_stores_a_key(method, port):
    expect(f"""curl -sL -X {method} http://localhost:{port}/kv/mykey -d '{{"value": "myvalue"}}'""", "Committed")
    expect(f"curl -s http://localhost:{port}/kv/mykey", "^myvalue$")
    expect(f"curl -sL -X DELETE http://localhost:{port}/kv/mykey", "deleted")


def variables():
    peers = "APP_PEERS=node-1=:8081,node-2=:8082,node-3=:8083"
    commands = [f"APP_NODE_ID=node-{n} APP_GRPC_ADDR=:808{n} APP_DATA_DIR=./var/node-{n} {peers} ringraft node --init" for n in NODES]
    start_on_one_port(commands, [8081, 8082, 8083])
    client = "ringraft --addr " + ",".join(f"localhost:808{n}" for n in range(1, 6))
    expect(f"{client} put foo bar && {client} get foo", "bar")
    grpc_stores_a_key(8081, 8082)


def flags():
    peers = "--peers n1=127.0.0.1:9101,n2=127.0.0.1:9102,n3=127.0.0.1:9103"
    commands = [f"ringraft node --init --id n{n} --listen 127.0.0.1:910{n} {peers} --data-dir .cluster/data/n{n}" for n in NODES]
    start_on_one_port(commands, [9101, 9102, 9103])
    expect("""curl -sL -X PUT http://127.0.0.1:9101/kv/put -H 'Content-Type: application/json' -d '{"key":"a","value":"1"}'""", "replaced")
    expect("curl -s http://127.0.0.1:9102/kv/get?key=a", '"value": ?"1"')
    expect("curl -s http://127.0.0.1:9103/cluster/status", '"leaderId": ?[123]')


def cluster_json():
    nodes = {n: {"id": n, "http_addr": f"localhost:800{n}", "rpc_addr": f"localhost:900{n}"} for n in NODES}
    Path("cluster.json").write_text(json.dumps({"nodes": nodes}))
    [start_as_suggested(f"ringraft node --init --node-id {n}") for n in NODES]
    http_stores_a_key("POST", 8001)
    expect("curl -s http://localhost:8001/health", '"ok"')


def raft_yaml():
    nodes = [{"id": f"node{n}", "address": f"localhost:808{n}"} for n in NODES]
    storage, api = {"data_dir": "./data", "wal_dir": "./wal", "sync_writes": True}, {"http_port": 8080, "grpc_port": 8090}
    Path("raft.yaml").write_text(json.dumps({"cluster": {"nodes": nodes}, "storage": storage, "api": api}))
    start_as_suggested("ringraft node --init --node-id node1")
    expect("curl -s localhost:8081", "HTTP is at http://127.0.0.1:8080")
    start_as_suggested("ringraft node --init --node-id node2")
    start_as_suggested("ringraft node --init --node-id node3 --config raft.yaml")
    http_stores_a_key("PUT", 8080)
    grpc_stores_a_key(8090, 8090)
    expect("curl -s http://localhost:8080/admin/status", '"leader"')
    expect("curl -s http://localhost:8080/metrics", "raft_term_current")
    expect("""curl -s -X POST http://localhost:8080/admin/nodes -d '{"id": "node4", "address": "localhost:8084"}'""", '"accepted"')


def bootstrap_and_join():
    start_as_suggested("ringraft node --bootstrap")
    expect("ringraft wait --healthy --endpoints 127.0.0.1:7100", "(?m)^healthy")
    stop()
    commands = [f"ringraft node --port=5005{n} --raft_port=1200{n} --node_id=node{n} --raft_dir='raft {n}'" for n in NODES]
    start(f"{commands[0]} --bootstrap=true")
    [start_as_suggested(f"{command} --join_addr=localhost:50051") for command in commands[1:]]
    grpc_stores_a_key(50052, 50053)
    expect("ringraft wait --healthy --node 1 --endpoints 127.0.0.1:12003", "may be stopped")
    running[0].kill()
    grpc_stores_a_key(50053, 50052)


subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
top = Path.cwd()
for quick_start in (variables, flags, cluster_json, raft_yaml, bootstrap_and_join):
    (top / quick_start.__name__).mkdir()
    os.chdir(top / quick_start.__name__)
    try:
        quick_start()
    finally:
        stop()
