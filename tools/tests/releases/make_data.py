#!/usr/bin/env python3
"""Lets a released binary write the data that tools/tests/processes/released_data.rs opens.

    tools/tests/releases/make_data.py BINARY DIRECTORY

It writes these archives into DIRECTORY, unless they are there. Each is the directory of a local cluster, with `reported.json`:
what the release itself said about its data.

    stopped.tar.gz     stopped in order; it has a backup
    killed.tar.gz      killed; it has a recovery report and plan
    corrected.tar.gz   its clocks were decades ahead, and were corrected. This needs Debian's package libfaketime
    repaired.tar.gz    one node has repaired a damaged log, and another one is about to
    full.tar.gz        it refuses writes, because its memory budget is used up
    operated.tar.gz    it has zones, a drained node, a held lock, a backup, and a directory of `cluster prepare`
    halfway.tar.gz     one of its nodes has changed from two shards to one
    moved.tar.gz       one node ran without a leader, and has moved entries to the end of its log
    queued.tar.gz      it has a held lock with two waiters, and a backup
    limited.tar.gz     it has large collections, and its log has Redis transactions that a limit cut short
    whole.tar.gz       its snapshots and its log have transactions that a limit refused whole, and scripts on large collections
    mixed.tar.gz       its log has commands by the rules of peer protocol 9, from while a node was down, and then by the later ones
    even.tar.gz        its groups have moved from the ring to `placement = "even"`, so no node has all of them
    raised.tar.gz      it was founded with three replicas of each group, and has five
    lowered.tar.gz     it is on its way from five replicas to three, so its topology has format 3. One node is behind
    unsure.tar.gz      its `protocol.json` allows for an old node, because one node has been down since an upgrade

`main` names the peer protocols of the releases that write each. No key in them ends before the year 2100. Certificates are
left out, and the test makes its own.
"""

import binascii
import json
import os
import re
import signal
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any, BinaryIO, TypeVar

T = TypeVar("T")
YEAR_2200_MS = "7258118400000"
HELLO, REQUEST = 1, 4


def eventually(what: str, ask: Callable[[], T | None]) -> T:
    deadline = time.monotonic() + 60
    while (answer := ask()) is None:
        if time.monotonic() > deadline:
            sys.exit(f"gave up on {what}")
        time.sleep(0.1)
    return answer


def kill_at_once(pids: list[int]) -> None:
    """Pauses all nodes first, so that none sees another one die and adds to its log."""
    for number in [signal.SIGSTOP, signal.SIGKILL]:
        for pid in pids:
            os.kill(pid, number)


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def frame(kind: int, head: bytes) -> bytes:
    header = struct.pack("<HBBIIII", 0x5252, 1, kind, len(head), 0, 0, crc32c(head))
    return header + struct.pack("<I", crc32c(header)) + head


def read_head(stream: BinaryIO) -> bytes:
    return stream.read(struct.unpack_from("<I", stream.read(24), 4)[0])


def request(operations: list[list[bytes]], client: int = 0, sequence: int = 0) -> bytes:
    """The frame of a request (net/PROTOCOL.md). An operation is its tag with its fixed fields, and its byte strings."""
    head = b"".join(text for _, *texts in operations for text in texts)
    first, text_at = len(head), 0
    for fixed, *texts in operations:
        end = len(head) + 26
        head += fixed
        for text in texts:
            head += struct.pack("<iI", text_at - len(head), len(text))
            text_at += len(text)
        head = head.ljust(end, b"\0")
    head += struct.pack("<QQQB", client, sequence, min(sequence, 1), 0)
    return frame(REQUEST, head + struct.pack("<iI", first - len(head), len(operations)))


def resp(words: list[str]) -> bytes:
    return (f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)).encode()


def multi(*lines: str) -> list[list[str]]:
    return [["MULTI"], *(line.split() for line in lines), ["EXEC"]]


def commands(*lines: str) -> list[list[bytes]]:
    return [[b"\x07\0\0\0\0\0", resp(line.split())] for line in lines]


