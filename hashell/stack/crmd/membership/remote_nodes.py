"""Each controller's cache of remote nodes: which are online, and which cluster node hosts the connection.

Remote, guest and bundle nodes are not cluster members. The connection host broadcasts their arrival and departure. The
DC passes the cache to joining nodes, and reads from the CIB which remote nodes exist. See docs/protocols/remote.md 5.7.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from lxml import etree

from hashell.model.cib.document import nodes_matching
from hashell.model.cib.node_kinds import REMOTE_NODES_XPATH, names_in
from hashell.model.operation.history import was_active
from hashell.model.operation.possibly_active import list_possibly_active
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer, is_true

# Task of the message that broadcasts a remote node's state.
TASK = "remote_state"
MEMBER, LOST = "member", "lost"
# Message attribute: the address and port of the current or gracefully closed connection. Pacemaker ignores it.
PLACE = "connection_place"
# Message attribute: the connection was refused because another node has the same address and port.
DOUBLE = "connection_double"
# Seconds within which a fencing result reaches all nodes. A younger connection was made after the fencing.
FENCING_NOTICE_DELAY = 2.0


@dataclass(slots=True)
class RemoteNode:
    """One remote node. Its id in the CIB is its name."""

    name: str
    here: bool = False
    host: str = ""  #: the node that holds the connection, or held it last
    place: str = ""  # the last reported `PLACE`
    double: bool = False  # refused because its address belongs to another node
    unused: bool = False  # never connected since it was fenced or gracefully shut down
    is_new: bool = False  # added under this DC, and neither connected nor fenced since
    active_before: frozenset[str] = frozenset()  # the primitives that have run in the cluster since it was added
    connected_at: float = 0.0  # monotonic time at which it last came online
    orphaned: float | None = None  # monotonic time at which its connection host was lost
    announced: float | None = None  # monotonic time at which a connection to it was last reported


class RemoteNodes:
    """All known remote nodes, by case-insensitive name."""

    def __init__(self) -> None:
        self._nodes: dict[str, RemoteNode] = {}
        self._looked = False  #: a CIB was read before
        self._unclean: frozenset[str] = frozenset()  #: the nodes that the latest transition fences, in lower case

    def __len__(self) -> int:
        return len(self._nodes)

    def __contains__(self, name: str) -> bool:
        return name.lower() in self._nodes

    def get(self, name: str) -> RemoteNode | None:
        return self._nodes.get(name.lower())

    def has_new(self) -> bool:
        return any(node.is_new for node in self._nodes.values())

    def at(self, place: str) -> str:
        """Return the name of the online Pacemaker Remote node with the given address and port, or ''."""
        return next((node.name for node in self._nodes.values() if node.here and node.place == place), "")

    def heard(self, name: str, now: float, *, here: bool, host: str = "", place: str = "") -> bool:
        """Record whether a remote node is online and which node connects to it; return True if it just came online."""
        node = self._nodes.setdefault(name.lower(), RemoteNode(name))
        came, node.here, node.place = here and not node.here, here, place
        if came:
            node.connected_at = now
        if here:
            node.host, node.orphaned, node.announced = host, None, now
        if here or host:
            node.unused = node.is_new = False
        return came

    def told(self, attributes: Mapping[str, str], now: float) -> bool:
        """Update a remote node's cached state from a `remote_state` message; return True if it just came online."""
        name, host, state = (attributes.get(key) or "" for key in ("id", "connection_host", "in_ccm"))
        here = is_true(state) or integer(state) > 0  # a timestamp in newer versions
        if not name:
            return False
        came = self.heard(name, now, here=here, host=host, place=attributes.get(PLACE) or "")
        node = self._nodes[name.lower()]
        node.double = DOUBLE in attributes
        node.unused = node.unused or (not here and bool(node.place) and name.lower() not in self._unclean)
        return came

    def expect_fencing(self, names: Iterable[str]) -> None:
        """Remember which nodes the new transition will fence.

        If a remote node is among them, the transition stops its connection resource while resources may still run
        there. That stop must not be mistaken for a graceful shutdown of the node.
        """
        self._unclean = frozenset(name.lower() for name in names)

    def fenced(self, name: str) -> None:
        """Record that a Pacemaker Remote node was fenced, and so runs no resources until it is reconnected."""
        if (node := self.get(name)) is not None:
            node.unused, node.is_new = True, False

    def forget(self, name: str) -> None:
        self._nodes.pop(name.lower(), None)

    def host_lost(self, host: str, now: float) -> None:
        """Record the time at which remote nodes lost `host`, the cluster node that ran their connections."""
        for node in self._nodes.values():
            if node.here and node.host.lower() == host.lower():
                node.orphaned = now

    def begin(self) -> None:
        """On becoming DC, forget which remote nodes were known to run no resources and so needed no fencing.

        Another DC may have started resources on them in the meantime.
        """
        self._looked = False
        for node in self._nodes.values():
            node.unused = node.is_new = False

    def read(self, cib: etree._Element) -> None:
        """Add the remote nodes that the CIB defines to the controller's cache, and drop those no longer defined."""
        names, known, looked = names_in(nodes_matching(cib, REMOTE_NODES_XPATH)), self._nodes, self._looked
        self._nodes = {name.lower(): known.get(name.lower()) or RemoteNode(name, is_new=looked) for name in names}
        if added := [node for node in self._nodes.values() if node.is_new]:
            histories = cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource")
            active = frozenset(base_name(history.get("id", "")) for history in histories if was_active(history))
            for node in added:
                node.active_before |= active
        self._looked = True
        for node in self._nodes.values():
            if (node.unused or node.is_new) and _has_active_resources(cib, node.name):
                node.unused = node.is_new = False

    def element(self) -> etree._Element:
        """Build the `<nodes>` list that the DC sends to a joining controller."""
        nodes = etree.Element("nodes")
        for node in self._nodes.values():
            entry = etree.SubElement(nodes, "node", id=node.name, node_state=MEMBER if node.here else LOST)
            if node.host:
                entry.set("connection_host", node.host)
            if node.place:
                entry.set(PLACE, node.place)
        return nodes

    def learn(self, nodes: etree._Element, now: float) -> None:
        """Update the local cache of remote nodes from the list that the DC sent.

        An entry is skipped if its online state and connection host match the cache. This preserves details that the
        list lacks. For example, this node may already know that the cluster node hosting the connection was lost.
        """
        for entry in nodes.iterchildren("node"):
            name, here = entry.get("id") or "", entry.get("node_state") == MEMBER
            host, known = entry.get("connection_host") or "", self.get(name)
            if name and (known is None or (known.here, known.host) != (here, host)):
                self.heard(name, now, here=here, host=host, place=entry.get(PLACE) or "")


def _has_active_resources(cib: etree._Element, node: str) -> bool:
    """Return whether a resource may be active on the node, such as an unmanaged one left at shutdown."""
    return any(map(list_possibly_active, nodes_matching(cib, f"//node_state[@uname={xpath_literal(node)}]")))
