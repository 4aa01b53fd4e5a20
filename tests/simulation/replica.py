"""The agent of a replicated database on one node: its role and its promotion score."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.result_codes import OcfCode
from tests.simulation.sites import REPLICATED

if TYPE_CHECKING:
    from tests.simulation.node import Node

_SCORE = f"master-{REPLICATED}"


class Replica:
    """`primary` is true from the beginning of a promotion to the end of a demotion or stop."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self.primary = False

    def record_start(self, action: str) -> None:
        if action == "promote":
            self._node.world.judge.promoting(self._node)
            self.primary = REPLICATED in self._node.machine.active
        elif action == "demote" and self.primary:
            self._node.world.judge.stopping("the primary", self._node)

    def ended(self, action: str, code: int) -> int:
        """Return the agent's exit code, given the code that an unpromotable resource would return."""
        if action == "notify":
            return code
        runs = REPLICATED in self._node.machine.active
        if code == OcfCode.OK and action in ("demote", "stop"):
            self.primary = False
        if code == OcfCode.OK or not runs:
            self._node.world.update_attribute(self._node, self._node, _SCORE, self._score() if runs else None)
        if code != OcfCode.OK or action in ("start", "stop"):
            return code
        if not runs:
            return OcfCode.NOT_RUNNING
        return OcfCode.PROMOTED if action == "monitor" and self.primary else code

    def _score(self) -> str:
        return "10" if self.primary else "5"