class Cluster:
    """A local cluster of the release, in the working directory."""

    def __init__(self, binary: Path) -> None:
        self.binary = binary
        self.environment = dict(os.environ)
        # Redis commands, users, backups and recovery came with the same release.
        self.is_first_release = "\n  backup " not in self.run("--help")
        self.is_secure = not self.is_first_release
        self.groups = 3
        self.reported: dict[str, Any] = {"exchanges": []}

    def run(self, *words: str, given: str = "") -> str:
        done = subprocess.run(
            [self.binary, *words], input=given, stdout=subprocess.PIPE, text=True, check=True, timeout=180, env=self.environment
        )
        return done.stdout

    def ask(self, line: str, given: str = "") -> str:
        return self.run(*line.split(), "--dir", ".", given=given)

    def nodes(self) -> Any:
        return json.loads(Path("cluster.json").read_text())["nodes"]

    def group_of(self, key: str) -> int:
        return binascii.crc_hqx(key.encode(), 0) % 16384 * self.groups // 16384

    def stored(self, node: int, name: str) -> Any:
        """The contents of a JSON file in a node's data directory."""
        return json.loads(Path(f"node-{node}/data/{name}").read_text())

    def at_leader(self, sent: bytes, read: Callable[[BinaryIO], bytes | None]) -> bytes:
        """Sends bytes to one shard after the other, until `read` accepts the answer."""

        def one_round() -> bytes | None:
            for host, port in (address.split(":") for node in self.nodes() for address in node["addresses"]):
                try:
                    link = socket.create_connection((host, int(port)), timeout=10)
                except ConnectionRefusedError:
                    continue  # the node is down
                if self.is_secure:
                    tls = ssl.create_default_context(cafile="tls/authority.pem")
                    tls.load_cert_chain("tls/admin.pem", "tls/admin.key")
                    link = tls.wrap_socket(link, server_hostname="localhost")
                with link, link.makefile("rb") as stream:
                    link.sendall(sent)
                    if (answer := read(stream)) is not None:
                        return answer
            return None

        return eventually(repr(sent), one_round)

    def native(self, sent: bytes) -> bytes:
        def read(stream: BinaryIO) -> bytes | None:
            _welcome, reply = read_head(stream), read_head(stream)
            return reply if reply[-31] == 0 else None  # the tag of the outcome: Done

        return self.at_leader(frame(HELLO, struct.pack("<16sHBQHQHQ", b"", 3, 1, 0, 0, 0, 0xFFFF, 0)) + sent, read)

    def redis(self, *lines: list[str]) -> bytes:
        def read(stream: BinaryIO) -> bytes | None:
            answer = b"".join(iter(lambda: stream.readline() or b"+PONG\r\n", b"+PONG\r\n"))
            return None if answer.startswith(b"-") or b"\n-" in answer else answer

        return self.at_leader(b"".join(map(resp, [*lines, ["PING"]])), read)

    def failing(self, error: bytes, *lines: list[str], is_whole: bool = False) -> None:
        """Sends Redis commands, some of which must fail with this error. With `is_whole`, their transaction must abort."""

        def read(stream: BinaryIO) -> bytes | None:
            answer = b"".join(iter(lambda: stream.readline() or b"+PONG\r\n", b"+PONG\r\n"))
            return None if b"-MOVED" in answer else answer

        answer = self.at_leader(b"".join(map(resp, [*lines, ["PING"]])), read)
        if error not in answer or (b"-EXECABORT" in answer) != is_whole:
            sys.exit(f"expected a reply with {error!r}, but it ends with {answer[-300:]!r}")

    def note(self, what: str, sent: bytes, is_write: bool) -> None:
        """Records a request with its reply. The test sends it again."""
        exchange = {"what": what, "request_hex": sent.hex(), "reply_hex": self.native(sent).hex(), "is_write": is_write}
        self.reported["exchanges"].append(exchange)

    def in_session(self, what: str, operations: list[list[bytes]], key: str) -> None:
        opened = self.native(request([[struct.pack("<BI", 4, self.group_of(key))]]))
        self.note(what, request(operations, struct.unpack_from("<Q", opened, 1)[0], 1), True)

    def write(self, part: str) -> None:
        """Writes some of everything. `part` is in each key."""
        self.ask("put-batch", "".join(f"{part}/{n}\tvalue {n}{'.' * n}\nboth/{n}\t{part}\n" for n in range(40)))
        self.ask(f"delete snapshot/{len(part)}")
        self.ask(f"put shop/{part} sold")
        odd = [(b"bytes\0\xff\n", bytes(range(256))), (b"empty", b""), (b"k" * 4000, b"large " * 12000)]
        for key, value in odd:
            self.native(request([[b"\0", part.encode() + key, value]]))
        self.in_session(f"a put in the {part}", [[b"\0", f"{part}-once".encode(), b"1"]], f"{part}-once")
        if self.is_first_release:
            return
        tag = f"{{{part}}}"
        for line in [
            f"HSET {tag}hash a 1 b 2 c 3", f"HDEL {tag}hash b", f"RPUSH {tag}list a b c", f"LPOP {tag}list",
            f"SADD {tag}set x y z", f"ZADD {tag}sorted 1.5 a -2 b inf c", f"INCRBYFLOAT {tag}float 0.1",
            f"SET {tag}lasts v PXAT {YEAR_2200_MS}", f"PEXPIREAT {tag}hash {YEAR_2200_MS}", f"SET {tag}ended v PX 1",
        ]:  # fmt: skip
            self.redis(line.split())
        ranged = [f"SET {tag}k c", f"GETRANGE {tag}k -1 -3", f"INCR {tag}count"]
        self.redis(*multi(*ranged))
        self.in_session(f"{ranged} in the {part}", commands(*ranged), part)
        script = (
            "redis.call('SET', KEYS[1], 'c') local piece = redis.call('GETRANGE', KEYS[1], -1, -3) "
            "redis.call('SET', KEYS[2], '<' .. piece .. '>') return piece"
        )
        self.redis(["EVAL", script, "2", f"{tag}k", f"{tag}scripted"])
        if self.is_secure:
            self.ask(f"access role {part} --read shop/ --read {part}/ --write {part}/")
            self.ask(f"access user {part} --role {part}")

    def write_large_collections(self) -> list[str]:
        """Writes a hash, a sorted set and a set, and returns the names of their members. Also writes a list that is full."""
        names = [f"member-{number:012}" for number in range(10_000)]
        for some in (names[at : at + 2_000] for at in range(0, len(names), 2_000)):
            self.redis(["HSET", "{a}hash", *(word for name in some for word in (name, "0"))])
            self.redis(["ZADD", "{b}sorted", *(word for name in some for word in (name[-1], name))])
            self.redis(["SADD", "{c}set", *some])
        self.redis(["RPUSH", "{a}list", *["d" * 10_000] * 104])
        return names

    def read(self, part: str) -> None:
        for line in [
            "HGETALL {}hash", "LRANGE {}list 0 -1", "SMISMEMBER {}set x y z w", "ZRANGE {}sorted 0 -1 WITHSCORES",
            "PEXPIRETIME {}lasts", "PEXPIRETIME {}hash", "PEXPIRETIME {}list", "EXISTS {}ended",
        ]:  # fmt: skip
            line = line.format(f"{{{part}}}")
            self.note(line, request(commands(line)), False)

    def hashes(self) -> dict[int, str] | None:
        """The state hash of each group, once all its replicas have applied their whole log."""
        replicas = [group for shard in self.shards() for group in shard["groups"]]
        states = {(each["group"], each["last_index"], each["state_hash"]) for each in replicas}
        is_settled = len(states) == self.groups and all(each["last_applied"] == each["last_index"] for each in replicas)
        return {group: state for group, _, state in sorted(states)} if is_settled else None

    def settle(self) -> dict[int, str]:
        time.sleep(3)  # replicas move, and expired keys leave
        return eventually("equal replicas", self.hashes)

    def start(self, shards: int, *settings: str, nodes: int = 3) -> None:
        shape = ["--nodes", str(nodes), "--groups", str(self.groups), "--shards", str(shards)]
        shape += ["--secure"] if self.is_secure else []
        self.run("cluster", "start", "--dir", ".", *shape, "--", "--segment-bytes=32MiB", "--segment-pool=1", *settings)
        if self.is_secure:
            self.ask("access user admin --role admin")
            self.ask("access on")

    def fill(self) -> None:
        """Leaves one part of the data in snapshots and one in the log, each with a change of members."""
        self.write("snapshot")
        self.ask("cluster add")
        self.settle()
        self.ask("snapshot --all")
        self.write("log")
        self.ask("cluster remove 1")

    def report(self) -> None:
        with_lock_keys = "--lock-keys" if "--lock-keys" in self.run("list", "--help") else ""
        self.reported["list"] = json.loads(self.ask(f"list --limit 0 --json {with_lock_keys}"))["keys"]
        if not self.is_first_release:
            self.read("snapshot")
            self.read("log")
        if self.is_secure:
            self.reported["access"] = json.loads(self.ask("access show --json"))
        self.reported["hashes"] = self.settle()

    def shards(self) -> Any:
        """The status of each running shard. The command may exit with 1 while a node is down."""
        done = subprocess.run([self.binary, "status", "--json", "--dir", "."], stdout=subprocess.PIPE, timeout=180)
        return json.loads(done.stdout)["shards"]

    def voters(self) -> dict[int, list[int]]:
        """The voters of each group, as its leader reports them."""

        def of_all_groups() -> dict[int, list[int]] | None:
            replicas = [group for shard in self.shards() for group in shard["groups"]]
            voters = {each["group"]: sorted(each["voters"]) for each in replicas if each["role"] == "leader"}
            return voters if len(voters) == self.groups else None

        return eventually("a leader of each group", of_all_groups)

    def lock_keys(self) -> list[str]:
        """The lease and the queue of the lock `held`. Locks have had them since peer protocol 9."""
        return self.ask("list --keys-only --prefix held:token{held}:").split()

    def keep_lock(self) -> None:
        """Extends the lock `held` to the year 2200, with its lease and its queue."""
        self.redis(*(["PEXPIREAT", key, YEAR_2200_MS] for key in ["held", *self.lock_keys()]))

    def flush_all(self) -> None:
        """Writes keys, and puts a `FLUSHALL` into the log of each group."""
        self.ask("put-batch", "".join(f"flushed/{n}\tvalue\n" for n in range(20)))
        for group in range(self.groups):
            self.native(request([[struct.pack("<BBI", 7, 1, group), resp(["FLUSHKEYS"])]]))

    def stop(self) -> None:
        if not self.is_first_release:
            self.ask("backup --to backup")
            self.redis("SET ends-while-stopped v PX 5000".split())
            del self.reported["hashes"][self.group_of("ends-while-stopped")]  # its end is a new entry
        self.ask("cluster stop")
        time.sleep(5)

    def command_lines(self) -> list[list[str]]:
        """For each running node, the words that start it again."""
        return [Path(f"/proc/{node['pid']}/cmdline").read_text().replace("--init\0", "").split("\0")[:-1] for node in self.nodes()]

    def kill_nodes(self) -> None:
        kill_at_once([node["pid"] for node in self.nodes()])
        self.ask("cluster stop")  # waits until they are gone

    def kill(self) -> None:
        self.kill_nodes()
        if not self.is_first_release:
            self.run("recover", "inspect", "node-2/data", "--to", "report")
            self.run("recover", "plan", "report", "--lost", "3,4", "--addresses-reused", "--to", "plan")

    def check_hashes(self) -> None:
        """Lets the release replay its own logs. A node that leads after the report, as during the stop, may have added an entry."""
        for node in (node["id"] for node in self.nodes()):
            if node in (self.reported.get("given_up"), self.reported.get("behind")):
                continue

            self.run("recover", "inspect", f"node-{node}/data", "--to", f"{node}.replayed")
            replicas = json.loads(Path(f"{node}.replayed").read_text())["replicas"]
            replayed = {replica["group"]: replica["state_hash"] for replica in replicas}

            # Without a report of the voters, every node has every group.
            for group, state in self.reported["hashes"].items():
                is_held = "voters" not in self.reported or node in self.reported["voters"][group]
                if is_held and replayed[group] != state:
                    sys.exit(f"the state of node {node} has changed since the report: run this again")

    def pack(self, archive: Path) -> None:
        if not self.is_first_release:
            self.check_hashes()
        described = json.loads(Path("cluster.json").read_text())
        for node in described["nodes"]:
            node["pid"] = None
        Path("cluster.json").write_text(json.dumps(described, indent=2))
        Path("reported.json").write_text(json.dumps(self.reported))
        for segment in Path().glob("node-*/data/wal/*/*.segment"):
            subprocess.run(["fallocate", "--dig-holes", segment], check=True)
        names = [name for name in ["cluster.json", "reported.json", "backup", "report", "plan", "prepared"] if Path(name).exists()]
        names += [f"node-{node['id']}/data" for node in described["nodes"]]
        plain = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--mtime=2026-01-01Z"]
        subprocess.run(["tar", "-czf", archive, "--sparse", "--exclude=*.pem", "--exclude=*.key", *plain, *names], check=True)


