"""Rewinds or copies the data of a stopped instance in the background.

Each phase is stored before it changes the data, so that no server starts from what an interruption has left.
"""

from __future__ import annotations

import asyncio
import re
import time
from collections.abc import Coroutine
from typing import Any

from hashell.model.election import Standing
from hashell.ra.postgresql.files import Memory
from hashell.ra.postgresql.interfaces import StepError
from hashell.ra.postgresql.programs import Programs
from hashell.ra.subprocess_runner import RunningProcess

REWINDING, REWOUND, MOVING, COPYING = "rewinding", "rewound", "moving", "copying"
_OLD = ".old"
_SIZE = "SELECT sum(pg_database_size(oid)) FROM pg_database"
# The first line is the place of the WAL, if that is a link.
_LIST_LINKS = """
if test -L "$0/pg_wal"; then readlink -f "$0/pg_wal"; else echo; fi
for link in "$0"/pg_tblspc/*; do test ! -L "$link" || readlink -f "$link"; done
"""
_EMPTY = 'test ! -d "$1" || find -H "$1" -mindepth 1 -delete'
# The contents move, because the directory can be a mount point or a link.
_MOVE = 'find -H "$1" -mindepth 1 -maxdepth 1 -exec mv -t "$2" {} +; sync -f "$2"'
_MEASURE = 'stat -Lc %d "$1" "$(dirname "$1")"; du -Hsk "$1" | cut -f1; df -k --output=avail "$1" "$(dirname "$1")"'


class Repair:
    def __init__(self, programs: Programs, memory: Memory) -> None:
        self._programs, self._memory = programs, memory
        self._task: asyncio.Task[None] | None = None
        self._process: RunningProcess | None = None
        self._activity = ""
        self.error = ""  #: why the last repair has failed

    @property
    def is_running(self) -> bool:
        return self._task is not None and not self._task.done()

    def describe(self) -> str:
        """Return a clause for the running repair, with the progress that its program has printed."""
        shares = re.findall(r"kB \((\d+)%\)", self._process.stderr.text()[-1000:]) if self._process else []
        return f"it is being {self._activity}" + (f" ({shares[-1]}%)" if shares else "")

    async def cancel(self) -> None:
        if self._task is not None and self._task.cancel():
            await asyncio.wait([self._task])

    def rewind(self, source: Standing, timeline: int) -> None:
        self._begin("rewound", self._rewind(source, timeline))

    def copy(self, source: Standing, slot: str, *, is_precious: bool) -> None:
        self._begin("copied from the primary", self._copy(source, slot, is_precious))

    def _begin(self, activity: str, work: Coroutine[Any, Any, None]) -> None:
        async def run() -> None:
            try:
                await work
            except StepError as error:
                self.error = f"it could not be {activity}: {error}"

        self._activity, self._process, self.error = activity, None, ""
        self._task = asyncio.create_task(run())

    async def _run(self, program: str, *arguments: str) -> None:
        self._process = await self._programs.begin(f"{self._programs.bindir}/{program}", "--progress", *arguments)
        await self._programs.finish(self._process, program)

    async def _rewind(self, source: Standing, timeline: int) -> None:
        memory, programs = self._memory, self._programs
        await programs.ask_peer(source, "SELECT")  # an unreachable source must not cost a copy
        await memory.store(memory.notes._replace(phase=REWINDING))
        server = f"{programs.build_conninfo(source)} dbname=postgres"
        await self._run("pg_rewind", "--no-ensure-shutdown", "-D", programs.datadir, "--source-server", server)
        await memory.store(memory.notes._replace(phase=REWOUND, timeline=timeline))

    async def _copy(self, source: Standing, slot: str, is_precious: bool) -> None:
        memory, programs = self._memory, self._programs
        needed = int(await programs.ask_peer(source, _SIZE)) * 11 // 10240
        await programs.create_directory(programs.datadir)
        if memory.notes.phase not in (MOVING, COPYING):
            await self._prepare(needed, is_precious)
        wal, *tablespaces = memory.notes.directories
        for directory in filter(None, (programs.datadir, wal, *tablespaces)):
            if memory.notes.phase == COPYING:
                await programs.run_script(_EMPTY, directory, seconds=0)
            elif await programs.run_script('ls -A "$1"', directory):
                await programs.create_directory(old := directory.rstrip("/") + memory.notes.suffix)
                await programs.run_script(_MOVE, directory, old, seconds=0)
        await memory.store(memory.notes._replace(phase=COPYING))
        await self._check_space(needed)
        await programs.run_script('chmod 700 "$0"')
        options = ("--checkpoint=fast", "--no-password", f"--slot={slot}", *([f"--waldir={wal}"] if wal else []))
        await self._run("pg_basebackup", *options, "-D", programs.datadir, "-d", programs.build_conninfo(source))
        await memory.store(memory.notes._replace(phase="", suffix="", directories=(), is_used=True))

    async def _prepare(self, needed: int, is_precious: bool) -> None:
        """Delete what the last copy has kept, check the space, and decide where the present data goes."""
        memory, programs = self._memory, self._programs
        directories = tuple((await programs.run_script(_LIST_LINKS)).splitlines())
        for directory in filter(None, (programs.datadir, *directories)):
            await programs.run_script(_EMPTY, directory.rstrip("/") + _OLD, seconds=0)
        await self._check_space(needed)
        suffix = f"{_OLD}-{time.strftime('%Y%m%dT%H%M%S')}" if is_precious else _OLD
        await memory.store(memory.notes._replace(phase=MOVING, suffix=suffix, directories=directories))

    async def _check_space(self, needed: int) -> None:
        """Raise StepError unless so many KiB fit, and the old data of a mount point fits beside it."""
        datadir = self._programs.datadir.rstrip("/")
        output = await self._programs.run_script(_MEASURE, datadir, seconds=0)
        device, parent, used, free, beside = (int(word) for word in output.split() if word.isdecimal())
        if device != parent and used * 11 // 10 > beside:
            raise StepError(
                f"its old data needs {used // 1024} MiB beside {datadir}, but {beside // 1024} MiB are free"
            )
        if needed > free + (used if device != parent else 0):
            raise StepError(f"a copy needs {needed // 1024} MiB in {datadir}, but {free // 1024} MiB are free")
