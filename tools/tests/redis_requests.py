"""Draws the requests of redis_differential.py, which imports it. They depend only on the seed, never on a reply.

Commands are made from forms, whose words in lower case are placeholders: see `Generator.word`.
All forms work in Redis 7.0.
"""

from dataclasses import dataclass

VALUE_BYTES_MAX = 1 << 20
COLLECTIONS = ("hash", "list", "set", "zset")
TYPES = ("string", *COLLECTIONS)


def forms(text):
    return [form.strip() for line in text.strip().splitlines() for form in line.split("|")]


GROWING = forms("""
    HSET hash member number | HSET hash member member member number | HMSET hash member number | HSETNX hash member number
    LPUSH list member | RPUSH list member member member | LPUSHX list member member | RPUSHX list member
    SADD set member | SADD set member member member | ZADD zset score member | ZADD zset score member score member
    ZADD zset condition CH score member score member | ZADD zset condition INCR score member
""")
USUAL = forms("""
    HGET hash member | HMGET hash member member | HDEL hash member member | HEXISTS hash member | HLEN hash
    HSTRLEN hash member | HINCRBY hash member number | HINCRBYFLOAT hash member score
    LPOP list | RPOP list | LPOP list count | RPOP list count | LMPOP 2 list list end COUNT positive | LLEN list
    LMOVE list list end end | RPOPLPUSH list list | LRANGE list ranks | LINDEX list index | LSET list index member
    LTRIM list count -2 | SREM set member member | SPOP set | SPOP set count | SMOVE set set member | SCARD set
    SISMEMBER set member | SMISMEMBER set member member | ZINCRBY zset score member | ZREM zset member member
    ZPOPMIN zset | ZPOPMAX zset count | ZMPOP 2 zset zset extreme COUNT positive | ZCARD zset | ZSCORE zset member
    ZMSCORE zset member member | ZRANK zset member | ZREVRANK zset member | ZCOUNT zset bound bound
    ZRANGE zset ranks WITHSCORES | ZRANGE zset ranks REV | ZREVRANGE zset ranks | ZRANGEBYSCORE zset scores WITHSCORES
    ZRANGE zset bound bound BYSCORE LIMIT count count | ZREVRANGEBYSCORE zset bound bound WITHSCORES LIMIT count count
    ZREMRANGEBYRANK zset ranks | ZREMRANGEBYSCORE zset scores
    ZADD tied 0 member 0 member | ZLEXCOUNT tied lex lex | ZRANGEBYLEX tied lex lex LIMIT count count
    ZREVRANGEBYLEX tied lex lex LIMIT count count | ZRANGE tied lex lex BYLEX LIMIT count count
    INCR counter | DECRBY counter number | GET counter | STRLEN string | GETRANGE string count 9 | SET side-string member
    SET side-string member KEEPTTL GET | SET side-string member NX EX 90000 | GETDEL side-string
    EXPIRE any 90000 | EXPIRE any 90000 NX | PEXPIREAT any 4102444800000 | PERSIST any | TTL any | TYPE any | EXISTS any any
""")
# These may look through a whole value, copy it or remove it.
COSTLY = forms("""
    HGETALL hash | HKEYS hash | HVALS hash | HSCAN hash 0 COUNT 1000000 | HRANDFIELD hash | HRANDFIELD hash number
    LRANGE list 0 -1 | LPOS list member | LPOS list member RANK -1 COUNT count | LREM list number member
    LINSERT list BEFORE member member | LINSERT list AFTER member member
    SMEMBERS set | SSCAN set 0 COUNT 1000000 | SRANDMEMBER set | SRANDMEMBER set number | SINTER set set | SUNION set set
    SDIFF set set | SINTERCARD 2 set set | SINTERSTORE side-set set set | SDIFFSTORE side-set set set
    SUNIONSTORE set main-set side-set | ZRANGE zset 0 -1 WITHSCORES | ZSCAN zset 0 COUNT 1000000 | ZRANDMEMBER zset number
    ZUNION 2 zset zset WITHSCORES | ZINTER 2 zset set WITHSCORES | ZDIFF 2 zset zset | ZINTERCARD 2 zset zset
    ZUNIONSTORE zset 2 main-zset side-zset AGGREGATE MAX | ZINTERSTORE side-zset 2 main-zset set WEIGHTS 2 1
    ZDIFFSTORE side-zset 2 zset zset | ZRANGESTORE side-zset zset ranks | ZREMRANGEBYLEX tied lex lex
    GET string | MGET string any | APPEND string member | SETRANGE string count member
    COPY main-hash side-hash REPLACE | COPY main-list side-list REPLACE | COPY main-set side-set | COPY main-zset side-zset
    RENAME side-hash renamed | RENAME side-list renamed | RENAMENX side-zset renamed | DEL side renamed | PEXPIREAT side 1
""")
# Inside a transaction, these do not wait.
BLOCKING = forms("""
    BLPOP list list 0 | BRPOP list 0 | BLMOVE list list end end 0 | BRPOPLPUSH list list 0 | BLMPOP 0 1 list end
    BZPOPMIN zset zset 0 | BZPOPMAX zset 0 | BZMPOP 0 1 zset extreme
""")
WRONG_TYPE = forms("""
    HSET fixed-list member number | HGET fixed-zset member | RPUSH fixed-set member | LPOP fixed-string | GET fixed-list
    SADD fixed-hash member | SPOP fixed-zset | ZADD fixed-set score member | ZSCORE fixed-hash member | INCR fixed-set
    LMOVE list fixed-hash end end | SMOVE fixed-set fixed-list member | SUNIONSTORE side-set set fixed-hash
""")

