"""The conditions for a client that waits for the commit of the whole CIB, before it lets a replica write. No I/O.

Such a client needs more than a user's commit: two nodes that are cut apart both have quorum, but only one survives.
"""

from __future__ import annotations

from collections.abc import Collection

from lxml import etree

from hashell.model.fencing_lease_policy.unclean_nodes import is_safely_down
from hashell.model.query import CibQuery
from hashell.model.query.fencing import is_fencing_enabled


def list_unfenced(cib: etree._Element, members: Collection[str]) -> list[str]:
    """Return the cluster nodes outside `members` that may be running resources, unless fencing is disabled."""
    states = (state for state in cib.iterfind("status/node_state[@expected]") if state.get("remote_node") is None)
    lost = [
        state.get("uname", "") for state in states if state.get("uname") not in members and not is_safely_down(state)
    ]
    return lost if lost and is_fencing_enabled(CibQuery(cib)) else []


def ignores_quorum(cib: etree._Element) -> bool:
    """Return whether the user lets a partition without quorum promote replicas."""
    return CibQuery(cib).option("no-quorum-policy").lower() == "ignore"
