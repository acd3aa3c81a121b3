"""Times operations on the whole store, beside etcd: scripts/bench-whole-store."""

import argparse
import base64
import functools
import os
import shlex
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import common
import etcd_json
from common import Cluster, Etcd, Refused, Spread, figure, say
from goals import MIB

ABOUT = """\
Starts three members with etcd's flags, and writes each key once with random bytes. Then it times a backup, a restore, a dump, a join
and a restart on the idle cluster, and measures how a backup and a join affect 1 000 writes per second. The two systems take turns,
with a new cluster in each round. The script takes etcd, etcdctl and etcdutl from the PATH. With RAFT_BIN=DIR, it uses the programs
in DIR and builds nothing.
"""

PROGRAM = "scripts/bench-whole-store"
PREFIX = "data/"
KEYS_PER_TXN = 100
LIMIT_S = 600
# The duration of the undisturbed load, and the time that a load needs to start.
CALM_S, LOAD_START_S = 3, 0.2


@dataclass(frozen=True)
class Data:
    keys: int
    value_bytes: int


SIZES = {"150MB": Data(100_000, 1500), "small-keys": Data(1_000_000, 100), "1500MB": Data(1_000_000, 1500)}

Figures = dict[str, float]


def seconds(action: Callable[[], object]) -> float:
    started = time.monotonic()
    action()
    return time.monotonic() - started


def disk_usage(directory: Path) -> int:
    return sum(512 * path.lstat().st_blocks for path in directory.rglob("*"))


class Trial:
    """The operations on one cluster, with each system's own tools."""

    def __init__(self, cluster: Etcd, is_ours: bool) -> None:
        self.cluster, self.is_ours = cluster, is_ours
        self.leader = etcd_json.leader(cluster)
        self.follower = next(member for member in cluster.ids() if member != self.leader)
        cluster.endpoints = f"127.0.0.1:{Cluster.port(cluster, self.leader, etcd_json.CLIENT)}"
        self.etcdctl = ["etcdctl", f"--endpoints={cluster.endpoints}", f"--command-timeout={LIMIT_S}s"]
        self.client = [str(cluster.bin / "raft-client"), "--endpoints", cluster.endpoints] if is_ours else self.etcdctl

    def run(self, *command: str) -> None:
        """Runs a command, and discards its output."""
        done = subprocess.run(command, cwd=self.cluster.place, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False)
        if done.returncode:
            raise Refused(f"{Path(command[0]).name} failed: {done.stderr.strip()}")

    def call(self, path: str, request: dict[str, object]) -> None:
        common.wait_until(path, lambda: etcd_json.call(self.cluster, self.leader, path, request), common.READY_S)

    def timed(self, action: Callable[[], object]) -> float:
        """Waits for earlier disk writes, and times the action."""
        Cluster.settle(self.cluster)
        os.sync()
        return seconds(action)

    def fill(self, data: Data) -> None:
        def put(number: int) -> dict[str, object]:
            pair = {"key": f"{PREFIX}{number:08}".encode(), "value": os.urandom(data.value_bytes)}
            return {"request_put": {name: base64.b64encode(it).decode() for name, it in pair.items()}}

        for first in range(0, data.keys, KEYS_PER_TXN):
            self.call("kv/txn", {"success": [put(number) for number in range(first, min(first + KEYS_PER_TXN, data.keys))]})

    def back_up(self, file: str) -> None:
        self.run(*self.client, *(["backup"] if self.is_ours else ["snapshot", "save"]), file)

    def remove_follower(self) -> None:
        """Replaces the follower with a new member, but does not start it."""
        cluster, member = self.cluster, self.follower
        old_id = etcd_json.status(cluster, member)["header"]["member_id"]
        Cluster.kill(cluster, [member])
        self.call("cluster/member/remove", {"ID": old_id})
        shutil.rmtree(cluster.place / f"n{member}")
        self.call("cluster/member/add", {"peerURLs": [f"http://127.0.0.1:{Cluster.port(cluster, member, 0)}"]})
        cluster.server_options = ["--initial-cluster-state=existing"]

    def start_follower(self) -> None:
        Cluster.start(self.cluster, self.follower)
        etcd_json.await_service(self.cluster, self.follower, LIMIT_S)

    def p99_ms(self, action: Callable[[], object]) -> float:
        """The p99 latency of 1 000 writes per second during the action."""
        with Cluster.start_bench(self.cluster, "--put", "-c", 10, "--rate", 1000, "-w", "0s", "-z", f"{LIMIT_S}s") as bench:
            time.sleep(LOAD_START_S)
            action()
            bench.send_signal(signal.SIGINT)
            return float(Cluster.report_of(self.cluster, bench)["latency_us"]["p99"]) / 1000

    def measure(self) -> Figures:
        place, partial = self.cluster.place, functools.partial
        restore = [str(self.cluster.etcd)] if self.is_ours else ["etcdutl", "snapshot"]
        dump = [*self.client, "get", PREFIX, "--prefix"]
        found = {
            "`etcdctl snapshot save`, s": self.timed(partial(self.run, *self.etcdctl, "snapshot", "save", "saved")),
            "own backup command, s": self.timed(partial(self.back_up, "backup")),
            "size of that backup, MiB": (place / "backup").stat().st_size / MIB,
            "restore of etcdctl's file, s": self.timed(partial(self.run, *restore, "restore", "saved", "--data-dir", "restored")),
            "own CLI prints all keys, s": self.timed(partial(self.run, *dump)),
        }
        Cluster.kill(self.cluster, [self.follower])
        found["restart after SIGKILL, s"] = self.timed(self.start_follower)
        self.remove_follower()
        found["a new member serves reads, s"] = self.timed(self.start_follower)
        found["peak memory of a member, MiB"] = Cluster.memory(self.cluster, "VmHWM") / MIB
        found["disk usage of the leader, MiB"] = disk_usage(place / f"n{self.leader}") / MIB

        Cluster.settle(self.cluster)
        found["p99 at 1 000 writes/s, ms"] = self.p99_ms(partial(time.sleep, CALM_S))
        found["… during a backup, ms"] = self.p99_ms(partial(self.back_up, "second"))
        self.remove_follower()
        Cluster.settle(self.cluster)
        found["… during a join, ms"] = self.p99_ms(self.start_follower)
        return found


