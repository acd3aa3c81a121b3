"""The project's goals, compared with the figures of a run."""

from collections.abc import Callable, Iterator, Mapping
from typing import NamedTuple, Protocol

KIB = 1 << 10
MIB = 1 << 20


class Key(NamedTuple):
    """A load."""

    what: str
    value_bytes: int
    clients: int
    connections: int


def shared(what: str, value_bytes: int, clients: int) -> Key:
    """A load whose clients share their connections, like the threads of one program. Large values get more than one."""
    return Key(what, value_bytes, clients, min(clients, 4) if 16 * KIB < value_bytes else 1)


# The names of this project in the data: through etcd's API, and with a million keys.
API, MANY = "raft, etcd's API", "raft, many keys"

# For each load and number of clients with a shared connection: the minimum and the goal of the rate, divided by that of etcd.
RATES: dict[tuple[str, int, str], dict[int, tuple[float, float]]] = {
    ("writes", 256, "raft"): {1: (1.9, 2.5), 10: (4, 6), 100: (8, 10), 1000: (11, 15)},
    ("writes", 256, API): {1: (1.8, 2.3), 10: (3.5, 4), 100: (5, 6), 1000: (5, 6)},
    ("reads", 256, "raft"): {1000: (6, 12)},
    ("writes", 64 * KIB, "raft"): {100: (4.1, 5)},
    ("writes", 4 * KIB, "raft"): {10: (2.7, 3), 100: (3.5, 4), 1000: (3.5, 4)},
    ("reads", 4 * KIB, "raft"): {100: (3, 4), 1000: (3, 4)},
}


class Spread(Protocol):
    median: float


class Results(Protocol):
    """The results of a run: see `tables.py`."""

    kills: dict[str, dict[str, float]]
    steady_state: dict[str, dict[str, dict[str, float]]]

    @property
    def cells(self) -> Mapping[Key, object]: ...

    def ratio(self, key: Key, metric: str, system: str = ..., base: str = ...) -> float | None: ...

    def spread(self, key: Key, system: str, metric: str) -> Spread | None: ...


def rows(results: Results, figure: Callable[[float], str]) -> Iterator[list[str]]:
    """For each goal with a figure: what, the figure, the minimum, the goal, and which of them is reached."""
    for name, found, minimum, goal, unit in findings(results, figure):
        shown = [f"{figure(it)}{unit}" for it in (found, minimum, goal)]
        yield [name, *shown, reached(found, minimum, goal)]


def findings(results: Results, figure: Callable[[float], str]) -> Iterator[tuple[str, float, float, float, str]]:
    for (part, bytes_each, system), goals in RATES.items():
        size = f"{bytes_each // KIB} KiB" if KIB <= bytes_each else f"{bytes_each} B"
        way = " through etcd's API" * (system == API)
        for clients, (minimum, goal) in goals.items():
            key = shared(part, bytes_each, clients)
            ratio = results.ratio(key, "per_s", system)
            if ratio is not None:
                connections = f"{key.connections} connection{'s' * (key.connections > 1)}"
                yield f"{part} of {size}{way}, {clients} client{'s' * (clients > 1)} on {connections}, rate", ratio, minimum, goal, "×"
    ratios = [results.ratio(key, "p99_ms", system) for key in results.cells for system in ("raft", API)]
    if known := [ratio for ratio in ratios if ratio is not None]:
        yield "highest p99 latency", max(known), 0.6, 0.3, "×"
    stream, theirs = (results.spread(shared(part, 256, 1000), it, "per_s") for part, it in (("streams", "raft"), ("writes", "etcd")))
    if stream and theirs:
        yield "256 B over a stream, 1000 in flight, against 1000 clients", stream.median / theirs.median, 13, 25, "×"
    if ratio := results.ratio(shared("keys", 256, 100), "per_s", MANY, "raft"):
        yield "writes with a million keys, against few keys", 100 * ratio, 75, 90, " %"
    if ratio := results.ratio(Key("benchmark", 256, 100, 100), "servers_cpu_s"):
        yield "CPU time for a put by etcd's benchmark, 100 clients on 100 connections", ratio, 0.28, 0.2, "×"
    if results.kills:
        ours = results.kills["ours"]
        yield "outage after SIGKILL of the leader, median", ours["median_ms"], 11, 8, " ms"
        yield "the same, longest", ours["worst_ms"], 40, 25, " ms"
    if run := results.steady_state.get("long", {}).get("raft"):
        data, peak = run["data_mib"], run["peak_resident_mib"]
        name = f"memory of a server with {figure(data)} MiB of data, {figure(run['duration_s'] / 60)} min of large writes"
        yield name, peak, 4 * data + 512, 3 * data + 256, " MiB"


def reached(found: float, minimum: float, goal: float) -> str:
    """Compares a figure with its bounds. If the goal is below the minimum, both are upper limits."""
    sign = -1 if goal < minimum else 1
    if sign * goal <= sign * found:
        return "goal"
    return "minimum" if sign * minimum <= sign * found else "**no**"
