"""A lock, an election, a configuration and a counter with redis-py: pip install redis

The Redis protocol has neither versions nor watches here. So a counter makes the tokens, and a list wakes the waiters.
The counter never stays below the time in microseconds, so tokens also rise after FLUSHALL or a restore, unless the clocks
were set back.
"""

import contextlib
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from redis.cluster import RedisCluster
from redis.exceptions import RedisError

client = RedisCluster(host="127.0.0.1", port=7000, decode_responses=True)

# KEYS are the lock, its latest token, and the list that waiters block on.
TAKE = """
if not redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return nil end
local time = redis.call('TIME')
local token = math.max((redis.call('GET', KEYS[2]) or 0) + 1, time[1] * 1000000 + time[2])
redis.call('SET', KEYS[2], string.format('%.0f', token))
return token"""
IF_HELD = "if redis.call('GET', KEYS[2]) ~= ARGV[1] or redis.call('EXISTS', KEYS[1]) == 0 then return nil end "
RUN = IF_HELD + "return redis.call(unpack(ARGV, 2))"
RELEASE = IF_HELD + "redis.call('DEL', KEYS[1], KEYS[3]) return redis.call('RPUSH', KEYS[3], 1)"


def now() -> float:
    """Seconds on a monotonic clock that also counts a suspend."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


@contextlib.contextmanager
def lock(name: str, value: str, ttl: float = 10.0) -> Iterator[tuple[int, Callable[..., Any], Callable[[], bool]]]:
    """Waits for a lock. Yields its token, a function that runs a command only while it is held, and one that says if it is."""
    keys = [f"{{{name}}}{part}" for part in ("lock", "token", "free")]
    ttl_ms = int(ttl * 1000)
    while True:
        until = now() + 0.8 * ttl  # counted from before the request, and with a margin
        if token := client.eval(TAKE, 3, *keys, value, ttl_ms):
            break
        # Sleep until the lock is released or may have expired, but not past the timeout of the client's socket.
        client.blpop(keys[2], timeout=min(max(client.pttl(keys[0]), 10), 4000) / 1000)
    done = threading.Event()

    def run(*command: str | int) -> Any:
        return client.eval(RUN, 3, *keys, token, *command)

    def renew() -> None:
        nonlocal until
        while not done.wait(ttl / 4) and (sent := now()) < until:
            with contextlib.suppress(RedisError):  # the next round tries again
                until = sent + 0.8 * ttl if run("PEXPIRE", keys[0], ttl_ms) and now() < until else 0

    threading.Thread(target=renew, daemon=True).start()
    try:
        yield token, run, lambda: now() < until
    finally:
        done.set()
        client.eval(RELEASE, 3, *keys, token)


if __name__ == "__main__":
    # A lock.
    with lock("job", "worker-1") as (token, run, is_held):
        print(run("SET", "{job}result", "done"))  # OK
    print(run("SET", "{job}result", "late"))  # None

    # An election.
    with lock("leader", "10.0.0.7:80"):
        print(client.get("{leader}lock"))  # 10.0.0.7:80

    # Configuration: one hash, so a read sees all of a change. Read it again from time to time.
    client.hset("config", mapping={"colour": "red", "size": 3})
    print(client.hgetall("config"))  # {'colour': 'red', 'size': '3'}

    # A counter.
    client.set("visits", 0)
    print(client.incrby("visits", 5))  # 5
