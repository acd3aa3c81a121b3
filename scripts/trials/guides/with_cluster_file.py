"""The procedures for nodes with a cluster file. Each continues where the one before it has ended."""

import re
import shutil
from collections.abc import Callable

from .load import Load
from .machines import Machine, until
from .pages import Section
from .site import Site, corrupt_and_kill, install, require_corrupt_files, with_keys

FILE = "/etc/raft/cluster.yaml"


class Cluster:
    """The operator keeps the cluster file and the certificates in `/share/own`, and works there on the admin machine."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.own = site.share / "own"
        self.nodes: dict[int, Machine] = {}

    def procedures(self) -> list[Callable[[], None]]:
        membership = [self.deploy, self.add, self.remove, self.replace, self.corrupt, self.update]
        return [*membership, self.schedule, self.undo, self.restore, self.recover, self.move, self.move_directories]

    def run(self, node: int, script: str) -> str:
        return self.nodes[node].run(f"cd /etc/raft; N={node}\n{script}")

    def on_admin(self, script: str) -> str:
        return self.site.admin.run(f"cd /share/own\n{script}")

    def run_twice(self, node: int, script: str) -> None:
        """An operator must be able to repeat each command."""
        self.run(node, "\n".join(f"{line}\n{line}" for line in script.splitlines()))

    def place(self, nodes: dict[int, Machine]) -> None:
        self.nodes = nodes
        self.site.services = {machine: ("raft", f"raft-server@{node}.service") for node, machine in nodes.items()}
        self.site.load.endpoints = [f"https://{machine.address}:7101" for machine in nodes.values()]

    def edit(self, change: Callable[[str], str]) -> None:
        """Changes the cluster file of the operator, and copies it to the machines."""
        file = self.own / "cluster.yaml"
        file.write_text(change(file.read_text()))
        for machine in self.nodes.values():
            machine.run(f"if [ -d /etc/raft ]; then cp /share/own/cluster.yaml {FILE}.new; mv {FILE}.new {FILE}; fi")

    def create_certificates(self) -> None:
        self.on_admin(Section("deploy.md", "Create the certificates").scripts()[0])

    def prepare(self, node: int) -> None:
        machine = self.nodes[node]
        self.site.enable_ssh(machine)
        script = Section("deploy.md", "Prepare each machine").scripts()[0]
        if machine.number != node:
            script = script.replace("10.0.0.$N", machine.address)
        self.on_admin(f"N={node}\n{script}")

    def deploy(self) -> None:
        """deployment with TLS"""
        site = self.site
        site.renew([*site.machines, site.admin])
        site.create_ssh_key()
        shutil.rmtree(self.own, ignore_errors=True)
        self.own.mkdir()
        shutil.copy(site.share / "raft-server_new.deb", self.own)
        (self.own / "cluster.yaml").write_text(Section("deploy.md", "Create the certificates").blocks("yaml")[0])
        admin = self.own / "certs/admin.pem"
        site.load = Load(site.lan, site.etcdctl, [f"--cacert={self.own}/certs/ca.crt", f"--cert={admin}", f"--key={admin}"])
        self.place(dict(enumerate(site.machines[:3], 1)))
        self.create_certificates()
        start, test = Section("deploy.md", "Bootstrap the cluster").scripts()
        for node in (1, 2):
            self.prepare(node)
            self.run(node, start)
        self.run(1, "if raft-client get-leader --wait 10s; then echo 'a majority has bootstrapped the cluster'; false; fi")
        self.prepare(3)
        self.run(3, start)
        self.run(1, test)

    def add(self) -> None:
        """a new node"""
        section = Section("members.md", "Add or remove a node")
        with self.site.load.running():
            self.edit(lambda file: file.replace("storage:", f"  {section.inline('- {id: 4')}\nstorage:"))
            self.create_certificates()
            self.place({**self.nodes, 4: self.site.machines[3]})
            self.prepare(4)
            self.run_twice(4, section.scripts()[0])

    def remove(self) -> None:
        """the removal of a node"""
        add, disable = Section("members.md", "Add or remove a node").scripts()
        with self.site.load.running():
            self.edit(lambda file: re.sub(r".*\{id: 4,.*\n", "", file))
            self.run_twice(1, add.splitlines()[1])
            self.run_twice(4, disable)
            self.place({node: self.nodes[node] for node in (1, 2, 3)})

    def replace(self) -> None:
        """a new machine for a node that has lost its disk"""
        with self.site.load.running():
            self.site.renew([self.nodes[2]])
            self.prepare(2)
            self.run_twice(2, Section("members.md", "Replace a node that lost its disk").inline("systemctl enable"))
            self.wait_until_healthy()

    def corrupt(self) -> None:
        """a node that crashes, and restarts with a corrupt WAL"""
        with self.site.load.running():
            corrupt_and_kill(self.nodes[3], "raft-server@3", "/var/lib/raft/n3")
            self.wait_until_healthy()
        require_corrupt_files(self.nodes[3])

    def update(self) -> None:
        """an update"""
        with self.site.load.running():
            for machine in self.nodes.values():
                install(machine, "raft-server")
            for node in self.nodes:
                self.run(node, Section("members.md", "Rolling restart").scripts()[0])
            self.run_twice(1, Section("updating.md", "Rolling upgrade").scripts()[0])

    def schedule(self) -> None:
        """scheduled backups"""
        self.run_twice(1, Section("deploy.md", "Enable backups and alerts").scripts()[0])
        self.run(1, "rm /var/backups/raft/*.backup; mkdir -p /run/systemd/system/raft-backup.timer.d")
        soon = "[Timer]\nOnActiveSec=1\nAccuracySec=1\nRandomizedDelaySec=0"
        self.run(1, f"echo '{soon}' > /run/systemd/system/raft-backup.timer.d/soon.conf")
        self.run(1, "systemctl daemon-reload; systemctl restart raft-backup.timer")
        self.run(1, "for second in $(seq 60); do ls /var/backups/raft/*.backup && break; sleep 1; done")
        self.run(1, "raft-server inspect /var/backups/raft/*.backup; test -s /var/lib/raft/n1/LAST_BACKUP")

    def undo(self) -> None:
        """the undoing of a deletion, after all nodes have restarted"""
        find, restore, _from_backup = Section("incidents.md", "Undo a deletion").blocks("sh")
        self.run(1, """seq 1000 | sed 's,.*,{"key": "config/&"\\, "value": "&"},' | raft-client load""")
        self.run(1, "raft-client del --prefix config/")
        for node in self.nodes:
            self.run(node, f"systemctl restart raft-server@{node}")
        self.wait_until_healthy()
        revision = re.findall(r"deleted 1000 keys, which revision (\d+)", self.run(2, find))[0]
        self.run(2, restore.replace("157", revision))
        self.run(3, 'test "$(raft-client get --prefix config/ --count)" = 1000')

    def restore(self) -> None:
        """a backup and its restore"""
        load = self.site.load
        section = Section("backups.md", "Restore a backup")
        back_up = Section("backups.md", "Back up a cluster").scripts()[0]
        self.run(1, "mkdir /backup\n" + back_up.splitlines()[0])
        backup = self.run(1, "ls /backup/*.backup").strip()
        saved = set(load.acknowledged)
        load.verify()

        reset, restore = section.scripts()
        changes = f"{section.blocks('yaml')[0]}{section.inline('tls:')}\n"
        self.edit(lambda file: with_keys(file, changes))
        for node in self.nodes:
            self.run_twice(node, reset)
        self.run_twice(1, re.sub(r"/backup/\S+", backup, restore))
        load.go_back_to(saved)
        self.start_new_cluster(first=1)

    def recover(self) -> None:
        """the recovery after two of three machines are lost"""
        section = Section("backups.md", "Recover from quorum loss")
        inspect, recover, reset = section.scripts()
        self.site.renew([self.nodes[1], self.nodes[2]])
        self.run_twice(3, inspect)
        self.edit(lambda file: with_keys(file, section.blocks("yaml")[0]))
        self.run_twice(3, recover)
        for node in (1, 2):
            self.prepare(node)
            self.run_twice(node, reset)
        self.start_new_cluster(first=3)

    def start_new_cluster(self, first: int) -> None:
        start, add = Section("backups.md", "Start the new cluster").scripts()
        with self.site.load.running():
            for node in self.nodes:
                self.run_twice(node, start)
            self.run_twice(first, add)

    def move(self) -> None:
        """the move of a node to another machine"""
        section = Section("members.md", "Move a node")
        old = self.nodes[2]
        new = self.site.machines[3]
        with self.site.load.running():
            self.site.renew([new])
            self.run(2, section.inline("systemctl disable"))
            self.run(2, "mv /var/lib/raft/n2 /share/n2; chown -R root: /share/n2")
            self.place({**self.nodes, 2: new})
            self.edit(lambda file: file.replace(old.address, new.address))
            self.create_certificates()
            self.prepare(2)
            self.run(2, "mv /share/n2 /var/lib/raft/n2")
            self.run(2, section.inline("systemctl enable"))
            self.run(1, section.inline("raft-client set-config"))

    def move_directories(self) -> None:
        """the move of all data directories to other disks"""
        with self.site.load.running():
            for node in self.nodes:
                self.run(node, "systemctl stop raft-server@$N")
            for node in self.nodes:
                # A move between file systems is a copy.
                self.run(node, "cd /var/lib/raft; cp -a n$N moved; rm -r n$N; mv moved n$N; systemctl start raft-server@$N")

    def wait_until_healthy(self) -> None:
        count = len(self.nodes)
        until("all nodes are up", lambda: f"{count}/{count} up" in self.run(1, "raft-client status"))
        until("all nodes are voters", lambda: self.run(1, "raft-client get-config").count("voter") == count)

    def check(self) -> None:
        self.site.check()
        self.wait_until_healthy()
