"""What all clients do, and the record of what happened to each."""

import itertools
import subprocess
import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from dataclasses import dataclass
from typing import ClassVar

from .sandbox import Sandbox

TTL_S = 20
# Twice the time after which etcd fails a request, and three times the default timeout of the command-line clients.
HANG_S = 15
SCOPE = "/service/trial/"
# All clients watch this prefix. It is within Patroni's scope, so that Patroni's own watch covers it.
SEQUENCE = f"{SCOPE}sequence/"


def in_background(function: Callable[[], object]) -> None:
    threading.Thread(target=function, daemon=True).start()


@dataclass
class Request:
    began: float
    ended: float | None = None
    error: str | None = None

    def hangs(self) -> bool:
        return (self.ended or time.monotonic()) - self.began > HANG_S


class Client(ABC):
    """Holds a lease with one key, watches the sequence, and sends requests."""

    name: ClassVar[str]

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.lease_key = f"leases/{self.name}"
        self.requests: dict[int, Request] = {}
        self.numbers = itertools.count()
        # When each number of the sequence first arrived.
        self.events: dict[int, float] = {}
        # Why the client itself considers its lease lost.
        self.loss: str | None = None
        # The processes that must have a connection to the affected member when the fault begins.
        self.placed: list[subprocess.Popen[str]] = []

    def begin(self) -> int:
        number = next(self.numbers)
        self.requests[number] = Request(time.monotonic())
        return number

    def end(self, number: int, error: str | None = None) -> None:
        self.requests[number].error = error
        self.requests[number].ended = time.monotonic()

    def receive(self, key: str) -> None:
        self.events.setdefault(int(key.removeprefix(SEQUENCE)), time.monotonic())

    @abstractmethod
    def start(self) -> None:
        """Returns once the watch and the lease exist."""

    @abstractmethod
    def send(self) -> None:
        """Begins a request, without waiting for it or for earlier ones."""

    @abstractmethod
    def has_crashed(self) -> bool: ...
