"""Finds resources that had failed before a change, so that a rollback can warn about them. Does no I/O."""

from __future__ import annotations

from collections.abc import Iterator

from lxml.etree import _Element as Element

from hashell.model.cib.merge import are_elements_equal
from hashell.model.operation.failure_records import read_exit_reason
from hashell.model.operation.history import is_failure, was_active
from hashell.model.values.ids import base_name


def find_prior_failures(old: Element, new: Element, status: Element) -> tuple[str, ...]:
    """List the resources in a CIB change that were already down after a failure, so that a rollback can warn.

    The change leads from the CIB `old` to `new`. `status` is a CIB with the operation history at the time of the
    change. Each entry reads "resource: reason".
    """
    reasons: dict[str, str] = {}
    running: set[str] = set()
    for history in status.iterfind("status/node_state/lrm/lrm_resources/lrm_resource"):
        name = base_name(history.get("id") or "")
        if was_active(history):
            running.add(name)
        for entry in filter(is_failure, history.iterchildren("lrm_rsc_op")):
            reasons.setdefault(name, read_exit_reason(entry) or f"its {entry.get('operation')} failed")
    return tuple(
        f"{name}: {reasons[name]}" for name in _changed_primitives(old, new) if name in reasons and name not in running
    )


def _changed_primitives(old: Element, new: Element) -> Iterator[str]:
    """Yield the ids of the primitives whose top-level resource was changed or deleted between two CIBs."""
    later = {each.get("id"): each for each in new.iterfind("configuration/resources/*")}
    for each in old.iterfind("configuration/resources/*"):
        if each.get("id") not in later or not are_elements_equal(each, later[each.get("id")]):
            yield from (inside.get("id") or "" for inside in each.iter("primitive"))
