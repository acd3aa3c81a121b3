#!/usr/bin/env python3
"""Tests the Helm chart on a Kubernetes cluster. A load verifies all writes during each step.

The script needs helm, kubectl and raft-server in PATH. It works in a new namespace, which it deletes at the end. It cordons one
machine for a moment, and evicts only its own pods. The cluster needs a default storage class.

Exit codes: 0 all steps passed; 1 a step failed, a write was lost, or writes paused for more than a second; 2 wrong usage.
"""

import argparse
import base64
import json
import os
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

CHART = Path(__file__).resolve().parent.parent / "deploy"
PATIENCE_S = 300
PAUSE_MAX = "1s"
# Far less than a pod waits for the cluster, and more than a DNS cache keeps a name.
UNINSTALL_MAX_S = 120


class Failure(Exception):
    """A step has not done what it should."""


def require(condition: object, message: str) -> None:
    if not condition:
        raise Failure(message)


def run(*command: str | Path, stdin: str = "") -> str:
    # Helm prefers these variables to the context.
    env = {name: value for name, value in os.environ.items() if not name.startswith("HELM_KUBE")}
    words = " ".join(map(str, command))
    try:
        done = subprocess.run(command, input=stdin, capture_output=True, text=True, env=env, timeout=PATIENCE_S + 30, check=False)
    except subprocess.TimeoutExpired:
        raise Failure(f"`{words}` did not end") from None
    require(done.returncode == 0, f"`{words}` ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


def refusal(what: str, command: Callable[[], object]) -> str:
    """Returns the error of a command that must fail."""
    try:
        command()
    except Failure as failure:
        return str(failure)
    raise Failure(f"Helm has accepted {what}")


def until(what: str, condition: Callable[[], object]) -> None:
    """Waits until the condition neither fails nor is false."""
    end = time.monotonic() + PATIENCE_S
    while True:
        try:
            require(condition(), "the condition is false")
            return
        except Failure as failure:
            require(time.monotonic() < end, f"waited in vain until {what}: {failure}")
        time.sleep(1)


class Release:
    """One installation of the chart. It has the name of its namespace, so its labels match no other pod."""

    def __init__(self, context: str, image: str, values_files: list[str], work: Path) -> None:
        self.context = context
        self.work = work
        self.name = f"raft-try-{secrets.token_hex(3)}"
        self.values_files = values_files
        self.values: dict[str, Any] = {
            "image": image,
            "replicas": 3,
            "separateMachines": sum(not node["spec"].get("taints") for node in self.get("nodes")["items"]) >= 5,
            "resources": {"requests": {"cpu": "50m", "memory": "128Mi"}, "limits": {"memory": "512Mi"}},
            "storage": {"size": "2Gi"},
            "backup": {"claim": "backups"},
            "verify": {"duration": "5s", "rate": 30},
        }
        self.pauses: list[str] = []

    def kubectl_command(self, *arguments: str) -> list[str]:
        return ["kubectl", "--context", self.context, "--namespace", self.name, *arguments]

    def kubectl(self, *arguments: str, stdin: str = "") -> str:
        return run(*self.kubectl_command(*arguments), stdin=stdin)

    def get(self, *arguments: str) -> Any:
        return json.loads(self.kubectl("get", *arguments, "--output", "json"))

    def helm(self, command: str, *arguments: str | Path, stdin: str = "") -> str:
        target = ["--kube-context", self.context, "--namespace", self.name, "--timeout", f"{PATIENCE_S}s"]
        return run("helm", command, self.name, *arguments, *target, stdin=stdin)

    def chart(self, command: str, *arguments: str, **values: object) -> str:
        """Runs a command of Helm with the chart. The given values stay for later calls."""
        self.values.update(values)
        return self.helm(command, CHART, "--values=-", *(f"--values={file}" for file in self.values_files), *arguments,
                         stdin=json.dumps(self.values))

    def client(self, *arguments: str, stdin: str = "") -> str:
        return self.kubectl("exec", "--stdin", f"deployment/{self.name}-members", "--", "raft-client", *arguments, stdin=stdin)

    def pods(self) -> dict[str, str]:
        """The unique id of each node's pod."""
        return {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in self.get("pods", "--selector", f"app={self.name}")["items"]}

    def voters(self) -> list[int]:
        return [member["id"] for member in json.loads(self.client("get-config", "--json"))["members"] if member["role"] == "voter"]

    def leader(self) -> str:
        return f"{self.name}-{json.loads(self.client('get-config', '--json'))['leader']}"

    def read(self, prefix: str) -> dict[str, bytes]:
        values = {pair["key"]: pair["value"] for pair in json.loads(self.client("get", "--prefix", prefix, "--json"))["pairs"]}
        return {key: value.encode() if isinstance(value, str) else base64.b64decode(value["b64"]) for key, value in values.items()}

    def wait_until_healthy(self) -> None:
        ids = list(range(1, self.values["replicas"] + 1))
        self.kubectl("rollout", "status", f"statefulset/{self.name}", f"--timeout={PATIENCE_S}s")
        until("the surplus pods are gone", lambda: len(self.pods()) == len(ids))
        until("all nodes are healthy voters", lambda: self.voters() == ids and self.client("status"))

    def delete_volumes(self, *pods: str, now: bool = False) -> None:
        """With `now`, the pods do not wait until the cluster can spare them."""
        self.kubectl("delete", "persistentvolumeclaims", *(f"data-{pod}" for pod in pods), "--wait=false")
        self.kubectl("delete", "pods", *pods, f"--now={now}")

    def certs(self, *arguments: str) -> None:
        """Runs `raft-server certs`, and stores the files in the secret."""
        run("raft-server", "certs", "--config", self.work / "names.yaml", *arguments)
        names = ["ca.crt", "admin.pem", *(f"n{node}.{kind}" for node in range(1, 10) for kind in ("crt", "key"))]
        self.apply("Secret", f"{self.name}-certs", stringData={name: (self.work / "certs" / name).read_text() for name in names})

    def apply(self, kind: str, name: str, **fields: object) -> None:
        self.kubectl("apply", "--filename=-", stdin=json.dumps({"apiVersion": "v1", "kind": kind, "metadata": {"name": name}, **fields}))

    @contextmanager
    def load(self, step: str) -> Iterator[None]:
        """Runs the pod of the verify job until the block ends, and judges its report."""
        job = self.chart("template", "--show-only", "templates/verify.yaml", "--set", "verify.duration=1h")
        pod = json.loads(self.kubectl("create", "--dry-run=client", "--output=json", "--filename=-", stdin=job))["spec"]["template"]
        pod["spec"]["containers"][0]["command"] += ["--json", "--warmup", "0s", "--expect", f"longest<={PAUSE_MAX}"]
        pod["spec"]["terminationGracePeriodSeconds"] = PATIENCE_S
        self.apply("Pod", "load", metadata={"name": "load", **pod["metadata"]}, spec=pod["spec"])
        until("the load writes", lambda: self.read("bench/"))
        log = self.work / "load.log"
        with log.open("w") as out, ExitStack() as stack:
            follower = stack.enter_context(subprocess.Popen(self.kubectl_command("logs", "--follow", "load"), stdout=out))
            stack.callback(follower.kill)
            yield
            # After SIGTERM, the bench reads its writes back, reports, and deletes its keys.
            self.kubectl("delete", "pod", "load")
            until("the log of the load is complete", lambda: follower.poll() is not None)
        end_of_log = "\n".join(log.read_text().splitlines()[-10:])
        self.judge(step, end_of_log)
        require(not self.read("bench/"), f"the load has left its keys:\n{end_of_log}")

    def judge(self, step: str, log: str) -> None:
        lines = [json.loads(line) for line in log.splitlines() if line.startswith("{")]
        report = next((line for line in lines if line.get("schema") == "raft-bench/1"), None)
        if not report or not report["verify"]:
            raise Failure(f"the load has verified nothing:\n{log}")
        verify, (pause,) = report["verify"], report["expectations"]
        print(f"  {verify['checked']} writes, {verify['lost']} lost, longest pause {pause['measured']}", flush=True)
        require(not any(verify[key] for key in ("lost", "applied_twice", "unexpected", "findings")), f"the data is wrong: {verify}")
        require(report["interrupted"] and not report["gave_up"], f"the load has ended before the step:\n{log}")
        require(verify["checked"] >= report["ok"] > 0, f"the load has not verified all writes:\n{log}")
        # `dropped` also counts writes that were due, but not yet sent, when the load was stopped.
        require(report["failed"] == report["unknown"] == 0, f"writes have not succeeded:\n{log}")
        # The later steps are still worth running.
        if not pause["kept"]:
            self.pauses.append(f"{step}: {pause['measured']}")
            print(json.dumps({key: report[key] for key in ("gaps", "stalls", "errors")}), file=sys.stderr)

    def diagnose(self) -> None:
        commands = [["get", "pods,jobs,persistentvolumeclaims", "--output=wide"], ["events", "--types=Warning"]]
        commands += [["logs", "--prefix", "--tail=15", "--ignore-errors", f"--selector={label}={self.name}"] for label in ("app", "client-of")]
        for command in commands:
            with suppress(Failure):
                print(self.kubectl(*command), file=sys.stderr)


def install(release: Release) -> None:
    nodes = [{"id": node} for node in range(1, 10)]
    (release.work / "names.yaml").write_text(f"cluster: {{name: {release.name}}}\nnodes: {json.dumps(nodes)}\n")
    release.certs()
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    release.apply("PersistentVolumeClaim", "backups", spec=claim)
    release.chart("install", "--wait")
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
    release.delete_volumes(pod)
    release.wait_until_healthy()
    require(release.get("persistentvolumeclaim", f"data-{pod}")["metadata"]["uid"] != before, "the pod has its old volume")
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


def replace_authority(release: Release) -> None:
    # Most kubelets see only the last version.
    for arguments in (["--new-authority"], [], ["--remove-old-authority"]):
        release.certs(*arguments)
        time.sleep(3)
    admin = (release.work / "certs/admin.pem").read_text()
    until("all nodes use the new authority", lambda: release.client("--cert", "/dev/stdin", "status", stdin=admin))
    release.wait_until_healthy()


def lose_majority(release: Release) -> None:
    lost, survivor = [f"{release.name}-{node}" for node in (1, 3)], f"{release.name}-2"
    release.client("transfer-leader", "2")
    release.client("put", "marker/last", "yes")
    markers = release.read("marker/")
    release.delete_volumes(*lost, now=True)
    release.kubectl("wait", *(f"pod/{pod}" for pod in lost), "--for=create", f"--timeout={PATIENCE_S}s")
    release.kubectl("wait", *(f"pod/{pod}" for pod in lost), "--for=jsonpath={.status.phase}=Running", f"--timeout={PATIENCE_S}s")
    release.helm("uninstall", "--cascade=foreground", "--wait")
    error = refusal("an empty survivor", lambda: release.chart("install", config={"cluster": {"name": "recovered"}}, recover={"node": 1}))
    require("nothing to recover" in error, f"Helm has not explained the empty survivor: {error}")
    release.helm("uninstall", "--cascade=foreground", "--wait")
    release.chart("install", recover={"node": 2})
    until("the survivor serves", lambda: release.kubectl("exec", survivor, "--", "raft-client", "get", "marker/last"))
    release.delete_volumes(*lost)
    release.wait_until_healthy()
    require(release.read("marker/") == markers, "the recovered keys differ from those of the survivor")
    with release.load("recovery"):
        release.chart("upgrade", "--wait")
        release.chart("upgrade", "--wait", recover={"node": 0})


def roll_back_without_data(release: Release) -> None:
    """Begins with a new installation, because only its revision has the job that founds a cluster."""
    delete_installation(release)
    release.chart("install", "--wait", restore={"claim": "", "file": ""})
    release.wait_until_healthy()
    release.kubectl("wait", f"job/{release.name}-found-1", "--for=condition=Complete", f"--timeout={PATIENCE_S}s")
    release.chart("upgrade", "--wait")
    release.delete_volumes(*release.pods(), now=True)
    release.helm("rollback", "1")
    release.kubectl("wait", f"job/{release.name}-found-1", "--for=condition=Complete", f"--timeout={PATIENCE_S}s")

    def last_indexes() -> list[int]:
        command = ["exec", f"{release.name}-1", "--", "raft-client", "status", "--json"]
        done = subprocess.run(release.kubectl_command(*command), capture_output=True, text=True, check=False)
        return [node["last"] for node in json.loads(done.stdout or "{}").get("nodes", []) if node["last"] is not None]

    until("all nodes answer", lambda: len(last_indexes()) == release.values["replicas"])
    require(not any(last_indexes()), "the rollback has founded an empty cluster")


def back_up_and_restore(release: Release) -> None:
    with release.load("backup"):
        markers, lists = release.read("marker/"), release.read("bench/")
        release.kubectl("create", "job", "backup", f"--from=cronjob/{release.name}-backup")
        release.kubectl("wait", "job/backup", "--for=condition=Complete", f"--timeout={PATIENCE_S}s")
    file = next(word for word in release.kubectl("logs", "job/backup").split() if word.startswith("/backup/"))
    release.client("put", "marker/late", "yes")
    release.values.update(config={"cluster": {"name": "restored"}}, restore={"claim": "backups", "file": "typo"})
    for _ in range(2):
        delete_installation(release)
        error = refusal("a mistyped backup", lambda: release.chart("install", "--wait"))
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


def uninstall(release: Release) -> None:
    began = time.monotonic()
    release.helm("uninstall")
    until("the pods are gone", lambda: not release.pods())
    require(time.monotonic() - began < UNINSTALL_MAX_S, f"uninstalling took more than {UNINSTALL_MAX_S} s")


def delete_installation(release: Release) -> None:
    uninstall(release)
    release.kubectl("delete", "persistentvolumeclaims", "--selector", f"app={release.name}")


def clean_up(release: Release) -> None:
    # A namespace with running nodes would remain for several minutes. The release may be gone already.
    with suppress(Failure):
        release.kubectl("delete", "pod", "load", "--ignore-not-found", "--now")
        uninstall(release)
    release.kubectl("delete", "namespace", release.name, f"--timeout={PATIENCE_S}s")


UNDER_LOAD = [update, update_while_down, mistype_settings, drain, lose_volume, scale, replace_authority]
OPTIONAL = {step.__name__.replace("_", "-"): step for step in [*UNDER_LOAD, lose_majority, back_up_and_restore, roll_back_without_data]}


def run_steps(release: Release, names: list[str]) -> None:
    for name, step in [("install", install), *((name, OPTIONAL[name]) for name in OPTIONAL if name in names), ("uninstall", uninstall)]:
        print(name, flush=True)
        began = time.monotonic()
        with ExitStack() as stack:
            if step in UNDER_LOAD:
                stack.enter_context(release.load(name))
            step(release)
        print(f"  took {time.monotonic() - began:.0f} s", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--context", required=True, help="the context of kubectl; the script never uses the current one by itself")
    parser.add_argument("--image", required=True, help="the image of scripts/package, as the machines find it")
    parser.add_argument("--values", action="append", default=[], metavar="FILE", help="further values, such as imagePullSecrets")
    parser.add_argument("--step", action="append", choices=list(OPTIONAL), help="run only this step; can be repeated")
    args = parser.parse_args()
    if not args.context:
        parser.error("--context is empty")
    for program in ("helm", "kubectl", "raft-server"):
        if not shutil.which(program):
            parser.error(f"{program} is not in PATH")
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    try:
        with ExitStack() as stack:
            work = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="raft-chart-")))
            release = Release(args.context, args.image, args.values, work)
            release.kubectl("create", "namespace", release.name)
            stack.callback(clean_up, release)
            print(f"namespace {release.name}", flush=True)
            try:
                run_steps(release, args.step or list(OPTIONAL))
            except Failure as failure:
                release.diagnose()
                print(f"error: {failure}", file=sys.stderr)
                return 1
        require(not release.pauses, f"writes paused for more than {PAUSE_MAX}: {', '.join(release.pauses)}")
    except Failure as failure:
        print(f"error: {failure}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    print("all steps passed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
