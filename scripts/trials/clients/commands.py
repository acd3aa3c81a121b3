"""The command-line clients: etcdctl, which uses etcd's Go library, and raft-client, which uses the Rust SDK."""

import json
import subprocess
import time
from abc import abstractmethod
from base64 import b64decode
from collections.abc import Iterator
from pathlib import Path

from .client import SEQUENCE, TTL_S, Client, in_background
from .cluster import ENDPOINTS, call, put
from .sandbox import AFFECTED, MEMBERS, Sandbox, wait_until
from .tools import ETCDCTL


class CommandLineClient(Client):
    """One process watches, one renews the lease, and each request has its own."""

    def __init__(self, sandbox: Sandbox, program: Path) -> None:
        super().__init__(sandbox)
        self.command = [str(program), f"--endpoints={','.join(ENDPOINTS)}"]
        self.revision = 0
        self.lease = int(call(AFFECTED, "lease/grant", TTL=TTL_S)["ID"])
        put(self.lease_key, "", self.lease, AFFECTED)

    @abstractmethod
    def watch_arguments(self, revision: int) -> list[str]: ...

    @abstractmethod
    def parse_events(self, line: str) -> Iterator[tuple[int, str]]:
        """Yields revisions and keys."""

    def spawn(self, *arguments: str, piped: bool = False) -> subprocess.Popen[str]:
        return self.sandbox.spawn(self.name, [*self.command, *arguments], piped=piped)

    def spawn_watcher(self) -> subprocess.Popen[str]:
        return self.spawn(*self.watch_arguments(self.revision + 1), piped=True)

    def follow(self, watcher: subprocess.Popen[str]) -> None:
        """A watch that ends counts as one failed request, however many processes it takes to resume it."""
        reported = None
        while True:
            for line in watcher.stdout or ():
                for revision, key in self.parse_events(line):
                    self.revision = revision
                    self.receive(key)
            code = watcher.wait()
            if reported != self.revision:
                reported = self.revision
                self.end(self.begin(), f"the watch exited with {code}")
            time.sleep(0.5)
            watcher = self.spawn_watcher()

    def start_streams(self) -> tuple[subprocess.Popen[str], subprocess.Popen[str]]:
        """Returns the processes of the watch and of the lease."""
        watcher, renewer = self.spawn_watcher(), self.spawn("lease", "keep-alive", f"{self.lease:016x}")

        def await_loss() -> None:
            self.loss = f"`lease keep-alive` exited with {renewer.wait()}"

        in_background(lambda: self.follow(watcher))
        in_background(await_loss)
        wait_until(f"{self.name} watches and renews", lambda: self.events and self.sandbox.members_connected_to(renewer))
        return watcher, renewer

    def send(self) -> None:
        number = self.begin()
        arguments = ["get", self.lease_key] if number % 2 else ["put", f"puts/{self.name}", str(number)]
        process = self.spawn(*arguments)
        in_background(lambda: self.end(number, f"`{arguments[0]}` exited with {process.returncode}" if process.wait() else None))

    def has_crashed(self) -> bool:
        """The exit of any of its processes is already on record."""
        return False


class Etcdctl(CommandLineClient):
    name = "etcdctl"

    def __init__(self, sandbox: Sandbox) -> None:
        super().__init__(sandbox, ETCDCTL)

    def watch_arguments(self, revision: int) -> list[str]:
        return ["watch", "--prefix", SEQUENCE, f"--rev={revision}", "--write-out=json"]

    def parse_events(self, line: str) -> Iterator[tuple[int, str]]:
        for event in json.loads(line)["Events"] or ():
            yield event["kv"]["mod_revision"], b64decode(event["kv"]["key"]).decode()

    def start(self) -> None:
        """A stream stays on the member that was reachable when it began. Single requests go to any member."""
        with self.sandbox.healthy_members_hidden():
            self.placed = list(self.start_streams())
            wait_until("etcdctl has renewed its lease", lambda: "keepalived" in self.sandbox.log(self.name))
        wait_until("etcdctl reaches all members", lambda: all(self.sandbox.members_connected_to(it) == {*MEMBERS} for it in self.placed))


class RaftClient(CommandLineClient):
    """Needs the native API, so it has no control."""

    name = "raft-client"

    def watch_arguments(self, revision: int) -> list[str]:
        return ["watch", "--prefix", SEQUENCE, f"--from={revision}"]

    def parse_events(self, line: str) -> Iterator[tuple[int, str]]:
        revision, _kind, key, _value = line.split("\t")
        yield int(revision), key

    def start(self) -> None:
        """The affected member leads at this time, so it gets the watch. Renewals and requests follow the leader, and cannot be placed."""
        watcher, _renewer = self.start_streams()
        self.placed = [watcher]
