"""The nodes that a configuration has, by kind: members of the ring, remote nodes, guests, and those inside bundles.

Only a member needs an entry of its own. The others come with a resource, and get an entry with their first permanent
attribute. See docs/operate/remote-nodes.md.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from enum import StrEnum
from typing import Final

from lxml import etree

from hashell.lightclass import dataclass
from hashell.model.query import CibQuery
from hashell.model.values import is_true

Element = etree._Element

#: The port of a daemon that no configuration names one for.
DEFAULT_PORT = "3121"
#: The parameters of a connection that say where it leads.
ADDRESS: Final = ("server", "addr", "port")
_CONTAINERS = ("docker", "podman", "rkt")
#: All in a whole CIB that names a remote node, guest, or node of a bundle. The last have a state only.
NAMING: Final = (
    "//node_state[@remote_node='true'] | //primitive[@type='remote' and @provider='pacemaker']"
    " | //primitive/meta_attributes/nvpair[@name='remote-node']"
)
_NAMES: Final = {"node_state": "uname", "primitive": "id", "nvpair": "value"}


class NodeKind(StrEnum):
    MEMBER = "member"
    REMOTE = "remote"
    GUEST = "guest"
    BUNDLE = "bundle"


@dataclass(frozen=True)
class RemoteNode:
    """A node that the cluster reaches over a connection, and the resource that it comes with.

    The address is "" where only the running cluster knows it.
    """

    name: str
    kind: NodeKind
    resource: str
    address: str = ""
    port: str = DEFAULT_PORT

    @property
    def words(self) -> str:
        """What it is, to follow an `is a`."""
        return {
            NodeKind.GUEST: f"guest of {self.resource}",
            NodeKind.BUNDLE: f"node inside bundle {self.resource}",
        }.get(self.kind, self.kind.value)


def remote_nodes(configuration: Element) -> Iterator[RemoteNode]:
    """The nodes that resources bring, in the order of these."""
    resources = configuration.find("resources")
    if resources is None:
        return
    query = CibQuery(configuration)
    for element in resources.iter("primitive", "bundle"):
        if element.tag == "bundle":
            yield from inside(element)
            continue
        if query.agent(element).is_remote:
            yield _connection(element, query.parameters(element))
            continue
        # The scheduler creates guest nodes from literal meta attributes only, without templates and references.
        meta = {pair.get("name"): pair.get("value") for pair in element.iterfind("meta_attributes/nvpair")}
        if name := meta.get("remote-node"):
            address, port = meta.get("remote-addr") or name, meta.get("remote-port") or DEFAULT_PORT
            yield RemoteNode(name, NodeKind.GUEST, element.get("id", ""), address, port)


def names_in(found: Iterable[Element]) -> list[str]:
    """The names of the nodes in what `NAMING` finds."""
    names = (element.get(_NAMES.get(str(element.tag), "id")) for element in found)
    return [name for name in names if name]


def _connection(element: Element, given: Mapping[str, str]) -> RemoteNode:
    name = element.get("id", "")
    return RemoteNode(name, NodeKind.REMOTE, name, address_in(given) or name, given.get("port") or DEFAULT_PORT)


def address_in(parameters: Mapping[str, str]) -> str:
    """Where a connection leads by its parameters; without an address the name of the node is one."""
    return parameters.get("server") or parameters.get("addr") or ""


def inside(bundle: Element) -> Iterator[RemoteNode]:
    """One node for each replica, if there is anything to run inside."""
    if bundle.find("primitive") is None:
        return
    name = bundle.get("id", "")
    container = next((one for one in bundle if one.tag in _CONTAINERS), bundle)
    count = container.get("replicas") or container.get("promoted-max") or container.get("masters") or "1"
    for number in range(max(1, int(count)) if count.isdigit() else 1):
        yield RemoteNode(f"{name}-{number}", NodeKind.BUNDLE, name)


def has_resting_remote_node(cib: Element) -> bool:
    """Whether a node that is not in the ring has an attribute that puts it in maintenance, for good or for now."""
    holders = (
        "configuration/nodes/node[@type='remote']",
        "status/node_state[@remote_node='true']/transient_attributes",
    )
    query = CibQuery(cib)
    found = (query.attributes(owner, "instance_attributes") for holder in holders for owner in cib.iterfind(holder))
    return any(is_true(value) for attributes in found for value in attributes.possible("maintenance"))
