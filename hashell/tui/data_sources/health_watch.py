"""Runs cluster health checks for the monitor, keeping the problems that the status does not already show."""

from __future__ import annotations

import asyncio
import json
import os
from collections.abc import Callable, Sequence

from hashell.health.results import Check, State
from hashell.model.hints import Advice
from hashell.status.dashboard.problem import Problem
from hashell.system.launcher import python_command
from hashell.tui.child_process import read_output

_FIRST_DELAY, _INTERVAL, _TIMEOUT = 5.0, 60.0, 300.0
#: Many monitors can be open at once, and management controllers accept few sessions.
_WORDS = ("--output-as=json", "cluster", "health", "--no-devices", "--no-agents")
#: The board shows these states itself, without a minute's delay.
_ON_BOARD = ("status-", "fencing", "lease", "pending-node")


class HealthWatch:
    """Runs health checks on the local cluster in a child process, so that they never block the monitor."""

    def __init__(self, on_change: Callable[[], None], command: Sequence[str] = ()) -> None:
        self._on_change = on_change
        self._command = command or [*python_command("hashell.cli"), *_WORDS]
        self.problems: tuple[Problem, ...] = ()  #: the latest failed or inconclusive checks

    async def run(self) -> None:
        """Run the health checks periodically until cancelled."""
        await asyncio.sleep(_FIRST_DELAY)
        while True:
            await self.refresh()
            await asyncio.sleep(_INTERVAL)

    async def refresh(self) -> None:
        """Run the cluster health checks once, and invoke the callback if the result has changed."""
        environ = {name: value for name, value in os.environ.items() if name not in ("CIB_file", "CIB_shadow")}
        try:
            output = await asyncio.wait_for(read_output(self._command, environ), _TIMEOUT)
            checks = [Check.from_dict(fields) for fields in json.loads(output)["checks"]]
        except (OSError, ValueError, KeyError):
            checks = [
                Check(
                    "hosts",
                    State.UNKNOWN,
                    "the health checks did not complete, so problems on the nodes may go unreported",
                )
            ]
        problems = tuple(
            _convert(check)
            for check in checks
            if check.state in (State.PROBLEM, State.UNKNOWN) and not check.id.startswith(_ON_BOARD)
        )
        if problems != self.problems:
            self.problems = problems
            self._on_change()


def _convert(check: Check) -> Problem:
    kind = "resource" if check.resource else "node" if check.node else "cluster"
    advice = Advice("`cluster health` checks again and shows the remedy")
    return Problem(check.message, advice, kind, check.resource or check.node, check.node, severe=False)
