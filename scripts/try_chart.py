#!/usr/bin/env python3
"""Tests the Helm chart on a Kubernetes cluster. A load verifies all writes during each step.

The script needs helm, kubectl and raft-server in PATH. It works in a new namespace, which it deletes at the end. It cordons one
machine for a moment, and evicts only its own pods. The cluster needs a default storage class.

Exit codes: 0 all steps passed; 1 a step failed, a write was lost, or writes paused for more than a second; 2 wrong usage.
"""

import argparse
import shutil
import signal
import sys
import tempfile
import time
from contextlib import ExitStack, suppress
from pathlib import Path

from chart_trial import emergencies, routine
from chart_trial.release import PATIENCE_S, PAUSE_MAX, Failure, Release, require


def clean_up(release: Release) -> None:
    # A namespace with running nodes would remain for several minutes. The release may be gone already.
    with suppress(Failure):
        release.kubectl("delete", "pod", "load", "--ignore-not-found", "--now")
        routine.uninstall(release)
    release.kubectl("delete", "namespace", release.name, f"--timeout={PATIENCE_S}s")


UNDER_LOAD = [
    routine.update,
    routine.update_while_down,
    routine.mistype_settings,
    routine.drain,
    routine.lose_volume,
    routine.scale,
    routine.replace_authority,
]
EMERGENCIES = [emergencies.lose_majority, emergencies.back_up_and_restore, emergencies.roll_back_without_data]
OPTIONAL = {step.__name__.replace("_", "-"): step for step in [*UNDER_LOAD, *EMERGENCIES]}


def run_steps(release: Release, names: list[str]) -> None:
    chosen = [(name, step) for name, step in OPTIONAL.items() if name in names]
    for name, step in [("install", routine.install), *chosen, ("uninstall", routine.uninstall)]:
        print(name, flush=True)
        began = time.monotonic()
        with ExitStack() as stack:
            if step in UNDER_LOAD:
                stack.enter_context(release.load(name))
            step(release)
        print(f"  took {time.monotonic() - began:.0f} s", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--context", required=True, help="the context of kubectl; the script never uses the current one by itself")
    parser.add_argument("--image", required=True, help="the image of scripts/package, as the machines find it")
    parser.add_argument("--values", action="append", default=[], metavar="FILE", help="further values, such as imagePullSecrets")
    parser.add_argument("--step", action="append", choices=list(OPTIONAL), help="run only this step; can be repeated")
    args = parser.parse_args()
    if not args.context:
        parser.error("--context is empty")
    for program in ("helm", "kubectl", "raft-server"):
        if not shutil.which(program):
            parser.error(f"{program} is not in PATH")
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
                run_steps(release, args.step or list(OPTIONAL))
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
