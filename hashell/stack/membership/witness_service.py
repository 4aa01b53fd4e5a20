"""The I/O for `witness.py`: the file in which a voter keeps the CIB's term."""

from __future__ import annotations

import asyncio

from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.effects import Effect
from hashell.stack.membership.effects import StoreWitnessTerm
from hashell.stack.membership.ring_host import RingHost


class WitnessService:
    """Writes the term in a thread, so that a slow disk does not delay the token."""

    effects: tuple[type[Effect], ...] = (StoreWitnessTerm,)

    def __init__(self, host: RingHost) -> None:
        self._host = host
        self._tasks = BackgroundTasks(vital=True)

    async def start(self) -> None:
        self._host.node.witness.load(self._host.storage.witness_term())

    async def close(self) -> None:
        await self._tasks.cancel()

    def effect(self, effect: Effect) -> None:
        assert isinstance(effect, StoreWitnessTerm)
        self._tasks.start(self._store(effect.term))

    async def _store(self, term: int) -> None:
        host, reason = self._host, ""
        try:
            await asyncio.to_thread(host.storage.store_witness_term, term)
        except (OSError, RuntimeError) as error:  # RuntimeError: no thread could be started
            reason = f"{host.settings.ring_dir}: {getattr(error, 'strerror', None) or error}"
        host.perform(host.node.call(lambda: host.node.witness.handle_stored(reason)))
