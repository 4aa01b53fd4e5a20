"""What nodes have done with resources, as a CIB has it: that is what `cleanup` and `refresh` have forgotten."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

from lxml import etree

from hashell.client.connectionhosts import host_of
from hashell.client.diagnostics import failed
from hashell.lightclass import dataclass
from hashell.model.nodekinds import NodeKind, remote_nodes
from hashell.model.operation.history import was_active
from hashell.model.query.agents import read_agent
from hashell.model.values import is_true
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
    router: str = ""  #: the node that holds the connection to a remote one
    left: bool = False  #: the node is away, and this is all that says that the resource may still run there

    @property
    def path(self) -> str:
        """Where it is in the CIB."""
        return f"//node_state[@uname='{self.node}']/lrm/lrm_resources/lrm_resource[@id='{self.agent.id}']"

    @property
    def forgetting(self) -> str:
        return f"forgetting what {self.agent.id} did on {self.node}"


def places_of(cib: etree._Element, resource: str, node: str) -> Iterator[HistoryPlace]:
    """The histories of a resource, or of the members of a group or clone; '' stands for all."""
    wanted = _members(cib, resource) if resource else None
    remotes = (node for part in cib.iterfind("configuration") for node in remote_nodes(part))
    inside = {node.name for node in remotes if node.kind is not NodeKind.REMOTE}  # they end with their resource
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


def to_forget(places: Iterable[HistoryPlace], node: str) -> list[HistoryPlace]:
    """Without those that keep the cluster from starting a resource a second time.

    Raises HashellError when the `node` that somebody has named has such a one.
    """
    found = list(places)
    if node and (kept := next((place for place in found if place.left), None)):
        raise failed(
            f"{node} is away, and {kept.agent.id} may still run there: if that were forgotten, it would run twice",
            f"bring {node} back, or make sure that it is off and type `node clearstate {node}`",
            reason="node-unclean",
        )
    return [place for place in found if not place.left]


def check_nothing_left(cib: etree._Element, node: str) -> None:
    """Raise HashellError when a node that is to be forgotten as a whole may still run something."""
    to_forget(places_of(cib, "", node), node)


def _members(cib: etree._Element, resource: str) -> dict[str, None]:
    """The primitives below a resource, itself included, by id."""
    for element in cib.iterfind("configuration/resources//*"):
        if element.get("id") == resource and element.tag in ("primitive", "group", "clone", "master", "bundle"):
            return {p.get("id") or "": None for p in element.iter("primitive")}
    return {resource: None}


def cleaned_up(notification: etree._Element, cib: etree._Element) -> Iterator[tuple[str, str]]:
    """The nodes and resources whose failures a change of the CIB has removed, and not just all that the node had."""
    for change in notification.iterfind(".//change[@operation='delete']"):
        if found := _FAILURE.search(change.get("path") or ""):
            state = cib.find(f"status/node_state[@id='{found['node']}']")
            if state is not None:
                yield state.get("uname", ""), found["resource"]
