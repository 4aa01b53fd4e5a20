"""Finds the operation history in the CIB that `resource cleanup` and `resource refresh` have to delete."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from lxml import etree

from hashell.client.connection_host import host_of
from hashell.client.diagnostics import failed
from hashell.lightclass import dataclass
from hashell.model.cib.node_kinds import NodeKind, remote_nodes
from hashell.model.operation.duplicates import Duplicate, find_copies, read_duplicates
from hashell.model.operation.history import needs_cleanup, was_active
from hashell.model.query.agent import read_agent
from hashell.model.values.scalars import is_true
from hashell.stack.wire.crmd.client import ResourceAgent

_FAILURE = re.compile(
    r"/node_state\[@id='(?P<node>[^']*)'\].*/lrm_resource\[@id='(?P<resource>[^']*)'\]"
    r"(/lrm_rsc_op\[@id='[^']*_last_failure_[^']*'\])?$"
)


@dataclass(frozen=True)
class HistoryPlace:
    """The history of one resource on one node."""

    agent: ResourceAgent
    node: str
    online: bool
    router: str = ""  # for a remote node, the host of its connection
    left: bool = False  # the node is offline, and only this entry shows that the resource may still run there

    @property
    def path(self) -> str:
        """The XPath of this resource's operation history in the CIB's status section."""
        return f"//node_state[@uname='{self.node}']/lrm/lrm_resources/lrm_resource[@id='{self.agent.id}']"

    @property
    def deletion_description(self) -> str:
        return f"clearing the history of {self.agent.id} on {self.node}"


def find_histories(cib: etree._Element, resource: str, node: str) -> Iterator[HistoryPlace]:
    """Yield a record for each `lrm_resource` entry in the CIB status that matches a resource and a node.

    A group or clone matches the entries of its members. An empty `resource` or `node` matches all.
    """
    wanted = _members(cib, resource) if resource else None
    remotes = (node for part in cib.iterfind("configuration") for node in remote_nodes(part))
    inside = {node.name for node in remotes if node.kind is not NodeKind.REMOTE}  # these stop with their container
    states = cib.findall("status/node_state")
    here = {state.get("uname") for state in states if (state.get("crmd") or "") not in ("", "0", "offline")}
    for state in states:
        name = state.get("uname") or ""
        if node and name != node:
            continue
        router = host_of(cib, name) if is_true(state.get("remote_node")) else ""
        online = (router or name) in here
        unknown = not online and (bool(router) or name not in inside)
        for entry in state.iterfind("lrm/lrm_resources/lrm_resource"):
            ident = entry.get("id") or ""
            if wanted is None or ident in wanted or ident.split(":")[0] in wanted:
                agent = ResourceAgent(ident, *read_agent(entry))
                left = unknown and not read_agent(entry).is_fencing and was_active(entry)
                yield HistoryPlace(agent, name, online, router if online else "", left)


def has_failure(cib: etree._Element, place: HistoryPlace) -> bool:
    """Return whether a resource has a failed operation or a fail count on a node, or is one of several copies."""
    state = f"status/node_state[@uname='{place.node}']"
    operations = cib.iterfind(f"{state}/lrm/lrm_resources/lrm_resource[@id='{place.agent.id}']/lrm_rsc_op")
    names = (nvpair.get("name", "") for nvpair in cib.iterfind(f"{state}/transient_attributes//nvpair"))
    prefix = f"fail-count-{place.agent.id}#"
    if any(map(needs_cleanup, operations)) or any(name.startswith(prefix) for name in names):
        return True
    return place.node in find_copies(cib, place.agent.id).get(place.agent.id, ())


def has_fail_count(cib: etree._Element, resource: str, node: str) -> bool:
    """Return whether a primitive has a fail count, which needs no history. An empty argument matches all."""
    path = "status/node_state[not($node) or @uname=$node]/transient_attributes//nvpair[starts-with(@name, $prefix)]"
    return bool(cib.xpath(path, node=node, prefix=f"fail-count-{resource}#" if resource else "fail-count-"))


def select_duplicates(cib: etree._Element, resource: str, node: str) -> list[Duplicate]:
    """Return the records of resources that were active twice, which a cleanup with these arguments deletes."""
    wanted = _members(cib, resource)
    return [
        record
        for record in read_duplicates(cib)
        if (not resource or record.resource in wanted or record.resource.split(":")[0] in wanted)
        and (not node or node in record.nodes)
    ]


def select_deletable(places: Iterable[HistoryPlace], node: str) -> list[HistoryPlace]:
    """Return the resource history entries that are safe to delete.

    An entry is not safe to delete if its resource may still be running on an offline node, because the cluster could
    then start a second instance. Such entries are normally skipped. If the user asked for that specific `node`,
    HashellError is raised instead.
    """
    found = list(places)
    if node and (kept := next((place for place in found if place.left), None)):
        raise failed(
            f"{node} is offline, and {kept.agent.id} may still run there: clearing its history could make it run twice",
            f"bring {node} back, or make sure that it is off and type `node clearstate {node}`",
            reason="node-unclean",
        )
    return [place for place in found if not place.left]


def check_nothing_left(cib: etree._Element, node: str) -> None:
    """Raise HashellError if a node that is about to be deleted may still be running resources."""
    select_deletable(find_histories(cib, "", node), node)


def _members(cib: etree._Element, resource: str) -> dict[str, None]:
    """Return the ids of the primitives in a resource, which may itself be one."""
    for element in cib.iterfind("configuration/resources//*"):
        if element.get("id") == resource and element.tag in ("primitive", "group", "clone", "master", "bundle"):
            return {p.get("id") or "": None for p in element.iter("primitive")}
    return {resource: None}


def find_cleaned_failures(notification: etree._Element, cib: etree._Element) -> Iterator[tuple[str, str]]:
    """Yield (node, resource) for each failure record that a CIB change notification shows as cleaned up.

    The deletion of a node's whole history does not count.
    """
    for change in notification.iterfind(".//change[@operation='delete']"):
        if found := _FAILURE.search(change.get("path") or ""):
            state = cib.find(f"status/node_state[@id='{found['node']}']")
            if state is not None:
                yield state.get("uname", ""), found["resource"]
