"""Reads from the CIB which PAF instances `resource guard` holds, and which node ran the last primary. No I/O.

The guard holds a crashed instance with a file that makes PAF's probe fail. See docs/internals/replicas.md.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.replica_list import read_lists, split_nodes

AGENT_TYPE = "pgsqlms"
_HOLD_REASON = "is forbidden for PostgreSQL 12 and above"
_PRIMARY_SCORE = "1001"
_RESULTS = "status/node_state[@uname=$node]/lrm/*/lrm_resource[@id=$resource]/lrm_rsc_op[@op-status!='-1']"
_SCORED = "configuration/nodes/node[@uname=$node]/instance_attributes/nvpair[@name=$name][@value=$score]"


def is_hold(reason: str) -> bool:
    """Return whether a probe's exit reason is that of a held instance."""
    return _HOLD_REASON in reason


def is_probed(cib: etree._Element, resource: str, node: str) -> bool:
    return bool(cib.xpath(_RESULTS, node=node, resource=resource))


def is_held(cib: etree._Element, resource: str, node: str) -> bool:
    """Return whether a probe has found the instance on a node held."""
    return bool(cib.xpath(f"{_RESULTS}[contains(@exit-reason, '{_HOLD_REASON}')]", node=node, resource=resource))


def find_last_primary(cib: etree._Element, resource: str) -> str:
    """Return the only current replica, or the first one if it has the score of PAF's primary, or else "".

    The score alone would not do, because an earlier primary keeps it until its successor's first monitor.
    """
    nodes = split_nodes(read_lists(cib).get(resource, ""))
    if len(nodes) > 1:
        name = f"master-{resource}"
        nodes = [node for node in nodes[:1] if cib.xpath(_SCORED, node=node, name=name, score=_PRIMARY_SCORE)]
    return nodes[0] if len(nodes) == 1 else ""


def describe_wait(cib: etree._Element, resource: str) -> str:
    """Return a clause that names the node for which the promotion waits."""
    node = find_last_primary(cib, resource)
    return f"the promotion waits for the last primary{f', {node}' if node else ''}"
