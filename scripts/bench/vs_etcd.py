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
import etcd_benchmark
import failover
import goals
import pages
import steady_state
import tables
from common import Cluster, Etcd, Refused, say
from goals import Key
from tables import API, ETCD, MANY, MANY_KEYS, OTHER, OTHER_API, OURS, THREADS

ABOUT = """\
Measures three servers of this project and three of etcd on this machine under the same load. The same client program
loads both systems, and both sync every write. The clusters keep running and take turns in short rounds. The result is a
set of Markdown tables with medians, minimums and maximums.
"""

PARTS = """\
parts, for --only:
  writes     puts. Our client lets concurrent puts share messages
  api        the same puts through etcd's API, so that both systems get the same requests
  benchmark  puts by etcd's own load generator: 100 clients on 1 and on 100 connections, and 1000 on 100.
             It sends 20 000 puts for each second of -z
  reads      linearizable gets at the leader. They share messages, too
  threads    the puts and gets with most clients of -c, through etcd's API, without and with two threads for connections
  costs      CPU time of a single member for lists, old revisions and watchers on a large store
  stale      gets at the leader that may return older data (etcd: serializable)
  mixed      nine linearizable gets for each put
  streams    puts of one client with many in flight; only this project has such streams
  keys       puts by 100 clients to a million keys, against --keys keys; each load lasts five times -z
  large      puts of 64 KiB by 100 clients
  long       memory of a server of this project after ten minutes of such puts without a pause
  memory     memory of a server after its first write. The other parts report the memory under load
  kills      SIGKILL to one leader after another. Both systems get etcd's API and a client timeout of 100 ms. This project
             also runs with its native client, and etcd also with a heartbeat of 30 ms and an election timeout of 300 ms
  freezes    the same with SIGSTOP
  large-kills  the same with SIGKILL, in clusters with --join-size of data
  distance   puts and linearizable gets at the leader and at a follower, by 1 and 100 clients of etcd's API, with a
             delay between the members
  join       time until a new member serves, with a round trip of 60 ms between the members
  steady     all of the following steady-state parts. Each runs once, regardless of --rounds and -z
    updates           memory and disk writes of a single member with 50 MB, after 50 000 and 400 000 updates
    large-updates     the same with 500 MB and 800 000 updates
    history           memory after 25 000 overwrites without compaction
    defrag            memory after deleting, compacting and defragmenting 200 MB
    small-keys        memory with a million keys
    restart           memory and bytes read after a restart with 50 MB
    sustained         throughput, tail latency, memory and disk writes of three members across several snapshots
    sustained-native  the same with the native API and a cluster file, without etcd

  scripts/bench-vs-etcd.sh                           all parts except stale, mixed and long: about 90 minutes
  scripts/bench-vs-etcd.sh --only writes -c "1 10"   one minute
  scripts/bench-vs-etcd.sh --only reads -c 100 --separate 100   one connection against 100: one minute
  scripts/bench-vs-etcd.sh --only "distance join" --rounds 5   ten minutes

`scripts/install-systems DIR etcd etcd-benchmark` installs both programs of etcd; put DIR/bin into PATH. ETCD=FILE names
another etcd. The script builds the programs of the packages with scripts/build-dist, which needs llvm-profdata for the
fastest build. With RAFT_BIN=DIR, the script uses the programs in DIR and builds nothing.
A run without options and without RAFT_BIN also runs scripts/bench-etcd-api, bench-large-states and bench-whole-store,
and writes all figures into docs/measured, the manual and README.md. It needs 20 GiB of memory.
Do not use the machine during the measurement. Compare only figures of the same table.
"""

# The client options of each part.
LOADS = {
    "writes": ["--mix", "put"],
    "reads": ["--mix", "get", "--consistency", "linearizable"],
    "stale": ["--mix", "get", "--consistency", "stale"],
    "mixed": ["--mix", "get=90,put=10"],
}
PARTS_ALL = [
    *LOADS, "api", "benchmark", "threads", "costs", "streams", "keys", "large", "long", "memory",
    "kills", "freezes", "large-kills", *distance.PARTS, *steady_state.PARTS,
]
PARTS_DEFAULT = [part for part in PARTS_ALL if part not in ("stale", "mixed", "long")]

# The scripts that a complete run calls, by the names of their figures in the pages.
OTHER_SCRIPTS = {"watches": "scripts/bench-etcd-api", "large states": "scripts/bench-large-states", "whole store": "scripts/bench-whole-store"}

# These systems are the clusters of other systems, with a client of etcd's API.
THROUGH_API = {API: OURS, OTHER_API: OTHER}

