"""Machines with a real systemd, in namespaces of this machine. They are at 10.0.0.1 and up, and reach only each other.

A machine sees the programs and settings of this machine through overlays, so what it installs stays in its own directory.
"""

import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

PATIENCE_S = 180
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "HOME": "/root", "LANG": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive"}
OVERLAYS = ["usr", "etc", "var/lib/dpkg"]

# Runs as the first process of the new namespaces, in the directory of the machine. $1 is the shared directory.
INIT = f"""
set -e
mount --bind root root
for dir in {" ".join(OVERLAYS)}; do
    mount -t overlay overlay -o "lowerdir=/$dir,upperdir=upper/$dir,workdir=work/$dir" "root/$dir"
done
mount --bind "$1" root/share
cd root
if [ ! -e .has-booted ]; then
    # These belong to the services and packages of the host.
    rm -rf etc/systemd/system/* usr/sbin/policy-rc.d var/lib/dpkg/statoverride var/lib/dpkg/triggers/File
    : > etc/fstab
    : > etc/machine-id
    touch .has-booted
fi
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
touch dev/console
mkdir dev/pts
mount -t devpts -o newinstance devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . mnt
umount --lazy /mnt
# Without these capabilities, the machine cannot change the kernel or the clock of the host.
exec env container=other setpriv --bounding-set -sys_module,-sys_time,-sys_rawio,-syslog,-audit_control,-bpf /usr/lib/systemd/systemd
"""


class Failure(Exception):
    """A step has not done what it should."""


def require(condition: object, message: str) -> None:
    if not condition:
        raise Failure(message)


def run(*command: str | Path, stdin: str = "") -> str:
    words = " ".join(map(str, command))
    try:
        done = subprocess.run(command, input=stdin, capture_output=True, text=True, env=ENVIRONMENT, timeout=PATIENCE_S, check=False)
    except subprocess.TimeoutExpired:
        raise Failure(f"`{words}` did not end") from None
    require(done.returncode == 0, f"`{words}` ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def until(what: str, condition: Callable[[], object]) -> None:
    """Waits until the condition neither fails nor is false."""
    end = time.monotonic() + PATIENCE_S
    while True:
        try:
            require(condition(), "the condition is false")
            return
        except Failure as failure:
            require(time.monotonic() < end, f"waited in vain until {what}: {failure}")
        time.sleep(0.5)


class Network:
    """A network namespace, which exists as long as its process."""

    def __init__(self) -> None:
        self.process = subprocess.Popen(["unshare", "--net", "sleep", "infinity"], start_new_session=True)
        until("the namespace exists", lambda: Path(f"/proc/{self.process.pid}/comm").read_text() == "sleep\n")
        self.enter = ["nsenter", f"--target={self.process.pid}", "--net"]
        self.ip("link set lo up")

    def ip(self, *commands: str) -> None:
        run(*self.enter, "ip", "-batch", "-", stdin="\n".join(commands) + "\n")

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


class Lan(Network):
    """Connects the machines. The clients of a test run here."""

    def __init__(self) -> None:
        super().__init__()
        self.ip("link add lan type bridge", "link set lan address 02:00:00:00:00:01 up", "address add 10.0.0.100/24 dev lan")


class Machine:
    def __init__(self, number: int, lan: Lan, work: Path) -> None:
        self.number = number
        self.address = f"10.0.0.{number}"
        self.dir = work / f"m{number}"
        self.share = work / "share"
        hierarchy = run("findmnt", "--noheadings", "--first-only", "--types=cgroup2", "--output=TARGET").strip()
        self.group = Path(hierarchy) / f"{work.name}-m{number}"
        self.process: subprocess.Popen[bytes] | None = None
        self.network = Network()
        port = f"m{number}"
        lan.ip(f"link add {port} type veth peer name eth0 netns {self.network.process.pid}", f"link set {port} master lan up")
        self.network.ip("link set eth0 up", f"address add {self.address}/24 dev eth0")

    def replace_disk(self) -> None:
        """Makes this a new machine, at the same address."""
        self.kill()
        if self.dir.exists():
            shutil.rmtree(self.dir)
        root = self.dir / "root"
        for name in OVERLAYS:
            for layer in ("root", "upper", "work"):
                (self.dir / layer / name).mkdir(parents=True)
        for name in ("dev", "mnt", "proc", "root", "run", "share", "sys", "tmp", "var/cache", "var/log", "var/tmp"):
            (root / name).mkdir()
        (root / "tmp").chmod(0o1777)
        for name in ("bin", "lib", "lib64", "sbin"):
            (root / name).symlink_to(f"usr/{name}")
        (root / "var/run").symlink_to("/run")

    def power_on(self) -> None:
        self.group.mkdir()
        join_group = ["sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', str(self.group)]
        isolate = ["unshare", "--pid", "--mount", "--uts", "--ipc", "--cgroup", "--fork", "--kill-child"]
        command = [*join_group, *self.network.enter, *isolate, "sh", "-c", INIT, "init", str(self.share)]
        with (self.dir / "console.log").open("a") as log:
            self.process = subprocess.Popen(
                command, cwd=self.dir, env=ENVIRONMENT, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
            )

    def wait_until_booted(self) -> None:
        def has_booted() -> bool:
            # Before this, a command would still see the files of the host.
            require(Path(f"/proc/{self.init()}/comm").read_text() == "systemd\n", "systemd does not run")
            return self.run("systemctl is-system-running || true").strip() in ("running", "degraded")

        until(f"m{self.number} has booted", has_booted)

    def init(self) -> int:
        if not self.process or self.process.poll() is not None:
            raise Failure(f"m{self.number} is off:\n{(self.dir / 'console.log').read_text()}")
        return int(run("pgrep", "--parent", str(self.process.pid)))

    def run(self, script: str, stdin: str = "") -> str:
        """Runs commands as root. Each of them must succeed."""
        enter = ["nsenter", f"--target={self.init()}", "--mount", "--uts", "--ipc", "--net", "--pid", "--root", "--wd"]
        return run(*enter, "bash", "-e", "-c", script, stdin=stdin)

    def write(self, path: str, text: str) -> None:
        self.run(f"cat > {path}", stdin=text)

    def kill(self) -> None:
        """Ends all processes at once."""
        if self.process and self.process.poll() is None:
            os.kill(self.init(), signal.SIGKILL)
            self.process.wait()
        self.process = None
        if self.group.exists():
            until("the control groups are gone", lambda: run("find", self.group, "-depth", "-type", "d", "-delete") == "")

    def close(self) -> None:
        self.kill()
        self.network.close()


def boot(machines: list[Machine]) -> None:
    """Restarts the machines without a shutdown, all at the same time."""
    for machine in machines:
        machine.kill()
    for machine in machines:
        machine.power_on()
    for machine in machines:
        machine.wait_until_booted()
