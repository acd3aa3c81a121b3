"""Writes the figures of the published run into the pages: scripts/bench-pages."""

import json
import re
from collections.abc import Callable
from pathlib import Path

import common
import tables
from common import Refused
from tables import Run

DATA = "docs/measured/etcd.json"

# The saved output of other scripts, which the page on performance shows unchanged.
OUTPUTS = {
    "distance": "docs/measured/distance.txt",
    "large states": "docs/measured/large-states.txt",
    "watches": "docs/measured/watches.txt",
}

PERFORMANCE = "docs/reference/performance.md"

ABOUT = f"""\
Writes the figures of docs/measured into README.md and {PERFORMANCE}. It replaces the text between the lines
`<!-- figures: NAME -->` and `<!-- end of figures -->`. `scripts/bench-vs-etcd.sh` measures new figures.
"""

Parts = dict[str, Callable[[Run], str]]

# The generated parts of each page, by their names.
PAGES: dict[str, Parts] = {
    "README.md": {"headline": tables.headline},
    PERFORMANCE: {
        "setup": tables.setup,
        "rates": tables.rates,
        "api": tables.api,
        "benchmark": tables.etcd_benchmark,
        "latency": lambda run: tables.compared(run, "p99_ms"),
        "cpu": lambda run: tables.compared(run, "servers_cpu_s"),
        "memory": tables.memory,
        "failover": tables.failover,
        "failover steps": tables.failover_steps,
        "keys": tables.many_keys,
        "costs": tables.cpu_costs,
        "limits": tables.limits,
        "machine": tables.machine,
    },
}


def generate(root: Path, figures: Run, page: str, text: str) -> str:
    """Returns the text of a page with the figures of a run."""
    parts = {name: (DATA, write(figures)) for name, write in PAGES[page].items()}
    if page == PERFORMANCE:
        parts |= {name: (file, read(root / file).strip()) for name, file in OUTPUTS.items()}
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
    draft = page.with_suffix(".new")
    try:
        draft.write_text(text, encoding="utf-8")
        draft.replace(page)
    except OSError as error:
        draft.unlink(missing_ok=True)
        raise Refused(f"could not write {page}: {error.strerror}") from None


def run() -> None:
    parser = common.Parser(prog="scripts/bench-pages", description=ABOUT)
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a page has other figures")
    parser.add_argument("--root", type=Path, default=common.ROOT, metavar="DIR", help="directory of the project [that of this script]")
    args = parser.parse_args()
    update(args.root, args.check)


def update(root: Path, check: bool) -> None:
    try:
        figures = Run(json.loads((root / DATA).read_bytes()))
        old = {page: read(root / page) for page in PAGES}
        new = {page: generate(root, figures, page, text) for page, text in old.items()}
        outdated = [page for page in PAGES if new[page] != old[page]]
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
