#!/usr/bin/env python3
"""Tests that no load makes a node with default settings exceed its memory.

Each seed starts nodes in control groups, fills the quota, runs a random mix of all requests, and then kills and restarts the nodes.
Every fourth seed has three nodes. A node may refuse requests, but it must not end, and it must serve again after the load.

The script needs the right to create control groups, Python 3.11, and the library h2.
Exit codes: 0 all seeds passed; 1 a seed failed; 2 wrong usage, or the test could not run.
"""

import argparse
import asyncio
import multiprocessing
import os
import resource
import shlex
import signal
import sys
import time
from contextlib import ExitStack
from multiprocessing.connection import wait
from multiprocessing.process import BaseProcess
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parent / "trials"))
try:
    from memory.cluster import Machine, default_group, limit_memory
    from memory.trial import Trial
except ModuleNotFoundError as missing:
    print(f"error: Python lacks the library {missing.name}", file=sys.stderr)
    print(
        "hint: run `python3 -m venv target/python-tools && target/python-tools/bin/pip install -r scripts/python-tools.txt`,"
        " and start this script with target/python-tools/bin/python",
        file=sys.stderr,
    )
    sys.exit(2)

STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
ROW = "{:>10} {:>6} {:>5} {:>9} {:>7}  {}"


def report(trial: Trial, reason: str | None, args: argparse.Namespace, seed: int) -> str:
    nodes, limit = trial.cluster.nodes, trial.cluster.limit_mib
    result = "; ".join([f"FAILED: {reason}" if reason else "ok", *trial.remarks])
    lines = [ROW.format(limit, seed, len(nodes), max(node.peak_mib for node in nodes), f"{time.monotonic() - trial.began:.0f}", result)]
    if reason or args.verbose:
        lines += (f"    {seconds:5.1f} s  {entry}" for seconds, entry in trial.journal)
    if reason:
        lines += (f"    log of {node.name}: {line}" for node in nodes if node.name in reason.split() for line in node.last_lines())
        command = [sys.executable, sys.argv[0], "--limits", limit, "--from", seed, "--count", 1, "--bin", args.bin]
        command += ["--group", args.group] if args.group else []
        lines.append(f"    repeat with: {shlex.join(map(str, command))}")
    return "\n".join(lines) + "\n"


async def try_seed(args: argparse.Namespace, machine: Machine, limit_mib: int, seed: int) -> int:
    """Returns the exit code. A signal cancels the trial at its next wait, so it never interrupts the clean-up."""
    task = asyncio.current_task()
    assert task
    for number in STOP_SIGNALS:
        asyncio.get_running_loop().add_signal_handler(number, task.cancel)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
    try:
        with ExitStack() as stack:
            trial = Trial(machine, limit_mib, seed, stack)
            reason = await trial.run()
            print(report(trial, reason, args, seed), end="", flush=True)
            return 1 if reason else 0
    except asyncio.CancelledError:
        return 1
    finally:
        for number in STOP_SIGNALS:
            asyncio.get_running_loop().remove_signal_handler(number)
            signal.signal(number, signal.SIG_IGN)


def try_seeds(args: argparse.Namespace, machine: Machine) -> int:
    """Runs each seed in a process of its own, and returns the number of failed seeds."""
    waiting = [(limit, seed) for limit in args.limits for seed in range(args.first, args.first + args.count)]
    started: list[BaseProcess] = []
    try:
        while (running := [it.sentinel for it in started if it.is_alive()]) or waiting:
            if not waiting or len(running) == args.jobs:
                wait(running)
                continue
            trial = (args, machine, *waiting.pop(0))
            # Signals wait until this process knows the child, and until the child has its own handlers.
            signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
            started.append(multiprocessing.get_context("fork").Process(target=lambda it: sys.exit(asyncio.run(try_seed(*it))), args=[trial]))
            started[-1].start()
            signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
    finally:
        signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
        for process in started:
            process.terminate()
        for process in started:
            process.join()
    return sum(process.exitcode != 0 for process in started)


def find_obstacle(machine: Machine) -> str | None:
    """Returns the message if the test cannot run on this machine."""
    for program in (machine.bin / "raft-server", machine.bin / "raft-client"):
        if not os.access(program, os.X_OK):
            return f"error: {program} is not a program\nhint: run `cargo build --release`, or use --bin"
    probe = machine.group / f"raft-memory-{os.getpid()}"
    try:
        probe.mkdir()
        try:
            if not (probe / "cgroup.procs").exists():
                raise OSError("this is not a control group")
            limit_memory(probe, 1 << 30)
        finally:
            probe.rmdir()
    except OSError as error:
        return f"error: could not limit memory below {machine.group}: {error}\nhint: run as root, or use --group with a group whose children can limit memory"
    return None


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--limits", type=positive, nargs="+", default=[128, 256, 512], metavar="MIB", help="memory of each node (default: 128 256 512)")
    parser.add_argument("--from", dest="first", type=int, default=1, metavar="SEED", help="first seed (default: 1)")
    parser.add_argument("--count", type=positive, default=20, help="number of seeds for each limit (default: 20)")
    parser.add_argument("--jobs", type=positive, default=1, help="number of seeds at a time (default: 1)")
    parser.add_argument("--bin", type=Path, default=Path("target/release"), help="directory of the programs (default: target/release)")
    parser.add_argument("--group", type=Path, help="control group below which the nodes get theirs (default: the nearest that can limit memory)")
    parser.add_argument("--verbose", action="store_true", help="also print the steps of the seeds that pass")
    args = parser.parse_args()
    machine = Machine(args.bin.resolve(), (args.group or default_group()).resolve())
    if obstacle := find_obstacle(machine):
        print(obstacle, file=sys.stderr)
        return 2
    for number in STOP_SIGNALS:
        signal.signal(number, lambda received, _: sys.exit(128 + received))
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    print(ROW.format("limit, MiB", "seed", "nodes", "peak, MiB", "time, s", "result"), flush=True)
    failed = try_seeds(args, machine)
    print(f"{failed} of {len(args.limits) * args.count} seeds failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
