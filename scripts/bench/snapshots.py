"""Measures the pauses that snapshots of a large state cause: scripts/bench-snapshots."""

import os
import shutil
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import common
from common import Cluster, Refused, figure
from goals import MIB
from large_states import WAIT_S, LargeCluster, State

ABOUT = """\
Fills three servers on this machine with a large state. Then it measures writes while no server takes a snapshot, the same
writes while every server takes one snapshot after another, and a restart after a kill. Variables set the sizes:

  KEYS=327680       number of keys. The writes choose them at random: FILL=500k writes about 262 000 of them (1 GiB)
  VALUE=4k          size of a value
  FILL=500k         number of writes that fill the store
  WORKERS=16        number of concurrent writes during the measurement
  LOAD=30s          duration of each load
  SNAPSHOT=100k     number of entries between two snapshots of a server in the second load
  ROUNDS=3          number of times that both loads run
  TAIL=100k         number of entries after the last snapshot before the restart; 0 skips the restart
  LIMIT=50          longest acceptable time without an answered write, in milliseconds

With RAFT_BIN=DIR, the script uses the programs in DIR and builds nothing. RUST_LOG=raft_server=debug and KEEP_LOGS=DIR
show the duration of each step. FIRST=1 gives the script a higher CPU priority than other sessions, and needs root.

Exit codes: 0 no pause is longer than LIMIT; 6 snapshots cause longer pauses; 10 inconclusive: such pauses also happen
without snapshots.
"""

NEVER = 1_000_000_000


def setting(name: str, default: str, parse: Callable[[str], float] = common.number) -> int:
    try:
        return int(parse(os.environ.get(name) or default))
    except common.Unfit as error:
        raise Refused(f"{name}: {error}") from None


def restart(cluster: LargeCluster, snapshot_entries: int) -> None:
    Cluster.stop(cluster)
    cluster.configure(f"{{snapshot: {{entries: {snapshot_entries}, bytes: 64GiB}}}}")
    for id in cluster.ids():
        Cluster.start(cluster, id)
    for id in cluster.ids():
        cluster.await_state(id)


def longest_pause_ms(cluster: LargeCluster, values: list[str], name: str, snapshot_entries: int) -> float:
    """Prints the row of one load."""
    restart(cluster, snapshot_entries)
    workers, load_ms = setting("WORKERS", "16"), setting("LOAD", "30s", lambda text: 1000 * common.seconds(text))
    # The first writes and snapshots finish the work of the start and of the previous load.
    Cluster.bench(cluster, *values, "-c", workers, "-n", 5000)
    common.wait_until("the last snapshot", lambda: not any(cluster.place.glob("n*/snapshots/*.tmp")), WAIT_S)
    before = sum(cluster.snapshots())
    report = Cluster.bench(cluster, *values, "-c", workers, "-z", f"{load_ms}ms")
    times_ms = [us / 1000 for us in (report["latency_us"]["p50"], report["latency_us"]["p99"], report["longest_gap_us"])]
    counts = [report["leader_changes"], sum(cluster.snapshots()) - before]
    print(f"| {' | '.join([name, *map(figure, [report['ops_per_s'], *times_ms]), *map(str, counts)])} |", flush=True)
    return float(times_ms[-1])


def measure(cluster: LargeCluster) -> int:
    """Returns the exit code."""
    values = ["--put", "--keys", str(cluster.state.keys), "--value-size", str(cluster.state.value_bytes), "--seed", "1"]
    values += ["--op-deadline", "2m", "--attempt-timeout", "20s"]
    limit_ms, loads = setting("LIMIT", "50"), {"without snapshots": NEVER, "with snapshots": setting("SNAPSHOT", "100k")}
    Cluster.bench(cluster, *values, "-c", 64, "-n", setting("FILL", "500k"))
    print("| load | writes/s | p50, ms | p99, ms | longest pause, ms | leader changes | snapshots |\n" + "|---" * 7 + "|")
    rounds = [[longest_pause_ms(cluster, values, *load) for load in loads.items()] for _ in range(setting("ROUNDS", "3"))]
    without, with_snapshots = map(max, zip(*rounds, strict=True))
    code = 0 if with_snapshots <= limit_ms else 6 if without <= limit_ms else 10
    verdicts = {0: "snapshots cause no pause", 6: "snapshots cause pauses", 10: "inconclusive: there are other pauses"}
    print(f"\nverdict: {verdicts[code]} above {limit_ms} ms", flush=True)
    if os.environ.get("TAIL") != "0":
        restart(cluster, NEVER)
        Cluster.bench(cluster, *values, "-c", 64, "-n", setting("TAIL", "100k"))
        Cluster.kill(cluster, [1])
        began = time.monotonic()
        Cluster.start(cluster, 1)
        cluster.await_state(1)
        print(f"restart after SIGKILL: {figure(time.monotonic() - began)} s; peak memory {figure(Cluster.memory(cluster, 'VmHWM') / MIB)} MiB")
    return code


def run() -> None:
    parser = common.Parser(prog="scripts/bench-snapshots", description=ABOUT)
    parser.add_argument("dir", nargs="?", default=tempfile.gettempdir(), metavar="DIR", help="needs ten times the size of the state")
    parent = Path(parser.parse_args().dir)
    state = State(setting("KEYS", "327680"), setting("VALUE", "4k", common.size), 3)
    bin_dir = common.programs("raft-server", "raft-client")
    if os.environ.get("FIRST"):
        Path("/proc/self/autogroup").write_text("-20")
    with common.Workplace(parent / f"bench-snapshots-{os.getpid()}") as place, LargeCluster(place / "nodes", bin_dir, state) as cluster:
        try:
            sys.exit(measure(cluster))
        finally:
            if kept := os.environ.get("KEEP_LOGS"):
                Path(kept).mkdir(parents=True, exist_ok=True)
                logs = tempfile.mkdtemp(prefix="logs-", dir=kept)
                for log in cluster.place.glob("n?.log"):
                    shutil.copy(log, logs)


if __name__ == "__main__":
    common.main(run)
