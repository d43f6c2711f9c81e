"""Compares three nodes with Redis or Valkey: python3 tools/tests/redis_differential.py BINARY [--seeds A..B] [--server PATH]

Both get the same long pipelines, transactions and scripts, on values from empty to the limit of 1 MiB. Replies and data
must be equal, also after the cluster is killed and restarted. Only what tools/docs/redis.md documents may differ:

- The order of hashes and sets, and random choices. The reference checks our choice, and then follows it.
- A script that fails changes nothing.
- A limit refuses a whole request. The reference then runs it only on copies, to show that it does reach that limit.
"""

import argparse
import collections
import contextlib
import json
import random
import reprlib
import signal
import socket
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from local_cluster import (
    HOST,
    NODES,
    TIMEOUT_S,
    free_port,
    local_cluster,
    server,
    wait_until,
)
from redis_requests import (
    FULL,
    MANY,
    SIZES,
    VALUE_BYTES_MAX,
    Generator,
    Request,
    keys_of,
    request,
)

GROUPS = 3
# Our limit is "about 4 MiB", and counts each member with an overhead.
REPLY_BYTES_ALLOWED = 3_900_000
REPLY_OVERHEAD_BYTES = 48
WORK_BYTES_MAX = 24 << 20
LIMITS = {
    "not done: a hash, list or set has at most 1048576 bytes": "collection",
    "string exceeds maximum allowed size": "string",
    "the reply is too long": "reply",
    "the values do not fit": "reply",
    "the results of this request do not fit in one reply": "reply",
    "not done: the request handles more than 24 MiB of values": "work",
    "the script took longer than 20 ms": "time",
}
# However many of these a request has, their collection counts once towards WORK_BYTES_MAX.
CHEAP = set("HSET HGET HDEL HINCRBY HLEN LPUSH RPUSH LPOP RPOP LLEN SADD SREM SISMEMBER SCARD ZADD ZREM ZSCORE ZCARD".split())
UNORDERED = {"HKEYS", "HVALS", "SMEMBERS", "SSCAN", "SINTER", "SUNION", "SDIFF"}
UNORDERED_PAIRS = {"HGETALL", "HSCAN", "ZSCAN"}
# For each command that chooses at random, the one that confirms a chosen member.
CONFIRMED_BY = {"SPOP": "SREM", "SRANDMEMBER": "SISMEMBER", "HRANDFIELD": "HEXISTS", "ZRANDMEMBER": "ZSCORE"}
READ_ALL = {
    "none": "EXISTS %s",
    "string": "GET %s",
    "hash": "HGETALL %s",
    "list": "LRANGE %s 0 -1",
    "set": "SMEMBERS %s",
    "zset": "ZRANGE %s 0 -1 WITHSCORES",
}
# The bytes that a value of the reference would take in ringraft: see "Values of Redis clients" in net/PROTOCOL.md.
STORED_BYTES = """
local key = KEYS[1]
local kind = redis.call('TYPE', key).ok
if kind == 'none' or kind == 'string' then
    return redis.call('STRLEN', key)
end
local read = {hash = {'HGETALL', key}, list = {'LRANGE', key, 0, -1}, set = {'SMEMBERS', key}, zset = {'ZRANGE', key, 0, -1}}
local bytes = 11
for _, part in ipairs(redis.call(unpack(read[kind]))) do
    bytes = bytes + #part + (#part < 128 and 1 or #part < 16384 and 2 or 3) + (kind == 'zset' and 9 or 0)
end
return bytes
"""


@dataclass
class Error:
    text: str


def short(value):
    printer = reprlib.Repr()
    printer.maxlist = 10
    printer.maxother = 200
    return printer.repr(value)


class Connection:
    """A client of RESP2 that keeps all types apart: a status is `str`, and a bulk string is `bytes`."""

    def __init__(self, port):
        self.socket = socket.create_connection((HOST, port), TIMEOUT_S)
        self.file = self.socket.makefile("rb")
        # A node closes a connection that stays silent at first.
        self.call("PING")

    def read(self):
        line = self.file.readline()
        kind, text = line[:1], line[1:-2].decode()
        match kind:
            case b"$":
                return None if text == "-1" else self.file.read(int(text) + 2)[:-2]
            case b"*":
                return "null array" if text == "-1" else [self.read() for _ in range(int(text))]
            case b":":
                return int(text)
            case b"+":
                return text
            case b"-":
                return Error(text)
        raise ConnectionError(f"expected a reply, but got {line!r}")

    def pipeline(self, commands):
        parts = []
        for command in commands:
            parts.append(f"*{len(command)}\r\n")
            parts.extend(f"${len(word)}\r\n{word}\r\n" for word in map(str, command))
        data = "".join(parts).encode()
        if len(data) < 4096:
            self.socket.sendall(data)
        else:
            # A server may stop reading until its replies are read.
            threading.Thread(target=self.socket.sendall, args=[data], daemon=True).start()
        return [self.read() for _ in commands]

    def call(self, *command):
        return self.pipeline([command])[0]

    def run(self, requests):
        """Sends one pipeline. Returns for each request the replies to its commands, or one error for all of it."""
        sent = [each.as_sent() for each in requests]
        replies = iter(self.pipeline([command for commands in sent for command in commands]))
        results = []
        for each, commands in zip(requests, sent, strict=True):
            own = [next(replies) for _ in commands]
            if each.kind == "transaction":
                unexpected = [reply for reply in own[:-1] if reply not in ("OK", "QUEUED")]
                assert not unexpected, f"a transaction was not queued: {short(unexpected)}"
            results.append(own if each.kind == "command" else own[-1])
        return results


