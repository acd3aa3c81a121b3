#!/usr/bin/env python3
"""Tests the Helm chart on a Kubernetes cluster. A load verifies all writes during each step.

The script needs helm, kubectl and raft-server in PATH. It works in a new namespace, which it deletes at the end. It cordons one
machine for a moment, and evicts only its own pods. The cluster needs a default storage class.

With --stop-machine and --start-machine, the script also stops and taints whole machines, WITH THE PODS OF ALL NAMESPACES. These steps
need three machines, and a control plane that runs elsewhere.

Exit codes: 0 all steps passed; 1 a step failed, a write was lost, or writes paused for more than a second; 2 wrong usage.
"""

import argparse
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path

sys.dont_write_bytecode = True

from chart_trial import dead_machines, emergencies, routine
from chart_trial.release import PATIENCE_S, PAUSE_MAX, Failure, Release, require

Step = Callable[[Release], None]


def clean_up(release: Release) -> None:
    # A namespace with running nodes would remain for several minutes. The release may be gone already.
    with suppress(Failure):
        release.kubectl("delete", "pod", "load", "--ignore-not-found", "--now")
        routine.uninstall(release)
    release.kubectl("delete", "namespace", release.name, f"--timeout={PATIENCE_S}s")


UNDER_LOAD: list[Step] = [
    routine.update,
    routine.update_while_down,
    routine.mistype_settings,
    routine.drain,
    routine.lose_volume,
    routine.scale,
    routine.replace_authority,
    routine.add_password,
]
EMERGENCIES: list[Step] = [emergencies.lose_majority, emergencies.back_up_and_restore, emergencies.roll_back_without_data]
WITHOUT_MACHINES = [dead_machines.recover_without_machines, dead_machines.restore_without_machines]


def name_of(step: Callable[..., None]) -> str:
    return step.__name__.replace("_", "-")


def possible_steps(power: dead_machines.Power | None) -> dict[str, Step]:
    steps: dict[str, Step] = {name_of(step): step for step in [*UNDER_LOAD, *EMERGENCIES]}
    if power:
        steps.update({name_of(step): partial(step, power=power) for step in WITHOUT_MACHINES})
    return steps


def run_steps(release: Release, steps: dict[str, Step]) -> None:
    for name, step in [("install", routine.install), *steps.items(), ("uninstall", routine.uninstall)]:
        print(name, flush=True)
        began = time.monotonic()
        with ExitStack() as stack:
            if step in UNDER_LOAD:
                stack.enter_context(release.load(name))
            step(release)
        print(f"  took {time.monotonic() - began:.0f} s", flush=True)


def parse_arguments() -> tuple[argparse.Namespace, dict[str, Step]]:
    """Returns the options, and the steps that they choose."""
    names = [*possible_steps(None), *map(name_of, WITHOUT_MACHINES)]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--context", required=True, help="the context of kubectl; the script never uses the current one by itself")
    parser.add_argument("--image", required=True, help="the image of scripts/package, as the machines find it")
    parser.add_argument("--values", action="append", default=[], metavar="FILE", help="further values, such as imagePullSecrets")
    parser.add_argument("--step", action="append", choices=names, help="run only this step; can be repeated")
    parser.add_argument("--stop-machine", metavar="COMMAND", help="a shell command that stops the machine $1 at once, like a power loss")
    parser.add_argument("--start-machine", metavar="COMMAND", help="a shell command that starts the machine $1 again")
    args = parser.parse_args()
    if not args.context:
        parser.error("--context is empty")
    for program in ("helm", "kubectl", "raft-server"):
        if not shutil.which(program):
            parser.error(f"{program} is not in PATH")
    if bool(args.stop_machine) != bool(args.start_machine):
        parser.error("--stop-machine and --start-machine need each other")
    steps = possible_steps(dead_machines.Power(args.stop_machine, args.start_machine) if args.stop_machine else None)
    chosen = args.step or names
    for name in chosen:
        if name not in steps:
            if args.step:
                parser.error(f"the step {name} needs --stop-machine and --start-machine")
            print(f"SKIPPED: the step {name} needs --stop-machine and --start-machine")
    return args, {name: step for name, step in steps.items() if name in chosen}


def main() -> int:
    args, steps = parse_arguments()
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    try:
        with ExitStack() as stack:
            work = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="raft-chart-")))
            release = Release(args.context, args.image, args.values, work)
            release.kubectl("create", "namespace", release.name)
            stack.callback(clean_up, release)
            print(f"namespace {release.name}", flush=True)
            try:
                run_steps(release, steps)
            except Failure as failure:
                release.diagnose()
                print(f"error: {failure}", file=sys.stderr)
                return 1
        require(not release.pauses, f"writes paused for more than {PAUSE_MAX}: {', '.join(release.pauses)}")
    except Failure as failure:
        print(f"error: {failure}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    print("all steps passed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
