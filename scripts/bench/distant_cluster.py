"""Clusters with etcd's flags whose members reach each other through the example `delay_relay`."""

import contextlib
import socket
import statistics
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import common
import etcd_json
from common import Etcd, Refused
from etcd_json import HOST

FOUNDERS = 3
# The positions of the ports of a member.
PEER, CLIENT, RELAYED = range(3)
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

    def add_member(self) -> int:
        """Adds the fourth member as a voter, without starting it. Returns its id."""
        member = FOUNDERS + 1
        request: dict[str, object] = {"peerURLs": [self.url(member, RELAYED)]}
        # etcd refuses a new member until the others have been connected for five seconds.
        common.wait_until("the new member to be added", lambda: etcd_json.call(self, 1, "cluster/member/add", request), common.READY_S)
        self.members = member
        return member


@contextlib.contextmanager
def running(place: Path, bin_dir: Path, server: Path, relay_program: Path) -> Iterator[tuple[DistantCluster, Relay]]:
    """A cluster in which every member serves, and its relay."""
    cluster = DistantCluster(place, bin_dir, server)
    with relayed(relay_program, cluster.routes()) as relay, cluster:
        for member in cluster.ids():
            etcd_json.await_service(cluster, member, common.READY_S)
        yield cluster, relay
