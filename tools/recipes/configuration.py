"""Settings that are always current: one watch gives the present keys and then their changes."""

from collections.abc import Iterator

from cluster import events, execute


def follow(prefix: str) -> Iterator[dict[str, str]]:
    """Yields all pairs with the prefix: now, and after each change."""
    pairs: dict[str, str] = {}
    complete = False
    for kind, key, value in events(prefix):
        if kind == "reset":
            pairs.clear()
            complete = False
        elif kind == "put":
            pairs[key] = value
        elif kind == "delete":
            pairs.pop(key, None)
        elif kind == "complete":
            complete = True
        if complete:
            yield dict(pairs)


if __name__ == "__main__":
    execute({}, ["SET", "config/colour", "red"])
    settings = follow("config/")
    print(next(settings))  # {'config/colour': 'red'}
    execute({}, ["SET", "config/colour", "blue"])
    print(next(settings))  # {'config/colour': 'blue'}
