"""Parsing of configured nodes and their attributes (docs/protocols/scheduler-model.md 7)."""

from __future__ import annotations

from bisect import bisect_left
from typing import TYPE_CHECKING

from hashell.model.options.cluster import option_value
from hashell.model.values.nvpairs import expand
from hashell.model.values.rules import Context
from hashell.model.values.scores import score
from hashell.stack.pengine.data_model import Node
from hashell.stack.pengine.diagnostics import config_error, config_warning
from hashell.stack.pengine.enums import NodeVariant
from hashell.stack.pengine.node_ranking import name_key
from hashell.stack.pengine.unpack.cib_sections import iter_children_with_id

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.working_set import WorkingSet


def create_node(
    ws: WorkingSet, id: str, name: str, type: str | None, node_score: int, element: _Element | None = None
) -> Node | None:
    """Create a node and add it to the working set in name order. Return None if its type is unknown."""
    lowered = (type or "member").lower()
    if lowered not in ("member", "remote"):
        config_error(ws, "node-type", element, id=id, value=type or "")
        return None
    if ws.find_node(name) is not None:
        config_warning(ws, "node-twice", element, id=name)
    variant = NodeVariant.REMOTE if lowered == "remote" else NodeVariant.CLUSTER
    node = Node(id, name, variant, node_score)
    if variant == NodeVariant.REMOTE:
        ws.have_remote_nodes = True
    node.attrs["#kind"] = variant
    key = name_key(name)
    ws.nodes.insert(bisect_left(ws.nodes, key, key=lambda other: name_key(other.name)), node)
    ws.node_by_name[name.lower()] = node
    ws.node_by_id[id.lower()] = node
    return node


def unpack_nodes(ws: WorkingSet, nodes: _Element | None) -> None:
    """Parse the `<node>` entries into the working set."""
    for id, element in iter_children_with_id(ws, nodes, "node"):
        name = element.get("uname") or ""
        node = create_node(ws, id, name, element.get("type"), score(element.get("score")), element)
        if node is None:
            return
        apply_startup_fencing(ws, node)
        add_attributes(ws, element, node, overwrite=False)


def apply_startup_fencing(ws: WorkingSet, node: Node) -> None:
    """Mark the node unclean until its state is known, if `startup-fencing` is enabled."""
    if node.variant == NodeVariant.REMOTE and node.remote is None:
        return
    node.unclean = ws.startup_fencing


def add_attributes(ws: WorkingSet, element: _Element | None, node: Node, overwrite: bool) -> None:
    """Set the node's attributes and utilization from a `<node>` or `<transient_attributes>` element."""
    attrs = node.attrs
    ws.caches.setdefault("fail_attributes", {}).pop(node, None)
    attrs["#uname"] = node.name
    attrs["#id"] = node.id
    if ws.dc_node is None and node.id.lower() == (ws.cib.get("dc-uuid") or "").lower() and node.id:
        ws.dc_node = node
        attrs["#is_dc"] = "true"
    elif node is not ws.dc_node:
        attrs["#is_dc"] = "false"
    cluster_name = option_value(ws.options, "cluster-name")
    if cluster_name is not None:
        attrs["#cluster-name"] = cluster_name
    if element is not None:
        context = Context(ws.now)
        if overwrite:
            fresh: dict[str, str] = {}
            expand(element, "instance_attributes", context, fresh)
            attrs.update(fresh)
        else:
            expand(element, "instance_attributes", context, attrs)
        expand(element, "utilization", context, node.utilization)
        ws.note_change(context.next_change)
    if "#site-name" not in attrs:
        site = attrs.get("site-name") or cluster_name
        if site is not None:
            attrs["#site-name"] = site
