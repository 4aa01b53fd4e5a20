"""The transition summary: what is going to be done to nodes and resources, and why.

See docs/protocols/scheduler-actions.md 17.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from hashell.stack.pengine import resource_changes

if TYPE_CHECKING:
    from hashell.stack.pengine import WorkingSet
    from hashell.status.listing.outline import Outline


# The task for fencing that the scheduler requires but no device can perform.
CANNOT_FENCE = "Cannot fence"


def write_summary(ws: WorkingSet, out: Outline) -> None:
    """Write a crm_simulate-style "Transition Summary": node actions such as fencing, then resource changes."""
    out.begin("Transition Summary")
    for action in node_actions(ws):
        out.item(str(action))
    changes = resource_changes(ws)
    width = details = 5
    for change in changes:
        if len(change.id) > width:
            width = len(change.id) + 2
        details = max(details, len(change.details))
    for change in changes:
        reason = f"  {change.reason}" if change.reason else ""
        out.item(f"{change.kind:<8}   {change.id:<{width}}   ( {change.details:>{details}} ){reason}")
    out.end()


class NodeAction(NamedTuple):
    """A scheduled action on a node. `task` is `Shutdown`, `Fence (ACTION)` or `CANNOT_FENCE`."""

    task: str
    node: str
    reason: str
    launcher: str = ""  #: the resource that the node runs in

    @property
    def fences(self) -> bool:
        """Whether this action fences the node. Unfencing does not count."""
        return self.task not in ("Shutdown", "Fence (on)", CANNOT_FENCE)

    def __str__(self) -> str:
        where = f" (resource: {self.launcher})" if self.launcher else ""
        return f"{self.task} {self.node}{where} '{self.reason}'"


def node_actions(ws: WorkingSet) -> list[NodeAction]:
    """Return the required fencing and shutdown actions, newest first."""
    found = []
    for action in reversed(ws.actions):
        if action.rsc is not None or action.optional or action.node is None or action.reason is None:
            continue
        if action.task == "do_shutdown":
            task = "Shutdown"
        elif action.task == "stonith":
            task = f"Fence ({action.meta.get('stonith_action')})"
        else:
            continue
        remote = action.node.remote if action.node.is_guest() else None
        launcher = remote.launcher.id if remote is not None and remote.launcher is not None else ""
        found.append(NodeAction(task, action.node.name, action.reason, launcher))
    return found
