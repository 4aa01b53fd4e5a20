"""Parsing of the CIB constraints section (docs/protocols/scheduler-model.md 14)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.diagnostics import config_error
from hashell.stack.pengine.unpack.cib_sections import find_unique_element, iter_children_with_id
from hashell.stack.pengine.unpack.constraints.colocation import unpack_colocation
from hashell.stack.pengine.unpack.constraints.location import unpack_location
from hashell.stack.pengine.unpack.constraints.ordering import unpack_ordering
from hashell.stack.pengine.unpack.constraints.ticket import unpack_ticket

if TYPE_CHECKING:
    from hashell.stack.pengine.working_set import WorkingSet

_KINDS = {
    "rsc_order": unpack_ordering,
    "rsc_colocation": unpack_colocation,
    "rsc_location": unpack_location,
    "rsc_ticket": unpack_ticket,
}


def unpack_constraint_section(ws: WorkingSet) -> None:
    """Parse all constraints in document order, and report elements of an unknown type."""
    for id, element in iter_children_with_id(ws, find_unique_element(ws.cib, "constraints"), "*"):
        unpack = _KINDS.get(str(element.tag))
        if unpack is None:
            config_error(ws, "constraint", element, id=id, value=f"unknown constraint type {element.tag}")
            continue
        if ws.ledger is not None:
            ws.ledger.order_id = id if element.tag == "rsc_order" else ""
        unpack(ws, element)
    if ws.ledger is not None:
        ws.ledger.order_id = ""