def normalised(name, reply):
    if name == "TTL" and isinstance(reply, int):
        return min(reply, 1)
    if not isinstance(reply, list):
        return reply
    if name.endswith("SCAN"):
        cursor, reply = reply
        assert cursor == b"0", f"{name} did not return everything"
    if name in UNORDERED_PAIRS:
        return sorted(zip(reply[::2], reply[1::2], strict=True))
    return sorted(reply) if name in UNORDERED else reply


def expectations(command, ours):
    """What the reference runs in place of `command`, as pairs of a command and a test of its reply."""
    name, key, *rest = command
    if name not in CONFIRMED_BY or not ours or isinstance(ours, Error):
        return [(command, lambda theirs: normalised(name, theirs) == normalised(name, ours))]
    chosen = ours if rest else [ours]
    count = int(rest[0]) if rest else 1
    assert count < 0 or len(set(chosen)) == len(chosen), f"{name} chose a member twice"
    sample = ["SRANDMEMBER" if name == "SPOP" else name, key, str(count)]
    as_many = (sample, lambda theirs: isinstance(theirs, list) and len(theirs) == len(chosen))
    return [as_many, *(([CONFIRMED_BY[name], key, member.decode()], bool) for member in chosen)]


def refusing_limit(sent, result):
    """The limit that refused the whole request, if any."""
    start = "EXECABORT Transaction discarded because of: "
    if isinstance(result, list) and len(result) == 1 and not sent.is_script:
        start = "ERR "
        result = result[0]
    if isinstance(result, Error):
        for text, limit in LIMITS.items():
            if text in result.text if sent.is_script else result.text.startswith(start + text):
                return limit
    return None


def reply_bytes(reply):
    if isinstance(reply, list):
        return sum(map(reply_bytes, reply))
    return REPLY_OVERHEAD_BYTES + (len(reply) if isinstance(reply, bytes) else 0)


class Reference(Connection):
    def stored_bytes(self, key):
        return self.call("EVAL", STORED_BYTES, 1, key)

    @contextlib.contextmanager
    def on_copies(self, commands):
        self.pipeline([*(["COPY", key, key, "DB", 1] for key in keys_of(commands)), ["SELECT", 1]])
        try:
            yield
        finally:
            self.pipeline([["FLUSHDB"], ["SELECT", 0]])

    def without_blocking(self, commands):
        """In a transaction, BLPOP and the like do not wait."""
        return self.run([Request("transaction", commands)])[0]

    def reaches(self, limit, commands):
        """Whether these commands can exceed the limit."""
        with self.on_copies(commands):
            # We do not know what a refused SPOP would have chosen. Without it, its set is at least as large.
            commands = [["SRANDMEMBER", *command[1:]] if command[0] == "SPOP" else command for command in commands]
            if limit == "reply":
                return reply_bytes(self.without_blocking(commands)) > REPLY_BYTES_ALLOWED
            work = sum(map(self.stored_bytes, keys_of(commands))) if limit == "work" else 0
            for command in commands:
                keys = [word for word in command if word.startswith("{")]
                if limit == "work" and command[0] not in CHEAP:
                    work += sum(map(self.stored_bytes, keys))
                    self.without_blocking([command])
                    work += sum(map(self.stored_bytes, keys))
                else:
                    self.without_blocking([command])
                if work > WORK_BYTES_MAX or (limit != "work" and max(map(self.stored_bytes, keys)) > VALUE_BYTES_MAX):
                    return True
            return False

    def check_failed_script(self, sent, ours):
        with self.on_copies(sent.commands):
            [theirs] = self.run([sent])
        # Redis appends where the script failed.
        same = isinstance(theirs, Error) and ours.text.startswith(theirs.text.partition(" script: ")[0])
        assert same, f"we replied {ours}, the reference {short(theirs)}"

    def follow(self, sent, result):
        """Does what we did, and compares the replies."""
        assert isinstance(result, list) and len(result) == len(sent.commands), f"we replied {short(result)}"
        commands = []
        tests = []
        for place, (command, ours) in enumerate(zip(sent.commands, result, strict=True)):
            for replacement, test in expectations(command, ours):
                commands.append(replacement)
                tests.append((place, test))
        [replies] = self.run([Request(sent.kind, commands)])
        assert isinstance(replies, list), f"we replied {short(result)}, the reference {replies}"
        for (place, test), theirs in zip(tests, replies, strict=True):
            assert test(theirs), (
                f"command {place}, {short(sent.commands[place])}: we replied {short(result[place])}, the reference {short(theirs)}"
            )


