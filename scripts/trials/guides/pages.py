"""Reads the commands and files in the guides."""

import re
import textwrap
from pathlib import Path

GUIDES = Path(__file__).resolve().parents[3] / "docs/guides"


class Section:
    """The part of a guide between one heading and the next."""

    def __init__(self, page: str, heading: str) -> None:
        self.text = (GUIDES / page).read_text().split(f"# {heading}\n")[1].split("\n## ")[0]

    def blocks(self, *languages: str) -> list[str]:
        found = re.findall(r"^ *```(\w+)\n(.*?)^ *```$", self.text, re.DOTALL | re.MULTILINE)
        return [textwrap.dedent(body) for language, body in found if language in languages]

    def scripts(self) -> list[str]:
        """The commands of each block, without their output."""
        return [commands_in(block) for block in self.blocks("console")]

    def inline(self, start: str) -> str:
        """The first code within a sentence that begins with these words."""
        spans: list[str] = re.findall(r"`([^`\n]+)`", self.text)
        return next(span for span in spans if span.startswith(start))


def commands_in(block: str) -> str:
    lines = block.replace("\\\n", "").splitlines()
    return "\n".join(line.removeprefix("$ ") for line in lines if line.startswith("$ "))
