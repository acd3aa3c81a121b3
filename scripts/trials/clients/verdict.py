"""Judges the measurements, and formats them as a table."""

import math
from collections.abc import Iterator

from .client import HANG_S
from .cluster import EtcdCluster
from .trial import Measurement, Outcome

# Clients choose members at random, so the number of failed requests varies. The variance of the difference between two such counts is
# at most their sum. This is the tolerance in standard deviations: if etcd fails no request, six may fail.
FAILED_DEVIATIONS = 2.5
# A member takes 5 s to notice that it cannot keep up, and a client may back off as long again.
LATE_TOLERANCE_S = 10

LEGEND = "Each cell: failed/all requests, and the delay of the latest event. Then any hung requests, missed events and lost lease."


def faults(ours: Measurement, control: Measurement | None) -> Iterator[str]:
    def also(has_fault: object) -> str:
        return " (also with etcd)" if has_fault else ""

    if ours.hangs:
        yield f"{ours.hangs} of {ours.requests} requests had no result after {HANG_S} s{also(control and control.hangs)}"
    if ours.missed:
        yield f"the watcher never got {ours.missed} events{also(control and control.missed)}"
    if ours.loss:
        yield f"the lease was lost: {ours.loss}{also(control and control.loss)}"
    if control is None:
        return
    # A request that hangs with etcd is no better than one that fails here.
    baseline = control.failed + control.hangs
    if ours.failed - baseline > FAILED_DEVIATIONS * math.sqrt(ours.failed + baseline):
        yield f"{ours.failed} requests failed, but only {baseline} with etcd; mostly: {ours.errors.most_common(1)[0][0]}"
    if not control.missed and ours.late_s > control.late_s + LATE_TOLERANCE_S:
        yield f"an event was {ours.late_s:.0f} s late, but only {control.late_s:.0f} s with etcd"


def failures(outcomes: list[Outcome]) -> Iterator[str]:
    for outcome in outcomes:
        for doubt in outcome.doubts:
            yield f"{outcome.state}, {outcome.server}: no proof: {doubt}"
    controls = [outcome for outcome in outcomes if outcome.server == EtcdCluster.name]
    with_etcd = {(control.state, name): measurement for control in controls for name, measurement in control.clients.items()}
    for outcome in outcomes:
        if outcome in controls:
            continue
        for name, measurement in outcome.clients.items():
            for fault in faults(measurement, with_etcd.get((outcome.state, name))):
                yield f"{outcome.state}, {name}: {fault}"


def cell(measurement: Measurement | None) -> str:
    if measurement is None:
        return "-"
    words = [f"{measurement.failed}/{measurement.requests} {measurement.late_s:.0f}s"]
    if measurement.hangs:
        words.append(f"HUNG {measurement.hangs}")
    if measurement.missed:
        words.append(f"MISSED {measurement.missed}")
    if measurement.loss:
        words.append("LOST")
    return " ".join(words)


def table(outcomes: list[Outcome]) -> str:
    names = list(dict.fromkeys(name for outcome in outcomes for name in outcome.clients))
    rows = [["state", "server", *names]]
    rows += [[outcome.state, outcome.server, *(cell(outcome.clients.get(name)) for name in names)] for outcome in outcomes]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return "\n".join([*("  ".join(map(str.ljust, row, widths)).rstrip() for row in rows), LEGEND])
