"""Runs helm and kubectl for one installation of the chart, and the load that verifies its writes."""

import base64
import json
import os
import secrets
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

PROJECT = Path(__file__).resolve().parents[3]
CHART = PROJECT / "deploy"
PATIENCE_S = 300
PAUSE_MAX = "1s"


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
    raise Failure(f"the command has accepted {what}")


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
            "resources": {"requests": {"cpu": "50m", "memory": "128Mi"}, "limits": {"cpu": "2", "memory": "512Mi"}},
            "jobResources": {"limits": {"cpu": "1"}},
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

    def helm_command(self, command: str, *arguments: str) -> list[str]:
        return ["helm", command, "--kube-context", self.context, "--namespace", self.name, "--timeout", f"{PATIENCE_S}s", *arguments]

    def helm(self, command: str, *arguments: str) -> str:
        return run(*self.helm_command(command, self.name, *arguments))

    def write_values(self) -> str:
        """Returns the argument of `--values`: the script's own values, and then the files of the user."""
        file = self.work / "my.yaml"
        file.write_text(json.dumps(self.values))
        return ",".join([str(file), *self.values_files])

    def chart(self, command: str, *arguments: str, **values: object) -> str:
        """Runs a command of Helm with the chart. The given values stay for later calls."""
        self.values.update(values)
        return self.helm(command, str(CHART), "--values", self.write_values(), *arguments)

    def client(self, *arguments: str, stdin: str = "") -> str:
        return self.kubectl("exec", "--stdin", f"deployment/{self.name}-members", "--", "raft-client", *arguments, stdin=stdin)

    def client_at(self, node: int, *arguments: str) -> str:
        """Asks one node from its own pod, so that the answer depends on no other pod and on no DNS cache."""
        return self.kubectl("exec", f"{self.name}-{node}", "--", "raft-client", "--endpoints=localhost:7101", *arguments)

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

    def destroy_volumes(self, *pods: str) -> None:
        """The pods do not wait until the cluster can spare them."""
        self.kubectl("delete", "persistentvolumeclaims", *(f"data-{pod}" for pod in pods), "--wait=false")
        self.kubectl("delete", "pods", *pods, "--now")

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
        # The container can write before the kubelet reports it as running. Until then, `kubectl logs` fails.
        self.kubectl("wait", "pod/load", "--for=condition=Ready", f"--timeout={PATIENCE_S}s")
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
