"""The executor behind its real socket, with a client."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

from hashell.model.operation import Operation
from hashell.settings import NodeSettings
from hashell.stack.lrmd.daemon import ExecutorDaemon
from hashell.stack.wire.lrmd.client import LrmdClient

TIMEOUT = 30


@dataclass
class Bench:
    client: LrmdClient
    events: list[Operation] = field(default_factory=list)
    news: asyncio.Event = field(default_factory=asyncio.Event)

    async def until(self, wanted: Callable[[Operation], bool]) -> Operation:
        async with asyncio.timeout(TIMEOUT):
            while True:
                for event in self.events:
                    if wanted(event):
                        return event
                self.news.clear()
                await self.news.wait()

    async def result(self, call: int) -> Operation:
        event = await self.until(lambda e: e.call_id == call)
        self.events.remove(event)
        return event

    async def do(self, rsc: str, action: str, timeout_ms: int = 20000, **params: str) -> Operation:
        return await self.result(
            await self.client.exec(Operation(rsc, action, parameters=params, timeout_ms=timeout_ms))
        )


@asynccontextmanager
async def serving(settings: NodeSettings) -> AsyncIterator[Bench]:
    daemon = ExecutorDaemon(settings, asyncio.Event())
    await daemon.start()
    try:
        async with connected(settings) as bench:
            yield bench
    finally:
        await daemon.close()


@asynccontextmanager
async def connected(settings: NodeSettings) -> AsyncIterator[Bench]:
    bench: Bench

    def arrived(event: Operation) -> None:
        bench.events.append(event)
        bench.news.set()

    bench = Bench(LrmdClient(settings, on_result=arrived, on_lost=lambda: None))
    await bench.client.connect(wait=5)
    try:
        yield bench
    finally:
        await bench.client.close()
