"""Parsing of location constraints (`rsc_location`; docs/protocols/scheduler-model.md 14.2)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values import regular_expressions
from hashell.model.values.rules import Context, evaluate, substitute
from hashell.model.values.scores import parse_score, score
from hashell.stack.pengine.data_model import Location, Resource, ScoredNode
from hashell.stack.pengine.diagnostics import config_error, constraint_error
from hashell.stack.pengine.enums import ProbeMode, Role
from hashell.stack.pengine.operations.parameters import parameters
from hashell.stack.pengine.resource_queries import node_attribute
from hashell.stack.pengine.unpack.constraints.references import (
    Side,
    constraint_role,
    expand_set_tags,
    expand_sides,
    require_resource,
    resource_sets,
)
from hashell.stack.pengine.unpack.resources.lookup import dereference

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.working_set import WorkingSet

_SIDES = (Side("rsc", "role", "role"),)
_PROBE_MODES = {"always": ProbeMode.ALWAYS, "never": ProbeMode.NEVER, "exclusive": ProbeMode.EXCLUSIVE}


def unpack_location(ws: WorkingSet, element: _Element) -> None:
    """Parse an `rsc_location` element, including any resource sets, pattern or rule."""
    expanded = expand_set_tags(ws, element)
    if expanded is element and element.get("rsc") is not None:
        sides = expand_sides(ws, element, _SIDES)
        expanded = element if sides is None else sides
    sets = resource_sets(ws, expanded)
    if expanded.find("resource_set") is not None:
        for resource_set in sets:
            for ref in resource_set.iterchildren("resource_ref"):
                rsc = require_resource(ws, element, ref.get("id"))
                if rsc is None:
                    return
                _unpack(ws, element, rsc, resource_set.get("role"), resource_set.get("score"))
        return
    id = expanded.get("rsc")
    if id is not None and (rsc := require_resource(ws, element, id)) is not None:
        _unpack(ws, element, rsc, None, None)
    pattern = expanded.get("rsc-pattern")
    if pattern is not None:
        _unpack_pattern(ws, element, pattern)


def _unpack_pattern(ws: WorkingSet, element: _Element, pattern: str) -> None:
    inverted = pattern.startswith("!")
    try:
        regex = regular_expressions.compile_posix(pattern[1:] if inverted else pattern)
    except regular_expressions.PatternError as error:
        constraint_error(ws, element, f"'{pattern}': {error}")
        return
    for rsc in ws.resources:
        match = regex.search(rsc.id)
        if inverted and match is None:
            _unpack(ws, element, rsc, None, None)
        elif not inverted and match is not None:
            _unpack(ws, element, rsc, None, None, match)


def _unpack(
    ws: WorkingSet,
    element: _Element,
    rsc: Resource,
    set_role: str | None,
    set_score: str | None,
    match: regular_expressions.Match | None = None,
) -> None:
    text = set_score if set_score is not None else element.get("score")
    name = element.get("node")
    if name is not None and text is not None:
        node = ws.find_node(name)
        role = _role(ws, element, set_role if set_role is not None else element.get("role"))
        if node is not None and role is not None:
            value = score(text, 0, ws.health_scores)
            entry = ScoredNode(node, value, node.probe_mode)
            _add(ws, element, element.get("id") or "", rsc, role, [entry])
        return
    rule = element.find("rule")
    if rule is not None:
        rule = dereference(ws, rule, element.get("id") or "")
    if rule is not None:
        _unpack_rule(ws, element, rule, rsc, match)


def _role(ws: WorkingSet, element: _Element, text: str | None) -> int | None:
    """Return the role that a location constraint is limited to: UNKNOWN for any, None if `text` is invalid."""
    role = constraint_role(ws, element, text)
    return Role.UNKNOWN if role == Role.UNPROMOTED else role


def _unpack_rule(
    ws: WorkingSet, element: _Element, rule: _Element, rsc: Resource, match: regular_expressions.Match | None
) -> None:
    attribute, text = rule.get("score-attribute"), rule.get("score")
    role = _role(ws, element, rule.get("role"))
    if role is None or (rule.get("boolean-op") or "and").lower() not in ("and", "or"):
        return
    if attribute is None and text is None:
        constraint_error(ws, element, "the location rule has no score")
        return
    fixed = score(text, 0, ws.health_scores) if attribute is None else 0
    if attribute is not None:
        attribute = substitute(attribute, match)
    nodes: list[ScoredNode] = []
    change: int | None = None
    for node in ws.nodes:
        params = parameters(ws, rsc, node)
        context = Context(ws.now, node_attrs=node.attrs, params=params, meta=rsc.meta, match=match)
        satisfied = evaluate(rule, context)
        if context.next_change is not None and (change is None or context.next_change < change):
            change = context.next_change
        if not satisfied:
            continue
        if attribute is not None:
            value = node_attribute(node, attribute, rsc.meta.get("container-attribute-target"))
            parsed = parse_score(value, ws.health_scores) if value else None
            if parsed is None:
                continue
            fixed = parsed
        nodes.insert(0, ScoredNode(node, fixed, node.probe_mode))
    ws.note_change(change)
    _add(ws, element, rule.get("id") or "", rsc, role, nodes)


def _add(ws: WorkingSet, element: _Element, id: str, rsc: Resource, role: int, nodes: list[ScoredNode]) -> None:
    discovery = element.get("resource-discovery")
    mode = _PROBE_MODES.get((discovery or "always").lower())
    if mode is None:
        config_error(
            ws,
            "constraint-fallback",
            element,
            id=id,
            name="always",
            value=f"resource-discovery '{discovery}' is unknown",
        )
        mode = ProbeMode.ALWAYS
    if mode == ProbeMode.EXCLUSIVE:
        rsc.exclusive_probes = True
    location = Location(id, rsc, role, mode, nodes)
    ws.location_constraints.append(location)
    rsc.location_constraints.append(location)
