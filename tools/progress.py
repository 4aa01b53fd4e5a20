"""A progress line for build steps. Uses only the standard library, because it runs before anything is installed."""

from __future__ import annotations

import shutil
import sys
import threading
import time


class Progress:
    """Shows the current step and elapsed time on a terminal, or a single line in a pipe."""

    def __init__(self, title: str) -> None:
        self._title, self._step, self._start = title, "", time.monotonic()
        self._finished = threading.Event()
        self._ticker = threading.Thread(target=self._tick, daemon=True)
        if sys.stdout.isatty():
            self._ticker.start()
        else:
            print(f"{title}, which may take some minutes", flush=True)

    def set_step(self, step: str) -> None:
        self._step = step

    def end(self) -> None:
        """Replace the progress line with the total duration."""
        self._finished.set()
        if self._ticker.is_alive():
            self._ticker.join()
            print(f"\r\x1b[K{self._title}: {time.monotonic() - self._start:.0f} s", flush=True)

    def _tick(self) -> None:
        while not self._finished.wait(0.2):
            line = f"{self._title}: {time.monotonic() - self._start:.0f} s, {self._step}"
            print("\r\x1b[K" + line[: shutil.get_terminal_size().columns - 1], end="", flush=True)
