"""Runs all clients against one server in one state, and measures what each of them experiences."""

import itertools
import time
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from guides.machines import Failure, require

from .client import HANG_S, SEQUENCE, TTL_S, Client
from .cluster import Cluster, EtcdCluster, RaftCluster, created_at, make_leader, put
from .commands import Etcdctl, RaftClient
from .libraries import Etcd3, Grpcio, Patroni
from .sandbox import (
    AFFECTED,
    LEADER,
    Sandbox,
    every,
    holds_within,
    sandboxed,
    wait_until,
)
from .states import hold

FAULT_S = TTL_S + 2
# How long watchers may take to catch up after the fault.
CATCH_UP_S = 30
WRITE_INTERVAL_S = 0.25
REQUEST_INTERVAL_S = 0.5


@dataclass(frozen=True)
class Measurement:
    requests: int
    hangs: int
    errors: Counter[str]
    missed: int
    late_s: float
    # Why the lease counts as lost.
    loss: str | None

    @property
    def failed(self) -> int:
        return self.errors.total()


@dataclass
class Outcome:
    server: str
    state: str
    clients: dict[str, Measurement] = field(default_factory=dict)
    # The reasons why the measurements prove nothing.
    doubts: list[str] = field(default_factory=list)


class Writer:
    """Writes the numbered sequence at the leader. Number 0 exists before the clients, to show when a watch has begun."""

    def __init__(self) -> None:
        put(f"{SEQUENCE}0", "")
        self.numbers = itertools.count(1)
        self.acknowledged: dict[int, float] = {}

    def write(self) -> None:
        number = next(self.numbers)
        with suppress(Failure):
            put(f"{SEQUENCE}{number}", "")
            self.acknowledged[number] = time.monotonic()

    def missed_by(self, client: Client) -> int:
        return sum(number not in client.events for number in self.acknowledged)

    def delay_at(self, client: Client) -> float:
        return max([0, *(client.events[number] - at for number, at in self.acknowledged.items() if number in client.events)])


def start_clients(sandbox: Sandbox, cluster: Cluster) -> list[Client]:
    kinds: list[Callable[[Sandbox], Client]] = [Etcdctl, Patroni, Etcd3, Grpcio]
    if isinstance(cluster, RaftCluster):
        kinds.append(lambda sandbox: RaftClient(sandbox, cluster.binaries / "raft-client"))
    clients = []
    for kind in kinds:
        clients.append(kind(sandbox))
        clients[-1].start()
    return clients


def is_working(client: Client) -> bool:
    has_succeeded = any(request.ended and request.error is None for request in list(client.requests.values()))
    return has_succeeded and max(client.events, default=0) > 0


def measure(cluster: Cluster, outcome: Outcome) -> None:
    sandbox = cluster.sandbox
    cluster.start_all()
    make_leader(AFFECTED)
    writer = Writer()
    clients = start_clients(sandbox, cluster)
    make_leader(LEADER)
    leases = {client: created_at(client.lease_key) for client in clients}

    with every(WRITE_INTERVAL_S, writer.write), every(REQUEST_INTERVAL_S, lambda: [client.send() for client in clients]):
        for client in clients:
            wait_until(f"{client.name} works", partial(is_working, client))
            require(leases[client] and not client.loss, f"{client.name} has no lease before the fault")
            require(all(AFFECTED in sandbox.members_connected_to(it) for it in client.placed), f"{client.name} has left the member")
        began = time.monotonic()
        outcome.doubts += hold(cluster, outcome.state, FAULT_S)
        ended = time.monotonic()

    requests = {client: [it for it in list(client.requests.values()) if (it.ended or ended) >= began] for client in clients}
    holds_within(HANG_S + 1, lambda: all(it.ended or it.hangs() for client in clients for it in requests[client]))
    holds_within(ended + CATCH_UP_S - time.monotonic(), lambda: not any(map(writer.missed_by, clients)))

    require(sum(at > began for at in writer.acknowledged.values()) >= FAULT_S, "the leader took too few writes during the fault")
    for client in clients:
        if client.has_crashed():
            outcome.doubts.append(f"{client.name} has crashed:\n{sandbox.log(client.name)[-1000:]}")
        if not requests[client]:
            outcome.doubts.append(f"{client.name} sent no requests during the fault")
        outcome.clients[client.name] = Measurement(
            requests=len(requests[client]),
            hangs=sum(request.hangs() for request in requests[client]),
            errors=Counter(request.error for request in requests[client] if request.error is not None),
            missed=writer.missed_by(client),
            late_s=writer.delay_at(client),
            loss=client.loss or (None if created_at(client.lease_key) == leases[client] else "its key has expired"),
        )


def try_state(state: str, binaries: Path | None, directory: Path) -> Outcome:
    """Needs a process of its own. Without binaries, it runs etcd."""
    outcome = Outcome(RaftCluster.name if binaries else EtcdCluster.name, state)
    try:
        with sandboxed(directory) as sandbox:
            measure(RaftCluster(sandbox, binaries) if binaries else EtcdCluster(sandbox), outcome)
    except Failure as failure:
        outcome.doubts.append(str(failure))
    return outcome
