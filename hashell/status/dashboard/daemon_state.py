"""Status information that is not in the CIB, but comes from the daemons."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from hashell.client.fencing.history import FencingEvent
from hashell.lightclass import dataclass, field, replace
from hashell.status.membership.absent_nodes import Membership

if TYPE_CHECKING:
    from hashell.model.faults import ActiveFault
    from hashell.model.replica_state import Replica
    from hashell.model.wait_reasons import Wait
    from hashell.stack.wire.cib.storage_report import StorageReport
    from hashell.status.dashboard.problem import Problem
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
    replicas: tuple[Replica, ...] | None = None  #: None if no reports were requested
    unresponsive_since: int = 0  #: epoch seconds, 0 = unknown
    ring: RingView | None = None
    failure_rates: Mapping[str, tuple[int, int]] = field(default_factory=dict)  # by failure: how often, and since when
    failed_checks: tuple[Problem, ...] = ()  #: of the health checks that root's monitor runs

    def change_key(self) -> object:
        """Return a value that changes with everything but the ring's statistics."""
        return replace(self, ring=None), self.ring and self.ring.change_key()

    def with_ring(self, ring: RingView | None) -> DaemonState:
        """Return this state with the parts that come from the membership daemon. They are empty without a ring."""
        if ring is None:
            return replace(self, ring=None, voters={}, node_lists=None, unable_to_join=(), membership=Membership())
        state = replace(self, ring=ring, voters=ring.voters, node_lists=ring.lists)
        return replace(state, unable_to_join=ring.shut_out, membership=ring.membership)
