"""Runs nodes, each in a control group of its own, and notices when one ends."""

import asyncio
import json
import os
import signal
import socket
import subprocess
import tempfile
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .connection import HOST

MIB = 1 << 20
POLL_S = 0.05
LOG_LINES = 5


class Failure(Exception):
    """A node has ended, or does not serve."""


@dataclass(frozen=True)
class Machine:
    """What all seeds share: the directory of the programs, and the control group below which the nodes get theirs."""

    bin: Path
    group: Path


def default_group() -> Path:
    """The nearest control group of this process whose children can limit memory."""
    entries = (line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines())
    paths = {controller: path for _, controllers, path in entries for controller in controllers.split(",")}
    if "memory" in paths:
        return Path("/sys/fs/cgroup/memory" + paths["memory"])
    # In version 2, a group with processes cannot pass a controller to its children, unless it is the root.
    own = Path("/sys/fs/cgroup" + paths[""])
    controls = (group / "cgroup.subtree_control" for group in (own, *own.parents))
    return next((it.parent for it in controls if it.exists() and "memory" in it.read_text().split()), own)


def limit_memory(group: Path, limit_bytes: int) -> None:
    """Sets the limit of a group, and forbids swapping."""
    if (group / "memory.limit_in_bytes").exists():
        (group / "memory.limit_in_bytes").write_text(str(limit_bytes))
        (group / "memory.swappiness").write_text("0")
    else:
        (group / "memory.max").write_text(str(limit_bytes))
        if (group / "memory.swap.max").exists():
            (group / "memory.swap.max").write_text("0")


def reserve_port(stack: ExitStack) -> int:
    """A free port. A socket that does not listen keeps other programs from getting it, also while its node is down."""
    holder = stack.enter_context(socket.socket())
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind((HOST, 0))
    return int(holder.getsockname()[1])


