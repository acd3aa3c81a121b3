"""The part `costs` of scripts/bench-vs-etcd.sh: the CPU time of a single member for operations on a large store."""

import json
import subprocess
from pathlib import Path

from common import Etcd, Refused, say

# The operations of `etcd_load cost`, and their names in the table.
OPERATIONS = {
    "get": "get",
    "get-old": "get, a million changes ago",
    "list": "list 10 000 keys in pages of 500",
    "list-large": "list 100 000 keys",
    "list-old": "list 10 000 keys, 110 000 changes ago",
    "resume": "resume one of 200 watch streams, 110 000 changes ago",
    "put": "put",
    "put-beside-watchers": "put with 10 000 watchers on other ranges",
    "update": "Kubernetes-style compare-and-swap, 4 KB",
    "idle": "one idle second with 5 000 watch streams",
}
# These operations run after all rounds of the others. Their writes would otherwise push the old revisions out of the history.
WRITES = ["put", "put-beside-watchers", "update"]
# Estimated duration of the preparation, and of a round.
PREPARE_S, ROUND_S = 60, 20

# Microseconds by operation, system and round.
Costs = dict[str, dict[str, list[float]]]


def run(client: Path, member: Etcd, operation: str) -> float:
    command = [str(client), member.endpoints, "--seconds", "300", "cost", "--pid", str(member.servers[1].pid), operation]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode:
        raise Refused(f"{Path(member.etcd).name} failed at `{operation}`: {(done.stderr or done.stdout).strip()}")
    return round(float(json.loads(done.stdout).get("cpu_us", 0)), 3)


def prepare(client: Path, member: Etcd) -> Etcd:
    member.bench("--put", "-n", 1, "-c", 1)
    run(client, member, "prepare")
    member.settle()
    return member


def measure(client: Path, members: dict[str, Etcd], rounds: int) -> Costs:
    """The members take turns at each operation."""
    costs: Costs = {operation: {name: [] for name in members} for operation in OPERATIONS}
    reads = [operation for operation in OPERATIONS if operation not in WRITES]
    for kind, operations in (("reads", reads), ("writes", WRITES)):
        for number in range(1, rounds + 1):
            say(f"round {number} of {rounds}: cost of {kind} on a large store")
            for operation in operations:
                for name in members if number % 2 else reversed(members):
                    costs[operation][name].append(run(client, members[name], operation))
    return costs
