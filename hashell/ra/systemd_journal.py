"""Reading a systemd unit's journal entries around a failure."""

from __future__ import annotations

import json
import os
from dataclasses import dataclass
from pathlib import Path

from hashell.ra.subprocess_runner import RunningProcess

#: Recovery waits for the journal, so both limits are short. Seconds.
_SYNC_TIMEOUT, _READ_TIMEOUT = 0.5, 1.5
_ENTRIES = 100
_OUTPUT_LIMIT = 1 << 20
_FIELDS = "MESSAGE,PRIORITY,_PID,COMMAND,EXIT_STATUS,JOB_TYPE,UNIT_RESULT"
_ERROR_PRIORITIES = ("0", "1", "2", "3")


@dataclass(frozen=True)
class UnitJournal:
    """A systemd unit's journal messages, with details of the unit's first failed command.

    `setting` is the unit file setting that defines the command, such as `ExecStart`. `status` is the command's exit
    status.
    """

    output: str = ""
    setting: str = ""  #: such as ExecStartPre
    status: int = 0  #: the exit status or signal number of that command


async def read_journal(journalctl: str, unit: str, since: float) -> UnitJournal:
    """Read a unit's entries from `since` (epoch seconds) on. The result is empty if the journal is unavailable."""
    query = ["--quiet", "--all", "--output=json", f"--output-fields={_FIELDS}", f"--lines={_ENTRIES}", "--reverse"]
    # Unlike --unit, this also finds the errors that systemd logs between fork and exec.
    matches = [f"_SYSTEMD_UNIT={unit}", "+", f"UNIT={unit}", "_UID=0"]
    try:
        await _run([journalctl, "--sync"], _SYNC_TIMEOUT)  # the last lines may still be queued
        newest_first = await _run([journalctl, *query, f"--since=@{since:.3f}", *matches], _READ_TIMEOUT)
    except (OSError, ValueError):
        return UnitJournal()
    return _summarize([_parse_entry(line) for line in reversed(newest_first.split("\n"))])


async def _run(argv: list[str], timeout: float) -> str:
    process = RunningProcess.start(argv, env={"PATH": os.defpath}, cwd=Path("/"), limit=_OUTPUT_LIMIT)
    return (await process.wait(timeout)).stdout


def _parse_entry(line: str) -> dict[str, str]:
    """Parse one line of journalctl's JSON output into its fields; a truncated line yields none.

    Unprintable values arrive as arrays of bytes, and are decoded.
    """
    try:
        return {
            name: value if isinstance(value, str) else bytes(value or ()).decode(errors="replace")
            for name, value in json.loads(line).items()
        }
    except (ValueError, TypeError, AttributeError):
        return {}


def _summarize(entries: list[dict[str, str]]) -> UnitJournal:
    lines, setting, status = [], "", 0
    for entry in entries:
        message, code = entry.get("MESSAGE", ""), entry.get("EXIT_STATUS", "")
        if entry.get("_PID") != "1":
            lines.append(f"ERROR: {message}" if entry.get("PRIORITY") in _ERROR_PRIORITIES else message)
        elif code.isdecimal():
            if not status and int(code):
                setting, status = entry.get("COMMAND", ""), int(code)
        elif "JOB_TYPE" not in entry and "UNIT_RESULT" not in entry:  # those only repeat the exit reason
            lines.append(f"INFO: {message}" if entry.get("PRIORITY", "") > "4" else message)
    return UnitJournal("\n".join(filter(None, lines)), setting, status)
