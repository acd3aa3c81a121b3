#!/usr/bin/env python3
"""Records the main lesson of the slow motion as the animation of the README.

The script plays the lesson on real nodes. Then it moves the slider of the page through the recording, and takes a
picture at each position. It needs Pillow (scripts/python-tools.txt) and Chromium (scripts/install-systems).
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
from typing import Any

from PIL import Image

ROOT = Path(__file__).resolve().parent.parent
WINDOW = {"width": 1100, "height": 800, "deviceScaleFactor": 1, "mobile": False}
# The animation is twice as fast as the page.
STEP_US, FRAME_MS, LAST_FRAME_MS = 200_000, 100, 4000
BYTES_MAX = 1_000_000
WAIT_MAX_S = 240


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


def play_lesson(page: Page) -> range:
    """Returns the positions of the slider during the lesson."""
    button = "document.querySelector('[data-lesson=leader]')"
    present = "Number(document.querySelector('#player input').max)"
    page.wait_until(f"{button}?.disabled === false")
    time.sleep(2)
    start = page.value(present)
    time.sleep(3)
    page.value(f"{button}.click()")
    page.wait_until("document.getElementById('writes').innerText.includes('x=1')")
    page.wait_until("document.getElementById('cost').innerText.includes('now replaced')")
    page.wait_until("document.getElementById('lesson').innerText.startsWith('The lesson')")
    time.sleep(1)
    return range(start, page.value(present), STEP_US)


def pictures(page: Page, times: range) -> Iterator[Image.Image]:
    page.value("document.querySelector('.acts').style.display = 'none'")
    top = page.value("document.getElementById('cost').getBoundingClientRect().top") - 8
    bottom = page.value("document.getElementById('raft').getBoundingClientRect().bottom")
    for at in [*times, times.stop]:
        page.value(f"(slider => {{ slider.value = {at}; slider.oninput(); }})(document.querySelector('#player input'))")
        yield page.picture({"x": 0, "y": top, "width": WINDOW["width"], "height": bottom - top})


def save(frames: list[Image.Image], file: Path) -> None:
    # With one palette for all frames, a frame stores only the pixels that have changed.
    samples = frames[::10]
    sheet = Image.new("RGB", (samples[0].width, samples[0].height * len(samples)))
    for place, sample in enumerate(samples):
        sheet.paste(sample, (0, place * sample.height))
    palette = sheet.quantize(255)
    first, *others = (frame.quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames)
    first.save(file, save_all=True, append_images=others, duration=[FRAME_MS] * len(others) + [LAST_FRAME_MS], loop=0)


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
            save(list(pictures(page, play_lesson(page))), options.out)
    size = options.out.stat().st_size
    if size > BYTES_MAX:
        sys.exit(f"{options.out} has {size} bytes, which is too large for the README; split votes make it long, so record it again")
    print(f"{options.out}: {size} bytes")


if __name__ == "__main__":
    main()
