"""Queries to a node's membership services: the node list, votes and process groups.

Unless noted otherwise, functions raise IpcError, CorosyncError or TimeoutError if the daemon does not answer.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Iterable, Mapping, Sequence
from contextlib import asynccontextmanager
from typing import Protocol, TypeVar

from hashell.client.sources import LiveSource, Source
from hashell.lightclass import dataclass, replace
from hashell.model.quorum.survivor_record import STATE_KEY
from hashell.model.quorum.votes import Votes
from hashell.model.quorum.witness import WITNESS_KEY
from hashell.settings import NodeSettings
from hashell.stack.wire.corosync import cmap
from hashell.stack.wire.corosync.binary_codec import CsError
from hashell.stack.wire.corosync.ipc_clients import (
    CfgClient,
    CmapClient,
    CorosyncError,
    CpgClient,
    QuorumClient,
    VotequorumClient,
)
from hashell.stack.wire.corosync.votequorum import INFO_AUTO_TIE_BREAKER, INFO_QDEVICE_ALIVE, INFO_QDEVICE_CAST_VOTE
from hashell.stack.wire.ipc.client import IpcError
from hashell.status.membership.absent_nodes import Membership
from hashell.status.membership.node_lists import node_lists
from hashell.status.membership.ring_status import (
    MEMBER_STATUS,
    REJECTED,
    SHUT_OUT,
    WAIT_FOR_ALL,
    ListedNode,
    RingView,
    listed_nodes,
    view,
)

# Timeout in seconds for queries whose result is optional.
RING_QUERY_TIMEOUT = 3.0
QUERY_ERRORS = (IpcError, CorosyncError, TimeoutError, OSError)
_RELOADING = "config.reload_in_progress"
_TIE_BREAKER = "quorum.auto_tie_breaker_node"
_STATES = {1: "member", 2: "dead", 3: "leaving"}


class _Client(Protocol):
    async def connect(self) -> None: ...

    async def close(self) -> None: ...


C = TypeVar("C", bound=_Client)


@asynccontextmanager
async def connected(client: C) -> AsyncIterator[C]:
    """Keep a client of a Corosync IPC service connected for the duration of an `async with` block."""
    await client.connect()
    try:
        yield client
    finally:
        await client.close()


async def read_map(
    settings: NodeSettings, keys: Sequence[str] = (), prefix: str = "", which: int = cmap.MAP_ICMAP
) -> dict[str, object]:
    """Return the cmap values of those `keys` that exist and of all keys that start with `prefix`."""
    found: dict[str, object] = {}
    async with connected(CmapClient(settings)) as client:
        await client.use_map(which)
        for key in (*keys, *(await client.keys(prefix) if prefix else ())):
            value = await client.get(key)
            if value is not None:
                found[key] = value.decode(errors="replace") if isinstance(value, bytes) else value
    return found


async def node_list(settings: NodeSettings) -> dict[int, ListedNode]:
    """Return the nodes that the membership daemon has loaded from corosync.conf, by id."""
    return listed_nodes(await read_map(settings, prefix="nodelist."))


async def read_members(source: Source | None) -> RingView | None:
    """Return the configured and current members, without links and statistics, or None if no daemon answers."""
    if isinstance(source, LiveSource):
        with contextlib.suppress(*QUERY_ERRORS):
            async with asyncio.timeout(RING_QUERY_TIMEOUT):
                return await _read_members(source.settings)
    return None


async def _read_members(settings: NodeSettings) -> RingView:
    config = await read_map(settings, [WAIT_FOR_ALL, STATE_KEY, WITNESS_KEY], "nodelist.")
    nodes = listed_nodes(config)
    config |= await read_map(settings, [MEMBER_STATUS.format(node) for node in nodes])
    keys = [REJECTED.format(node) for node in nodes if config.get(MEMBER_STATUS.format(node)) != "joined"]
    stats = await read_map(settings, [SHUT_OUT, *keys], which=cmap.MAP_STATS)
    found = await quorum(settings) if config.get(WAIT_FOR_ALL) else None
    votes = found.votes if found is not None and not found.quorate else None  # they matter only to a waiting partition
    return add_node_lists(view(0, config, stats, {}, votes), settings)


def add_node_lists(ring: RingView, settings: NodeSettings) -> RingView:
    """Return the ring with the node list in corosync.conf. An embedded node's list is fixed, and is left out."""
    return ring if settings.embedded else replace(ring, lists=node_lists(settings, ring.names.values()))


async def voters_of(source: Source | None) -> Mapping[str, bool]:
    """Map the name of each voter (quorum-only node) to whether it is a member; empty if no daemon answers."""
    return ring.voters if (ring := await read_members(source)) else {}


async def read_excluded_nodes(source: Source | None) -> tuple[str, ...]:
    """Return the nodes that keep failing to join the membership; none if no membership daemon answers."""
    return ring.shut_out if (ring := await read_members(source)) else ()


