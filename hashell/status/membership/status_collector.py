"""Queries a node's membership daemon for the cluster's members, links, votes and statistics."""

from __future__ import annotations

import asyncio

from hashell.model.quorum.survivor_record import STATE_KEY
from hashell.model.quorum.votes import Votes
from hashell.model.quorum.witness import WITNESS_KEY
from hashell.settings import NodeSettings
from hashell.stack.wire.corosync import cmap
from hashell.stack.wire.corosync.ipc_clients import CfgClient, CorosyncError
from hashell.stack.wire.ipc.client import IpcError
from hashell.status.membership.queries import RING_QUERY_TIMEOUT, add_node_lists, connected, read_map, read_vote_table
from hashell.status.membership.ring_status import SHOWN_SETTINGS, WAIT_FOR_ALL, LinkView, RingView, listed_nodes, view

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
    """Return the cluster members, links, votes and statistics that this node's membership daemon reports.

    Raises IpcError, CorosyncError or TimeoutError. Known cmap keys are requested by name, because listing keys is
    slower than reading them.
    """
    config = await read_map(settings, prefix="nodelist.")
    numbers = [*listed_nodes(config)]
    members = [f"runtime.members.{node}.status" for node in numbers]
    config |= await read_map(settings, [*_SETTINGS, STATE_KEY, WITNESS_KEY, *members])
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
    return add_node_lists(view(here, config, stats, links, await _votes(settings, numbers)), settings)


async def read_ring(settings: NodeSettings) -> RingView | None:
    """Return the membership, link and quorum status seen by this node, or None if its daemon does not answer."""
    try:
        async with asyncio.timeout(RING_QUERY_TIMEOUT):
            return await collect(settings)
    except (IpcError, CorosyncError, TimeoutError, OSError):
        return None


async def _votes(settings: NodeSettings, nodes: list[int]) -> Votes | None:
    """Return the vote counts, or None if votequorum is unavailable."""
    try:
        votes, _ = await read_vote_table(settings, nodes)
    except (IpcError, CorosyncError):
        return None
    return votes


async def _links(client: CfgClient, node: int) -> tuple[LinkView, ...]:
    try:
        reply = await client.node_status(node)
    except CorosyncError:
        return ()
    # With udpu, the reply has only the peer's address, in the source field.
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
