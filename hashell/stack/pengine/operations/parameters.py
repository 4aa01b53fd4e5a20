"""Evaluation of resource parameters against rules and node attributes (docs/protocols/scheduler-model.md 8.2)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values.nvpairs import Block, apply_blocks, sorted_blocks
from hashell.model.values.rules import Context

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.data_model import Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet


def blocks_of(ws: WorkingSet, element: _Element, tag: str) -> list[Block]:
    """Return a CIB element's attribute sets with the given XML tag, in order of precedence.

    The result is cached for the scheduler run.
    """
    cache: dict[tuple[_Element, str], list[Block]] = ws.caches.setdefault("blocks", {})
    key = (element, tag)
    blocks = cache.get(key)
    if blocks is None:
        blocks = cache[key] = sorted_blocks(element, tag)
    return blocks


def agent_of(element: _Element) -> tuple[str | None, str | None, str | None]:
    """Return the resource element's agent as (class, provider, type), for rule evaluation."""
    return element.get("class"), element.get("provider"), element.get("type")


def parameters(ws: WorkingSet, rsc: Resource, node: Node | None) -> dict[str, str]:
    """Return the resource's instance attributes, evaluating rules for `node` if one is given."""
    key = "" if node is None else node.name.lower()
    table = rsc.parameter_cache.get(key)
    if table is not None:
        return table
    chain, ancestor = [], rsc
    while True:
        chain.append(blocks_of(ws, ancestor.xml, "instance_attributes"))
        if ancestor.parent is None:
            break
        ancestor = ancestor.parent
    constant = not rsc.is_remote_connection and all(rule is None for blocks in chain for rule, _ in blocks)
    if constant and "*" in rsc.parameter_cache:
        table = rsc.parameter_cache["*"]
    else:
        table = {}
        context = Context(ws.now, node_attrs=node.attrs if node is not None else None)
        for blocks in chain:
            apply_blocks(blocks, context, table)
        ws.note_change(context.next_change)
        if constant:
            rsc.parameter_cache["*"] = table
    rsc.parameter_cache[key] = table
    return table
