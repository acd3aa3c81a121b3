"""Checks that PostgreSQL stays writable under Patroni while the member that Patroni uses has trouble with its disk."""

import json
import os
import shutil
import signal
import subprocess
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from guides.machines import Failure, require, run

from .cluster import ENDPOINTS, Cluster, RaftCluster, created_at, make_leader, put
from .sandbox import (
    AFFECTED,
    LEADER,
    Sandbox,
    every,
    holds_within,
    sandboxed,
    wait_until,
)
from .states import hold
from .tools import DEBIAN_PYTHON, PATRONI_MODULES

POSTGRES_BIN = Path("/usr/lib/postgresql/15/bin")
DISK_STATES = ["disk full", "disk stalled"]
FAULT_S = 120
LEADER_KEY = "/service/demo/leader"
NOBODY = 65534


@dataclass
class Inserts:
    state: str
    succeeded: int = 0
    errors: list[str] = field(default_factory=list)
    failures: list[str] = field(default_factory=list)

    def attempt(self) -> None:
        try:
            sql("insert into trial default values")
            self.succeeded += 1
        except Failure as failure:
            self.errors.append(str(failure))


def sql(statement: str) -> str:
    options = ["--host=127.0.0.1", "--username=postgres", "--no-psqlrc", "--no-align", "--tuples-only"]
    return run("timeout", "5", POSTGRES_BIN / "psql", *options, "--command", statement).strip()


def stop_postgres(data: Path) -> None:
    """PostgreSQL outlives a killed Patroni."""
    with suppress(FileNotFoundError, ProcessLookupError):
        os.kill(int((data / "postmaster.pid").read_text().split()[0]), signal.SIGQUIT)
        holds_within(10, lambda: not (data / "postmaster.pid").exists())


def start_patroni(sandbox: Sandbox) -> subprocess.Popen[str]:
    """Uses the settings of docs/guides/kubernetes-and-patroni.md, and thus Patroni's default timeouts."""
    home = sandbox.dir / "patroni"
    # PostgreSQL refuses to run as root, and another user may be unable to read the repository.
    shutil.copytree(PATRONI_MODULES, home / "modules", symlinks=True)
    shutil.chown(home, NOBODY, NOBODY)
    settings = {
        "scope": "demo",
        "name": "pg1",
        "etcd3": {"hosts": ENDPOINTS},
        "restapi": {"listen": "127.0.0.1:8001", "connect_address": "127.0.0.1:8001"},
        "postgresql": {
            "bin_dir": str(POSTGRES_BIN),
            "data_dir": str(home / "data"),
            "listen": "127.0.0.1:5432",
            "connect_address": "127.0.0.1:5432",
            "parameters": {"unix_socket_directories": "."},
            "pg_hba": ["host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"],
            "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "replicator"}},
        },
        "bootstrap": {"dcs": {}},
    }
    (home / "patroni.yaml").write_text(json.dumps(settings))
    sandbox.stack.callback(stop_postgres, home / "data")
    as_nobody = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]
    env = {"HOME": str(home), "PYTHONPATH": str(home / "modules")}
    return sandbox.spawn("patroni", [*as_nobody, DEBIAN_PYTHON, "-m", "patroni", home / "patroni.yaml"], env)


def measure(cluster: Cluster, inserts: Inserts) -> None:
    sandbox = cluster.sandbox
    cluster.start_all()
    make_leader(LEADER)
    # Patroni stays with a member until a request fails there.
    with sandbox.healthy_members_hidden():
        patroni = start_patroni(sandbox)
        wait_until("Patroni runs the primary", lambda: "the leader with the lock" in sandbox.log("patroni"))
    sql("create table trial (at timestamptz default now())")
    created = created_at(LEADER_KEY)
    require(created, "Patroni has no leader key")
    require(sandbox.members_connected_to(patroni) == {AFFECTED}, "Patroni does not use the affected member")

    # A disk's trouble shows only when the member writes.
    with every(1, inserts.attempt), every(1, lambda: holds_within(0, lambda: put("tick", ""))):
        inserts.failures += [f"no proof: {doubt}" for doubt in hold(cluster, inserts.state, FAULT_S)]

    require(not inserts.errors, f"{len(inserts.errors)} inserts failed, first: {''.join(inserts.errors[:1])}")
    require(inserts.succeeded >= FAULT_S / 2, "there were too few inserts")
    require(int(sql("select count(*) from trial")) == inserts.succeeded, "PostgreSQL has lost rows")
    require(patroni.poll() is None, "Patroni has exited")
    require("demot" not in sandbox.log("patroni").lower(), "Patroni has demoted PostgreSQL")
    require(created_at(LEADER_KEY) == created, "the leader key has expired")


def try_postgres(state: str, binaries: Path, directory: Path) -> Inserts:
    """Needs a process of its own."""
    inserts = Inserts(state)
    try:
        with sandboxed(directory) as sandbox:
            measure(RaftCluster(sandbox, binaries), inserts)
    except Failure as failure:
        inserts.failures.append(str(failure))
    return inserts
