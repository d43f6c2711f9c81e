"""Third-party Redis clients against a local cluster: `redis_client.py BINARY FOLDER [--secure]`.

It reads the addresses from FOLDER/cluster.json. Without --secure it also kills the leaders, one after the other, while
clients write, and starts them again with BINARY. Exit code 0: every answer was right, and every acknowledged write is there.
tools/tests/redis_client.sh calls it.
"""

import json
import os
import pathlib
import random
import signal
import subprocess
import sys
import threading
import time

import redis
from redis.backoff import NoBackoff
from redis.cluster import RedisCluster
from redis.retry import Retry

WRITERS = 4
KILLS = 3


def nodes(folder):
    return json.loads((folder / "cluster.json").read_text())["nodes"]


def connect(folder, **options):
    host, port = nodes(folder)[0]["addresses"][0].rsplit(":", 1)
    return RedisCluster(host=host, port=int(port), socket_timeout=10, **options)


def check_commands(client):
    """Checks the reply to each command."""
    expected = [
        (("SET", "{t}a", "1"), True),
        (("GET", "{t}a"), b"1"),
        (("SET", "{t}a", "2", "NX"), None),
        (("SET", "{t}a", "2", "IFEQ", "1"), True),
        (("SET", "{t}a", "3", "IFEQ", "1"), None),
        (("SETNX", "{t}b", "b"), 1),
        (("SETNX", "{t}b", "c"), 0),
        (("MGET", "{t}a", "{t}b", "{t}c"), [b"2", b"b", None]),
        (("MSETNX", "{t}b", "x", "{t}c", "x"), 0),
        (("MSET", "{t}c", "\x00\r\n", "{t}d", ""), True),
        (("GET", "{t}c"), b"\x00\r\n"),
        (("EXISTS", "{t}a", "{t}a", "{t}x"), 2),
        (("STRLEN", "{t}c"), 3),
        (("GETSET", "{t}a", "4"), b"2"),
        (("GETDEL", "{t}a"), b"4"),
        (("DEL", "{t}a", "{t}b", "{t}c", "{t}d"), 3),
        (("TTL", "{t}a"), -2),
        (("SET", "{t}a", "1", "EX", "100"), True),
        (("TTL", "{t}a"), 100),
        (("INCR", "{t}a"), 2),
        (("INCRBYFLOAT", "{t}a", "0.5"), 2.5),
        (("PERSIST", "{t}a"), True),
        (("RENAME", "{t}a", "{t}b"), True),
        (("DELIFEQ", "{t}b", "2.5"), 1),
    ]
    for command, answer in expected:
        told = client.execute_command(*command)
        assert told == answer, (command, told, answer)
    lock = client.lock("{t}lock", timeout=0.2)
    assert lock.acquire(blocking=False) and not client.lock("{t}lock").acquire(blocking=False)
    assert client.lock("{t}lock", timeout=0.2).acquire(blocking_timeout=5), "a lock whose holder forgot it is free again"


def check_scans(client):
    """A scan finds each key once it is there, and FLUSHALL removes all of them."""
    keys = {f"scanned:{number}".encode() for number in range(500)}
    for key in keys:
        client.set(key, "")
    assert set(client.scan_iter(match="scanned:*", count=50)) == keys
    masters = client.get_primaries()  # redis-py asks one node only unless it is told whom to ask
    assert {key for node in masters for key in client.keys("scanned:*", target_nodes=node)} == keys
    client.flushall(target_nodes=RedisCluster.PRIMARIES)
    assert sum(client.dbsize(target_nodes=node) for node in masters) == 0


def check_transactions(client):
    """A transaction must retry if a watched key has changed."""
    client.set("{t}stock", 10)

    def buy(pipeline):
        left = int(pipeline.get("{t}stock"))
        if tries.append(left) is None and len(tries) == 1:
            client.set("{t}stock", 8)
        pipeline.multi()
        pipeline.set("{t}stock", left - 1)
        pipeline.incr("{t}sold")

    tries = []
    done = client.transaction(buy, "{t}stock")
    assert (done, tries) == ([b"OK", 1], [10, 8]), (done, tries)
    assert client.mget("{t}stock", "{t}sold") == [b"7", b"1"]


def check_pipelines(client):
    """Pipelined commands are answered in order, and reads see the writes before them."""
    for _ in range(20):
        pipeline, expected, state = client.pipeline(), [], {}
        for _ in range(200):
            key, value = f"p{random.randrange(20)}", str(random.random())
            if random.random() < 0.5:
                pipeline.set(key, value)
                state[key] = value.encode()
                expected.append(True)
            elif key in state:
                pipeline.get(key)
                expected.append(state[key])
        assert pipeline.execute() == expected


