"""Node types (cluster, remote, guest and bundle), and discovery of the nodes that resources define.

Only cluster nodes need a <node> entry. The others are defined by a resource, and get an entry with their first
permanent attribute. See docs/operate/remote-nodes.md.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from enum import StrEnum
from typing import Final, cast

from lxml.etree import _Element as Element

from hashell.lightclass import dataclass
from hashell.model.query import CibQuery
from hashell.model.values.scalars import is_true

# Default port of Pacemaker Remote.
DEFAULT_PORT = "3121"
_CONTAINERS = ("docker", "podman", "rkt")
# XPath of all elements that name a remote, guest or bundle node. Bundle nodes appear only in the status.
REMOTE_NODES_XPATH: Final = (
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
    """A remote, guest or bundle node, and the resource that defines it.

    `address` is "" if it is only known at run time.
    """

    name: str
    kind: NodeKind
    resource: str
    address: str = ""
    port: str = DEFAULT_PORT

    @property
    def words(self) -> str:
        """The node's type as a phrase for messages, such as `guest of vm1`."""
        return {
            NodeKind.GUEST: f"guest of {self.resource}",
            NodeKind.BUNDLE: f"node inside bundle {self.resource}",
        }.get(self.kind, self.kind.value)


def remote_nodes(configuration: Element) -> Iterator[RemoteNode]:
    """Yield the remote, guest and bundle nodes in the order of the resources that define them."""
    resources = configuration.find("resources")
    if resources is None:
        return
    query = CibQuery(configuration)
    for element in resources.iter("primitive", "bundle"):
        if element.tag == "bundle":
            yield from list_bundle_nodes(element)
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
    """Return the names of the remote and guest nodes that the given CIB elements stand for.

    Each element is a <node_state>, a remote connection <primitive> or a `remote-node` <nvpair>.
    """
    names = (element.get(_NAMES.get(str(element.tag), "id")) for element in found)
    return [name for name in names if name]


def _connection(element: Element, given: Mapping[str, str]) -> RemoteNode:
    name = element.get("id", "")
    return RemoteNode(name, NodeKind.REMOTE, name, address_in(given) or name, given.get("port") or DEFAULT_PORT)


def address_in(parameters: Mapping[str, str]) -> str:
    """Return the address in a remote connection's parameters, or "" if the node name serves as the address."""
    return parameters.get("server") or parameters.get("addr") or ""


def list_bundle_nodes(bundle: Element) -> Iterator[RemoteNode]:
    """Yield one node per replica of a bundle, if the bundle contains a primitive."""
    if bundle.find("primitive") is None:
        return
    name = bundle.get("id", "")
    container = next((one for one in bundle if one.tag in _CONTAINERS), bundle)
    count = container.get("replicas") or container.get("promoted-max") or container.get("masters") or "1"
    for number in range(max(1, int(count)) if count.isdigit() else 1):
        yield RemoteNode(f"{name}-{number}", NodeKind.BUNDLE, name)


def compile_bundle_pattern(bundle: str) -> re.Pattern[str]:
    """Return a regular expression that matches the ids of the resources that a bundle creates implicitly.

    These are its remote connections, containers and IP addresses. For connections and containers, capture group 1 is
    the replica number.
    """
    return re.compile(rf"{re.escape(bundle)}-(?:(?:docker-|podman-|rkt-)?(\d+)|ip-.+)")


def has_remote_node_in_maintenance(cib: Element, name: str = "") -> bool:
    """Return whether any remote node, or the named one, has an attribute that enables maintenance."""
    holders = (
        "configuration/nodes/node[@type='remote'][not($name) or @uname=$name]",
        "status/node_state[@remote_node='true'][not($name) or @uname=$name]/transient_attributes",
    )
    query = CibQuery(cib)
    owners = cast("list[Element]", cib.xpath("|".join(holders), name=name))
    found = (query.attributes(owner, "instance_attributes") for owner in owners)
    return any(is_true(value) for attributes in found for value in attributes.possible("maintenance"))