# ARGV has the commands, each after the number of its words.
SCRIPT = """
local replies, at = {}, 1
while at <= #ARGV do
    local last = at + ARGV[at]
    replies[#replies + 1] = redis.%s(unpack(ARGV, at + 1, last))
    at = last + 1
end
return replies
"""


def keys_of(commands):
    return sorted({word for command in commands for word in command if word.startswith("{")})


@dataclass
class Request:
    kind: str  # "command", "transaction", or a script that uses "call" or "pcall"
    commands: list

    @property
    def is_script(self):
        return self.kind in ("call", "pcall")

    def as_sent(self):
        if self.kind == "command":
            return self.commands
        if self.kind == "transaction":
            return [["MULTI"], *self.commands, ["EXEC"]]
        keys = keys_of(self.commands)
        arguments = [word for command in self.commands for word in (len(command), *command)]
        return [["EVAL", SCRIPT % self.kind, len(keys), *keys, *arguments]]


def request(kind, *lines):
    return Request(kind, [line.split() for line in lines])


@dataclass
class Size:
    name: str
    members: int
    member_bytes: int

    @property
    def is_large(self):
        return self.members * self.member_bytes > 100_000


FULL = Size("1 MiB", 1100, 1000)
MANY = Size("25,000 members", 25_000, 16)
# Around 128 bytes, the length of a member takes a second byte.
SIZES = [Size("empty", 0, 4), Size("1 KiB", 64, 14), Size("16 KiB", 128, 127), MANY, FULL]