# The limit of `raft-client bench --connections`.
CONNECTIONS_MAX = 1000

# The part `large`: size of a value, number of clients, and the maximum number of keys.
LARGE_BYTES, LARGE_CLIENTS, LARGE_KEYS = 64 << 10, 100, 3000

# The loads of the part `keys` last this many times longer, so that all rounds together include a snapshot.
KEYS_FACTOR = 5

# Estimated duration of the start of a cluster, of the overhead of a load, and of the other scripts.
START_S, OVERHEAD_S, OTHER_SCRIPTS_S = 6, 0.4, 900


def parsed():
    parser = common.Parser(
        prog="scripts/bench-vs-etcd.sh",
        description=ABOUT,
        epilog=PARTS,
    )
    add = parser.add_argument
    add("-c", dest="clients", type=common.listed(common.number), metavar='"1 10"',
        help="numbers of clients that share a connection [1 10 100 1000]")
    add("--separate", type=common.listed(common.number), metavar='"100 1000"',
        help="numbers of clients with a connection each [100, unless -c is given]")
    add("-z", dest="measured_s", type=common.seconds, default=1, metavar="1s", help="duration of each load")
    add("--rounds", type=common.number, default=9, metavar="9", help="number of rounds")
    add("--value-sizes", type=common.listed(common.size), default=[256], metavar='"64 4k"',
        help="sizes of a value [256]")
    add("--keys", type=common.number, default=10_000, metavar="10k", help="number of keys; the benchmark first writes all of them")
    add("--only", type=common.listed(common.one_of([*PARTS_ALL, "steady"])), default=PARTS_DEFAULT, metavar="PARTS", help="run only these parts, see below")
    add("--in-flight", type=common.listed(common.number), default=[1000], metavar='"10 100"',
        help="numbers of concurrent writes over one stream [1000]")
    add("--long", dest="long_s", type=common.seconds, default=600, metavar="10m", help="duration of the part `long`")
    add("--sustained", dest="sustained_s", type=common.seconds, default=60, metavar="1m",
        help="minimum duration of a sustained load; it runs up to three times as long to span three snapshots")
    add("--shrink", type=common.number, default=1, metavar="1", help="divide the single-member steady-state workloads by this number, for a smoke test")
    add("--kills", type=common.number, default=15, metavar="15", help="number of leaders to kill or freeze in each system")
    add("--round-trips", type=common.listed(common.number), default=[2, 60, 130], metavar='"2 60"',
        help="round trips between the members in the part `distance`, in ms [2 60 130]")
    add("--join-size", type=common.size, default=1 << 30, metavar="1GiB", help="size of the data in the parts `join` and `large-kills`")
    add("--other-build", type=Path, metavar="DIR", help="also measure the rates and the steady state with the server in DIR, such as target/release")
    add("--dir", default=common.ROOT / ".raft/vs-etcd", metavar="DIR",
        help="directory for the data of the clusters, on a real disk [.raft/vs-etcd in the project]")
    add("--out", type=Path, metavar="FILE", help="write the figures of every round to this file, as JSON")
    args = parser.parse_args()
    if max(args.separate or [0]) > CONNECTIONS_MAX:
        parser.error(f"--separate: the client has at most {CONNECTIONS_MAX} connections")
    args.separate = args.separate or ([] if args.clients else [tables.HEADLINE.clients])
    args.clients = args.clients or [1, 10, 100, 1000]
    return args


