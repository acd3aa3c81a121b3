"""The steps in which the cluster loses its majority or all its data."""

import json
import subprocess

from . import guide
from .release import PATIENCE_S, Release, refusal, require, until
from .routine import delete_installation, lose_volume

# Longer than a DNS cache keeps the names of replaced pods.
BOOTSTRAP_MAX = "40s"


def lose_majority(release: Release) -> None:
    recovery, new_volumes = guide.blocks("Recover from quorum loss")
    lost = [f"{release.name}-{node}" for node in (1, 3)]
    release.client("transfer-leader", "2")
    release.client("put", "marker/last", "yes")
    markers = release.read("marker/")
    release.destroy_volumes(*lost)
    release.kubectl("wait", *(f"pod/{pod}" for pod in lost), "--for=create", f"--timeout={PATIENCE_S}s")
    release.kubectl("wait", *(f"pod/{pod}" for pod in lost), "--for=jsonpath={.status.phase}=Running", f"--timeout={PATIENCE_S}s")
    release.values.update(config={"cluster": {"name": "recovered"}}, recover={"node": 1})
    error = refusal("an empty survivor", lambda: guide.follow(release, *recovery))
    require("nothing to recover" in error, f"Helm has not explained the empty survivor: {error}")
    release.values.update(recover={"node": 2})
    guide.follow(release, *recovery)
    release.client_at(2, "get", "marker/last")
    guide.follow(release, *new_volumes)
    release.wait_until_healthy()
    require(release.read("marker/") == markers, "the recovered keys differ from those of the survivor")
    with release.load("recovery"):
        release.chart("upgrade", "--wait")
        release.chart("upgrade", "--wait", recover={"node": 0})


def reinstall(release: Release, replicas: int) -> None:
    delete_installation(release)
    release.chart("install", replicas=replicas, recover={}, restore={})
    release.wait_until_healthy()


def require_no_cluster(release: Release) -> None:
    def last_indexes() -> list[int]:
        command = ["exec", f"{release.name}-1", "--", "raft-client", "status", "--json"]
        done = subprocess.run(release.kubectl_command(*command), capture_output=True, text=True, check=False)
        return [node["last"] for node in json.loads(done.stdout or "{}").get("nodes", []) if node["last"] is not None]

    until("all nodes respond, and are empty", lambda: last_indexes() == [0] * release.values["replicas"])
    refusal("empty volumes", lambda: release.client("get-leader", "--wait", BOOTSTRAP_MAX))
    require(not any(last_indexes()), "the nodes have bootstrapped an empty cluster")


def roll_back_without_data(release: Release) -> None:
    """Starts with a new installation, because only its revision bootstraps a cluster."""
    reinstall(release, replicas=3)
    release.chart("upgrade", "--wait")
    release.destroy_volumes(*release.pods())
    release.helm("rollback", "1")
    require_no_cluster(release)


def grow_from_one(release: Release) -> None:
    """The two new pods are empty, and a majority of their cluster file."""
    reinstall(release, replicas=1)
    release.client("put", "marker/alone", "yes")
    release.chart("upgrade", "--wait", replicas=3)
    release.wait_until_healthy()
    for node in (1, 2, 3):
        release.client_at(node, "get", "marker/alone")
    release.client("hash")


def lose_only_volume(release: Release) -> None:
    reinstall(release, replicas=1)
    release.destroy_volumes(*release.pods())
    require_no_cluster(release)
    release.chart("upgrade")
    require_no_cluster(release)


def back_up(release: Release) -> tuple[str, str]:
    """Returns the file of a new backup, and the machine that has written it."""
    release.kubectl("create", "job", "backup", f"--from=cronjob/{release.name}-backup")
    release.kubectl("wait", "job/backup", "--for=condition=Complete", f"--timeout={PATIENCE_S}s")
    file = next(word for word in release.kubectl("logs", "job/backup").split() if word.startswith("/backup/"))
    machine = release.get("pods", "--selector=job-name=backup")["items"][0]["spec"]["nodeName"]
    release.kubectl("delete", "job", "backup")
    return file, machine


def back_up_and_restore(release: Release) -> None:
    (restore,) = guide.blocks("Restore a backup")
    with release.load("backup"):
        markers, lists = release.read("marker/"), release.read("bench/")
        file, _ = back_up(release)
    release.client("put", "marker/late", "yes")
    release.values.update(config={"cluster": {"name": "restored"}}, restore={"claim": "backups", "file": "typo"})
    for _ in range(2):
        error = refusal("a mistyped backup", lambda: guide.follow(release, *restore))
        require("/backup/typo" in error, f"Helm has not explained the mistyped backup: {error}")
    release.chart("upgrade", "--install", "--wait", restore={"claim": "backups", "file": file})
    release.wait_until_healthy()
    require(release.read("marker/") == markers, "the restored keys differ from those at the backup")
    restored = release.read("bench/")
    require(all(restored.get(key, b"").startswith(value) for key, value in lists.items()), "the backup lacks appends")
    release.client("del", "--prefix", "bench/")
    with release.load("restore"):
        # The same values must not restore again, not even for the node that began with the backup.
        release.chart("upgrade", "--wait")
        lose_volume(release)
