"""A lab host's watchdog: a FIFO at /dev/watchdog that kills the host if feeding starts and then stops.

    watchdog.py PID SECONDS LOG COMMAND...

PID is the host's first process, and COMMAND cuts the host's power. The watchdog runs outside the host.
"""

from __future__ import annotations

import os
import select
import subprocess
import sys
import time
from pathlib import Path
from typing import TextIO


def write_log(log: TextIO, text: str) -> None:
    print(time.strftime("%H:%M:%S"), text, file=log, flush=True)


def watch(pid: int, seconds: float, log: TextIO, power_off: list[str]) -> None:
    path = Path(f"/proc/{pid}/root/dev/watchdog")
    if not path.exists():
        os.mkfifo(path, 0o600)
    fifo = os.open(path, os.O_RDONLY | os.O_NONBLOCK)
    deadline: float | None = None  # None while nothing has armed it
    write_log(log, f"ready, {seconds} s")
    while Path(f"/proc/{pid}").exists():
        left = 1.0 if deadline is None else max(0.0, deadline - time.monotonic())
        if select.select([fifo], [], [], min(left, 1.0))[0]:
            data = os.read(fifo, 4096)
            if data:
                deadline = None if b"V" in data else time.monotonic() + seconds
            else:
                time.sleep(0.05)  # no process has it open
        # The host may have been powered off and on during the wait.
        if deadline is not None and time.monotonic() >= deadline and Path(f"/proc/{pid}/root").exists():
            write_log(log, f"silent for {seconds} s: power off")
            subprocess.run(power_off, check=True)
            return
    write_log(log, "the host is gone")


if __name__ == "__main__":
    with open(sys.argv[3], "a") as log:
        watch(int(sys.argv[1]), float(sys.argv[2]), log, sys.argv[4:])