class Results:
    """Figures by load and system."""

    def __init__(self):
        self.cells = {}
        self.rest_mib = {}
        self.floors = []
        self.kills = {}
        self.freezes = {}
        self.large_kills = {}
        self.costs = {}
        self.steady_state = {}
        self.distance = {}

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
    if "benchmark" in args.only:
        etcd_benchmark.require()
    publishes = not sys.argv[1:] and not os.environ.get("RAFT_BIN")
    other = args.other_build and common.programs_in(args.other_build.resolve(), ["raft-server"])
    bin_dir = common.programs("raft-server", "raft-client")
    chaos_ctl = "kills" in args.only and common.tool(bin_dir, "chaos-ctl")
    client = "costs" in args.only and etcd_api.client_in(bin_dir)
    far = distance.Options([part for part in distance.PARTS if part in args.only], args.round_trips, args.rounds, args.measured_s, args.join_size)
    far_programs = far.parts and distance.programs_in(bin_dir, etcd)
    steady_parts = [part for part in steady_state.PARTS if part in args.only or "steady" in args.only]
    steady = steady_state.Options(steady_parts, args.sustained_s, args.keys, args.shrink)
    further_s = distance.estimated_s(far) + steady_state.estimated_s(steady, builds=2 if other else 1) + publishes * OTHER_SCRIPTS_S
    command = shlex.join(["scripts/bench-vs-etcd.sh", *sys.argv[1:]])
    say(f"this takes about {max(1, minutes(args) + further_s / 60):.0f} min")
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
            in_turns(args, bin_dir, systems, bytes_each, keys, cells, results)
        results.floors.append(common.floor(bin_dir, place / "probe"))
        if client:
            with contextlib.ExitStack() as running:
                members = {
                    name: costs.prepare(client, running.enter_context(Etcd(place / name, bin_dir, program, nodes=1)))
                    for name, program in ((OURS, bin_dir / "raft-server"), (ETCD, etcd))
                }
                results.costs = costs.measure(client, members, args.rounds)
        results.steady_state = steady_state.measure(steady, bin_dir, Path(etcd), other, place)
        if "long" in args.only:
            long_run(args, systems[OURS](), results)
        if "kills" in args.only:
            results.kills = failover.kill_leaders(chaos_ctl, systems[OURS], systems[ETCD], args.kills, place / "kills")
        if "freezes" in args.only:
            results.freezes = failover.freeze_leaders(systems[OURS], systems[ETCD], args.kills)
        if "large-kills" in args.only:
            results.large_kills = failover.kill_large_leaders(systems[OURS], systems[ETCD], args.join_size, args.kills)
        results.distance = distance.measure(far, far_programs, place)
    about = {
        "command": command,
        "date": common.today(), "machine": machine, "load": [before, common.load()],
        "commit": commit, "etcd": etcd_version,
        # Cargo names the directory of the programs after their profile.
        "profile": bin_dir.name, "other_profile": other and other.name,
        "profile_guided": (bin_dir / "profile-guided").exists(),
        "rounds": args.rounds, "measured_s": args.measured_s, "keys": args.keys, "large_bytes": args.join_size,
        "shrink": args.shrink,
    }
    told = data(about, results)
    if args.out:
        write(args.out, told)
    print(tables.paragraphs(*(part.report(tables.Run(told)) for part in (tables, steady_state, distance))), flush=True)
    if publishes:
        publish(told, bin_dir)


