"""A node tells the cluster that no watchdog resets it although the others count on that.

Nothing goes wrong then while it is there. When it is lost its services wait, and it is too late to load a driver.
"""

from __future__ import annotations

from hashell.model.selffencing import ATTRIBUTE, MISSING
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import AttrdUpdate


class Unguarded:
    """An attribute of the node says it, after two looks: watchdogs are armed only once a node is among the others."""

    def __init__(self, context: Context) -> None:
        self.ctx = context
        self._missed = False  #: at the last look
        self._told: bool | None = None  #: None: a controller before this one may have

    def looked(self, *, guarded: bool) -> None:
        counted_on = bool(self.ctx.options.watchdog_timeout)
        missing = counted_on and self.ctx.have_quorum and not guarded
        if missing == self._missed != self._told and (counted_on or self._told):
            self._told = missing
            self.ctx.emit(AttrdUpdate(self.ctx.name, ((ATTRIBUTE, MISSING if missing else None),)))
        self._missed = missing
