"""Runs the commands of docs/guides/helm.md, so that the steps test the text that an operator follows."""

import re
import shlex

from .release import CHART, PROJECT, Release, require, run

PAGE = PROJECT / "docs/guides/helm.md"


def blocks(heading: str) -> list[list[str]]:
    """The commands in each block of a section."""
    _, found, rest = PAGE.read_text().partition(f"\n## {heading}\n")
    require(found, f"{PAGE} has no section `{heading}`")
    section = rest.partition("\n## ")[0]
    return [block.splitlines() for block in re.findall(r"```sh\n(.*?)```", section, re.DOTALL)]


def follow(release: Release, *commands: str) -> None:
    """Runs commands for this release instead of the release `raft`."""
    for command in commands:
        program, *words = shlex.split(command)
        arguments = [argument for word in words for argument in adapt(release, word)]
        require(program in ("helm", "kubectl"), f"the script cannot run `{command}`")
        run(*(release.helm_command(*arguments) if program == "helm" else release.kubectl_command(*arguments)))


def follow_twice(release: Release, *commands: str) -> None:
    """Repeats each command at once, like an operator who doubts its result."""
    for command in commands:
        follow(release, command, command)


def adapt(release: Release, word: str) -> list[str]:
    if word == "deploy":
        return [str(CHART)]
    if word == "my.yaml":
        return [release.write_values()]
    return [re.sub(r"\b(data-)?raft(-\d)?$", rf"\g<1>{release.name}\g<2>", word)]
