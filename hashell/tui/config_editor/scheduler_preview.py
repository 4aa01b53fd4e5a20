"""Scheduler previews of a draft, computed in a child process so that typing is never blocked."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Collection
from typing import Any

from lxml import etree

from hashell.model.text.typed_json import from_json, to_json
from hashell.prediction.forecast import Forecast
from hashell.status.membership.ring_status import RingView
from hashell.system.launcher import python_command
from hashell.tui.child_process import kill_child, start_child

# If ACLs hide part of the configuration, a preview of the rest would be wrong.
ACL_RESTRICTED_FORECAST = Forecast(problem="ACLs hide part of the configuration from you")
_NO_RESULT = "the scheduler exited without a result"


class SimulationProcess:
    """A client of the child process that runs scheduler simulations. The process starts on first use."""

    def __init__(self) -> None:
        self._process: asyncio.subprocess.Process | None = None
        self._before: tuple[etree._Element, tuple[int, ...], Forecast] | None = None  # cached baseline forecast

    async def begin(self) -> None:
        """Start the child process that runs scheduler simulations, unless it is already running."""
        if self._process is None:
            self._process = await start_child(python_command("hashell.prediction.forecast"))

    async def ask(
        self, question: str, cib: etree._Element, silent: Collection[int] = (), ring: RingView | None = None
    ) -> Any:
        """Ask the simulation process for predicted actions (`plan`) or the effects of node failures (`losses`).

        Return its reply, or None if the process fails.
        """
        text = await asyncio.to_thread(etree.tostring, cib)
        about = {"silent": list(silent), "ring": to_json(ring)}
        head = json.dumps({"question": question, "length": len(text), **about}).encode()
        try:
            await self.begin()
            assert self._process is not None
            assert self._process.stdin is not None and self._process.stdout is not None
            self._process.stdin.write(head + b"\n" + text)
            await self._process.stdin.drain()
            return json.loads(await self._process.stdout.readline())
        except (OSError, ValueError):
            await self.end()
            return None

    async def forecast(
        self, cib: etree._Element, silent: Collection[int] = (), before: etree._Element | None = None
    ) -> Forecast:
        """Predict the cluster actions that an edited CIB would cause.

        If the unedited CIB (`before`) is given, actions that would happen anyway are listed separately.
        """
        found = await self._plan(cib, silent)
        if before is None or not found.steps or found.imagined:
            return found
        given = before, tuple(silent)
        if self._before is None or self._before[0] is not before or self._before[1] != given[1]:
            self._before = *given, await self._plan(before, silent)
        return found.relative_to(self._before[2])

    async def _plan(self, cib: etree._Element, silent: Collection[int]) -> Forecast:
        found = await self.ask("plan", cib, silent)
        return from_json(Forecast, found) if found else Forecast(problem=_NO_RESULT)

    async def end(self) -> None:
        process, self._process = self._process, None
        if process is not None and process.returncode is None:
            await kill_child(process)


class Forecaster:
    """Predicts in the background which cluster actions the edited configuration would cause.

    If requests pile up, only the newest is computed. `on_forecast(prediction, is_latest)` receives each result.
    """

    def __init__(self, on_forecast: Callable[[Forecast, bool], None]) -> None:
        self._on_forecast = on_forecast
        self._cib: etree._Element | None = None
        self._silent: tuple[int, ...] = ()
        self._before: etree._Element | None = None
        self._asked = asyncio.Event()
        self._engine = SimulationProcess()
        self._known: tuple[etree._Element, Forecast] | None = None

    def ask(self, cib: etree._Element, silent: Collection[int] = (), before: etree._Element | None = None) -> None:
        """Request a background preview of the effects of changing the CIB from `before` to `cib`.

        The caller must not modify either CIB afterwards.
        """
        if self._cib is not cib:
            self._cib, self._silent, self._before = cib, tuple(silent), before
            self._asked.set()

    def known(self, cib: etree._Element) -> Forecast | None:
        """Return the cached prediction of cluster actions if it was computed for this CIB, else None."""
        return self._known[1] if self._known is not None and self._known[0] is cib else None

    async def run(self) -> None:
        """Compute the requested scheduler previews until the task is cancelled."""
        try:
            await self._engine.begin()
            while True:
                await self._asked.wait()
                self._asked.clear()
                cib = self._cib
                assert cib is not None
                forecast = await self._engine.forecast(cib, self._silent, self._before)
                self._known = cib, forecast
                self._on_forecast(forecast, not self._asked.is_set())
        finally:
            await self._engine.end()
