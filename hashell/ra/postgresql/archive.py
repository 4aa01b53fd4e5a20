"""Lets a primary archive the WAL that its predecessor had not.

A standby marks all WAL that it receives as archived, so a failover would leave a gap that ends a restore. Every node
therefore keeps the WAL from the first segment that the primary has yet to archive, with a slot.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Iterator

from hashell.model.election import Position
from hashell.model.faults import Fault, FaultId
from hashell.model.values.ids import base_name
from hashell.ra.postgresql.postmaster import Postmaster
from hashell.ra.postgresql.programs import Programs

log = logging.getLogger(__name__)

_STATE = """SELECT json_build_array(archived_count,
  CASE WHEN last_failed_time > coalesce(last_archived_time, '-infinity') THEN last_failed_wal END,
  ARRAY(SELECT left(name, -6) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'
    ORDER BY name !~ 'history', substr(name, 9) LIMIT 100)) FROM pg_stat_archiver"""
# Prints the files that do not exist.
_MARK = """
cd "$0/pg_wal/archive_status"
old=$1 new=$2; shift 2
for name; do test -e ../$name || { echo $name; continue; }; mv $name.$old $name.$new || : >$name.$new; done
"""
_FILES_PER_STEP = 100


class Archive:
    """The archiving of one instance with archive_mode=on."""

    def __init__(self, programs: Programs, postmaster: Postmaster) -> None:
        self._programs, self._postmaster, self._resource = programs, postmaster, base_name(postmaster.resource)
        self.start: int | None = None  #: the offset from which the archive may lack WAL, as the last primary reported
        self.forget()

    def forget(self) -> None:
        """Discard the progress, which applies to one run of the server."""
        self._due: list[str] | None = None  # the inherited files that the archiver has yet to get
        self._refused: dict[str, int] = {}  # by inherited file, the archiver's count of successes at its failure
        self._retried: set[str] = set()

    @property
    def is_handed_over(self) -> bool:
        """Whether this primary's archiver has got all inherited files."""
        return self._due == [] and not self._refused

    def inherit_nothing(self) -> None:
        """Offer no old file, because the predecessor has archived them all, and the archive might refuse them."""
        self._due = []

    async def maintain(self, end: Position, slot: int | None, size: int) -> None:
        """Take a primary's next step, and update `start`. `size` is that of a segment. Raises StepError."""
        if self._due is None:
            start = self.start or slot
            self._due = list(list_inherited(end, start, size)) if start else []
        if self._due:
            await self._offer(self._due[:_FILES_PER_STEP])
            del self._due[:_FILES_PER_STEP]
        count, failed, ready = await self._programs.query(_STATE)
        # An archive may refuse a file that it has already, and the archiver would then never try a later one.
        if failed in ready and int(failed[:8], 16) < end.timeline:
            self._refused[failed] = count
            await self._mark("ready", "done", failed)
        elif failed in ready:  # the archive itself fails, so no refusal so far says anything about its file
            self._retried.clear()
        for name in [name for name, former in self._refused.items() if former != count]:
            del self._refused[name]
            if name in self._retried:
                self._report(f"it refuses {name} but accepts other files, so it may already have that")
            else:
                self._retried.add(name)
                self._due.append(name)
        segments = (name for name in (*ready, *self._due, *self._refused) if re.fullmatch("[0-9A-F]{24}", name))
        self.start = min([end.offset // size * size, *(read_offset(name, size) for name in segments)])

    async def _offer(self, names: list[str]) -> None:
        if missing := (await self._mark("done", "ready", *names)).split():
            self._report(f"this node no longer has {missing[0]} to {missing[-1]}")

    def _report(self, cause: str) -> None:
        fault = Fault(FaultId.ARCHIVE_GAP, self._resource)
        log.warning("%s: the WAL archive may have a gap: %s", self._resource, cause, extra=fault.extra)

    async def _mark(self, old: str, new: str, *names: str) -> str:
        missing = await self._programs.run_script(_MARK, old, new, *names)
        self._postmaster.reload()  # the archiver would sleep for up to a minute
        return missing


def list_inherited(end: Position, start: int, size: int) -> Iterator[str]:
    """Yield the files of earlier timelines that a restore needs to get from the offset `start` to that of `end`."""
    first, begin, per_block = start // size, 0, (1 << 32) // size
    for timeline, fork in end.forks:
        if timeline > 1 and begin >= first:
            yield f"{timeline:08X}.history"
        # The next timeline has its own copy of the segment with the fork.
        for number in range(max(first, begin), fork // size):
            yield f"{timeline:08X}{number // per_block:08X}{number % per_block:08X}"
        begin = fork // size


def read_offset(segment: str, size: int) -> int:
    """Return the offset at which the segment with this file name begins."""
    return (int(segment[-16:-8], 16) << 32) + int(segment[-8:], 16) * size
