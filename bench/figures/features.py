"""The second part of the matrix: batches, lists, collections, watches, locks and `import`, each in turns with one Valkey.

A race gives each client the same work, and Valkey the nearest that it has. A rate counts what its name begins with.
"""

import json
import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from .lab import CHECKOUT, PROBE, Cluster, Command, Lab
from .matrix import ROUNDS, Cell, leader_port
from .scaling import pids

FAN_OUT = CHECKOUT / "bench/fan_out.py"
VALUE = "v" * 128
# The connections, each with one request in flight.
CLIENTS = 32


@dataclass(frozen=True)
class Race:
    """Each command prints its rate as JSON."""

    name: str
    # By client.
    ours: dict[str, Command]
    valkey: Command


def field(number: int, content: str | bytes) -> bytes:
    """A field of Protobuf that has a length: bytes, text or a message."""
    data = content.encode() if isinstance(content, str) else content
    return varint(number << 3 | 2) + varint(len(data)) + data


def varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def as_redis(commands: list[list[str]]) -> str:
    return "".join(f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words) for words in commands)


class Clients:
    """Makes the commands of the races, for one cluster and one Valkey."""

    def __init__(self, lab: Lab, cluster: Cluster, valkey_port: str) -> None:
        self.lab, self.cluster, self.valkey_port = lab, cluster, valkey_port
        self.port = leader_port(lab, cluster)
        leaders = json.loads(lab.run([lab.binary, "cluster", "leader", "--json", "--dir", cluster.directory]))
        self.gateway: str = leaders[0]["http"]
        self.files = 0

    def file(self, content: str | bytes) -> Path:
        self.files += 1
        path = self.lab.directory / f"feature-{self.files}"
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        return path

    def fill(self, commands: list[list[str]]) -> None:
        """Gives both systems the same data."""
        file = self.file(as_redis(commands))
        for port in (self.port, self.valkey_port):
            self.lab.run(["sh", "-c", self.pipe(port, file)])

    def pipe(self, port: str, file: Path) -> str:
        return f"valkey-cli -p {port} --pipe < {shlex.quote(str(file))}"

    def native(self, *words: str | Path) -> str:
        command, *rest = map(str, words)
        return shlex.join([str(self.lab.binary), command, "--endpoints", self.cluster.endpoints, *rest])

    def redis(self, port: str, requests: int, words: list[str]) -> Command:
        flags = f"-p {port} -c {CLIENTS} -d {len(VALUE)}".split()
        return [PROBE, "valkey-benchmark", str(self.lab.size(requests, 2 * CLIENTS)), *flags, "--", *words]

    def http(self, path: str, body: object = None) -> Command:
        post: Command = ["-H", "content-type:application/json", "-d", self.file(json.dumps(body))] if body else []
        return self.h2load(["--h1", f"-c{CLIENTS}", *post], path)

    def grpc(self, method: str, message: bytes) -> Command:
        body = self.file(b"\0" + len(message).to_bytes(4, "big") + message)
        flags: Command = [f"-c{CLIENTS}", "-H", "content-type:application/grpc", "-H", "te:trailers", "-d", body]
        return self.h2load(flags, f"/kv.v1.KVService/{method}")

    def h2load(self, flags: Command, path: str) -> Command:
        servers = ",".join(map(str, pids(self.cluster)))
        return [PROBE, "h2load", servers, f"-D{self.lab.size(700, 300)}ms", *flags, f"http://{self.gateway}{path}"]


def timed(count: int, script: str, before: str = "true") -> Command:
    return [PROBE, "timed", str(count), script, before]