class Counter(threading.Thread):
    """Increments without automatic retries: an unanswered increment may or may not have taken effect."""

    def __init__(self, folder):
        super().__init__()
        self.folder, self.counted, self.unknown, self.refused, self.ends = folder, 0, 0, 0, False

    def connect(self):
        while not self.ends:
            try:
                return connect(self.folder, retry=Retry(NoBackoff(), 0))
            except (redis.RedisError, redis.exceptions.RedisClusterException, OSError):
                time.sleep(0.05)

    def run(self):
        client = self.connect()
        while not self.ends:
            try:
                client.incr("counter")
                self.counted += 1
            except redis.exceptions.TryAgainError:
                self.refused += 1
            except (redis.RedisError, redis.exceptions.RedisClusterException, OSError):
                self.unknown += 1
                client = self.connect()

    def check(self, client):
        value = int(client.get("counter"))
        assert self.counted <= value <= self.counted + self.unknown, (value, self.counted, self.unknown)
        print(f"{self.counted} increments were answered, {self.unknown} were not, and the counter is at {value}")


class Writer(threading.Thread):
    """Sets one key after the other, and records which were acknowledged."""

    def __init__(self, folder, name):
        super().__init__()
        self.client, self.prefix = connect(folder), f"writer{name}-"
        self.acknowledged, self.errors, self.ends = [], 0, False

    def run(self):
        number = 0
        while not self.ends:
            number += 1
            try:
                if self.client.set(f"{self.prefix}{number}", number):
                    self.acknowledged.append(number)
            except (redis.RedisError, OSError):
                self.errors += 1
                time.sleep(0.05)

    def lost(self, client):
        values = ((number, client.get(f"{self.prefix}{number}")) for number in self.acknowledged)
        return [number for number, value in values if value != str(number).encode()]


def check_losses(binary, folder):
    """Leaders die under load, and nothing acknowledged is lost."""
    writers = [Writer(folder, name) for name in range(WRITERS)]
    counter = Counter(folder)
    for writer in [*writers, counter]:
        writer.start()
    for _ in range(KILLS):
        time.sleep(1)
        told = subprocess.run([binary, "cluster", "leader", "--dir", folder, "--json"], capture_output=True, check=True)
        leader = json.loads(told.stdout)[0]["node"]
        before = sum(len(writer.acknowledged) for writer in writers)
        os.kill(next(node["pid"] for node in nodes(folder) if node["id"] == leader), signal.SIGKILL)
        patience = time.monotonic() + 60
        while sum(len(writer.acknowledged) for writer in writers) < before + 100:
            assert time.monotonic() < patience, "the clients do not find the next leader"
            time.sleep(0.05)
        subprocess.run([binary, "cluster", "start", "--dir", folder], capture_output=True, check=True)
    for writer in [*writers, counter]:
        writer.ends = True
        writer.join()
    client = connect(folder)
    counter.check(client)
    lost = {writer.prefix: writer.lost(client) for writer in writers}
    assert not any(lost.values()), f"acknowledged writes are lost: {lost}"
    count, errors = (sum(getattr(writer, name) for writer in writers) for name in ("count", "errors"))
    print(f"{count} writes were acknowledged while {KILLS} leaders died, {errors} failed, none was lost")


def main():
    binary, folder = sys.argv[1], pathlib.Path(sys.argv[2])
    if "--secure" in sys.argv:
        token = json.loads((folder / "shop" / "shop.json").read_text())["token"]
        tls = {"ssl": True, "ssl_ca_certs": str(folder / "shop" / "authority.pem"), "ssl_check_hostname": False}
        client = connect(folder, username="shop", password=token, **tls)
        assert client.set("shop/a", "1") and client.get("shop/a") == b"1"
        try:
            raise SystemExit(f"a user of few rights read another key: {client.get('other')}")
        except redis.ResponseError as error:
            assert "may not" in str(error), error
        try:
            connect(folder, username="shop", password="guess", **tls)
            raise SystemExit("a wrong password was taken")
        except redis.exceptions.RedisClusterException as error:
            assert "no whole token" in str(error), error
        return print("a user of few rights may do what he may, and no more")
    for protocol in (2, 3):
        client = connect(folder, protocol=protocol)
        check_commands(client)
        check_pipelines(client)
        check_scans(client)
        check_transactions(client)
    check_losses(binary, folder)


Writer.count = property(lambda writer: len(writer.acknowledged))

if __name__ == "__main__":
    main()
