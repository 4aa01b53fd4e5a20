"""Parsing of ordering constraints (`rsc_order`).

See docs/protocols/scheduler-model.md 14.4, docs/protocols/scheduler-actions.md 11.2 to 11.4.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values.scalars import boolean, is_true, min_integer
from hashell.model.values.scores import score
from hashell.stack.pengine.constructors.cluster_actions import pseudo_singleton
from hashell.stack.pengine.constructors.orderings import Operation, new_ordering, order_tasks
from hashell.stack.pengine.diagnostics import constraint_fallback
from hashell.stack.pengine.enums import OrderKind, Rel, Variant
from hashell.stack.pengine.unpack.constraints.references import (
    Side,
    expand_tags,
    find_sides,
    resource_sets,
    resources_in_set,
)

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.data_model import Resource
    from hashell.stack.pengine.working_set import WorkingSet

_SIDES = (Side("first", "first-action", "action"), Side("then", "then-action", "action"))
_KINDS = (OrderKind.MANDATORY, OrderKind.OPTIONAL, OrderKind.SERIALIZE)

#: Tasks that undo each other, for the inverse of a symmetric ordering.
_INVERSE = {
    "start": "stop",
    "stop": "start",
    "promote": "demote",
    "demote": "promote",
    "promoted": "demoted",
    "demoted": "promoted",
    "running": "stopped",
    "stopped": "running",
}

ASYMMETRIC = "asymmetric"
SYMMETRIC = "symmetric"
INVERTED = "inverse"


def unpack_ordering(ws: WorkingSet, element: _Element) -> None:
    """Parse an `rsc_order` element, with or without resource sets."""
    expanded = expand_tags(ws, element, _SIDES)
    if expanded is None:
        return
    kind = _kind(ws, element)
    symmetry = _symmetry(ws, element, kind, None)
    if expanded.find("resource_set") is None:
        _unpack_simple(ws, expanded, kind, symmetry)
        return
    last: _Element | None = None
    for resource_set in resource_sets(ws, expanded):
        if not _order_within_set(ws, resource_set, kind, element.get("symmetrical")):
            return
        if last is not None:
            if not _order_sets(ws, last, resource_set, kind, symmetry):
                return
            if symmetry == SYMMETRIC:
                _order_sets(ws, resource_set, last, kind, INVERTED)
        last = resource_set


def _kind(ws: WorkingSet, element: _Element) -> str:
    text = element.get("kind")
    if text is None:
        value = element.get("score")
        return OrderKind.OPTIONAL if value is not None and score(value) == 0 else OrderKind.MANDATORY
    if text in _KINDS:
        return text
    constraint_fallback(ws, element, f"the ordering kind '{text}' is unknown", "Mandatory", is_error=True)
    return OrderKind.MANDATORY


def _symmetry(ws: WorkingSet, element: _Element, kind: str, parent_text: str | None) -> str:
    symmetric = boolean(element.get("symmetrical"))
    if symmetric is None and parent_text is not None:
        symmetric = is_true(parent_text)
    if symmetric is None:
        return ASYMMETRIC if kind == OrderKind.SERIALIZE else SYMMETRIC
    if symmetric and kind == OrderKind.SERIALIZE:
        constraint_fallback(ws, element, "Serialize cannot be symmetrical", "symmetrical=false", is_error=False)
        return ASYMMETRIC
    return SYMMETRIC if symmetric else ASYMMETRIC


def _flags(kind: str, first_task: str, symmetry: str) -> int:
    if kind == OrderKind.OPTIONAL:
        return Rel.ORDERED
    if kind == OrderKind.SERIALIZE:
        return Rel.SERIALIZE
    if symmetry == ASYMMETRIC:
        return Rel.ORDERED | Rel.ASYMMETRIC
    if symmetry == INVERTED:
        return Rel.ORDERED | Rel.THEN_IMPLIES_FIRST
    flags = Rel.ORDERED | Rel.FIRST_IMPLIES_THEN
    if first_task.lower() in ("start", "promote"):
        flags |= Rel.UNRUNNABLE_FIRST_BLOCKS
    return flags


def _unpack_simple(ws: WorkingSet, element: _Element, kind: str, symmetry: str) -> None:
    found = find_sides(ws, element, _SIDES)
    if found is None:
        return
    first, then = found
    first_task = element.get("first-action") or "start"
    then_task = element.get("then-action") or first_task
    flags = _flags(kind, first_task, symmetry)
    minimum = _minimum_instances(element, first)
    if minimum > 0:
        instances = [(instance, first_task) for instance in first.children]
        _order_gate(ws, f"clone-one-or-more:{element.get('id')}", minimum, instances, [(then, then_task)], flags)
    else:
        order_tasks(ws, first, first_task, then, then_task, flags)
    if symmetry != SYMMETRIC:
        return
    first_inverse, then_inverse = _INVERSE.get(first_task.lower()), _INVERSE.get(then_task.lower())
    if first_inverse is None or then_inverse is None:
        constraint_fallback(ws, element, "its actions have no inverse", "symmetrical=false", is_error=False)
        return
    order_tasks(ws, then, then_inverse, first, first_inverse, _flags(kind, first_inverse, INVERTED))


def _minimum_instances(element: _Element, first: Resource) -> int:
    """Return how many clone instances must be runnable before actions ordered after the clone may run.

    The number comes from `clone-min` or `require-all`; 0 means all.
    """
    if first.variant != Variant.CLONE:
        return 0
    text = first.meta.get("clone-min")
    if text is not None:
        return min_integer(text, 0)
    require_all = element.get("require-all")
    return 1 if require_all is not None and not is_true(require_all) else 0


def _order_gate(
    ws: WorkingSet, name: str, minimum: int, firsts: list[Operation], thens: list[Operation], flags: int
) -> None:
    """Order the operations in `thens` after those in `firsts`, without requiring all of `firsts` to run.

    The later operations may run if at least `minimum` of the earlier ones are runnable. A pseudo-action called `name`
    is placed between the two sets to enforce this.
    """
    gate = pseudo_singleton(ws, name)
    gate.required_runnable_before = minimum
    for first in firsts:
        new_ordering(ws, first, gate, Rel.MIN_RUNNABLE | Rel.FIRST_IMPLIES_THEN_GRAPHED)
    for then in thens:
        new_ordering(ws, gate, then, flags | Rel.UNRUNNABLE_FIRST_BLOCKS)


def _order_within_set(ws: WorkingSet, resource_set: _Element, parent_kind: str, parent_symmetrical: str | None) -> bool:
    kind = _kind(ws, resource_set) if resource_set.get("kind") is not None else parent_kind
    symmetry_kind = _kind(ws, resource_set) if resource_set.get("score") is not None else kind
    task = resource_set.get("action") or "start"
    sequential_text = resource_set.get("sequential")
    sequential = sequential_text is None or is_true(sequential_text)
    symmetry = _symmetry(ws, resource_set, symmetry_kind, parent_symmetrical)
    flags = _flags(kind, task, symmetry)
    members = resources_in_set(ws, resource_set)
    if members is None:
        return False
    if len(members) < 2:
        return True
    for index, rsc in enumerate(members):
        if kind == OrderKind.SERIALIZE:
            for other in members[:index]:
                order_tasks(ws, other, task, rsc, task, flags)
        elif sequential and index:
            order_tasks(ws, members[index - 1], task, rsc, task, flags)
    if symmetry == ASYMMETRIC or not sequential:
        return True
    inverse = _INVERSE.get(task.lower())
    if inverse is None:
        return True
    flags = _flags(kind, inverse, INVERTED)
    for before, after in zip(members, members[1:], strict=False):
        order_tasks(ws, after, inverse, before, inverse, flags)
    return True


def _order_sets(ws: WorkingSet, set1: _Element, set2: _Element, kind: str, symmetry: str) -> bool:
    task1, task2 = set1.get("action") or "start", set2.get("action") or "start"
    if symmetry == INVERTED:
        inverse1, inverse2 = _INVERSE.get(task1.lower()), _INVERSE.get(task2.lower())
        if inverse1 is None or inverse2 is None:
            return True
        task1, task2 = inverse1, inverse2
    require_all = boolean(set1.get("require-all")) is not False or task1 in ("stop", "demote")
    flags = _flags(kind, task1, symmetry)
    first, second = resources_in_set(ws, set1), resources_in_set(ws, set2)
    if first is None or second is None:
        return False
    if not require_all:
        firsts, thens = [(rsc, task1) for rsc in first], [(rsc, task2) for rsc in second]
        _order_gate(ws, f"one-or-more:{set1.get('id')}", 1, firsts, thens, flags)
        return True
    backwards = symmetry == INVERTED
    if is_true(set1.get("sequential")):
        first = first[:1] if backwards else first[-1:]
    if is_true(set2.get("sequential")):
        second = second[-1:] if backwards else second[:1]
    for before in first:
        for after in second:
            order_tasks(ws, before, task1, after, task2, flags)
    return True
