"""The parts `kills`, `freezes` and `large-kills` of scripts/bench-vs-etcd.sh: the outages after a leader fails."""

import contextlib
import json
import math
import signal
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from datetime import datetime
from pathlib import Path
from typing import Any

import common
import etcd_json
import large_store
from common import Cluster, Etcd, Refused, say
from tables import API, ETCD, KILLED, NATIVE, TUNED, TUNED_WITH_CLIENT, counted

# The figures of the outages of one system.
Outages = dict[str, Any]
NewCluster = Callable[[], Cluster]
# A fault of a member lasts until the end of its `with` block.
Fault = Callable[[Cluster, int], contextlib.AbstractContextManager[None]]

# These settings give etcd the election timeout of this project.
TUNING = ["--heartbeat-interval=30", "--election-timeout=300"]

# Without a leader, a write blocks until the client's timeout. With the default of 1 s, each outage would last whole seconds.
SHORT_TIMEOUT = ["--attempt-timeout", "100ms"]

# The number of clients, and how long they write before and after each fault.
CLIENTS, CALM_S = 10, 1
# The time limit for a killed member to serve again.
RESTART_S = 300

# Estimated duration of a kill or a freeze in all systems, and of the part `large-kills` for each GiB.
KILL_S, FREEZE_S, LARGE_KILL_S, FILL_S = 11, 13, 22, 80

# The steps that nodes log, each with the words of its line.
LOGGED = {
    "a follower sees the closed socket": "lost connection to peer",
    "the leader's port refuses a connection": "the leader's process has exited",
    "the election begins": "starting election",
    "a new leader is elected": "became the leader",
}
ACKNOWLEDGED = "a client gets the first acknowledgement"


def kill_leaders(chaos_ctl: Path, ours: NewCluster, etcd: NewCluster, rounds: int, place: Path) -> dict[str, Outages]:
    """The native row comes from chaos-ctl, which also checks the responses."""
    say(f"{counted(rounds, 'failover')} of a killed leader: {KILLED[NATIVE]}")
    native = run_scenario([str(chaos_ctl), "run", "kill-leader", "--rounds", str(rounds), "--seed", "7", "--json", "--dir", str(place)])
    native["timeline_ms"] = {step: [round(ms, 3) for ms in after] for step, after in timeline(place).items()}
    return {NATIVE: native, **fail_leaders({API: ours, ETCD: etcd, TUNED: tuned(etcd)}, killed, rounds)}


def freeze_leaders(ours: NewCluster, etcd: NewCluster, rounds: int) -> dict[str, Outages]:
    return fail_leaders({NATIVE: ours, API: ours, ETCD: etcd, TUNED_WITH_CLIENT: tuned(etcd)}, frozen, rounds)


def kill_large_leaders(ours: NewCluster, etcd: NewCluster, total_bytes: int, rounds: int) -> dict[str, Outages]:
    return fail_leaders({NATIVE: ours, API: ours, ETCD: etcd}, killed, rounds, total_bytes)


def tuned(etcd: NewCluster) -> NewCluster:
    def new_cluster() -> Cluster:
        cluster = etcd()
        cluster.server_options = TUNING
        return cluster

    return new_cluster


def fail_leaders(systems: dict[str, NewCluster], fault: Fault, rounds: int, total_bytes: int = 0) -> dict[str, Outages]:
    """Fails one leader after another in each system. All but the native row use the same client, API and timeout."""
    outages = {}
    for name, new_cluster in systems.items():
        say(f"{counted(rounds, 'failover')} of a {fault.__name__} leader: {KILLED[name]}")
        with new_cluster() as cluster:
            if total_bytes:
                large_store.fill(cluster, total_bytes)
            options = []
            if name != NATIVE:
                cluster.system, options = Etcd.system, SHORT_TIMEOUT
            outages[name] = summarize([fail_under_load(cluster, fault, *options) for _ in range(rounds)])
    return outages


