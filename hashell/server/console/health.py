"""Runs the health checks in the background, because on a large cluster they outlast a browser's request."""

from __future__ import annotations

import asyncio
import time

from aiohttp import web

from hashell.server.handlers.queries import require_whole_cib
from hashell.server.request_context import call_api
from hashell.server.responses import json_response

#: How long a request waits for the result before it reports the progress instead.
_WAIT_SECONDS = 0.5


class HealthRun:
    """The latest run of the checks. All users share it, since each of them may read the whole CIB."""

    def __init__(self) -> None:
        self._task: asyncio.Task[dict[str, object]] | None = None
        self._progress: dict[str, object] = {}

    async def handle(self, request: web.Request) -> web.Response:
        """Return the run's progress or its report. A POST starts a new run unless one is under way."""
        await require_whole_cib(request)
        if self._task is None or (request.method == "POST" and self._task.done()):
            self._progress = {}
            self._task = asyncio.create_task(self._run(request))
            # The browser may have left, and asyncio logs an error that nobody has retrieved.
            self._task.add_done_callback(lambda task: task.cancelled() or task.exception())
        task = self._task
        await asyncio.wait([task], timeout=_WAIT_SECONDS)
        return json_response(task.result() if task.done() else {"progress": self._progress})

    async def _run(self, request: web.Request) -> dict[str, object]:
        report = await call_api(request, lambda cluster: cluster.check_health(self._record_progress))
        return {"report": report, "time": time.time()}

    def _record_progress(self, check: str, done: int, total: int) -> None:
        self._progress = {"check": check, "done": done, "total": total}
