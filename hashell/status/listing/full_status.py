"""The whole status of a cluster: nodes, then resources (docs/protocols/scheduler-actions.md 18)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.status.listing.display import Display
from hashell.status.listing.failures import shown_failures, write_failcounts, write_failed_actions
from hashell.status.listing.node_attributes import write_attributes
from hashell.status.listing.node_list import write_nodes
from hashell.status.listing.resource_list import write_resources

if TYPE_CHECKING:
    from hashell.stack.pengine import WorkingSet
    from hashell.status.listing.outline import Outline


def write_status(ws: WorkingSet, out: Outline, heading: str, display: Display) -> None:
    """Write the node and resource lists under `heading`, optionally with node attributes and failures."""
    out.begin(heading)
    if write_nodes(ws, out, display):
        out.blank()
    out.begin("Full List of Resources")
    write_resources(ws, out, display)
    out.end()
    if display.attributes:
        write_attributes(ws, out, display)
    if display.failcounts:
        write_failcounts(ws, out, display)
        if shown_failures(ws):
            out.blank()
            write_failed_actions(ws, out)
    out.end()
