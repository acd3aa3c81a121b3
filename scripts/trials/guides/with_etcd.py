"""The move from Debian's etcd and back. Each procedure continues where the one before it has ended."""

import re
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from itertools import permutations
from pathlib import Path

from .load import Load
from .machines import Machine, require, run, until
from .pages import Section
from .site import Site, corrupt_and_kill, install, require_corrupt_files

PAGE = "replace-etcd.md"
NAMES = "abc"


class Etcd:
    """The example cluster of the guide."""

    scheme = "http"
    # What the operator adds to the commands of the guide.
    etcdctl_options = ""
    rehearsal_options = ""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.machines = site.machines[:3]

    def procedures(self) -> list[Callable[[], None]]:
        operation = [self.wipe, self.corrupt, self.update_etcd, self.purge_etcd, self.restore]
        return [self.deploy, self.abort, self.move, *operation, self.move_back]

    def expect(self, user: str, service: str) -> None:
        self.site.services = dict.fromkeys(self.machines, (user, service))

    def name(self, machine: Machine) -> str:
        return NAMES[self.machines.index(machine)]

    def follow(self, machine: Machine, script: str) -> str:
        """Runs commands that the guide shows for `a` with the name and URL of this machine."""
        own = "--name {} --initial-advertise-peer-urls http://{}:"
        script = re.sub(" +", " ", script).replace(own.format("a", "10.0.0.1"), own.format(self.name(machine), machine.address))
        script = script.replace("etcdctl --endpoints", f"etcdctl {self.etcdctl_options} --endpoints")
        # The guide has a note about etcd 3.4.
        if "version: 3.4." in run(self.site.etcdctl, "version"):
            script = script.replace("etcdutl", "etcdctl")
        return machine.run(script.replace("http://", f"{self.scheme}://"))

    def deploy(self) -> None:
        """Debian's etcd"""
        site = self.site
        site.machines[3].kill()
        site.renew(self.machines)
        site.load = Load(site.lan, site.etcdctl, self.client_options())
        site.load.endpoints = [f"{self.scheme}://{machine.address}:2379" for machine in self.machines]
        for machine in self.machines:
            install(machine, "etcd-client")
            install(machine, "etcd-server")
            # The package has started a cluster of its own.
            machine.run("systemctl stop etcd; rm -r /var/lib/etcd/default")
            self.configure(machine)
            machine.run("systemctl start --no-block etcd")
        self.expect("etcd", "etcd.service")

    def client_options(self) -> list[str]:
        return []

    def settings(self, machine: Machine) -> str:
        example = Section(PAGE, "Example cluster").blocks("ini")[0]
        return example.replace("NAME=a", f"NAME={self.name(machine)}").replace("URLS=http://10.0.0.1", f"URLS=http://{machine.address}")

    def configure(self, machine: Machine) -> None:
        machine.write("/etc/default/etcd", self.settings(machine))

    def copy_other_files(self, machine: Machine) -> None:
        """The example has no files besides its settings."""

    def import_data(self) -> Machine:
        """Follows the guide up to the start of the first member, and returns its machine."""
        copy, rehearse, stop, inspect, restore, _ = Section(PAGE, "Migrate from etcd").scripts()
        for machine in self.machines:
            install(machine, "raft-server")
            self.follow(machine, copy)
            self.copy_other_files(machine)
            self.follow(machine, f"{rehearse} {self.rehearsal_options}")
        with ThreadPoolExecutor(len(self.machines)) as pool:
            list(pool.map(lambda machine: self.follow(machine, stop), self.machines))
        states = {machine.address: numbers(r"^index +(\d+)\nrevision +(\d+)", self.follow(machine, inspect)) for machine in self.machines}
        for (index, revision), (other_index, other_revision) in permutations(states.values(), 2):
            require(other_index < index or revision <= other_revision, f"etcd's members have diverged: {states}")
        first = max(self.machines, key=lambda machine: states[machine.address])
        self.follow(first, restore.splitlines()[0])
        return first

    def abort(self) -> None:
        """an aborted move"""
        with self.site.load.running():
            self.import_data()
            for machine in self.machines:
                self.follow(machine, Section(PAGE, "Abort the migration").scripts()[0])

    def move(self) -> None:
        """the move from etcd, with a writer and a watcher"""
        load = self.site.load
        with load.watched() as watcher, load.running():
            first = self.import_data()
            watcher.restart_if_cancelled()
            self.follow(first, Section(PAGE, "Migrate from etcd").scripts()[4].splitlines()[1])
            self.add_members(first)

    def add_members(self, first: Machine) -> None:
        add = Section(PAGE, "Migrate from etcd").scripts()[5]
        for machine in self.machines:
            if machine is not first:
                addresses = {"10.0.0.1": first.address, "10.0.0.2": machine.address}
                script = "".join(addresses.get(part, part) for part in re.split(r"(10\.0\.0\.\d)", add))
                self.follow(machine, script.replace("add b", f"add {self.name(machine)}"))
                self.wait_until_started(machine, first)
        self.expect("raft", "raft-etcd.service")

    def wait_until_started(self, machine: Machine, first: Machine) -> None:
        members = f"etcdctl --endpoints http://{first.address}:2379 member list"
        until(f"{self.name(machine)} has started", lambda: f", started, {self.name(machine)}," in self.follow(machine, members))

    def wipe(self) -> None:
        """a member that has lost its data directory"""
        with self.site.load.running():
            self.machines[1].run("systemctl stop raft-etcd; rm -r /var/lib/raft/etcd; systemctl start raft-etcd")
            self.wait_until_voting(self.machines[1])

    def corrupt(self) -> None:
        """a member that crashes, and restarts with a corrupt WAL"""
        with self.site.load.running():
            corrupt_and_kill(self.machines[2], "raft-etcd", "/var/lib/raft/etcd/raft")
            self.wait_until_voting(self.machines[2])
        require_corrupt_files(self.machines[2])

    def wait_until_voting(self, machine: Machine) -> None:
        self.site.load.wait_for_write(f"{self.scheme}://{machine.address}:2379")
        members = f"etcdctl --endpoints http://{machine.address}:2379 member list"
        # The last column says whether the member is a learner.
        until("all members are voters", lambda: self.follow(machine, members).count(", false\n") == len(self.machines))

    def restore(self) -> None:
        """a snapshot and its restore"""
        load = self.site.load
        first = self.machines[0]
        self.follow(first, f"etcdctl --endpoints http://{first.address}:2379 snapshot save etcd.db")
        saved = set(load.acknowledged)
        load.verify()
        stop, restore = Section(PAGE, "Restore a snapshot").scripts()
        for machine in self.machines:
            self.follow(machine, stop)
        load.go_back_to(saved)
        self.follow(first, restore.splitlines()[0])
        self.follow(first, restore)
        self.add_members(first)

    def update_etcd(self) -> None:
        """an update of etcd's package"""
        self.beside_running_members("dpkg --install /share/etcd-server_*.deb")

    def purge_etcd(self) -> None:
        """a purge of etcd's package"""
        self.beside_running_members("dpkg --purge etcd-server; test ! -e /var/lib/etcd")

    def beside_running_members(self, script: str) -> None:
        """The commands must not restart a member."""
        with self.site.load.running():
            for machine in self.machines:
                machine.run(f'before=$(pidof raft-server)\n{script}\ntest "$before" = "$(pidof raft-server)"')

    def move_back(self) -> None:
        """the move back to etcd, with a writer"""
        stop, inspect, export, restore, start = Section(PAGE, "Migrate back to etcd").scripts()
        with self.site.load.running():
            for machine in self.machines:
                install(machine, "etcd-server")
                self.configure(machine)
            for machine in self.machines:
                self.follow(machine, stop)
            # The last entry is printed as INDEX@TERM.
            first = max(self.machines, key=lambda machine: numbers(r"^log .*\b(\d+)@(\d+)", self.follow(machine, inspect))[::-1])
            self.follow(first, f"cd /share; rm -f back.db\n{export}")
            for machine in self.machines:
                self.follow(machine, f"cp /share/back.db .\n{restore}")
            for machine in self.machines:
                self.follow(machine, start)
        self.expect("etcd", "etcd.service")

    def check(self) -> None:
        self.site.check()


