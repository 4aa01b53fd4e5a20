"""Opens the right `Cluster` implementation for a live cluster, a CIB file or a .crm file."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from lxml import etree

from hashell.client.cluster import Cluster
from hashell.client.sources import FileSource, Source, is_crm_file


async def open_cluster(source: Source, user: str = "") -> Cluster:
    """Open a live cluster or a file. Raises HashellError with NotConnected, NotPermitted or UnreadableCib."""
    if isinstance(source, FileSource):
        return await open_file(source, user)
    from hashell.client.live_cluster import LiveCluster

    return await LiveCluster.open(source, user)


@asynccontextmanager
async def connect(source: Source, user: str = "") -> AsyncIterator[Cluster]:
    """Keep a live cluster or a file open during an `async with` block. Raises HashellError."""
    cluster = await open_cluster(source, user)
    try:
        yield cluster
    finally:
        await cluster.close()


async def fetch_cib(source: Source) -> etree._Element:
    """Read the CIB of a live cluster or a file through a connection of its own. Raises HashellError."""
    async with connect(source) as cluster:
        return await cluster.cib()


async def open_file(source: FileSource, user: str = "") -> Cluster:
    """Open a CIB file or a .crm file as a `Cluster`. Raises HashellError.

    This coroutine never suspends, so it can be run without an event loop.
    """
    if is_crm_file(source.path):
        from hashell.client.crm_file import CrmFile

        return await CrmFile.open(source, user)
    from hashell.client.cib_file import CibFile

    return await CibFile.open(source, user)
