"""Writing the newest CIB to disk in the background, with retries."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import threading
import time
from collections.abc import Callable, Iterable

from lxml import etree

from hashell.model.cib.document import copy_tree, copy_without_status
from hashell.model.cib.version import CibVersion
from hashell.model.diagnostics import Diagnostic, Severity
from hashell.stack.cib.snapshot import Snapshot
from hashell.stack.cib.storage import CibNotWritten, CibStorage
from hashell.stack.cib.ticket_records import TicketRecords
from hashell.stack.internal_errors import report_task_failure
from hashell.stack.process_setup import log_level

#: Seconds until a write that failed is tried again.
RETRY_SECONDS = 5.0
#: Seconds after which an unfinished write is reported as stalled.
STALL_SECONDS = 10
#: Seconds after which an unwritten CIB is saved in the snapshot. Peers rely on this node's memory after 2 s.
SNAPSHOT_SECONDS = 0.5
_SEVERITY = {Severity.ERROR: "error", Severity.WARNING: "warning", Severity.NOTE: "notice"}
_LISTING_SECONDS = 0.5

log = logging.getLogger("cib")


class DiskWriter:
    """Writes the newest submitted CIB in a thread, one write at a time.

    A failed write, for example to a full disk, is retried every `retry` seconds without waiting for another change.
    `on_result(serial, error)` is called after each attempt. While the disk is behind, `snapshot` holds the newest CIB.
    `on_snapshot(term)` gets the term of that CIB, or None once the snapshot is gone.
    """

    def __init__(
        self,
        storage: CibStorage,
        retry: float = RETRY_SECONDS,
        on_result: Callable[[int, str], None] = lambda serial, error: None,
        snapshot: Snapshot | None = None,
        on_snapshot: Callable[[int | None], None] = lambda term: None,
    ) -> None:
        self._on_snapshot = on_snapshot
        self._snapshot = snapshot
        self._snapshot_timer: asyncio.TimerHandle | None = None
        self._unwritten: etree._Element | None = None
        self._on_result = on_result
        self._serial = 0
        self._is_provisional = False
        self._revocations: TicketRecords | None = None
        self._discarded: list[etree._Element] = []
        self._storage = storage
        self._retry = retry
        self._waiting: etree._Element | None = None
        self._task: asyncio.Task[None] | None = None
        self._wake = asyncio.Event()
        self._finishing = self._failing = False
        self._writing_since: float | None = None
        self._backups: list[str] = []
        self._listed = threading.Event()  # clear while a thread is listing the backups
        self._listed.set()

    def list_discarded(self) -> list[str]:
        """Return the backup files of discarded configurations, or the last known ones if the disk does not respond.

        A stalled write can lock the directory. A request for the status must not block the CIB manager then.
        """
        if self._listed.is_set() and not self.measure_stall():
            self._listed.clear()
            asyncio.get_running_loop().run_in_executor(None, self._list_backups)
            self._listed.wait(_LISTING_SECONDS)
        return self._backups

    def _list_backups(self) -> None:
        try:
            self._backups = self._storage.list_discarded()
        finally:
            self._listed.set()

    def measure_stall(self) -> int:
        """Return the age in seconds of the write in progress if it has reached STALL_SECONDS, otherwise 0."""
        seconds = 0 if self._writing_since is None else int(time.monotonic() - self._writing_since)
        return seconds if seconds >= STALL_SECONDS else 0

    def keep_discarded(self, document: etree._Element) -> None:
        """Queue a backup of a configuration that a peer's CIB replaced, to be saved before the next write."""
        self._discarded.append(copy_tree(document))

    def write(
        self,
        document: etree._Element,
        serial: int = 0,
        *,
        is_provisional: bool = False,
        revocations: TicketRecords | None = None,
    ) -> None:
        self._waiting = self._unwritten = document
        self._serial = serial
        self._is_provisional, self._revocations = is_provisional, revocations
        self._wake.set()
        if self._snapshot_timer is None:
            self._snapshot_timer = asyncio.get_running_loop().call_later(SNAPSHOT_SECONDS, self._update_snapshot)
        if self._task is None or self._task.done():
            self._task = asyncio.get_running_loop().create_task(self._work())
            self._task.add_done_callback(report_task_failure)

    def _update_snapshot(self) -> None:
        """Save the newest CIB in the snapshot, or delete the snapshot if that CIB is on disk."""
        if self._snapshot_timer is not None:
            self._snapshot_timer.cancel()
            self._snapshot_timer = None
        if self._snapshot is None:
            return
        if self._unwritten is None:
            self._snapshot.delete()
        else:
            self._snapshot.save(self._unwritten, is_provisional=self._is_provisional)
            self._on_snapshot(CibVersion.of(self._unwritten).admin_epoch if self._snapshot.exists else None)

    async def _work(self) -> None:
        while self._waiting is not None:
            document, self._waiting = copy_without_status(self._waiting), None
            self._wake.clear()
            serial, discarded = self._serial, tuple(self._discarded)
            self._writing_since = time.monotonic()
            notes = await asyncio.to_thread(
                self._storage.store,
                document,
                time.ctime(),
                discarded,
                is_provisional=self._is_provisional,
                revocations=self._revocations,
            )
            self._writing_since = None
            error = next((note.reason or "write failed" for note in notes if isinstance(note, CibNotWritten)), "")
            if not error:
                del self._discarded[: len(discarded)]
                self._unwritten = self._waiting
                if self._unwritten is None or (self._snapshot and self._snapshot.exists):
                    self._update_snapshot()  # It must never be older than the disk.
            self._on_result(serial, error)
            if self._unwritten is None:  # only now, or the node would lack its term for a moment
                self._on_snapshot(None)
            if self._log_result(notes, CibVersion.of(document)) or self._finishing:
                continue
            if self._waiting is None:
                self._waiting = document
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(self._retry):
                    await self._wake.wait()

    def _log_result(self, notes: list[Diagnostic], version: CibVersion) -> bool:
        """Log the outcome of writing the CIB to disk, and return whether the write succeeded.

        A persistent failure is logged only once.
        """
        failed = any(isinstance(note, CibNotWritten) for note in notes)
        if not (failed and self._failing):
            report(notes)
        if self._failing and not failed:
            log.log(log_level("notice"), "wrote version %s of the CIB to disk after earlier failures", version)
        self._failing = failed
        return not failed

    async def close(self) -> None:
        """Wait for pending writes, giving a failing one a last attempt."""
        self._finishing = True
        self._wake.set()
        if self._task is not None:
            await self._task


def report(notes: Iterable[Diagnostic]) -> None:
    """Log messages about the CIB's files on disk, each followed by its suggested fix if it has one."""
    for note in notes:
        remedy = note.remedy()
        log.log(log_level(_SEVERITY[note.severity]), note.text() + (f"; {remedy}" if remedy else ""))
