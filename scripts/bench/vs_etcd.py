"""Measures this project and etcd on this machine under the same load: scripts/bench-vs-etcd.sh."""

import argparse
import contextlib
import copy
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import common
import costs
import distance
import etcd_api
import failover
import pages
import tables
from common import Cluster, Etcd, Refused, say
from tables import API, ETCD, MANY, MANY_KEYS, OTHER, OURS, THREADS

ABOUT = """\
Measures three servers of this project and three of etcd on this machine under the same load. The same client program
loads both systems, and both sync every write. The clusters keep running and take turns in short rounds. The result is a
set of Markdown tables with medians, minimums and maximums.
"""

PARTS = """\
parts, for --only:
  writes     puts. Our client lets concurrent puts share messages
  api        the same puts through etcd's API, so that both systems get the same requests
  reads      linearizable gets at the leader
  threads    the puts and gets with most clients through etcd's API, without and with two threads for connections
  costs      CPU time of a single member for lists, old revisions and watchers on a large store
  stale      gets at the leader that may return older data (etcd: serializable)
  mixed      nine linearizable gets for each put
  streams    puts of one client with many in flight; only this project has such streams
  keys       puts by 100 clients to a million keys, against --keys keys; each load lasts five times -z
  large      puts of 64 KiB by 100 clients
  long       memory of a server of this project after ten minutes of such puts without a pause
  memory     memory of a server after its first write. The other parts report the memory under load
  kills      SIGKILL to one leader after another, with `chaos-ctl run kill-leader`. etcd also runs with a
             heartbeat of 30 ms and an election timeout of 300 ms
  distance   puts and linearizable gets at the leader and at a follower, by 1 and 100 clients of etcd's API, with a
             delay between the members
  join       time until a new member serves, with a round trip of 60 ms between the members

  scripts/bench-vs-etcd.sh                           all parts except stale, mixed and long: about 30 minutes
  scripts/bench-vs-etcd.sh --only writes -c "1 10"   one minute
  scripts/bench-vs-etcd.sh --only "distance join" --rounds 5   ten minutes

ETCD=FILE names the etcd program. The script builds the profile dist; with RAFT_BIN=DIR, it uses the programs in DIR
and builds nothing. A run without options and without RAFT_BIN also writes its figures into docs/measured,
docs/reference/performance.md and README.md. Do not use the machine during the measurement.
Compare only figures of the same table.
"""

# The client options of each part.
LOADS = {
    "writes": ["--mix", "put"],
    "reads": ["--mix", "get", "--consistency", "linearizable"],
    "stale": ["--mix", "get", "--consistency", "stale"],
    "mixed": ["--mix", "get=90,put=10"],
}
PARTS_ALL = [*LOADS, "api", "threads", "costs", "streams", "keys", "large", "long", "memory", "kills", *distance.PARTS]
PARTS_DEFAULT = ["writes", "api", "reads", "threads", "costs", "streams", "keys", "large", "memory", "kills", *distance.PARTS]

# The part `large`: size of a value, number of clients, and the maximum number of keys.
LARGE_BYTES, LARGE_CLIENTS, LARGE_KEYS = 64 << 10, 100, 3000

# The loads of the part `keys` last this many times longer, so that all rounds together include a snapshot.
KEYS_FACTOR = 5

TUNED = ["--env", "ETCD_HEARTBEAT_INTERVAL=30", "--env", "ETCD_ELECTION_TIMEOUT=300"]
# Estimated duration of the start of a cluster, of the overhead of a load, and of a kill.
START_S, OVERHEAD_S, KILL_S = 6, 0.4, 2.2


