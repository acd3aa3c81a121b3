"""Installs the client libraries under target/."""

import shutil
import subprocess
import sys
from pathlib import Path

from guides.machines import require

ROOT = Path(__file__).resolve().parents[3]
PROGRAMS = Path(__file__).resolve().with_name("programs")
ETCD = ROOT / "target/systems/bin/etcd"
ETCDCTL = ROOT / "target/systems/bin/etcdctl"
TOOLS = ROOT / "target/client-tools"

# Debian's modules need Debian's interpreter.
DEBIAN_PYTHON = "/usr/bin/python3"
PATRONI_VERSION = "3.0.2"
PATRONI_NEEDS = ["dateutil", "dnspython", "etcd", "psutil", "psycopg2", "six", "urllib3", "yaml"]
PATRONI_MODULES = TOOLS / "patroni/usr/lib/python3/dist-packages"
GRPCIO_PYTHON = TOOLS / "grpcio/bin/python3"
GRPCIO_STUBS = TOOLS / "stubs"
ETCD3_PROGRAM = TOOLS / "etcd3/with_etcd3.mts"


def install(*command: str | Path, cwd: Path = ROOT) -> None:
    """Keeps the environment of the user, which may name a registry."""
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)
    require(done.returncode == 0, f"`{' '.join(map(str, command))}` failed:\n{done.stdout}{done.stderr}")


def install_patroni() -> None:
    tree = TOOLS / "patroni"
    if (tree / "installed").exists():
        return
    tree.mkdir(parents=True, exist_ok=True)
    install("apt-get", "download", "patroni", *(f"python3-{name}" for name in PATRONI_NEEDS), cwd=tree)
    require(list(tree.glob(f"patroni_{PATRONI_VERSION}-*.deb")), f"APT does not offer Patroni {PATRONI_VERSION}; use Debian 12")
    for package in tree.glob("*.deb"):
        install("dpkg-deb", "--extract", package, tree)
    (tree / "installed").touch()


def install_grpcio() -> None:
    if not GRPCIO_PYTHON.exists():
        install(sys.executable, "-m", "venv", GRPCIO_PYTHON.parents[1])
    install(GRPCIO_PYTHON, "-m", "pip", "install", "--upgrade", "--no-cache-dir", "grpcio", "grpcio-tools")
    GRPCIO_STUBS.mkdir(exist_ok=True)
    outputs = [f"--python_out={GRPCIO_STUBS}", f"--grpc_python_out={GRPCIO_STUBS}"]
    install(GRPCIO_PYTHON, "-m", "grpc_tools.protoc", f"--proto_path={ROOT / 'proto'}", *outputs, *ROOT.glob("proto/etcd/*.proto"))


def install_etcd3() -> None:
    tree = ETCD3_PROGRAM.parent
    install("npm", "install", "--prefix", tree, "--cache", tree / "cache", "--ignore-scripts", "--no-audit", "--no-fund", "etcd3@1.1.2")
    # Imports resolve only beside node_modules.
    shutil.copy(PROGRAMS / ETCD3_PROGRAM.name, ETCD3_PROGRAM)
