"""Lookup of the virtual IP and network interface that a resource action manages, from its parameters.

The fencing lease needs them even when the agent itself adds the address.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from ipaddress import ip_address

from hashell.model.fencing_lease_policy.failover_safety_by_agent import ADDRESSES, NAMESPACE
from hashell.ra.agent_data_types import AgentJob
from hashell.ra.virtual_ip.interface_selection import best_routes
from hashell.ra.virtual_ip.netlink import Address, Route

_PROVIDERS = ("heartbeat", "hashell")


@dataclass(frozen=True, slots=True)
class Target:
    address: Address
    card: str  # interface name; '' if the routes determine it


def find_target(job: AgentJob) -> Target | None:
    """Return the virtual IP and network interface that a resource action manages, or None.

    Loopback addresses and those in another network namespace are ignored.
    """
    name = ADDRESSES.get(job.agent.type) if job.agent.provider in _PROVIDERS else None
    if name is None or job.params.get(NAMESPACE):
        return None
    try:
        address = ip_address(job.params.get(name, "").partition("/")[0])
        if job.params.get("unique_clone_address", "").lower() in ("true", "yes", "on", "1"):
            address += int(job.params.get("CRM_meta_clone") or 0)
    except ValueError:
        return None  # the agent reports the error
    return None if address.is_loopback else Target(address, job.params.get("nic", "").partition(":")[0])


def interface_for(wanted: Target, routes: Iterable[Route], name: Callable[[int], str]) -> str:
    """Return the name of the network interface for a virtual IP.

    Returns '' if no local network contains the address, in which case no agent can start it.
    """
    if wanted.card:
        return wanted.card
    networks = best_routes(wanted.address, 0, 0, routes)
    return name(networks[0].card) if networks else ""
