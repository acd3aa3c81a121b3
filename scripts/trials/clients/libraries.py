"""Runs the applications in programs/.

Each gets its lease's TTL and key, the prefix to watch, and the endpoints, with the affected member first. It reads the number of a
request from each line of its input, and prints these lines:

    ready               the watch and the lease exist
    begin               a request begins that the program makes by itself; these are numbered from 0
    ok NUMBER           a request has succeeded
    failed NUMBER WHY   a request has failed
    event KEY           the watch has delivered this key
    lost WHY            the application considers its lease lost
"""

import shutil
import subprocess
from abc import abstractmethod
from contextlib import suppress

from guides.machines import require

from .client import SCOPE, SEQUENCE, TTL_S, Client, in_background
from .cluster import ENDPOINTS
from .sandbox import AFFECTED, Command, Sandbox, wait_until
from .tools import (
    DEBIAN_PYTHON,
    ETCD3_PROGRAM,
    GRPCIO_PYTHON,
    GRPCIO_STUBS,
    PATRONI_MODULES,
    PROGRAMS,
)


class LibraryClient(Client):
    process: subprocess.Popen[str]

    def __init__(self, sandbox: Sandbox) -> None:
        super().__init__(sandbox)
        self.is_ready = False

    @abstractmethod
    def program(self) -> tuple[Command, dict[str, str]]:
        """The command and its environment."""

    def start(self) -> None:
        command, env = self.program()
        self.process = self.sandbox.spawn(self.name, [*command, str(TTL_S), self.lease_key, SEQUENCE, *ENDPOINTS], env, piped=True)
        self.placed = [self.process]
        in_background(self.read)
        wait_until(f"{self.name} is ready", lambda: self.is_ready or self.has_crashed())
        require(self.is_ready, f"{self.name} has crashed:\n{self.sandbox.log(self.name)}")
        wait_until(f"{self.name} uses only the affected member", lambda: self.sandbox.members_connected_to(self.process) == {AFFECTED})

    def read(self) -> None:
        for line in self.process.stdout or ():
            match line.split():
                case ["ready"]:
                    self.is_ready = True
                case ["begin"]:
                    self.begin()
                case ["ok", number]:
                    self.end(int(number))
                case ["failed", number, *why]:
                    self.end(int(number), " ".join(why))
                case ["event", key]:
                    self.receive(key)
                case ["lost", *why]:
                    self.loss = self.loss or " ".join(why)

    def send(self) -> None:
        with suppress(BrokenPipeError):
            print(self.begin(), file=self.process.stdin, flush=True)

    def has_crashed(self) -> bool:
        return self.process.poll() is not None


class Patroni(LibraryClient):
    name = "Patroni"

    def __init__(self, sandbox: Sandbox) -> None:
        super().__init__(sandbox)
        self.lease_key = f"{SCOPE}leader"

    def program(self) -> tuple[Command, dict[str, str]]:
        return [DEBIAN_PYTHON, PROGRAMS / "with_patroni.py"], {"PYTHONPATH": str(PATRONI_MODULES)}

    def send(self) -> None:
        """Patroni's loop has its own pace."""


class Etcd3(LibraryClient):
    name = "etcd3"

    def program(self) -> tuple[Command, dict[str, str]]:
        return [shutil.which("node") or "node", ETCD3_PROGRAM], {}


class Grpcio(LibraryClient):
    name = "grpcio"

    def program(self) -> tuple[Command, dict[str, str]]:
        return [GRPCIO_PYTHON, PROGRAMS / "with_grpcio.py"], {"PYTHONPATH": str(GRPCIO_STUBS)}
