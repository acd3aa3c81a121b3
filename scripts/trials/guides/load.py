"""Writes keys with etcdctl, and verifies them at every node."""

import subprocess
import tempfile
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from .machines import Failure, Lan, require, run, until

PREFIX = "load/"
PAUSE_S = 0.2


class Watcher:
    """An `etcdctl watch` process, and the file with its output."""

    def __init__(self, command: list[str], output: Path) -> None:
        self.command = command
        self.output = output
        self.process = self.start()

    def start(self) -> subprocess.Popen[bytes]:
        with self.output.open("w") as file:
            return subprocess.Popen(self.command, stdout=file, stderr=file)

    def restart_if_cancelled(self) -> None:
        """A stopping etcd member that outlives the others cancels its watches. The new watch starts from the first revision."""
        if self.process.poll() is not None:
            self.process = self.start()

    def keys(self) -> list[str]:
        text = self.output.read_text()
        require(self.process.poll() is None, f"the watcher has exited: {text[-300:]}")
        return [line for line in text.splitlines() if line.startswith(PREFIX)]

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


class Load:
    def __init__(self, lan: Lan, etcdctl: Path, options: list[str]) -> None:
        self.command = [*lan.enter, str(etcdctl), "--dial-timeout=2s", "--command-timeout=3s", *options]
        self.endpoints: list[str] = []
        self.sent = 0
        # Keys that must exist, and keys that must not.
        self.acknowledged: set[str] = set()
        self.discarded: set[str] = set()

    def put(self, endpoint: str) -> None:
        self.sent += 1
        key = f"{PREFIX}{self.sent}"
        run(*self.command, f"--endpoints={endpoint}", "put", key, "value")
        self.acknowledged.add(key)

    def keys_at(self, endpoint: str) -> set[str]:
        return set(run(*self.command, f"--endpoints={endpoint}", "get", PREFIX, "--prefix", "--keys-only").split())

    @contextmanager
    def running(self) -> Iterator[None]:
        """Writes to the nodes in turn until the block ends. So a second cluster at any of their addresses would get writes."""
        stop = threading.Event()

        def write() -> None:
            while not stop.wait(PAUSE_S):
                endpoints = self.endpoints
                try:
                    self.put(endpoints[self.sent % len(endpoints)])
                except Failure:
                    continue

        writer = threading.Thread(target=write)
        writer.start()
        try:
            yield
        finally:
            stop.set()
            writer.join()

    @contextmanager
    def watched(self) -> Iterator[Watcher]:
        """Runs one watcher until the block ends. It must receive each acknowledged write exactly once."""
        command = [*self.command, f"--endpoints={','.join(self.endpoints)}", "watch", PREFIX, "--prefix", "--rev=1"]
        with tempfile.NamedTemporaryFile() as output, closing(Watcher(command, Path(output.name))) as watcher:
            until("the watcher has started", watcher.keys)
            yield watcher
            self.verify()
            until("the watcher has every write", lambda: self.acknowledged <= set(watcher.keys()))
            keys = watcher.keys()
            require(len(keys) == len(set(keys)), "the watcher has received an event twice")

    def go_back_to(self, keys: set[str]) -> None:
        """Expects only these of the acknowledged keys from now on."""
        require(keys < self.acknowledged, "the load has written nothing that a restore could discard")
        self.discarded |= self.acknowledged - keys
        self.acknowledged = set(keys)

    def verify(self) -> None:
        """Each node must take a write, and must then have all acknowledged writes."""
        for endpoint in self.endpoints:
            self.wait_for_write(endpoint)
        for endpoint in self.endpoints:
            keys = self.keys_at(endpoint)
            lost = self.acknowledged - keys
            require(not lost, f"{endpoint} has lost {len(lost)} acknowledged writes, such as {min(lost, default='')}")
            require(not keys & self.discarded, f"{endpoint} has keys of the cluster before the restore")

    def wait_for_write(self, endpoint: str) -> None:
        def has_written() -> bool:
            self.put(endpoint)
            return True

        until(f"{endpoint} takes a write", has_written)
