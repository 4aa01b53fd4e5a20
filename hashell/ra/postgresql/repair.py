"""Rewinds or copies the data of a stopped instance in the background.

Each phase is stored before it changes the data, so that no server starts from what an interruption has left.
"""

from __future__ import annotations

import asyncio
import re
import time
from collections import Counter
from collections.abc import Coroutine, Mapping
from contextlib import suppress
from typing import Any

from hashell.model.election import FAILED_REPAIR, Standing
from hashell.ra.postgresql.files import Memory
from hashell.ra.postgresql.interfaces import StepError
from hashell.ra.postgresql.postmaster import COPY_LABEL
from hashell.ra.postgresql.programs import Programs
from hashell.ra.subprocess_runner import RunningProcess

REWINDING, REWOUND, MOVING, COPYING = "rewinding", "rewound", "moving", "copying"
#: The ending of the directories that the next copy, or a lack of space, may empty.
_OLD = ".hashell-old"
_SIZES = "SELECT pg_tablespace_size(oid), pg_tablespace_location(oid) FROM pg_tablespace"
# The first line is the place of the WAL, if that is a link.
_LIST_LINKS = """
if test -L "$0/pg_wal"; then readlink -f "$0/pg_wal"; else echo; fi
for link in "$0"/pg_tblspc/*; do test ! -L "$link" || readlink -f "$link"; done
"""
_EMPTY = 'test ! -d "$1" || find -H "$1" -mindepth 1 -delete'
# The contents move, because the directory can be a mount point or a link.
_MOVE = 'find -H "$1" -mindepth 1 -maxdepth 1 -exec mv -t "$2" {} +; sync -f "$2"'
_MEASURE = 'stat -Lc %d "$1" "$(dirname "$1")"; du -Hsk "$1" | cut -f1; df -k --output=avail "$1" "$(dirname "$1")"'
# Deletes old data from a file system with less than a tenth free, and prints the MiB that are free for the WAL.
_MAKE_ROOM = f"""
for place in "${{0%/}}" "$0/pg_wal" "$0"/pg_tblspc/*; do
    case $place in "$0"/pg_*) test -L "$place" || continue; place=$(readlink -f "$place") || continue ;; esac
    test -d "$place{_OLD}" && test ! "$place" -ef "$place{_OLD}" || continue
    test $(($(stat -fc '%a * 10 < %b' "$place{_OLD}"))) = 0 || find -H "$place{_OLD}" -mindepth 1 -delete || true
done
echo $(($(stat -fc '%a * %S' "$0/pg_wal/") >> 20))
"""
#: Seconds between two looks at the free space, and the MiB without which a standby cannot begin a WAL segment.
_SPACE_SECONDS, _LEAST_MIB = 5.0, 32
#: Seconds for which a working server still reports a failed repair.
_ERROR_SECONDS = 10.0


