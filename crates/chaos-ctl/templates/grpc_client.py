"""A client for a Raft with two gRPC methods: one names the leader, and one proposes an entry. Needs `pip install grpcio-tools`.

It reads the message types from the .proto file. The value goes into the request's first bytes or string field. A response has
succeeded if its first bool field is true. It names the leader by an address, or else by a field whose name ends in `id`.
"""

import json
import os
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import grpc  # type: ignore[import-untyped]
from google.protobuf import message_factory  # type: ignore[import-untyped]

PORTS = os.environ["NODES"].split(",")
HOST = f"[{os.environ['HOST']}]" if ":" in os.environ["HOST"] else os.environ["HOST"]
OWN = int(os.environ["ID"]) - 1
OPTIONS = [("grpc.initial_reconnect_backoff_ms", 100), ("grpc.max_reconnect_backoff_ms", 100), ("grpc.enable_http_proxy", 0)]
CHANNELS = [grpc.insecure_channel(f"{HOST}:{port}", OPTIONS) for port in PORTS]
PROTO = Path(os.environ["HERE"], os.environ["PROTO"])
if not PROTO.is_file():
    sys.exit(f"{PROTO} does not exist: set PROTO in the system file")
sys.path.insert(0, str(PROTO.parent))
SERVICES = grpc.protos(PROTO.name).DESCRIPTOR.services_by_name.values()


class Method:
    def __init__(self, setting: str) -> None:
        wanted = os.environ[setting]
        method = next((method for service in SERVICES for method in service.methods if method.name == wanted), None)
        if method is None:
            sys.exit(f"{PROTO.name} has no method {wanted}: set {setting} in the system file")
        self.request, response = map(message_factory.GetMessageClass, (method.input_type, method.output_type))
        path = f"/{method.containing_service.full_name}/{wanted}"
        self.nodes = [channel.unary_unary(path, self.request.SerializeToString, response.FromString) for channel in CHANNELS]


GET_LEADER, PROPOSE = Method("GET_LEADER"), Method("PROPOSE")
PAYLOAD = next(field for field in PROPOSE.request.DESCRIPTOR.fields if field.type in (field.TYPE_BYTES, field.TYPE_STRING))
leader = OWN


def scalars(message: Any) -> Iterator[tuple[str, object]]:
    for field, value in message.ListFields():
        yield from scalars(value) if hasattr(value, "ListFields") else [(field.name, value)]


def named_leader(response: Any) -> int | None:
    ports = [str(value).rpartition(":")[2] for _, value in scalars(response) if ":" in str(value)]
    ids = [value - 1 for name, value in scalars(response) if name.endswith("id") and isinstance(value, int)]
    return next(iter([PORTS.index(port) for port in ports if port in PORTS] + [id for id in ids if 0 <= id < len(PORTS)]), None)


def status() -> dict[str, object]:
    return {"leader": named_leader(GET_LEADER.nodes[OWN](GET_LEADER.request(), timeout=1)) == OWN}


def append(value: str) -> dict[str, object]:
    """Sends the entry again only if no node has accepted it, so that it cannot be committed twice."""
    global leader
    request = PROPOSE.request(**{PAYLOAD.name: value.encode() if PAYLOAD.type == PAYLOAD.TYPE_BYTES else value})
    deadline = time.monotonic() + 5
    while time.monotonic() < deadline:
        asked, leader = leader, (leader + 1) % len(PORTS)
        try:
            response = PROPOSE.nodes[asked](request, timeout=1)
        except grpc.RpcError as error:
            if "failed to connect" not in error.details():
                raise
        else:
            flags = [getattr(response, field.name) for field in response.DESCRIPTOR.fields if field.type == field.TYPE_BOOL]
            if all(flags[:1]):
                leader = asked
                return {}
            if (hint := named_leader(response)) is not None:
                leader = hint
        time.sleep(0.01)
    return {"result": "fail", "error": "no node accepted the entry"}


# To check for lost writes, add an operation `list` that returns {"values": [the entries that node OWN has applied, in order]}.
for line in sys.stdin:
    request = json.loads(line)
    try:
        answer = {"result": "ok", **(status() if request["op"] == "status" else append(request["value"]))}
    except grpc.RpcError as error:
        answer = {"result": "unknown", "error": f"{error.code().name}: {error.details()}"}
    print(json.dumps({"id": request["id"], **answer}), flush=True)
