#!/usr/bin/env python3
"""Checks the links of the manual, and each mention of a page in the other files. The index must list every page."""

import argparse
import re
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
INDEX = ROOT / "docs/README.md"
FOLDERS = ["configs", "crates", "deploy", "docs", "proto", "scripts"]


def read(file: Path) -> str:
    return file.read_bytes().decode(errors="replace")


def prose(page: Path) -> str:
    return re.sub(r"(?ms)^ *```.*?^ *```", "", read(page))


def anchors(page: Path) -> set[str]:
    """The anchors that GitHub gives to the headings of a page."""
    return {re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-") for title in re.findall(r"(?m)^#+ (.*)", prose(page))}


def links(file: Path) -> Iterator[tuple[Path, str]]:
    """The file and the anchor of each link that stays inside the project."""
    if file.suffix == ".md":
        for path, anchor in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)", prose(file)):
            yield (file.parent / path).resolve() if path else file, anchor
    for path, anchor in re.findall(r"(?<![\w/])(?:\.\./)*(docs/[\w/-]+\.md)#?([\w-]*)", read(file)):
        yield ROOT / path, anchor


def problems() -> Iterator[str]:
    for file in [*ROOT.glob("*.md"), *(file for folder in FOLDERS for file in (ROOT / folder).rglob("*"))]:
        if file.is_file() and not {".raft", "__pycache__"} & set(file.relative_to(ROOT).parts):
            if file.suffix == ".md" and (other := re.search(r"(?m)^ *```|^\[.*\]: (?!https?:)|href=|\]\(\)", prose(file))):
                yield f"{file}: `{other[0]}` is an open code block, or a link that is not of the form [text](target)"
            for target, anchor in links(file):
                if not target.exists() or not target.is_relative_to(ROOT):
                    yield f"{file}: {target} does not exist in the project"
                elif anchor and (target.is_dir() or anchor not in anchors(target)):
                    yield f"{file}: {target} has no heading #{anchor}"
    for page in {*INDEX.parent.rglob("*.md")} - {INDEX, *(target for target, _ in links(INDEX))}:
        yield f"{INDEX}: the page {page} is missing"


if __name__ == "__main__":
    argparse.ArgumentParser(description=__doc__).parse_args()
    sys.exit("\n".join(sorted(set(problems()))) or None)
