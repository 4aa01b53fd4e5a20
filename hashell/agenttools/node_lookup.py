"""Look-up of the node that a command line names. Node names are case-insensitive."""

from __future__ import annotations

import os
from collections.abc import Iterable
from typing import NamedTuple

from lxml import etree

from hashell.agenttools.cib_access import CibAccess, find_all, query_marked
from hashell.agenttools.errors import ToolError
from hashell.model.cib.hidden_parts import Hidden, require_visible
from hashell.model.cib.node_kinds import remote_nodes
from hashell.model.exit_codes import ExitCode

LOCAL_NAMES = ("auto", "localhost")


class Node(NamedTuple):
    name: str
    id: str
    remote: bool


def agent_meta(name: str) -> str:
    """Read an OCF_RESKEY_CRM_meta_* environment variable of the calling resource agent, or "" if unset."""
    return os.environ.get(f"OCF_RESKEY_CRM_meta_{name}", "")


def attribute_target(name: str | None) -> str | None:
    """Return the node whose attributes a `--node` value selects, or None for the local node.

    If the calling agent runs in a bundle with `container-attribute-target=host`, the default is the container's host
    instead of the local node.
    """
    if name is not None and name.lower() not in LOCAL_NAMES:
        return None if name and name.lower() == agent_meta("on_node").lower() else name
    on_host = agent_meta("container_attribute_target").lower() == "host"
    return (agent_meta("physical_host") or None) if on_host else None


def list_nodes(cib: etree._Element) -> list[Node]:
    """Return all nodes of a CIB, including remote and guest nodes without a `<node>` entry."""
    listed = [_read_entry(entry) for entry in cib.iterfind("configuration/nodes/node")]
    implied = [
        Node(node.name, node.name, True) for part in cib.iterfind("configuration") for node in remote_nodes(part)
    ]
    return list(dict.fromkeys(listed + implied))


def match_node(nodes: Iterable[Node], name: str) -> Node | None:
    """Find a node by name, ignoring case. Return None if there is no match."""
    return next((node for node in nodes if node.name.lower() == name.lower()), None)


def require_node(cib: etree._Element, name: str) -> Node:
    """Find a node in the CIB by name, ignoring case. Raises ToolError if there is no match."""
    node = match_node(list_nodes(cib), name)
    if node is None:
        require_visible(cib, f"node {name}", Hidden.SETTINGS)
        raise ToolError(f"node '{name}' not found; `crmadmin --nodes` lists the nodes", ExitCode.NOSUCH)
    return node


async def query_node(cib: CibAccess, name: str) -> Node:
    """Look up a node by name in the CIB. Raises ToolError if it is unknown.

    The whole CIB is read only if the `<nodes>` section does not list the node.
    """
    entries = await find_all(cib, "/cib/configuration/nodes/node")
    return match_node(map(_read_entry, entries), name) or require_node(await query_marked(cib), name)


def _read_entry(entry: etree._Element) -> Node:
    return Node(entry.get("uname", ""), entry.get("id", ""), entry.get("type") == "remote")
