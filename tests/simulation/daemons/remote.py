"""Connects the controllers of a whole simulated cluster to the remote nodes of `remotes.py`."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.stack.crmd.core import Controller
from hashell.stack.effects import Effect
from tests.simulation.remotes import ORDERS

if TYPE_CHECKING:
    from tests.simulation.daemons.process import Process


class RemoteLink:
    """One controller process as `RemoteMachines` sees it. Remote nodes are reachable from every partition."""

    def __init__(self, process: Process) -> None:
        self._process, self.name = process, process.node.name
        remotes = process.world.remotes
        remotes.host_gone(self.name)
        process.actions |= dict.fromkeys(ORDERS, lambda effect: remotes.do(self, effect))

    def do(self, call: Callable[[Controller], list[Effect]]) -> None:
        self._process.receive("remote", lambda: self._process.perform(call(self._process.core)))