async def read_membership(source: Source | None) -> Membership:
    """Return the absent nodes and the state of wait_for_all; an empty result if no membership daemon answers."""
    return ring.membership if (ring := await read_members(source)) else Membership()


async def wait_for_member(settings: NodeSettings, node: str, timeout: float) -> bool:
    """Return whether a configured node is a member or becomes one within `timeout` seconds.

    The result is False if no membership daemon answers.
    """
    with contextlib.suppress(*QUERY_ERRORS):
        async with asyncio.timeout(timeout):
            while any(each.node == node for each in (await _read_members(settings)).membership.absent):
                await asyncio.sleep(0.2)
            return True
    return False


async def cancel_wait_for_all(settings: NodeSettings) -> None:
    """Cancel Corosync's wait_for_all, so that the partition can gain quorum without the missing nodes.

    The option stays configured and applies again at the next start. A voter that abstains accepts the members' term.
    """
    async with connected(CmapClient(settings)) as client:
        await client.set("quorum.cancel_wait_for_all", cmap.CmapType.U8, 1)


async def set_expected_votes(settings: NodeSettings, votes: int) -> None:
    """Change the partition's expected votes. They rise again as nodes join, and a restart resets them."""
    async with connected(VotequorumClient(settings)) as client:
        await client.set_expected(votes)


@dataclass(frozen=True)
class QuorumNode:
    nodeid: int
    name: str
    state: str


@dataclass(frozen=True)
class Quorum:
    """The quorum state of a node's partition, with its vote counts."""

    quorate: bool
    votes: Votes
    nodes: Sequence[QuorumNode]

    @property
    def members(self) -> list[int]:
        return [node.nodeid for node in self.nodes if node.state == "member"]


async def quorum(settings: NodeSettings) -> Quorum:
    listed = await node_list(settings)
    async with connected(QuorumClient(settings, on_event=_ignore)) as client:
        await client.type()
        quorate = await client.quorate()
    votes, states = await read_vote_table(settings, listed)
    nodes = [QuorumNode(nodeid, node.name, states.get(nodeid, "dead")) for nodeid, node in listed.items()]
    return Quorum(quorate, votes, nodes)


async def read_vote_table(settings: NodeSettings, nodes: Iterable[int]) -> tuple[Votes, dict[int, str]]:
    """Return the vote counts, and the state of each of the nodes that has been seen since this node started."""
    of, states, tie_breaker = {}, {}, ""
    async with connected(VotequorumClient(settings)) as client:
        own = await client.info(0)
        for node in nodes:
            try:
                info = await client.info(node)
            except CorosyncError as error:
                if error.code != CsError.NOT_EXIST:
                    raise
            else:
                of[node], states[node] = info.votes, _STATES.get(info.state, f"state {info.state}")
    if own.flags & INFO_AUTO_TIE_BREAKER:
        tie_breaker = str((await read_map(settings, [_TIE_BREAKER])).get(_TIE_BREAKER) or "lowest")
    return Votes(own.expected_votes, own.total_votes, own.quorum, of, tie_breaker), states


async def device_votes(settings: NodeSettings) -> bool | None:
    """Return whether the quorum device votes for this node, or None if it is not running."""
    async with connected(VotequorumClient(settings)) as client:
        flags = (await client.info(0)).flags
    return bool(flags & INFO_QDEVICE_CAST_VOTE) if flags & (INFO_QDEVICE_CAST_VOTE | INFO_QDEVICE_ALIVE) else None


@dataclass(frozen=True)
class Process:
    """A member of a closed process group (CPG)."""

    group: str
    node: str
    pid: int


async def processes(settings: NodeSettings) -> list[Process]:
    nodes = await node_list(settings)
    async with connected(CpgClient(settings, on_deliver=_ignore, on_confchg=_ignore)) as client:
        entries = await client.processes()
    return [
        Process(
            entry.group.rstrip(b"\0").decode("utf-8", "replace"),
            nodes[entry.nodeid].name if entry.nodeid in nodes else str(entry.nodeid),
            entry.pid,
        )
        for entry in entries
    ]


async def reload(settings: NodeSettings) -> str:
    """Make the membership daemons reload corosync.conf, and return why the local one refused the file, or "".

    The request travels through the ring. While that is stalled, the result is not awaited.
    """
    has_begun = asyncio.Event()
    tracker = CmapClient(settings, on_event=lambda _event: has_begun.set())
    async with connected(tracker) as keys, connected(CfgClient(settings)) as client:
        await keys.track(_RELOADING, cmap.TRACK_ADD | cmap.TRACK_MODIFY)
        await client.reload()
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(has_begun.wait(), RING_QUERY_TIMEOUT)
        if not has_begun.is_set() or await keys.get(_RELOADING) or await keys.get("config.reload_status") == CsError.OK:
            return ""
        return str(await keys.get("config.reload_error_message") or "")


def _ignore(*event: object) -> None:
    """Do nothing: the callback for membership service notifications that are not needed."""