def batches(clients: Clients) -> Iterator[Race]:
    for size in (10, 1_000):
        # The keys of an `MSET` must be in one slot.
        keys = [f"{{batch}}{number}" for number in range(size)]
        clients.fill([["SET", key, VALUE] for key in keys])
        requests = 10_000 if size == 10 else 400

        mset = ["MSET", *(word for key in keys for word in (key, "__data__"))]
        puts = {
            "Redis": clients.redis(clients.port, requests, mset),
            "HTTP": clients.http("/batch", {"operations": [{"op": "put", "key": key, "value": VALUE} for key in keys]}),
            "gRPC": clients.grpc("PutBatch", b"".join(field(1, field(1, key) + field(2, VALUE)) for key in keys)),
        }
        yield Race(f"batches of {size:,} puts", puts, clients.redis(clients.valkey_port, requests, mset))

        gets = {
            "Redis": clients.redis(clients.port, requests, ["MGET", *keys]),
            "HTTP": clients.http("/batch", {"operations": [{"op": "get", "key": key} for key in keys]}),
            "gRPC": clients.grpc("GetBatch", b"".join(field(1, key) for key in keys)),
        }
        mget = clients.redis(clients.valkey_port, requests, ["MGET", *keys])
        yield Race(f"batches of {size:,} gets", gets, mget)

        # Valkey has no order of keys. So it only fetches the values of the page, whose keys it is told.
        pages = {
            "HTTP": clients.http(f"/kv?prefix=%7Bbatch%7D&limit={size}"),
            "gRPC": clients.grpc("Range", field(3, "{batch}") + varint(4 << 3) + varint(size)),
        }
        yield Race(f"pages of {size:,} keys", pages, mget)


def files(clients: Clients) -> Iterator[Race]:
    """Whole commands, each with the start of its process."""
    for size in (1_000, clients.lab.size(100_000, 2_000)):
        prefix = f"file{size}:"
        keys = [f"{prefix}{number}" for number in range(size)]
        sets = [["SET", key, VALUE] for key in keys]
        clients.fill(sets)
        pairs = clients.file("".join(f"{key}={VALUE}\n" for key in keys))
        names = clients.file("".join(f"{key}\n" for key in keys))

        piped_sets = timed(size, clients.pipe(clients.valkey_port, clients.file(as_redis(sets))))
        yield Race(f"keys of a put-batch of {size:,}", {"native": timed(size, clients.native("put-batch", pairs))}, piped_sets)

        piped_gets = timed(size, clients.pipe(clients.valkey_port, clients.file(as_redis([["GET", key] for key in keys]))))
        yield Race(f"keys of a get-batch of {size:,}", {"native": timed(size, clients.native("get-batch", names))}, piped_gets)

        scan = f"--scan --count 1000 --pattern '{prefix}*'"
        lists = {
            "native": timed(size, clients.native("list", "--keys-only", prefix)),
            "Redis": timed(size, f"valkey-cli -p {clients.port} {scan}"),
        }
        yield Race(f"keys of a list of {size:,}", lists, timed(size, f"valkey-cli -p {clients.valkey_port} {scan}"))

        # Valkey is the source, and its own figure is that for loading the same keys from a file.
        copy = clients.native("import", "--prefix", prefix, f"valkey://127.0.0.1:{clients.valkey_port}")
        yield Race(f"keys of an import of {size:,}", {"native": timed(size, copy, clients.native("delete-batch", names))}, piped_sets)


