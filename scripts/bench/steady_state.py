"""The steady-state parts of scripts/bench-vs-etcd.sh: memory, disk writes and latency after prolonged use.

Each part runs once per system, on a new cluster, because memory usage depends on all earlier requests.
"""

import base64
import contextlib
import http.client
import math
import os
import re
import signal
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

import common
import etcd_json
import tables
from common import Cluster, Etcd, Refused, Spread, figure, say
from goals import KIB, MIB
from tables import ETCD, OTHER, OURS

# kubeadm sets this --snapshot-count, and it is the default since etcd 3.6. This project ignores the flag.
SNAPSHOT_COUNT = 10_000
# For workloads that are too short for several snapshots at the count above.
SHORT_SNAPSHOT_COUNT = 1000
# etcd's remaining rows of a single-member part are skipped after this time.
ETCD_TIMEOUT_S = 180
REQUEST_TIMEOUT_S = 60
# How long a member gets to return freed memory.
COOLDOWN_S = 15
UPDATES_PER_COMPACTION = 5000

# A sustained load continues until every member has taken this many snapshots, up to a multiple of its duration.
SNAPSHOTS_MIN = 3
EXTENSION_MAX = 3
# Compacting by time instead would make the faster system retain more history.
SUSTAINED_WRITES_PER_COMPACTION = 50_000
SAMPLE_INTERVAL_S = 0.5
# The fsync probe is light enough not to slow the systems down, but sees every stall of the disk or the machine.
PROBE_INTERVAL_S = 0.02

# The position of the HTTP port among a node's ports.
HTTP = 2
SNAPSHOT_COUNTERS = ['raft_snapshots_total{what="built"}', "etcd_snap_fsync_duration_seconds_count"]

# Results by metric.
Metrics = dict[str, float]
# Results by workload and system.
Results = dict[str, dict[str, Metrics]]
Rows = Iterator[tuple[str, Metrics]]

# The workloads in the results, and their names in the tables.
MEMBER_WORKLOADS = {
    "updates-50k": "50 MB, 50 000 updates, regular compaction",
    "updates-400k": "50 MB, 400 000 updates, regular compaction",
    "large-filled": "500 MB, before any updates",
    "large-updates": "500 MB, 800 000 updates, regular compaction",
    "history": "100 keys, 25 000 overwrites, no compaction",
    "defrag-filled": "200 MB, before deletion",
    "defrag": "200 MB deleted, compacted and defragmented",
    "small-keys": "a million keys with 150 B of data each",
    "small-keys-compacted": "a million keys, after compaction",
    "restart": "restart with 50 MB and a fresh snapshot",
}
MEMBER_METRICS = {
    "memory_mib": "memory of a single member, MiB",
    "disk_bytes_per_write": "disk bytes per 1 500 B update",
    "read_mib": "data read, MiB",
}
SUSTAINED_WORKLOADS = {
    "sustained": f"sustained {tables.load_name(tables.HEADLINE)}, etcd API",
    "sustained-native": f"sustained {tables.load_name(tables.HEADLINE)}, native API",
    "long": "sustained large writes, native API",
}
SUSTAINED_METRICS = {
    "per_s": "throughput, requests/s",
    "p99_ms": "p99 latency, ms",
    "p99_9_ms": "p99.9 latency, ms",
    "max_ms": "maximum latency, ms",
    "longest_pause_ms": "longest gap between writes, ms",
    "longest_probe_ms": "longest fsync of an independent probe, ms",
    "memory_mib": "median memory of the largest member, MiB",
    "peak_memory_mib": "peak memory of the largest member, MiB",
    "disk_bytes_per_write": "disk bytes per write and member",
    "duration_s": "duration, s",
    "snapshots": "fewest snapshots on any member",
    "outages": "outages",
    "not_done": "failed or unknown writes",
}


class Options(NamedTuple):
    parts: list[str]
    sustained_s: float
    sustained_keys: int
    # Divides the counts and waits of the single-member parts.
    shrink: int


class Keys(NamedTuple):
    """A key set. The load generator pads its keys, so sets with different key sizes are disjoint."""

    total: int
    key_bytes: int
    value_bytes: int


