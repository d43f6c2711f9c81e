"""The two calls that the recipes need, over gRPC. tools/docs/grpc.md shows how to generate the package `kv`.

They know one node, raise every error, and treat keys and values as text. A real program tries the next node.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import grpc
from kv.v1 import kv_pb2, kv_pb2_grpc  # type: ignore[import-not-found]

node = kv_pb2_grpc.KVServiceStub(grpc.insecure_channel("localhost:8081"))


def execute(checks: Mapping[str, int], *commands: Sequence[object]) -> tuple[list[Any], int] | None:
    """Runs the commands if each key of `checks` has its version. Returns (results, new version), or None."""
    request = kv_pb2.ExecuteRequest(
        checks=[kv_pb2.Check(key=key.encode(), version=version) for key, version in checks.items()],
        commands=[kv_pb2.Command(words=[str(word).encode() for word in words]) for words in commands],
    )
    response = node.Execute(request, timeout=10)
    if not response.applied:
        return None
    results = [None if reply.nothing else getattr(reply, reply.WhichOneof("kind")) for reply in response.replies]
    return [result.decode() if isinstance(result, bytes) else result for result in results], response.version


def events(prefix: str) -> Iterator[tuple[str, str, str]]:
    """Yields (kind, key, value): reset, a put for each key, complete, and then each put and delete."""
    for response in node.Watch(kv_pb2.WatchRequest(prefix=prefix.encode(), list=True)):
        kind = response.WhichOneof("told")
        if kind == "event":
            kind = "put" if response.event.HasField("value") else "delete"
        yield kind, response.event.key.decode(), response.event.value.decode()
    raise ConnectionError("the node has ended the watch")
