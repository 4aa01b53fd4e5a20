"""Each action on a floating address: the guard hears of it, and it is done here or by the agent."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import replace

from hashell.model.agentcodes import ExecStatus, OcfCode
from hashell.model.durations import readable_interval
from hashell.model.operation import OperationResult
from hashell.ra.address.actions import AddressActions
from hashell.ra.address.guard import ORDERED_AT, SILENCED, AddressGuard, NotCovered
from hashell.ra.address.netlink import Netlink
from hashell.ra.address.target import Target, card_of, target
from hashell.ra.address.waiting import KernelCalls
from hashell.ra.agent import AgentJob

_STANDS_IN_FOR = "IPaddr2"


class AddressKeeper:
    """The addresses of one executor."""

    def __init__(self, guard: AddressGuard) -> None:
        self._guard = guard
        self._calls = KernelCalls()
        self._actions = AddressActions(self._calls)

    async def close(self) -> None:
        self._actions.close()
        self._calls.close()

    async def run(
        self, job: AgentJob, agent: Callable[[AgentJob], Awaitable[OperationResult]], defaults: Mapping[str, str] | None
    ) -> OperationResult:
        """Carry out any action of an OCF agent. `defaults` are the parameters that it takes for given; None: nobody
        knows what this agent does, so it has to do it itself."""
        about = target(job)
        if about is None:
            return await agent(job)
        result = None
        try:
            async with asyncio.timeout(job.timeout or None):
                if job.action == "start":
                    ordered_at = job.params.get(ORDERED_AT, "")
                    since = int(ordered_at) if ordered_at.isdecimal() else 0
                    address = str(about.address)
                    await self._calls.do(lambda: self._guard.cover(address, _card(about), since, job.resource))
                if defaults is not None and job.agent.type == _STANDS_IN_FOR:
                    result = await self._actions.run(job, defaults)
        except NotCovered as refusal:
            return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.DONE, str(refusal))
        except TimeoutError:
            return _too_late(job)
        if result is None:
            result = await agent(job)
        if result.rc == OcfCode.OK:
            silenced = job.action == "monitor" and self._guard.is_silenced(str(about.address))
            # A cluster that has to probe may have started the address elsewhere. If it were found here, too, it would
            # be stopped there.
            if silenced and not job.interval:
                silenced = (await self.run(replace(job, action="stop"), agent, defaults)).rc == OcfCode.OK
            if silenced:
                return OperationResult(OcfCode.NOT_RUNNING, ExecStatus.DONE, SILENCED)
            await self._tell(job, about)
        return result

    async def _tell(self, job: AgentJob, about: Target) -> None:
        """An address that a probe finds was started before this guard was there; one that a monitor finds may have been
        forgotten while no resource had it."""
        address = str(about.address)
        with suppress(TimeoutError):  # it is done all the same, before anything else
            async with asyncio.timeout(job.timeout or None):
                if job.action == "stop":
                    await self._calls.finish(lambda: self._guard.uncover(address))
                elif job.action == "monitor" and not (job.interval and self._guard.knows(address)):
                    await self._calls.finish(lambda: self._guard.found(address, _card(about), job.resource))


def _too_late(job: AgentJob) -> OperationResult:
    limit = readable_interval(round(job.timeout * 1000))
    reason = f"The kernel did not answer within {limit}: something holds its lock for network cards"
    return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT, reason)


def _card(about: Target) -> str:
    """Waits for the kernel."""
    if about.card:
        return about.card
    try:
        with Netlink() as kernel:
            return card_of(about, kernel.routes(about.address.version), lambda index: kernel.card(index).name)
    except OSError:
        return ""
