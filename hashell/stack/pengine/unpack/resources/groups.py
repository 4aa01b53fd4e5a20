"""Parsing of groups and their members (docs/protocols/scheduler-model.md 8.5)."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.model.values.scalars import boolean
from hashell.stack.pengine.data_model import GroupData, Resource

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.working_set import WorkingSet

    Unpack = Callable[[WorkingSet, _Element, Resource | None], Resource | None]


def unpack_group(ws: WorkingSet, rsc: Resource, unpack: Unpack) -> bool:
    """Parse a group's members. Return False if none is valid."""
    group = rsc.group = GroupData()
    group.ordered = boolean(rsc.meta.get("ordered")) is not False
    group.colocated = boolean(rsc.meta.get("collocated")) is not False
    instance = rsc.xml.get("clone")
    for element in rsc.xml.iterchildren("primitive"):
        if instance is not None:
            element.set("clone", instance)
        member = unpack(ws, element, rsc)
        if member is not None:
            rsc.children.append(member)
    return bool(rsc.children)
