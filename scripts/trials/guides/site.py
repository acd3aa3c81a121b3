"""The machines of one installation, and the checks after each procedure."""

import hashlib
import re
import subprocess
from pathlib import Path

from .load import Load
from .machines import Lan, Machine, boot, require, run, until

# The servers of a machine, each with its user and its service.
SERVERS = "ps --no-headers -C raft-server,etcd -o user,unit || true"
CORRUPTION = "BROKEN-SECTOR"
# The packages that the deployment guide installs or assumes.
TOOLS = ["openssh-client", "openssh-server", "prometheus", "rsync"]
USE_REPOSITORY = """
rm -rf /etc/apt/sources.list.d/* /etc/apt/apt.conf.d/*
mkdir -p /var/lib/apt/lists/partial /var/cache/apt/archives/partial /var/cache/debconf /var/lib/ucf/cache /var/log/apt /root/.ssh
echo 'deb [trusted=yes] file:/share ./' > /etc/apt/sources.list
apt-get update
"""


class Site:
    """`work/share` is `/share` on each machine. It has the packages, and is their APT repository."""

    def __init__(self, lan: Lan, machines: list[Machine], admin: Machine, work: Path) -> None:
        self.lan = lan
        self.machines = machines
        self.admin = admin
        self.share = work / "share"
        self.etcdctl = work / "etcd-client/usr/bin/etcdctl"
        self.load = Load(lan, self.etcdctl, [])
        # The service that must run on each machine, with its user. The other machines must run no server.
        self.services: dict[Machine, tuple[str, str]] = {}

    def renew(self, machines: list[Machine]) -> None:
        for machine in machines:
            machine.replace_disk()
        boot(machines)

    def create_ssh_key(self) -> None:
        self.admin.run(USE_REPOSITORY + "apt-get install -y openssh-client")
        self.admin.run("ssh-keygen -t ed25519 -N '' -f /root/.ssh/id_ed25519; cp /root/.ssh/id_ed25519.pub /share")
        # A replaced machine has a new host key.
        self.admin.write("/root/.ssh/config", "StrictHostKeyChecking accept-new\nUserKnownHostsFile /dev/null\n")

    def enable_ssh(self, machine: Machine) -> None:
        """Gives the admin machine access, as a hosting provider does."""
        machine.run(USE_REPOSITORY + "apt-get install -y openssh-server; systemctl enable --now ssh")
        machine.run("cp /share/id_ed25519.pub /root/.ssh/authorized_keys")

    def check(self) -> None:
        """Checks the services and the data, before and after a reboot of all machines under load."""
        self.check_state()
        with self.load.running():
            boot([machine for machine in self.machines if machine.process])
        self.check_state()
        print(f"  after a reboot, {len(self.load.endpoints)} nodes have all {len(self.load.acknowledged)} writes", flush=True)

    def check_state(self) -> None:
        self.load.verify()
        for machine in self.machines:
            if machine.process:
                running = [tuple(line.split()) for line in machine.run(SERVERS).splitlines()]
                expected = [self.services[machine]] if machine in self.services else []
                require(running == expected, f"m{machine.number} runs {running} instead of {expected}")

    def diagnose(self) -> str:
        journal = "journalctl --no-pager --lines 12 --unit 'raft-*' --unit etcd"
        return "".join(f"m{it.number}:\n{it.run(journal)}" for it in self.machines if it.process and it.process.poll() is None)


def install(machine: Machine, package: str) -> None:
    machine.run(f"dpkg --install /share/{package}_*.deb")


def corrupt_and_kill(machine: Machine, service: str, data_dir: str) -> None:
    """Overwrites the start of each WAL segment, and kills the node. Only systemd starts it again."""
    overwrite = f"printf {CORRUPTION} | dd of=$segment conv=notrunc status=none"
    machine.run(f"for segment in {data_dir}/wal/*.log; do {overwrite}; done; systemctl kill --signal KILL {service}")
    until("systemd has restarted the node", lambda: machine.run(f"systemctl show --value --property NRestarts {service}").strip() != "0")


def require_corrupt_files(machine: Machine) -> None:
    kept = machine.run(f"grep --recursive --files-with-matches {CORRUPTION} /var/lib/raft || true")
    require(kept, f"m{machine.number} has deleted its corrupt files")


def apt_get(directory: Path, *arguments: str) -> str:
    # apt keeps the environment of the user, which may name a proxy.
    done = subprocess.run(["apt-get", *arguments], cwd=directory, capture_output=True, text=True, check=False)
    require(done.returncode == 0, f"could not download the packages: {done.stderr}")
    return done.stdout


def download_packages(work: Path) -> None:
    """Gets etcd and the tools that this machine lacks from Debian, indexes them, and unpacks etcd's client for the load."""
    share = work / "share"
    missing = re.findall(r"^Inst (\S+)", apt_get(share, "install", "--simulate", "--no-install-recommends", *TOOLS), re.MULTILINE)
    apt_get(share, "download", "etcd-server", "etcd-client", *missing)
    with (share / "Packages").open("w") as index:
        for package in sorted(share.glob("*.deb")):
            if not package.name.startswith("raft-"):
                # The name of a package with an epoch contains a percent sign.
                file = package.rename(package.with_name(package.name.replace("%", "")))
                digest = hashlib.sha256(file.read_bytes()).hexdigest()
                index.write(f"{run('dpkg-deb', '--field', file)}Filename: ./{file.name}\nSize: {file.stat().st_size}\nSHA256: {digest}\n\n")
    run("dpkg-deb", "--extract", next(share.glob("etcd-client_*.deb")), work / "etcd-client")


def with_keys(file: str, replacement: str) -> str:
    """Replaces those top-level keys of a YAML file that `replacement` has."""
    for key in re.findall(r"^(\w+):", replacement, re.MULTILINE):
        file = re.sub(rf"^{key}:.*\n(?: .*\n)*", "", file, flags=re.MULTILINE)
    return replacement + file