class SecuredEtcd(Etcd):
    """The same cluster with TLS, users and a configuration file."""

    scheme = "https"
    etcdctl_options = "--cacert /share/ca.crt --cert /share/app.crt --key /share/app.key --user root:secret"
    rehearsal_options = "--client-cert /share/app.crt"

    def procedures(self) -> list[Callable[[], None]]:
        return [self.deploy, self.move, self.wipe, self.move_back]

    def deploy(self) -> None:
        """Debian's etcd with TLS, users and a configuration file"""
        self.issue_certificates()
        super().deploy()
        first = self.machines[0]
        etcdctl = f"etcdctl {self.etcdctl_options.removesuffix(' --user root:secret')} --endpoints https://{first.address}:2379"
        until("etcd serves", lambda: first.run(f"{etcdctl} user list; echo done"))
        users = ["user add root:secret", "user grant-role root root", "user add app:secret", "role add app", "user grant-role app app"]
        for command in [*users, "role grant-permission app readwrite load/ --prefix", "auth enable"]:
            first.run(f"{etcdctl} {command}")

    def issue_certificates(self) -> None:
        share = self.site.share
        key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        run("openssl", "req", "-x509", *key, "-subj", "/CN=ca", "-keyout", share / "ca.key", "-out", share / "ca.crt")
        hosts = ",".join(f"IP:{machine.address}" for machine in self.machines)
        for name, extension in [("member", f"subjectAltName={hosts}"), ("app", "extendedKeyUsage=clientAuth")]:
            issuer: list[str | Path] = ["-CA", share / "ca.crt", "-CAkey", share / "ca.key"]
            extensions = ["-addext", "basicConstraints=CA:false", "-addext", extension]
            run("openssl", "req", *key, *issuer, *extensions, "-subj", f"/CN={name}", "-keyout", share / f"{name}.key", "-out", share / f"{name}.crt")

    def client_options(self) -> list[str]:
        share = self.site.share
        return [f"--cacert={share}/ca.crt", f"--cert={share}/app.crt", f"--key={share}/app.key", "--user=app:secret"]

    def configure(self, machine: Machine) -> None:
        variables = re.findall(r"^ETCD_(\w+)=(.*)", self.settings(machine).replace("http://", "https://"), re.MULTILINE)
        lines = [f"{name.lower().replace('_', '-')}: {value}" for name, value in variables]
        tls = "{cert-file: /etc/etcd/member.crt, key-file: /etc/etcd/member.key, trusted-ca-file: /etc/etcd/ca.crt, client-cert-auth: true}"
        lines += ["data-dir: /var/lib/etcd/default", "initial-cluster-state: new"]
        lines += [f"{port}-transport-security: {tls}" for port in ("client", "peer")]
        machine.run("install -D -o etcd -m 600 -t /etc/etcd /share/ca.crt /share/member.crt /share/member.key")
        machine.write("/etc/etcd/etcd.yml", "\n".join(lines) + "\n")
        machine.write("/etc/default/etcd", 'DAEMON_ARGS="--config-file /etc/etcd/etcd.yml"\n')

    def copy_other_files(self, machine: Machine) -> None:
        """The rehearsal must notice that the service cannot read etcd's files."""
        report = machine.run("raft-server rehearse /var/lib/etcd/default || true")
        require("is not ready" in report and "cannot read /etc/etcd/" in report, f"the rehearsal missed a problem:\n{report}")
        machine.run("install -o raft -m 600 -t /etc/raft /etc/etcd/*; sed -i s,/etc/etcd/,/etc/raft/,g /etc/raft/etcd /etc/raft/etcd.yml")


def numbers(pattern: str, output: str) -> list[int]:
    """The numbers in the line that matches the pattern."""
    found = re.findall(pattern, output, re.MULTILINE)
    require(found, f"no line matches {pattern}:\n{output}")
    return [int(number) for number in ([found[0]] if isinstance(found[0], str) else found[0])]
