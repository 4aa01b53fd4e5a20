"""Descriptions of the fencing leases that nodes have suspended for maintenance or unmanaged resources."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import dataclass
from hashell.model.fencing_lease_policy.suspensions import Cause, Suspensions
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.hints import Remedy
from hashell.model.values.scalars import is_true

if TYPE_CHECKING:
    from lxml.etree import _Element


@dataclass(frozen=True)
class SuspendedLease:
    """A node without a lease, the reason, and the shell command that removes the reason ("" if there is none)."""

    node: str
    is_dc: bool
    reason: str
    command: str


def list_suspended_leases(cib: _Element) -> list[SuspendedLease]:
    """Return the cluster members that suspend their lease in this CIB."""
    suspensions = Suspensions(cib)
    return [
        SuspendedLease(state.get("uname", ""), state.get("id") == cib.get("dc-uuid"), *describe_cause(cause))
        for state in cib.iterfind("status/node_state")
        if is_member(state) and not is_true(state.get("remote_node"))
        if (cause := suspensions.find_cause(state.get("uname", "")))
    ]


def describe_cause(cause: Cause) -> tuple[str, str]:
    """Return the reason for a lease suspension in words, and the shell command that ends it or ""."""
    if cause.is_node:
        return f"node {cause.owner} is in maintenance", Remedy("node ready", cause.owner)
    state = "in maintenance" if cause.is_maintenance else "not managed"
    if not cause.owner:
        return f"all resources are {state}", ""
    if cause.is_maintenance:
        return f"{cause.owner} is {state}", Remedy("resource maintenance", cause.owner, "off")
    return f"{cause.owner} is {state}", Remedy("resource manage", cause.owner)
