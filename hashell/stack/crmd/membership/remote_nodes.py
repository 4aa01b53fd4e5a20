"""What each controller knows of the remote nodes: which are there, and who holds the connection.

Remote nodes, guest nodes and the nodes of bundles are no members of the ring. Whoever holds the connection to one tells
all controllers when it comes and goes, the DC tells those that join, and reads in the CIB which there are at all. See
docs/reference/remote.md 5.7.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from lxml import etree

from hashell.model.document import nodes_matching
from hashell.model.nodekinds import NAMING, names_in
from hashell.model.operation.history import was_active
from hashell.model.values import integer, is_true
from hashell.model.xmltext import literal

#: What a controller tells all others of a remote node.
TASK = "remote_state"
MEMBER, LOST = "member", "lost"
#: By this attribute our controllers tell to which address and port a node is connected, or was until the connection was
#: closed in order. Others do not look at it.
PLACE = "connection_place"
#: By this one, that a connection was refused because another node is at that place.
DOUBLE = "connection_double"
#: Seconds within which fencing is told everywhere: who is connected for a shorter time came after his fencing.
NEWS = 2.0


@dataclass(slots=True)
class RemoteNode:
    """One remote node. Its id in the CIB is its name."""

    name: str
    here: bool = False
    host: str = ""  #: the node that holds the connection, or held it last
    place: str = ""  #: what was told as `PLACE` last
    double: bool = False  #: its connection was refused, for another node is at its address: it is no machine
    unused: bool = False  #: nobody was connected since we saw it being configured, or fenced, or leaving in order
    came: float = 0.0  #: when it came last, seconds of the monotonic clock
    orphaned: float | None = None  #: when its host was lost, of the same clock


class RemoteNodes:
    """All remote nodes that were heard of, by name; names compare without regard to case."""

    def __init__(self) -> None:
        self._nodes: dict[str, RemoteNode] = {}
        self._looked = False  #: a CIB was read before

    def __len__(self) -> int:
        return len(self._nodes)

    def __contains__(self, name: str) -> bool:
        return name.lower() in self._nodes

    def get(self, name: str) -> RemoteNode | None:
        return self._nodes.get(name.lower())

    def at(self, place: str) -> str:
        """The name of the node that is connected at this place, '' for none."""
        return next((node.name for node in self._nodes.values() if node.here and node.place == place), "")

    def heard(self, name: str, now: float, *, here: bool, host: str = "", place: str = "") -> bool:
        """A node has come, gone, or changed its host. True when it was not here and is now."""
        node = self._nodes.setdefault(name.lower(), RemoteNode(name))
        came, node.here, node.place = here and not node.here, here, place
        if came:
            node.came = now
        if here:
            node.host, node.orphaned = host, None
        if here or host:
            node.unused = False
        return came

    def told(self, attributes: Mapping[str, str], now: float) -> bool:
        """A message about a node, as `heard`."""
        name, host, state = (attributes.get(key) or "" for key in ("id", "connection_host", "in_ccm"))
        here = is_true(state) or integer(state) > 0  # the time since when, in later versions
        if not name:
            return False
        came = self.heard(name, now, here=here, host=host, place=attributes.get(PLACE) or "")
        node = self._nodes[name.lower()]
        node.double = DOUBLE in attributes
        node.unused = node.unused or (not here and bool(node.place))
        return came

    def fenced(self, name: str) -> None:
        """Nothing runs there until somebody is connected again."""
        if (node := self.get(name)) is not None:
            node.unused = True

    def forget(self, name: str) -> None:
        self._nodes.pop(name.lower(), None)

    def host_lost(self, host: str, now: float) -> None:
        """A cluster node is gone, and with it the connections that it held."""
        for node in self._nodes.values():
            if node.here and node.host.lower() == host.lower():
                node.orphaned = now

    def begin(self) -> None:
        """We are the DC from now on. What was configured before may have been used while we were away."""
        self._looked = False
        for node in self._nodes.values():
            node.unused = False

    def read(self, cib: etree._Element) -> None:
        """Know the nodes that the CIB names, and no others."""
        names, known, looked = names_in(nodes_matching(cib, NAMING)), self._nodes, self._looked
        self._nodes = {name.lower(): known.get(name.lower()) or RemoteNode(name, unused=looked) for name in names}
        self._looked = True
        for node in self._nodes.values():
            if node.unused and _runs_something(cib, node.name):
                node.unused = False

    def element(self) -> etree._Element:
        """The nodes as a DC tells them to a controller that joins."""
        nodes = etree.Element("nodes")
        for node in self._nodes.values():
            entry = etree.SubElement(nodes, "node", id=node.name, node_state=MEMBER if node.here else LOST)
            if node.host:
                entry.set("connection_host", node.host)
            if node.place:
                entry.set(PLACE, node.place)
        return nodes

    def learn(self, nodes: etree._Element, now: float) -> None:
        """What the DC has told. It may not know yet that a host was lost, or be ourselves: news are what differs."""
        for entry in nodes.iterchildren("node"):
            name, here = entry.get("id") or "", entry.get("node_state") == MEMBER
            host, known = entry.get("connection_host") or "", self.get(name)
            if name and (known is None or (known.here, known.host) != (here, host)):
                self.heard(name, now, here=here, host=host, place=entry.get(PLACE) or "")


def _runs_something(cib: etree._Element, node: str) -> bool:
    """By its history: whoever has left in order may have left a service that nobody manages."""
    found = nodes_matching(cib, f"//node_state[@uname={literal(node)}]/lrm/lrm_resources/lrm_resource")
    return any(map(was_active, found))
