"""A cluster connection whose fencer fails."""

from __future__ import annotations

import asyncio

from lxml import etree

from hashell.client.cluster import Cluster
from hashell.client.fencing.history import FencingEvent
from hashell.client.sources import LiveSource
from tests.status.clusters import cluster


class FrozenFencer(Cluster):
    """A fake cluster whose fencer does not reply while `frozen` is set."""

    live = True
    frozen = True
    ignored = 0

    async def cib(self) -> etree._Element:
        return cluster()

    async def fencing_history(self, target: str = "") -> list[FencingEvent]:
        if self.frozen:
            self.ignored += 1
            await asyncio.Event().wait()
        return [FencingEvent("node9", "off", "success", "node1", "node1", "tool", 1700000000)]

    async def _commit(self, old: etree._Element, new: etree._Element) -> None:
        raise NotImplementedError

    async def _replace(self, new: etree._Element) -> None:
        raise NotImplementedError

    async def set_ticket(self, ticket: str, values: object) -> None:
        raise NotImplementedError


class FailingFencer(FrozenFencer):
    """A cluster whose fencer gives up without any change of the CIB."""

    def __init__(self, source: LiveSource, root: etree._Element, *events: FencingEvent) -> None:
        super().__init__(source)
        self.root, self.events = root, [*events]

    async def cib(self) -> etree._Element:
        return self.root

    async def fencing_history(self, target: str = "") -> list[FencingEvent]:
        return self.events
