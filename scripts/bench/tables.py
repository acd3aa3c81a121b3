"""Markdown tables from the data of one run of scripts/bench-vs-etcd.sh: its report, and the detailed results."""

from collections.abc import Iterable
from typing import Any

import common
import costs
import goals
from common import Spread, figure
from goals import Key

# The names of the systems in the data. All but the first two are this project, too: through etcd's API, with many keys, in
# a second build, and through etcd's API with threads for connections.
OURS, ETCD, API, MANY = "raft", "etcd", goals.API, goals.MANY
OTHER, OTHER_API = "other build", "other build, etcd's API"
THREADS, WITH_THREADS = "raft, threads", ", two connection threads"
MANY_KEYS = 1_000_000

LOADS = {
    "writes": "writes",
    "reads": "linearizable reads",
    "stale": "stale reads",
    "mixed": "90 % reads, 10 % writes",
    "streams": "writes over one stream",
    "keys": "writes",
    "benchmark": "puts",
}
METRICS = {
    "per_s": "throughput, requests/s",
    "p50_ms": "median latency, ms",
    "p99_ms": "p99 latency, ms",
    "servers_cpu_s": "CPU time per request, all three servers, ms",
    "client_cpu_s": "client CPU time per request, ms",
}
# The further systems of the failover parts. The data of kills and of freezes have different names for the tuned etcd.
NATIVE, TUNED, TUNED_WITH_CLIENT = "ours", "etcd, tuned", "etcd and client, tuned"
KILLED = {
    NATIVE: "this project, native API",
    API: "this project",
    ETCD: "etcd",
    TUNED: "etcd, tuned",
    TUNED_WITH_CLIENT: "etcd, tuned",
}
# The load in the README.
HEADLINE = Key("writes", 256, clients=100, connections=100)


class Run:
    """The data of a run. A cell has the figures of one load, by system, metric and round."""

    def __init__(self, data: dict[str, Any]) -> None:
        self.about: dict[str, Any] = data["about"]
        self.floors: list[dict[str, Any]] = data["floors"]
        self.rest_mib: dict[str, list[float]] = data["rest_mib"]
        self.kills: dict[str, dict[str, Any]] = data["kills"]
        self.freezes: dict[str, dict[str, Any]] = data["freezes"]
        self.large_kills: dict[str, dict[str, Any]] = data["large_kills"]
        self.costs: costs.Costs = data.get("costs", {})
        self.steady_state: dict[str, dict[str, dict[str, float]]] = data.get("steady_state", {})
        self.distance: dict[str, Any] = data.get("distance", {})
        self.cells: dict[Key, dict[str, dict[str, list[float]]]] = {
            Key(cell["what"], cell["value_bytes"], cell["clients"], cell["connections"]): cell["figures"] for cell in data["cells"]
        }

    def rounds(self, key: Key, system: str, metric: str) -> list[float]:
        return self.cells.get(key, {}).get(system, {}).get(metric, [])

    def spread(self, key: Key, system: str, metric: str) -> Spread | None:
        values = self.rounds(key, system, metric)
        return Spread(values) if values else None

    def ratios(self, key: Key, metric: str, system: str = OURS, base: str = ETCD) -> Spread | None:
        """The ratios within each round. They do not depend on how the speed of the machine changes between rounds."""
        pairs = zip(self.rounds(key, system, metric), self.rounds(key, base, metric), strict=False)
        values = [value / divisor for value, divisor in pairs if divisor]
        return Spread(values) if values else None

    def ratio(self, key: Key, metric: str, system: str = OURS, base: str = ETCD) -> float | None:
        ratios = self.ratios(key, metric, system, base)
        return float(ratios.median) if ratios else None


def table(titles: list[str], rows: Iterable[list[object]]) -> str:
    """A table, or nothing if there are no rows. A missing figure is a dash."""
    lines = ["| " + " | ".join("–" if cell is None else str(cell) for cell in row) + " |" for row in rows]
    return "\n".join(["| " + " | ".join(titles) + " |", "|" + "---|" * len(titles), *lines]) if lines else ""


def paragraphs(*parts: str) -> str:
    return "\n\n".join(part for part in parts if part)


def times(ratios: Spread | None) -> str | None:
    if not ratios:
        return None
    limits = f" ({figure(ratios.least)}–{figure(ratios.most)})" if ratios.count > 1 else ""
    return f"**{figure(ratios.median)}×**{limits}"


def counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'s' * (count != 1)}"


def load_name(key: Key) -> str:
    concurrency = f"{key.clients} in flight" if key.what == "streams" else counted(key.clients, "client")
    return f"{LOADS[key.what]}, {common.bytes_in_words(key.value_bytes)}, {concurrency}, {counted(key.connections, 'connection')}"


