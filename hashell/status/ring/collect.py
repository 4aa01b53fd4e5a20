"""Asks a node's ring services for everything that `view` puts together."""

from __future__ import annotations

import asyncio
import contextlib

from hashell.lightclass import replace
from hashell.settings import NodeSettings
from hashell.stack.wire.corosync import cmap
from hashell.stack.wire.corosync.clients import CfgClient, CorosyncError, VotequorumClient
from hashell.stack.wire.ipc.client import IpcError
from hashell.status.ring.nodelists import node_lists
from hashell.status.ring.services import PATIENCE, connected, read_map
from hashell.status.ring.view import SHOWN_SETTINGS, WAIT_FOR_ALL, LinkView, RingView, Votes, listed_nodes, view

_SETTINGS = (*SHOWN_SETTINGS, WAIT_FOR_ALL, "totem.token", "totem.token_coefficient")
_OF_A_LINK = (
    "connected",
    "latency_ave",
    "latency_max",
    "latency_samples",
    "mtu",
    "down_count",
    "tx_ping_packets",
    "rx_pong_packets",
)


async def collect(settings: NodeSettings) -> RingView:
    """The ring as this node sees it. Raises IpcError, CorosyncError, TimeoutError.

    Keys are asked for by name where the names are known: to list them costs more than to read them.
    """
    config = await read_map(settings, prefix="nodelist.")
    numbers = [*listed_nodes(config)]
    members = [f"runtime.members.{node}.status" for node in numbers]
    config |= await read_map(settings, [*_SETTINGS, *members])
    async with connected(CfgClient(settings)) as client:
        here = await client.local_nodeid()
        links = {node: await _links(client, node) for node in numbers if node != here}
    measured = [
        f"stats.knet.node{link.node}.link{link.number}.{name}"
        for of_node in links.values()
        for link in of_node
        for name in _OF_A_LINK
    ]
    stats = await read_map(settings, measured, "stats.hashell.", cmap.MAP_STATS)
    stats |= await read_map(settings, prefix="stats.srp.", which=cmap.MAP_STATS)
    found = view(here, config, stats, links, await _votes(settings, numbers))
    return found if settings.embedded else replace(found, lists=node_lists(settings, found.names.values()))


async def read_ring(settings: NodeSettings) -> RingView | None:
    """The ring of a running node; None when its services do not answer."""
    try:
        async with asyncio.timeout(PATIENCE):
            return await collect(settings)
    except (IpcError, CorosyncError, TimeoutError, OSError):
        return None


async def _votes(settings: NodeSettings, nodes: list[int]) -> Votes | None:
    """None where the ring runs without votequorum."""
    of: dict[int, int] = {}
    try:
        async with connected(VotequorumClient(settings)) as client:
            own = await client.info(0)
            for node in nodes:
                with contextlib.suppress(CorosyncError):  # it was never there
                    of[node] = (await client.info(node)).votes
    except (IpcError, CorosyncError):
        return None
    return Votes(own.expected_votes, own.total_votes, own.quorum, of)


async def _links(client: CfgClient, node: int) -> tuple[LinkView, ...]:
    try:
        reply = await client.node_status(node)
    except CorosyncError:
        return ()
    # Over udpu the answer has one address only, the other node's, at the place of the own one.
    return tuple(
        LinkView(
            node=node,
            number=number,
            local=link.source if link.destination else "",
            remote=link.destination or link.source,
            connected=bool(link.connected),
            mtu=link.mtu,
        )
        for number, link in enumerate(reply.links)
        if link.enabled
    )
