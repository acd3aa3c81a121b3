#!/usr/bin/env python3
"""Records the main lesson of the slow motion as the animation of the README.

The script plays the lesson on real nodes. Then it steps through the events of the recording, takes
pictures between them, and holds each sentence as long as the page does.
It needs Pillow (scripts/python-tools.txt) and Chromium (scripts/install-systems).
"""

import argparse
import base64
import io
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from PIL import Image

ROOT = Path(__file__).resolve().parent.parent
WINDOW = {"width": 1100, "height": 800, "deviceScaleFactor": 1, "mobile": False}
FRAME_MS, LAST_FRAME_MS = 120, 4000
# After an event, the animation runs in real time while its messages travel, and then faster.
REAL_TIME_US, IDLE_SPEED = 1_000_000, 4
SLIDER = "document.querySelector('#player input')"
# Hides the controls, and the list of election steps, which repeats the headlines.
STYLE = "#player, section:not(#slow, #entries) { display: none } .slow-motion #entries { grid-row: 3 / 5 }"
BYTES_MAX = 1_000_000
SCENES_MAX = 25
WAIT_MAX_S = 240


class Scene(NamedTuple):
    """The time from one event to the next."""

    start_us: int
    end_us: int
    reading_ms: int


class Page:
    """A page in Chromium, which reads commands from descriptor 3 and answers on descriptor 4."""

    def __init__(self, browser: subprocess.Popen[bytes], url: str) -> None:
        self.browser = browser
        self.unread = b""
        self.number = 0
        self.session: dict[str, str] = {}
        target = self.command("Target.createTarget", url="about:blank")
        self.session = self.command("Target.attachToTarget", flatten=True, **target)
        self.command("Emulation.setDeviceMetricsOverride", **WINDOW)
        self.command("Page.navigate", url=url)

    def command(self, method: str, **params: Any) -> Any:
        assert self.browser.stdin and self.browser.stdout
        self.number += 1
        request = {"id": self.number, "method": method, "params": params, **self.session}
        self.browser.stdin.write(json.dumps(request).encode() + b"\0")
        while True:
            while b"\0" not in self.unread:
                self.unread += os.read(self.browser.stdout.fileno(), 1 << 20) or sys.exit("Chromium has exited")
            text, self.unread = self.unread.split(b"\0", 1)
            answer = json.loads(text)
            if answer.get("id") == self.number:
                return answer["result"]

    def value(self, expression: str) -> Any:
        return self.command("Runtime.evaluate", expression=expression, returnByValue=True)["result"].get("value")

    def wait_until(self, condition: str) -> None:
        deadline = time.monotonic() + WAIT_MAX_S
        while not self.value(condition):
            if time.monotonic() > deadline:
                sys.exit(f"this has not become true: {condition}")
            time.sleep(0.1)

    def picture(self, area: dict[str, float]) -> Image.Image:
        data = self.command("Page.captureScreenshot", clip={**area, "scale": 1})["data"]
        return Image.open(io.BytesIO(base64.b64decode(data))).convert("RGB")


