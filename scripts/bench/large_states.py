"""Measures writes, pauses, memory, a restart and a new member with large states: scripts/bench-large-states."""

import argparse
import json
import signal
import subprocess
import time
import urllib.request
from dataclasses import dataclass
from pathlib import Path

import common
from common import Cluster, Refused, figure
from goals import MIB

ABOUT = """\
Fills a cluster on this machine. Then 100 clients overwrite random keys until each node has written a further snapshot.
The script kills and restarts a node directly after its snapshot, and again shortly before the end of its next one.
Then it adds a member. In the end, each node and the new member have the
whole state in memory and on the disk. With RAFT_BIN=DIR, the script uses the programs in DIR and builds nothing.
"""

# The memory of a key besides its value, and the shortest load.
KEY_BYTES, LOAD_MIN_S = 290, 10
WAIT_S = 1200


@dataclass(frozen=True)
class State:
    keys: int
    value_bytes: int
    # Three copies of the largest states do not fit into the memory of one machine.
    nodes: int


STATES = {
    "10k": State(10_000, 256, 3),
    "100k": State(100_000, 256, 3),
    "1m": State(1_000_000, 256, 3),
    "10m": State(10_000_000, 256, 1),
    "8GiB": State(2 << 20, 4096, 1),
}
# scripts/bench-vs-etcd.sh publishes the rate with 10 000 keys.
STATES_DEFAULT = [name for name in STATES if name != "10k"]


