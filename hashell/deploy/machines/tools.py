"""Check that each node has the cluster tools that its resources call from outside an agent's PATH."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from shlex import quote

from hashell.client.hosts import Host, at_once
from hashell.model.diagnostics import HashellError
from hashell.model.query import CibQuery
from hashell.ra.systemtools import SBIN

#: By agent. The kernel starts DRBD's fence-peer handler, and the others use absolute paths.
_REQUIRED = {
    "ocf:linbit:drbd": ("cibadmin", "crmadmin"),
    "ocf:heartbeat:powervs-move-ip": ("crm_attribute",),
    "ocf:suse:SAPHana": ("crm_attribute",),
    "ocf:suse:SAPHanaController": ("crm_attribute",),
    "stonith:fence_scsi": ("corosync-cmapctl",),
}


def find_missing_tools(query: CibQuery, hosts: Sequence[Host], directory: Path = SBIN) -> list[str]:
    """Return a problem with its remedy for each agent and reachable host where a required tool is missing."""
    agents = sorted({query.agent(primitive).spec for primitive in query.primitives()} & _REQUIRED.keys())
    tools = sorted({tool for agent in agents for tool in _REQUIRED[agent]})

    def check(host: Host) -> list[str]:
        try:
            result = host.run("; ".join(f"test -x {quote(str(directory / tool))} || echo {tool}" for tool in tools))
        except HashellError:
            return []
        absent = result.stdout.decode(errors="replace").split()
        return [
            f"{host.name} lacks {' and '.join(paths)}, which {agent} needs for a failover: "
            "install the package hashell-tools there, or run `cluster install-tools` there"
            for agent in agents
            if (paths := [str(directory / tool) for tool in _REQUIRED[agent] if tool in absent])
        ]

    return [problem for problems in at_once(hosts, check) for problem in problems] if tools else []
