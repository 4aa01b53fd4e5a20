"""A snapshot of a cluster with the data for all of the monitor's tabs."""

from __future__ import annotations

import time
from collections.abc import Iterator
from typing import TYPE_CHECKING

from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.lightclass import dataclass, field
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import board_of, read_full_status, with_daemon_state
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.listing.node_attributes import expected_value, shown_attributes

if TYPE_CHECKING:
    from hashell.stack.pengine import WorkingSet
    from hashell.status.membership.ring_status import RingView


@dataclass(frozen=True)
class AttributeView:
    """A node attribute. `expected` is the value that a ping resource sets when all its targets are reachable."""

    node: str
    name: str
    value: str
    expected: int | None = None

    @property
    def is_degraded(self) -> bool:
        return self.expected is not None and (not self.value.isdigit() or int(self.value) < self.expected)


@dataclass(frozen=True)
class TicketView:
    id: str
    granted: bool
    standby: bool
    last_granted: int  #: epoch seconds, -1 = never


@dataclass(frozen=True)
class Snapshot:
    """The cluster status at one moment, ready for display, together with the CIB it was derived from.

    `when` is that moment, in epoch seconds.
    """

    board: Board = field(default_factory=Board)
    cib: etree._Element | None = None
    when: float = 0.0
    title: str = ""  #: of a saved input or a simulation
    daemons: DaemonState = field(default_factory=DaemonState)
    attributes: tuple[AttributeView, ...] = ()
    tickets: tuple[TicketView, ...] = ()
    changed: frozenset[tuple[str, str]] | None = None  # (node id, resource) of changed histories; None if unknown
    is_reduced: bool = False  # the host that sent it runs a release whose daemons' state cannot be read

    @property
    def ring(self) -> RingView | None:
        return self.daemons.ring


def snapshot_of(
    cib: etree._Element,
    fencing: tuple[FencingEvent, ...] = (),
    *,
    when: float | None = None,
    title: str = "",
    ring: RingView | None = None,
) -> Snapshot:
    """Build the snapshot of a past or simulated state. A present one comes from `Reader`.

    The CIB is evaluated at the time `when`, in epoch seconds, by default now.
    """
    moment = time.time() if when is None else when
    ws, daemons = read_full_status(cib, moment), DaemonState(fencing).with_ring(ring)
    board = with_daemon_state(board_of(ws, cib), cib, daemons, moment)
    return Snapshot(board, cib, moment, title, daemons, tuple(_attributes(ws)), tuple(_tickets(ws)))


def _attributes(ws: WorkingSet) -> Iterator[AttributeView]:
    for node in ws.nodes:
        for name, value in shown_attributes(node).items():
            yield AttributeView(node.name, name, value, expected_value(ws, node, name))


def _tickets(ws: WorkingSet) -> Iterator[TicketView]:
    for ticket in sorted(ws.tickets.values(), key=lambda one: one.id):
        yield TicketView(ticket.id, ticket.granted, ticket.standby, ticket.last_granted)
