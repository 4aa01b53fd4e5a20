"""The health check for daemons and services that still run code which an update has replaced."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.health.context import Context
from hashell.health.prober import Prober
from hashell.health.results import Check, State
from hashell.health.services import list_services
from hashell.model.diagnostics import printable
from hashell.model.hints import Advice, Remedy
from hashell.model.workloads import SPARED_UNITS
from hashell.status.dashboard.problem import abbreviate_names

_ID = "libraries"
_NAMES_SHOWN = 3


def report_replaced_libraries(context: Context) -> Iterator[Check]:
    """Yield a note for each node that needs a restart, which needrestart leaves to the administrator."""
    if not context.has_real_hosts:
        return
    # The processes of OCF resources belong to the unit of the daemon that started them.
    units = {"hashelld.service", "hashell-remoted.service", *SPARED_UNITS}
    units.update(each["unit"] for service in list_services(context, context.hosts) for each in service.nodes.values())
    prober = Prober(_ID, context.hosts)
    answers = prober.ask({node: {_ID: ["list_replaced", sorted(units - {""})]} for node in context.hosts})
    yield from prober.gaps
    for node, results in answers.items():
        if found := results.get(_ID):
            users, files = (abbreviate_names(sorted(set(names)), _NAMES_SHOWN, ", ") for names in zip(*found))
            message = printable(f"{node}: an update has replaced {files}, but the old code still runs in {users}")
            if node in context.list_online("member"):
                # An agent's stop leaves some of its units running, such as rpcbind.
                spared = " ".join(sorted({unit for unit, _ in found}.intersection(SPARED_UNITS)))
                command = f"systemctl try-restart {spared}" if spared else "true"
                remedy = Remedy("cluster upgrade --run", command, node)
                advice = Advice("{} moves the resources away and restarts the node", remedy)
            else:
                advice = Advice("restart hashell's service on that host while all other nodes are online")
            yield Check(_ID, State.NOTE, message, advice, node)