def proc_counter(cluster: Cluster, member: int, file: str, name: str) -> int:
    found = re.search(rf"^{name}:\s*(\d+)", common.read(f"/proc/{cluster.servers[member].pid}/{file}"), re.MULTILINE)
    cluster.require_running()
    if not found:
        raise Refused(f"could not read {name} in /proc/PID/{file} for {cluster.place.name}")
    return int(found[1])


def memory_mib(cluster: Cluster, member: int) -> float:
    """Anonymous memory, plus etcd's whole memory-mapped database file."""
    database = cluster.place / f"n{member}/member/snap/db"
    mapped = database.stat().st_blocks * 512 if database.exists() else 0
    return (proc_counter(cluster, member, "status", "RssAnon") * KIB + mapped) / MIB


def written_bytes(cluster: Cluster) -> float:
    """Waits for pending disk writes, and returns the mean bytes written per member."""
    Cluster.settle(cluster)
    return statistics.fmean(proc_counter(cluster, member, "io", "write_bytes") for member in cluster.servers)


def snapshot_count(cluster: Cluster, member: int) -> int:
    port = Cluster.port(cluster, member, etcd_json.CLIENT if isinstance(cluster, Etcd) else HTTP)
    connection = http.client.HTTPConnection(etcd_json.HOST, port, timeout=REQUEST_TIMEOUT_S)
    with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
        connection.request("GET", "/metrics")
        metrics = connection.getresponse().read().decode()
        for name in SNAPSHOT_COUNTERS:
            if found := re.search(rf"^{re.escape(name)} (\S+)", metrics, re.MULTILINE):
                return int(float(found[1]))
    cluster.require_running()
    raise Refused(f"could not read the snapshot count of {cluster.place.name}")


def encode(data: bytes) -> str:
    return base64.b64encode(data).decode()


def call(cluster: Cluster, path: str, request: dict[str, object]) -> dict[str, Any]:
    response = etcd_json.call(cluster, 1, path, request, REQUEST_TIMEOUT_S)
    if response is None:
        cluster.require_running()
        raise Refused(f"/v3/{path} failed on {cluster.place.name}")
    return response


def revision(cluster: Cluster) -> int:
    return int(call(cluster, "kv/range", {"key": encode(b"any"), "serializable": True})["header"]["revision"])


