"""Status information that is not in the CIB: fencing history, membership and controller responsiveness."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from hashell.client.fencing.history import FencingEvent
from hashell.lightclass import dataclass, field, replace
from hashell.status.dashboard.hung_controller import AGAIN_SECONDS, ANSWER_SECONDS
from hashell.status.membership.absent_nodes import Membership

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.client.cluster import Cluster
    from hashell.model.faults import ActiveFault
    from hashell.model.wait_reasons import Wait
    from hashell.stack.wire.cib.storage_report import StorageReport
    from hashell.status.membership.lease_view import LeaseView
    from hashell.status.membership.node_lists import NodeLists
    from hashell.status.membership.ring_status import RingView


@dataclass(frozen=True)
class DaemonState:
    """State reported by the daemons rather than the CIB. Unavailable parts are empty."""

    fencing: Sequence[FencingEvent] = ()  #: newest first
    voters: Mapping[str, bool] = field(default_factory=dict)  # for each voter, whether it is a current member
    lease: LeaseView | None = None  # of the queried node, if it supports leases
    node_lists: NodeLists | None = None
    unable_to_join: tuple[str, ...] = ()  # nodes that keep failing to join the membership
    unresponsive_controller: str | None = None  # the result of `Cluster.find_unresponsive_controller`
    membership: Membership = field(default_factory=Membership)
    waits: tuple[Wait, ...] = ()  #: as the DC publishes them
    storage: Sequence[StorageReport] = ()
    faults: tuple[ActiveFault, ...] = ()


def daemon_state_from_ring(
    fencing: Sequence[FencingEvent], ring: RingView | None, lease: LeaseView | None
) -> DaemonState:
    """Bundle the status data that the CIB lacks: fencing history, Corosync membership and fencing lease state.

    No daemon is queried. `ring` is the membership data, or None if it is unavailable.
    """
    return (
        DaemonState(fencing, lease=lease)
        if ring is None
        else DaemonState(fencing, ring.voters, lease, ring.lists, ring.shut_out, membership=ring.membership)
    )


async def query_daemon_state(cluster: Cluster) -> tuple[DaemonState, _Element]:
    """Query the cluster daemons for status that is not in the CIB, then read the CIB, and return both.

    Daemons that do not answer in time are skipped. Raises HashellError.
    """
    beside = await _query_concurrently(cluster) if cluster.live else DaemonState()
    cib = await cluster.cib()
    if beside.unresponsive_controller == "" and cib.find("status/node_state[@join='member']") is not None:
        # A DC may have been elected since the first query.
        beside = replace(beside, unresponsive_controller=await cluster.find_unresponsive_controller(AGAIN_SECONDS))
    if cluster.live and beside.unresponsive_controller is None:
        from hashell.client.dc_waits import read_waits

        beside = replace(beside, waits=await read_waits(cluster.source))
    return beside, cib


async def _query_concurrently(cluster: Cluster) -> DaemonState:
    import asyncio  # these imports would double the time to show the status of a CIB file
    import contextlib

    from hashell.client.faults import read_faults
    from hashell.status.membership.lease_view import lease_of
    from hashell.status.membership.queries import (
        RING_QUERY_TIMEOUT,
        node_lists_of,
        read_excluded_nodes,
        read_membership,
        voters_of,
    )

    async def history() -> Sequence[FencingEvent]:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(RING_QUERY_TIMEOUT):
                return await cluster.fencing_history()
        return ()

    source = cluster.source
    asked = (history(), voters_of(source), lease_of(source), node_lists_of(source), read_excluded_nodes(source))
    others = asyncio.gather(*asked, cluster.find_unresponsive_controller(ANSWER_SECONDS))
    parts, membership, storage, faults = await asyncio.gather(
        others, read_membership(source), cluster.storage_reports(), read_faults(source)
    )
    return DaemonState(*parts, membership=membership, storage=storage, faults=faults)
