"""An editable copy of the cluster status for what-if simulations."""

from __future__ import annotations

import copy

from lxml import etree
from lxml.etree import _Element as Element

from hashell.lightclass import dataclass
from hashell.model.text.xml_format import pretty


@dataclass
class TrialStatus:
    """An editable copy of a cluster's status, for what-if simulations.

    `cib` is the CIB that is edited, and `original` is the same CIB before any edits. `origin` describes where the CIB
    came from.
    """

    cib: Element
    original: Element
    origin: str
    live: bool = False  # taken from the live cluster, which it tracks until edited

    @classmethod
    def of(cls, cib: Element, origin: str, *, live: bool = False) -> TrialStatus:
        return cls(copy.deepcopy(cib), cib, origin, live)

    @property
    def changed(self) -> bool:
        return pretty(self.cib) != pretty(self.original)

    def apply_to(self, cib: Element) -> Element:
        """Return a copy of `cib` whose status section, quorum flag and DC come from the simulated status."""
        result = copy.deepcopy(cib)
        old, new = result.find("status"), self.cib.find("status")
        if old is not None:
            result.remove(old)
        result.append(copy.deepcopy(new) if new is not None else etree.Element("status"))
        for name in ("have-quorum", "dc-uuid"):
            if (value := self.cib.get(name)) is not None:
                result.set(name, value)
        return result

    def set_operation_status(self, node: str, resource: str, task: str, interval: str, status: str) -> None:
        """Set the execution status (op-status) of a recorded operation."""
        for state in self.cib.iterfind("status/node_state"):
            if state.get("uname") == node:
                for entry in state.iterfind(f".//lrm_resource[@id='{resource}']/lrm_rsc_op"):
                    if entry.get("operation") == task and entry.get("interval") == interval:
                        entry.set("op-status", status)
