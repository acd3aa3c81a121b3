#!/usr/bin/env python3
"""Writes the generated parts of docs/reference: the help of the programs, the built-in scenarios, and the keys of the schemas."""

import argparse
import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

DOCS = Path(__file__).resolve().parent.parent / "docs"
PART = re.compile(r"(<!-- generated: (\S+) -->\n)(?:(?!<!--).)*(<!-- end of generated text -->)", re.DOTALL)
# The line with the name of an option, and its description.
OPTION = re.compile(r"(?m)^( {2,6}-.*\n)( {10}.*(?:\n+ {10}.*)*)")
PARTS = ["chaos-ctl", "cluster", "raft-client", "raft-server", "scenario", "scenarios", "system"]

Schema = dict[str, Any]


def output(program: Path, words: list[str]) -> str:
    """Runs a program under the name words[0]. The environment is empty, because the help shows the values of variables."""
    return subprocess.run(words, executable=program, env={}, capture_output=True, text=True, check=True).stdout


def without_repetitions(text: str, command: str, described: dict[str, str]) -> str:
    """Replaces the long description of an option by the first command that has it. `described` collects these commands."""

    def shortened(option: re.Match[str]) -> str:
        first = described.setdefault(option[0], command)
        return option[0] if first == command or "\n" not in option[2] else f"{option[1]}          See `{first}`"

    return OPTION.sub(shortened, text)


def commands(program: Path, words: list[str], described: dict[str, str], inherited: tuple[str, ...] = ()) -> Iterator[str]:
    """The help of a command and of its subcommands, without the groups of options that a command above has shown."""
    text = re.sub(r"(?m) +$", "", output(program, [*words, "--help"]))
    groups = [group.strip("\n") for group in re.split(r"(?m)^(?=\S.*:$)", text)]
    own = "\n\n".join(group for group in groups if group not in inherited)
    own = re.sub(r"\n+  -h, --help\s+Print help.*", "", own).replace("\n\nOptions:\n\n", "\n\n").removesuffix("\n\nOptions:")
    command = " ".join(words)
    yield f"## {command}\n\n```text\n{without_repetitions(own, command, described)}\n```"
    if re.search(r"(?m)^(Usage:| ) .*[<\[]COMMAND[>\]]$", text):
        shared = (*inherited, *(group for group in groups if group.startswith("Cluster options:")))
        for name in re.findall(r"(?m)^  ([a-z][a-z-]*)  +[A-Z]", re.split(r"(?m)^(?:Arguments|Options):", text)[0]):
            if name != "help":
                yield from commands(program, [*words, name], described, shared)


def table(titles: list[str], rows: list[list[str]]) -> str:
    lines = [f"| {' | '.join(cell.replace('|', '&#124;') for cell in row)} |" for row in [titles, *rows]]
    return "\n".join([lines[0], "|---" * len(titles) + "|", *lines[1:]])


def keys(root: Schema, schema: Schema, path: str, seen: dict[str, str]) -> Iterator[list[str]]:
    """A row for each key below this schema. The keys of a type appear only at its first use, which `seen` records."""
    if name := schema.get("$ref", "").rpartition("/")[2]:
        if name not in seen:
            seen[name] = path
            yield from keys(root, root["$defs"][name], path, seen)
        return
    for choice in [*schema.get("anyOf", []), *schema.get("oneOf", [])]:
        yield from keys(root, choice, path, seen)
    for field, suffix in [("items", "[]"), ("additionalProperties", ".NAME")]:
        if isinstance(schema.get(field), dict):
            yield from keys(root, schema[field], path + suffix, seen)
    for key, value in schema.get("properties", {}).items():
        yield from rows(root, value, f"{path}.{key}", seen)


def rows(root: Schema, schema: Schema, path: str, seen: dict[str, str]) -> Iterator[list[str]]:
    """The row of a key, and the rows below it. A description can end with `Default: VALUE.`"""
    name = next(iter(re.findall(r'"#/\$defs/(\w+)"', json.dumps(schema))), "")
    kind = root["$defs"].get(name, {})
    meaning, _, default = schema.get("description", "").partition(" Default: ")
    values = kind.get("enum") or [choice["const"] for choice in kind.get("oneOf", []) if "const" in choice]
    if name in seen and "properties" in kind:
        meaning += f" Takes the same keys as `{seen[name]}`."
    elif name == "Target" and not meaning:
        meaning = "The fault's [target nodes](#scenario-files)."
    meaning = meaning or kind.get("description", "")
    if values and '"properties"' not in json.dumps(schema):
        meaning += f" Values: {', '.join(f'`{value}`' for value in values)}."
    if meaning:
        yield [f"`{path}`", " ".join(meaning.split()), default.removesuffix(".")]
    yield from keys(root, schema, path, seen)


def settings(name: str) -> Iterator[str]:
    """A table of the simple keys of a file, and a table for each of its sections."""
    root = json.loads((DOCS / f"{name}.schema.json").read_bytes())
    seen: dict[str, str] = {}
    sections = {key: list(rows(root, value, key, seen)) for key, value in root["properties"].items()}
    simple = [found[0] for found in sections.values() if len(found) == 1]
    for title, found in [("", simple), *((f"### {key}\n\n", found) for key, found in sections.items() if len(found) > 1)]:
        width = 3 if any(row[2] for row in found) else 2
        yield title + table(["key", "description", "default"][:width], [row[:width] for row in found])


def generate(programs: Path, name: str) -> list[str]:
    if name == "scenarios":
        listed = re.findall(r"(?m)^([a-z-]+)  +(.*)", output(programs / "chaos-ctl", ["chaos-ctl", "list"]))
        return [table(["scenario", "what it shows"], [[f"`{scenario}`", shows] for scenario, shows in listed])]
    if name in ("cluster", "scenario", "system"):
        return list(settings(name))
    return [part for alias in [name, *["etcd"] * (name == "raft-server")] for part in commands(programs / name, [alias], {})]


def write(page: Path, text: str) -> None:
    """Replaces a page in one step, so that a full disk does not destroy its written text."""
    draft = page.with_suffix(".new")
    try:
        draft.write_text(text, encoding="utf-8")
        draft.replace(page)
    finally:
        draft.unlink(missing_ok=True)


def main() -> str | None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, help="the directory with raft-server, raft-client and chaos-ctl")
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a page is outdated")
    args = parser.parse_args()
    missing = set(PARTS)
    for page in sorted((DOCS / "reference").glob("*.md")):
        try:
            old = page.read_text(encoding="utf-8")
            for _, name, _ in PART.findall(old):
                if name not in missing:
                    return f"error: {page}: the part `{name}` is unknown or repeated"
                missing.remove(name)
            new = PART.sub(lambda part: "\n".join([part[1], "\n\n".join(generate(args.programs, part[2])), "", part[3]]), old)
            if new != old and args.check:
                return f"error: {page} is outdated: run this script without --check"
            if new != old:
                write(page, new)
        except (OSError, ValueError, LookupError, subprocess.CalledProcessError) as error:
            return f"error: could not generate {page}: {type(error).__name__}: {error}"
    return f"error: no page has both markers of the part `{min(missing)}`" if missing else None


if __name__ == "__main__":
    sys.exit(main())
