"""Finds the cluster node that hosts a remote or guest node's connection, through which requests must be routed.

The operation history shows it, because the connection is a resource named after its node (docs/protocols/remote.md
5.6).
"""

from __future__ import annotations

from lxml import etree

from hashell.model.values.scalars import integer_of, is_true

_CONNECTS = ("start", "migrate_from", "monitor")


def is_remote(cib: etree._Element, node: str) -> bool:
    """Return whether a node is a Pacemaker Remote node rather than a cluster member."""
    state = next((one for one in cib.iterfind("status/node_state") if one.get("uname") == node), None)
    if state is not None:
        return is_true(state.get("remote_node"))
    listed = next((one for one in cib.iterfind("configuration/nodes/node") if one.get("uname") == node), None)
    return listed is not None and listed.get("type") == "remote"


def host_of(cib: etree._Element, node: str) -> str:
    """Return the cluster node that runs a remote or guest node's connection resource, or "" if none does."""
    for state in cib.iterfind("status/node_state"):
        for entry in state.iterfind("lrm/lrm_resources/lrm_resource"):
            if entry.get("id") == node and entry.get("type") == "remote" and _is_connected(entry):
                return state.get("uname") or ""
    return ""


def _is_connected(entry: etree._Element) -> bool:
    """Return whether the operation history of a remote node's connection resource shows it as connected."""
    done = [op for op in entry.iterfind("lrm_rsc_op") if integer_of(op, "rc-code") != 193]  # 193 means pending
    last = max(done, key=lambda op: integer_of(op, "call-id"), default=None)
    return last is not None and last.get("operation") in _CONNECTS and integer_of(last, "rc-code") == 0
