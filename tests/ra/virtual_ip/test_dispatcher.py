"""The lease guard learns of every address before it starts, in process or through an agent."""

from __future__ import annotations

import asyncio
import threading
from dataclasses import replace

import pytest

from hashell.model.operation import Operation, OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.ra.virtual_ip.address_guard import NotCovered
from hashell.ra.virtual_ip.dispatcher import AddressDispatcher
from hashell.stack.crmd.connections.executor import add_start_timestamp
from hashell.stack.crmd.effects import ExecuteOperation


class Guard:
    def __init__(self, refusal: str = "") -> None:
        self.refusal = refusal
        self.heard: list[str] = []
        self.releases_clients: bool | None = None

    def cover(self, address: str, interface: str, ordered_at: int, resource: str, releases_clients: bool) -> None:
        self.releases_clients = releases_clients
        self.heard.append(f"cover {address} {interface}" + (f" {ordered_at}" if ordered_at else ""))
        if self.refusal:
            raise NotCovered(self.refusal)

    def found(self, address: str, interface: str, resource: str, releases_clients: bool) -> None:
        self.releases_clients = releases_clients
        self.heard.append(f"found {address} {interface}")

    def knows(self, address: str) -> bool:
        return any(address in each for each in self.heard)

    def is_silenced(self, address: str) -> bool:
        return bool(self.refusal)

    def uncover(self, address: str) -> None:
        self.heard.append(f"uncover {address}")


class Bench:
    """Runs actions through an agent that only records them. `defaults` is None, so none runs in process."""

    def __init__(self, guard: Guard, rc: int = 0) -> None:
        self.guard = guard
        self._result = OperationResult(rc, ExecStatus.DONE)
        self._keeper = AddressDispatcher(guard)

    async def agent(self, job: AgentJob) -> OperationResult:
        self.guard.heard.append(job.action)
        return self._result

    async def run(
        self, agent: str, action: str, interval: float = 0, timeout: float = 20, **params: str
    ) -> OperationResult:
        job = AgentJob(AgentId.parse(agent), "r", action, timeout, interval=interval, params=params)
        return await self._keeper.run(job, self.agent, None)


@pytest.mark.parametrize(
    ("agent", "params", "address"),
    [
        ("IPaddr2", {"ip": "10.9.9.70", "nic": "eth7:web"}, "10.9.9.70"),
        ("IPv6addr", {"ipv6addr": "2001:DB8::70/64", "nic": "eth7"}, "2001:db8::70"),
        (
            "IPaddr2",
            {"ip": "10.9.9.70", "unique_clone_address": "true", "CRM_meta_clone": "3", "nic": "eth7"},
            "10.9.9.73",
        ),
    ],
)
async def test_address_is_covered_before_the_start_and_uncovered_after_the_stop(
    agent: str, params: dict[str, str], address: str
) -> None:
    bench = Bench(Guard())
    await bench.run(agent, "start", **params)
    await bench.run(agent, "monitor", 10, **params)
    await bench.run(agent, "stop", **params)
    assert bench.guard.heard == [f"cover {address} eth7", "start", "monitor", "stop", f"uncover {address}"]


async def test_guard_receives_the_time_at_which_the_start_was_ordered() -> None:
    bench = Bench(Guard())
    order = ExecuteOperation(1, Operation("r", "start", parameters={"ip": "10.9.9.70", "nic": "eth0"}))
    started, stopped = (
        add_start_timestamp(each, 7) for each in (order, replace(order, operation=Operation("r", "stop")))
    )
    assert isinstance(started, ExecuteOperation) and isinstance(stopped, ExecuteOperation)
    await bench.run("IPaddr2", "start", **started.operation.parameters)
    assert bench.guard.heard[0] == "cover 10.9.9.70 eth0 7" and not stopped.operation.parameters


