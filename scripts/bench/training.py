"""The load from which scripts/build-dist takes its profile.

The compiler optimizes code for size if this load does not reach it. So the load has many kinds of requests, clients and values,
snapshots and restarts. It repeats no load of the benchmarks, whose figures would otherwise not hold for other loads.
"""

import contextlib
import copy
import os
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path

import common
from common import Cluster, Refused, say
from tls import SecureCluster

# The system for which the client speaks, and its options.
LOADS = [
    ("raft", "-c 3 -n 9k --mix put=4,get=4,cas=1,append=1 --value-size 16-900"),
    ("raft", "-c 40 -n 60k --connections 40 --mix put=3,get=5,cas=1 --value-size 16-900 --key-dist zipf"),
    ("raft", "-c 400 -n 300k --keys 50k --connections 2 --mix put=5,get=4,cas=1 --value-size 16-900"),
    ("raft", "-c 30 -n 20k --mix put=1,get=4 --read-from any --value-size 16-900"),
    ("raft", "-c 12 -n 2k --mix put=2,get=1 --value-size 2k-100k --keys 300"),
    ("etcd", "-c 3 -n 6k --mix put=4,get=4,cas=1 --value-size 16-900"),
    ("etcd", "-c 60 -n 60k --connections 60 --mix put=4,get=4,cas=2 --value-size 16-900 --key-dist zipf"),
    ("etcd", "-c 300 -n 80k --keys 50k --connections 5 --mix put=4,get=4,cas=2 --value-size 16-3k"),
]

# Each member gets this load alone, so that the followers forward writes and serve reads.
MEMBER_LOAD = ("etcd", "-c 24 -n 24k --connections 3 --mix put=4,get=4,cas=1 --value-size 16-900")

# The commands that run after the loads.
COMMANDS = ["range", "range --keys-only", "range --count", "get --prefix '' --limit 2000", "hash", "status", "backup backup.raft"]

# A node writes a snapshot after this number of entries.
SETTINGS = "{snapshot: {entries: 60000}}"


def client(cluster: Cluster, *arguments: str) -> list[str]:
    return [str(cluster.bin / "raft-client"), "--endpoints", cluster.endpoints, *cluster.client_options, "--timeout", "1m", *arguments]


def call(cluster: Cluster, *arguments: str) -> None:
    done = subprocess.run(client(cluster, *arguments), cwd=cluster.place, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, check=False)
    if done.returncode:
        raise Refused(f"raft-client {' '.join(arguments)} failed: {done.stderr.strip()}")


def load(cluster: Cluster, system: str, options: str) -> None:
    cluster.system = system
    cluster.bench(*options.split())


@contextlib.contextmanager
def watching(cluster: Cluster) -> Iterator[None]:
    """Lets a client watch all keys."""
    with subprocess.Popen(client(cluster, "watch", "--prefix", ""), cwd=cluster.place, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as watch:
        try:
            yield
        finally:
            watch.terminate()


def train(cluster: Cluster) -> None:
    for system, options in LOADS:
        load(cluster, system, options)
    for endpoint in cluster.endpoints.split(","):
        member = copy.copy(cluster)
        member.endpoints = endpoint
        load(member, *MEMBER_LOAD)
    with watching(cluster):
        load(cluster, "etcd", "-c 20 -n 30k --mix put --value-size 16-900")
    for command in COMMANDS:
        call(cluster, *shlex.split(command))
    # A program writes its profile when it exits, so no node is killed.
    cluster.stop()
    for node in cluster.ids():
        cluster.start(node)
    load(cluster, *LOADS[0])
    cluster.stop()


def run() -> None:
    parser = common.Parser(prog="scripts/bench/training.py", description=__doc__)
    parser.add_argument("programs", type=Path, help="directory of the programs that write profiles")
    parser.add_argument("dir", type=Path, help="new directory for the data")
    args = parser.parse_args()
    programs = common.programs_in(args.programs.resolve(), ["raft-server", "raft-client"])
    # The user's settings must not lead the client to another cluster.
    for name in [name for name in os.environ if name.startswith("RAFT_")]:
        del os.environ[name]
    say("taking a profile of a cluster under load; this takes about a minute")
    with common.Workplace(args.dir) as place:
        with Cluster(place / "plain", programs, raft_options=SETTINGS) as cluster:
            train(cluster)
        # On a machine with two cores, a node starts no threads for connections by itself.
        secure = SecureCluster(place / "tls", programs, raft_options=SETTINGS)
        secure.server_options = ["--connection-threads", "2"]
        with secure:
            train(secure)


if __name__ == "__main__":
    common.main(run)
