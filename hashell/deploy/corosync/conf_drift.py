"""Detection of corosync.conf files that differ between nodes, for example after an interrupted change.

Each node reads its own file at its next start, and may then be unable to join.
"""

from __future__ import annotations

from collections.abc import Sequence

from hashell.client.diagnostics import Warned
from hashell.client.host import Host, local_or_first, map_hosts
from hashell.deploy.corosync.conf_updates import find_cluster_conf
from hashell.deploy.corosync.conf_validation import list_differing_settings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText


def detect_conf_drift(hosts: Sequence[Host]) -> Warned | None:
    """Return a warning if a reachable host's corosync.conf differs from the local one. Raises HashellError."""
    own = CorosyncText(local_or_first(hosts).conf())
    texts = zip(hosts, map_hosts(hosts, find_cluster_conf))
    others = [host.name for host, text in texts if text is not None and list_differing_settings(own, text)]
    if not others:
        return None
    return Warned(
        message=f"corosync.conf on {' '.join(others)} differs from the local one",
        hint="`corosync diff` shows how they differ; run `corosync push` on the node with the correct file, then "
        "`corosync reload`",
    )