class Member:
    """Sends requests to a single-member cluster. Callers pass the full counts and waits, and it shrinks them."""

    def __init__(self, cluster: Etcd, system: str, shrink: int) -> None:
        self.cluster = cluster
        self.system = system
        self.shrink = shrink
        self.deadline = time.monotonic() + ETCD_TIMEOUT_S if system == ETCD else math.inf

    def shrunk(self, count: int) -> int:
        return max(1, count // self.shrink)

    def memory(self) -> Metrics:
        return {"memory_mib": memory_mib(self.cluster, 1)}

    def put(self, keys: Keys, count: int, clients: int = 400) -> None:
        """Writes the keys round-robin. Raises TimeoutError at the deadline."""
        count = self.shrunk(count)
        options = ["--put", "-n", count, "-c", min(clients, count), "--connections", 1, "--attempt-timeout", f"{REQUEST_TIMEOUT_S}s"]
        options += ["--keys", self.shrunk(keys.total), "--key-dist", "seq", "--key-size", keys.key_bytes, "--value-size", keys.value_bytes]
        with Cluster.start_bench(self.cluster, *options) as bench:
            while time.monotonic() < self.deadline:
                if has_finished(bench):
                    break
            else:
                raise TimeoutError
            done = Cluster.report_of(self.cluster, bench)["ok"]
        if done != count:
            raise Refused(f"{self.cluster.place.name} acknowledged only {done} of {count} puts")

    def fill(self, keys: Keys, clients: int) -> None:
        self.put(keys, keys.total, clients)

    def compact(self, up_to: int | None = None) -> None:
        call(self.cluster, "kv/compaction", {"revision": up_to or revision(self.cluster), "physical": True})

    def update(self, count: int) -> Metrics:
        """Updates 500 keys. Like Kubernetes, each compaction retains the history since the previous one."""
        written_before = written_bytes(self.cluster)
        revision_before = revision(self.cluster)
        batch = min(count, UPDATES_PER_COMPACTION * self.shrink)
        for done in range(0, count, batch):
            previous = revision(self.cluster)
            self.put(Keys(500, key_bytes=19, value_bytes=1500), min(batch, count - done))
            self.compact(previous)

        memory = self.memory()
        writes = revision(self.cluster) - revision_before
        return {**memory, "disk_bytes_per_write": (written_bytes(self.cluster) - written_before) / writes}

    def cool_down(self) -> None:
        """Sends light traffic, because a production member is never completely idle."""
        call(self.cluster, "kv/put", {"key": encode(b"config"), "value": encode(bytes(200_000))})
        for _ in range(self.shrunk(COOLDOWN_S)):
            for _ in range(self.shrunk(20)):
                call(self.cluster, "kv/range", {"key": encode(b"config")})
                time.sleep(1 / 20)
            call(self.cluster, "kv/put", {"key": encode(b"x"), "value": encode(bytes(10))})

    def take_snapshot(self) -> None:
        """A backup makes the member take a snapshot."""
        command = [str(self.cluster.bin / "raft-client"), "--endpoints", self.cluster.endpoints, "backup", "backup"]
        # RAFT_ variables could hold the settings for another cluster.
        done = subprocess.run(command, cwd=self.cluster.place, env={}, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if done.returncode:
            raise Refused(f"raft-client backup failed on {self.cluster.place.name}: {done.stderr.strip()}")


def has_finished(bench: subprocess.Popen[str]) -> bool:
    """Waits for up to one sampling interval. The output remains available."""
    try:
        bench.communicate(timeout=SAMPLE_INTERVAL_S)
    except subprocess.TimeoutExpired:
        return False
    return True


def updates(member: Member) -> Rows:
    member.fill(Keys(6250, key_bytes=20, value_bytes=8000), clients=200)
    yield "updates-50k", member.update(50_000)
    yield "updates-400k", member.update(350_000)


def large_updates(member: Member) -> Rows:
    member.fill(Keys(62_500, key_bytes=20, value_bytes=8000), clients=200)
    yield "large-filled", member.memory()
    yield "large-updates", member.update(800_000)


def history(member: Member) -> Rows:
    member.put(Keys(100, key_bytes=19, value_bytes=1800), 25_000)
    time.sleep(3 / member.shrink)
    # Fails if the member has saved memory by dropping its history.
    call(member.cluster, "kv/range", {"key": encode(b"any"), "revision": 2})
    yield "history", member.memory()


def defrag(member: Member) -> Rows:
    member.fill(Keys(2000, key_bytes=14, value_bytes=100_000), clients=16)
    yield "defrag-filled", member.memory()

    call(member.cluster, "kv/deleterange", {"key": encode(b"\0"), "range_end": encode(b"\0")})
    # etcd keeps 5 000 log entries in memory after a snapshot. These puts displace the large ones, so they must not shrink.
    member.put(Keys(1, key_bytes=8, value_bytes=10), 7000 * member.shrink)
    member.compact()
    call(member.cluster, "maintenance/defragment", {})
    member.cool_down()
    yield "defrag", member.memory()


def small_keys(member: Member) -> Rows:
    member.fill(Keys(1_000_000, key_bytes=22, value_bytes=128), clients=400)
    yield "small-keys", member.memory()

    member.compact()
    member.cool_down()
    yield "small-keys-compacted", member.memory()


def restart(member: Member) -> Rows:
    for _ in range(8):
        member.fill(Keys(2500, key_bytes=19, value_bytes=20_000), clients=64)
        member.compact()
    if member.system != ETCD:
        member.take_snapshot()

    Cluster.stop(member.cluster)
    Cluster.start(member.cluster, 1)
    etcd_json.await_service(member.cluster, 1, REQUEST_TIMEOUT_S)
    metrics = member.memory()
    # etcd maps its database, so the kernel's count would omit it.
    if member.system != ETCD:
        metrics["read_mib"] = proc_counter(member.cluster, 1, "io", "rchar") / MIB
    yield "restart", metrics


class Part(NamedTuple):
    run: Callable[[Member], Rows]
    # Estimated durations.
    ours_s: int
    etcd_s: int
    snapshot_count: int = SNAPSHOT_COUNT


MEMBER_PARTS = {
    "updates": Part(updates, ours_s=25, etcd_s=60),
    "large-updates": Part(large_updates, ours_s=55, etcd_s=130),
    "history": Part(history, ours_s=5, etcd_s=7, snapshot_count=SHORT_SNAPSHOT_COUNT),
    "defrag": Part(defrag, ours_s=18, etcd_s=20, snapshot_count=SHORT_SNAPSHOT_COUNT),
    "small-keys": Part(small_keys, ours_s=55, etcd_s=130),
    "restart": Part(restart, ours_s=5, etcd_s=10),
}
SUSTAINED_PARTS = ["sustained", "sustained-native"]
PARTS = [*MEMBER_PARTS, *SUSTAINED_PARTS]


@contextlib.contextmanager
def fsync_probe(file: Path) -> Iterator[Future[float]]:
    """Overwrites and syncs one block periodically. After the `with` block, the result is the longest delay, in milliseconds."""
    stop = threading.Event()

    def probe() -> float:
        longest_s = 0.0
        with file.open("wb", buffering=0) as block:
            due = time.monotonic()
            while not stop.is_set():
                os.pwrite(block.fileno(), bytes(4 * KIB), 0)
                os.fdatasync(block.fileno())
                # A late wakeup counts too, because it shows a pause of the whole machine.
                longest_s = max(longest_s, time.monotonic() - due)
                due = time.monotonic() + PROBE_INTERVAL_S
                stop.wait(PROBE_INTERVAL_S)
        return longest_s * 1000

    with ThreadPoolExecutor(1) as thread:
        try:
            yield thread.submit(probe)
        finally:
            stop.set()


def sustain(cluster: Cluster, load: list[object], min_s: float, max_s: float) -> Metrics:
    """Writes continuously, and samples the memory. With etcd's flags, it also compacts the history, as Kubernetes does."""
    written_before = written_bytes(cluster)
    snapshots_before = {member: snapshot_count(cluster, member) for member in cluster.servers}
    previous = revision(cluster) if isinstance(cluster, Etcd) else None

    def snapshots() -> int:
        return min(snapshot_count(cluster, member) - before for member, before in snapshots_before.items())

    def largest_mib() -> float:
        return max(memory_mib(cluster, member) for member in cluster.servers)

    samples = []
    with (
        fsync_probe(cluster.place / "fsync-probe") as longest_probe_ms,
        Cluster.start_bench(cluster, "--put", *load, "-z", f"{max_s:.3f}s", "-w", "0s", "--seed", 1) as bench,
    ):
        # The extra interval covers the client's startup.
        earliest_stop = time.monotonic() + min_s + SAMPLE_INTERVAL_S
        while not has_finished(bench):
            samples.append(largest_mib())
            if previous and (current := revision(cluster)) >= previous + SUSTAINED_WRITES_PER_COMPACTION:
                call(cluster, "kv/compaction", {"revision": previous})
                previous = current
            if time.monotonic() >= earliest_stop and snapshots() >= SNAPSHOTS_MIN:
                bench.send_signal(signal.SIGINT)
                break
        result = Cluster.report_of(cluster, bench)
    samples.append(largest_mib())
    if not result["ok"]:
        raise Refused(f"{cluster.place.name} acknowledged no writes")

    return {
        "per_s": result["ops_per_s"],
        **{f"{name}_ms": result["latency_us"][name] / 1000 for name in ("p99", "p99_9", "max")},
        "longest_pause_ms": result["writes"]["longest_gap_us"] / 1000,
        "longest_probe_ms": longest_probe_ms.result(),
        "memory_mib": statistics.median(samples),
        "peak_memory_mib": max(samples),
        "snapshots": snapshots(),
        "disk_bytes_per_write": (written_bytes(cluster) - written_before) / result["ok"],
        "duration_s": result["ok"] / result["ops_per_s"],
        "outages": result["writes"]["outages"],
        "not_done": result["failed"] + result["unknown"],
    }


def await_members(cluster: Cluster) -> None:
    for member in cluster.servers:
        etcd_json.await_service(cluster, member, common.READY_S)


def run_member_part(options: Options, part: Part, system: str, cluster: Etcd) -> Rows:
    cluster.server_options = ["--snapshot-count", str(part.snapshot_count)]
    with cluster:
        await_members(cluster)
        try:
            yield from part.run(Member(cluster, system, options.shrink))
        except TimeoutError:
            say(f"warning: {system} timed out after {ETCD_TIMEOUT_S} s; skipping its remaining rows in this part")


def run_sustained(options: Options, cluster: Cluster, bin_dir: Path) -> Metrics:
    key = tables.HEADLINE
    # A slow write must count towards the latency instead of timing out.
    load: list[object] = ["--attempt-timeout", f"{REQUEST_TIMEOUT_S}s", "--keys", options.sustained_keys, "--value-size", key.value_bytes]
    load += ["-c", key.clients, "--connections", key.connections]
    with cluster:
        # All systems get the same client.
        cluster.bin = bin_dir
        await_members(cluster)
        Cluster.bench(cluster, "--put", *load, "-n", options.sustained_keys, "--key-dist", "seq")
        return sustain(cluster, load, options.sustained_s, EXTENSION_MAX * options.sustained_s)


def run_part(options: Options, part: str, system: str, server: Path, bin_dir: Path, place: Path) -> Rows:
    if part in MEMBER_PARTS:
        yield from run_member_part(options, MEMBER_PARTS[part], system, Etcd(place, bin_dir, server, nodes=1))
    elif part == "sustained":
        cluster = Etcd(place, bin_dir, server)
        cluster.server_options = ["--snapshot-count", str(SNAPSHOT_COUNT)]
        yield part, run_sustained(options, cluster, bin_dir)
    elif system != ETCD:
        yield part, run_sustained(options, Cluster(place, server.parent), bin_dir)


def measure(options: Options, bin_dir: Path, etcd: Path, other_dir: Path | None, place: Path) -> Results:
    servers = {ETCD: etcd, OURS: bin_dir / "raft-server"}
    if other_dir:
        servers[OTHER] = other_dir / "raft-server"

    results: Results = {}
    for part in options.parts:
        for system, server in servers.items():
            started = time.monotonic()
            for workload, metrics in run_part(options, part, system, server, bin_dir, place / f"{part}-{system}"):
                results.setdefault(workload, {})[system] = {name: round(value, 3) for name, value in metrics.items()}
                say(f"{workload}, {system}: {figure(metrics['memory_mib'])} MiB after {time.monotonic() - started:.0f} s")
    return results


def estimated_s(options: Options, builds: int) -> float:
    each_part = {name: (part.etcd_s + builds * part.ours_s) / options.shrink for name, part in MEMBER_PARTS.items()}
    each_part |= {"sustained": (builds + 1) * options.sustained_s, "sustained-native": builds * options.sustained_s}
    return sum(each_part[part] for part in options.parts)


def comparison(title: str, rows: list[tuple[str, dict[str, Metrics], str]]) -> str:
    """Formats a table. Each row has a name, the results by system, and the metric to show."""
    baselines = [system for system in (ETCD, OTHER) if any(system in systems for _, systems, _ in rows)]
    lines: list[list[object]] = []
    for name, systems, metric in rows:
        ours = systems[OURS].get(metric)
        if ours is None:
            continue
        others = [systems.get(system, {}).get(metric) for system in baselines]
        values = [figure(value) if isinstance(value, float) else value for value in (ours, *others)]
        # Counts are integers, and get no ratio.
        ratios = [tables.times(Spread([ours / other])) if other and isinstance(other, float) else None for other in others]
        lines.append([name, *values, *ratios])
    return tables.table([title, "this project", *baselines, *(f"this project / {system}" for system in baselines)], lines)


def member_table(run: tables.Run, metric: str) -> str:
    rows = [(name, run.steady_state[workload], metric) for workload, name in MEMBER_WORKLOADS.items() if workload in run.steady_state]
    return comparison(MEMBER_METRICS[metric], rows)


def sustained_tables(run: tables.Run) -> str:
    parts = [
        comparison(title, [(name, run.steady_state[workload], metric) for metric, name in SUSTAINED_METRICS.items()])
        for workload, title in SUSTAINED_WORKLOADS.items()
        if workload in run.steady_state
    ]
    return tables.paragraphs(*parts)


def report(run: tables.Run) -> str:
    if not run.steady_state:
        return ""

    shrink = run.about["shrink"]
    return tables.paragraphs(
        "Each steady-state result is a single run. Memory is anonymous memory, plus the whole database file for etcd.",
        f"**The single-member workloads ran at 1/{shrink} of the stated size.**" if shrink > 1 else "",
        *(member_table(run, metric) for metric in MEMBER_METRICS),
        sustained_tables(run),
    )
