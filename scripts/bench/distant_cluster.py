"""Clusters with etcd's flags whose members reach each other through the example `delay_relay`."""

import base64
import contextlib
import http.client
import json
import socket
import statistics
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import common
from common import Etcd, Refused

HOST = "127.0.0.1"
FOUNDERS = 3
# The positions of the ports of a member.
PEER, CLIENT, RELAYED = range(3)
# The time limit of a call. etcdctl has the same.
CALL_S = 5
PINGS = 9


class Relay:
    """The process that delays the connections to some ports."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process

    def set_round_trip(self, round_trip_ms: int) -> None:
        assert self.process.stdin and self.process.stdout
        with contextlib.suppress(BrokenPipeError):
            print(round_trip_ms, file=self.process.stdin, flush=True)
        if not self.process.stdout.readline():
            raise Refused("delay_relay has exited")


@contextlib.contextmanager
def relayed(program: Path, routes: dict[int, int]) -> Iterator[Relay]:
    """Relays each port to another one until the end of the `with` block, at first without a delay."""
    command = [str(program), *(f"{port}:{target}" for port, target in routes.items())]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        relay = Relay(process)
        relay.set_round_trip(0)
        yield relay


def measured_round_trip_ms(program: Path, round_trip_ms: int) -> float:
    """The median round trip of a byte through a relay with this setting."""
    with socket.create_server((HOST, 0)) as listener, contextlib.ExitStack() as stack:
        port = common.free_ports(1)
        relay = stack.enter_context(relayed(program, {port: listener.getsockname()[1]}))
        relay.set_round_trip(round_trip_ms)
        near = stack.enter_context(socket.create_connection((HOST, port)))
        far = stack.enter_context(listener.accept()[0])
        times_ms = []
        for _ in range(PINGS):
            began = time.monotonic()
            near.sendall(b"x")
            far.sendall(far.recv(1))
            near.recv(1)
            times_ms.append((time.monotonic() - began) * 1000)
    return statistics.median(times_ms)


class DistantCluster(Etcd):
    """Three members of etcd or of this project, with the ports for a fourth. Clients reach them without a delay."""

    def __init__(self, place: Path, bin_dir: Path, server: Path) -> None:
        self.members = FOUNDERS
        Etcd.__init__(self, place, bin_dir, server, nodes=FOUNDERS + 1)

    def ids(self) -> range:
        return range(1, self.members + 1)

    def url(self, member: int, which: int) -> str:
        return f"http://{HOST}:{self.port(member, which)}"

    def routes(self) -> dict[int, int]:
        return {self.port(member, RELAYED): self.port(member, PEER) for member in range(1, self.nodes + 1)}

    def command(self, id: int) -> list[str]:
        everyone = ",".join(f"n{member}={self.url(member, RELAYED)}" for member in self.ids())
        command: list[str] = Etcd.command(self, id)
        changed = {
            "--initial-advertise-peer-urls": self.url(id, RELAYED),
            "--initial-cluster": everyone,
            "--initial-cluster-state": "new" if id <= FOUNDERS else "existing",
        }
        for flag, value in changed.items():
            command[command.index(flag) + 1] = value
        return command

    def call(self, member: int, path: str, request: dict[str, object]) -> dict[str, Any] | None:
        """Calls etcd's JSON API. Returns nothing if the call fails."""
        connection = http.client.HTTPConnection(HOST, self.port(member, CLIENT), timeout=CALL_S)
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            connection.request("POST", f"/v3/{path}", json.dumps(request))
            response = connection.getresponse()
            if response.status == http.HTTPStatus.OK:
                return dict(json.load(response))
        return None

    def serves(self, member: int) -> bool:
        """Whether the member answers a linearizable get."""
        return self.call(member, "kv/range", {"key": base64.b64encode(b"any").decode()}) is not None

    def count_keys(self, member: int) -> int:
        everything = base64.b64encode(b"\0").decode()
        request: dict[str, object] = {"key": everything, "range_end": everything, "count_only": True}
        answer = common.wait_until("the number of keys", lambda: self.call(member, "kv/range", request), common.READY_S)
        return int(answer.get("count", 0))

    def add_member(self) -> int:
        """Adds the fourth member as a voter, without starting it. Returns its id."""
        member = FOUNDERS + 1
        request: dict[str, object] = {"peerURLs": [self.url(member, RELAYED)]}
        # etcd refuses a new member until the others have been connected for five seconds.
        common.wait_until("the new member to be added", lambda: self.call(1, "cluster/member/add", request), common.READY_S)
        self.members = member
        return member


@contextlib.contextmanager
def running(place: Path, bin_dir: Path, server: Path, relay_program: Path) -> Iterator[tuple[DistantCluster, Relay]]:
    """A cluster in which every member serves, and its relay."""
    cluster = DistantCluster(place, bin_dir, server)
    with relayed(relay_program, cluster.routes()) as relay, cluster:
        common.wait_until(f"the members of {server.name}", lambda: all(map(cluster.serves, cluster.ids())), common.READY_S)
        yield cluster, relay
