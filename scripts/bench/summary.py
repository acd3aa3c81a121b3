"""The short tables of the user pages. They show only medians; `tables.py` has the ranges."""

import statistics

import distance
import tables
from common import figure
from distance import Cell, Rounds
from goals import Key
from tables import (
    API,
    ETCD,
    HEADLINE,
    KILLED,
    NATIVE,
    OURS,
    TUNED,
    TUNED_WITH_CLIENT,
    Run,
    table,
)

HEADLINE_ROUND_TRIP_MS = 60


def latency_ms(rounds: Rounds) -> str:
    """A single client sends its requests back to back, so its average latency is the inverse of its throughput."""
    per_s = statistics.median(rounds.per_s)
    return figure(1000 / per_s) if per_s else "–"


def headline(run: Run, with_outages: bool = True) -> str:
    cells = distance.cells_in(run)
    if not ("sustained" in run.steady_state and run.kills and run.freezes and cells):
        return ""

    def sustained(metric: str, unit: str) -> list[str]:
        return [figure(run.steady_state["sustained"][system][metric]) + unit for system in (OURS, ETCD)]

    def at_follower(request: str) -> list[str]:
        systems = cells[Cell(HEADLINE_ROUND_TRIP_MS, request, "follower", clients=1)]
        return [f"{latency_ms(systems[name])} ms" for name in (OURS, ETCD)]

    rows: list[list[object]] = [
        [f"sustained write throughput, {HEADLINE.clients} clients on separate connections", *sustained("per_s", "/s")],
        ["p99 latency under this load", *sustained("p99_ms", " ms")],
        ["peak memory of a node under this load", *sustained("peak_memory_mib", " MiB")],
        [f"write latency at a follower, {HEADLINE_ROUND_TRIP_MS} ms round trip between the nodes", *at_follower("put")],
        ["linearizable read latency at that follower", *at_follower("get")],
    ]
    if with_outages:
        for fault, systems, etcd in (("killed", run.kills, TUNED), ("paused", run.freezes, TUNED_WITH_CLIENT)):
            outages = [f"{figure(systems[name]['median_ms'])} ms" for name in (API, etcd)]
            rows.append([f"write outage after the leader is {fault}, 300 ms election timeout", *outages])
    where = f"etcd API; three nodes and their clients on one {run.about['machine']['cores']}-core machine"
    return table([where, "this project", f"etcd {run.about['etcd']}"], rows)


def throughput(run: Run) -> str:
    def cell(key: Key, system: str) -> str | None:
        rate, ratio = run.spread(key, system, "per_s"), run.ratio(key, "per_s", system)
        if not rate or not ratio:
            return None
        gain = "" if system == ETCD else f" (**{figure(ratio)}×**)"
        return f"{figure(rate.median)}{gain}"

    rows: list[list[object]] = [
        [tables.load_name(key), *(cell(key, system) for system in (ETCD, API, OURS))]
        for key in run.cells
        if key.what in ("writes", "reads")
    ]
    return table([tables.METRICS["per_s"], "etcd", "this project, etcd API", "this project, native API"], rows)


def latency_by_distance(run: Run) -> str:
    rows: dict[str, list[object]] = {}
    round_trips: dict[int, str] = {}
    for cell, systems in distance.cells_in(run).items():
        if cell.clients == 1:
            name = f"{distance.REQUESTS[cell.request]} at {distance.ROLES[cell.role]}"
            rows.setdefault(name, [name]).append(f"{latency_ms(systems[OURS])} ({latency_ms(systems[ETCD])})")
            round_trips[cell.round_trip_ms] = f"{cell.round_trip_ms} ms RTT"
    return table(["latency of one client, ms (etcd in brackets)", *round_trips.values()], rows.values())


def outages(run: Run) -> str:
    columns = [KILLED[name] for name in (NATIVE, API, ETCD, TUNED)]
    rows: list[list[object]] = []
    for fault, systems in tables.faults(run).items():
        medians = {KILLED[name]: figure(it["median_ms"]) for name, it in systems.items()}
        rows.append([fault, *(medians.get(column) for column in columns)])
    return table(["median write outage, ms", *columns], rows)
