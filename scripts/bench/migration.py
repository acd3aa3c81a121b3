#!/usr/bin/env python3
"""Measures how long a migration from etcd stops writes, and what the retained history costs afterwards."""

import argparse
import contextlib
import functools
import http.client
import itertools
import json
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from shutil import which

import common
from common import Etcd, Refused, Spread, say

ABOUT = """\
Compares this build with another one, in turns. `stop` migrates three etcd members on this machine: this build imports the data
directory of a stopped member, and the other one a snapshot. `history` runs a sustained load with regular compaction. The script takes
etcd and etcdctl from the PATH. With RAFT_BIN=DIR, it uses the programs in DIR and builds nothing.
"""

VALUE_BYTES = 2048
# etcd's database needs this much space for each such value.
STORED_BYTES = 4116
LIMIT_S = 300
WRITE_TIMEOUT_S = 0.2
POLL_INTERVAL_S = 0.02


def run_tool(cluster: Etcd, *command: str | Path) -> str:
    done = subprocess.run(command, cwd=cluster.place, capture_output=True, text=True, check=False)
    if done.returncode:
        raise Refused(f"{Path(command[0]).name} failed: {done.stderr.strip()}")
    return done.stdout


def etcdctl(cluster: Etcd, member: int, *arguments: str) -> str:
    endpoint = f"--endpoints=127.0.0.1:{cluster.port(member, 1)}"
    return run_tool(cluster, "etcdctl", endpoint, f"--command-timeout={LIMIT_S}s", f"--dial-timeout={LIMIT_S}s", *arguments)


class Writer:
    """Writes to each member in turn, and records when a write is acknowledged."""

    def __init__(self, cluster: Etcd) -> None:
        self.cluster = cluster
        self.is_paused = False
        self.acknowledged: list[float] = []

    def write(self, member: int) -> bool:
        connection = http.client.HTTPConnection("127.0.0.1", self.cluster.port(member, 1), timeout=WRITE_TIMEOUT_S)
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(connection):
            connection.request("POST", "/v3/kv/put", json.dumps({"key": "cHJvYmU="}))
            if connection.getresponse().status == http.client.OK:
                self.acknowledged.append(time.monotonic())
                return True
        return False

    def write_anywhere(self) -> None:
        if not self.is_paused:
            any(self.write(member) for member in self.cluster.ids())

    def longest_gap(self) -> float:
        return max(later - earlier for earlier, later in itertools.pairwise(sorted(self.acknowledged)))


def stop(cluster: Etcd) -> float:
    """Stops all members at once, and returns how long that took."""
    started = time.monotonic()
    cluster.stop()
    return time.monotonic() - started


def source_from_directory(cluster: Etcd, server: Path) -> tuple[int, list[str], float]:
    """Returns the member that imports the data, the arguments of `restore`, and the duration of etcd's shutdown."""
    shutdown_s = stop(cluster)
    index = {member: json.loads(run_tool(cluster, server, "inspect", f"n{member}", "--json"))["index"] for member in cluster.ids()}
    first = max(index, key=lambda member: index[member])
    return first, [f"n{first}", "--bump-revision", "0"], shutdown_s


def source_from_snapshot(cluster: Etcd, server: Path) -> tuple[int, list[str], float]:
    etcdctl(cluster, 1, "snapshot", "save", "etcd.db")
    run_tool(cluster, server, "inspect", "etcd.db")
    return 1, ["etcd.db"], stop(cluster)


