"""The I/O for `survivor.py`: the record's file, and the process that starts this node without its peer."""

from __future__ import annotations

import asyncio
import logging
import os
import signal
import sys

from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.effects import Effect
from hashell.stack.membership.effects import StartAlone, StoreSurvivorRecord
from hashell.stack.membership.ring_host import RingHost
from hashell.system.launcher import python_command, with_hashell_pythonpath

# The attempt is a client of the other daemons, like `cluster unblock`, so it is a program rather than an import.
_PROGRAM = "hashell.operations.start_alone"
_POLL_SECONDS = 0.5

log = logging.getLogger("membership")


class SurvivorService:
    """Executes the effects of `Survivor` in the background, so that neither a disk nor a client delays the token."""

    effects: tuple[type[Effect], ...] = (StoreSurvivorRecord, StartAlone)

    def __init__(self, host: RingHost) -> None:
        self._host = host
        self._tasks = BackgroundTasks(vital=True)

    async def start(self) -> None:
        """Do nothing, because the service only reacts to effects."""

    async def close(self) -> None:
        await self._tasks.cancel()

    def effect(self, effect: Effect) -> None:
        self._tasks.start(self._store(effect.data) if isinstance(effect, StoreSurvivorRecord) else self._attempt())

    async def _store(self, data: bytes | None) -> None:
        host, reason = self._host, ""
        try:
            await asyncio.to_thread(host.storage.store_survivor_record, data)
        except (OSError, RuntimeError) as error:  # RuntimeError: no thread could be started
            reason = f"{host.settings.ring_dir}: {getattr(error, 'strerror', None) or error}"
        host.perform(host.node.call(lambda: host.node.survivor.stored(reason)))

    async def _attempt(self) -> None:
        host = self._host
        try:
            pid = os.posix_spawn(
                sys.executable,
                [*python_command(_PROGRAM), host.settings.to_json()],
                with_hashell_pythonpath(os.environ),
                scheduler=(os.SCHED_OTHER, os.sched_param(0)),  # this daemon may have real-time priority
            )
        except OSError as error:
            log.error("cannot run %s to start alone: %s", _PROGRAM, error.strerror)
        else:
            await _wait_for_exit(pid)
        host.perform(host.node.call(lambda: host.node.survivor.end_attempt(host.now())))


async def _wait_for_exit(pid: int) -> None:
    """Wait until a child process has exited, and kill it if the wait is cancelled."""
    try:
        while not os.waitpid(pid, os.WNOHANG)[0]:
            await asyncio.sleep(_POLL_SECONDS)
    except asyncio.CancelledError:
        os.kill(pid, signal.SIGKILL)
        raise
