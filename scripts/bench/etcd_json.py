"""Calls to etcd's JSON API, which both systems have at their client ports."""

import base64
import contextlib
import http.client
import json
from typing import Any

import common
from common import Cluster

HOST = "127.0.0.1"
# The position of the client port among the ports of a member.
CLIENT = 1
# The time limit of a call. etcdctl has the same.
CALL_S = 5


def call(cluster: Cluster, member: int, path: str, request: dict[str, object], timeout_s: float = CALL_S) -> dict[str, Any] | None:
    """Returns nothing if the call fails. It is an error if a server has exited."""
    cluster.require_running()
    connection = http.client.HTTPConnection(HOST, Cluster.port(cluster, member, CLIENT), timeout=timeout_s)
    with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
        connection.request("POST", f"/v3/{path}", json.dumps(request))
        response = connection.getresponse()
        if response.status == http.HTTPStatus.OK:
            return dict(json.load(response))
    return None


def serves(cluster: Cluster, member: int) -> bool:
    """Whether the member answers a linearizable get."""
    return call(cluster, member, "kv/range", {"key": base64.b64encode(b"any").decode()}) is not None


def await_service(cluster: Cluster, member: int, limit_s: float) -> None:
    common.wait_until(f"member {member} of {cluster.place.name}", lambda: serves(cluster, member), limit_s)


def count_keys(cluster: Cluster, member: int) -> int:
    everything = base64.b64encode(b"\0").decode()
    request: dict[str, object] = {"key": everything, "range_end": everything, "count_only": True}
    answer = common.wait_until("the number of keys", lambda: call(cluster, member, "kv/range", request), common.READY_S)
    return int(answer.get("count", 0))


def status(cluster: Cluster, member: int) -> dict[str, Any]:
    return dict(common.wait_until(f"the status of member {member}", lambda: call(cluster, member, "maintenance/status", {}), common.READY_S))


def leader(cluster: Cluster) -> int:
    """Waits until one of the running members is the leader, and returns it."""

    def find() -> int | None:
        for member in cluster.servers:
            found = status(cluster, member)
            if found.get("leader") == found["header"]["member_id"]:
                return int(member)
        return None

    return int(common.wait_until("a leader", find, common.READY_S))
