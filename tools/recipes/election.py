"""An election: a lock whose value says where the leader is."""

import itertools
from collections.abc import Iterator

from configuration import follow
from lock import lock


def leaders(name: str) -> Iterator[str | None]:
    """Yields the leader's value, or None while there is no leader: now, and after each change."""
    # Every renewal of the lock is a change, so drop the repeats.
    for leader, _ in itertools.groupby(pairs.get(name) for pairs in follow(name)):
        yield leader


if __name__ == "__main__":
    observed = leaders("leader")
    print(next(observed))  # None
    with lock("leader", "10.0.0.7:80") as (check, is_held):
        # Lead while is_held(), and write with `check`.
        print(next(observed))  # 10.0.0.7:80
    print(next(observed))  # None