def measure(place: Path, bin_dir: Path, data: Data, is_ours: bool) -> Figures:
    with Etcd(place, bin_dir, bin_dir / "raft-server" if is_ours else shutil.which("etcd")) as cluster:
        trial = Trial(cluster, is_ours)
        trial.fill(data)
        return trial.measure()


def compare(place: Path, bin_dir: Path, data: Data, rounds: int) -> None:
    title = f"{figure(data.keys)} keys with {figure(data.value_bytes)} B values"
    results: dict[bool, list[Figures]] = {True: [], False: []}
    for number in range(rounds):
        say(f"{title}: round {number + 1} of {rounds}")
        for is_ours in (number % 2 == 0, number % 2 == 1):
            results[is_ours].append(measure(place, bin_dir, data, is_ours))
    print(f"\n| {title} | this project | etcd | this project / etcd |\n|---|---|---|---|")
    for name in results[True][0]:
        ours, theirs = ([figures[name] for figures in results[is_ours]] for is_ours in (True, False))
        ratios = [one / other for one, other in zip(ours, theirs, strict=True)]
        print(f"| {name} | {Spread(ours)} | {Spread(theirs)} | {Spread(ratios)} |", flush=True)


def parsed() -> argparse.Namespace:
    parser = common.Parser(prog=PROGRAM, description=ABOUT)
    add = parser.add_argument
    add("--only", type=common.listed(common.one_of(list(SIZES))), default=list(SIZES), metavar="SIZES", help=f"some of: {' '.join(SIZES)}")
    add("--rounds", type=common.number, default=3, metavar="3", help="number of rounds")
    add("--dir", default=common.ROOT / ".raft/whole-store", metavar="DIR", help="directory for the data, on a real disk")
    return parser.parse_args()


def run() -> None:
    args = parsed()
    if not all(shutil.which(program) for program in ("etcd", "etcdctl", "etcdutl")):
        raise Refused("etcd, etcdctl or etcdutl was not found", "run `scripts/install-systems DIR etcd`, and add DIR/bin to the PATH")
    bin_dir = common.programs("raft-server", "raft-client")
    with common.Workplace(args.dir) as place:
        about = f"{common.today()}; commit {common.commit()}, profile `{bin_dir.name}`; {common.machine(place)['cpu']}; {args.rounds} rounds"
        print(f"Command: `{shlex.join([PROGRAM, *sys.argv[1:]])}`, {about}.")
        for name in args.only:
            compare(place / name, bin_dir, SIZES[name], args.rounds)


if __name__ == "__main__":
    common.main(run)
