"""Tracking of running agents, so that a restarted daemon can kill those orphaned by its predecessor.

An orphaned start could finish after a probe has reported the resource stopped, leaving it active on two nodes. Services
left running by an agent that has exited are not tracked and keep running.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import signal
from pathlib import Path

_EXIT_TIMEOUT = 5.0
_POLL = 0.01

log = logging.getLogger(__name__)


class AgentRecord:
    """The running agents of one daemon, recorded as one file per process group in `folder`.

    The directory must be cleared at boot. A reused PID is recognized by its start time.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def record_start(self, pid: int) -> None:
        """Record a newly started agent process, so that a restarted daemon can kill its process group."""
        try:
            self._folder.mkdir(parents=True, exist_ok=True)
            (self._folder / str(pid)).write_text(read_start_time(pid))
        except OSError as error:
            log.warning(
                "cannot record an agent's process id in %s, so the agent would be left running after a "
                "daemon crash: %s",
                self._folder,
                error.strerror,
            )

    def ended(self, pid: int) -> None:
        """Delete the PID file of an agent that has exited, so that a restarted daemon does not try to kill it."""
        with contextlib.suppress(OSError):
            (self._folder / str(pid)).unlink()

    async def kill_orphans(self) -> int:
        """Kill the agents left by a previous daemon, wait for them to exit, and return their number."""
        try:
            pids = sorted(int(entry.name) for entry in self._folder.iterdir() if entry.name.isdecimal())
        except OSError:
            return 0
        found = [pid for pid in pids if self._runs(pid)]
        for pid in found:
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.killpg(pid, signal.SIGKILL)
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(_EXIT_TIMEOUT):
                while any(self._runs(pid) for pid in found):
                    await asyncio.sleep(_POLL)
        for pid in pids:
            self.ended(pid)
        if found:
            log.warning("killed %d agent processes that an earlier run of this daemon had left running", len(found))
        return len(found)

    def _runs(self, pid: int) -> bool:
        try:
            noted = (self._folder / str(pid)).read_text(errors="replace")
        except OSError:
            return False
        return bool(noted) and noted == read_start_time(pid)


def read_start_time(pid: int) -> str:
    """Return a process's start time in ticks since boot, or '' if it has exited or is a zombie."""
    try:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    except OSError:
        return ""
    return "" if fields[0] in ("Z", "X") else fields[19]
