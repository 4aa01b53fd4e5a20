"""Only a successful fencing ends replication links, and only those of running resources."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace

import pytest
from lxml import etree

from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus
from hashell.ra import replication_links
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.stack.lrmd import fenced_peers
from tests.stack.lrmd.core_bench import Bench, add_monitor
from tests.support.patience import until

DISK = AgentJob(AgentId.parse("ocf:linbit:drbd"), "disk", "monitor", interval=29)
WEB = replace(DISK, agent=AgentId.parse("nginx"), resource="web")
SUCCESS = {"st_target": "node2", "st_device_action": "reboot", "op-status": "0", "rc-code": "0"}


@pytest.mark.parametrize(
    ("change", "is_ended"),
    [
        ({}, True),
        ({"st_device_action": "off"}, True),
        ({"st_device_action": "on"}, False),
        ({"rc-code": "1"}, False),
        ({"op-status": "2"}, False),
    ],
)
def test_only_a_successful_fencing_ends_links(settings, monkeypatch, change: dict[str, str], is_ended: bool) -> None:
    ended: list[tuple[AgentId, str]] = []
    subscribers: list[Callable[[str, etree._Element], None]] = []

    class Fencer:
        def __init__(self, _settings, *, name, on_notify, on_lost) -> None:
            subscribers.append(on_notify)

        async def connect(self, notifications) -> None: ...

        async def close(self) -> None: ...

    async def end_link(agent: AgentId, _params: object, node: str) -> bool:
        ended.append((agent, node))
        return True

    async def run() -> None:
        peers = fenced_peers.FencedPeers(settings, lambda: [WEB, DISK, replace(DISK, interval=60)])
        peers.note_job(DISK)
        peers.note_job(DISK)
        await until(lambda: subscribers, "the subscription")
        (notify,) = subscribers
        notify("st_notify_fence", etree.Element("st_notify_fence", SUCCESS | change))
        notify("st_notify_fence", etree.Element("st_notify_fence", SUCCESS | {"st_target": "node3"}))
        await until(lambda: (DISK.agent, "node3") in ended, "the second result")
        await peers.close()

    monkeypatch.setattr(fenced_peers, "FencerClient", Fencer)
    monkeypatch.setattr(replication_links, "end_link", end_link)
    asyncio.run(run())
    assert ended[:-1] == [(DISK.agent, "node2")] * is_ended


@pytest.mark.parametrize(("rc", "is_listed"), [(0, True), (8, True), (7, False), (9, False)])
def test_resource_is_listed_while_its_monitor_finds_it_running(rc: int, is_listed: bool) -> None:
    bench = Bench()
    add_monitor(bench, result=OperationResult(rc, ExecStatus.DONE))
    assert [job.resource for job in bench.core.list_running()] == ["D"] * is_listed
    bench.exec("stop")
    assert not bench.core.list_running()
