"""Runs the examples of the manual as they stand, but on six groups and on free ports: manual.py BINARY DIRECTORY

Every command of a shell block must succeed, and so must every request of curl and redis-cli.
In a console block, every command must also print what follows it, apart from numbers, roles and lines left out as `...`.
A Python block, and each program in tools/recipes, must print what the comments behind its calls of `print` say.
The Python block of benchmarking.md must find the figures of a report in its interval log.
The pages for operators are the job of life.py.
"""

import contextlib
import json
import math
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

CHECKOUT = Path(__file__).resolve().parents[2]
BINARY, DIRECTORY = (Path(argument).resolve() for argument in sys.argv[1:])
PAGES = ["README.md", *(f"tools/docs/{page}.md" for page in ("tutorial", "guide", "http", "redis", "recipes"))]
RECIPES = CHECKOUT / "tools/recipes"
TIMEOUT_S = 300

# These replace the programs of the examples, also in the commands that `ringraft lock` runs.
PROGRAMS = {
    "ringraft": f"""case "$1 $2" in
        'cluster start') exec {BINARY} "$@" --groups 6 -- --segment-bytes 32MiB --segment-pool 1 ;;
        watch*) timeout 1 {BINARY} "$@" || [ $? = 124 ] ;;
        *) exec {BINARY} "$@" ;;
    esac""",
    "curl": f'exec {shutil.which("curl")} --silent --show-error --fail-with-body --noproxy localhost "$@"',
    "python3": f'exec {sys.executable} "$@"',
    "redis-cli": f'exec {shutil.which("redis-cli")} -e "$@"',
}

# What each recipe of a lock must do beyond its example. `write` is conditional on the token.
LOCK_TEST = """
import concurrent.futures, time

def work(number):
    with held(f"worker-{number}") as (token, write, is_held):
        inside.append(number)
        time.sleep(2 * TTL if number == 0 else 0.02)
        assert is_held() and write() and inside == [number], "it is renewed, and has one holder"
        tokens.append(token)
        inside.clear()

TTL, inside, tokens = 2.0, [], []
with concurrent.futures.ThreadPoolExecutor(8) as pool:
    list(pool.map(work, range(8)))
assert tokens == sorted(set(tokens)), tokens

with held("old") as (old_token, old_write, old_is_held):
    take_away()
    with held("new") as (token, write, is_held):
        assert token > old_token and not old_write() and write()
        while old_is_held():
            time.sleep(0.05)
"""
CLUSTER_LOCK = """
import contextlib
from cluster import execute
from lock import lock

@contextlib.contextmanager
def held(value):
    with lock("test", value, TTL) as (check, is_held):
        yield check["test:token{test}"], lambda: execute(check, ["SET", "{test}x", 1]), is_held

def take_away():
    execute({}, ["DEL", "test"])
"""
REDIS_LOCK = """
import contextlib
from with_redis import client, lock

@contextlib.contextmanager
def held(value):
    with lock("test", value, TTL) as (token, run, is_held):
        yield token, lambda: run("SET", "{test}x", 1), is_held

def take_away():
    client.flushall()
"""


def free_ports():
    """The first of 200 free ports, below those that the kernel hands out."""
    for first in range(21_000, 30_000, 200):
        with contextlib.suppress(OSError), contextlib.ExitStack() as sockets:
            for port in range(first, first + 200):
                sockets.enter_context(socket.create_server(("127.0.0.1", port)))
            return first
    sys.exit("no ports are free")


def with_ports(text, first):
    """Replaces the ports of the examples by those from `first` on."""
    text = re.sub(r"\b700([0-2])\b", lambda port: str(first + int(port[1])), text)
    return re.sub(r"\b808(\d)\b", lambda port: str(first + 190 + int(port[1])), text)


