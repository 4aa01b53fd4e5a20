"""Node and resource state as flags and numbers for monitoring systems."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from hashell.lightclass import dataclass
from hashell.model.query.agent import read_agent
from hashell.stack.pengine import Role, Variant, failcount, is_active
from hashell.status.listing.failures import node_histories
from hashell.status.listing.node_attributes import shown_attributes
from hashell.status.listing.resource_line import is_lost, pending_word, shown_role

if TYPE_CHECKING:
    from hashell.stack.pengine import Resource, WorkingSet


@dataclass(frozen=True)
class NodeFlags:
    name: str
    kind: str  #: member or remote
    flags: Mapping[str, bool]
    attributes: Mapping[str, str]


@dataclass(frozen=True)
class InstanceFlags:
    """The state of one resource instance. `group` and `clone` name its parents."""

    resource: str
    role: str
    managed: bool
    agent: str
    group: str
    clone: str
    nodes: tuple[str, ...]
    flags: Mapping[str, bool]


@dataclass(frozen=True)
class FailCount:
    """A resource's fail count on a node and its migration-threshold. 1000000 means INFINITY."""

    node: str
    resource: str
    count: int
    threshold: int


def list_nodes(ws: WorkingSet) -> Iterator[NodeFlags]:
    for node in ws.nodes:
        flags = {
            "online": node.online,
            "standby": node.standby,
            "standby_onfail": node.fail_standby,
            "maintenance": node.maintenance,
            "pending": node.pending,
            "unclean": node.unclean,
            "shutdown": node.shutdown,
            "expected_up": node.expected_up,
            "dc": node is ws.dc_node,
        }
        kind = "remote" if node.is_pacemaker_remote() else "member"
        yield NodeFlags(node.name, kind, flags, shown_attributes(node))


def list_instances(ws: WorkingSet) -> Iterator[InstanceFlags]:
    for top in ws.resources:
        for rsc in top.leaves():
            if rsc.removed and not rsc.active_nodes:
                continue
            group, clone = _find_parents(rsc)
            lost = is_lost(rsc)
            yield InstanceFlags(
                resource=rsc.display_id(),
                role="lost" if lost else (pending_word(rsc) or Role.TEXT[shown_role(rsc)]).lower(),
                managed=rsc.managed,
                agent=read_agent(rsc.xml).spec,
                group=group,
                clone=clone,
                nodes=tuple(node.name for node in rsc.active_nodes),
                flags={
                    "active": is_active(rsc) and not lost,
                    "orphaned": rsc.removed,
                    "blocked": rsc.blocked,
                    "failed": rsc.failed,
                    "failure_ignored": rsc.ignore_failure,
                },
            )


def _find_parents(rsc: Resource) -> tuple[str, str]:
    """Return the ids of the resource's group and its clone or bundle, each "" if there is none."""
    group = clone = ""
    above = rsc.parent
    while above is not None:
        if above.variant == Variant.GROUP:
            group = above.xml_id()
        elif above.variant in (Variant.CLONE, Variant.BUNDLE):
            clone = above.id
        above = above.parent
    return group, clone


def list_fail_counts(ws: WorkingSet) -> Iterator[FailCount]:
    for node in ws.nodes:
        for name, rsc, _ in node_histories(ws, node) if node.online else ():
            count, _last = failcount(ws, node, rsc, effective=False)
            yield FailCount(node.name, name, count, rsc.ban_after_failures)
