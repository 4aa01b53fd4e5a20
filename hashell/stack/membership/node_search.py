"""Lets an abstaining voter leave its ring for a node that it can hear, but that cannot join that ring. No I/O.

If only the link between the nodes has failed, Totem keeps whichever ring forms first. The voter could thus stay with an
outdated node, while the current one lacks its vote. See docs/internals/commits.md.
"""

from __future__ import annotations

from hashell.stack.effects import Effect, LogLine
from hashell.stack.membership.totem.state_machine import Totem
from hashell.stack.membership.witness import Witness

_MARGIN_SECONDS = 2.0
#: If no node qualifies, the voter changes sides at intervals that double this many times.
_DOUBLINGS = 3
#: Leaving one ring and forming another takes at most this many attempts.
_ATTEMPTS = 3


class NodeSearch:
    """Filters a voter's packets. It leaves a ring by ignoring its nodes, until it has joined another node."""

    def __init__(self, witness: Witness, totem: Totem, out: list[Effect]) -> None:
        self._witness, self._totem, self._out = witness, totem, out
        self._first_heard: float | None = None  #: when an absent node began to call during this abstention
        self._last_heard = 0.0
        self._searches = 0  #: since the vote last gave quorum
        self._ignored: frozenset[int] = frozenset()
        self._ignored_until = 0.0

    def admit(self, sender: int, now: float, *, is_quorate: bool) -> bool:
        """Return whether Totem may process a packet from `sender`."""
        present = frozenset(self._witness.nodes).intersection(self._totem.memb_list)
        if now < self._ignored_until and present <= self._ignored:
            return sender not in self._ignored
        self._ignored_until = 0.0
        if is_quorate:
            self._searches = 0
        if is_quorate or not present or present != self._witness.refused_nodes:
            self._first_heard = None
        elif sender in self._witness.nodes and sender not in present:
            self._handle_caller(sender, present, now)
        return True

    def _handle_caller(self, caller: int, present: frozenset[int], now: float) -> None:
        """Leave the ring once the absent node has called for longer than it takes to join."""
        config = self._totem.config
        join_seconds = config.token + config.consensus + _MARGIN_SECONDS
        if self._first_heard is None or now - self._last_heard > join_seconds:
            self._first_heard = now
        self._last_heard = now
        if now - self._first_heard < join_seconds * 2 ** min(self._searches, _DOUBLINGS):
            return
        self._first_heard = None
        self._searches += 1
        self._ignored, self._ignored_until = present, now + _ATTEMPTS * join_seconds
        text = f"the voter leaves its ring for node {caller}, which cannot join it: no member has the required CIB term"
        self._out.append(LogLine("notice", text))
