"""Checks the node to which a change would move a libvirt guest, because a failed migration reboots the guest."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing
from typing import TYPE_CHECKING

from hashell.client.connection import Connection
from hashell.client.sources import LiveSource, Source
from hashell.model.hazards import Hazard
from hashell.model.hints import Advice
from hashell.model.query import CibQuery
from hashell.model.values.ids import base_name
from hashell.model.workloads import profile_of
from hashell.operations.harm import Harm, Risk
from hashell.prediction.plan import plan_of

if TYPE_CHECKING:
    from lxml.etree import _Element

#: Seconds for the tests on a host, as in `cluster health`.
_TIMEOUT = 15.0


def find_unfit_targets(before: _Element, after: _Element, source: Source | None) -> Iterator[Risk]:
    """Yield a hazard for each thing that a guest lacks on the node to which a change moves it. Raises HashellError.

    A node that cannot be inspected, as without root, gives only a note.
    """
    if not isinstance(source, LiveSource) or not (moves := _list_moves(after)):
        return
    if not (moves := moves - _list_moves(before)):
        return
    from hashell.health.context import Context, Scope
    from hashell.health.host_checks import inspect_hosts
    from hashell.health.results import State

    with closing(Connection(place=lambda: source)) as connection:
        context = Context(connection, Scope(peers=False))
        access = context.connect(sorted({node for _, node in moves}), _TIMEOUT)
        checks = inspect_hosts(context, access, {guest for guest, _ in moves})
    for check in checks:
        if check.excludes_node and (check.resource, check.node) in moves:
            message = f"{check.message}, so its move will fail, and {check.resource} will be shut down or rebooted"
            yield Risk(Harm.DATA_LOSS, message, Advice("before the move, ") + check.advice, hazard=Hazard.UNFIT_TARGET)
        elif check.state is State.UNKNOWN:
            yield Risk(Harm.STOP, f"the target of a guest's move is unchecked: {check.message}")


def _list_moves(cib: _Element) -> set[tuple[str, str]]:
    """Return each running guest that the scheduler would move, with its target node."""
    query = CibQuery(cib)
    guests = {each.get("id") for each in query.primitives() if profile_of(query.agent(each)).guest_parameter}
    changes = plan_of(cib).possible if guests else []
    moves = ((base_name(each.id), each.target) for each in changes if each.kind in ("Migrate", "Move"))
    return {(guest, node) for guest, node in moves if guest in guests}
