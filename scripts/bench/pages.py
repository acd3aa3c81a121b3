"""Writes the figures of the published run into the pages: scripts/bench-pages."""

import json
import re
import tempfile
from collections.abc import Callable
from pathlib import Path

import common
import distance
import plot
import steady_state
import summary
import tables
from common import Refused
from tables import Run

DATA = "docs/measured/etcd.json"

# The saved output of other scripts.
OUTPUTS = {
    "large states": "docs/measured/large-states.txt",
    "watches": "docs/measured/watches.txt",
    "whole store": "docs/measured/whole-store.txt",
}

PERFORMANCE = "docs/reference/performance.md"
DETAILS = "docs/dev/benchmark-results.md"
CHART = "docs/reference/throughput.svg"

ABOUT = f"""\
Writes the results in docs/measured into README.md, {PERFORMANCE} and {DETAILS},
between the lines `<!-- figures: NAME -->` and `<!-- end of figures -->`. Also draws {CHART}.
To measure new results, run `scripts/bench-vs-etcd.sh`.
"""

Parts = dict[str, Callable[[Run], str]]

# The generated parts of each page, by their names.
PAGES: dict[str, Parts] = {
    "README.md": {"headline": lambda run: summary.headline(run, with_outages=False)},
    PERFORMANCE: {
        "headline": summary.headline,
        "setup": tables.setup,
        "throughput": summary.throughput,
        "distance": summary.latency_by_distance,
        "outages": summary.outages,
        "memory": lambda run: steady_state.member_table(run, "memory_mib"),
    },
    DETAILS: {
        "sustained": steady_state.sustained_tables,
        "api": tables.api,
        "benchmark": tables.etcd_benchmark,
        "rates": tables.rates,
        "latency": lambda run: tables.compared(run, "p99_ms"),
        "keys": tables.many_keys,
        "threads": tables.connection_threads,
        "limits": tables.limits,
        "distance": distance.report,
        "failover": tables.failover,
        "failover steps": tables.failover_steps,
        "cpu": lambda run: tables.compared(run, "servers_cpu_s"),
        "costs": tables.cpu_costs,
        "memory": tables.memory,
        "disk writes": lambda run: steady_state.member_table(run, "disk_bytes_per_write"),
        "disk reads": lambda run: steady_state.member_table(run, "read_mib"),
        "machine": tables.machine,
    },
}


def chart(results: Run) -> str:
    """Plots the median write throughput by client count. The opaque background keeps the chart legible on dark pages."""
    value_bytes = tables.HEADLINE.value_bytes
    workloads = sorted(key for key in results.cells if key.what == "writes" and key.value_bytes == value_bytes and key.connections == 1)

    def points(system: str) -> list[tuple[float, float]]:
        return [(key.clients, spread.median) for key in workloads if (spread := results.spread(key, system, "per_s"))]

    series = [
        ("this project, native API", points(tables.OURS)),
        ("this project, etcd API", points(tables.API)),
        (f"etcd {results.about['etcd']}", points(tables.ETCD)),
    ]
    title = f"Write throughput: three nodes on one machine, {common.bytes_in_words(value_bytes)} values"
    return plot.svg(title, ("clients sharing one connection", True), ("writes per second", False), series)


def large_states(output: str) -> str:
    """Omits the three-node throughput, a single sample of what the `rates` and `keys` tables measure over several rounds."""
    output = output.replace("| nodes | writes/s |", "| nodes | single-node writes/s |")
    return re.sub(r"(?m)^(\|[^|]+\|[^|]+\| 3 \|)[^|]+", r"\1 – ", output)


def generate(root: Path, figures: Run, page: str, text: str) -> str:
    """Returns the text of a page with the figures of a run."""
    parts = {name: (DATA, write(figures)) for name, write in PAGES[page].items()}
    if page == PERFORMANCE:
        parts["large states"] = (OUTPUTS["large states"], large_states(read(root / OUTPUTS["large states"]).strip()))
    if page == DETAILS:
        parts["whole store"] = (OUTPUTS["whole store"], read(root / OUTPUTS["whole store"]).strip())
        parts["watches"] = (OUTPUTS["watches"], read(root / OUTPUTS["watches"]).strip())
    for name in re.findall("<!-- figures: (.*?) -->", text):
        if name not in parts:
            raise Refused(f"{page} has the unknown part `{name}`, whose figures nothing would update")
    for name, (source, part) in parts.items():
        begin, end = f"<!-- figures: {name} -->", "<!-- end of figures -->"
        # A part ends at the next comment, so that a missing end cannot remove the text up to the end of the next part.
        found = list(re.finditer(f"{re.escape(begin)}(?:(?!<!--).)*{re.escape(end)}", text, re.DOTALL))
        if len(found) != 1:
            raise Refused(f"{page} must contain `{begin}` once, followed by `{end}`")
        if not part:
            raise Refused(f"{source} has no figures for the part `{name}` of {page}", "docs/dev/running-benchmarks.md has the command for a complete run")
        text = f"{text[:found[0].start()]}{begin}\n\n{part}\n\n{end}{text[found[0].end():]}"
    return text


def read(file: Path) -> str:
    try:
        return file.read_text(encoding="utf-8")
    except UnicodeError:
        raise Refused(f"{file} is not in UTF-8") from None


def replace(page: Path, text: str) -> None:
    """Replaces a page in one step, so that a full disk does not destroy its written text."""
    try:
        with tempfile.TemporaryDirectory(dir=page.parent) as drafts:
            draft = Path(drafts) / page.name
            draft.write_text(text, encoding="utf-8")
            draft.replace(page)
    except OSError as error:
        raise Refused(f"could not write {page}: {error.strerror}") from None


def run() -> None:
    parser = common.Parser(prog="scripts/bench-pages", description=ABOUT)
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a page or the chart is out of date")
    parser.add_argument("--root", type=Path, default=common.ROOT, metavar="DIR", help="directory of the project [that of this script]")
    args = parser.parse_args()
    update(args.root, args.check)


def update(root: Path, check: bool) -> None:
    try:
        figures = Run(json.loads((root / DATA).read_bytes()))
        old = {page: read(root / page) for page in PAGES}
        new = {page: generate(root, figures, page, text) for page, text in old.items()}
        old[CHART] = read(root / CHART) if (root / CHART).exists() else ""
        new[CHART] = chart(figures)
        outdated = [page for page in new if new[page] != old[page]]
        if check and outdated:
            raise Refused(f"the figures in {' and '.join(outdated)} are not those of docs/measured", "run scripts/bench-pages")
        for page in outdated:
            replace(root / page, new[page])
            print(f"updated {page}")
    except OSError as error:
        raise Refused(f"{error.filename}: {error.strerror}") from None
    except (ValueError, LookupError, TypeError) as error:
        raise Refused(f"{DATA} is not the data of a run of scripts/bench-vs-etcd.sh: {type(error).__name__}: {error}") from None


if __name__ == "__main__":
    common.main(run)