@contextmanager
def running(command: list[str], directory: str) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(command, cwd=directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
        try:
            yield process
        finally:
            process.send_signal(signal.SIGINT)
            process.communicate()


@contextmanager
def opened(chromium: str, url: str, directory: str) -> Iterator[Page]:
    command = ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1', "sh", chromium]
    command += ["--headless", "--remote-debugging-pipe", "--hide-scrollbars", "--disable-lcd-text", f"--user-data-dir={directory}/browser"]
    # The sandbox does not work for root.
    command += ["--no-sandbox"] if os.getuid() == 0 else []
    with running(command, directory) as browser:
        yield Page(browser, url)


def seek(page: Page, at_us: int) -> None:
    page.value(f"{SLIDER}.value = {at_us}; {SLIDER}.oninput()")


def play_lesson(page: Page) -> int:
    """Returns the position of the slider shortly before the lesson."""
    button = "document.querySelector('[data-lesson=leader]')"
    page.wait_until(f"{button}?.ariaDisabled === 'false'")
    time.sleep(2)
    start_us = int(page.value(f"{SLIDER}.max"))
    time.sleep(3)
    page.value(f"{button}.click()")
    # The nodes finish the lesson while the playback is paused.
    seek(page, start_us)
    time.sleep(5)
    page.wait_until(f"{button}.ariaDisabled === 'false'")
    time.sleep(2)
    return start_us


def find_scenes(page: Page, start_us: int) -> Iterator[Scene]:
    """Steps from event to event until the lesson's caption disappears."""
    seek(page, start_us)
    before = ["", ""]
    for _ in range(SCENES_MAX):
        texts = page.value("['cost', 'lesson'].map(id => document.getElementById(id).textContent)")
        if before[1] and not texts[1]:
            return
        new_text = "".join(text for text in texts if text not in before)
        page.value("document.querySelector('[aria-label=\"next event\"]').click()")
        end_us = int(page.value(f"{SLIDER}.value"))
        yield Scene(start_us, end_us, page.value(f"readingMs({json.dumps(new_text)})"))
        start_us = end_us
        before = texts
    sys.exit("the lesson has too many events, as after a split vote; record it again")


def record(page: Page, start_us: int) -> tuple[list[Image.Image], list[int]]:
    """Returns the frames, and their durations in milliseconds."""
    page.value(f"document.querySelector('style').append({json.dumps(STYLE)})")
    scenes = list(find_scenes(page, start_us))
    top = page.value("document.getElementById('cost').getBoundingClientRect().top") - 8
    height = page.value("document.getElementById('slow').getBoundingClientRect().bottom") + 8 - top

    frames: list[Image.Image] = []
    durations: list[int] = []
    step_us = FRAME_MS * 1000
    for scene in scenes:
        idle_us = min(scene.start_us + REAL_TIME_US, scene.end_us)
        times = [*range(scene.start_us, idle_us, step_us), *range(idle_us, scene.end_us, step_us * IDLE_SPEED)]
        for at_us in times:
            seek(page, at_us)
            frames.append(page.picture({"x": 0, "y": top, "width": WINDOW["width"], "height": height}))
        motion = [FRAME_MS] * (len(times) - 1)
        durations += [max(scene.reading_ms - sum(motion), FRAME_MS), *motion]
    durations[-1] += LAST_FRAME_MS
    return frames, durations


def save(frames: list[Image.Image], durations: list[int], file: Path) -> None:
    # With one palette for all frames, a frame stores only the pixels that have changed.
    samples = frames[::10]
    sheet = Image.new("RGB", (samples[0].width, samples[0].height * len(samples)))
    for place, sample in enumerate(samples):
        sheet.paste(sample, (0, place * sample.height))
    palette = sheet.quantize(255)
    first, *others = (frame.quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames)
    first.save(file, save_all=True, append_images=others, duration=durations, loop=0)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, default=ROOT / "target/release", help="the directory of the programs")
    parser.add_argument("--chromium", default="chromium", help="the browser")
    parser.add_argument("--out", type=Path, default=ROOT / "docs/start/slow-motion.gif")
    options = parser.parse_args()
    chaos_ctl = str(options.bin.resolve() / "chaos-ctl")
    with tempfile.TemporaryDirectory() as directory, running([chaos_ctl, "up", "--slow"], directory) as cluster:
        assert cluster.stdout
        url = cluster.stdout.readline().decode().split()[-1]
        with opened(options.chromium, url, directory) as page:
            frames, durations = record(page, play_lesson(page))
    save(frames, durations, options.out)
    size = options.out.stat().st_size
    if size > BYTES_MAX:
        sys.exit(f"{options.out} has {size} bytes, which is too large for the README; record it again")
    print(f"{options.out}: {size} bytes, {sum(durations) / 1000:.0f} s")


if __name__ == "__main__":
    main()