def parsed():
    parser = common.Parser(
        prog="scripts/bench-vs-etcd.sh",
        description=ABOUT,
        epilog=PARTS,
    )
    add = parser.add_argument
    add("-c", dest="clients", type=common.listed(common.number), default=[1, 10, 100, 1000], metavar='"1 10"',
        help="numbers of clients [1 10 100 1000]")
    add("-z", dest="measured_s", type=common.seconds, default=1, metavar="1s", help="duration of each load")
    add("--rounds", type=common.number, default=9, metavar="9", help="number of rounds")
    add("--value-sizes", type=common.listed(common.size), default=[256], metavar='"64 4k"',
        help="sizes of a value [256]")
    add("--keys", type=common.number, default=10_000, metavar="10k", help="number of keys; the benchmark first writes all of them")
    add("--only", type=common.listed(common.one_of(PARTS_ALL)), default=PARTS_DEFAULT, metavar="PARTS", help="run only these parts, see below")
    add("--in-flight", type=common.listed(common.number), default=[1000], metavar='"10 100"',
        help="numbers of concurrent writes over one stream [1000]")
    add("--long", dest="long_s", type=common.seconds, default=600, metavar="10m", help="duration of the part `long`")
    add("--kills", type=common.number, default=15, metavar="15", help="number of leaders to kill in each system")
    add("--round-trips", type=common.listed(common.number), default=[2, 60, 130], metavar='"2 60"',
        help="round trips between the members in the part `distance`, in ms [2 60 130]")
    add("--join-size", type=common.size, default=1 << 30, metavar="1GiB", help="size of the data in the part `join`")
    add("--other-build", type=Path, metavar="DIR", help="also measure the part `writes` with the programs in DIR, such as target/release")
    add("--dir", default=common.ROOT / ".raft/vs-etcd", metavar="DIR",
        help="directory for the data of the clusters, on a real disk [.raft/vs-etcd in the project]")
    add("--out", type=Path, metavar="FILE", help="write the figures of every round to this file, as JSON, except those of `distance` and `join`")
    return parser.parse_args()


class Results:
    """Figures by part, value size, number of clients, and system."""

    def __init__(self):
        self.cells = {}
        self.rest_mib = {}
        self.floors = []
        self.kills = {}
        self.long = {}
        self.costs = {}

    def add(self, key, system, figures):
        for metric, value in figures.items():
            self.cells.setdefault(key, {}).setdefault(system, {}).setdefault(metric, []).append(round(value, 6))


def run():
    args = parsed()
    etcd = os.environ.get("ETCD") or shutil.which("etcd")
    if not etcd or not os.access(etcd, os.X_OK):
        named = os.environ.get("ETCD")
        raise Refused(f"ETCD: could not run {named}" if named else "etcd is not installed",
                      "Debian, Ubuntu: apt-get install etcd-server; or name the program with ETCD=/path/to/etcd")
    etcd = str(Path(etcd).resolve())
    etcd_version = version(etcd)
    if args.out and (args.out.is_dir() or not os.access(args.out if args.out.exists() else args.out.parent, os.W_OK)):
        raise Refused(f"--out: cannot write a file {args.out}")
    kills = "kills" in args.only
    other = args.other_build and common.programs_in(args.other_build.resolve(), ["raft-server", "raft-client"])
    bin_dir = common.programs("raft-server", "raft-client", *(["chaos-ctl"] if kills else []))
    client = "costs" in args.only and etcd_api.client_in(bin_dir)
    far = distance.Options([part for part in distance.PARTS if part in args.only], args.round_trips, args.rounds, args.measured_s, args.join_size)
    far_programs = far.parts and distance.programs_in(bin_dir, etcd)
    command = shlex.join(["scripts/bench-vs-etcd.sh", *sys.argv[1:]])
    say(f"this takes about {max(1, minutes(args) + distance.estimated_s(far) / 60):.0f} min")
    results, before, commit = Results(), common.load(), common.commit()
    with common.Workplace(args.dir) as place:
        machine = common.machine(place)
        systems = {
            ETCD: lambda: Etcd(place / "etcd", bin_dir, etcd),
            OURS: lambda: Cluster(place / "raft", bin_dir),
            MANY: lambda: Cluster(place / "many", bin_dir),
            THREADS: lambda: with_threads(Cluster(place / "threads", bin_dir)),
            OTHER: lambda: Cluster(place / "other", other),
        }
        results.floors.append(common.floor(bin_dir, place / "probe"))
        for bytes_each, keys, cells in series(args):
            in_turns(args, systems, bytes_each, keys, cells, results)
        results.floors.append(common.floor(bin_dir, place / "probe"))
        if client:
            with contextlib.ExitStack() as running:
                members = {
                    name: costs.prepare(client, running.enter_context(Etcd(place / name, bin_dir, program, nodes=1)))
                    for name, program in ((OURS, bin_dir / "raft-server"), (ETCD, etcd))
                }
                results.costs = costs.measure(client, members, args.rounds)
        if "long" in args.only:
            results.long = long_run(args, systems[OURS]())
        if kills:
            results.kills = kill_leaders(args, bin_dir, etcd, place / "kills")
        far_report = distance.report(far, far_programs, place, command, etcd_version) if far.parts else ""
    about = {
        "command": command,
        "date": common.today(), "machine": machine, "load": [before, common.load()],
        "commit": commit, "etcd": etcd_version,
        # Cargo names the directory of the programs after their profile.
        "profile": bin_dir.name, "other_profile": other and other.name,
        "rounds": args.rounds, "measured_s": args.measured_s, "keys": args.keys,
    }
    told = data(about, results)
    if args.out:
        write(args.out, told)
    near_report = "" if set(args.only) == set(far.parts) else tables.report(tables.Run(told))
    print(tables.paragraphs(near_report, far_report), flush=True)
    if not sys.argv[1:] and not os.environ.get("RAFT_BIN"):
        write(common.ROOT / pages.DATA, told)
        pages.replace(common.ROOT / pages.OUTPUTS["distance"], far_report + "\n")
        pages.update(common.ROOT, check=False)


