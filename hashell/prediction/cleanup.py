"""Simulation of failure cleanup, including the automatic cleanup that follows a configuration change."""

from __future__ import annotations

import re
from collections.abc import Collection
from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.operation.history import needs_cleanup
from hashell.model.values.scalars import is_true
from hashell.prediction.plan import Plan, plan_from, schedule_cib

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine import WorkingSet

#: The node attributes that count the failures of a resource, or one instance of it.
_COUNTED = re.compile(r"(?:fail-count|last-failure)-(?P<name>[^#:]+)")


def without_failures(cib: _Element, resource: str = "", node: str = "") -> _Element:
    """Return a copy of `cib` without failed operations and fail counts, optionally only for `resource` or `node`."""
    cleaned = deepcopy(cib)
    names = members(cib, resource) if resource else {p.get("id") or "" for p in cib.iter("primitive")}
    for state in cleaned.iterfind("status/node_state"):
        if node and state.get("uname") != node:
            continue
        for history in state.iterfind("lrm/lrm_resources/lrm_resource"):
            if (history.get("id") or "").partition(":")[0] in names:
                for entry in [each for each in history if needs_cleanup(each)]:
                    history.remove(entry)
        for block in state.iterfind("transient_attributes/instance_attributes"):
            for pair in list(block):
                counted = _COUNTED.match(pair.get("name") or "")
                if counted and counted["name"] in names:
                    block.remove(pair)
    return cleaned


def members(cib: _Element, name: str) -> set[str]:
    """Return the ids of the primitives in a resource, or its own id if it is a primitive."""
    for element in cib.iterfind("configuration/resources//*"):
        if element.get("id") == name:
            return {each.get("id") or "" for each in element.iter("primitive")}
    return {name}


def _restore_member_entries(cib: _Element) -> _Element:
    """Return the CIB with a `<node>` entry added for each cluster member that lacks one.

    This mimics the DC, which recreates such entries when they are deleted.
    """
    known = {node.get(key) for node in cib.iterfind("configuration/nodes/node") for key in ("id", "uname")}
    missing = [
        {key: state.get(key, "") for key in ("id", "uname")}
        for state in cib.iterfind("status/node_state[@uname]")
        if is_member(state)
        and not is_true(state.get("remote_node"))
        and not known & {state.get("id"), state.get("uname")}
    ]
    if missing:
        cib = deepcopy(cib)
        for section in cib.iterfind("configuration/nodes"):
            section.extend(section.makeelement("node", attributes) for attributes in missing)
    return cib


def schedule_after_cleanup(cib: _Element, silent: Collection[int]) -> WorkingSet:
    """Return the scheduler's result for a CIB, ignoring failures that the cluster would clear automatically.

    If the first scheduler run clears any fail counts, it is repeated without those failures.
    """
    cib = _restore_member_entries(cib)
    working_set = schedule_cib(cib, silent).working_set
    void = {
        (a.rsc.id.partition(":")[0], a.node.name)
        for a in working_set.actions
        if a.task == "clear_failcount" and a.rsc is not None and not a.rsc.removed and a.node is not None
    }
    if not void:
        return working_set
    for resource, node in sorted(void):
        cib = without_failures(cib, resource, node)
    return schedule_cib(cib, silent).working_set


def plan_after_cleanup(cib: _Element, silent: Collection[int] = ()) -> Plan:
    """Predict the cluster's actions after it clears the failures that a configuration change made obsolete."""
    return plan_from(schedule_after_cleanup(cib, silent))
