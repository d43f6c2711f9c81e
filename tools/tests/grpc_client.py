"""A client of the gRPC services in another language: puts, gets, watches and makes admin calls.

Usage: grpc_client.py [--certificate FILES | --token FILE] ADDRESS...   (where the nodes serve gRPC; the modules generated from
engine/gateway/proto must be importable). With FILES.pem and FILES.key it is a user who may read and write the keys that
begin with shop/, and nothing else. Exit code 0: everything was as the .proto files promise. tools/tests/grpc_client.sh
calls it.
"""

import json
import pathlib
import sys
import threading

import grpc
from admin.v1 import admin_pb2, admin_pb2_grpc
from kv.v1 import kv_pb2, kv_pb2_grpc

PATIENCE_S = 10


def trailers(error):
    return {name: value for name, value in error.trailing_metadata()}


def check_keys(channels):
    """A write through one node is readable through all nodes."""
    first = kv_pb2_grpc.KVServiceStub(channels[0])
    written = first.Put(kv_pb2.PutRequest(key=b"python", value=b"\x00grpc\xff"), timeout=PATIENCE_S)
    assert written.position.index > 0 and written.position.term > 0, written
    for channel in channels:
        read = kv_pb2_grpc.KVServiceStub(channel).Get(kv_pb2.GetRequest(key=b"python", with_version=True), timeout=PATIENCE_S)
        assert read.found and read.value == b"\x00grpc\xff" and read.version == written.version, read
    swapped = first.CompareAndSet(
        kv_pb2.CompareAndSetRequest(key=b"python", value=b"2", expected_version=written.version), timeout=PATIENCE_S
    )
    assert swapped.swapped and swapped.version > written.version, swapped
    ttl = kv_pb2.ExecuteRequest(commands=[kv_pb2.Command(words=[b"TTL", b"python"])])
    for time_to_live, expires in (({"ttl_ms": 600_000}, True), ({"keep_ttl": True}, True), ({}, False)):
        request = kv_pb2.CompareAndSetRequest(key=b"python", value=b"2", expected_value=b"2", **time_to_live)
        assert first.CompareAndSet(request, timeout=PATIENCE_S).swapped
        assert (first.Execute(ttl, timeout=PATIENCE_S).replies[0].integer > 0) == expires, time_to_live
    assert first.Delete(kv_pb2.DeleteRequest(key=b"python"), timeout=PATIENCE_S).existed


def check_batches(channel):
    stub = kv_pb2_grpc.KVServiceStub(channel)
    items = [kv_pb2.KeyValue(key=b"batch/%d" % number, value=b"%d" % number) for number in range(20)]
    done = stub.PutBatch(kv_pb2.PutBatchRequest(items=items), timeout=PATIENCE_S)
    assert len(done.items) == 20 and all(item.WhichOneof("result") == "done" for item in done.items), done
    page = stub.Range(kv_pb2.RangeRequest(prefix=b"batch/", limit=15), timeout=PATIENCE_S)
    rest = stub.Range(kv_pb2.RangeRequest(prefix=b"batch/", start=page.next_start), timeout=PATIENCE_S)
    listed = [item.key for item in page.items] + [item.key for item in rest.items]
    assert page.more and not rest.more and listed == sorted(item.key for item in items), listed


def check_watch(writer, watcher):
    """Every change is delivered once, in order, including those from before the watch began."""
    stub = kv_pb2_grpc.KVServiceStub(writer)
    stub.Put(kv_pb2.PutRequest(key=b"{w}1", value=b"before"), timeout=PATIENCE_S)
    call = kv_pb2_grpc.KVServiceStub(watcher).Watch(kv_pb2.WatchRequest(prefix=b"{w}", from_index=1), timeout=PATIENCE_S)
    events, started = [], threading.Event()

    def write():
        started.wait(PATIENCE_S)
        stub.Put(kv_pb2.PutRequest(key=b"{w}2", value=b"while"), timeout=PATIENCE_S)
        stub.Delete(kv_pb2.DeleteRequest(key=b"{w}1"), timeout=PATIENCE_S)

    thread = threading.Thread(target=write)
    thread.start()
    for told in call:
        if told.WhichOneof("told") == "event":
            started.set()
            events.append(told.event)
        if len(events) == 3:
            break
    call.cancel()
    thread.join()
    seen = [(event.key, event.value if event.HasField("value") else None) for event in events]
    assert seen == [(b"{w}1", b"before"), (b"{w}2", b"while"), (b"{w}1", None)], seen
    versions = [event.version for event in events]
    assert versions == sorted(set(versions)), versions