def blocks(page):
    """(language, text) of each example. Those that build the project have steps of their own."""
    first = free_ports()
    text = with_ports((CHECKOUT / page).read_text().replace(" --groups 6", ""), first)
    found = re.findall(r"^```(sh|python|console)\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)
    return [(language, text) for language, text in found if "cargo " not in text], first


def run(directory, *command):
    # Python must cache no bytecode: it would miss a change of cluster.py that keeps the size and the second.
    environment = {**os.environ, "PATH": f"{DIRECTORY / 'bin'}:{os.environ['PATH']}", "no_proxy": "localhost",
                   "PYTHONDONTWRITEBYTECODE": "1"}
    ended = subprocess.run(command, cwd=directory, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                           timeout=TIMEOUT_S)
    assert ended.returncode == 0, f"{command[-1]}\nexit code {ended.returncode}\n{ended.stdout}\n{ended.stderr}"
    return ended.stdout


def run_python(directory, text):
    printed = run(directory, sys.executable, "-c", text).splitlines()
    assert printed == re.findall(r"print\(.*\) +# (.*)", text), f"{text}\nprinted {printed}"


def check_output(command, shown, printed):
    def plain(text):
        text = re.sub(r"\b[0-9a-f]{16}\b|\d[\d,]*", "0", text.replace("follower", "leader"))
        return "".join(" ".join(line.split()) + "\n" for line in text.splitlines())

    pattern = re.escape(plain(shown)).replace(re.escape("...\n"), r"(.*\n)*")
    assert re.fullmatch(pattern, plain(printed)), f"{command}\nprinted:\n{printed}\nbut the page shows:\n{shown}"


def run_session(directory, text):
    """A watch runs beside the later commands, as in a second terminal. `kill` gets the pid of the leader."""
    watches = []
    for command, shown in re.findall(r"^\$ (.*)\n((?:[^$].*\n)*)", text, re.MULTILINE):
        if command.startswith("ringraft watch"):
            watch = subprocess.Popen([BINARY, *command.split()[1:]], cwd=directory, stdout=subprocess.PIPE, text=True)
            listed = "".join(watch.stdout.readline() for _ in range(shown.splitlines().index("complete") + 1))
            watches.append((command, shown, watch, listed))
            continue
        if command.startswith("kill"):
            leader = json.loads(run(directory, BINARY, "cluster", "leader", "--dir", "cluster", "--json"))[0]["node"]
            nodes = json.loads((directory / "cluster/cluster.json").read_text())["nodes"]
            command = f"kill -9 {nodes[leader - 1]['pid']}"
        check_output(command, shown, run(directory, "bash", "-c", command.replace("ringraft", str(BINARY), 1)))
    for command, shown, watch, listed in watches:
        check_output(command, shown, listed + watch.communicate(timeout=TIMEOUT_S)[0])


def run_recipes(directory, port):
    """Runs a copy of each recipe over each protocol. The copies stay, for the examples of the page."""
    files = {path.name: with_ports(path.read_text(), port) for path in sorted(RECIPES.glob("*.py"))}
    for name, text in files.items():
        (directory / name).write_text(text)
    proto = CHECKOUT / "engine/gateway/proto"
    run(directory, sys.executable, "-m", "grpc_tools.protoc", f"-I{proto}", "--python_out=.", "--grpc_python_out=.", "kv/v1/kv.proto")
    run_python(directory, files.pop("with_redis.py"))
    run_python(directory, REDIS_LOCK + LOCK_TEST)
    over_http = files.pop("cluster.py")
    over_grpc = over_http.replace("from over_http import", "from over_grpc import")
    assert over_grpc != over_http, "cluster.py does not import from over_http"
    programs = [text for name, text in files.items() if not name.startswith("over_")]
    for cluster in (over_grpc, over_http):
        (directory / "cluster.py").write_text(cluster)
        for text in [*programs, CLUSTER_LOCK + LOCK_TEST]:
            run_python(directory, text)


def run_page(page, directory):
    examples, port = blocks(page)
    for number, (language, text) in enumerate(examples):
        if page.endswith("/recipes.md") and number == 1:  # the first example has started the cluster
            run_recipes(directory, port)
        if language == "sh" and "--tls" not in text:
            run(directory, "bash", "-euo", "pipefail", "-c", text)
        elif language == "python" and "ssl=True" not in text:
            # The fragments of a page share its client.
            client = f'from redis.cluster import RedisCluster\nclient = RedisCluster("127.0.0.1", {port})\n'
            run_python(directory, client + text)
    run_session(directory, "".join(text for language, text in examples if language == "console"))
    assert examples, f"{page} has no examples"
    print(f"{page}: {len(examples)} examples")


def read_interval_log(directory):
    """Runs the example for Python's HdrHistogram with each kind of tag."""
    (example,) = (text for language, text in blocks("tools/docs/benchmarking.md")[0] if language == "python")

    # With 100 operations, the p99 does not depend on how a library rounds its rank.
    load = "--nodes 1 --rate 100 --operations 100 --warmup 0s --timeout 1m --output results --json"
    report = json.loads(run(directory, BINARY, "bench", *load.split(), "--", "--segment-bytes=32MiB", "--segment-pool=1"))

    of_tag = {None: report["latency_us"], "put": report["put"]["latency_us"], "put-service": report["put"]["service_us"]}
    for tag, figures in of_tag.items():
        printed = run(directory, sys.executable, "-c", example.replace("TAG = None", f"TAG = {tag!r}"))
        count, p99_ms = re.fullmatch(r"(\d+) operations, p99 ([\d.]+) ms\n", printed).groups()
        assert int(count) == figures["samples"], f"{tag}: {printed}, but the report has {figures}"
        assert math.isclose(float(p99_ms), figures["p99"] / 1000, rel_tol=0.002, abs_tol=0.01), f"{tag}: {printed} {figures}"
    print(f"tools/docs/benchmarking.md: the interval log, with {len(of_tag)} tags")


def main():
    (DIRECTORY / "bin").mkdir()
    for name, text in PROGRAMS.items():
        assert name in ("ringraft", "python3") or shutil.which(name), f"{name} is missing: `.ci/run packages` installs it"
        (DIRECTORY / "bin" / name).write_text(f"#!/bin/sh\n{text}\n")
        (DIRECTORY / "bin" / name).chmod(0o755)
    with tempfile.TemporaryDirectory(dir=DIRECTORY) as name:
        read_interval_log(name)
    for page in PAGES:
        directory = DIRECTORY / Path(page).stem
        directory.mkdir()
        try:
            run_page(page, directory)
        finally:
            for cluster in directory.glob("*/cluster.json"):
                subprocess.run([BINARY, "cluster", "stop", "--dir", cluster.parent], stdout=subprocess.DEVNULL, check=True)
            shutil.rmtree(directory)


main()
