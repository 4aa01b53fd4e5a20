"""Fail counts of a resource on a node, from node attributes (docs/protocols/scheduler-model.md 12.7)."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from hashell.model.values.durations import interval_ms, ms_to_s
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer
from hashell.model.values.scores import add_scores, parse_score
from hashell.stack.pengine.diagnostics import config_warning
from hashell.stack.pengine.unpack.history.entry import Entry

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.data_model import Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet


def failcount(
    ws: WorkingSet,
    node: Node,
    rsc: Resource,
    *,
    effective: bool = True,
    launched: bool = False,
    entry: Entry | None = None,
) -> tuple[int, int]:
    """Return a resource's fail count on a node, and the time of its last failure in epoch seconds or 0.

    If `effective` is true, a count whose `failure-timeout` has passed is returned as 0. If `launched` is true and the
    resource is a virtual machine or container outside a bundle, the failures of the resources that name it as their
    `container` are included.
    """
    count, last = _read_fail_attributes(ws, node, rsc)
    if count > 0 and rsc.failure_expiration_ms > 0 and _has_blocking_failure(ws, node, rsc, entry):
        rsc.failure_expiration_ms = 0
        config_warning(ws, "failure-timeout", rsc.xml, id=rsc.id)
    if (
        effective
        and count > 0
        and last > 0
        and rsc.failure_expiration_ms > 0
        and ws.now_s() > last + ms_to_s(rsc.failure_expiration_ms)
    ):
        count = 0
    if launched and rsc.launched and not rsc.is_bundled():
        for other in rsc.launched:
            other_count, other_last = failcount(ws, node, other, effective=effective)
            count = add_scores(count, other_count)
            last = max(last, other_last)
    return count, last if count > 0 else 0


def _read_fail_attributes(ws: WorkingSet, node: Node, rsc: Resource) -> tuple[int, int]:
    cache: dict[Node, dict[str, str]] = ws.caches.setdefault("fail_attributes", {})
    attrs = cache.get(node)
    if attrs is None:
        attrs = cache[node] = {
            name: value for name, value in node.attrs.items() if name.startswith(("fail-count-", "last-failure-"))
        }
    if not attrs:
        return 0, 0
    name = rsc.history_id or rsc.id
    instance = "" if rsc.unique else "(:[0-9]+)?"
    if not rsc.unique:
        name = base_name(name)
    # Pacemaker uses the id as a regular expression, so a dot matches any character.
    found_as = re.escape(name).replace(r"\.", ".")
    pattern = re.compile(f"^(fail-count|last-failure)-{found_as}{instance}#.+_[0-9]+$")
    count = last = 0
    for attribute, value in attrs.items():
        match = pattern.match(attribute)
        if match is None:
            continue
        if match[1] == "fail-count":
            score = parse_score(value)
            count = add_scores(count, score if score is not None else 0)
        else:
            last = max(last, integer(value))
    return count, last


def _has_blocking_failure(ws: WorkingSet, node: Node, rsc: Resource, entry: Entry | None) -> bool:
    """Return whether the resource has a recorded failure of an operation with `on-fail=block`."""
    base = base_name(rsc.id)
    ops = [op for primitive in _primitives(ws, base) for op in primitive.iter("op") if op.get("on-fail") == "block"]
    if not ops:
        return False
    entries = [entry] if entry is not None else _entries(ws, node, base)
    for op in ops:
        name, interval = op.get("name") or "", interval_ms(op.get("interval"))
        if any(_matches(base, name, interval, each) for each in entries):
            return True
    return False


def _primitives(ws: WorkingSet, id: str) -> list[_Element]:
    index: dict[str, list[_Element]] | None = ws.caches.get("primitives")
    if index is None:
        index = ws.caches["primitives"] = {}
        for element in ws.cib.iter("primitive"):
            index.setdefault(element.get("id") or "", []).append(element)
    return index.get(id, [])


def _entries(ws: WorkingSet, node: Node, base: str) -> list[Entry]:
    return [
        Entry(op)
        for state in ws.cib.iter("node_state")
        if state.get("uname") == node.name
        for lrm in state.iter("lrm_resource")
        if lrm.get("id") == base
        for op in lrm.iterchildren("lrm_rsc_op")
    ]


def _matches(base: str, name: str, interval: int, entry: Entry) -> bool:
    if entry.task.lower() != name.lower() or entry.interval != interval:
        return False
    if entry.id == f"{base}_last_failure_0":
        return True
    return entry.id == f"{base}_{name}_{interval}" and entry.xml_rc != entry.expected
