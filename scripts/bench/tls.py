"""Measures what TLS and metrics cost: scripts/bench-tls."""

import argparse
import asyncio
import http.client
import resource
import ssl
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from typing import Any

import common
from common import Cluster, Refused, Spread, figure, say

ABOUT = """\
Measures a cluster of three nodes without TLS, with TLS, and with a scrape of each node's metrics every second. The variants
take turns. Then, while clients write with TLS, many new clients connect to the leader at once, and the certificate
authority is replaced. It takes about two minutes. With RAFT_BIN=DIR, the script uses the programs in DIR and builds nothing.
"""

WRITES = ["--put", "--value-size", "256", "-c", "100"]
# The beginning of an HTTP/2 connection, with an empty SETTINGS frame.
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])
# Within this time, nodes and clients use new certificates.
RELOAD_S = 4


class SecureCluster(Cluster):
    """A cluster with TLS."""

    def configure(self, raft_options: str) -> None:
        super().configure(raft_options)
        self.certs()
        self.client_options = ["--cert", "certs/admin.pem"]

    def certs(self, *options: str) -> None:
        command = [str(self.bin / "raft-server"), "certs", "--config", "cluster.yaml", *options]
        done = subprocess.run(command, cwd=self.place, capture_output=True, text=True, check=False)
        if done.returncode:
            raise Refused(f"raft-server certs failed: {done.stderr.strip()}")


def parsed() -> argparse.Namespace:
    parser = common.Parser(prog="scripts/bench-tls", description=ABOUT)
    add = parser.add_argument
    add("-z", dest="measured_s", type=common.seconds, default=3, metavar="3s", help="duration of each load")
    add("--rounds", type=common.number, default=9, metavar="9", help="number of rounds")
    add("--connect", type=common.number, default=2000, metavar="2000", help="number of clients that connect at once")
    add("--dir", default=common.ROOT / ".raft/bench-tls", metavar="DIR", help="directory for the data, on a real disk")
    return parser.parse_args()


def metric(cluster: Cluster, node: int, name: str) -> float:
    """Scrapes a node, and returns the value of a series."""
    connection = http.client.HTTPConnection("127.0.0.1", cluster.port(node, 2), timeout=10)
    try:
        connection.request("GET", "/metrics")
        lines = connection.getresponse().read().decode().splitlines()
    finally:
        connection.close()
    return next(float(line.split()[1]) for line in lines if line.startswith(f"{name} "))


def measure(cluster: Cluster, seconds: float, scraped: list[int]) -> dict[str, float]:
    """Measures writes, and scrapes some nodes every second meanwhile."""
    with ThreadPoolExecutor() as pool:
        load = pool.submit(common.measure, cluster, WRITES, 0.5, seconds)
        while wait([load], timeout=1).not_done:
            for node in scraped:
                metric(cluster, node, "raft_term")
        return dict(load.result())


def compare(plain: Cluster, secure: Cluster, args: argparse.Namespace) -> None:
    """Prints the rates and latencies, and their ratios within each round."""
    variants = [("no TLS", plain, []), ("TLS", secure, []), ("no TLS, a scrape every second", plain, list(plain.ids()))]
    rounds: dict[str, list[dict[str, float]]] = {name: [] for name, _, _ in variants}
    for number in range(args.rounds):
        say(f"round {number + 1} of {args.rounds}")
        first = number % len(variants)
        for name, cluster, scraped in variants[first:] + variants[:first]:
            rounds[name].append(measure(cluster, args.measured_s, scraped))
    print("| 100 clients, 1 connection, 256 B | writes/s | ratio | p99, ms | ratio |\n|---|---|---|---|---|")
    for name, figures in rounds.items():
        cells = [name]
        for key in ("per_s", "p99_ms"):
            ratios = [it[key] / base[key] for it, base in zip(figures, rounds["no TLS"], strict=True)]
            cells += [str(Spread([it[key] for it in figures])), str(Spread(ratios))]
        print("| " + " | ".join(cells) + " |")


async def connect_all(cluster: Cluster, count: int) -> None:
    """Opens connections to the leader at once. Closes them when the leader has answered on all."""
    leader = next(node for node in cluster.ids() if metric(cluster, node, "raft_is_leader"))
    context = ssl.create_default_context(cafile=cluster.place / "certs/ca.crt")
    context.load_cert_chain(cluster.place / "certs/admin.pem")
    context.set_alpn_protocols(["h2"])

    async def connect() -> asyncio.StreamWriter:
        reader, writer = await asyncio.open_connection("127.0.0.1", cluster.port(leader, 1), ssl=context)
        writer.write(PREFACE)
        await reader.readexactly(1)
        return writer

    for writer in await asyncio.gather(*(connect() for _ in range(count))):
        writer.transport.abort()


def replace_authority(cluster: SecureCluster) -> None:
    for options in (["--new-authority"], [], ["--remove-old-authority"]):
        cluster.certs(*options)
        time.sleep(RELOAD_S)


def disturb(cluster: Cluster, name: str, action: Callable[[], None]) -> None:
    """Runs an action while ten clients write, and prints what the clients noticed."""
    term = metric(cluster, 1, "raft_term")
    with ThreadPoolExecutor() as pool:
        load = pool.submit(cluster.bench, "--verify", "-c", 10, "-z", f"{4 * RELOAD_S}s", "-w", "0s")
        time.sleep(1)
        began = time.monotonic()
        try:
            action()
        except (OSError, EOFError) as error:
            raise Refused(f"{name}: {error!r}") from None
        took = time.monotonic() - began
        if 4 * RELOAD_S < 1 + took:
            raise Refused(f"{name}: this took longer than the load")
        report: dict[str, Any] = load.result()
    elections = metric(cluster, 1, "raft_term") - term
    slowest = figure(report["latency_us"]["max"] / 1000)
    print(f"| {name} | {figure(took)} | {slowest} | {report['failed'] + report['unknown']} | {elections:.0f} |")


def run() -> None:
    args = parsed()
    bin_dir: Path = common.programs("raft-server", "raft-client")
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with common.Workplace(args.dir) as place, SecureCluster(place / "secure", bin_dir) as secure:
        # The second cluster looks for free ports, so the first one must have opened its ports.
        secure.bench("-n", 1000)
        with Cluster(place / "plain", bin_dir) as plain:
            plain.bench("-n", 1000)
            compare(plain, secure, args)
        print("\n| while 10 clients write with TLS | takes, s | slowest write, ms | failed or unknown | elections |")
        print("|---|---|---|---|---|")
        disturb(secure, f"{args.connect} clients connect at once", lambda: asyncio.run(connect_all(secure, args.connect)))
        disturb(secure, "the authority is replaced", lambda: replace_authority(secure))


if __name__ == "__main__":
    common.main(run)
