"""Processes of a host that do not run for a while: all of them, or one daemon.

Signals are sent from here: `peerlab freeze` stops half a host when a process ends meanwhile, and takes longer than the
shortest pauses that are wanted.
"""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

from tests.lab.harness.peerlab import PREFIX, Host, LabError

RING = "hashelld-member"  #: the name of the ring daemon's process, as much as the kernel keeps of it
SUPERVISOR = "hashelld"


def processes(host: Host) -> list[int]:
    """All of the host, by their numbers on the machine."""
    found = subprocess.run(
        ["ip", "netns", "pids", f"{PREFIX}{host.number}"], capture_output=True, text=True, check=True
    )
    return [int(word) for word in found.stdout.split()]


def ring_daemon(host: Host) -> int:
    return daemon(host, RING)


def daemon(host: Host, name: str) -> int:
    """The number of the process of that name. Raises LabError."""
    for pid in processes(host):
        with contextlib.suppress(OSError):
            if Path(f"/proc/{pid}/comm").read_text().strip() == name:
                return pid
    raise LabError(f"{host.name} has no {name}")


@contextlib.contextmanager
def paused(pids: Sequence[int]) -> Iterator[None]:
    """They do not run meanwhile."""
    _send(pids, signal.SIGSTOP)
    try:
        yield
    finally:
        _send(pids, signal.SIGCONT)


def _send(pids: Sequence[int], number: signal.Signals) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)