class Repair:
    def __init__(self, programs: Programs, memory: Memory) -> None:
        self._programs, self._memory = programs, memory
        self._task: asyncio.Task[None] | None = None
        self._process: RunningProcess | None = None
        self._activity = ""
        self.error = ""  #: why the last repair has failed
        self._failed_at = 0.0
        self._watch: asyncio.Task[None] | None = None
        self._watched_at = time.monotonic()
        self.is_full = False  #: the WAL's file system was, at the last look

    @property
    def is_running(self) -> bool:
        return self._task is not None and not self._task.done()

    def describe(self) -> str:
        """Return a clause for the running repair, with the progress that its program has printed."""
        shares = re.findall(r"kB \((\d+)%\)", self._process.stderr.text()[-1000:]) if self._process else []
        return f"it is being {self._activity}" + (f" ({shares[-1]}%)" if shares else "")

    def expire_error(self) -> None:
        """Forget a failure that the server has outlived, once the command that ordered the repair has read it."""
        if time.monotonic() > self._failed_at + _ERROR_SECONDS:
            self.error = ""

    async def cancel(self) -> None:
        for task in (self._watch, self._task):
            if task is not None and task.cancel():
                await asyncio.wait([task])

    def watch_space(self) -> None:
        """Look at the free space if that is due. What a finished copy has kept must not starve the database."""

        async def look() -> None:
            with suppress(StepError, ValueError):
                self.is_full = int(await self._programs.run_script(_MAKE_ROOM, seconds=0)) < _LEAST_MIB

        is_idle = not (self.is_running or self._memory.notes.phase) and (self._watch is None or self._watch.done())
        if is_idle and time.monotonic() > self._watched_at + _SPACE_SECONDS:
            self._watch, self._watched_at = asyncio.create_task(look()), time.monotonic()

    def rewind(self, source: Standing, timeline: int) -> None:
        self._begin("rewound", self._rewind(source, timeline))

    def copy(self, source: Standing, slot: str, lineage: str, *, is_precious: bool) -> None:
        self._begin("copied from the primary", self._copy(source, slot, lineage, is_precious))

    def _begin(self, activity: str, work: Coroutine[Any, Any, None]) -> None:
        async def run() -> None:
            try:
                await work
            except StepError as error:
                self.error, self._failed_at = f"{FAILED_REPAIR}{activity}: {error}", time.monotonic()

        if self._watch is not None:
            self._watch.cancel()
        self._activity, self._process, self.error = activity, None, ""
        self._task = asyncio.create_task(run())

    async def _run(self, program: str, *arguments: str) -> None:
        self._process = await self._programs.begin(f"{self._programs.bindir}/{program}", "--progress", *arguments)
        await self._programs.finish(self._process, program)

    async def _rewind(self, source: Standing, timeline: int) -> None:
        memory, programs = self._memory, self._programs
        # Neither an unreachable source nor a slow stop may cost a copy.
        await programs.ask_peer(source, "SELECT")
        if "shut down" not in await programs.run_script('pg_controldata "$0"'):
            raise StepError("its server has not stopped cleanly")
        await memory.store(memory.notes._replace(phase=REWINDING))
        server = f"{programs.build_conninfo(source)} dbname=postgres"
        await self._run("pg_rewind", "--no-ensure-shutdown", "-D", programs.datadir, "--source-server", server)
        await memory.store(memory.notes._replace(phase=REWOUND, timeline=timeline))

    async def _copy(self, source: Standing, slot: str, lineage: str, is_precious: bool) -> None:
        memory, programs = self._memory, self._programs
        needs: Counter[str] = Counter()  # KiB by directory
        for size, _, place in (line.partition("|") for line in (await programs.ask_peer(source, _SIZES)).splitlines()):
            needs[place if place.startswith("/") else programs.datadir] += int(size) * 11 // 10240
        for directory in needs:
            await programs.create_directory(directory, is_configured=directory == programs.datadir)
        if memory.notes.phase not in (MOVING, COPYING):
            await self._prepare(needs, is_precious)
        await memory.store(memory.notes._replace(lineage=lineage))  # only now can the old data no longer start
        wal, *tablespaces = memory.notes.directories
        for directory in filter(None, (programs.datadir, wal, *tablespaces)):
            if memory.notes.phase == COPYING:
                await programs.run_script(_EMPTY, directory, seconds=0)
            elif await programs.run_script('ls -A "$1" 2>/dev/null || true', directory):
                old = directory.rstrip("/") + memory.notes.suffix
                await programs.create_directory(old, is_configured=directory == programs.datadir)
                await programs.run_script(_MOVE, directory, old, seconds=0)
        await memory.store(memory.notes._replace(phase=COPYING))
        await self._check_space(needs)
        await programs.run_script('chmod 700 "$0"')
        options = ["--checkpoint=fast", "--no-password", f"--label={COPY_LABEL}", f"--slot={slot}"]
        options += [f"--waldir={wal}"] if wal else []
        await self._run("pg_basebackup", *options, "-D", programs.datadir, "-d", programs.build_conninfo(source))
        await memory.store(memory.notes._replace(phase="", suffix="", directories=(), is_used=True))

    async def _prepare(self, needs: Mapping[str, int], is_precious: bool) -> None:
        """Delete what the last copy has kept, check the space, and decide where the present data goes."""
        memory, programs = self._memory, self._programs
        wal, *own = (await programs.run_script(_LIST_LINKS)).splitlines()
        # The primary may have a tablespace that this node lacks. Whatever is in that place now is not this database's.
        added = [place for place in needs if place not in (programs.datadir, *own)]
        for directory in added:
            if await programs.run_script('ls -A "$1"', directory) and not is_precious:
                raise StepError(f"the primary has a tablespace in {directory}, which is not empty here")
        for directory in filter(None, (programs.datadir, wal, *own)):
            await programs.run_script(_EMPTY, directory.rstrip("/") + _OLD, seconds=0)
        await self._check_space(needs)
        suffix = f".old-{time.strftime('%Y%m%dT%H%M%S')}" if is_precious else _OLD
        await memory.store(memory.notes._replace(phase=MOVING, suffix=suffix, directories=(wal, *own, *added)))

    async def _check_space(self, needs: Mapping[str, int]) -> None:
        """Raise StepError unless the copy fits, and the old data of a mount point fits beside it."""
        taken: Counter[int] = Counter()  # by file system
        for directory, needed in needs.items():
            output = await self._programs.run_script(_MEASURE, directory.rstrip("/"), seconds=0)
            device, parent, used, free, beside = (int(word) for word in output.split() if word.isdecimal())
            if device != parent and used * 11 // 10 > beside:
                raise StepError(f"its old data needs {used >> 10} MiB beside {directory}; {beside >> 10} MiB are free")
            taken[device] += needed - (used if device != parent else 0)
            if taken[device] > free:
                raise StepError(f"a copy needs {taken[device] >> 10} MiB in {directory}; {free >> 10} MiB are free")
