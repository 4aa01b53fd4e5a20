"""A process that keeps feeding an unstoppable (nowayout) watchdog while the cluster is not using it.

The feeder is a shell loop, so that it can outlive hashelld and package upgrades. It cannot interfere with self-fencing:
while hashelld has the watchdog device open, no other process can open it.
"""

from __future__ import annotations

import os
import signal
import subprocess
from contextlib import suppress
from pathlib import Path

_NAME = "hashell-watchdog-feeder"
_LOOP = "while printf .; do sleep 0.5 >/dev/null; done &"


def start_feeder(device: Path, descriptor: int) -> None:
    """Start a detached process that keeps feeding an open watchdog. Raises OSError or CalledProcessError."""
    subprocess.run(
        ["/bin/sh", "-c", _LOOP, _NAME, str(device)],
        stdin=subprocess.DEVNULL,
        stdout=descriptor,
        stderr=subprocess.DEVNULL,
        cwd="/",
        env={"PATH": os.defpath},
        start_new_session=True,
        check=True,
    )


def stop_feeder(device: Path) -> bool:
    """Kill this user's background process that feeds a watchdog, and return whether there was one.

    The caller must feed the watchdog from then on.
    """
    arguments, found = os.fsencode(f"\0{_NAME}\0{device}\0"), False
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            # The name comes first: reading the command line of a process that hangs in I/O can block.
            is_shell = process.stat().st_uid == os.geteuid() and (process / "comm").read_bytes() == b"sh\n"
            if is_shell and (process / "cmdline").read_bytes().endswith(arguments):
                os.kill(int(process.name), signal.SIGKILL)
                found = True
    return found
