"""Three members of this server or of etcd. The trial itself uses their JSON API."""

import base64
import json
import os
import subprocess
from abc import ABC, abstractmethod
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any, ClassVar

from guides.machines import Failure, require

from .sandbox import (
    AFFECTED,
    LEADER,
    MEMBERS,
    Command,
    Disk,
    Sandbox,
    holds_within,
    host,
    wait_until,
)
from .tools import ETCD

CLIENT_PORT = 2379
PEER_PORT = 2380
BULK_VALUE_BYTES = 100_000

Json = dict[str, Any]


def endpoint(member: int) -> str:
    return f"{host(member)}:{CLIENT_PORT}"


# What each client is configured with.
ENDPOINTS = [endpoint(member) for member in sorted(MEMBERS, key=lambda member: member != AFFECTED)]


def encode(data: str | bytes) -> str:
    return base64.b64encode(data.encode() if isinstance(data, str) else data).decode()


def fetch(member: int, path: str, body: Json | None = None, timeout: float = 5) -> bytes:
    try:
        with closing(HTTPConnection(endpoint(member), timeout=timeout)) as connection:
            connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body).encode())
            response = connection.getresponse()
            content = response.read()
    except (OSError, HTTPException) as error:
        raise Failure(f"{path} at member {member}: {error!r}") from None
    require(response.status == HTTPStatus.OK, f"{path} at member {member}: {content[:200].decode(errors='replace')}")
    return content


def call(member: int, method: str, timeout: float = 5, **fields: object) -> Json:
    response: Json = json.loads(fetch(member, f"/v3/{method}", fields, timeout))
    return response


def put(key: str, value: str | bytes, lease: int = 0, member: int = LEADER) -> Json:
    return call(member, "kv/put", key=encode(key), value=encode(value), lease=lease)


def created_at(key: str) -> int | None:
    """The revision that created the key. It changes if the key expires and is written again."""
    pairs = call(LEADER, "kv/range", key=encode(key)).get("kvs")
    return int(pairs[0]["create_revision"]) if pairs else None


def write_bulk(megabytes: int) -> None:
    for _ in range(megabytes * 1_000_000 // BULK_VALUE_BYTES):
        put(f"bulk/{os.urandom(8).hex()}", os.urandom(BULK_VALUE_BYTES))


def term() -> int:
    return int(call(LEADER, "maintenance/status")["raftTerm"])


def member_id(member: int) -> str:
    return str(call(member, "maintenance/status")["header"]["member_id"])


def make_leader(member: int) -> None:
    members = {member_id(other): other for other in MEMBERS}

    def leads() -> bool:
        leader = members.get(call(member, "maintenance/status").get("leader", ""))
        if leader is not None and leader != member:
            call(leader, "maintenance/transfer-leadership", targetID=member_id(member))
        return leader == member

    wait_until(f"member {member} leads", leads)


class Cluster(ABC):
    name: ClassVar[str]

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.disk = Disk(sandbox.dir / f"m{AFFECTED}")
        self.processes: dict[int, subprocess.Popen[str]] = {}

    def start_all(self) -> None:
        for member in MEMBERS:
            self.data(member).parent.mkdir(exist_ok=True)
            self.start(member)
        wait_until("all members serve", lambda: all(self.serves(member) and put("ready", "", member=member) for member in MEMBERS))

    def start(self, member: int = AFFECTED) -> None:
        self.processes[member] = self.sandbox.spawn(f"m{member}", [*self.sandbox.networks[member].enter, *self.command(member)])

    def data(self, member: int) -> Path:
        return self.sandbox.dir / f"m{member}/data"

    @property
    def affected(self) -> subprocess.Popen[str]:
        return self.processes[AFFECTED]

    def serves(self, member: int = AFFECTED) -> bool:
        return holds_within(0, lambda: fetch(member, "/readyz", timeout=2))

    def remove_affected(self) -> None:
        members = call(LEADER, "cluster/member/list")["members"]
        [identity] = [member["ID"] for member in members if host(AFFECTED) in member["peerURLs"][0]]
        wait_until("the member is removed", lambda: call(LEADER, "cluster/member/remove", ID=identity))

    @abstractmethod
    def command(self, member: int) -> Command: ...

    @abstractmethod
    def prepare_rejoin(self) -> None:
        """Does what the affected member needs to start with an empty data directory."""

    @abstractmethod
    def objection(self, state: str) -> str | None:
        """Says why the affected member is not in this state, if it is not."""


class RaftCluster(Cluster):
    """Uses a cluster file, with which a removed member keeps running. The timeouts are etcd's defaults."""

    name = "raft-server"

    def __init__(self, sandbox: Sandbox, binaries: Path) -> None:
        super().__init__(sandbox)
        self.binaries = binaries
        self.file = sandbox.dir / "cluster.yaml"
        settings = {
            "nodes": [{"id": member, "peer": f"{host(member)}:{PEER_PORT}", "client": endpoint(member)} for member in MEMBERS],
            "raft": {"heartbeat": "100ms", "election_timeout": "1-2s"},
            "storage": {"dir": "m{id}/data"},
            "tls": "off",
        }
        self.file.write_text(json.dumps(settings))

    def command(self, member: int) -> Command:
        return [self.binaries / "raft-server", "--id", str(member), "--config", self.file]

    def prepare_rejoin(self) -> None:
        """The leader readmits the member by itself."""

    def objection(self, state: str) -> str | None:
        if (code := self.affected.poll()) is not None:
            return None if (state, code) == ("stopping", 0) else f"it exited with {code}"
        if self.serves():
            return "it passes /readyz"
        try:
            reported = json.loads(fetch(AFFECTED, "/status")).get("state")
        except Failure as failure:
            # A stopping member closes its ports before it exits.
            has_stopped = state == "stopping" and holds_within(5, lambda: self.affected.poll() == 0)
            return None if has_stopped else str(failure)
        return None if reported == state else f"/status reports the state {reported!r}"


class EtcdCluster(Cluster):
    name = "etcd"
    # The states in which etcd exits, each with what it logs.
    EXITS: ClassVar = {"disk full": "no space left on device", "removed": "removed", "stopping": "received signal"}

    def __init__(self, sandbox: Sandbox) -> None:
        super().__init__(sandbox)
        self.initial_state = "new"

    @staticmethod
    def peer_url(member: int) -> str:
        return f"http://{host(member)}:{PEER_PORT}"

    def command(self, member: int) -> Command:
        flags = {
            "name": f"m{member}",
            "data-dir": self.data(member),
            "listen-client-urls": f"http://{endpoint(member)}",
            "advertise-client-urls": f"http://{endpoint(member)}",
            "listen-peer-urls": self.peer_url(member),
            "initial-advertise-peer-urls": self.peer_url(member),
            "initial-cluster": ",".join(f"m{other}={self.peer_url(other)}" for other in MEMBERS),
            "initial-cluster-state": self.initial_state,
        }
        return [ETCD, *(f"--{name}={value}" for name, value in flags.items())]

    def prepare_rejoin(self) -> None:
        self.remove_affected()
        wait_until("the member is added", lambda: call(LEADER, "cluster/member/add", peerURLs=[self.peer_url(AFFECTED)]))
        self.initial_state = "existing"

    def objection(self, state: str) -> str | None:
        """etcd does not report a state, so this checks the symptoms."""
        code = self.affected.poll()
        if state in self.EXITS:
            if code is None:
                return "it still runs"
            return None if self.EXITS[state] in self.sandbox.log(f"m{AFFECTED}") else f"it exited with {code} for another reason"
        if code is not None:
            return f"it exited with {code}"
        return "it passes /readyz" if self.serves() else None