def with_threads(cluster: Cluster) -> Cluster:
    cluster.server_options, cluster.system = ["--connection-threads", "2"], Etcd.system
    return cluster


def version(etcd):
    done = subprocess.run([etcd, "--version"], capture_output=True, text=True)
    first = (done.stdout.splitlines() or [""])[0]
    if done.returncode or not first.startswith("etcd Version:"):
        raise Refused(f"{etcd} --version does not print a version of etcd")
    return first.split()[-1]


def series(args):
    """Returns what each set of clusters measures: the size of a value, the number of keys, and the cells.

    A cell is a part, a number of clients, the options of the client, and the systems that get this load.
    """
    cells = []
    for part in LOADS:
        for clients in args.clients:
            has_threads = part in ("writes", "reads") and "threads" in args.only and clients == max(args.clients)
            has_api = has_threads or part == "writes" and "api" in args.only
            if part in args.only or has_api:
                systems = [*[OURS] * (part in args.only), ETCD, *[API] * has_api, *[THREADS] * has_threads]
                systems += [OTHER] * bool(part == "writes" and args.other_build)
                cells.append((part, clients, [*LOADS[part], "-c", clients], systems))
    if "streams" in args.only:
        cells += [("streams", count, [*LOADS["writes"], "-c", 1, "--pipeline", count], [OURS]) for count in args.in_flight]
    found = [(bytes_each, args.keys, cells) for bytes_each in args.value_sizes if cells or "memory" in args.only]
    if "keys" in args.only:
        found.append((args.value_sizes[0], args.keys, [("keys", 100, [*LOADS["writes"], "-c", 100], [OURS, MANY])]))
    if "large" in args.only:
        cell = ("writes", LARGE_CLIENTS, [*LOADS["writes"], "-c", LARGE_CLIENTS], [ETCD, OURS])
        found.append((LARGE_BYTES, min(args.keys, LARGE_KEYS), [cell]))
    return found


def duration(args: argparse.Namespace, part: str) -> float:
    return float(args.measured_s * (KEYS_FACTOR if part == "keys" else 1))


def minutes(args):
    """The estimated duration of all parts."""
    total = START_S
    for _, _, cells in series(args):
        each_round = sum(len(systems) * (duration(args, part) + OVERHEAD_S) for part, *_, systems in cells)
        total += 2 * START_S + args.rounds * each_round
    if "long" in args.only:
        total += args.long_s + START_S
    if "costs" in args.only:
        total += costs.PREPARE_S + args.rounds * costs.ROUND_S
    if "kills" in args.only:
        total += 3 * (args.kills * KILL_S + 10)
    return total / 60


