"""Describes members that have not joined the DC, for `status`, `why` and `cluster health`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import dataclass
from hashell.model.hints import Remedy
from hashell.model.values.scalars import integer_of
from hashell.status.time_formats import format_clock

if TYPE_CHECKING:
    from hashell.stack.pengine import Node, WorkingSet

# Seconds within which the controller of a starting node normally follows it into the membership.
_GRACE = 30


@dataclass(frozen=True)
class MissingController:
    """A pending node that runs no controller. `deadline` is a clause that states when it is fenced, if ever."""

    text: str
    deadline: str
    remedy: Remedy
    is_overdue: bool
    repair: str = ""  #: replaces the advice to restart the cluster services, where that is unsafe


def find_missing_controller(ws: WorkingSet, node: Node) -> MissingController | None:
    """Describe a pending node without a controller. Return None for any other node."""
    if not node.pending or node.unclean:
        return None
    state = next((each for each in ws.cib.iterfind("status/node_state") if each.get("id") == node.id), None)
    if state is None or state.get("crmd", "offline").lower() not in ("offline", "0"):
        return None
    if not ws.fencing_enabled:
        text = f"{node.name} is pending: its controller has exited, so its resources run unmonitored"
        repair = f"repair or power off {node.name}; restarting only its cluster services can start resources twice"
        deadline = "there is no deadline, because fencing is disabled"
        return MissingController(text, deadline, Remedy(), is_overdue=True, repair=repair)
    since = integer_of(state, "in_ccm") or 0  # older feature sets record only "true"
    if not ws.node_pending_ms:
        deadline = "there is no deadline, because node-pending-timeout is 0"
    elif not ws.quorate:
        deadline = "node-pending-timeout cannot fence it without quorum"
    elif since == 1:
        deadline = "there is no deadline, because its controller has run and left"
    elif not since:
        deadline = "the CIB does not show whether or when node-pending-timeout expires"
    else:
        expiry = format_clock(since + ws.node_pending_ms // 1000, ws.now_s())
        deadline = f"it is due to be fenced when node-pending-timeout expires at {expiry}"
    return MissingController(
        f"{node.name} is pending: it is a member, but its controller has not joined",
        deadline,
        Remedy("node fence", node.name) if ws.quorate else Remedy(),
        is_overdue=0 < since <= ws.now_s() - _GRACE,
    )