class LargeCluster(Cluster):
    """A cluster whose memory fits its state, and whose last node waits outside until it is added."""

    def __init__(self, place: Path, bin_dir: Path, state: State) -> None:
        self.state, self.newcomer = state, state.nodes + 1
        super().__init__(place, bin_dir, self.newcomer)

    def ids(self) -> range:
        return range(1, self.newcomer)

    def configure(self, raft_options: str) -> None:
        super().configure(raft_options)
        memory_mib = max(4096, self.state.keys * (self.state.value_bytes + KEY_BYTES) * 8 // 5 // MIB)
        file = self.place / "cluster.yaml"
        text = file.read_text().replace('"n{id}"', f'"n{{id}}", memory: {memory_mib}MiB')
        file.write_text(text)
        peer, client, http = (f"127.0.0.1:{Cluster.port(self, self.newcomer, which)}" for which in range(3))
        (self.place / "grown.yaml").write_text(f"{text}  - {{id: {self.newcomer}, peer: {peer}, client: {client}, http: {http}}}\n")

    def command(self, id: int) -> list[str]:
        command: list[str] = Cluster.command(self, id)
        return [*command[:-1], "grown.yaml", "--join"] if id == self.newcomer else command

    def client(self, *arguments: str) -> list[str]:
        return [str(self.bin / "raft-client"), "--endpoints", self.endpoints, *arguments]

    def snapshots(self) -> list[int]:
        return [common.read(Cluster.log(self, id)).count("took a snapshot") for id in self.ids()]

    def await_state(self, id: int) -> None:
        """Waits until the node has applied all committed entries."""
        url = f"http://127.0.0.1:{Cluster.port(self, id, 2)}/readyz"
        end = time.monotonic() + WAIT_S
        while not is_ok(url):
            self.require_running()
            if end < time.monotonic():
                raise Refused(f"node {id} is not ready after {WAIT_S} s")
            time.sleep(0.02)


def is_ok(url: str) -> bool:
    try:
        with urllib.request.urlopen(url, timeout=5):
            return True
    except OSError:
        return False


def overwrite(cluster: LargeCluster, values: list[str]) -> tuple[float, float, float]:
    """Returns the writes per second, their p99 latency and the longest pause, in milliseconds."""
    before, began = cluster.snapshots(), time.monotonic()
    command = cluster.client("bench", "--json", "--no-files", common.KEEP_KEYS, *values, "-c", "100", "-w", "0s", "-z", f"{WAIT_S}s")
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as bench:
        try:
            while bench.poll() is None and (
                time.monotonic() - began < LOAD_MIN_S or any(now == then for now, then in zip(cluster.snapshots(), before, strict=True))
            ):
                first = cluster.snapshots()[0]
                common.wait_until("a snapshot", lambda first=first: bench.poll() is not None or first < cluster.snapshots()[0], WAIT_S)
        finally:
            bench.send_signal(signal.SIGINT)
        output = bench.communicate()[0]
    cluster.require_running()
    report = json.loads(output)
    if report["failed"] or report["unknown"]:
        raise Refused(f"{report['failed']} writes failed, and {report['unknown']} have an unknown outcome")
    return report["ops_per_s"], report["latency_us"]["p99"] / 1000, report["longest_gap_us"] / 1000


def restart(cluster: LargeCluster) -> float:
    """Kills node 1, and returns the seconds from its start until it has applied all entries."""
    Cluster.kill(cluster, [1])
    began = time.monotonic()
    Cluster.start(cluster, 1)
    cluster.await_state(1)
    return time.monotonic() - began


def fill_log(cluster: LargeCluster, values: list[str]) -> None:
    """Writes until node 1 has written most of its next snapshot, and stops the node. Its log is then at its longest."""
    snapshots, pid = cluster.place / "n1/snapshots", cluster.servers[1].pid
    size = max(file.stat().st_size for file in snapshots.glob("*.snap"))
    thread = next(it for it in Path(f"/proc/{pid}/task").iterdir() if common.read(it / "comm") == "snapshots\n")

    def written() -> int:
        return int(common.read(thread / "io").split()[3])

    goal = written() + size * 9 // 10
    command = cluster.client("bench", "--no-files", common.KEEP_KEYS, *values, "-c", "100", "-w", "0s", "-z", f"{WAIT_S}s")
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as bench:
        try:
            common.wait_until("the next snapshot", lambda: goal <= written(), WAIT_S)
            cluster.servers[1].send_signal(signal.SIGSTOP)
        finally:
            bench.kill()


def measure(cluster: LargeCluster) -> list[float]:
    state = cluster.state
    values = ["--put", "--keys", str(state.keys), "--value-size", str(state.value_bytes), "--op-deadline", "2m", "--give-up", "5m"]
    Cluster.bench(cluster, *values, "--key-dist", "seq", "-n", state.keys, "-c", 500, "-w", "0s")
    # The load begins without a running snapshot, which pauses after each step.
    common.wait_until("the last snapshot", lambda: not any(cluster.place.glob("n*/snapshots/*.tmp")), WAIT_S)
    writes = overwrite(cluster, values)
    memory_mib = Cluster.memory(cluster, "VmHWM") / MIB
    best_s = restart(cluster)
    fill_log(cluster, values)
    worst_s, began = restart(cluster), time.monotonic()
    Cluster.start(cluster, cluster.newcomer)
    member = f"{cluster.newcomer}=" + "/".join(f"127.0.0.1:{Cluster.port(cluster, cluster.newcomer, which)}" for which in range(3))
    done = subprocess.run(cluster.client("set-config", "--add", member, "--wait", "--timeout", f"{WAIT_S}s"), capture_output=True, text=True, check=False)
    if done.returncode:
        raise Refused(f"could not add a member: {done.stderr.strip()}")
    cluster.await_state(cluster.newcomer)
    return [*writes, memory_mib, best_s, worst_s, time.monotonic() - began]


def parsed() -> argparse.Namespace:
    parser = common.Parser(prog="scripts/bench-large-states", description=ABOUT)
    add = parser.add_argument
    add("--only", type=common.listed(common.one_of(list(STATES))), default=STATES_DEFAULT, metavar="STATES",
        help=f"some of: {' '.join(STATES)} [{' '.join(STATES_DEFAULT)}]")
    add("--dir", default=common.ROOT / ".raft/large-states", metavar="DIR", help="directory for the data, on a real disk")
    return parser.parse_args()


def run() -> None:
    args = parsed()
    bin_dir = common.programs("raft-server", "raft-client")
    with common.Workplace(args.dir) as place:
        print(f"Command: `scripts/bench-large-states`, {common.today()}; commit {common.commit()}; {common.machine(place)['cpu']}.\n")
        print("| keys | value | nodes | writes/s | p99, ms | longest stall, ms | peak memory, MiB | best restart, s | worst restart, s | member join, s |")
        print("|---" * 10 + "|", flush=True)
        for name in args.only:
            state = STATES[name]
            with LargeCluster(place / name, bin_dir, state) as cluster:
                cells = [figure(state.keys), common.bytes_in_words(state.value_bytes), str(state.nodes), *map(figure, measure(cluster))]
            print(f"| {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    common.main(run)
