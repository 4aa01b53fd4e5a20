"""A node joins once more when a DC of Pacemaker has taken a fencing of its former life for one of the present.

That DC forgets the node's join and history, takes it for pending, and starts nothing that has to be probed there.
It makes no offer by itself. It may hear of the fencing later than we do, so we look several times.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.document import CallOption
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.fsa import State
from hashell.stack.crmd.join.client import Joiner
from hashell.stack.crmd.membership.peers import OURS
from hashell.stack.effects import SetTimer

REJOIN_TIMER = "rejoin"
#: Seconds before the first look; each pause is twice the one before, up to the last.
_FIRST, _LAST = 0.5, 64.0


class Rejoining:
    """Looks whether the CIB has this node as one that has not joined."""

    def __init__(self, context: Context, joiner: Joiner) -> None:
        self._ctx = context
        self._joiner = joiner
        self._pause = _FIRST

    def outlived_fencing(self) -> None:
        """This node was told as fenced, and goes on."""
        if any(peer.make != OURS for peer in self._ctx.peers.active() if peer.name != self._ctx.name):
            self._pause = _FIRST
            if self._ctx.state is State.NDC:
                self._announce()  # a promotion elsewhere waits for no probe, so there is no time to look first
            self._ctx.emit(SetTimer(REJOIN_TIMER, self._pause))

    def look(self) -> None:
        """A pause is over."""
        path = f"/cib/status/node_state[@id='{self._ctx.node_id}'][@join='down']"
        self._ctx.cib("cib_query", path, None, CallOption.XPATH, self._found)
        self._pause *= 2
        if self._pause <= _LAST:
            self._ctx.emit(SetTimer(REJOIN_TIMER, self._pause))

    def _found(self, rc: int, _state: etree._Element | None) -> None:
        if not rc and self._ctx.state in (State.NDC, State.PEN) and self._ctx.dc:
            self._announce()

    def _announce(self) -> None:
        self._ctx.log("notice", f"{self._ctx.dc} may take this node for fenced: joining anew")
        self._joiner.announce()