def publish(told, bin_dir):
    """Runs the other scripts with the same programs, and writes all figures into the pages."""
    outputs = {}
    for name, script in OTHER_SCRIPTS.items():
        say(f"running {script}")
        done = subprocess.run([common.ROOT / script], env={**os.environ, "RAFT_BIN": str(bin_dir)}, stdout=subprocess.PIPE, text=True)
        print(f"\n{done.stdout}", end="", flush=True)
        if done.returncode == 0:
            outputs[name] = done.stdout
    write(common.ROOT / pages.DATA, told)
    for name, output in outputs.items():
        pages.replace(common.ROOT / pages.OUTPUTS[name], output)
    pages.update(common.ROOT, check=False)
    if failed := [script for name, script in OTHER_SCRIPTS.items() if name not in outputs]:
        raise Refused(f"{' and '.join(failed)} failed; the pages have the new figures of all other parts")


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

    The cells name the systems that get each load.
    """
    found = []
    for bytes_each in args.value_sizes:
        cells = cells_of(args, bytes_each)
        if cells or "memory" in args.only:
            found.append((bytes_each, args.keys, cells))
    if "keys" in args.only:
        found.append((args.value_sizes[0], args.keys, {goals.shared("keys", args.value_sizes[0], 100): [OURS, MANY]}))
    if "large" in args.only:
        cells = {goals.shared("writes", LARGE_BYTES, LARGE_CLIENTS): with_other_build(args, [ETCD, OURS])}
        found.append((LARGE_BYTES, min(args.keys, LARGE_KEYS), cells))
    return found


def cells_of(args, bytes_each):
    cells = {}
    for part in LOADS:
        shared = [goals.shared(part, bytes_each, clients) for clients in args.clients]
        separate = [Key(part, bytes_each, clients, clients) for clients in args.separate]
        for key in shared + separate:
            has_threads = part in ("writes", "reads") and "threads" in args.only and key == max(shared)
            has_api = has_threads or part == "writes" and "api" in args.only
            if part in args.only or has_api:
                cells[key] = [*[OURS] * (part in args.only), ETCD, *[API] * has_api, *[THREADS] * has_threads]
    if "streams" in args.only:
        cells |= {Key("streams", bytes_each, count, 1): [OURS] for count in args.in_flight}
    if "benchmark" in args.only:
        cells |= {Key("benchmark", bytes_each, *load): [OURS, ETCD] for load in etcd_benchmark.LOADS}
    return {key: with_other_build(args, systems) for key, systems in cells.items()}


def with_other_build(args, systems):
    """The other build gets each load directly after this one, or directly before it."""
    others = {OURS: [OTHER], API: [OTHER_API]} if args.other_build else {}
    return [name for system in systems for name in [system, *others.get(system, [])]]


def duration(args: argparse.Namespace, part: str) -> float:
    return float(args.measured_s * (KEYS_FACTOR if part == "keys" else 1))


def minutes(args):
    """The estimated duration of all parts."""
    total = START_S
    for _, _, cells in series(args):
        each_round = sum(len(systems) * (duration(args, key.what) + OVERHEAD_S) for key, systems in cells.items())
        total += 2 * START_S + args.rounds * each_round
    if "long" in args.only:
        total += args.long_s + START_S
    if "costs" in args.only:
        total += costs.PREPARE_S + args.rounds * costs.ROUND_S
    if "kills" in args.only:
        total += args.kills * failover.KILL_S + 3 * START_S
    if "freezes" in args.only:
        total += args.kills * failover.FREEZE_S + 3 * START_S
    if "large-kills" in args.only:
        total += args.kills * failover.LARGE_KILL_S + failover.FILL_S * args.join_size / (1 << 30)
    return total / 60


def in_turns(args, bin_dir, systems, bytes_each, keys, cells, results):
    """Starts a cluster of each system, and runs all rounds on these clusters.

    The systems get each load directly after each other, so that they meet the same speed of the machine.
    """
    needed = {name for names in cells.values() for name in names} or {ETCD, OURS}
    needed |= {base for name, base in THROUGH_API.items() if name in needed}
    counts = {name: MANY_KEYS if name == MANY else keys for name in needed}
    values = {name: ["--value-size", bytes_each, "--keys", count] for name, count in counts.items()}
    with contextlib.ExitStack() as running:
        clusters = {}
        for name in filter(needed.__contains__, systems):
            servers = clusters[name] = running.enter_context(systems[name]())
            # All systems get the same client.
            servers.bin = bin_dir
            # After this write, the servers have opened their ports, and the next cluster can look for free ones.
            servers.bench(*values[name], "--put", "-c", 1, "-n", 1)
            results.rest_mib.setdefault(name, []).append(servers.memory() / (1 << 20))
            if cells:
                servers.bench(*values[name], "--put", "-c", 64, "-n", counts[name], "--key-dist", "seq")
                servers.settle()
        for name in needed & THROUGH_API.keys():
            clusters[name] = copy.copy(clusters[THROUGH_API[name]])
            clusters[name].system = Etcd.system
        for number in range(1, args.rounds + 1) if cells else []:
            say(f"round {number} of {args.rounds}: values of {common.bytes_in_words(bytes_each)}")
            for key, names in cells.items():
                for name in names if number % 2 else reversed(names):
                    results.add(key, name, measure(clusters[name], key, counts[name], duration(args, key.what)))
                    clusters[name].settle()


def measure(cluster, key, keys, measured_s):
    if key.what == "benchmark":
        return etcd_benchmark.measure(cluster, key, keys, measured_s)
    concurrency = ["-c", 1, "--pipeline", key.clients] if key.what == "streams" else ["-c", key.clients]
    options = ["--value-size", key.value_bytes, "--keys", keys, "--connections", key.connections, *concurrency]
    return common.measure(cluster, [*LOADS.get(key.what, LOADS["writes"]), *options], 0, measured_s)


def long_run(args, servers, results):
    """Writes large values without a pause."""
    say(f"{args.long_s / 60:g} minutes of {common.bytes_in_words(LARGE_BYTES)} by {LARGE_CLIENTS} clients")
    options = ["--value-size", LARGE_BYTES, "--keys", args.keys, "-c", LARGE_CLIENTS]
    with servers:
        steady_state.await_members(servers)
        metrics = steady_state.sustain(servers, options, args.long_s, args.long_s)
        metrics["data_mib"] = args.keys * LARGE_BYTES / goals.MIB
        metrics["peak_resident_mib"] = servers.memory("VmHWM") / goals.MIB
        results.steady_state["long"] = {OURS: metrics}


def data(about, results):
    cells = [{**key._asdict(), "figures": figures} for key, figures in results.cells.items()]
    return {
        "about": about, "floors": results.floors, "rest_mib": results.rest_mib, "cells": cells, "kills": results.kills,
        "freezes": results.freezes, "large_kills": results.large_kills, "costs": results.costs,
        "steady_state": results.steady_state, "distance": results.distance,
    }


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
