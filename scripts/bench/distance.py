"""The parts `distance` and `join` of scripts/bench-vs-etcd.sh: both systems with a delay between their members."""

import contextlib
import itertools
import json
import subprocess
import time
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

import common
import distant_cluster
import etcd_api
import etcd_json
import large_store
import tables
from common import Refused, Spread, figure, say
from distant_cluster import DistantCluster
from tables import ETCD, OURS, Run

PARTS = ["distance", "join"]

REQUESTS = {"put": "puts", "get": "linearizable gets"}
ROLES = {"leader": "the leader", "follower": "a follower"}
CLIENTS = [1, 100]

JOIN_ROUND_TRIP_MS = 60
# The script gives up on a new member after this time.
JOIN_LIMIT_S = 300
JOIN_POLL_S = 0.05

# Estimated duration of the overhead of a load, and of the part `join` for each GiB.
OVERHEAD_S, JOIN_GIB_S = 0.5, 180


class Options(NamedTuple):
    parts: list[str]
    round_trips_ms: list[int]
    rounds: int
    measured_s: float
    join_bytes: int


class Programs(NamedTuple):
    bin_dir: Path
    # The server of each system.
    servers: dict[str, Path]
    client: Path
    relay: Path


class Cell(NamedTuple):
    round_trip_ms: int
    request: str
    role: str
    clients: int

    def __str__(self) -> str:
        return f"{self.round_trip_ms} ms, {REQUESTS[self.request]} at {ROLES[self.role]}, {tables.counted(self.clients, 'client')}"


@dataclass
class Rounds:
    """The figures of one system in one cell."""

    per_s: list[float] = field(default_factory=list)
    errors: int = 0


def programs_in(bin_dir: Path, etcd: str) -> Programs:
    servers = {OURS: bin_dir / "raft-server", ETCD: Path(etcd)}
    return Programs(bin_dir, servers, etcd_api.client_in(bin_dir), common.tool(bin_dir, "examples/delay_relay"))


def cells_of(options: Options) -> list[Cell]:
    return [Cell(*parts) for parts in itertools.product(options.round_trips_ms, REQUESTS, ROLES, CLIENTS)]


def estimated_s(options: Options) -> float:
    each_part = {
        "distance": 2 * options.rounds * len(cells_of(options)) * (options.measured_s + OVERHEAD_S),
        "join": JOIN_GIB_S * options.join_bytes / (1 << 30),
    }
    return sum(each_part[part] for part in options.parts)


def add_round(rounds: Rounds, client: Path, cluster: DistantCluster, cell: Cell, load_s: float) -> None:
    """Runs a load. An election counts as an error, and so does a failure before or after the load."""
    command = [str(client), cluster.endpoints, "--seconds", str(load_s), "member", cell.role, cell.request, "--clients", str(cell.clients)]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    server = Path(cluster.etcd).name
    if not done.stdout:
        rounds.per_s.append(0)
        rounds.errors += 1
        say(f"{server} at `{cell}`: {done.stderr.strip()}")
        return
    result = json.loads(done.stdout)
    rounds.per_s.append(result["per_second"])
    rounds.errors += result["errors"] + int(result.get("term_changed", False))
    if not result["passed"]:
        say(f"{server} at `{cell}`: {result['first_error'] or 'the term has changed'}")


def measure_rates(options: Options, programs: Programs, place: Path) -> dict[Cell, dict[str, Rounds]]:
    """Both clusters keep running, and get each load directly after each other."""
    figures = {cell: {name: Rounds() for name in programs.servers} for cell in cells_of(options)}
    with contextlib.ExitStack() as stack:
        systems = {
            name: stack.enter_context(distant_cluster.running(place / f"distant-{name}", programs.bin_dir, server, programs.relay))
            for name, server in programs.servers.items()
        }
        for number in range(1, options.rounds + 1):
            say(f"round {number} of {options.rounds}: distant members")
            for cell, rounds in figures.items():
                for name in systems if number % 2 else reversed(systems):
                    cluster, relay = systems[name]
                    relay.set_round_trip(cell.round_trip_ms)
                    add_round(rounds[name], programs.client, cluster, cell, options.measured_s)
                    cluster.settle()
    return figures