def collections(clients: Clients) -> Iterator[Race]:
    for size in (100, 10_000):
        hash_key, sorted_key = f"hash{size}", f"sorted{size}"
        members = [f"member-{number}" for number in range(size)]
        clients.fill([["HSET", hash_key, member, "1"] for member in members])
        clients.fill([["ZADD", sorted_key, str(score), member] for score, member in enumerate(members)])

        member = members[size // 2]
        for words in (["HGET", hash_key, member], ["HINCRBY", hash_key, member, "1"], ["ZINCRBY", sorted_key, "1", member]):
            requests = 10_000 if size == 100 else 2_000
            ours = {
                "Redis": clients.redis(clients.port, requests, words),
                "HTTP": clients.http("/commands", {"commands": [words]}),
                "gRPC": clients.grpc("Execute", field(2, b"".join(field(1, word) for word in words))),
            }
            yield Race(f"{words[0]} among {size:,} members", ours, clients.redis(clients.valkey_port, requests, words))


def watches(clients: Clients) -> Iterator[Race]:
    """The rate counts the events that reach a watcher. Valkey stores each value, and publishes it."""
    for watchers, changes in ((10, clients.lab.size(10_000, 100)), (200, clients.lab.size(1_000, 10))):
        keys = [f"watched:{number}" for number in range(changes)]
        write = clients.native("put-batch", clients.file("".join(f"{key}={VALUE}\n" for key in keys)))

        # Otherwise the watchers of the next turn would begin with these keys.
        clean_up = clients.native("delete-batch", clients.file("".join(f"{key}\n" for key in keys)))
        publishes = [command for key in keys for command in (["SET", key, VALUE], ["PUBLISH", "watched:", f"{key}={VALUE}"])]
        publish = clients.pipe(clients.valkey_port, clients.file(as_redis(publishes)))
        unset = clients.pipe(clients.valkey_port, clients.file(as_redis([["DEL", key] for key in keys])))

        counts = [str(watchers), str(changes)]
        ours: dict[str, Command] = {
            "native": [FAN_OUT, "command", clients.native("watch", "--list", "watched:"), *counts, write, clean_up],
            "HTTP": [FAN_OUT, "http", clients.gateway, *counts, write, clean_up],
            "gRPC": [FAN_OUT, "grpc", clients.gateway, *counts, write, clean_up],
        }
        yield Race(f"events to {watchers} watchers", ours, [FAN_OUT, "valkey", f"127.0.0.1:{clients.valkey_port}", *counts, publish, unset])


def locks(clients: Clients) -> Iterator[Race]:
    """The rate counts the handovers of one lock. For Redis clients the lock is the one member of a list, for which they block."""
    clients.fill([["DEL", "token"], ["LPUSH", "token", "free"]])
    for holders in (2, 32):
        counts = [str(holders), str(clients.lab.size(512, holders))]
        ours: dict[str, Command] = {"Redis": [PROBE, "handovers", clients.port, *counts]}
        yield Race(f"handovers of a lock among {holders} clients", ours, [PROBE, "handovers", clients.valkey_port, *counts])

        count = clients.lab.size(64, holders)
        in_parallel = f"seq {count} | xargs -P {holders} -I@ "
        cli = f"valkey-cli -p {clients.valkey_port}"
        by_valkey = timed(count, in_parallel + shlex.join(["sh", "-c", f"{cli} blpop token 0 && {cli} lpush token free"]))
        ours = {"native": timed(count, in_parallel + clients.native("lock", "job", "--", "true"))}
        yield Race(f"handovers of a lock among {holders} processes", ours, by_valkey)


def compare_and_sets(clients: Clients) -> Iterator[Race]:
    cluster = clients.cluster
    endpoints = {"native": cluster.endpoints, "Redis": cluster.endpoints, "HTTP": cluster.http, "gRPC": cluster.http}
    for name, value_bytes in (("128 bytes", 128), ("16 KiB", 16 << 10)):
        flags = f"--closed --clients 64 --keys 1000 --workload cas --value-size {value_bytes} --warmup 100ms"
        bench: Command = [clients.lab.binary, "bench", "--json", *flags.split(), f"--duration={clients.lab.size(500, 100)}ms"]
        ours: dict[str, Command] = {
            client: [*bench, "--endpoints", at, "--keep-keys", "--protocol", client.lower()] for client, at in endpoints.items()
        }
        yield Race(f"compare-and-sets of {name}", ours, [*bench, "--target", "valkey", "--valkey", f"127.0.0.1:{clients.valkey_port}"])


def measure(lab: Lab, valkey: str, pattern: str = "") -> list[Cell]:
    """The results of the races whose name matches, the worst first."""
    cells = []
    with lab.cluster(3, 6, 1) as cluster:
        clients = Clients(lab, cluster, valkey.rsplit(":", 1)[1])

        # A scan walks all keys, so both systems must have the same. `rivals.sh` has started this Valkey.
        lab.run(["valkey-cli", "-e", "-p", clients.valkey_port, "flushall"])

        # The large values of the last feature leave both systems with logs to cut.
        for feature in (locks, watches, collections, files, batches, compare_and_sets):
            for race in feature(clients):
                named = {f"{client}: {race.name}": command for client, command in race.ours.items()}
                commands = {name: command for name, command in named.items() if re.search(pattern, name)}
                if not commands:
                    continue

                lab.say(race.name)
                turns = {name: shlex.join(map(str, command)) for name, command in (commands | {"": race.valkey}).items()}
                runs = lab.in_turns(turns, ROUNDS, ["env"])
                cells += [(runs[name].over(runs[""]), name, runs[name].rate, runs[""].rate) for name in commands]
    return sorted(cells)
