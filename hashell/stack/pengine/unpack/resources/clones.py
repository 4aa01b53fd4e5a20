"""Parsing of clones and creation of their instances (docs/protocols/scheduler-model.md 8.6)."""

from __future__ import annotations

from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.model.values.scalars import is_true, min_integer
from hashell.stack.pengine.data_model import CloneData, Resource
from hashell.stack.pengine.diagnostics import config_error, config_warning

if TYPE_CHECKING:
    from hashell.stack.pengine.unpack.resources.groups import Unpack
    from hashell.stack.pengine.working_set import WorkingSet


def _count(rsc: Resource, names: tuple[str, ...], default: int) -> int:
    for name in names:
        text = rsc.meta.get(name)
        if text is not None:
            return min_integer(text, 0)
    return default


def bounded_instances(ws: WorkingSet, rsc: Resource, wanted: int, most: int = 1000) -> int:
    """Cap the number of clone or bundle instances, so that scheduling takes only seconds.

    The cap (1000 by default) is never below the number of nodes. Exceeding it is reported as a configuration error.
    """
    most = max(most, len(ws.nodes))
    if wanted > most:
        config_error(ws, "instances", rsc.xml, id=rsc.id, name=str(most), value=str(wanted))
    return min(wanted, most)


def unpack_clone(ws: WorkingSet, rsc: Resource, unpack: Unpack) -> bool:
    """Parse a clone's limits and create its instances. Return False if it has no valid resource to clone."""
    clone = rsc.clone = CloneData()
    if rsc.promotable:
        clone.promoted_max = _count(rsc, ("promoted-max", "master-max"), 1)
        clone.promoted_node_max = _count(rsc, ("promoted-node-max", "master-node-max"), 1)
    clone.clone_node_max = _count(rsc, ("clone-node-max",), 1)
    clone.clone_max = bounded_instances(ws, rsc, _count(rsc, ("clone-max",), max(1, len(ws.nodes))))
    clone.ordered = is_true(rsc.meta.get("ordered"))
    if not rsc.unique and clone.clone_node_max > 1:
        config_error(ws, "option", rsc.xml, id=rsc.id, name="clone-node-max", value=str(clone.clone_node_max))
        clone.clone_node_max = 1
    clone.child_xml = next((c for c in rsc.xml.iterchildren("*") if c.tag in ("primitive", "group")), None)
    if clone.child_xml is None:
        return False
    rsc.meta.setdefault("resource-stickiness", "1")
    rsc.meta["globally-unique"] = "true" if rsc.unique else "false"
    if clone.clone_max <= 0:
        return create_instance(ws, rsc, unpack) is not None
    while clone.total_clones < clone.clone_max:
        if create_instance(ws, rsc, unpack) is None:
            return False
    return True


def create_instance(ws: WorkingSet, rsc: Resource, unpack: Unpack) -> Resource | None:
    """Add an instance to the clone and return it. Instances beyond `clone-max` are marked as orphans."""
    clone = rsc.clone
    assert clone.child_xml is not None
    xml = deepcopy(clone.child_xml)
    xml.tail = None
    xml.set("clone", str(clone.total_clones))
    orphan = clone.total_clones >= clone.clone_max
    child = unpack(ws, xml, rsc)
    if child is None:
        return None
    clone.total_clones += 1
    rsc.children.append(child)
    if orphan:
        for each in child.walk():
            each.removed = True
    child.meta["clone-max"] = str(clone.clone_max)
    return child


def force_anonymous(ws: WorkingSet, clone: Resource, rsc: Resource) -> None:
    """Make a clone anonymous because its agent class does not support `globally-unique`."""
    config_warning(ws, "option", clone.xml, id=clone.id, name="globally-unique", value="true")
    clone.clone.clone_node_max = 1
    clone.clone.clone_max = min(clone.clone.clone_max, len(ws.nodes))
    for each in (*clone.walk(), rsc):
        each.unique = False
        each.meta["globally-unique"] = "false"