class Comparison:
    def __init__(self, cluster, reference):
        self.cluster = cluster
        self.reference = reference
        self.keys = set()
        self.connect()

    def connect(self):
        wait_until("node 1 leads", lambda: self.cluster.leader() == 1)
        self.port = self.cluster.port(1)
        self.ours = Connection(self.port)

    def pipeline(self, requests):
        """Compares the replies to one pipeline. Counts the requests that were done, that failed, and that each limit refused."""
        outcomes = collections.Counter()
        for place, (sent, result) in enumerate(zip(requests, self.ours.run(requests), strict=True)):
            self.keys.update(keys_of(sent.commands))
            try:
                outcomes[self.judge(sent, result)] += 1
            except AssertionError as error:
                raise AssertionError(f"{error}\n  in request {place} of {len(requests)}, {sent.kind} {short(sent.commands)}") from None
        return outcomes

    def judge(self, sent, result):
        if limit := refusing_limit(sent, result):
            # The reference cannot confirm a script's time: `check_seed` bounds how often that may be the reason.
            assert limit == "time" or self.reference.reaches(limit, sent.commands), f"refused below the limit: {result}"
            return limit
        if sent.kind == "call" and isinstance(result, Error):
            self.reference.check_failed_script(sent, result)
            return "failed"
        self.reference.follow(sent, result)
        return "done"

    def all_done(self, requests):
        outcomes = self.pipeline(requests)
        assert set(outcomes) == {"done"}, f"not all requests were done: {dict(outcomes)}"

    def compare_data(self, prefix=""):
        keys = sorted(key for key in self.keys if key.startswith(prefix))
        for key in keys:
            forms = ["TYPE %s", "TTL %s", READ_ALL[self.reference.call("TYPE", key)]]
            self.all_done([request("command", form % key) for form in forms])
            assert self.reference.stored_bytes(key) <= VALUE_BYTES_MAX, f"{key} has grown beyond the limit"

    def clear(self):
        self.connect()
        self.ours.call("FLUSHALL")
        self.reference.call("FLUSHALL")
        self.keys.clear()


def check_whole_transactions(both):
    """A list is replaced, a counter is paid out to 100 of 5,000 accounts, and a job cannot move to a full list."""
    accounts = [f"account-{number:012}" for number in range(5000)]
    job = "j" * 10_000
    lines = [
        "RPUSH {whole}feed" + f" {'o' * 200}" * 400,
        "SET {whole}pot 1000",
        "HSET {whole}accounts " + " ".join(f"{account} 0" for account in accounts),
        "RPUSH {whole}open " + job,
        "RPUSH {whole}done" + f" {'d' * 10_000}" * 104,
    ]
    both.all_done([request("command", line) for line in lines])
    both.all_done([request("transaction", "DEL {whole}feed", *["RPUSH {whole}feed " + "n" * 200] * 400)])
    payments = [f"HINCRBY {{whole}}accounts {account} 10" for account in accounts[:100]]
    both.all_done([request("transaction", "DECRBY {whole}pot 1000", *payments)])
    both.pipeline([request("transaction", "LREM {whole}open 1 " + job, "RPUSH {whole}done " + job)])
    both.compare_data("{whole}")


def check_no_holes(both):
    both.all_done([request("command", f"RPUSH {{holes}}queue {number:0200}") for number in range(1000)])
    both.all_done([request("command", f"ZADD {{holes}}board {number} player-{number:012}") for number in range(5000)])
    both.compare_data("{holes}")


def check_equal_clients(both):
    """When the first of 40 clients of a large sorted set has 100 replies, each of them has at least 10."""
    both.all_done(Generator(random.Random(0), "equal", MANY).fill())
    clients = [Connection(both.port) for _ in range(40)]
    start = threading.Barrier(len(clients))
    finished = threading.Event()

    def work(number):
        sent = request("command", f"ZINCRBY {{equal}}main-zset 1 client-{number}")
        history = []
        start.wait()
        while len(history) < 100 and not finished.is_set():
            history.append((sent, *clients[number].run([sent])))
        finished.set()
        return history

    with ThreadPoolExecutor(len(clients)) as pool:
        histories = list(pool.map(work, range(len(clients))))
    counts = sorted(map(len, histories))
    assert counts[0] >= 10, f"some clients were left waiting; the replies of each: {counts}"
    for history in histories:
        for sent, result in history:
            both.reference.follow(sent, result)
    both.compare_data("{equal}main-zset")
    return f"from {counts[0]} to {counts[-1]} replies each"


