"""The part `benchmark` of scripts/bench-vs-etcd.sh: puts by etcd's own load generator."""

import re
import shutil
import subprocess

import etcd_json
from common import Cluster, Refused
from goals import Key

PROGRAM = "etcd-benchmark"

# The numbers of clients and of connections.
LOADS = [(100, 1), (100, 100), (1000, 100)]

# The program takes a number of puts instead of a duration. Both systems get this number for each second of -z.
PUTS_PER_S = 20_000


def require() -> None:
    if not shutil.which(PROGRAM):
        raise Refused(f"{PROGRAM} is not installed", f"run `scripts/install-systems DIR {PROGRAM}`, and put DIR/bin into PATH")


def run(command: list[str], cluster: Cluster) -> subprocess.CompletedProcess[str]:
    """Runs the program, which would wait forever for a server that has exited."""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as program:
        try:
            while True:
                try:
                    output, errors = program.communicate(timeout=1)
                    return subprocess.CompletedProcess(command, program.returncode, output, errors)
                except subprocess.TimeoutExpired:
                    cluster.require_running()
        finally:
            program.kill()


def measure(cluster: Cluster, key: Key, keys: int, measured_s: float) -> dict[str, float]:
    """Sends puts to the leader, and returns their figures in the units of the tables."""
    total = max(key.clients, round(PUTS_PER_S * measured_s))
    leader = f"{etcd_json.HOST}:{Cluster.port(cluster, etcd_json.leader(cluster), etcd_json.CLIENT)}"
    command = [PROGRAM, f"--endpoints={leader}", f"--clients={key.clients}", f"--conns={key.connections}", "--precise"]
    command += ["put", f"--total={total}", f"--val-size={key.value_bytes}", f"--key-space-size={keys}"]
    before_s = Cluster.cpu_s(cluster)
    done = run(command, cluster)
    servers_s = Cluster.cpu_s(cluster) - before_s
    rate = re.search(r"Requests/sec:\s*(\S+)", done.stdout)
    p99 = re.search(r"99% in (\S+) secs", done.stdout)
    if done.returncode or not rate or not p99:
        words = " / ".join((done.stdout + done.stderr).strip().splitlines()[-3:])
        raise Refused(f"{PROGRAM} failed at {cluster.place.name} (exit code {done.returncode}): {words}")
    errors = done.stdout.partition("Error distribution:")[2]
    failed = sum(int(count) for count in re.findall(r"^\s*\[(\d+)\]", errors, re.MULTILINE))
    return {
        "per_s": float(rate[1]),
        "p99_ms": float(p99[1]) * 1000,
        "servers_cpu_s": servers_s * 1000 / max(total - failed, 1),
        "not_done": failed,
    }
