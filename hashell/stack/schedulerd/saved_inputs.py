"""Saved scheduler inputs: `pe-input-N.bz2`, `pe-warn-N.bz2` and `pe-error-N.bz2`.

Each series wraps at its maximum, and `SERIES.last` holds the next number. Identical consecutive inputs are saved once
(docs/protocols/ipc.md 3.7).
"""

from __future__ import annotations

import bz2
import contextlib
import logging
import threading
import time
from collections import deque
from pathlib import Path
from typing import NamedTuple

from lxml import etree

from hashell.model.cib.digest import digest_v1
from hashell.model.faults import Fault, FaultId
from hashell.model.text.xml_format import parse, pretty
from hashell.model.values.scalars import integer
from hashell.stack.fault_reports import report_fault
from hashell.system.atomicfile import make_files_private, write_atomically

log = logging.getLogger(__name__)

_NOT_SAVED = Fault(FaultId.SCHEDULER_INPUT)

#: Files kept by default: -1 all, 0 none.
DEFAULTS = {"pe-error": -1, "pe-warn": 5000, "pe-input": 4000}
# An input contains the whole CIB with its passwords, which an ACL may hide from the cluster's group now or later.
_MODE, _COUNTER_MODE = 0o600, 0o640
# Further inputs are dropped while this much XML is waiting for the disk.
_QUEUE_BYTES = 16 << 20
_STALL_SECONDS = 10.0


class _Input(NamedTuple):
    """A scheduler input that is waiting for the disk."""

    path: Path
    series: str
    next_number: int
    xml: bytes


class InputStore:
    """Saves scheduler inputs in a directory. Only its own thread touches the disk, which may hang."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._last_digest = ""
        self._last_name = ""
        self._numbers: dict[str, int] = {}  # the next number of each series; empty until the counters have been read
        self._queue: deque[_Input] = deque()
        self._busy_since: float | None = time.monotonic()  # when the disk access in progress began
        self._is_closed = False
        self._change = threading.Condition()
        threading.Thread(target=self._write_all, name="inputs", daemon=True).start()

    def save(self, cib: etree._Element, series: str, limit: int, made: int) -> str:
        """Queue a scheduler input (a CIB) for saving. Return its future path, or '' if it will not be saved.

        `series` is the file name prefix, such as "pe-input". The file numbers wrap around after `limit` files, and a
        limit of 0 disables saving. The timestamp `made` is stored as the `execution-date`. An input that differs from
        the previous one only in that date gets the same path.
        """
        if limit == 0:
            return ""
        cib.attrib.pop("execution-date", "")
        digest = digest_v1(cib) + series
        cib.set("execution-date", str(made))
        with self._change:
            if digest == self._last_digest:
                return self._last_name
            if not self._numbers or sum(len(each.xml) for each in self._queue) >= _QUEUE_BYTES:
                _report_failure(f"the disk with {self.folder} is too slow")
                return ""
            number = _wrap(self._numbers[series], limit)
            self._numbers[series] = _wrap(number + 1, limit)
            path = self.folder / f"{series}-{number}.bz2"
            self._queue.append(_Input(path, series, self._numbers[series], etree.tostring(cib, with_tail=False)))
            self._last_digest, self._last_name = digest, str(path)
            self._change.notify_all()
        return str(path)

    def report_stall(self) -> None:
        """Report a fault if the disk access in progress has stalled."""
        with self._change:
            if self._busy_since is not None and time.monotonic() - self._busy_since >= _STALL_SECONDS:
                report_fault(_NOT_SAVED, f"the disk with {self.folder} does not respond")

    def flush(self, timeout: float) -> None:
        """Wait for up to `timeout` seconds until the counters have been read and all inputs have been written."""
        with self._change:
            self._change.wait_for(lambda: self._busy_since is None and not self._queue, timeout)

    def close(self) -> None:
        """Let the thread end once it has written the queued inputs."""
        with self._change:
            self._is_closed = True
            self._change.notify_all()

    # -- in the writer's thread ---------------------------------------------------------------------------

    def _write_all(self) -> None:
        self._numbers = {series: self._read_counter(series) for series in DEFAULTS}
        with contextlib.suppress(OSError):  # Pacemaker and older releases let the group read their inputs
            make_files_private(self.folder, "pe-*-*.bz2", "pe-*-*.raw")
        while entry := self._wait_for_input():
            try:
                self._write(entry)
            except Exception as error:  # the next write may succeed
                _report_failure(str(error))
                self._last_digest = ""
            else:
                report_fault(_NOT_SAVED.end())

    def _wait_for_input(self) -> _Input | None:
        """Return the next input to write, or None when the store is closed."""
        with self._change:
            self._busy_since = None
            self._change.notify_all()
            self._change.wait_for(lambda: self._queue or self._is_closed)
            if not self._queue:
                return None
            self._busy_since = time.monotonic()
            return self._queue.popleft()

    def _read_counter(self, series: str) -> int:
        try:
            return integer((self.folder / f"{series}.last").read_text(errors="replace"))
        except OSError:
            return 0

    def _write(self, entry: _Input) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        write_atomically(self.folder / f"{entry.series}.last", str(entry.next_number), mode=_COUNTER_MODE)
        write_atomically(entry.path, bz2.compress(pretty(parse(entry.xml)).encode()), mode=_MODE)


def _wrap(number: int, limit: int) -> int:
    return 0 if number < 0 or 0 < limit <= number else number


def _report_failure(reason: str) -> None:
    log.warning("scheduler input not saved: %s", reason, extra=_NOT_SAVED.extra)
