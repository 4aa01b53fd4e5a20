"""Which address an agent is going to start on which card, from its parameters.

For the guard, who has to know of addresses that the agents themselves bring up, too.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from ipaddress import ip_address

from hashell.model.coverage.agents import ADDRESSES, NAMESPACE
from hashell.ra.address.netlink import Address, Route
from hashell.ra.address.place import home
from hashell.ra.agent import AgentJob

_PROVIDERS = ("heartbeat", "hashell")


@dataclass(frozen=True, slots=True)
class Target:
    address: Address
    card: str  #: '' when only the routes can tell


def target(job: AgentJob) -> Target | None:
    """None for a job that concerns no address which others could reach, or one in another network namespace."""
    name = ADDRESSES.get(job.agent.type) if job.agent.provider in _PROVIDERS else None
    if name is None or job.params.get(NAMESPACE):
        return None
    try:
        address = ip_address(job.params.get(name, "").partition("/")[0])
        if job.params.get("unique_clone_address", "").lower() in ("true", "yes", "on", "1"):
            address += int(job.params.get("CRM_meta_clone") or 0)
    except ValueError:
        return None  # the agent says what is wrong
    return None if address.is_loopback else Target(address, job.params.get("nic", "").partition(":")[0])


def card_of(wanted: Target, routes: Iterable[Route], name: Callable[[int], str]) -> str:
    """The name of the card, '' when no network of this machine has the address: then no agent starts it."""
    if wanted.card:
        return wanted.card
    networks = home(wanted.address, 0, 0, routes)
    return name(networks[0].card) if networks else ""