class Generator:
    """Requests for one slot. Each type has a main key of the given size, a side key that starts empty, and a fixed key."""

    def __init__(self, draw, tag, size):
        self.draw = draw
        self.prefix = f"{{{tag}}}"
        self.size = size

    def member(self, number):
        return f"m{number}".ljust(self.size.member_bytes + number % 3 - 1, "x")

    def word(self, word):
        """What a word of a form stands for."""
        draw = self.draw
        span = self.size.members + 4
        match word:
            case "string" | "hash" | "list" | "set" | "zset":
                return self.word(draw.choice(["main-", "main-", "main-", "side-"]) + word)
            case "any":
                return self.word(draw.choice(TYPES))
            case "side":
                return self.word(f"side-{draw.choice(TYPES)}")
            case "member":
                # A few members come up often, so that commands meet each other in large collections too.
                return self.member(draw.randrange(draw.choice([8, 2 * span, 2 * span])))
            case "number":
                return str(draw.randint(-5, 5))
            case "count":
                return str(draw.randint(0, 3))
            case "positive":
                return str(draw.randint(1, 3))
            case "index":
                return str(draw.randint(-span, span))
            case "ranks":
                first = draw.choice([0, -4, draw.randint(1, span), draw.randint(-span, -4)])
                return f"{first} {first + draw.randint(0, 3)}"
            case "score":
                # Quarters are exact, and all versions of Redis print them alike.
                return str(draw.randint(-span, span) / 4)
            case "scores":
                low = float(self.word("score"))
                return f"({low} {low + 0.75}"
            case "bound":
                return draw.choice(["-inf", "+inf", self.word("score"), "(" + self.word("score")])
            case "lex":
                return draw.choice(["-", "+", "[" + self.word("member"), "(" + self.word("member")])
            case "condition":
                return draw.choice(["NX", "XX", "GT", "LT"])
            case "end":
                return draw.choice(["LEFT", "RIGHT"])
            case "extreme":
                return draw.choice(["MIN", "MAX"])
        return self.prefix + word if word.islower() else word

    def request(self, kind, *chosen):
        return request(kind, *(" ".join(map(self.word, form.split())) for form in chosen))

    def fill(self):
        """Brings the main keys to their size, or to within a few members of the limit."""
        fixed = ["SET fixed-string 1", "HSET fixed-hash 1 1", "RPUSH fixed-list 1", "SADD fixed-set 1", "ZADD fixed-zset 1 1"]
        requests = [self.request("transaction", *fixed)]
        room = VALUE_BYTES_MAX - 2000
        # The last column is what a long member takes beyond its own bytes.
        for start, entry, overhead in [
            ("HSET main-hash", "{member} 0", 4),
            ("RPUSH main-list", "{member}", 2),
            ("SADD main-set", "{member}", 2),
            ("ZADD main-zset", "{score} {member}", 11),
        ]:
            count = min(self.size.members, room // (self.size.member_bytes + overhead))
            entries = [entry.format(member=self.member(2 * number), score=self.word("score")) for number in range(count)]
            for first in range(0, count, 5000):
                requests.append(request("command", " ".join([*map(self.word, start.split()), *entries[first : first + 5000]])))
        if length := min(self.size.members * self.size.member_bytes, room):
            requests.append(self.request("command", "SET main-string " + "S" * length))
        return requests

    def random(self, kind, length=1):
        draw = self.draw
        costly = 1 if self.size.is_large else 25
        if self.size.is_large and kind in ("call", "pcall"):
            costly = 0  # A whole large collection would exceed the memory of a script.
        growing = 0 if self.size == FULL and length > 1 and draw.random() < 0.5 else 40
        weights = [growing if self.size.members else 15, 70, costly, 3 if kind == "transaction" else 0, draw.choice([0, 5])]
        tables = draw.choices([GROWING, USUAL, COSTLY, BLOCKING, WRONG_TYPE], weights, k=length)
        return self.request(kind, *map(draw.choice, tables))

    def script(self):
        return self.random(self.draw.choice(["call", "pcall"]), self.draw.randint(1, 8))

    def anything(self):
        kind = self.draw.choice(["command", "command", "transaction", "script"])
        if kind == "script":
            return self.script()
        return self.random(kind, 1 if kind == "command" else self.draw.randint(1, 8))

    def beyond_limits(self):
        """Requests that exceed each limit if the main keys are full, between changes that must then not happen."""
        long = "L" * 10_000
        requests = []
        for start in ["HSET main-hash 1", "RPUSH main-list", "SADD main-set", "ZADD main-zset 1", "APPEND main-string"]:
            requests.append(self.request("command", f"{start} {long}"))
            for kind in ("transaction", "call", "pcall"):
                changes = ["INCR counter", "EXPIRE any 90000", "LMOVE main-list side-list end end", "ZPOPMIN main-zset"]
                changes += ["HDEL main-hash member", "SPOP main-set"]
                requests.append(self.request(kind, *changes, f"{start} {long}", "INCR counter"))
        requests.append(self.request("command", "MGET" + " main-string" * 5))
        requests.append(self.request("transaction", "LPOP main-list", *["HGETALL main-hash"] * 6))
        requests.append(self.request("transaction", "LPOP main-list", *["SUNIONSTORE side-set main-set"] * 30))
        return requests
