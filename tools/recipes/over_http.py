"""The two calls that the recipes need, over HTTP: pip install requests

They know one node, raise every error, and treat keys and values as text. A real program tries the next node.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import requests

NODE = "http://localhost:8081"


def execute(checks: Mapping[str, int], *commands: Sequence[object]) -> tuple[list[Any], int] | None:
    """Runs the commands if each key of `checks` has its version. Returns (results, new version), or None."""
    body: dict[str, Any] = {
        "checks": [{"key": key, "version": version} for key, version in checks.items()],
        "commands": commands,
    }
    response = requests.post(f"{NODE}/commands", json=body, timeout=10)
    if response.status_code == 412:
        return None
    response.raise_for_status()
    reply = response.json()
    return reply["results"], reply.get("version", 0)


def events(prefix: str) -> Iterator[tuple[str, str, str]]:
    """Yields (kind, key, value): reset, a put for each key, complete, and then each put and delete."""
    with requests.get(f"{NODE}/watch", {"prefix": prefix, "list": "true"}, stream=True, timeout=30) as response:
        response.raise_for_status()
        for line in response.iter_lines(chunk_size=None):
            if line.startswith(b"event: "):
                kind = line.removeprefix(b"event: ").decode()
            elif line.startswith(b"data: "):
                data = json.loads(line.removeprefix(b"data: "))
                if kind == "failed":
                    raise ConnectionError(data["message"])
                yield kind, data.get("key", ""), data.get("value", "")
    raise ConnectionError("the node has ended the watch")