def setup(run: Run) -> str:
    about, host = run.about, run.about["machine"]
    optimization = " with profile-guided optimization" if about["profile_guided"] else ""
    lines = [
        f"* Command: `{about['command']}`, {about['date']}.",
        f"* Binaries: commit {about['commit']}, profile `{about['profile']}`{optimization}; etcd {about['etcd']}.",
        (f"* Machine: {counted(host['cores'], 'core')} ({host['cpu']}), {host['memory_gib']} GiB, Linux {host['kernel']}, "
         f"{host['filesystem']}. Initial load average: {about['load'][0]}."),
    ]
    if run.cells or "cells" in run.distance:
        lines.append(f"* Workloads: {counted(about['rounds'], 'round')} of {about['measured_s']:g} s each, on up to {figure(about['keys'])} keys.")
    return "\n".join(lines)


def compared(run: Run, metric: str) -> str:
    rows: list[list[object]] = [
        [load_name(key), run.spread(key, OURS, metric), run.spread(key, ETCD, metric), times(run.ratios(key, metric))]
        for key, systems in run.cells.items()
        if OURS in systems and key.what not in ("keys", "benchmark")
    ]
    return table([METRICS[metric], "this project", "etcd", "this project / etcd"], rows)


def rates(run: Run) -> str:
    """The table of rates, and the requests that it leaves out."""
    not_done = [
        f"{load_name(key)}, {system}: {sum(figures['not_done'])}"
        for key, systems in run.cells.items()
        for system, figures in systems.items()
        if sum(figures["not_done"])
    ]
    note = f"Requests that failed or had an unknown outcome: {'; '.join(not_done) or 'none'}."
    return paragraphs(compared(run, "per_s"), note) if run.cells else ""


def api(run: Run) -> str:
    rows: list[list[object]] = [
        [load_name(key), run.spread(key, API, "per_s"), *(times(run.ratios(key, metric, API)) for metric in ("per_s", "p99_ms"))]
        for key, systems in run.cells.items()
        if API in systems
    ]
    return table(["etcd API", METRICS["per_s"], "throughput / etcd", "p99 latency / etcd"], rows)


def connection_threads(run: Run) -> str:
    rows: list[list[object]] = [
        [load_name(key), *(times(run.ratios(key, metric, THREADS, base)) for base in (API, ETCD) for metric in ("per_s", "p99_ms"))]
        for key, systems in run.cells.items()
        if THREADS in systems
    ]
    ratios = [f"{metric} / {base}" for base in ("default", "etcd") for metric in ("throughput", "p99 latency")]
    return table(["etcd API" + WITH_THREADS, *ratios], rows)


def etcd_benchmark(run: Run) -> str:
    """Shows only ratios, because this load generator limits the throughput."""
    rows: list[list[object]] = [
        [load_name(key), *(times(run.ratios(key, metric)) for metric in ("per_s", "p99_ms", "servers_cpu_s"))]
        for key in run.cells
        if key.what == "benchmark"
    ]
    return table(["etcd's `benchmark`", "throughput / etcd", "p99 latency / etcd", "server CPU time / etcd"], rows)


def many_keys(run: Run) -> str:
    rows: list[list[object]] = [
        [load_name(key), times(run.ratios(key, "per_s", MANY, OURS))] for key, systems in run.cells.items() if MANY in systems
    ]
    return table(["throughput", f"{figure(MANY_KEYS)} keys / {figure(run.about['keys'])} keys"], rows)


def limits(run: Run) -> str:
    """For the loads with most clients: the rates at which the busiest thread would need a whole core."""
    rows: list[list[object]] = []
    for key, systems in run.cells.items():
        is_largest = key.clients == max(other.clients for other in run.cells if other[:2] == key[:2])
        for system in (OURS, API, THREADS) if is_largest and ETCD in systems else ():
            if used := run.spread(key, system, "busiest_thread_us"):
                name = load_name(key) + ", etcd API" * (system != OURS) + WITH_THREADS * (system == THREADS)
                rows.append([name, used, figure(float(f"{1e6 / used.median:.2g}"))])
    return table(["leader's Raft thread", "CPU time per request, µs", "estimated maximum throughput, requests/s"], rows)


def cpu_costs(run: Run) -> str:
    rows: list[list[object]] = [
        [costs.OPERATIONS[operation], Spread(it[OURS]), Spread(it[ETCD]), times(Spread([a / b for a, b in zip(it[OURS], it[ETCD], strict=True)]))]
        for operation, it in run.costs.items()
    ]
    return table(["CPU time on a single node, µs", "this project", "etcd", "this project / etcd"], rows)