class Node:
    """One node, with its ports and its control group. `stack` ends the process and removes the group."""

    def __init__(self, number: int, machine: Machine, directory: Path, limit_mib: int, stack: ExitStack) -> None:
        self.id = number
        self.name = f"n{number}"
        self.peer, self.client, self.http = (reserve_port(stack) for _ in range(3))
        self.log = directory / f"{self.name}.log"
        self.command: list[str | Path] = [machine.bin / "raft-server"]
        self.process: subprocess.Popen[bytes] | None = None
        self.is_paused = False
        self.peak_mib = 0
        self.group = machine.group / f"raft-memory-{os.getpid()}-{self.name}"
        self.group.mkdir()
        stack.callback(self.group.rmdir)
        stack.callback(self.kill)
        limit_memory(self.group, limit_mib * MIB)

    def start(self, *options: str) -> None:
        enter: list[str | Path] = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', self.group / "cgroup.procs"]
        environment = {name: value for name, value in os.environ.items() if name == "RAFT_CONNECTION_THREADS" or not name.startswith(("ETCD_", "RAFT_"))}
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                [*enter, *self.command, *options], cwd=self.log.parent, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process = None

    def pause(self) -> None:
        self.is_paused = True
        self.send(signal.SIGSTOP)

    def resume(self) -> None:
        self.is_paused = False
        self.send(signal.SIGCONT)

    def send(self, number: signal.Signals) -> None:
        if self.process:
            self.process.send_signal(number)

    def check(self) -> None:
        """Notes the peak of the resident memory, and fails if the process has ended."""
        if not self.process:
            return
        if (code := self.process.poll()) is not None:
            how = f"ended with signal {-code}" if code < 0 else f"exited with {code}"
            raise Failure(f"{self.name} {'was killed for memory' if self.has_exceeded_limit() else how}")
        for line in Path(f"/proc/{self.process.pid}/status").read_text().splitlines():
            if line.startswith("VmHWM:"):
                self.peak_mib = max(self.peak_mib, int(line.split()[1]) // 1024)

    def has_exceeded_limit(self) -> bool:
        files = (self.group / name for name in ("memory.events", "memory.oom_control"))
        lines = (line for file in files if file.exists() for line in file.read_text().splitlines())
        return any(line.startswith("oom_kill ") and line != "oom_kill 0" for line in lines)

    def last_lines(self) -> list[str]:
        return self.log.read_text(errors="replace").splitlines()[-LOG_LINES:] if self.log.exists() else []

    async def status(self) -> dict[str, Any]:
        """The node's page /status, or nothing if the node does not answer."""
        with suppress(OSError, TimeoutError, ValueError):
            async with asyncio.timeout(2):
                reader, writer = await asyncio.open_connection(HOST, self.http)
                try:
                    writer.write(f"GET /status HTTP/1.1\r\nHost: {HOST}\r\nConnection: close\r\n\r\n".encode())
                    return dict(json.loads((await reader.read()).partition(b"\r\n\r\n")[2]))
                finally:
                    writer.close()
        return {}


class Cluster:
    """The nodes of one seed, in a temporary directory."""

    def __init__(self, machine: Machine, size: int, limit_mib: int, stack: ExitStack) -> None:
        self.machine = machine
        self.limit_mib = limit_mib
        self.dir = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="raft-memory-")))
        self.nodes = [Node(number, machine, self.dir, limit_mib, stack) for number in range(1, size + 1)]
        # The node that was the leader at the last call of `find_leader`.
        self.leader = self.nodes[0]
        self.file = self.dir / "cluster.yaml"

    def use_cluster_file(self) -> None:
        nodes = [{"id": it.id, "addr": f"{HOST}:{it.peer}", "client": f"{HOST}:{it.client}", "http": f"{HOST}:{it.http}"} for it in self.nodes]
        # This is etcd's timeout. It avoids most elections on a busy machine.
        self.file.write_text(json.dumps({"nodes": nodes, "raft": {"election_timeout": "1-2s"}}))
        for node in self.nodes:
            node.command += ["--id", str(node.id), "--config", self.file]

    def use_etcd_flags(self, *flags: str) -> None:
        self.file = self.dir / self.nodes[0].name / "cluster.yaml"
        members = ",".join(f"{it.name}=http://{HOST}:{it.peer}" for it in self.nodes)
        for node in self.nodes:
            node.command += ["--name", node.name, "--data-dir", node.name, "--initial-cluster", members, *flags]
            ports = {"listen-peer": node.peer, "initial-advertise-peer": node.peer, "listen-metrics": node.http}
            ports |= {"listen-client": node.client, "advertise-client": node.client}
            node.command += [f"--{flag}-urls=http://{HOST}:{port}" for flag, port in ports.items()]

    def check(self) -> None:
        for node in self.nodes:
            node.check()

    async def supervise(self) -> None:
        """Runs until a node ends, and then fails."""
        while True:
            self.check()
            await asyncio.sleep(POLL_S)

    def running(self) -> list[Node]:
        return [node for node in self.nodes if not node.is_paused]

    async def find_leader(self) -> Node:
        """Waits for a leader. The caller sets the deadline."""
        while True:
            for node in self.running():
                if (await node.status()).get("role") == "leader":
                    self.leader = node
                    return node
            await asyncio.sleep(POLL_S)

    async def find_follower(self) -> Node:
        return self.nodes[(await self.find_leader()).id % len(self.nodes)]

    def restart(self) -> None:
        """Kills all nodes, and starts them again."""
        self.check()
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            node.start()

    def slow_down_disk(self, node: Node, sync_ms: int) -> None:
        """Restarts a node with a simulated disk."""
        (self.dir / "faults").mkdir()
        (self.dir / "faults/control.json").write_text(json.dumps({"generation": 1, "slow_sync_ms": [sync_ms, sync_ms]}))
        node.check()
        node.kill()
        node.start("--debug-faults", "faults")

    def back_up(self, output: int) -> subprocess.Popen[bytes]:
        """Starts a backup. The caller ends the process."""
        command: list[str | Path] = [self.machine.bin / "raft-client", "backup", "-", "--config", self.file]
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.DEVNULL)
