"""Tracks the nodes whose controller keeps refusing the DC's actions.

A refusal is normal around a join, and is not recorded in the CIB. The DC repeats the action, so a node that never
accepts it would otherwise look healthy. This relies only on the refusal, which every release and Pacemaker send.
"""

from __future__ import annotations

from collections.abc import Iterator

from hashell.model.values.ids import base_name
from hashell.model.wait_reasons import Expiry, Wait, WaitReason
from hashell.stack.crmd.graph.transition import Action, Transition

#: Seconds after which repeated refusals are reported as a problem.
_TIMEOUT = 15.0


class Refusals:
    """The actions that nodes have refused and that the DC still needs. Times are monotonic seconds."""

    def __init__(self) -> None:
        self._refused: dict[tuple[str, str], tuple[float, str]] = {}  # by node and key: first refusal and resource

    def record(self, action: Action, now: float, *, is_refused: bool) -> None:
        """Record a node's answer to an action."""
        if is_refused:
            self._refused.setdefault((action.node, action.key), (now, base_name(action.resource_id)))
        else:
            self._refused.pop((action.node, action.key), None)

    def forget_unneeded(self, graph: Transition) -> None:
        """Forget the actions that a new transition does not repeat."""
        if self._refused:
            needed = {(action.node, action.key) for action in graph.actions.values()}
            self._refused = {key: entry for key, entry in self._refused.items() if key in needed}

    def clear(self) -> None:
        self._refused.clear()

    def list_waits(self, now: float) -> Iterator[Wait]:
        """Yield one wait per refusing node, which names the action that it has refused for longest."""
        for node in dict.fromkeys(node for node, _ in self._refused):
            entries = [(since, key, id) for (name, key), (since, id) in self._refused.items() if name == node]
            since, key, _ = min(entries)
            resources = tuple(sorted({id for _, _, id in entries}))
            yield Wait(WaitReason.REFUSAL, Expiry.ALERT, now - since, since + _TIMEOUT - now, (node,), key, resources)
