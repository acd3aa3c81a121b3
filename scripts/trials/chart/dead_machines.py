"""The steps in which two machines are dead during a repair, and return afterwards."""

import shlex
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass

from . import guide
from .emergencies import back_up
from .release import PATIENCE_S, Failure, Release, refusal, require, run, until
from .routine import delete_installation

# The time in which a returned machine could start its former pods.
RETURN_S = 20


@dataclass
class Power:
    """The user's shell commands that stop and start the machine $1."""

    stop: str
    start: str

    @contextmanager
    def off(self, machines: list[str]) -> Iterator[None]:
        with ExitStack() as stack:
            for machine in machines:
                run("sh", "-c", self.stop, "sh", machine)
                stack.callback(run, "sh", "-c", self.start, "sh", machine)
            yield


def install_apart(release: Release) -> list[str]:
    """Replaces the installation by one with a machine for each node, and returns these machines."""
    delete_installation(release)
    release.values.update(replicas=3, config={}, recover={}, restore={})
    # The replaced nodes may have to share the last machine, so this value does not stay.
    release.chart("install", "--wait", "--set=separateMachines=true")
    release.wait_until_healthy()
    return [release.get("pod", f"{release.name}-{node}")["spec"]["nodeName"] for node in (1, 2, 3)]


def give_up(release: Release, machines: list[str]) -> None:
    ((taint,),) = guide.blocks("Evict pods from a dead machine")
    guide.follow_twice(release, taint.replace("MACHINE...", shlex.join(machines)))


def remove_taints(release: Release, machines: list[str]) -> None:
    for machine in machines:
        # A failed step may not have set the taint.
        with suppress(Failure):
            release.kubectl("taint", "nodes", machine, "node.kubernetes.io/out-of-service-")


@contextmanager
def outage(release: Release, power: Power, machines: list[str]) -> Iterator[None]:
    try:
        with power.off(machines):
            yield
    finally:
        remove_taints(release, machines)


def end_outage(release: Release, stack: ExitStack, machines: list[str]) -> None:
    """The dead machines return, and the clients must not notice it."""
    with release.load("return of the machines"):
        stack.close()
        release.kubectl("wait", "nodes", *machines, "--for=condition=Ready", f"--timeout={PATIENCE_S}s")
        time.sleep(RETURN_S)
        release.wait_until_healthy()


def restart_machines(release: Release, power: Power, machines: list[str]) -> None:
    """Stops these machines and those of the nodes at the same time, and starts them again."""

    def containers() -> dict[str, str]:
        """The machine of each node's container, by the id of the container."""
        pods = release.get("pods", "--selector", f"app={release.name}")["items"]
        return {it.get("containerID"): pod["spec"]["nodeName"] for pod in pods for it in pod["status"].get("containerStatuses", [])}

    before = containers()
    with power.off(sorted({*machines, *before.values()})):
        pass
    until("all nodes have restarted", lambda: not before.keys() & containers().keys())
    release.wait_until_healthy()


def recover_without_machines(release: Release, power: Power) -> None:
    recovery, new_volumes = guide.blocks("Recover from quorum loss")
    uninstall, install = recovery
    first, _, third = install_apart(release)
    dead = [first, third]
    release.client("transfer-leader", "2")
    release.client("put", "marker/before", "yes")
    with ExitStack() as stack:
        stack.enter_context(outage(release, power, dead))
        release.values.update(config={"cluster": {"name": "survived"}}, recover={"node": 2})

        # The operator forgets the dead machines.
        refusal("pods on dead machines", lambda: guide.follow(release, f"{uninstall} --timeout 10s"))
        error = refusal("a StatefulSet that is being deleted", lambda: guide.follow(release, install))
        require("is being deleted" in error, f"Helm has not explained the dead pods: {error}")
        give_up(release, dead)
        until("the old installation is gone", lambda: not release.get("statefulsets,deployments")["items"])

        # The job recovers the data, but the node cannot start.
        mistake = f"{install} --set rootPassword.secret=missing --timeout 1m"
        error = refusal("a survivor that cannot start", lambda: guide.follow(release, uninstall, mistake))
        require("post-install" in error, f"Helm has failed before the start of the survivor: {error}")

        guide.follow_twice(release, *recovery)
        release.client_at(2, "put", "marker/after", "yes")
        guide.follow(release, *recovery, *new_volumes)
        release.wait_until_healthy()
        with release.load("repeated replacement of the volumes"):
            guide.follow(release, *new_volumes)
            release.wait_until_healthy()
            release.chart("upgrade", "--wait", recover={})
        end_outage(release, stack, dead)
    restart_machines(release, power, dead)
    require(release.read("marker/").keys() == {"marker/before", "marker/after"}, "the keys are not those of the recovered cluster")


def restore_without_machines(release: Release, power: Power) -> None:
    (restore,) = guide.blocks("Restore a backup")
    machines = install_apart(release)
    release.client("put", "marker/before", "yes")
    file, machine_of_backups = back_up(release)
    release.client("put", "marker/lost", "yes")
    dead = [machine for machine in machines if machine != machine_of_backups][:2]
    with ExitStack() as stack:
        stack.enter_context(outage(release, power, dead))
        release.values.update(config={"cluster": {"name": "rebuilt"}}, restore={"claim": "backups", "file": file})
        give_up(release, dead)
        guide.follow_twice(release, *restore)
        guide.follow(release, *restore)
        release.client_at(1, "put", "marker/after", "yes")
        release.chart("upgrade", "--wait", restore={})
        end_outage(release, stack, dead)
    restart_machines(release, power, dead)
    require(release.read("marker/").keys() == {"marker/before", "marker/after"}, "the keys are not those of the restored cluster")
