"""The changes that partitions with quorum have made to the configuration and the tickets, and which nodes have them.

A change counts as soon as a node applies it, because no survivor can know whether its reply was sent. Terms and the
voter's record play no part.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from lxml import etree

if TYPE_CHECKING:
    from tests.simulation.daemons.process import Process
    from tests.simulation.node import Node


class _State(NamedTuple):
    epoch: str  #: tells a change from its reversal
    configuration: bytes
    tickets: bytes


def _serialize(cib: etree._Element, path: str) -> bytes:
    return b"".join(etree.tostring(each, method="c14n") for each in cib.iterfind(path))


class QuorumLog:
    def __init__(self) -> None:
        self._states: dict[Process, _State] = {}  #: by CIB manager
        self._known: set[_State] = set()  #: the results of all changes
        self._latest: _State | None = None
        self._holders: set[Node] = set()  #: the nodes that have had the latest state

    def record_copy(self, manager: Process, cib: etree._Element, *, is_quorate: bool) -> None:
        """Note a manager's CIB after any event."""
        before, epoch = self._states.get(manager), cib.get("epoch", "")
        configuration = before.configuration if before and before.epoch == epoch else _serialize(cib, "configuration")
        state = self._states[manager] = _State(epoch, configuration, _serialize(cib, "status/tickets/*"))
        if is_quorate and before and before[1:] != state[1:] and state not in self._known:
            self._known.add(state)
            self._latest, self._holders = state, set()
        if self._latest and (state == self._latest or (is_quorate and state[1:] == self._latest[1:])):
            self._holders.add(manager.node)

    def has_all(self, node: Node) -> bool:
        """Return whether a node has had every change, and has not lost one since. Tickets need not survive a boot."""
        state = self._states.get(node.processes.get("cib"))
        if state is None or self._latest is None:  # It is starting, so it cannot excuse anything yet.
            return True
        return node in self._holders and state.configuration == self._latest.configuration