@contextlib.contextmanager
def repeating(action: Callable[[], None]) -> Iterator[None]:
    """Repeats the action in the background until the block ends."""
    done = threading.Event()

    def repeat() -> None:
        while not done.wait(POLL_INTERVAL_S):
            action()

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def migrate(place: Path, client_dir: Path, server: Path, *, uses_snapshot: bool, size: int) -> list[float]:
    """Returns the database size in MiB, the longest time without a write, the same without etcd's shutdown, and the duration of the whole migration."""
    with Etcd(place, client_dir, which("etcd")) as cluster:
        cluster.bench("-n", size // STORED_BYTES, "-c", 100, "--keys", "1000m", "--value-size", VALUE_BYTES, "-w", "0s")
        cluster.settle()
        database = json.loads(etcdctl(cluster, 1, "endpoint", "status", "-w", "json"))[0]["Status"]["dbSize"]
        writer = Writer(cluster)
        writer.write_anywhere()
        # A snapshot would miss later writes, so the writer pauses until the first member has started.
        writer.is_paused = uses_snapshot
        started = time.monotonic()
        with repeating(writer.write_anywhere):
            first, arguments, shutdown_s = (source_from_snapshot if uses_snapshot else source_from_directory)(cluster, server)
            url = {member: f"http://127.0.0.1:{cluster.port(member, 0)}" for member in cluster.ids()}
            run_tool(cluster, server, "restore", *arguments, f"--data-dir=new{first}", f"--name=n{first}", f"--initial-advertise-peer-urls={url[first]}")
            cluster.etcd = server
            writer.is_paused = False
            for member in sorted(cluster.ids(), key=lambda member: member != first):
                if member != first:
                    etcdctl(cluster, first, "member", "add", f"n{member}", f"--peer-urls={url[member]}")
                cluster.server_options = [f"--data-dir=new{member}", "--initial-cluster-state=existing"]
                cluster.start(member)
                common.wait_until(f"member {member}", functools.partial(writer.write, member), LIMIT_S)
        return [database / (1 << 20), writer.longest_gap(), writer.longest_gap() - shutdown_s, time.monotonic() - started]


def sustain(place: Path, client_dir: Path, server: Path, args: argparse.Namespace) -> list[float]:
    """Returns the throughput, the p99 latency, the size of the largest snapshot in MiB, and a member's restart time."""
    cluster = Etcd(place, client_dir, server)
    cluster.server_options = [f"--auto-compaction-retention={args.retention}s"]
    largest = 0

    def look_at_snapshots() -> None:
        nonlocal largest
        with contextlib.suppress(FileNotFoundError):
            largest = max([largest, *(file.stat().st_size for file in place.glob("n1/raft/snapshots/*"))])

    with cluster, repeating(look_at_snapshots):
        figures = common.measure(cluster, ["-c", 100, "--value-size", 256], args.retention, args.seconds)
        cluster.kill([1])
        killed = time.monotonic()
        cluster.start(1)
        common.wait_until("the restart", lambda: Writer(cluster).write(1), LIMIT_S)
        return [figures["per_s"], figures["p99_ms"], largest / (1 << 20), time.monotonic() - killed]


def compare(names: list[str], rounds: int, measure: Callable[[bool], list[float]]) -> None:
    """Prints a row for each figure of `measure`, whose argument says whether to use this build."""
    results: dict[bool, list[list[float]]] = {True: [], False: []}
    for number in range(rounds):
        say(f"round {number + 1} of {rounds}")
        for is_ours in (number % 2 == 0, number % 2 == 1):
            results[is_ours].append(measure(is_ours))
    for column, name in enumerate(names):
        ours, theirs = ([figures[column] for figures in results[is_ours]] for is_ours in (True, False))
        ratios = [one / other for one, other in zip(ours, theirs, strict=True) if other]
        print(f"| {name} | {Spread(ours)} | {Spread(theirs)} | {Spread(ratios) if ratios else ''} |", flush=True)


def main() -> None:
    parser = common.Parser(prog="scripts/bench/migration.py", description=ABOUT)
    add = parser.add_argument
    add("other_build", type=Path, metavar="DIR", help="directory of the other raft-server")
    add("--only", choices=["stop", "history"], help="run only this part")
    add("--rounds", type=common.number, default=5, metavar="5", help="number of rounds")
    add("--size", type=common.size, default=400 << 20, metavar="400MiB", help="size of etcd's database")
    add("--retention", type=common.number, default=40, metavar="40", help="seconds of history to retain, and of warm-up")
    add("--seconds", type=common.number, default=40, metavar="40", help="duration of the sustained load")
    add("--dir", default=common.ROOT / ".raft/bench-migration", metavar="DIR", help="directory for the data, on a real disk")
    args = parser.parse_args()
    if not (which("etcd") and which("etcdctl")):
        raise Refused("etcd or etcdctl was not found", "run `scripts/install-systems DIR etcd`, and add DIR/bin to the PATH")
    bin_dir: Path = common.programs("raft-server", "raft-client")
    server = {True: bin_dir / "raft-server", False: common.programs_in(args.other_build.resolve(), ["raft-server"]) / "raft-server"}

    with common.Workplace(args.dir) as place:
        print(f"{common.today()}; commit {common.commit()}; {common.machine(place)['cpu']}; {args.rounds} rounds.\n")
        print("| | this build | other build | this / other |\n|---|---|---|---|")
        if args.only != "history":
            names = ["etcd's database, MiB", "longest time without a write, s", "… excluding etcd's shutdown, s", "whole migration, s"]
            compare(names, args.rounds, lambda is_ours: migrate(place / "stop", bin_dir, server[is_ours], uses_snapshot=not is_ours, size=args.size))
        if args.only != "stop":
            names = ["sustained throughput, puts/s", "p99 latency, ms", "largest snapshot, MiB", "restart of a member, s"]
            compare(names, args.rounds, lambda is_ours: sustain(place / "history", bin_dir, server[is_ours], args))


if __name__ == "__main__":
    common.main(main)