def check_admin(channels):
    ids = set()
    for channel in channels:
        info = admin_pb2_grpc.AdminServiceStub(channel).GetNodeInfo(admin_pb2.GetNodeInfoRequest(), timeout=PATIENCE_S)
        assert info.leader_id > 0 and info.current_term > 0 and info.last_applied > 0, info
        ids.add(info.id)
    assert len(ids) == len(channels), ids
    stub = admin_pb2_grpc.AdminServiceStub(channels[-1])
    status = stub.GetClusterStatus(admin_pb2.GetClusterStatusRequest(), timeout=PATIENCE_S)
    assert status.live_nodes == status.total_nodes == len(channels), status
    to = next(node for node in ids if node != status.groups[0].leader_id)
    moved = stub.TransferLeadership(admin_pb2.TransferLeadershipRequest(group=0, to=to), timeout=PATIENCE_S)
    assert moved.leader_id == to, moved


def check_errors(channel):
    try:
        kv_pb2_grpc.KVServiceStub(channel).Put(kv_pb2.PutRequest(key=b"", value=b"v"), timeout=PATIENCE_S)
    except grpc.RpcError as error:
        assert error.code() == grpc.StatusCode.INVALID_ARGUMENT, error
        told = trailers(error)
        assert told["ringraft-reason"] == "BAD_REQUEST" and told["ringraft-retryable"] == "false", told
    else:
        raise AssertionError("an empty key was taken")


def refused(call, request):
    try:
        call(request, timeout=PATIENCE_S)
    except grpc.RpcError as error:
        assert error.code() == grpc.StatusCode.PERMISSION_DENIED, error
        assert "user shop may not" in error.details(), error
        assert trailers(error)["ringraft-reason"] == "FORBIDDEN", trailers(error)
    else:
        raise AssertionError(f"a user of few rights may not do this: {request}")


def credentials_of(kind, path):
    """Credentials from a certificate with its key, or from a token."""
    read = lambda path: pathlib.Path(path).read_bytes()
    authority = read(pathlib.Path(path).with_name("authority.pem"))
    if kind == "--certificate":
        return grpc.ssl_channel_credentials(authority, read(path + ".key"), read(path + ".pem"))
    token = grpc.access_token_call_credentials(json.loads(read(path))["token"])
    return grpc.composite_channel_credentials(grpc.ssl_channel_credentials(authority), token)


def check_rights(credentials, addresses):
    """On every node a user can do what their roles allow, and nothing else."""
    for address in addresses:
        channel = grpc.secure_channel(address, credentials)
        keys, admin = kv_pb2_grpc.KVServiceStub(channel), admin_pb2_grpc.AdminServiceStub(channel)
        keys.Put(kv_pb2.PutRequest(key=b"shop/1", value=b"1"), timeout=PATIENCE_S)
        assert keys.Get(kv_pb2.GetRequest(key=b"shop/1"), timeout=PATIENCE_S).value == b"1"
        refused(keys.Put, kv_pb2.PutRequest(key=b"other", value=b"1"))
        refused(keys.Get, kv_pb2.GetRequest(key=b"other", with_version=True))
        refused(keys.GetBatch, kv_pb2.GetBatchRequest(keys=[b"shop/1", b"other"]))
        refused(keys.Range, kv_pb2.RangeRequest(prefix=b"sho"))
        refused(lambda request, timeout: next(keys.Watch(request, timeout=timeout)), kv_pb2.WatchRequest(prefix=b"shop/"))
        refused(admin.GetClusterStatus, admin_pb2.GetClusterStatusRequest())
        refused(admin.RemoveNode, admin_pb2.RemoveNodeRequest(id=3))
        refused(admin.TakeSnapshot, admin_pb2.TakeSnapshotRequest(group=0))
    print(f"a user of few rights at {len(addresses)} nodes: all as promised")


def main():
    if sys.argv[1].startswith("--"):
        return check_rights(credentials_of(sys.argv[1], sys.argv[2]), sys.argv[3:])
    channels = [grpc.insecure_channel(address) for address in sys.argv[1:]]
    assert channels, "addresses of the nodes are missing"
    check_keys(channels)
    check_batches(channels[0])
    check_watch(channels[0], channels[-1])
    check_admin(channels)
    check_errors(channels[0])
    print(f"put, get, compare, batch, range, watch and admin calls at {len(channels)} nodes: all as promised")


if __name__ == "__main__":
    main()
