"""Compares this server with etcd through etcd's API: scripts/bench-etcd-api."""

import argparse
import json
import os
import shutil
import subprocess
from pathlib import Path
from typing import Any

import common
from common import Etcd, Refused, Spread, say

ABOUT = """\
Starts three members of this server and three of etcd with the same flags, and loads both with the same client: puts at all
members, and watches at the followers. The systems take turns. It takes about five minutes. The script
takes etcd from ETCD or from the PATH. With RAFT_BIN=DIR, it uses the programs and examples/etcd_load in DIR and builds nothing.
"""

# The name of a row, the arguments of the client, and the path of the figure in its result.
Row = tuple[str, str, list[str]]

RATE, EVENT_P99 = ["puts_per_second"], ["event_latency_us", "p99"]
ROWS: list[Row] = [
    *((f"throughput, puts/s, one connection per member; clients: {count}", f"puts --clients {count}", RATE) for count in (1, 10, 100)),
    ("p99 put-to-event latency, µs, at 200 puts/s on one connection", "watches --watchers 1 --keys 1 --streams 1 --rate 200", EVENT_P99),
    ("… at 5 000 puts/s, with 10 000 watchers on 1 000 keys and 10 connections", "watches", EVENT_P99),
    ("throughput achieved with these watchers, puts/s", "watches", RATE),
]


def parsed() -> argparse.Namespace:
    parser = common.Parser(prog="scripts/bench-etcd-api", description=ABOUT)
    add = parser.add_argument
    add("--seconds", type=common.number, default=1, metavar="1", help="duration of each load")
    add("--rounds", type=common.number, default=9, metavar="9", help="number of rounds")
    add("--dir", default=common.ROOT / ".raft/bench-etcd-api", metavar="DIR", help="directory for the data, on a real disk")
    return parser.parse_args()


def client_in(bin_dir: Path) -> Path:
    return Path(common.tool(bin_dir, "examples/etcd_load"))


def measure(client: Path, cluster: Etcd, row: Row, seconds: int) -> float:
    """Runs a load. A failed put, a lost event or an election ends the script."""
    name, arguments, path = row
    command = [str(client), cluster.endpoints, "--seconds", str(seconds), *arguments.split()]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        raise Refused(f"{Path(cluster.etcd).name} failed at `{name}`: {(done.stderr or done.stdout).strip()}")
    cluster.settle()
    result: Any = json.loads(done.stdout)
    for key in path:
        result = result[key]
    return float(result)


def compare(client: Path, clusters: list[Etcd], args: argparse.Namespace) -> None:
    """Prints the figures of both clusters, and their ratios within each round."""
    figures: list[tuple[list[float], list[float]]] = [([], []) for _ in ROWS]
    for number in range(args.rounds):
        say(f"round {number + 1} of {args.rounds}")
        for row, pair in zip(ROWS, figures, strict=True):
            for at in (number % 2, 1 - number % 2):
                pair[at].append(measure(client, clusters[at], row, args.seconds))
    machine = common.machine(clusters[0].place)["cpu"]
    print(f"Command: `scripts/bench-etcd-api`, {common.today()}; commit {common.commit()}; {machine}; {args.rounds} rounds of {args.seconds} s.\n")
    print("| 256 B values | this project | etcd | this project / etcd |\n|---|---|---|---|")
    for (name, _, _), (ours, theirs) in zip(ROWS, figures, strict=True):
        ratios = [one / other for one, other in zip(ours, theirs, strict=True)]
        print(f"| {name} | {Spread(ours)} | {Spread(theirs)} | {Spread(ratios)} |")


def run() -> None:
    args = parsed()
    etcd = shutil.which(os.environ.get("ETCD", "etcd"))
    if etcd is None:
        raise Refused("etcd was not found", "run `scripts/install-systems DIR etcd`, and name the program with ETCD=FILE")
    bin_dir: Path = common.programs("raft-server", "raft-client")
    client = client_in(bin_dir)
    with common.Workplace(args.dir) as place, Etcd(place / "ours", bin_dir, bin_dir / "raft-server") as ours:
        # The second cluster looks for free ports, so the first one must have opened its ports.
        ours.bench("-n", 10_000, "-c", 100)
        with Etcd(place / "etcd", bin_dir, Path(etcd).resolve()) as theirs:
            theirs.bench("-n", 10_000, "-c", 100)
            compare(client, [ours, theirs], args)


if __name__ == "__main__":
    common.main(run)
