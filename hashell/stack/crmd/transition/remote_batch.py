"""Lets the DC run the scheduler once for many connecting remote nodes, instead of once for every few.

A newly connected remote node would normally abort the transition. The DC instead waits for the transition's other
remote connections. The wait is limited, because a node may be down.
"""

from __future__ import annotations

from hashell.stack.crmd.context import Context
from hashell.stack.crmd.graph.transition import Action, Transition
from hashell.stack.effects import SetTimer

TIMER = "newcomers"
# Seconds after which a batch ends: without progress, and in total.
_STUCK, _LIMIT = 5.0, 60.0


class RemoteBatch:
    """Collects newly connected remote nodes, so that one scheduler run handles them all instead of one each."""

    def __init__(self, context: Context) -> None:
        self._ctx = context
        self._names: dict[str, None] = {}
        self._since = 0.0
        self._steps: list[Action] = []  # outstanding probes and starts of connections
        self._left = 0  # their number at the last check

    def expect(self, graph: Transition) -> None:
        """Record which Pacemaker Remote connections a new transition will probe or start.

        The DC waits for them together, so that it need not rerun the scheduler for each node that connects.
        """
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
        """Whether the DC can stop waiting for more remote nodes to connect, and run the scheduler for all of them.

        This is true once at least one has connected and the current transition has no more connections to open.
        """
        return self.waiting and not any(
            not step.confirmed and step.resource_id.lower() not in self._names for step in self._steps
        )

    def stuck(self) -> bool:
        """Return whether the DC should stop waiting for more remote nodes to connect before it reschedules.

        It should if no connection has progressed since the last check, or the total wait has reached its limit. While
        connections remain, this call also schedules the next check.
        """
        before = self._left
        self._check_progress()
        return self.waiting and (self._left >= before or self._ctx.now - self._since >= _LIMIT)


def _is_step(action: Action) -> bool:
    """Return whether an action probes or starts the connection resource of a Pacemaker Remote node."""
    return action.counted_as == "connection" and not action.interval_ms and action.task in ("start", "monitor")
