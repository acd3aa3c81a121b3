"""Uses etcd's API through grpcio, with one channel to all addresses, as in docs/guides/other-languages.md.

The channel connects to the first address that accepts it, and stays there until the connection ends.
"""

import importlib
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

# The type checker runs without these modules.
grpc = importlib.import_module("grpc")
messages = importlib.import_module("etcd.store_pb2")
services = importlib.import_module("etcd.rpc_pb2_grpc")

TIMEOUT_S = 5
REOPEN_PAUSE_S = 0.5


def report(line: str) -> None:
    """Writes the line in one piece, because several threads report."""
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def repeat(request: object, interval: float | None, has_ended: threading.Event) -> Iterator[object]:
    """Keeps a request stream open until the call has ended. Without an interval, it sends the request once."""
    yield request
    while not has_ended.wait(interval):
        yield request


def responses(method: Any, request: object, interval: float | None = None) -> Iterator[Any]:
    """Yields the responses of one stream, and pauses after its end."""
    has_ended = threading.Event()
    with suppress(grpc.RpcError):
        yield from method(repeat(request, interval, has_ended))
    has_ended.set()
    time.sleep(REOPEN_PAUSE_S)


def watch(channel: Any, prefix: bytes, is_watching: threading.Event) -> None:
    end = prefix[:-1] + bytes([prefix[-1] + 1])
    revision = 0
    while True:
        create = messages.WatchCreateRequest(key=prefix, range_end=end, start_revision=revision + 1)
        for response in responses(services.WatchStub(channel).Watch, messages.WatchRequest(create_request=create)):
            is_watching.set()
            for event in response.events:
                revision = event.kv.mod_revision
                report(f"event {event.kv.key.decode()}")


def renew(channel: Any, lease: Any, is_renewing: threading.Event) -> None:
    while True:
        for response in responses(services.LeaseStub(channel).LeaseKeepAlive, messages.LeaseKeepAliveRequest(ID=lease.ID), lease.TTL / 3):
            is_renewing.set()
            if response.TTL <= 0:
                report("lost the lease has expired")


def put(store: Any, number: str) -> None:
    try:
        store.Put(messages.PutRequest(key=b"puts/grpcio", value=number.encode()), timeout=TIMEOUT_S)
        report(f"ok {number}")
    except grpc.RpcError as error:
        report(f"failed {number} {error.code().name}")


def main() -> None:
    ttl, lease_key, prefix, *addresses = sys.argv[1:]
    channel = grpc.insecure_channel(f"ipv4:{','.join(addresses)}")
    store = services.KVStub(channel)
    lease = services.LeaseStub(channel).LeaseGrant(messages.LeaseGrantRequest(TTL=int(ttl)), timeout=TIMEOUT_S)
    store.Put(messages.PutRequest(key=lease_key.encode(), lease=lease.ID), timeout=TIMEOUT_S)
    for stream, subject in (watch, prefix.encode()), (renew, lease):
        has_response = threading.Event()
        threading.Thread(target=stream, args=(channel, subject, has_response), daemon=True).start()
        has_response.wait()
    report("ready")
    for line in sys.stdin:
        threading.Thread(target=put, args=(store, line.strip()), daemon=True).start()


if __name__ == "__main__":
    main()
