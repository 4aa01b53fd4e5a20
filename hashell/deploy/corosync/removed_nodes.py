"""Detection of a node that was removed while it was down, and so starts alone with stale files."""

from __future__ import annotations

import os
from collections.abc import Sequence

from hashell.client.diagnostics import Warned
from hashell.client.host import Host, all_hosts, map_hosts
from hashell.deploy.corosync.conf_updates import find_cluster_conf
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

# Seconds to wait for the other nodes. Short, because a lone node usually cannot reach them.
_TIMEOUT_SECONDS = 3.0


def detect_removal(hosts: Sequence[Host]) -> Warned | None:
    """Return a warning if the other nodes' corosync.conf files show that this node was removed.

    Return None if any of them still lists this node, or if no other node responds.
    """
    own = next((host for host in hosts if host.local), None)
    if own is None or own.settings.embedded or os.geteuid():
        return None
    others = [replace(host, seconds=_TIMEOUT_SECONDS) for host in hosts if host is not own]
    found = [text for text in map_hosts(others, find_cluster_conf) if text is not None]
    name = CorosyncText(own.conf()).cluster
    if not found or any(text.cluster != name or own.listed_name in text.names() for text in found):
        return None
    rest = sorted({name for text in found for name in text.names()})
    return Warned(
        message=f"{own.name} was removed from cluster {name}, which now consists of {' '.join(rest)}",
        hint=f"`cluster stop`, then delete {own.settings.corosync_conf}; to rejoin: `cluster join -c {rest[0]}`",
    )


def detect_local_removal(environ: dict[str, str]) -> Warned | None:
    """Return a warning if this node has been removed from its cluster, or None if not or if the check fails.

    `environ` holds the environment variables that are used to locate the cluster.
    """
    try:
        return detect_removal(all_hosts(environ))
    except HashellError:
        return None