async def test_address_that_cannot_be_covered_is_not_started() -> None:
    bench = Bench(Guard("the card br0 takes no filter"))
    result = await bench.run("IPaddr2", "start", ip="10.9.9.70", nic="br0")
    assert (result.rc, result.reason) == (1, "the card br0 takes no filter")
    assert "start" not in bench.guard.heard


async def test_guard_is_notified_of_an_address_that_a_probe_finds() -> None:
    bench = Bench(Guard())
    assert (await bench.run("IPaddr2", "monitor", ip="10.9.9.70", nic="eth0")).rc == 0
    assert bench.guard.heard == ["monitor", "found 10.9.9.70 eth0"]


async def test_guard_is_notified_once_of_an_unknown_address_that_a_monitor_finds() -> None:
    bench = Bench(Guard())
    for _ in range(2):
        await bench.run("IPaddr2", "monitor", 10, ip="10.9.9.70", nic="eth0")
    assert bench.guard.heard == ["monitor", "found 10.9.9.70 eth0", "monitor"]


async def test_failed_stop_leaves_the_address_covered() -> None:
    bench = Bench(Guard(), rc=1)
    await bench.run("IPaddr2", "stop", ip="10.9.9.70")
    assert bench.guard.heard == ["stop"]


@pytest.mark.parametrize(("agent", "ip"), [("Dummy", "10.9.9.70"), ("IPaddr2", "127.0.0.5"), ("IPaddr2", "fred")])
async def test_other_agents_and_loopback_or_invalid_addresses_bypass_the_guard(agent: str, ip: str) -> None:
    bench = Bench(Guard())
    await bench.run(agent, "start", ip=ip)
    assert bench.guard.heard == ["start"]


async def test_blocked_address_is_reported_as_not_running() -> None:
    bench = Bench(Guard("left out"))
    address = {"ip": "10.9.9.70", "nic": "eth0"}
    assert (await bench.run("ocf:heartbeat:IPaddr2", "monitor", 10, **address)).rc == OcfCode.NOT_RUNNING
    assert bench.guard.heard == ["monitor"]


async def test_probe_stops_a_blocked_address() -> None:
    """Otherwise the cluster would find the address active twice, and restart the copy that works."""
    bench = Bench(Guard("left out"))
    assert (await bench.run("IPaddr2", "monitor", ip="10.9.9.70", nic="eth0")).rc == OcfCode.NOT_RUNNING
    assert bench.guard.heard == ["monitor", "stop", "uncover 10.9.9.70"]


async def test_start_blocked_in_the_kernel_times_out_and_the_stop_still_uncovers() -> None:
    """For example, no interface can be changed while a driver resets its device."""
    held = threading.Event()

    class Slow(Guard):
        def cover(self, address: str, interface: str, ordered_at: int, resource: str, releases_clients: bool) -> None:
            held.wait(60)
            super().cover(address, interface, ordered_at, resource, releases_clients)

    bench = Bench(Slow())
    result = await bench.run("IPaddr2", "start", timeout=0.01, ip="10.9.9.70", nic="eth0")
    assert (result.status, bench.guard.heard) == (ExecStatus.TIMEOUT, [])
    stop = asyncio.create_task(bench.run("IPaddr2", "stop", ip="10.9.9.70", nic="eth0"))
    await asyncio.sleep(0)
    held.set()
    assert (await stop).rc == 0
    assert bench.guard.heard[-1] == "uncover 10.9.9.70"


@pytest.mark.parametrize("action", ["start", "monitor"])
@pytest.mark.parametrize(
    ("params", "releases_clients"),
    [({}, True), ({"lvs_support": "false"}, True), ({"CRM_meta_clone": "0"}, False), ({"lvs_support": "true"}, False)],
)
async def test_clients_are_released_unless_the_address_is_shared(
    action: str, params: dict[str, str], releases_clients: bool
) -> None:
    bench = Bench(Guard())
    await bench.run("IPaddr2", action, ip="10.9.9.70", nic="eth0", **params)
    assert bench.guard.releases_clients is releases_clients
