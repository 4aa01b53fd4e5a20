"""An attribute manager with a CIB manager, real sockets and a one-node ring."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from pathlib import Path

from tests.stack.wire.fakering import FakeRing
from tests.support.patience import DEADLINE

NODE = "node2"


class Stack:
    def __init__(self, folder: Path) -> None:
        self.ring = FakeRing()
        self.settings = replace(self.ring.settings, state_dir=folder, run_dir=folder)
        self.settings.attribute_snapshot.parent.mkdir()
        self.stops: list[tuple[asyncio.Event, asyncio.Task[int]]] = []

    def start(self, main) -> None:
        stop = asyncio.Event()
        self.stops.append((stop, asyncio.create_task(main(self.settings, stop))))

    async def end(self) -> int:
        """Stop the daemon started last."""
        stop, task = self.stops.pop()
        stop.set()
        return await asyncio.wait_for(task, DEADLINE)
