"""Private namespaces for one cluster, with its processes, its network and its disks."""

import ctypes
import errno
import os
import re
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path

from guides.machines import ENVIRONMENT, Failure, Network, require, run

CLONE_NEWNS = 0x0002_0000
CLONE_NEWNET = 0x4000_0000
MEMBERS = (1, 2, 3)
# The member that enters the state. The others stay healthy, and the first of them leads.
AFFECTED = 2
HEALTHY = (1, 3)
LEADER = HEALTHY[0]
PATIENCE_S = 40
# No interface has this address, so frames to it vanish without an error.
NOWHERE = "02:00:00:00:ff:ff"
SLOW_RATE = "2mbit"
# Half a second of traffic. With the default queue, even new connections time out.
SLOW_QUEUE = "128kb"
# etcd preallocates two files of 64 MB.
DISK_SIZE = "200M"

Command = Sequence[str | Path]


def host(member: int) -> str:
    return f"10.0.0.{member}"


def holds_within(seconds: float, condition: Callable[[], object]) -> bool:
    """A `Failure` counts as false."""
    end = time.monotonic() + seconds
    while True:
        with suppress(Failure):
            if condition():
                return True
        if time.monotonic() >= end:
            return False
        time.sleep(0.2)


def wait_until(what: str, condition: Callable[[], object]) -> None:
    require(holds_within(PATIENCE_S, condition), f"waited in vain until {what}")


@contextmanager
def every(seconds: float, action: Callable[[], object]) -> Iterator[None]:
    """Repeats the action in the background until the block ends."""
    is_over = threading.Event()

    def repeat() -> None:
        while not is_over.wait(seconds):
            action()

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def kill(process: subprocess.Popen[str]) -> None:
    process.kill()
    process.wait()


class Sandbox:
    """Moves this process into new network and mount namespaces, for good. Clients run there, and each member has its own network."""

    def __init__(self, stack: ExitStack, directory: Path) -> None:
        libc = ctypes.CDLL(None, use_errno=True)
        require(libc.unshare(CLONE_NEWNS | CLONE_NEWNET) == 0, f"could not create namespaces: {os.strerror(ctypes.get_errno())}")
        run("mount", "--make-rprivate", "/")
        # Files are in memory, so that other users of the machine's disk cannot stall a healthy member.
        run("mount", "--types=tmpfs", "--options=mode=755", "tmpfs", directory)
        self.stack = stack
        self.dir = directory
        self.spawning = threading.Lock()
        self.ip("link set lo up", "link add lan type bridge", "link set lan address 02:00:00:00:00:01 up")
        self.ip(f"address add {host(100)}/24 dev lan")
        self.networks = {member: stack.enter_context(closing(Network())) for member in MEMBERS}
        for member, network in self.networks.items():
            self.ip(f"link add m{member} type veth peer name eth0 netns {network.process.pid}", f"link set m{member} master lan up")
            network.ip("link set eth0 up", f"address add {host(member)}/24 dev eth0")

    @staticmethod
    def ip(*commands: str) -> None:
        run("ip", "-batch", "-", stdin="\n".join(commands) + "\n")

    def spawn(self, name: str, command: Command, env: Mapping[str, str] | None = None, *, piped: bool = False) -> subprocess.Popen[str]:
        """Starts a process that ends with the sandbox. Its errors go to the log of this name, as does its output unless piped."""
        with self.spawning, (self.dir / f"{name}.log").open("a") as log:
            process = subprocess.Popen(
                command,
                cwd=self.dir,
                env={**ENVIRONMENT, **(env or {})},
                stdin=subprocess.PIPE if piped else subprocess.DEVNULL,
                stdout=subprocess.PIPE if piped else log,
                stderr=log,
                text=True,
                start_new_session=True,
            )
            self.stack.callback(kill, process)
        return process

    def log(self, name: str) -> str:
        return (self.dir / f"{name}.log").read_text(errors="replace")

    @staticmethod
    def members_connected_to(process: subprocess.Popen[str]) -> set[int]:
        sockets = run("ss", "--tcp", "--numeric", "--processes", "state", "established").splitlines()
        # gRPC uses IPv4-mapped addresses, as in [::ffff:10.0.0.2]:2379.
        addresses = {address for line in sockets if f"pid={process.pid}," in line for address in re.findall(r"\d+(?:\.\d+){3}", line)}
        return {member for member in MEMBERS if host(member) in addresses}

    @contextmanager
    def healthy_members_hidden(self) -> Iterator[None]:
        """A client that starts in this block can reach only the affected member."""
        self.ip(*(f"route add unreachable {host(member)}" for member in HEALTHY))
        try:
            yield
        finally:
            self.ip(*(f"route delete unreachable {host(member)}" for member in HEALTHY))

    @contextmanager
    def cut_off(self) -> Iterator[None]:
        """Drops all packets between the affected member and the others."""
        pairs = [pair for other in HEALTHY for pair in ((AFFECTED, other), (other, AFFECTED))]
        for source, target in pairs:
            self.networks[source].ip(f"neighbour replace {host(target)} lladdr {NOWHERE} dev eth0 nud permanent")
        yield
        for source, target in pairs:
            self.networks[source].ip(f"neighbour delete {host(target)} dev eth0")

    @contextmanager
    def slow_link(self) -> Iterator[None]:
        """Limits the rate from each healthy member to the affected one."""
        rules = f"""qdisc add dev eth0 root handle 1: htb
                    class add dev eth0 parent 1: classid 1:1 htb rate {SLOW_RATE}
                    qdisc add dev eth0 parent 1:1 bfifo limit {SLOW_QUEUE}
                    filter add dev eth0 parent 1: protocol ip u32 match ip dst {host(AFFECTED)} flowid 1:1\n"""
        for member in HEALTHY:
            run(*self.networks[member].enter, "tc", "-batch", "-", stdin=rules)
        yield
        for member in HEALTHY:
            run(*self.networks[member].enter, "tc", "qdisc", "delete", "dev", "eth0", "root")


class Disk:
    """A small ext4 file system. It vanishes with the mount namespace."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.filler = path / "filler"
        image = path.with_suffix(".img")
        path.mkdir()
        run("mkfs.ext4", "-q", "-m0", "-b4096", image, DISK_SIZE)
        run("mount", "--options=loop", image, path)

    def fill(self) -> None:
        """Takes all free space, as another program would."""
        try:
            with self.filler.open("ab", buffering=0) as file:
                while True:
                    file.write(bytes(1 << 16))
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise

    @contextmanager
    def frozen(self) -> Iterator[None]:
        run("fsfreeze", "--freeze", self.path)
        try:
            yield
        finally:
            # Not even SIGKILL ends a process that waits for a frozen file system.
            run("fsfreeze", "--unfreeze", self.path)


@contextmanager
def sandboxed(directory: Path) -> Iterator[Sandbox]:
    """Leaves only the logs in the directory. SIGTERM leaves the block, and thus ends the processes."""

    def leave(number: int, _frame: object) -> None:
        signal.signal(number, signal.SIG_IGN)
        raise SystemExit(128 + number)

    signal.signal(signal.SIGTERM, leave)
    (directory / "memory").mkdir(parents=True)
    try:
        with ExitStack() as stack:
            sandbox = Sandbox(stack, directory / "memory")
            try:
                yield sandbox
            finally:
                # Background threads must not replace the processes that are about to end.
                sandbox.spawning.acquire()
    finally:
        for log in directory.glob("memory/*.log"):
            shutil.copy(log, directory)
