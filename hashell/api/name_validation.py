"""Validation of resource and node names that also accepts deleted ones still in the CIB's status section."""

from __future__ import annotations

from hashell.grammar.editable_cib import Cib


def require_known(cib: Cib, names: list[str]) -> None:
    """Raise HashellError if a resource or node name is in neither the CIB's configuration nor its status."""
    ran = {e.get("id", "").partition(":")[0] for e in cib.root.iterfind("status/node_state/lrm/lrm_resources/*")}
    if names[:1] and names[0] and names[0].partition(":")[0] not in ran:
        cib.resource(names[0])
    # Pacemaker Remote nodes have a state, and often no entry among the nodes.
    if names[1:] and names[1] not in [e.get("uname") for e in cib.root.iterfind("status/node_state")]:
        cib.node(names[1])
