"""The marks by which fencers of ours tell one process from the next (docs/reference/daemons.md 5.3). Pure.

The group tells only process ids. A machine that boots may give its fencer the same one again, and a new one does not
prove that the machine was started anew. So each fencer greets with a mark of its own, and an order to reset itself
names the mark that was meant: only the target knows what has happened to it.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from lxml import etree

from hashell.model.agentcodes import ExecStatus
from hashell.stack.wire.stonithd.messages import FIRST, MARK
from hashell.stack.wire.stonithd.operation import Outcome

#: The answer to an order that was meant for a former life of the node.
ANEW = Outcome(ExecStatus.DONE, 0, "it was started anew")


class Process(NamedTuple):
    """A fencer. `respawned`: it is not the first one since its node was started."""

    mark: str = ""
    respawned: bool = False

    def signed(self, greeting: etree._Element) -> etree._Element:
        if self.mark:
            greeting.set(MARK, self.mark)
            greeting.set(FIRST, "false" if self.respawned else "true")
        return greeting

    def came_after(self, mark: str | None) -> bool:
        """Return whether this fencer's node has booted since the fencer with `mark` ran there.

        A mark has the form `PROCESS@BOOT`. Those of release 1.0.0 and of embedded nodes have no boot part.
        """
        if mark is None or mark == self.mark or self.respawned:
            return False
        boot = self.mark.partition("@")[2]
        return not boot or boot != mark.partition("@")[2]


class Marks:
    """Those of the peers, by node name in any case of letters."""

    def __init__(self) -> None:
        self._known: dict[str, Process] = {}
        self._believed: set[str] = set()  #: taken for the processes that had left, and not heard since

    def of(self, node: str) -> Process:
        """What its fencer said last; without a mark if nothing, as the original's."""
        return self._known.get(node.lower(), Process(respawned=True))

    def resumed(self, nodes: Iterable[str]) -> None:
        self._believed.update(node.lower() for node in nodes)

    def is_another(self, sender: str, greeting: etree._Element) -> bool:
        """Take a greeting. True when its sender was taken for the process that had left, and is not."""
        name, process = sender.lower(), Process(greeting.get(MARK, ""), greeting.get(FIRST) != "true")
        mistaken = name in self._believed and self._known.get(name, process) != process
        self._believed.discard(name)
        self._known[name] = process
        return mistaken
