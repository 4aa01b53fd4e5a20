"""The names of the nodes that corosync.conf lists only by IP address.

Such a node is known to the cluster by its host name, which the CIB stores under its node id.
"""

from __future__ import annotations

from collections.abc import Mapping
from ipaddress import ip_address
from typing import TYPE_CHECKING

from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.system.limited_reads import read_file

if TYPE_CHECKING:
    from lxml.etree import _Element


def resolve_node_names(conf: CorosyncText, settings: NodeSettings) -> dict[str, str]:
    """Map each of `conf.names()` to its node's name. An address stays if the stored CIB is unreadable or lacks it."""
    return _match_names(conf, _read_stored_names(settings) if any(map(_list_ids, conf.nodes())) else {})


def resolve_names_in(conf: CorosyncText, cib: _Element) -> dict[str, str]:
    """Map each of `conf.names()` to its node's name in a given CIB. An address stays if the CIB lacks it."""
    return _match_names(conf, _list_names(cib))


def _match_names(conf: CorosyncText, stored: Mapping[str, str]) -> dict[str, str]:
    ids = {listed: _list_ids(node) for listed, node in zip(conf.names(), conf.nodes())}
    return {listed: next((stored[each] for each in found if each in stored), listed) for listed, found in ids.items()}


def _list_ids(node: dict[str, str]) -> list[str]:
    """Return the possible ids of a node list entry that has only an IP address, or [] if it has a name."""
    try:
        number = int(ip_address(node.get("ring0_addr", "")))
    except ValueError:
        return []
    if node.get("name"):
        return []
    # Without a nodeid, Corosync uses the IPv4 address, or with clear_node_high_bit its lower 31 bits.
    return [node["nodeid"]] if "nodeid" in node else [str(number), str(number & 0x7FFFFFFF)]


def _read_stored_names(settings: NodeSettings) -> dict[str, str]:
    """Return the node names in this host's saved CIB by id. The file also exists while the cluster is stopped."""
    from lxml import etree  # most node lists have names

    from hashell.model.text.input_limits import MAX_XML_BYTES
    from hashell.model.text.xml_format import parse

    try:
        cib = parse(read_file(settings.cib_dir / "cib.xml", MAX_XML_BYTES))
    except (OSError, ValueError, etree.XMLSyntaxError):
        return {}
    return _list_names(cib)


def _list_names(cib: _Element) -> dict[str, str]:
    return {node.get("id", ""): node.get("uname", "") for node in cib.iterfind("configuration/nodes/node[@uname]")}
