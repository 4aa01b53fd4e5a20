"""Detects a node that rejoins with a boot that a fencing has ended, so that it is fenced again. No I/O.

A suspended guest may have been resumed, or an isolated host reconnected. Its resources then run beside their
successors. The fencers act by themselves, because that node may win the election for DC.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import takewhile

from lxml import etree

from hashell.stack.effects import Effect, SetTimer
from hashell.stack.stonithd.history import History
from hashell.stack.stonithd.membership_view import MembershipView
from hashell.stack.wire.stonithd.operation import A_FENCER, A_HUMAN, FenceOp, State

TIMER = "revived"
# Seconds between the turns of the fencers, so that normally only the first one acts, and between its attempts.
_TURN_SECONDS, _RETRY_SECONDS = 1.0, 10.0


class Revivals:
    def __init__(self, local: str, history: History, ring: MembershipView) -> None:
        self._local, self._history, self._ring = local, history, ring
        self._earlier: dict[str, str] = {}  #: by node, the id of its last fencing or confirmation before it joined

    def handle_join(self, node: str) -> None:
        if fencings := self._list_fencings(node):
            self._earlier[node] = fencings[0].id

    def handle_greeting(self, node: str, members: Sequence[str]) -> list[Effect]:
        """Schedule this fencer's turn if a greeting shows a revived boot."""
        if node == self._local or self.find_undone_fencing(node) is None:
            return []
        turn = sum(name < self._local for name in members if name != node)
        return [SetTimer(f"{TIMER}:{node}", turn * _TURN_SECONDS)]

    def schedule_retry(self, node: str) -> Effect:
        return SetTimer(f"{TIMER}:{node}", _RETRY_SECONDS)

    def find_undone_fencing(self, node: str) -> FenceOp | None:
        """Return the fencing that a node's announced boot has outlived, if it still has to be repeated.

        A manual confirmation ends no boot, but one that follows the node's return ends the attempts, as a fencing does.
        """
        fencings = self._list_fencings(node)
        last = next((op for op in fencings if op.delegate != A_HUMAN), None)
        if last is None or fencings[0].id != self._earlier.get(node):
            return None
        fencer = self._ring.get_fencer(node)
        is_same_run = bool(last.mark) and (last.mark == fencer.mark or fencer.is_successor_of(last.mark))
        # A watchdog does not reset a host whose cluster services have stopped, so a new start proves nothing.
        is_same_boot = bool(last.boot) and last.boot == fencer.boot and last.delegate.lower() != node.lower()
        return last if is_same_run or is_same_boot else None

    def _list_fencings(self, node: str) -> list[FenceOp]:
        """Return a node's successful fencings since the DC last readmitted it by unfencing, newest first."""
        done = (op for op in self._history.newest_first(node) if op.state == State.DONE)
        recent = takewhile(lambda op: not (op.action == "on" and op.by_controller), done)
        return [op for op in recent if op.action != "on"]


def build_request(undone: FenceOp) -> etree._Element:
    """Return the request that repeats a fencing. It waives the devices' delays, because there is no race to decide."""
    return etree.Element("stonith_command", st_clientname=A_FENCER, st_target=undone.target, st_delay="-1")
