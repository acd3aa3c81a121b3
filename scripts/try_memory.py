#!/usr/bin/env python3
"""Runs three nodes with default settings in control groups, fills the quota, and prints the peak memory of each step.

The script needs the right to create control groups. Exit codes: 0 every step ended and no node was killed; 1 otherwise.
"""

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

MIB = 1 << 20
IDS = (1, 2, 3)
PATIENCE_S = 600


class Failure(Exception):
    """A node has ended, or a step has not."""


class Cluster:
    """Three nodes, each in a control group of its own."""

    def __init__(self, args: argparse.Namespace, limit_mib: int, value_bytes: int, stack: ExitStack) -> None:
        self.bin: Path = args.bin.resolve()
        self.port: int = args.port
        self.seconds: int = args.seconds
        self.value_bytes = value_bytes
        self.keys = 0
        self.stack = stack
        self.dir = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="raft-memory-")))
        self.groups: dict[int, Path] = {node: args.group / f"raft-{os.getpid()}-n{node}" for node in IDS}
        self.nodes: dict[int, subprocess.Popen[bytes]] = {}
        for group in self.groups.values():
            group.mkdir()
            stack.callback(group.rmdir)
            limit = group / "memory.max" if (group / "memory.max").exists() else group / "memory.limit_in_bytes"
            limit.write_text(str(limit_mib * MIB))
        # The long timeout avoids elections on a busy machine.
        (self.dir / "cluster.yaml").write_text(
            f"cluster: {{base_port: {self.port}}}\nnodes: [{{id: 1}}, {{id: 2}}, {{id: 3}}]\nraft: {{election_timeout: 2-4s}}\n"
        )

    def spawn(self, log: str, *command: object) -> subprocess.Popen[bytes]:
        with (self.dir / log).open("ab") as out:
            process = subprocess.Popen([*map(str, command), "--config", "cluster.yaml"], cwd=self.dir, stdout=out, stderr=out)
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)
        return process

    def start(self, node: int, *options: str) -> None:
        """Starts a node in its group. A running node is killed first."""
        if old := self.nodes.get(node):
            old.kill()
            old.wait()
        enter = ("sh", "-c", 'echo $$ > "$0" && exec "$@"', self.groups[node] / "cgroup.procs")
        self.nodes[node] = self.spawn(f"n{node}.log", *enter, self.bin / "raft-server", "--id", node, *options)

    def status(self, node: int) -> dict[str, Any]:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(f"http://127.0.0.1:{self.port + 200 + node}/status", timeout=5) as page:
                return dict(json.load(page))
        except OSError:
            return {}

    def number(self, node: int, field: str) -> int:
        return int(self.status(node).get(field, 0))

    def until(self, what: str, condition: Callable[[], object]) -> None:
        end = time.monotonic() + PATIENCE_S
        while True:
            for node, process in self.nodes.items():
                if (code := process.poll()) is not None:
                    how = "was killed" if code == -signal.SIGKILL else f"exited with {code}"
                    raise Failure(f"n{node} {how}:\n{(self.dir / f'n{node}.log').read_text()[-2000:]}")
            if condition():
                return
            if end < time.monotonic():
                raise Failure(f"waited {PATIENCE_S} s for {what}")
            time.sleep(0.2)

    def roles(self) -> tuple[int, int]:
        """The leader, and a follower."""
        while True:
            self.until("a leader", lambda: any(self.status(node).get("role") == "leader" for node in IDS))
            if (leader := self.number(1, "leader")) in IDS:
                return leader, leader % len(IDS) + 1

    def catch_up(self) -> None:
        """Waits until every node has applied the entries that the leader has applied now."""
        applied = max(self.number(self.roles()[0], "applied"), 1)
        self.until("all nodes to catch up", lambda: all(applied <= self.number(node, "applied") for node in IDS))

    def bench(self, *options: object) -> subprocess.Popen[bytes]:
        pipeline = 250 if self.value_bytes < 1024 else 8
        load = ("-c", 4, "--pipeline", pipeline, "--value-size", self.value_bytes, "-z", "1h", "--no-files")
        return self.spawn("bench.log", self.bin / "raft-client", "bench", *load, *options)

    @contextmanager
    def overwrites(self) -> Iterator[None]:
        """Overwrites random keys as fast as possible."""
        load = self.bench("--keys", self.keys * 9 // 10)
        yield
        if load.poll() is not None:
            raise Failure(f"the load has ended:\n{(self.dir / 'bench.log').read_text()[-2000:]}")
        load.kill()

    def wait(self) -> None:
        end = time.monotonic() + self.seconds
        self.until("the end of the load", lambda: end < time.monotonic())

    def take_peak_mib(self) -> int:
        """The largest resident size of a node since the last call."""
        peaks = []
        for process in self.nodes.values():
            files = Path(f"/proc/{process.pid}")
            peaks.append(int((files / "status").read_text().split("VmHWM:")[1].split()[0]) // 1024)
            (files / "clear_refs").write_text("5")
        return max(peaks)


def fill(cluster: Cluster) -> None:
    """Writes new keys until the leader refuses them."""
    for node in IDS:
        cluster.start(node)
    leader, _ = cluster.roles()
    load = cluster.bench("--keys", "900m", "--key-dist", "seq")
    cluster.until("the quota", lambda: load.poll() is not None)
    cluster.keys, memory = cluster.number(leader, "keys"), cluster.status(leader)["memory"]
    if memory["state"] < 0.99 * memory["quota"]:
        raise Failure(f"the load has ended before the quota was used up: {memory}")


def overwrite(cluster: Cluster) -> None:
    with cluster.overwrites():
        cluster.wait()


def catch_up(cluster: Cluster) -> None:
    """Pauses a follower until it needs a snapshot. It must install the snapshot under load."""
    leader, follower = cluster.roles()
    with cluster.overwrites():
        cluster.nodes[follower].send_signal(signal.SIGSTOP)
        for _ in range(2):
            applied = cluster.number(leader, "applied")
            cluster.until("a snapshot", lambda index=applied: index < cluster.number(leader, "snapshot"))  # type: ignore[misc]
        cluster.nodes[follower].send_signal(signal.SIGCONT)
        cluster.catch_up()
        cluster.wait()


def slow_disk(cluster: Cluster) -> None:
    """Lets each sync of a follower take 30 ms. The follower must get a newer snapshot under load."""
    _, follower = cluster.roles()
    (cluster.dir / "faults").mkdir()
    (cluster.dir / "faults/control.json").write_text(json.dumps({"generation": 1, "slow_sync_ms": [30, 30]}))
    cluster.start(follower, "--debug-faults", "faults")
    cluster.catch_up()
    applied = cluster.number(follower, "applied")
    with cluster.overwrites():
        cluster.until("a snapshot", lambda: applied < cluster.number(follower, "snapshot"))
        cluster.wait()


def restart(cluster: Cluster) -> None:
    """Kills all nodes, and starts them again."""
    for node in IDS:
        cluster.start(node)
    cluster.roles()
    load = cluster.spawn("get.log", cluster.bin / "raft-client", "range", "--limit", 1, "--timeout", "5m")
    cluster.until("a read", lambda: load.poll() is not None)
    if load.returncode != 0:
        raise Failure((cluster.dir / "get.log").read_text()[-2000:])
    cluster.catch_up()


STEPS = {"fill": fill, "overwrite": overwrite, "follower catches up": catch_up, "slow disk": slow_disk, "restart": restart}


def own_group() -> Path:
    """The control group of this process that limits memory."""
    lines = (line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines())
    paths = {controllers: path for _, controllers, path in lines}
    return Path("/sys/fs/cgroup" + ("/memory" + paths["memory"] if "memory" in paths else paths[""]))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--limits", type=int, nargs="+", default=[128, 512, 2048], metavar="MIB", help="memory of each node")
    parser.add_argument("--values", type=int, nargs="+", default=[8, 65536], metavar="BYTES", help="sizes of the values")
    parser.add_argument("--seconds", type=int, default=10, help="least duration of each load")
    parser.add_argument("--bin", type=Path, default=Path("target/release"), help="directory of the programs")
    parser.add_argument("--port", type=int, default=7400, help="cluster.base_port")
    parser.add_argument("--group", type=Path, default=own_group(), help="control group below which the nodes get theirs")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    print(f"| limit, MiB | value, bytes | {' | '.join(STEPS)} | keys |\n{'|---' * (len(STEPS) + 3)}|")
    try:
        for limit in args.limits:
            for value_bytes in args.values:
                with ExitStack() as stack:
                    cluster = Cluster(args, limit, value_bytes, stack)
                    print(f"| {limit} | {value_bytes} |", end="", flush=True)
                    for step in STEPS.values():
                        step(cluster)
                        print(f" {cluster.take_peak_mib()} |", end="", flush=True)
                    print(f" {cluster.keys} |")
    except (Failure, OSError) as error:
        print(f"\nerror: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