def builds(run: Run) -> str:
    rows: list[list[object]] = []
    for key, systems in run.cells.items():
        for ours, other in ((OURS, OTHER), (API, OTHER_API)):
            if other in systems:
                way = ", by etcd's `benchmark`" if key.what == "benchmark" else ", etcd API" * (ours == API)
                both_rates = [run.spread(key, system, "per_s") for system in (other, ours)]
                ratios = [times(run.ratios(key, metric, ours, other)) for metric in ("per_s", "servers_cpu_s")]
                rows.append([load_name(key) + way, *both_rates, *ratios])
    names = [f"`{run.about['other_profile']}` (other build)", f"`{run.about['profile']}` (this build)"]
    return table([METRICS["per_s"], *names, "this / other", "the same for the servers' CPU time"], rows)


def memory(run: Run) -> str:
    """A server keeps memory from one load to the next, so only the peak of all loads on a cluster has a meaning."""
    figures = {"after the first write": [max(run.rest_mib.get(system, [0])) for system in (OURS, ETCD)]}
    for value_bytes in sorted({key.value_bytes for key in run.cells}):
        keys = [key for key in run.cells if key.value_bytes == value_bytes]
        figures[f"peak with {common.bytes_in_words(value_bytes)} values"] = [
            max((peak for key in keys for peak in run.rounds(key, system, "peak_mib")), default=0) for system in (OURS, ETCD)
        ]
    rows: list[list[object]] = [
        [name, figure(ours), figure(theirs) if theirs else None, times(Spread([ours / theirs])) if theirs else None]
        for name, (ours, theirs) in figures.items()
        if ours
    ]
    return table(["highest RSS of any node, MiB", "this project", "etcd", "this project / etcd"], rows)


def faults(run: Run) -> dict[str, dict[str, dict[str, Any]]]:
    """The outages by signal and system."""
    return {
        "SIGKILL": run.kills,
        f"SIGKILL, with {common.bytes_in_words(run.about['large_bytes'])} of data": run.large_kills,
        "SIGSTOP": run.freezes,
    }


def failover(run: Run) -> str:
    rows: list[list[object]] = []
    for fault, systems in faults(run).items():
        for name, it in systems.items():
            outages = [figure(it[key]) for key in ("median_ms", "p90_ms", "worst_ms")]
            rows.append([fault, KILLED[name], it["count"], *outages, it["unknown"], it.get("verdict")])
    titles = ["signal to the leader", "system", "write outages", "median, ms", "p90, ms", "max, ms"]
    return table([*titles, "writes with unknown outcome", "verdict"], rows)


def failover_steps(run: Run) -> str:
    steps = run.kills["ours"]["timeline_ms"] if run.kills else {}
    return table(["step", "ms after SIGKILL"], ([step, Spread(after)] for step, after in steps.items()))


def machine(run: Run) -> str:
    """The disk and the loopback interface, before and after the loads."""
    probes = {
        "4 KiB write and `fdatasync`": [floor["sync"][0] for floor in run.floors],
        "… in three concurrent processes": [floor["sync"][1] for floor in run.floors],
        "200 B round trip between two processes": [floor["round_trip"].get("processes") for floor in run.floors],
    }
    rows: list[list[object]] = [
        [name, *(Spread([probe[key] for probe in found]) for key in ("p50_us", "p99_us"))]
        for name, found in probes.items()
        if all(found)
    ]
    rows.append(["lowest possible write latency: two round trips and an fsync", Spread([it["floor_us"] for it in run.floors]), None])
    return table(["idle machine", "median, µs", "p99, µs"], rows)


def report(run: Run) -> str:
    """All tables for which the run has figures. The rates are last, so that they stay on the screen."""
    reached: list[list[object]] = [[*row] for row in goals.rows(run, figure)]
    return paragraphs(
        f"### Comparison with etcd {run.about['etcd']}",
        setup(run),
        "A figure is the median of all rounds, with the lowest and the highest. Ratios are taken within each round. "
        "Our client lets concurrent requests share messages; through etcd's API, both systems get the same requests.",
        machine(run),
        table(["the project's own goals (×: divided by the figure of etcd)", "measured", "minimum (worst acceptable)", "goal", "reached"], reached),
        *(compared(run, metric) for metric in METRICS if metric != "per_s"),
        memory(run),
        failover_steps(run),
        failover(run),
        builds(run),
        limits(run),
        many_keys(run),
        cpu_costs(run),
        etcd_benchmark(run),
        connection_threads(run),
        api(run),
        rates(run),
    )
