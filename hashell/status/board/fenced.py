"""The fencing that explains how nodes are: they are away since, or were fenced a few minutes ago."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from lxml import etree

    from hashell.client.fencing import FencingEvent
    from hashell.status.board.views import NodeView

#: For so many seconds it is told of a node that is back, too: whoever has just come wants to know it.
LATELY = 600.0


def explaining(
    fencing: Iterable[FencingEvent], nodes: Iterable[NodeView], cib: etree._Element, now: float
) -> tuple[FencingEvent, ...]:
    """The last fencing of each such node. now: epoch seconds.

    A node that was stopped in good order keeps its history, and one that was fenced loses it.
    """
    last: dict[str, FencingEvent] = {}
    for event in sorted(fencing, key=lambda each: each.moment):
        if event.state == "success" and event.action != "on":
            last[event.target] = event
    histories = cib.iterfind("status/node_state") if last else ()
    forgotten = {state.get("uname") for state in histories if state.find("lrm") is None}
    states = {node.name: node.state for node in nodes if node.state != "UNCLEAN"}
    return tuple(
        event
        for name, event in last.items()
        if name in states and (name in forgotten if states[name] == "offline" else abs(now - event.when) < LATELY)
    )