def stopped(cluster: Cluster) -> None:
    cluster.start(2)
    cluster.fill()
    cluster.report()
    cluster.stop()


def killed(cluster: Cluster) -> None:
    cluster.start(1)
    cluster.fill()
    cluster.report()
    cluster.kill()


def corrected(cluster: Cluster) -> None:
    """The time of the logs stays ahead for as long as anybody runs the test."""
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None) or sys.exit("install libfaketime")
    cluster.is_secure = False  # no certificate is valid at both times
    cluster.environment |= {"LD_PRELOAD": str(library), "FAKETIME": "+100y", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
    cluster.start(1)
    for part in ["snapshot", "log"]:  # a group records its offset only with its next command
        cluster.redis(f"SET {{{part}}}while-ahead v PX 1".split())
    cluster.ask("cluster stop")
    cluster.environment = dict(os.environ)
    cluster.ask("cluster start")
    cluster.fill()
    cluster.report()
    if not any(shard["room"]["log_time_ahead_ms"] > 0 for shard in cluster.shards()):
        sys.exit("no log is ahead of the clocks")
    # An absolute time depends on how far the log is ahead, and that changes with each start.
    cluster.reported["exchanges"] = [each for each in cluster.reported["exchanges"] if "PEXPIRETIME" not in each["what"]]
    cluster.ask("cluster stop")


def repaired(cluster: Cluster) -> None:
    cluster.start(1)
    cluster.write("snapshot")
    cluster.ask("snapshot --all")
    cluster.ask("cluster stop")
    for file in [*Path().glob("node-2/data/wal/*/*.segment"), *Path().glob("node-2/data/wal/*/*.snapshot")]:
        with file.open("r+b") as damaged:
            damaged.write(b"damage" * 1000)
    cluster.run("repair", "node-2/data")
    cluster.ask("cluster start")
    cluster.ask("wait --healthy --timeout-ms 120000")
    if not any(shard["counters"]["repairs"] for shard in cluster.shards()):
        sys.exit("no node was repaired")
    cluster.write("log")
    cluster.report()
    cluster.kill_nodes()  # in an orderly stop, a node may still become leader and add an entry
    cluster.run("repair", "node-3/data", "--shard", "0")
    cluster.reported["given_up"] = 3


def full(cluster: Cluster) -> None:
    """It has no snapshot, so a start replays the `FLUSHALL` too."""
    cluster.start(1, "--memory-bytes-max=64MiB")
    cluster.flush_all()
    cluster.write("snapshot")
    cluster.write("log")
    for number in range(1000):
        try:
            cluster.ask("put-batch", f"full/{number}\t{'.' * 200_000}\n")
        except subprocess.CalledProcessError:
            break
    if not any(shard["counters"]["out_of_memory"] for shard in cluster.shards()):
        sys.exit("no write was refused for want of memory")
    cluster.report()
    cluster.ask("cluster stop")


def operated(cluster: Cluster) -> None:
    cluster.start(1)
    cluster.fill()
    cluster.ask("cluster stop")
    described = json.loads(Path("cluster.json").read_text())
    for node in described["nodes"]:
        node["arguments"] = [f"--zone=rack-{node['id']}"]
    Path("cluster.json").write_text(json.dumps(described))
    cluster.ask("cluster start")
    eventually("zones", lambda: all(shard["zone"] for shard in cluster.shards()) or None)
    cluster.ask("node drain 3 --timeout-ms 60000")
    words = "lock --dir . held --value holder --ttl-ms 86400000 --json -- sleep 60".split()
    with subprocess.Popen([cluster.binary, *words], stdout=subprocess.PIPE) as holder:
        assert holder.stdout
        cluster.reported["lock"] = json.loads(holder.stdout.readline())
        holder.kill()
    cluster.keep_lock()
    cluster.report()
    cluster.stop()
    cluster.run(*"cluster prepare --dir prepared 192.0.2.1=4@a 192.0.2.2=4@b 192.0.2.3=4@c -- --segment-pool=3".split())


def halfway(cluster: Cluster) -> None:
    cluster.start(2)
    cluster.fill()
    cluster.report()
    first, second, _ = cluster.nodes()
    named = ["--endpoints", second["addresses"][0], "--credentials", "tls/admin.json", "--timeout-ms", "60000"]
    cluster.run("node", "shards", "1", *named)
    cluster.run("wait", "--healthy", "--node", str(first["id"]), *named)
    cluster.reported["hashes"] = cluster.settle()
    words = Path(f"/proc/{first['pid']}/cmdline").read_text().split("\0")[:-1]
    cluster.ask("cluster stop")
    with subprocess.Popen([word for word in words if word != "--init"], stderr=subprocess.PIPE, text=True) as node:
        assert node.stderr
        next(line for line in node.stderr if " serving " in line)
        node.terminate()
        node.communicate()


def moved(cluster: Cluster) -> None:
    """Node 1 loses its followers, and moves its uncommitted entries to free its oldest file. They are committed later."""
    cluster.is_secure = False
    cluster.start(1)
    cluster.write("snapshot")
    cluster.ask("snapshot --all")
    cluster.write("log")
    for group in range(cluster.groups):
        cluster.ask(f"transfer --group {group} --to 1")
    # Zeros take no space in the archive.
    fill = ["SET", next(key for key in "abcdef" if cluster.group_of(key) != cluster.group_of("moved")), "\0" * 1_000_000]
    for _ in range(32):  # nearly one log file
        cluster.redis(fill)
    nodes = cluster.nodes()
    starts = cluster.command_lines()
    for node in nodes[1:]:
        os.kill(node["pid"], signal.SIGSTOP)
    with ExitStack() as links:
        for line in [["RPUSH", "moved", "a", "b"], ["INCR", "{moved}count"], fill]:
            links.enter_context(socket.create_connection(nodes[0]["addresses"][0].split(":"))).sendall(resp(line))
            time.sleep(0.02)
        time.sleep(2)
    cluster.kill_nodes()

    def offsets() -> dict[str, str]:
        records = cluster.run("wal", "inspect", "node-1/data", "--records", "--group", str(cluster.group_of("moved")))
        return {index: offset for offset, index in re.findall(r"(\d+) +entry group \d+ term \d+ index (\d+)", records)}

    def run_briefly(*lines: list[str]) -> None:
        running = [subprocess.Popen(line) for line in lines]
        time.sleep(10)
        for process in running:
            process.kill()
            process.wait()

    before = offsets()
    run_briefly([*starts[0], "--segments-max=3"])
    cluster.reported["moved"] = [int(index) for index, offset in offsets().items() if before.get(index, offset) != offset]
    run_briefly(starts[0], starts[1])  # of these two, only node 1 can lead the group
    cluster.ask("cluster start")
    cluster.ask("get moved --json")
    cluster.report()
    if min(cluster.reported["moved"], default=0) <= cluster.shards()[0]["groups"][cluster.group_of("moved")]["snapshot_index"]:
        sys.exit("a start would replay no moved entry")
    cluster.kill_nodes()


def queued(cluster: Cluster) -> None:
    cluster.start(1)
    cluster.fill()

    def join(keys_then: int) -> subprocess.Popen[bytes]:
        client = subprocess.Popen([cluster.binary, *"lock --dir . held --value holder --ttl-ms 86400000 -- sleep 600".split()])
        eventually("the queue", lambda: len(cluster.lock_keys()) == keys_then or None)
        return client

    # The holder adds the lease, the first waiter the list and its own key, and the second one its own key.
    for client in [join(1), join(3), join(4)]:
        client.kill()
        client.wait()
    cluster.keep_lock()
    cluster.report()
    cluster.stop()


def limited(cluster: Cluster) -> None:
    """Each collection is in a snapshot, and the log changes it."""
    cluster.start(1)
    cluster.write("snapshot")
    names = cluster.write_large_collections()
    cluster.ask("snapshot --all")
    cluster.write("log")

    def transaction(error: bytes, *lines: str) -> None:
        cluster.failing(error, *multi(*lines))

    payout = ["DECRBY {a}pot 1000", *(f"HINCRBY {{a}}hash {name} 10" for name in names[:100])]
    too_much_work = b"reads too many bytes"
    transaction(too_much_work, *payout)
    transaction(too_much_work, "DEL feed", *[f"RPUSH feed {'n' * 200}"] * 400)
    transaction(too_much_work, *(f"ZINCRBY {{b}}sorted 0.5 {name}" for name in names[::100]))
    transaction(too_much_work, *(f"SREM {{c}}set {name}" for name in names[::100]))
    transaction(b"has at most", "INCR {a}before", f"RPUSH {{a}}list {'j' * 10_000}", "INCR {a}after")
    transaction(b"have written too many bytes", *(f"SETRANGE {{b}}text {1_000_000 + at} x" for at in range(40)))
    # These requests share entries, and an entry has a limit too.
    cluster.failing(b"-TRYAGAIN", *(["RPUSH", "pipeline", f"{number:0200}"] for number in range(1_000)))
    cluster.in_session("a payout that is cut short", commands(*payout), "a")
    for line in ["HMGET {a}hash " + " ".join(names[:100]), "ZRANGE {b}sorted 900 1100 WITHSCORES", "SCARD {c}set", "LLEN feed"]:
        cluster.note(line, request(commands(line)), False)
    cluster.report()
    cluster.kill_nodes()


def whole(cluster: Cluster) -> None:
    """The same requests are in a snapshot, in the log of the snapshot's term, and in the log of a later term."""
    cluster.start(1)
    cluster.write("snapshot")
    names = cluster.write_large_collections()
    payout = ["DECRBY {a}pot 1000", *(f"HINCRBY {{a}}hash {name} 10" for name in names[:100])]
    overflow = ["INCR {a}before", f"RPUSH {{a}}list {'j' * 10_000}", "INCR {a}after"]

    def requests(part: str) -> None:
        # The rules of peer protocol 9 would cut these short.
        cluster.redis(*multi(*payout))
        cluster.redis(*multi("DEL feed", *[f"RPUSH feed {'n' * 200}"] * 400))
        cluster.redis(*multi(*(f"ZINCRBY {{b}}sorted 0.5 {name}" for name in names[::100])))
        cluster.redis(*(["RPUSH", "pipeline", f"{number:0200}"] for number in range(1_000)))
        cluster.in_session(f"a payout in the {part}", commands(*payout), "a")

        # Each reaches another limit, after it has changed something.
        for error, lines in [
            (b"has at most", overflow),
            (b"more than 24 MiB", [f"SETRANGE {{b}}text {1_000_000 + at} x" for at in range(40)]),
            (b"the reply is too long", ["INCR {a}before", *["LRANGE {a}list 0 -1"] * 5]),
            (b"more than 28 digits", ["DEL {c}set", *[f"INCRBYFLOAT {{c}}float {'9' * 28}"] * 8]),
        ]:
            cluster.failing(error, *multi(*lines), is_whole=True)
        cluster.in_session(f"a refusal in the {part}", commands(*overflow), "a")

        # The commands of these scripts are shorter than the values that they leave, so the log has the commands.
        for key, script in [
            ("{a}hash", f"redis.call('HINCRBY', KEYS[1], '{part}', 1) redis.call('PEXPIREAT', KEYS[1], '{YEAR_2200_MS}')"),
            ("{b}sorted", "redis.call('ZPOPMIN', KEYS[1], 3)"),
            ("{c}set", "redis.call('SPOP', KEYS[1], 3)"),
        ]:
            cluster.redis(["EVAL", script, "1", key])

    requests("snapshot")
    cluster.settle()
    cluster.ask("snapshot --all")
    cluster.write("log")
    requests("log")
    for group in cluster.shards()[0]["groups"]:
        cluster.ask(f"transfer --group {group['group']} --to {group['leader'] % 3 + 1}")
    requests("next term")
    for line in ["HMGET {a}hash " + " ".join(names[:100]), "ZRANGE {b}sorted 900 1100 WITHSCORES", "SCARD {c}set", "LLEN feed"]:
        cluster.note(line, request(commands(line)), False)
    cluster.report()
    cluster.kill_nodes()


def mixed(cluster: Cluster) -> None:
    """Leaders of peer protocol 10 keep to the earlier rules until they have seen every node. The cluster has no snapshot."""
    cluster.is_secure = False
    cluster.start(1)
    starts = cluster.command_lines()
    cluster.ask("cluster stop")
    overflow = ["INCR {a}before", f"RPUSH {{a}}list {'j' * 10_000}", "INCR {a}after"]

    two_nodes = [subprocess.Popen(line) for line in starts[:2]]
    try:
        cluster.redis(["RPUSH", "{a}list", *["d" * 10_000] * 104])
        cluster.write("snapshot")
        cluster.failing(b"has at most", *multi(*overflow))
        cluster.in_session("a transaction that is cut short", commands(*overflow), "a")
    finally:
        for node in two_nodes:
            node.terminate()
            node.wait()

    cluster.ask("cluster start")
    cluster.ask("wait --healthy --timeout-ms 60000")
    cluster.write("log")
    cluster.failing(b"has at most", *multi(*overflow), is_whole=True)
    cluster.in_session("a refusal in the log", commands(*overflow), "a")
    cluster.report()
    cluster.kill_nodes()


def even(cluster: Cluster) -> None:
    """The logs have the moves, and what the nodes wrote of the groups that they have given away."""
    cluster.is_secure = False
    cluster.groups = 6
    cluster.start(1, "--placement=ring", "--replication-factor=3", nodes=5)
    cluster.write("snapshot")
    cluster.ask("snapshot --all")
    on_the_ring = cluster.voters()
    cluster.ask("cluster stop")

    described = Path("cluster.json")
    described.write_text(described.read_text().replace("--placement=ring", "--placement=even"))
    cluster.ask("cluster start")
    eventually("a move", lambda: cluster.voters() != on_the_ring or None)
    cluster.ask("wait --settled --timeout-ms 120000")

    cluster.write("log")
    cluster.report()
    cluster.reported["voters"] = cluster.voters()
    cluster.kill_nodes()


def grow_to_five_replicas(cluster: Cluster) -> None:
    """Writes the part `snapshot` with three replicas, and the part `log` with five."""
    cluster.is_secure = False
    cluster.groups = 6
    cluster.start(1, "--placement=ring", "--replication-factor=3", nodes=5)
    cluster.write("snapshot")
    cluster.ask("snapshot --all")

    cluster.ask("cluster replicas 5 --timeout-ms 60000")
    cluster.ask("wait --settled --timeout-ms 120000")
    cluster.write("log")


def raised(cluster: Cluster) -> None:
    grow_to_five_replicas(cluster)
    cluster.report()
    cluster.reported["voters"] = cluster.voters()
    cluster.kill_nodes()


def lowered(cluster: Cluster) -> None:
    """On the ring, a group keeps its five replicas while a node of its new place is down. That holds the change halfway."""
    grow_to_five_replicas(cluster)
    *running, last = cluster.nodes()
    os.kill(last["pid"], signal.SIGKILL)
    cluster.reported["behind"] = last["id"]

    def sizes() -> set[int]:
        return {len(voters) for group, voters in cluster.voters().items() if group != 0}

    eventually("leaders without the last node", lambda: sizes() == {5} or None)
    cluster.ask("cluster replicas 3 --no-wait --timeout-ms 60000")
    eventually("a group that has shrunk, and one that waits", lambda: sizes() == {3, 5} or None)
    time.sleep(10)  # the other groups that can shrink do so

    cluster.report()
    cluster.reported["voters"] = cluster.voters()
    kill_at_once([node["pid"] for node in running])
    if any(cluster.stored(node["id"], "topology.json")["format"] != 3 for node in running):
        sys.exit("a stored topology does not have format 3")


def unsure(cluster: Cluster) -> None:
    """Two nodes come from a release without `protocol.json`, and have not seen the third. So they log by the earlier rules.

    No command comes before that, since a group that has begun with the later rules keeps them. The cluster has no snapshot.
    """
    cluster.is_secure = False
    cluster.start(1)
    starts = cluster.command_lines()
    cluster.ask("cluster stop")

    # Releases up to 0.1.3 do not write this file.
    for file in Path().glob("node-*/data/protocol.json"):
        file.unlink()

    overflow = ["INCR {a}before", f"RPUSH {{a}}list {'j' * 10_000}", "INCR {a}after"]
    cluster.reported["overflow_hex"] = request(commands(*overflow)).hex()
    cluster.reported["behind"] = 3
    two_nodes = [subprocess.Popen(line) for line in starts[:2]]
    try:
        cluster.redis(["RPUSH", "{a}list", *["d" * 10_000] * 104])
        cluster.write("snapshot")
        cluster.failing(b"has at most", *multi(*overflow))
        cluster.write("log")
        cluster.report()
    finally:
        kill_at_once([node.pid for node in two_nodes])
        for node in two_nodes:
            node.wait()

    if any(cluster.stored(node, "protocol.json")["at_least"] != 7 for node in [1, 2]):
        sys.exit("a node takes the cluster for upgraded")


def main() -> None:
    binary, directory = (Path(argument).resolve() for argument in sys.argv[1:3])
    named = re.search(r"between nodes: (\d+)", Cluster(binary).run("--version"))
    protocol = int(named[1]) if named else 0
    since = {stopped: 0, killed: 0, corrected: 7, repaired: 7, full: 7, operated: 8, halfway: 8, moved: 9, queued: 9}
    since |= {even: 11, raised: 11, lowered: 11}
    # These show rules for commands that one protocol has introduced, or how it has dealt with older nodes.
    only = {limited: 9, whole: 10, mixed: 10, unsure: 11}
    makers = [make for make, first in since.items() if first <= protocol] + [make for make, own in only.items() if own == protocol]
    for make in makers:
        if (directory / f"{make.__name__}.tar.gz").exists():
            continue
        # The system's temporary directory may be in memory, which has no direct I/O.
        with tempfile.TemporaryDirectory(dir=directory) as work:
            os.chdir(work)
            cluster = Cluster(binary)
            try:
                make(cluster)
            finally:
                cluster.ask("cluster stop")
            cluster.pack(directory / f"{make.__name__}.tar.gz")
            os.chdir(directory)


if __name__ == "__main__":
    main()
