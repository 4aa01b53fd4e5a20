"""A CIB manager with real sockets, real files and a one-node ring."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest

from hashell.settings import NodeSettings
from hashell.stack.cib.daemon import main
from hashell.stack.wire.cib.client import CibClient
from tests.stack.wire.fakering import FakeRing
from tests.support.patience import DEADLINE

DUMMY = '<primitive id="{}" class="ocf" provider="pacemaker" type="Dummy"/>'


class Stack:
    """A membership daemon and a CIB manager in this process."""

    def __init__(self, folder: Path) -> None:
        self.ring = FakeRing()
        self.settings: NodeSettings = replace(self.ring.settings, state_dir=folder, run_dir=folder / "run")
        self.settings.cib_snapshot.parent.mkdir(parents=True, exist_ok=True)
        self.stop = asyncio.Event()
        self.task: asyncio.Task[int] | None = None

    async def start(self) -> None:
        self.stop = asyncio.Event()
        self.task = asyncio.create_task(main(self.settings, self.stop))

    async def end(self) -> int:
        self.stop.set()
        assert self.task is not None
        return await asyncio.wait_for(self.task, DEADLINE)


@pytest.fixture
async def stack(tmp_path) -> AsyncIterator[Stack]:
    stack = Stack(tmp_path)
    await stack.ring.start()
    await stack.start()
    yield stack
    if stack.task is not None and not stack.task.done():
        await stack.end()
    await stack.ring.close()


async def connected(stack: Stack, name: str = "test", **options) -> CibClient:
    client = CibClient(stack.settings, name, **options)
    await client.connect(DEADLINE)
    return client
