"""The move from Debian's etcd and back. Each procedure continues where the one before it has ended."""

import re
from collections.abc import Callable

from .load import Load
from .machines import Machine, run, until
from .pages import Section
from .site import Site, install

PAGE = "replace-etcd.md"
NAMES = "abc"


class Etcd:
    def __init__(self, site: Site) -> None:
        self.site = site
        self.machines = site.machines[:3]

    def procedures(self) -> list[Callable[[], None]]:
        return [self.deploy, self.move, self.update_etcd, self.purge_etcd, self.restore, self.move_back]

    def expect(self, user: str, service: str) -> None:
        self.site.services = dict.fromkeys(self.machines, (user, service))

    def deploy(self) -> None:
        """Debian's etcd"""
        site = self.site
        site.machines[3].kill()
        site.renew(self.machines)
        site.load = Load(site.lan, site.etcdctl, [])
        site.load.endpoints = [f"http://{machine.address}:2379" for machine in self.machines]
        example = Section(PAGE, "Example cluster").blocks("ini")[0]
        for name, machine in zip(NAMES, self.machines, strict=True):
            install(machine, "etcd-client")
            install(machine, "etcd-server")
            # The package has started a cluster of its own.
            machine.run("systemctl stop etcd; rm -r /var/lib/etcd/default")
            settings = example.replace("NAME=a", f"NAME={name}").replace("URLS=http://10.0.0.1", f"URLS=http://{machine.address}")
            machine.write("/etc/default/etcd", settings)
            machine.run("systemctl start --no-block etcd")
        self.expect("etcd", "etcd.service")

    def move(self) -> None:
        """the move from etcd"""
        copy, save, stop, _, _ = Section(PAGE, "Migrate from etcd").scripts()
        for machine in self.machines:
            install(machine, "raft-server")
            machine.run(copy)
        self.machines[0].run(save)
        for machine in self.machines:
            machine.run(stop)
        self.start_from_snapshot()

    def restore(self) -> None:
        """a snapshot and its restore"""
        load = self.site.load
        self.machines[0].run(Section(PAGE, "Migrate from etcd").scripts()[1])
        saved = set(load.acknowledged)
        load.verify()
        for machine in self.machines:
            machine.run(Section(PAGE, "Restore a snapshot").scripts()[0])
        load.go_back_to(saved)
        self.start_from_snapshot()

    def start_from_snapshot(self) -> None:
        *_, restore, add = Section(PAGE, "Migrate from etcd").scripts()
        first = self.machines[0]
        first.run(restore.splitlines()[0])
        first.run(restore)
        for name, machine in zip(NAMES[1:], self.machines[1:], strict=True):
            machine.run(add.replace("add b", f"add {name}").replace("10.0.0.2", machine.address))
            self.wait_until_started(name, machine)
        self.expect("raft", "raft-etcd.service")

    def wait_until_started(self, name: str, machine: Machine) -> None:
        members = "etcdctl --endpoints http://10.0.0.1:2379 member list"
        until(f"{name} has started", lambda: f", started, {name}," in machine.run(members))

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
        """the move back to etcd"""
        save, restore, start = map(self.for_this_etcd, Section(PAGE, "Migrate back to etcd").scripts())
        for machine in self.machines:
            install(machine, "etcd-server")
        self.machines[0].run(f"cd /share\n{save}")
        for machine in self.machines:
            machine.run(f"cp /share/back.db .\n{restore}")
        for machine in self.machines:
            machine.run(start)
        self.expect("etcd", "etcd.service")

    def for_this_etcd(self, script: str) -> str:
        """Follows the note of the guide about etcd 3.4."""
        if "version: 3.4." not in run(self.site.etcdctl, "version"):
            return script
        return re.sub(r" --bump-revision \d+ --mark-compacted", "", script.replace("etcdutl", "etcdctl"))

    def check(self) -> None:
        self.site.check()