def run_scenario(command: list[str]) -> Outages:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    try:
        found = json.loads(done.stdout)
        gaps = found["leader_gaps"]
        writes = [load for load in (found["registers"], found["lists"]) if load]
    except (ValueError, KeyError):
        words = " / ".join(done.stderr.strip().splitlines()[-3:])
        raise Refused(f"chaos-ctl failed (exit code {done.returncode}): {words}") from None
    if not gaps:
        raise Refused(f"no fault of chaos-ctl reached a leader: {found['why']}")
    if done.returncode:
        say(f"warning: {found['verdict']}: {found['why']}")
    return {
        "count": gaps["count"],
        "median_ms": gaps["median_us"] / 1000,
        "p90_ms": gaps["p90_us"] / 1000,
        "worst_ms": gaps["max_us"] / 1000,
        "each_ms": [fault["gap_us"] / 1000 for fault in found["faults"] if fault["leader_hit"] and fault["gap_us"]],
        "unknown": sum(load["unknown"] for load in writes),
        "verdict": found["verdict"],
    }


def summarize(reports: list[dict[str, Any]]) -> Outages:
    """Each report has one outage. The percentiles are defined as in chaos-ctl."""
    each_ms = [report["writes"]["longest_gap_us"] / 1000 for report in reports]
    return {
        "count": len(each_ms),
        "median_ms": statistics.median_high(each_ms),
        "p90_ms": sorted(each_ms)[math.ceil(0.9 * len(each_ms)) - 1],
        "worst_ms": max(each_ms),
        "each_ms": each_ms,
        "unknown": sum(report["unknown"] for report in reports),
        "verdict": None,
    }


@contextlib.contextmanager
def killed(cluster: Cluster, member: int) -> Iterator[None]:
    Cluster.kill(cluster, [member])
    yield
    Cluster.start(cluster, member)


@contextlib.contextmanager
def frozen(cluster: Cluster, member: int) -> Iterator[None]:
    """The member does not count as running meanwhile, so the script does not ask it for the leader."""
    server = cluster.servers.pop(member)
    try:
        server.send_signal(signal.SIGSTOP)
        yield
    finally:
        cluster.servers[member] = server
        server.send_signal(signal.SIGCONT)


def fail_under_load(cluster: Cluster, fault: Fault, *bench_options: str) -> dict[str, Any]:
    """Lets the leader fail while clients write, and waits until it serves again. Returns the report of the clients."""
    with Cluster.start_bench(cluster, "--put", "-c", CLIENTS, "--keys", 100, "-w", "0s", "-z", "1h", *bench_options) as bench:
        await_writes(cluster)
        time.sleep(CALM_S)
        leader = etcd_json.leader(cluster)
        with fault(cluster, leader):
            time.sleep(CALM_S)
            await_writes(cluster)
            bench.send_signal(signal.SIGINT)
            report: dict[str, Any] = Cluster.report_of(cluster, bench)
    etcd_json.await_service(cluster, leader, RESTART_S)
    Cluster.settle(cluster)
    return report


def await_writes(cluster: Cluster) -> None:
    """Waits until a leader has committed many more writes than the clients can have in progress."""
    leader = etcd_json.leader(cluster)

    def index() -> int:
        return int(etcd_json.status(cluster, leader)["raftIndex"])

    wanted = index() + 10 * CLIENTS
    common.wait_until("the writes of the clients", lambda: wanted <= index(), common.READY_S)


def timeline(run: Path) -> dict[str, list[float]]:
    """For each step, the milliseconds from each SIGKILL until the step."""
    events = [json.loads(line) for line in (run / "events.jsonl").read_text().splitlines()]
    lines = [line for log in (run / "logs").glob("n*.log") for line in log.read_text().splitlines()]
    logged = {step: sorted(wall_ms(line.split()[0]) for line in lines if words in line) for step, words in LOGGED.items()}
    load = json.loads((run / "load/bench/bench.json").read_text())
    gap_ends = sorted((load["started_mono_us"] + gap["at_us"] + gap["length_us"]) / 1000 for gap in load["gaps"])
    steps: dict[str, list[float]] = {}
    for kill in (event for event in events if event["kind"] == "kill"):
        killed_ms = at = wall_ms(kill["wall"])
        resumed = [end - kill["mono_ns"] / 1e6 + killed_ms for end in gap_ends]
        for step, times in {**logged, ACKNOWLEDGED: resumed}.items():
            later = [time for time in times if at <= time]
            if not later:
                break
            at = later[0]
            steps.setdefault(step, []).append(at - killed_ms)
    return steps


def wall_ms(text: str) -> float:
    return datetime.strptime(text, "%Y-%m-%dT%H:%M:%S.%f%z").timestamp() * 1000
