"""A lock that queues its waiters, renews itself and has a fencing token.

It uses the same keys as `ringraft lock` and the Rust client. tools/docs/recipes.md explains them.
"""

import contextlib
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Sequence

from cluster import execute
from configuration import follow


def now() -> float:
    """Seconds on a monotonic clock that also counts a suspend."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


@contextlib.contextmanager
def every(seconds: float, action: Callable[[], object]) -> Iterator[None]:
    """Repeats an action in the background."""
    done = threading.Event()

    def repeat() -> None:
        while not done.wait(seconds):
            with contextlib.suppress(Exception):  # the next round tries again
                action()

    threading.Thread(target=repeat, daemon=True).start()
    try:
        yield
    finally:
        done.set()


def take(name: str, token_key: str, *claim: Sequence[object]) -> tuple[float, int]:
    """Queues for a lock, and runs the commands that claim it. Returns when they were sent, and the token."""
    me = uuid.uuid4().hex
    waiters = f"{token_key}:waiters"
    waiter = f"{token_key}:waiter:"
    stay = ["SET", waiter + me, "", "PX", 10_000], ["PEXPIRE", waiters, 30_000]
    with every(5, lambda: execute({}, *stay)):
        for pairs in follow(name):
            if name in pairs and me in pairs.get(waiters, ""):
                continue
            queue = execute({}, ["LPOS", waiters, me], ["LINDEX", waiters, 0])
            assert queue, "a request without checks is always applied"
            position, first = queue[0]
            if position is None:
                execute({}, ["RPUSH", waiters, me], *stay)
            elif first == me:
                sent = now()
                if taken := execute({name: 0}, *claim, ["LREM", waiters, 1, me], ["DEL", waiter + me]):
                    return sent, taken[1]
            elif waiter + first not in pairs:  # the first waiter has died
                execute({waiter + first: 0}, ["LREM", waiters, 1, first])
    raise ConnectionError("the watch has ended")


@contextlib.contextmanager
def lock(name: str, value: str, ttl: float = 10.0) -> Iterator[tuple[dict[str, int], Callable[[], bool]]]:
    """Waits for a lock whose name has no braces. Yields the check of its token, and a function that says if it is held."""
    token_key = f"{name}:token{{{name}}}"
    lease_key = f"{token_key}:ringraft-lease"
    expiry = ["PX", int(ttl * 1000)]
    lease = ["SET", lease_key, "", "PX", int(ttl * 2000)]
    sent, token = take(name, token_key, ["SET", name, value, *expiry], ["SET", token_key, value], lease)
    check = {token_key: token}
    until = sent + 0.8 * ttl  # counted from before the request, and with a margin

    def renew() -> None:
        nonlocal until
        if (sent := now()) < until:
            reply = execute(check, ["SET", name, value, "IFEQ", value, *expiry], lease)
            until = sent + 0.8 * ttl if reply and reply[0][0] == "OK" and now() < until else 0

    try:
        with every(ttl / 4, renew):
            yield check, lambda: now() < until
    finally:
        execute(check, ["DELIFEQ", name, value], ["DEL", token_key, lease_key])


if __name__ == "__main__":
    with lock("job", "worker-1") as (check, is_held):
        print(is_held())  # True
        written = execute(check, ["SET", "{job}result", "done"])
        print(written and written[0])  # ['OK']
    print(execute(check, ["SET", "{job}result", "late"]))  # None