def check_seed(both, seed, size):
    draw = random.Random(f"{seed} {size.name}")
    tag = f"{seed}.{size.members}."
    main = Generator(draw, tag + "a", size)
    # A second slot, so that pipelines also alternate between groups.
    other = Generator(draw, tag + "b", SIZES[0])
    both.all_done(main.fill() + other.fill())
    outcomes = collections.Counter()
    if size == FULL:
        outcomes += both.pipeline(main.beyond_limits())
        assert set(outcomes) - {"time"} == {"collection", "string", "reply", "work"}, f"beyond the limits: {dict(outcomes)}"
        both.compare_data("{" + tag)

    pipelines = [
        [draw.choice([main, main, main, other]).random("command") for _ in range(2000)],
        [draw.choice([main, main, other]).anything() for _ in range(200)],
        [main.script() for _ in range(60)],
        *([main.script()] for _ in range(10)),
        *([main.random("transaction", length)] for length in (1, 2, 10, 30, 100, 512)),
    ]
    draw.shuffle(pipelines)
    for requests in pipelines:
        outcomes += both.pipeline(requests)
    scripts = sum(sent.is_script for requests in pipelines for sent in requests)
    assert outcomes["time"] <= scripts // 10, f"{outcomes['time']} of {scripts} short scripts ran out of time"
    both.compare_data("{" + tag)
    return ", ".join(f"{outcome} {count}" for outcome, count in outcomes.most_common())


def compare_state_hashes(cluster):
    def replicas_agree():
        hashes = collections.defaultdict(list)
        for shard in json.loads(cluster.run("cluster status --json"))["shards"]:
            for replica in shard["groups"]:
                hashes[replica["group"], replica["last_applied"]].append(replica["state_hash"])
        assert all(len(set(found)) == 1 for found in hashes.values()), f"state hashes differ: {dict(hashes)}"
        return [len(found) for found in hashes.values()] == [len(NODES)] * GROUPS

    wait_until("all replicas have applied the same entries", replicas_agree)


def check_restart(both):
    cluster = both.cluster
    compare_state_hashes(cluster)
    for node in NODES:
        cluster.stop(node, signal.SIGKILL)
    cluster.start()
    cluster.wait_healthy()
    both.connect()
    both.compare_data()
    assert both.ours.call("DBSIZE") == both.reference.call("DBSIZE"), "the numbers of keys differ"
    compare_state_hashes(cluster)


def run_checks(both, seeds):
    """Returns how many failed."""
    checks = [
        ("whole transactions", check_whole_transactions),
        ("pipelines without holes", check_no_holes),
        ("40 equal clients", check_equal_clients),
    ]
    for number, seed in enumerate(seeds, start=1):
        checks += [(f"seed {seed}, {size.name}", check_seed, seed, size) for size in SIZES]
        if number % 10 == 0 or number == len(seeds):
            checks.append(("restart", check_restart))
    failures = 0
    for name, check, *arguments in checks:
        started = time.monotonic()
        try:
            summary = check(both, *arguments)
            print(f"{name}: ok in {time.monotonic() - started:.1f} s.", summary or "", flush=True)
            if check is check_restart:
                both.clear()
        except AssertionError as error:
            print(f"{name}: FAILED: {error}", flush=True)
            failures += 1
            # The data differs now, which must not fail the later checks.
            both.clear()
    return failures


def seed_range(text):
    first, end = map(int, text.split(".."))
    if first >= end:
        raise argparse.ArgumentTypeError("A must be less than B")
    return range(first, end)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--seeds", type=seed_range, default="0..2", metavar="A..B", help="without B (default: %(default)s)")
    parser.add_argument("--server", default="redis-server", metavar="PATH", help="Redis 7 or later, or Valkey")
    arguments = parser.parse_args()
    # A change of leader would rightly cause TRYAGAIN. So node 1 has to stay the leader, also on a busy machine.
    with local_cluster(arguments.binary, GROUPS, "--election-ticks-min=100", "--election-ticks-max=150") as cluster:
        for node in NODES[1:]:
            cluster.run("node drain", node, "--timeout-ms", TIMEOUT_S * 1000)
        port = free_port()
        with server(port, arguments.server, "--bind", HOST, "--port", port, "--save", "", "--dir", cluster.directory):
            failures = run_checks(Comparison(cluster, Reference(port)), arguments.seeds)
    if failures:
        sys.exit(f"{failures} checks failed")


if __name__ == "__main__":
    main()
