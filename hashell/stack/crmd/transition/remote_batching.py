"""Batching the arrivals of remote nodes into one new transition.

Otherwise the first connection aborts each transition, and every few nodes cost a scheduler run. The wait for the
remaining connections is limited, because a node may be down.
"""

from __future__ import annotations

from hashell.stack.crmd.shared_controller_state import Context
from hashell.stack.crmd.transition.graph import Action, Transition
from hashell.stack.effects import SetTimer

TIMER = "newcomers"
# Seconds after which a batch ends: without progress, and in total.
_STUCK, _LIMIT = 5.0, 60.0


class RemoteBatch:
    """The remote nodes that have connected since the current transition was computed."""

    def __init__(self, context: Context) -> None:
        self._ctx = context
        self._names: dict[str, None] = {}
        self._since = 0.0
        self._steps: list[Action] = []  # outstanding probes and starts of connections
        self._left = 0  # their number at the last check

    def expect(self, graph: Transition) -> None:
        """Start tracking the remote connections that a new transition probes or starts."""
        self._names.clear()
        self._steps = [action for action in graph.actions.values() if _is_step(action)]

    def came(self, node: str) -> None:
        first = not self._names
        self._names[node.lower()] = None
        if first:
            self._since = self._ctx.now
            self._check_progress()

    def _check_progress(self) -> None:
        self._steps = [step for step in self._steps if not step.confirmed]
        self._left = len(self._steps)
        if self._left:
            self._ctx.emit(SetTimer(TIMER, _STUCK))

    @property
    def waiting(self) -> bool:
        return bool(self._names)

    @property
    def complete(self) -> bool:
        """Whether at least one remote node has connected and the transition has no more connections to open."""
        return self.waiting and not any(
            not step.confirmed and step.resource_id.lower() not in self._names for step in self._steps
        )

    def stuck(self) -> bool:
        """Return whether the transition's remaining remote connections have stalled or timed out.

        This also restarts the timer for the next check.
        """
        before = self._left
        self._check_progress()
        return self.waiting and (self._left >= before or self._ctx.now - self._since >= _LIMIT)


def _is_step(action: Action) -> bool:
    """Return whether the action probes or starts a remote connection."""
    return action.counted_as == "connection" and not action.interval_ms and action.task in ("start", "monitor")
