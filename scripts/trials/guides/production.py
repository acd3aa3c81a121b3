"""From empty machines to production, and then users and a CA rotation, under an ordinary etcd client."""

import json
import re
from collections.abc import Callable
from contextlib import closing

from .application import Application, install_library
from .machines import require, until
from .pages import GUIDES, Section, commands_in
from .with_cluster_file import Cluster

COMMANDS_MAX = 12
RELOADS = "journalctl --unit raft-server@$N | grep --count 'reloaded certificates' || true"


class Production(Cluster):
    def procedures(self) -> list[Callable[[], None]]:
        return [self.go_live]

    def go_live(self) -> None:
        """deployment, backups, alerts, users and a CA rotation, under an etcd library"""
        count = len(commands_in((GUIDES / "deploy.md").read_text()).splitlines())
        require(count <= COMMANDS_MAX, f"the deployment takes {count} commands")
        install_library()
        self.deploy()
        code = Section("other-languages.md", "An etcd library").blocks("js")[0]
        with closing(Application(self.site.lan, code, self.own / "certs/web.pem")) as application:
            for step in (self.enable_backups_and_alerts, self.enable_users, self.rotate_ca):
                application.require_progress()
                step(application)
            application.stop()
            print(f"  no request failed, in {application.writes()} watched writes", flush=True)

    def enable_backups_and_alerts(self, application: Application) -> None:
        section = Section("deploy.md", "Enable backups and alerts")
        backups, alerts = section.scripts()
        self.run(1, backups)
        self.run(1, "raft-server inspect /var/backups/raft/*.backup")
        self.site.admin.write(section.inline("/etc/prometheus"), section.blocks("yaml")[0])
        restart, list_alerts = alerts.splitlines()
        self.on_admin(restart)
        until("Prometheus is ready", lambda: self.on_admin("curl --silent --fail localhost:9090/-/ready || true") != "")
        self.on_admin(list_alerts)

        query = "promtool query instant http://localhost:9090 "
        until("Prometheus scrapes all nodes", lambda: self.on_admin(query + "raft_has_leader").count("=> 1 ") == len(self.nodes))
        require("=>" in self.on_admin(query + "'raft_last_backup_timestamp_seconds > 0'"), "Prometheus knows of no backup")
        require("RaftBackupOld" in self.on_admin("curl --silent localhost:9090/api/v1/rules"), "Prometheus has no alerts")
        application.require_progress()

    def enable_users(self, application: Application) -> None:
        self.on_admin("apt-get install -y etcd-client")
        self.on_admin(Section("users.md", "Enable authentication and RBAC").scripts()[0])
        self.on_admin("if raft-client --user alice:hello put secret 1; then echo 'alice may write any key'; false; fi")
        application.require_progress()

        # Only the `access` entry may read this prefix, so the denial shows that the role applies.
        read = "raft-client --cert certs/web.pem get --prefix shared/ --count"
        self.on_admin(f"{read}; sed -i '/^  web:/d' cluster.yaml")
        self.update_nodes(application)
        self.on_admin(f"if {read}; then echo 'web has kept its entry'; false; fi")

    def rotate_ca(self, application: Application) -> None:
        section = Section("tls.md", "Renew certificates and rotate the CA")
        add, reissue, usage, remove = section.scripts()
        certificate = self.own / "certs/web.pem"
        self.on_admin(f"cp certs/web.pem old.pem\n{add}")
        self.update_nodes(application)

        # The admin machine has used the certificate of `web` too.
        self.on_admin(f"{reissue}\nraft-client --cert certs/web.pem get web/greeting")
        application.receive(certificate)
        application.require_progress()
        require(re.search(r"OLD CA.*\nweb ", self.on_admin(usage), re.DOTALL), "the application is not listed before its restart")
        application.restart()
        users = json.loads(self.on_admin(f"{usage} --json"))["old_ca"]
        require({client["name"] for client in users["clients"]} == {"admin"}, f"the old CA has the wrong clients: {users}")
        require(len(users["nodes"]) == len(self.nodes), f"the old CA has the wrong nodes: {users}")

        self.update_nodes(application)
        self.run(1, section.inline("systemctl start"))
        listed = self.on_admin(usage)
        require(f"\n{section.inline('nobody')}\n" in listed, f"the old CA is still in use:\n{listed}")

        self.on_admin(remove)
        self.update_nodes(application)
        self.on_admin("if raft-client --cert old.pem get web/greeting; then echo 'the old CA is still trusted'; false; fi")
        application.receive(certificate)
        application.restart()

    def update_nodes(self, application: Application) -> None:
        """Copies the files, and waits until the application has worked with the result."""
        copy = Section("deploy.md", "Prepare each machine").scripts()[0].splitlines()[-1]
        before = {node: self.run(node, RELOADS) for node in self.nodes}
        for node in self.nodes:
            self.on_admin(f"N={node}\n{copy}")
        until("all nodes have reloaded their files", lambda: all(self.run(node, RELOADS) != before[node] for node in self.nodes))
        application.require_progress()
