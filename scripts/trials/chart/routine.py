"""The steps of normal operation, in which the cluster keeps its majority."""

import json
import re
import secrets
import time
from functools import partial

from . import guide
from .release import PATIENCE_S, Release, refusal, require, until

# Far less than a pod waits for the cluster, and more than a DNS cache keeps a name.
UNINSTALL_MAX_S = 120


def install(release: Release) -> None:
    # The quota refuses each pod that has no limit for the processor.
    release.apply("ResourceQuota", "processors", spec={"hard": {"limits.cpu": "20"}})
    release.kubectl("label", "namespace", release.name, "pod-security.kubernetes.io/enforce=restricted")
    nodes = [{"id": node} for node in range(1, 10)]
    (release.work / "names.yaml").write_text(f"cluster: {{name: {release.name}}}\nnodes: {json.dumps(nodes)}\n")
    release.certs()
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    release.apply("PersistentVolumeClaim", "backups", spec=claim)
    release.chart("install", "--wait")
    require(not release.kubectl("get", "configmap", f"{release.name}-bootstrap", "--ignore-not-found"), "the nodes may still bootstrap")
    release.wait_until_healthy()
    release.client("put", "marker/installed", "yes")
    release.helm("test")


def update(release: Release) -> None:
    before = release.pods()
    release.chart("upgrade", config={"etcd": {"operations_max": 200}})
    release.wait_until_healthy()
    require(not before.items() & release.pods().items(), "a change of the settings has not restarted all pods")


def update_while_down(release: Release) -> None:
    before, down = release.pods(), f"{release.name}-1"
    # No image has this name, and no registry is asked for it.
    release.kubectl("set", "image", f"pod/{down}", "raft=INVALID")
    release.kubectl("wait", f"pod/{down}", "--for=condition=Ready=false", f"--timeout={PATIENCE_S}s")
    release.chart("upgrade", config={"etcd": {"operations_max": 300}})
    time.sleep(15)
    require(release.pods() == before, "the update has stopped a second pod")
    release.client("put", "marker/updated", "yes")
    release.kubectl("delete", "pod", down)
    release.wait_until_healthy()
    require(not before.items() & release.pods().items(), "the update has not continued")


def mistype_settings(release: Release) -> None:
    before, settings = release.pods(), release.get("configmap", release.name)["data"]
    for typo, word in [("etcd.operation_max=200", "operation_max"), ("raft.heartbeat=50mss", "50mss"), ("cluster.name=other", "another name")]:
        error = refusal(typo, partial(release.chart, "upgrade", f"--set=config.{typo}"))
        require(word in error.partition("\n")[2], f"Helm has not explained {typo}: {error}")
    require(release.get("configmap", release.name)["data"] == settings and release.pods() == before, "a typo has reached the pods")
    release.chart("upgrade", "--wait")


def drain(release: Release) -> None:
    before, pod = release.pods(), release.leader()
    machine = release.get("pod", pod)["spec"]["nodeName"]
    require(not release.get("node", machine)["spec"].get("unschedulable"), f"somebody else has cordoned {machine}")
    try:
        # Other pods on the machine could be unable to move, and would exhaust the disruption budget.
        release.kubectl("drain", machine, f"--pod-selector=statefulset.kubernetes.io/pod-name={pod}", f"--timeout={PATIENCE_S}s")
    finally:
        release.kubectl("uncordon", machine)
    release.wait_until_healthy()
    require(release.pods()[pod] != before[pod], "the drain has not evicted the leader")


def lose_volume(release: Release) -> None:
    pod = release.leader()
    before = release.get("persistentvolumeclaim", f"data-{pod}")["metadata"]["uid"]
    (commands,) = guide.blocks("Replace a lost disk")
    node = pod.removeprefix(release.name)
    guide.follow(release, *(command.replace("raft-3", f"raft{node}") for command in commands))
    release.wait_until_healthy()
    require(release.get("persistentvolumeclaim", f"data-{pod}")["metadata"]["uid"] != before, "the pod has its old volume")
    release.client("hash")


def corrupt_volume(release: Release) -> None:
    pod = release.leader()

    def incarnation() -> list[str]:
        return re.findall(r"incarnation (\w+)", release.kubectl("exec", pod, "--", "raft-server", "inspect", "/data/raft"))[:1]

    before = incarnation()
    # The image has no other tool that writes a file. A backup is not a valid WAL segment.
    release.kubectl("exec", pod, "--", "raft-client", "backup", "/data/raft/wal/0000000000001000.log")
    release.kubectl("delete", "pod", pod)
    until("the node has a new data directory", lambda: incarnation() not in ([], before))
    release.wait_until_healthy()
    release.client("hash")


def scale(release: Release) -> None:
    before = release.pods()
    release.chart("upgrade", "--wait", replicas=5)
    release.wait_until_healthy()
    release.client("transfer-leader", "5")
    release.chart("upgrade", replicas=3)
    # The pod that keeps the members equal to the file is being replaced.
    members = json.loads(release.kubectl("exec", f"{release.name}-1", "--", "raft-client", "get-config", "--json"))["members"]
    require(len(members) == 3, "the pods stop before their nodes are removed")
    release.wait_until_healthy()
    require(release.pods() == before, "changing the replicas has restarted other pods")


def place(release: Release) -> None:
    def is_placed() -> bool:
        status = json.loads(release.client("status", "--json"))
        return [node["role"] for node in status["nodes"]] == ["follower", "leader", "follower", "learner"]

    release.chart("upgrade", "--wait", replicas=4, nodes={"2": {"priority": 10}, "4": {"role": "learner"}})
    until("n2 leads, and n4 is a learner", is_placed)
    release.destroy_volumes(f"{release.name}-4")
    until("n4 has rejoined as a learner", is_placed)
    release.chart("upgrade", "--wait", replicas=3, nodes={})
    release.wait_until_healthy()


def replace_authority(release: Release) -> None:
    # Most kubelets see only the last version.
    for arguments in (["--new-authority"], [], ["--remove-old-authority"]):
        release.certs(*arguments)
        time.sleep(3)
    admin = (release.work / "certs/admin.pem").read_text()
    until("all nodes use the new authority", lambda: release.client("--cert", "/dev/stdin", "status", stdin=admin))
    release.wait_until_healthy()


def add_password(release: Release) -> None:
    password = secrets.token_hex(8)
    release.apply("Secret", "root", stringData={"password": password})
    release.chart("upgrade", rootPassword={"secret": "root"})
    release.wait_until_healthy()
    as_root = partial(release.client, "--user=root", "--password-file=/dev/stdin", "get", "marker/installed")
    until("root can log in", lambda: as_root(stdin=password))
    refusal("a wrong password", lambda: as_root(stdin="wrong"))


def uninstall(release: Release) -> None:
    began = time.monotonic()
    release.helm("uninstall")
    until("the pods are gone", lambda: not release.pods())
    require(time.monotonic() - began < UNINSTALL_MAX_S, f"uninstalling took more than {UNINSTALL_MAX_S} s")


def delete_installation(release: Release) -> None:
    uninstall(release)
    release.kubectl("delete", "persistentvolumeclaims", "--selector", f"app={release.name}")
