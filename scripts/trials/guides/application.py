"""Runs application.mts with Node.js's etcd library, and the connection code of the manual."""

import shutil
import subprocess
import tempfile
from pathlib import Path

from .machines import PATIENCE_S, Lan, require, until
from .pages import GUIDES

LIBRARY = "etcd3@1.1.2"
# Node.js finds the library from any directory below this one.
TOOLS = GUIDES.parents[1] / "target/guide-tools"
WRITES_PER_STEP = 50


def install_library() -> None:
    # npm keeps the environment of the user, which may name a registry.
    options = ["--prefix", str(TOOLS), "--cache", str(TOOLS / "cache"), "--ignore-scripts", "--no-audit", "--no-fund"]
    done = subprocess.run(["npm", "install", *options, LIBRARY], capture_output=True, text=True, check=False)
    require(done.returncode == 0, f"could not install {LIBRARY}: {done.stderr}")


class Application:
    """Has its own directory, with a copy of the client's certificate."""

    def __init__(self, lan: Lan, connection_code: str, certificate: Path) -> None:
        self.command = [*lan.enter, "node", str(Path(__file__).with_suffix(".mts"))]
        self.dir = Path(tempfile.mkdtemp(dir=TOOLS))
        (self.dir / "connect.mjs").write_text(connection_code)
        self.receive(certificate)
        self.process = self.start()

    def receive(self, certificate: Path) -> None:
        shutil.copy(certificate, self.dir)

    def start(self) -> subprocess.Popen[bytes]:
        with (self.dir / "output").open("a") as output, (self.dir / "errors").open("a") as errors:
            return subprocess.Popen(self.command, cwd=self.dir, stdin=subprocess.PIPE, stdout=output, stderr=errors)

    def writes(self) -> int:
        """The number of writes that were both acknowledged and watched."""
        return (self.dir / "output").stat().st_size

    def require_progress(self) -> None:
        goal = self.writes() + WRITES_PER_STEP
        until("the application writes and watches", lambda: self.writes() >= goal or self.process.poll() is not None)
        require(self.process.poll() is None, f"the application has failed:\n{(self.dir / 'errors').read_text()}")

    def stop(self) -> None:
        """Lets the watcher catch up."""
        self.process.communicate(timeout=PATIENCE_S)
        require(self.process.returncode == 0, f"the application has failed:\n{(self.dir / 'errors').read_text()}")

    def restart(self) -> None:
        self.stop()
        self.process = self.start()
        self.require_progress()

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.dir)
