"""Dispatch of virtual IP actions: update the fencing lease, then run in-process or through the agent."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from ipaddress import ip_address

from hashell.model.fencing_lease_policy.agent_traits import ADDRESSES, NAMESPACE
from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.values.durations import readable_interval
from hashell.model.values.scalars import is_true
from hashell.ra.agent_types import AgentJob
from hashell.ra.virtual_ip.actions import AddressActions
from hashell.ra.virtual_ip.address_guard import ORDERED_AT, SILENCED, AddressGuard, NotCovered
from hashell.ra.virtual_ip.interface_selection import best_routes
from hashell.ra.virtual_ip.kernel_calls import KernelCalls
from hashell.ra.virtual_ip.netlink import Address, Netlink, Route
from hashell.ra.virtual_ip.relay import SynRelay

_STANDS_IN_FOR = "IPaddr2"
_PROVIDERS = ("heartbeat", "hashell")
_RELAY = "CRM_meta_relay_connections"


class AddressDispatcher:
    """Runs virtual IP actions, in-process where possible, and registers the IPs with the fencing lease."""

    def __init__(self, guard: AddressGuard) -> None:
        self._guard = guard
        self._calls = KernelCalls()
        self._actions = AddressActions(self._calls)
        self._relays: set[asyncio.Task[None]] = set()

    async def close(self) -> None:
        for relay in self._relays:
            relay.cancel()
        await asyncio.gather(*self._relays, return_exceptions=True)
        self._actions.close()
        self._calls.close()

    async def run(
        self, job: AgentJob, agent: Callable[[AgentJob], Awaitable[OperationResult]], defaults: Mapping[str, str] | None
    ) -> OperationResult:
        """Execute an OCF action, and keep any virtual IP that it manages registered with the fencing lease.

        Supported IPaddr2 actions run in this process, with `defaults` as the agent's default parameters. All other
        actions go to the `agent` callback, which runs the real agent. Pass `defaults=None` to always use the callback,
        as a customized agent requires.
        """
        about = find_target(job)
        if about is None:
            return await agent(job)
        result = None
        try:
            async with asyncio.timeout(job.timeout or None):
                if job.action == "start":
                    ordered_at = job.params.get(ORDERED_AT, "")
                    since = int(ordered_at) if ordered_at.isdecimal() else 0
                    address = str(about.address)
                    await self._calls.do(
                        lambda: self._guard.cover(
                            address, _interface_name(about), since, job.resource, _releases_clients(job)
                        )
                    )
                elif job.action == "stop" and is_true(job.params.get(_RELAY)) and about.address.version == 4:
                    self._begin_relay(about.address, await self._calls.do(lambda: _interface_name(about)))
                if defaults is not None and job.agent.type == _STANDS_IN_FOR:
                    result = await self._actions.run(job, defaults)
        except NotCovered as refusal:
            return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.DONE, str(refusal))
        except TimeoutError:
            return _timeout_result(job)
        if result is None:
            result = await agent(job)
        if result.rc == OcfCode.OK:
            silenced = job.action == "monitor" and self._guard.is_silenced(str(about.address))
            # The cluster may have started the address elsewhere. If this probe reported it active too, the working
            # instance would be stopped.
            if silenced and not job.interval:
                silenced = (await self.run(replace(job, action="stop"), agent, defaults)).rc == OcfCode.OK
            if silenced:
                return OperationResult(OcfCode.NOT_RUNNING, ExecStatus.DONE, SILENCED)
            await self._notify_guard(job, about)
        return result

    def _begin_relay(self, address: Address, interface: str) -> None:
        with suppress(OSError):  # the clients then retry by themselves
            relay = asyncio.create_task(SynRelay(address.packed, interface).run())
            self._relays.add(relay)
            relay.add_done_callback(self._relays.discard)

    async def _notify_guard(self, job: AgentJob, about: Target) -> None:
        """After a successful stop or monitor, update the list of virtual IPs that the fencing lease protects.

        A stop unregisters the address. A probe registers the address, which may have been assigned before tracking
        began. A recurring monitor registers only an unknown address, such as one that was dropped from the
        configuration for a while.
        """
        address = str(about.address)
        with suppress(TimeoutError):  # the call still completes, ahead of later ones
            async with asyncio.timeout(job.timeout or None):
                if job.action == "stop":
                    await self._calls.finish(lambda: self._guard.uncover(address))
                elif job.action == "monitor" and not (job.interval and self._guard.knows(address)):
                    await self._calls.finish(
                        lambda: self._guard.found(address, _interface_name(about), job.resource, _releases_clients(job))
                    )


def _releases_clients(job: AgentJob) -> bool:
    """Return whether a virtual IP's connections are to be reset when it moves.

    A cloned address, or that of an LVS director, can have working connections on several nodes.
    """
    return "CRM_meta_clone" not in job.params and not is_true(job.params.get("lvs_support"))


def _timeout_result(job: AgentJob) -> OperationResult:
    limit = readable_interval(round(job.timeout * 1000))
    reason = f"The kernel did not answer within {limit}: another task holds the network configuration (RTNL) lock"
    return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT, reason)


def _interface_name(about: Target) -> str:
    """Return the name of a virtual IP's network interface, or ''. This may block on a netlink call."""
    if about.interface:
        return about.interface
    try:
        with Netlink() as kernel:
            return interface_for(
                about, kernel.routes(about.address.version), lambda index: kernel.get_interface(index).name
            )
    except OSError:
        return ""


# Lookup of the virtual IP and network interface that a resource action manages, from its parameters.
#
# The fencing lease needs them even when the agent itself adds the address.


@dataclass(frozen=True, slots=True)
class Target:
    address: Address
    interface: str  # interface name; '' if the routes determine it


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
    if wanted.interface:
        return wanted.interface
    networks = best_routes(wanted.address, 0, 0, routes)
    return name(networks[0].interface) if networks else ""
