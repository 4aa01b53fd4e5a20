"""Rejoining when a Pacemaker DC processes a fencing result after the fenced node has already returned.

That DC discards the node's join state and history, treats it as pending, and starts nothing that needs a probe there.
It sends no new join offer. It may get the result later than this node, so the CIB is checked repeatedly.
"""

from __future__ import annotations

from collections.abc import Callable

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.stack.crmd.membership.peers import OURS
from hashell.stack.crmd.shared_controller_state import Context
from hashell.stack.crmd.state_tables import State
from hashell.stack.effects import SetTimer

REJOIN_TIMER = "rejoin"
# First and last polling interval in seconds. The interval doubles each time.
_FIRST, _LAST = 0.5, 64.0


class RejoinAfterFencing:
    """Polls the CIB and rejoins if it shows this node as not joined."""

    def __init__(self, context: Context, announce: Callable[[], None]) -> None:
        self._ctx = context
        self._send_announcement = announce
        self._pause = _FIRST

    def outlived_fencing(self) -> None:
        """Rejoin the DC after a late report that this node was fenced, if any peer runs Pacemaker.

        Also start polling the CIB, in case the DC discards this node's join state later.
        """
        if any(peer.make != OURS for peer in self._ctx.peers.active() if peer.name != self._ctx.name):
            self._pause = _FIRST
            if self._ctx.state is State.NDC:
                self._announce()  # promotions elsewhere do not wait for probes, so there is no time to check first
            self._ctx.emit(SetTimer(REJOIN_TIMER, self._pause))

    def look(self) -> None:
        """Query this node's join state in the CIB and schedule the next check."""
        path = f"/cib/status/node_state[@id='{self._ctx.node_id}'][@join='down']"
        self._ctx.cib("cib_query", path, None, CallOption.XPATH, self._handle_join_state)
        self._pause *= 2
        if self._pause <= _LAST:
            self._ctx.emit(SetTimer(REJOIN_TIMER, self._pause))

    def _handle_join_state(self, rc: int, _state: etree._Element | None) -> None:
        if not rc and self._ctx.state in (State.NDC, State.PEN) and self._ctx.dc:
            self._announce()

    def _announce(self) -> None:
        self._ctx.log(
            "notice",
            f"DC {self._ctx.dc} may consider this node fenced although the node is running; "
            f"rejoining so that the DC learns the node's state",
        )
        self._send_announcement()
