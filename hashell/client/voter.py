"""Machines that only vote in their cluster: the ring runs on them, and nothing there knows of resources."""

from __future__ import annotations

import contextlib
from collections.abc import Sequence
from pathlib import Path

from hashell.client.hosts import Host, own_cluster, this_machine
from hashell.model.diagnostics import HashellError
from hashell.settings import NodeSettings
from hashell.stack.supervisor.prepare import running_pid


def nodes_to_ask(settings: NodeSettings) -> tuple[str, ...]:
    """The nodes that run resources, if this machine only votes; else none. Any of them may be down."""
    if settings.embedded:
        return ()
    with contextlib.suppress(HashellError):
        text = own_cluster(settings)
        if text is not None and (this_machine() in text.voters() or _was_started_as_one(settings)):
            return tuple(name for name in text.names() if name not in (*text.voters(), this_machine()))
    return ()


def resource_hosts(hosts: Sequence[Host]) -> list[Host]:
    """Those of a cluster's machines that run resources. Raises HashellError."""
    text = own_cluster(NodeSettings())
    voters = text.voters() if text is not None else []
    return [host for host in hosts if host.name not in voters]


def _was_started_as_one(settings: NodeSettings) -> bool:
    """Whether its node was started by `hashelld --only-ring`, of which corosync.conf need not know."""
    try:
        return b"--only-ring" in Path(f"/proc/{running_pid(settings)}/cmdline").read_bytes().split(b"\0")
    except OSError:
        return False