def in_turns(args, systems, bytes_each, keys, cells, results):
    """Starts a cluster of each system, and runs all rounds on these clusters.

    The systems get each load directly after each other, so that they meet the same speed of the machine.
    """
    needed = {name for *_, names in cells for name in names} or {ETCD, OURS}
    needed |= {OURS} if API in needed else set()
    counts = {name: MANY_KEYS if name == MANY else keys for name in needed}
    values = {name: ["--value-size", bytes_each, "--keys", count] for name, count in counts.items()}
    with contextlib.ExitStack() as running:
        clusters = {}
        for name in filter(needed.__contains__, systems):
            servers = clusters[name] = running.enter_context(systems[name]())
            # After this write, the servers have opened their ports, and the next cluster can look for free ones.
            servers.bench(*values[name], "--put", "-c", 1, "-n", 1)
            results.rest_mib.setdefault(name, []).append(servers.memory() / (1 << 20))
            if cells:
                servers.bench(*values[name], "--put", "-c", 64, "-n", counts[name], "--key-dist", "seq")
                servers.settle()
        if API in needed:
            clusters[API] = copy.copy(clusters[OURS])
            clusters[API].system = Etcd.system
        for number in range(1, args.rounds + 1) if cells else []:
            say(f"round {number} of {args.rounds}: values of {common.bytes_in_words(bytes_each)}")
            for part, clients, options, names in cells:
                for name in names if number % 2 else reversed(names):
                    figures = common.measure(clusters[name], [*values[name], *options], 0, duration(args, part))
                    results.add((part, bytes_each, clients), name, figures)
                    clusters[name].settle()


def long_run(args, servers):
    """Writes large values without a pause. Returns the size of the data and the peak memory of a server."""
    say(f"{args.long_s / 60:g} minutes of {common.bytes_in_words(LARGE_BYTES)} by {LARGE_CLIENTS} clients")
    options = ["--value-size", LARGE_BYTES, "--keys", args.keys, "--put", "-c", LARGE_CLIENTS]
    with servers:
        report = servers.bench(*options, "-z", f"{args.long_s}s")
        return {
            "minutes": args.long_s / 60,
            "state": args.keys * LARGE_BYTES,
            "peak": servers.memory("VmHWM"),
            "per_s": report["ops_per_s"],
            "not_done": report["failed"] + report["unknown"],
            "outages": report["writes"]["outages"],
            "longest_pause_ms": report["writes"]["longest_gap_us"] / 1000,
            "longest_gap_ms": (report["latency_us"]["max"] or 0) / 1000,
        }


def kill_leaders(args, bin_dir, etcd, place):
    systems = {
        "ours": ["--system", "raft"],
        "etcd": ["--system", "etcd", "--bin", etcd],
        "etcd, tuned": ["--system", "etcd", "--bin", etcd, *TUNED],
    }
    kills = {}
    for name, options in systems.items():
        say(f"killing {args.kills} leaders: {name}")
        command = [bin_dir / "chaos-ctl", "run", "kill-leader", "--rounds", str(args.kills), "--seed", "7", "--json"]
        command += ["--dir", str(place / name.replace(", ", "-")), *options]
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        try:
            found = json.loads(done.stdout)
            gaps = found["leader_gaps"]
            writes = [load for load in (found["registers"], found["lists"]) if load]
        except (ValueError, KeyError):
            words = " / ".join(done.stderr.strip().splitlines()[-3:])
            raise Refused(f"chaos-ctl failed on {name} (exit code {done.returncode}): {words}") from None
        if not gaps:
            raise Refused(f"chaos-ctl killed no leader of {name}: {found['why']}")
        kills[name] = {
            "count": gaps["count"],
            "median_ms": gaps["median_us"] / 1000,
            "p90_ms": gaps["p90_us"] / 1000,
            "worst_ms": gaps["max_us"] / 1000,
            "each_ms": [fault["gap_us"] / 1000 for fault in found["faults"] if fault["leader_hit"] and fault["gap_us"]],
            "unknown": sum(load["unknown"] for load in writes),
            "verdict": found["verdict"],
        }
    kills["ours"]["timeline_ms"] = {
        step: [round(ms, 3) for ms in after] for step, after in failover.timeline(place / "ours").items()
    }
    return kills


def data(about, results):
    cells = [
        {"what": what, "value_bytes": bytes_each, "clients": clients, "figures": figures}
        for (what, bytes_each, clients), figures in results.cells.items()
    ]
    return {"about": about, "floors": results.floors, "rest_mib": results.rest_mib, "cells": cells, "kills": results.kills, "long": results.long, "costs": results.costs}


def write(path, told):
    # The figures of all rounds stand in one line.
    text = re.sub(r"\[\n[-+.,\de\s]+\]", lambda found: json.dumps(json.loads(found[0])), json.dumps(told, indent=1))
    try:
        path.write_text(text + "\n")
    except OSError as error:
        say(f"warning: could not write {path}: {error.strerror}")


if __name__ == "__main__":
    sys.dont_write_bytecode = True
    common.main(run)
