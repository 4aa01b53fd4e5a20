"""Loading of cluster history in a child process, so that slow logs or nodes never block the UI."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Sequence
from typing import Any

from hashell.client.fencing.history import FencingEvent
from hashell.client.sources import FileSource
from hashell.model.text.typed_json import from_json, to_json
from hashell.system.launcher import python_command
from hashell.tui.child_process import kill_child, start_child
from hashell.tui.data_sources.clusters import MonitorTarget
from hashell.tui.history.timeline.entries import TimelineEntry


def history_location(watched: MonitorTarget, members: Sequence[str]) -> tuple[str, list[str]]:
    """Return (source type, location) to tell the history loader process where to read a cluster's history.

    `members` are the cluster's node names.
    """
    source = watched.source
    if isinstance(source, FileSource):
        return "file", [str(source.path)]
    if source is not None:
        return "node", [source.settings.to_json()]
    if watched.replay is not None:
        return "folder", [watched.replay.records.source]
    return "hosts", list(watched.hosts(members))


class HistoryLoader:
    """Collects cluster history events from the child process that loads them, and calls back as they arrive."""

    def __init__(self, on_told: Callable[[], None]) -> None:
        self._on_told = on_told
        self._process: asyncio.subprocess.Process | None = None
        self._answers: dict[int, asyncio.Future[list[str]]] = {}
        self._parts: dict[str, dict[str, TimelineEntry]] = {}
        self.until = 0.0  # time up to which logs have been read, in epoch seconds
        self.gaps: list[str] = []
        self.whole = False

    def moments(self) -> list[TimelineEntry]:
        return [moment for part in self._parts.values() for moment in part.values()]

    async def run(self, kind: str, what: Sequence[str], start: float) -> None:
        """Load the cluster's history since the time `start` in a child process, and process its JSON messages.

        Cancelling this coroutine ends the child process.
        """
        self.whole = False
        self._process = process = await start_child(python_command("hashell.tui.history.timeline.loader_process"))
        try:
            self._write({"kind": kind, "what": what, "start": start})
            assert process.stdout is not None
            async for line in process.stdout:
                self._take(json.loads(line))
        finally:
            await self._end(process)

    async def _end(self, process: asyncio.subprocess.Process) -> None:
        for answer in self._answers.values():
            if not answer.done():
                answer.set_result(["the history process exited without answering"])
        self._answers.clear()
        self.whole = True
        await kill_child(process)

    def _write(self, said: dict[str, Any]) -> None:
        assert self._process is not None and self._process.stdin is not None
        self._process.stdin.write(json.dumps(said).encode() + b"\n")

    def _take(self, told: dict[str, Any]) -> None:
        if "number" in told:
            if (answer := self._answers.pop(told["number"], None)) is not None and not answer.done():
                answer.set_result(told["lines"])
            return
        part = self._parts.setdefault(told["part"], {})
        if told.get("anew"):
            part.clear()
        moments = (from_json(TimelineEntry, each) for each in told.get("moments", ()))
        part.update((moment.key, moment) for moment in moments)
        self.until = max(self.until, told.get("until", 0.0))
        self.gaps = told.get("gaps") or self.gaps
        self.whole = told.get("whole", False)
        self._on_told()

    # -- queries ------------------------------------------------------------------------------------------------

    async def explain(self, moment: TimelineEntry, fencing: FencingEvent | None) -> list[str]:
        """Return the lines that explain a history event."""
        return await self._ask(question="explain", moment=to_json(moment), fencing=to_json(fencing))

    async def compare(self, ends: Sequence[dict[str, object]]) -> list[str]:
        """Return the differences between two cluster states, each given as a time (`when`) or as CIB XML (`cib`)."""
        return await self._ask(question="compare", ends=ends)

    async def _ask(self, **question: object) -> list[str]:
        if self._process is None or self._process.returncode is not None:
            return ["the history is not available"]
        number = max(self._answers, default=0) + 1
        answer: asyncio.Future[list[str]] = asyncio.get_running_loop().create_future()
        self._answers[number] = answer
        self._write({"number": number, **question})
        return await answer
