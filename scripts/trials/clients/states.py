"""Puts the affected member into each state, and heals it afterwards where that is possible."""

import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager

from guides.machines import require

from .cluster import Cluster, term, write_bulk
from .sandbox import every, holds_within, kill, wait_until

# The slow link needs a minute for this.
BACKLOG_MB = 15
# More than the space that a member has preallocated for its WAL, and less than the history that watches resume from.
OVERFLOW_MAX_MB = 48
# How long a member may take to notice a fault.
ENTRY_LIMIT_S = 10


@contextmanager
def starting(cluster: Cluster) -> Iterator[None]:
    kill(cluster.affected)
    with cluster.sandbox.cut_off():
        cluster.start()
        yield


@contextmanager
def joining(cluster: Cluster) -> Iterator[None]:
    write_bulk(BACKLOG_MB)
    kill(cluster.affected)
    shutil.rmtree(cluster.disk.path / "data")
    cluster.prepare_rejoin()
    with cluster.sandbox.slow_link():
        cluster.start()
        yield


@contextmanager
def lagging(cluster: Cluster) -> Iterator[None]:
    with cluster.sandbox.slow_link():
        write_bulk(BACKLOG_MB)
        yield


@contextmanager
def cut_off(cluster: Cluster) -> Iterator[None]:
    with cluster.sandbox.cut_off():
        yield


@contextmanager
def disk_full(cluster: Cluster) -> Iterator[None]:
    cluster.disk.fill()
    # The member may free some space.
    with every(0.2, cluster.disk.fill):
        for _ in range(OVERFLOW_MAX_MB // 2):
            write_bulk(2)
            if not cluster.serves():
                break
        yield
    cluster.disk.filler.unlink()
    if cluster.affected.poll() is not None:
        cluster.start()


@contextmanager
def disk_stalled(cluster: Cluster) -> Iterator[None]:
    with cluster.disk.frozen():
        yield


@contextmanager
def removed(cluster: Cluster) -> Iterator[None]:
    cluster.remove_affected()
    yield


@contextmanager
def stopping(cluster: Cluster) -> Iterator[None]:
    cluster.affected.terminate()
    yield
    wait_until("the member has stopped", lambda: cluster.affected.poll() is not None)
    cluster.start()


# The names are those of `state` in `GET /status`.
STATES: dict[str, Callable[[Cluster], AbstractContextManager[None]]] = {
    "starting": starting,
    "joining": joining,
    "lagging": lagging,
    "cut off": cut_off,
    "disk full": disk_full,
    "disk stalled": disk_stalled,
    "removed": removed,
    "stopping": stopping,
}


def hold(cluster: Cluster, state: str, seconds: float) -> list[str]:
    """Keeps the affected member in the state for at least this long, and then heals it. Returns the reasons to doubt that it was there.

    The length of the fault does not depend on when the member notices it, so that the delays of different servers are comparable.
    """
    first_term = term()
    objections: dict[str, float] = {}
    with STATES[state](cluster):
        began = time.monotonic()
        holds_within(ENTRY_LIMIT_S, lambda: cluster.objection(state) is None)
        while (elapsed := time.monotonic() - began) < ENTRY_LIMIT_S + seconds:
            if objection := cluster.objection(state):
                objections.setdefault(objection, elapsed)
            time.sleep(1)
        # A new leader extends all leases, which could hide the loss of one.
        require(term() == first_term, "the healthy members held an election")
    return [f"the member was not in the state after {elapsed:.0f} s: {objection}" for objection, elapsed in objections.items()]
