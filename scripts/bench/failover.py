"""The parts `kills`, `freezes` and `large-kills` of scripts/bench-vs-etcd.sh: the outages after a leader fails."""

import json
import math
import signal
import statistics
import subprocess
import time
from datetime import datetime
from pathlib import Path
from typing import Any

import common
import etcd_json
import large_store
from common import Cluster, Refused, say
from tables import counted

# The figures of the outages of one system.
Outages = dict[str, Any]

TUNED = ["--env", "ETCD_HEARTBEAT_INTERVAL=30", "--env", "ETCD_ELECTION_TIMEOUT=300"]

# Each pause outlasts an election of etcd with its default settings.
FREEZE_LEADER = """\
version: 1
name: freeze-leader
shows: A frozen leader is replaced.
rounds: 15
random:
  every: 500-900ms
  faults:
    - pause: {target: leader, for: 3s}
"""

# The clients of the part `large-kills`, and how long they write before and after each kill.
CLIENTS, CALM_S = 10, 1
# The time limit for a killed member to serve again.
RESTART_S = 300

# Estimated duration of a kill or a freeze in all systems, and of the part `large-kills` for each GiB.
KILL_S, FREEZE_S, LARGE_KILL_S, FILL_S = 7, 12, 16, 60

# The steps that nodes log, each with the words of its line.
LOGGED = {
    "a follower sees the closed socket": "lost connection to peer",
    "the leader's port refuses a connection": "the leader's process has exited",
    "the election begins": "starting election",
    "a new leader is elected": "became the leader",
}
ACKNOWLEDGED = "a client gets the first acknowledgement"


def kill_leaders(chaos_ctl: Path, etcd: str, rounds: int, place: Path) -> dict[str, Outages]:
    outages = in_each_system(chaos_ctl, etcd, "kill-leader", rounds, place)
    outages["ours"]["timeline_ms"] = {step: [round(ms, 3) for ms in after] for step, after in timeline(place / "ours").items()}
    return outages


def freeze_leaders(chaos_ctl: Path, etcd: str, rounds: int, place: Path) -> dict[str, Outages]:
    place.mkdir()
    scenario = place / "freeze-leader.yaml"
    scenario.write_text(FREEZE_LEADER)
    return in_each_system(chaos_ctl, etcd, str(scenario), rounds, place)


def in_each_system(chaos_ctl: Path, etcd: str, scenario: str, rounds: int, place: Path) -> dict[str, Outages]:
    systems = {
        "ours": ["--system", "raft"],
        "etcd": ["--system", "etcd", "--bin", etcd],
        "etcd, tuned": ["--system", "etcd", "--bin", etcd, *TUNED],
    }
    outages = {}
    for name, options in systems.items():
        say(f"{Path(scenario).stem} with {counted(rounds, 'fault')}: {name}")
        command = [str(chaos_ctl), "run", scenario, "--rounds", str(rounds), "--seed", "7", "--json"]
        command += ["--dir", str(place / name.replace(", ", "-")), *options]
        outages[name] = run_scenario(command, name)
    return outages


def run_scenario(command: list[str], name: str) -> Outages:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    try:
        found = json.loads(done.stdout)
        gaps = found["leader_gaps"]
        writes = [load for load in (found["registers"], found["lists"]) if load]
    except (ValueError, KeyError):
        words = " / ".join(done.stderr.strip().splitlines()[-3:])
        raise Refused(f"chaos-ctl failed on {name} (exit code {done.returncode}): {words}") from None
    if not gaps:
        raise Refused(f"no fault of chaos-ctl reached a leader of {name}: {found['why']}")
    return {
        "count": gaps["count"],
        "median_ms": gaps["median_us"] / 1000,
        "p90_ms": gaps["p90_us"] / 1000,
        "worst_ms": gaps["max_us"] / 1000,
        "each_ms": [fault["gap_us"] / 1000 for fault in found["faults"] if fault["leader_hit"] and fault["gap_us"]],
        "unknown": sum(load["unknown"] for load in writes),
        "verdict": found["verdict"],
    }


def kill_large_leaders(cluster: Cluster, total_bytes: int, rounds: int) -> Outages:
    """Fills a running cluster, and kills one leader after another. chaos-ctl cannot fill a cluster before its faults."""
    say(f"killing {counted(rounds, 'leader')} with {common.bytes_in_words(total_bytes)}: {cluster.place.name}")
    large_store.fill(cluster, total_bytes)
    reports = [kill_under_load(cluster) for _ in range(rounds)]
    each_ms = [report["writes"]["longest_gap_us"] / 1000 for report in reports]
    return {
        "count": rounds,
        "median_ms": statistics.median(each_ms),
        "p90_ms": sorted(each_ms)[math.ceil(0.9 * rounds) - 1],
        "worst_ms": max(each_ms),
        "each_ms": each_ms,
        "unknown": sum(report["unknown"] for report in reports),
    }


def kill_under_load(cluster: Cluster) -> dict[str, Any]:
    """Kills the leader while clients write, and restarts it afterwards. Returns the report of the clients."""
    with Cluster.start_bench(cluster, "--put", "-c", CLIENTS, "--keys", 100, "-w", "0s", "-z", "1h") as bench:
        killed = await_writes(cluster)
        time.sleep(CALM_S)
        Cluster.kill(cluster, [killed])
        time.sleep(CALM_S)
        await_writes(cluster)
        bench.send_signal(signal.SIGINT)
        report: dict[str, Any] = Cluster.report_of(cluster, bench)
    Cluster.start(cluster, killed)
    etcd_json.await_service(cluster, killed, RESTART_S)
    Cluster.settle(cluster)
    return report


def await_writes(cluster: Cluster) -> int:
    """Waits until a leader has committed many more writes than the clients can have in progress. Returns this leader."""
    leader = etcd_json.leader(cluster)

    def index() -> int:
        return int(etcd_json.status(cluster, leader)["raftIndex"])

    wanted = index() + 10 * CLIENTS
    common.wait_until("the writes of the clients", lambda: wanted <= index(), common.READY_S)
    return leader


def timeline(run: Path) -> dict[str, list[float]]:
    """For each step, the milliseconds from each SIGKILL until the step."""
    events = [json.loads(line) for line in (run / "events.jsonl").read_text().splitlines()]
    lines = [line for log in (run / "logs").glob("n*.log") for line in log.read_text().splitlines()]
    logged = {step: sorted(wall_ms(line.split()[0]) for line in lines if words in line) for step, words in LOGGED.items()}
    load = json.loads((run / "load/bench/bench.json").read_text())
    gap_ends = sorted((load["started_mono_us"] + gap["at_us"] + gap["length_us"]) / 1000 for gap in load["gaps"])
    steps: dict[str, list[float]] = {}
    for kill in (event for event in events if event["kind"] == "kill"):
        killed = at = wall_ms(kill["wall"])
        resumed = [end - kill["mono_ns"] / 1e6 + killed for end in gap_ends]
        for step, times in {**logged, ACKNOWLEDGED: resumed}.items():
            later = [time for time in times if at <= time]
            if not later:
                break
            at = later[0]
            steps.setdefault(step, []).append(at - killed)
    return steps


def wall_ms(text: str) -> float:
    return datetime.strptime(text, "%Y-%m-%dT%H:%M:%S.%f%z").timestamp() * 1000