def measure_join(options: Options, programs: Programs, place: Path, name: str) -> float | None:
    """The seconds from the start of a new member until it answers a linearizable get. Nothing after the time limit."""
    server = programs.servers[name]
    say(f"a new member with {common.bytes_in_words(options.join_bytes)}: {server.name}")
    with distant_cluster.running(place / f"join-{name}", programs.bin_dir, server, programs.relay) as (cluster, relay):
        keys = large_store.fill(cluster, options.join_bytes)
        relay.set_round_trip(JOIN_ROUND_TRIP_MS)
        member = cluster.add_member()
        began = time.monotonic()
        cluster.start(member)
        while not etcd_json.serves(cluster, member):
            if time.monotonic() - began > JOIN_LIMIT_S:
                return None
            time.sleep(JOIN_POLL_S)
        took_s = time.monotonic() - began
        if (found := etcd_json.count_keys(cluster, member)) != keys:
            raise Refused(f"the new member of {server.name} serves {found} of {keys} keys")
    return took_s


def measure(options: Options, programs: Programs, place: Path) -> dict[str, Any]:
    """Returns the data of the requested parts."""
    data: dict[str, Any] = {}
    if "distance" in options.parts:
        data["relay_ms"] = [round(distant_cluster.measured_round_trip_ms(programs.relay, it), 3) for it in options.round_trips_ms]
        data["cells"] = [
            {**cell._asdict(), "figures": {name: asdict(rounds) for name, rounds in systems.items()}}
            for cell, systems in measure_rates(options, programs, place).items()
        ]
    if "join" in options.parts:
        data["join_s"] = {name: measure_join(options, programs, place, name) for name in programs.servers}
    return data


def cells_in(run: Run) -> dict[Cell, dict[str, Rounds]]:
    return {
        Cell(*(cell[name] for name in Cell._fields)): {name: Rounds(**rounds) for name, rounds in cell["figures"].items()}
        for cell in run.distance.get("cells", [])
    }


def ratios(systems: dict[str, Rounds]) -> Spread | None:
    values = [ours / theirs for ours, theirs in zip(systems[OURS].per_s, systems[ETCD].per_s, strict=True) if theirs]
    return Spread(values) if values else None


def rates(run: Run) -> str:
    rows: list[list[object]] = [
        [cell, Spread(it[OURS].per_s), Spread(it[ETCD].per_s), tables.times(ratios(it)), f"{it[OURS].errors} / {it[ETCD].errors}"]
        for cell, it in cells_in(run).items()
    ]
    if not rows:
        return ""
    return tables.paragraphs(
        f"An idle round trip through the relay took {', '.join(figure(ms) for ms in run.distance['relay_ms'])} ms.",
        tables.table(["throughput by RTT, requests/s", "this project", "etcd", "this project / etcd", "errors (this project / etcd)"], rows),
    )


def join(run: Run) -> str:
    if "join_s" not in run.distance:
        return ""
    ours, theirs = (run.distance["join_s"][name] for name in (OURS, ETCD))
    data = f"{common.bytes_in_words(run.about['large_bytes'])} in {common.bytes_in_words(large_store.VALUE_BYTES)} values"
    row: list[object] = [
        f"{JOIN_ROUND_TRIP_MS} ms, {data}",
        *(figure(took_s) if took_s else f"more than {JOIN_LIMIT_S}" for took_s in (ours, theirs)),
        tables.times(Spread([ours / theirs])) if ours and theirs else None,
    ]
    return tables.table(["time until a new member serves reads, s", "this project", "etcd", "this project / etcd"], [row])


def report(run: Run) -> str:
    return tables.paragraphs(rates(run), join(run))
