"""Reads from the CIB which PAF instances `resource guard` holds, and which node ran the last primary. No I/O.

The guard holds a crashed instance with a file that makes PAF's probe fail. See docs/internals/replicas.md.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.replica_list import read_lists, split_nodes

_HOLD_REASON = "is forbidden for PostgreSQL 12 and above"
PRIMARY_SCORE = "1001"
_LOSER_SCORE = "1"
_RESULTS = "status/node_state[@uname=$node]/lrm/*/lrm_resource[@id=$resource]/lrm_rsc_op[@op-status!='-1']"
_HOLDS = f"{_RESULTS}[contains(@exit-reason, '{_HOLD_REASON}')]"
_SCORED = "configuration/nodes/node[@uname=$node]/instance_attributes/nvpair[@name=$name][@value=$score]"


def is_hold(reason: str) -> bool:
    """Return whether an exit reason is that of a held instance."""
    return _HOLD_REASON in reason


def is_probed(cib: etree._Element, resource: str, node: str) -> bool:
    return bool(cib.xpath(_RESULTS, node=node, resource=resource))


def is_held(cib: etree._Element, resource: str, node: str) -> bool:
    """Return whether an action has found the instance on a node held."""
    return bool(cib.xpath(_HOLDS, node=node, resource=resource))


def needs_probe(cib: etree._Element, resource: str, node: str) -> bool:
    """Return whether a stop or a start has found the hold. Only a probe bans the instance without a further stop."""
    return bool(cib.xpath(f"{_HOLDS}[@operation!='monitor']", node=node, resource=resource))


def find_last_primary(cib: etree._Element, resource: str) -> str:
    """Return the only current replica, or the first one if it has the score of PAF's primary, or else "".

    The score alone would not do, because an earlier primary keeps it until its successor's first monitor.
    """
    nodes = _read_list(cib, resource)
    if len(nodes) > 1:
        nodes = [node for node in nodes[:1] if has_primary_score(cib, resource, node)]
    return nodes[0] if len(nodes) == 1 else ""


def has_primary_score(cib: etree._Element, resource: str, node: str) -> bool:
    """Return whether a node has the score that PAF gives a running primary, or `resource force-promote` its choice."""
    return _has_score(cib, resource, node, PRIMARY_SCORE)


def has_lost_election(cib: etree._Element, resource: str, node: str) -> bool:
    """Return whether PAF has refused to promote a node, because another standby reported a later position."""
    return _has_score(cib, resource, node, _LOSER_SCORE)


def is_succeeded(cib: etree._Element, resource: str, node: str) -> bool:
    """Return whether a node ran a former primary, and the listed standbys have since elected its successor."""
    listed = _read_list(cib, resource)
    is_former_primary = node not in listed and has_primary_score(cib, resource, node)
    return is_former_primary and any(has_lost_election(cib, resource, each) for each in listed)


def describe_wait(cib: etree._Element, resource: str) -> str:
    """Return a clause that names what the promotion waits for."""
    if node := find_last_primary(cib, resource):
        return f"the promotion waits for the last primary, {node}"
    where = "".join(f" on {each}" for each in _read_list(cib, resource)[:1])
    return f"no replica is known to have every commit, because the last promotion{where} was not confirmed"


def _read_list(cib: etree._Element, resource: str) -> list[str]:
    return split_nodes(read_lists(cib).get(resource, ""))


def _has_score(cib: etree._Element, resource: str, node: str, score: str) -> bool:
    return bool(cib.xpath(_SCORED, node=node, name=f"master-{resource}", score=score))
