"""Recording of simulated operation results and node states in a CIB's status section.

See docs/protocols/scheduler-actions.md 18.3, 23.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from copy import deepcopy
from typing import TYPE_CHECKING

from lxml import etree

from hashell.client.connection_host import host_of
from hashell.lightclass import replace
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.operation import Operation, OperationResult, TransitionKey
from hashell.model.operation.history import NO_UUID, AgentTraits, record
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.values.scalars import integer
from hashell.status.time_formats import host_now

if TYPE_CHECKING:
    from lxml.etree import _Element

# The monitor interval in ms assumed for a remote connection with no recorded monitor.
_USUAL_INTERVAL = 10_000
_NOT_IN_ID = re.compile(r"[^\w.\-:]", re.ASCII)
# The node names assumed for a configuration that has no nodes.
PLACEHOLDER_NODES = ("node1", "node2")


def as_if_up(cib: _Element, names: Collection[str] = ()) -> tuple[_Element, tuple[str, ...]]:
    """Simulate starting the named nodes (by default all), and return (new CIB, nodes that were started).

    Their resource history is erased. The new CIB has quorum if more than half of all nodes are online.
    """
    result = deepcopy(cib)
    nodes = [node for node in result.iterfind("configuration/nodes/node") if node.get("type") != "remote"]
    known = [node.get("uname") or "" for node in nodes] or PLACEHOLDER_NODES
    members = {state.get("uname") or "" for state in result.iterfind("status/node_state") if is_member(state)}
    started = tuple(name for name in names or known if name not in members)
    recorder = Recorder(result, host_now().epoch(), new_nodes=not nodes)
    for name in started:
        recorder.set_down(name)
        recorder.set_up(name)
    if len(members.union(started).intersection(known)) * 2 > len(known):
        result.set("have-quorum", "1")
    if started and not members:
        result.set("dc-uuid", recorder.node_state(started[0]).get("id") or "")
    return result, started


def as_if_down(cib: _Element, names: Collection[str]) -> _Element:
    """Return a copy of `cib` in which the nodes `names` have shut down cleanly."""
    result = deepcopy(cib)
    recorder = Recorder(result, host_now().epoch())
    for name in names:
        recorder.set_down(name)
    return result


class Recorder:
    """Writes simulated state into a CIB, with `now_s` (epoch seconds) as the timestamp.

    With `new_nodes`, unknown nodes are added to the configuration, as crm_simulate does when it brings nodes online.
    """

    def __init__(self, cib: _Element, now_s: int, *, new_nodes: bool = False) -> None:
        self.cib = cib
        self.now_s = now_s
        self.new_nodes = new_nodes

    def node_state(self, name: str, id: str | None = None) -> _Element:
        """Find or create a node's `node_state` element. `id` defaults to that of its `<node>` entry, or to its name."""
        node = next((n for n in self.cib.iterfind("configuration/nodes/node") if n.get("uname") == name), None)
        nodes = self.cib.find("configuration/nodes")
        if node is None and self.new_nodes and nodes is not None:
            node = etree.SubElement(nodes, "node", id=name, uname=name)
        if id is None:
            id = (node.get("id") if node is not None else None) or name
        status = _ensure_child(self.cib, "status")
        states = list(status.iterchildren("node_state"))
        state = next((s for s in states if (s.get("uname") or "").lower() == name.lower()), None)
        if state is None:
            state = next((s for s in states if s.get("id") == id), None)
        if state is None:
            state = etree.SubElement(status, "node_state", id=id)
        state.set("uname", name)
        return state

    def set_up(self, name: str) -> None:
        """Mark a node as an online cluster member in the simulated CIB's status section."""
        self._set_state(name, "true", "online", "member", "member")

    def set_down(self, name: str) -> None:
        """Mark the node as cleanly shut down and erase its history."""
        state = self._set_state(name, "false", "offline", "down", "down")
        etree.strip_elements(state, "lrm", "transient_attributes")

    def set_failed(self, name: str) -> None:
        """Mark the node as lost. For a remote node, fail its connection instead."""
        if host := host_of(self.cib, name):
            self._lose_connection(name, host)
            return
        self._set_state(name, "false", "online", "member", "member")

    def _lose_connection(self, name: str, host: str) -> None:
        """Simulate losing the connection to remote node `name`, by recording a failed monitor on node `host`."""
        primitive = etree.Element("primitive", {"id": name, "class": "ocf", "provider": "pacemaker", "type": "remote"})
        resource, only = self.lrm_resource(host, None, name, primitive)
        monitors = (entry for entry in resource.iterchildren("lrm_rsc_op") if entry.get("operation") == "monitor")
        interval = max((integer(entry.get("interval")) for entry in monitors), default=0) or _USUAL_INTERVAL
        failure = OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.DONE)
        self.record(resource, host, Operation(name, "monitor", interval, result=failure), only=only)

    def fence(self, name: str, id: str) -> None:
        """Simulate fencing a node by marking it as down in the CIB's status section."""
        self.node_state(name, id)
        self.set_down(name)

    def _set_state(self, name: str, in_ccm: str, crmd: str, join: str, expected: str) -> _Element:
        state = self.node_state(name)
        state.set("in_ccm", in_ccm)
        state.set("crmd", crmd)
        state.set("join", join)
        state.set("expected", expected)
        state.set("crm-debug-origin", "crm_simulate")
        return state

    def lrm_resource(
        self, node: str, node_id: str | None, name: str, primitive: _Element, config_name: str = ""
    ) -> tuple[_Element, bool]:
        """Find or create the `lrm_resource` element that holds a resource's operation history on a node.

        Return the element and a flag. The flag is False if the node has several such elements with the same id.
        """
        state = self.node_state(node, node_id)
        resources = _ensure_child(_ensure_child(state, "lrm", id=state.get("id") or node), "lrm_resources")
        config_name = config_name or primitive.get("id") or name
        for wanted in (name, config_name):
            found = [element for element in resources.iterchildren("lrm_resource") if element.get("id") == wanted]
            if found:
                return found[0], len(found) == 1
        element = etree.SubElement(resources, "lrm_resource", id=config_name)
        for attribute in ("class", "provider", "type"):
            value = primitive.get(attribute)
            if value is not None:
                element.set(attribute, value)
        return element, True

    def record(self, resource: _Element, node: str, op: Operation, *, target_rc: int = 0, only: bool = True) -> None:
        """Write a simulated operation result into a resource's operation history in the CIB.

        `only` means that the node has just one `lrm_resource` element for the resource. The result then gets the next
        call id in that history. With duplicate elements, it gets call id 1.
        """
        known = [integer(entry.get("call-id")) for entry in resource.iterchildren("lrm_rsc_op")] if only else []
        op.call_id = 1 + max(known, default=0)
        op.transition_key = str(TransitionKey(op.call_id, -1, target_rc, NO_UUID))
        op.result = replace(op.result, run_time=self.now_s)
        for made in record(op, node, "crm_simulate", AgentTraits()):
            if not op.parameters:
                del made.attrib["op-digest"]  # a digest of no parameters would look like a configuration change
            entry = next((old for old in resource.iterchildren("lrm_rsc_op") if old.get("id") == made.get("id")), None)
            if entry is None:
                resource.append(made)
            else:
                entry.attrib.update(made.attrib)

    def add_failcount(self, node: str, rsc: str, operation: str, interval: str, rc: int, fatal: bool) -> list[str]:
        """Increment an operation's fail count, or set it to INFINITY if `fatal`, and return descriptions of the
        updates.

        Success does not count, nor does a non-recurring operation that finds the resource stopped.
        """
        if rc == 0 or (interval == "0" and rc == 7):
            return []
        suffix = f"{rsc}#{operation}_{interval}"
        attributes = self._transient(node)
        count = attributes.get(f"fail-count-{suffix}")
        if fatal:
            text = "INFINITY"
        else:
            text = str(integer(count.get("value")) + 1) if count is not None else "1"
        id = self.node_state(node).get("id")
        said = []
        for name, value in ((f"fail-count-{suffix}", text), (f"last-failure-{suffix}", str(self.now_s))):
            self.set_attribute(node, name, value)
            said.append(f"Injecting attribute {name}={value} into /node_state '{id}'")
        return said

    def _block(self, node: str) -> _Element:
        state = self.node_state(node)
        id = state.get("id") or node
        return _ensure_child(_ensure_child(state, "transient_attributes", id=id), "instance_attributes", id=id)

    def _transient(self, node: str) -> dict[str, _Element]:
        return {pair.get("name") or "": pair for pair in self._block(node).iterchildren("nvpair")}

    def set_attribute(self, node: str, name: str, value: str) -> None:
        """Set a transient node attribute."""
        pair = self._transient(node).get(name)
        if pair is None:
            block = self._block(node)
            pair = etree.SubElement(block, "nvpair", id=_pair_id(f"{block.get('id')}-{name}"), name=name)
        pair.set("value", value)


def _pair_id(text: str) -> str:
    """Sanitize an XML id as Pacemaker's tools do, by replacing invalid characters."""
    clean = _NOT_IN_ID.sub(".", text)
    return clean if clean[:1].isalpha() or clean[:1] == "_" else f"_{clean[1:]}"


def _ensure_child(parent: _Element, tag: str, **attributes: str) -> _Element:
    """Return the first child with this tag. A missing one is created with `attributes`."""
    child = parent.find(tag)
    return child if child is not None else etree.SubElement(parent, tag, attributes)
