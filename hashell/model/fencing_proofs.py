"""The time at which `cluster drill` last proved each node's fencing.

It is a permanent node attribute, so it restarts nothing, means nothing to Pacemaker, and is deleted with its node.
"""

from __future__ import annotations

from datetime import UTC, datetime

from hashell.model.query import CibQuery

PROOF_ATTRIBUTE = "hashell-fencing-proved"
#: The value for a node that was added, replaced or recabled, in a cluster that may already be in service.
UNPROVED = "never"


def format_proof(epoch: float) -> str:
    """Return the value of the attribute for a time in epoch seconds."""
    return datetime.fromtimestamp(epoch, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def read_proofs(query: CibQuery) -> dict[str, float]:
    """Map each cluster member to the time of its last proof in epoch seconds, or to 0 if there is no valid one."""
    proofs = {}
    for node in query.root.iterfind("configuration/nodes/node"):
        if node.get("type") != "remote":
            value = query.attributes(node, "instance_attributes").get(PROOF_ATTRIBUTE)
            proofs[node.get("uname", "")] = _parse_time(value or "")
    return proofs


def has_any_record(query: CibQuery) -> bool:
    """Return whether any node has the attribute, even as `UNPROVED`. A new cluster has none."""
    nodes = query.root.iterfind("configuration/nodes/node")
    return any(PROOF_ATTRIBUTE in query.attributes(node, "instance_attributes") for node in nodes)


def _parse_time(text: str) -> float:
    try:
        return max(0.0, datetime.strptime(text, "%Y-%m-%dT%H:%M:%S%z").timestamp())
    except ValueError:
        return 0.0
