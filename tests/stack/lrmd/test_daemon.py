"""The executor behind its real socket, with real agents."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from pathlib import Path

import pytest

from hashell.model.operation import Operation
from hashell.ra.agent_types import AgentId
from hashell.settings import NodeSettings
from hashell.stack.lrmd.daemon import main
from hashell.stack.wire.lrmd.client import LrmdError
from tests.stack.lrmd.daemon_bench import connected, serving


async def test_resource_is_registered_started_monitored_stopped_and_unregistered(settings: NodeSettings) -> None:
    async with serving(settings) as bench:
        client = bench.client
        assert await client.info("D") is None
        await client.register("D", AgentId("ocf", "pacemaker", "Dummy"))
        info = await client.info("D")
        assert info is not None and (info.klass, info.provider, info.type) == ("ocf", "pacemaker", "Dummy")
        assert await client.registered() == {"D": info}
        assert (await bench.do("D", "monitor")).result.rc == 7
        assert (await bench.do("D", "start")).result.rc == 0
        call = await client.exec(Operation("D", "monitor", 10000, "key"))
        event = await bench.result(call)
        assert (event.result.rc, event.interval_ms, event.transition_key) == (0, 10000, "key")
        assert await client.cancel("D", "monitor", 10000)
        assert (await bench.result(call)).result.status == 1
        assert not await client.cancel("D", "monitor", 10000)
        assert (await bench.do("D", "stop")).result.rc == 0
        assert await client.unregister("D")


async def test_recurring_monitor_reports_a_failure(settings: NodeSettings) -> None:
    async with serving(settings) as bench:
        await bench.client.register("D", AgentId("ocf", "hashell", "Dummy"))
        await bench.do("D", "start")
        call = await bench.client.exec(Operation("D", "monitor", 50))
        assert (await bench.result(call)).result.rc == 0
        (settings.agent_dir / "Dummy-D.state").unlink()
        event = await bench.result(call)
        assert event.result.rc == 7 and event.result.change_time > 0


async def test_misbehaving_agents_do_not_block_other_resources(settings: NodeSettings) -> None:
    async with serving(settings) as bench:
        for name in ("hang", "chatty", "odd", "nothere"):
            await bench.client.register(name, AgentId("ocf", "nasty", name))
        await bench.client.register("D", AgentId("ocf", "hashell", "Dummy"))
        await bench.client.register("U", AgentId("upstart", "", "x"))
        hang = await bench.client.exec(Operation("hang", "start", timeout_ms=1500))
        chatty = await bench.do("chatty", "monitor")
        assert (chatty.result.rc, chatty.result.reason) == (
            1,
            "too much to say",
        ) and "truncated" in chatty.result.output
        assert (await bench.do("odd", "monitor")).result.reason.startswith("bad<&>")
        nothere = await bench.do("nothere", "start")
        assert (nothere.result.rc, nothere.result.status) == (5, 7)
        upstart = await bench.do("U", "monitor")
        assert (upstart.result.rc, upstart.result.status) == (5, 7)
        assert (await bench.do("D", "start")).result.rc == 0
        late = await bench.result(hang)
        assert (late.result.rc, late.result.status) == (1, 2) and "did not complete within" in late.result.reason
        assert late.result.exec_ms >= 1500


async def test_running_recurring_operation_can_be_cancelled(settings: NodeSettings) -> None:
    async with serving(settings) as bench:
        await bench.client.register("hang", AgentId("ocf", "nasty", "hang"))
        call = await bench.client.exec(Operation("hang", "monitor", 1000))
        while not (settings.agent_dir / "hang.pid").exists():
            await asyncio.sleep(0.01)
        assert await bench.client.cancel("hang", "monitor", 1000)
        event = await bench.result(call)
        assert (event.result.rc, event.result.status) == (0, 1)
        assert (await bench.do("hang", "stop")).result.rc == 0


async def test_concurrent_metadata_requests_are_all_answered(settings: NodeSettings) -> None:
    """No request is lost while the first one is still connecting."""
    async with serving(settings) as bench:
        kinds = ("Dummy", "Stateful", "Dummy")
        texts = await asyncio.gather(*(bench.client.metadata(AgentId("ocf", "pacemaker", kind)) for kind in kinds))
        assert all("<resource-agent" in text for text in texts)


async def test_metadata_request_returns_the_xml_or_an_error(settings: NodeSettings) -> None:
    async with serving(settings) as bench:
        assert '<parameter name="fake"' in await bench.client.metadata(AgentId("ocf", "pacemaker", "Dummy"))
        assert "fence_embedded" in await bench.client.metadata(AgentId("stonith", "", "fence_embedded"))
        for provider, kind in (("nasty", "nometa"), ("nasty", "nothere")):
            with pytest.raises(LrmdError, match=f"metadata of ocf:{provider}:{kind}"):
                await bench.client.metadata(AgentId("ocf", provider, kind))


async def test_alert_agent_gets_its_environment_and_a_missing_one_fails(settings: NodeSettings, tmp_path: Path) -> None:
    agent = tmp_path / "alert"
    agent.write_text(f'#!/bin/sh\necho "$CRM_alert_kind" > {tmp_path}/told\n')
    agent.chmod(0o755)
    async with serving(settings) as bench:
        await bench.client.alert("a", str(agent), {"CRM_alert_kind": "node"})
        await bench.until(lambda e: e.action == "alert" and e.result.rc == 0)
        assert (tmp_path / "told").read_text() == "node\n"
        await bench.client.alert("b", "/no/such/agent", {})
        await bench.until(lambda e: e.action == "alert" and e.result.rc == 1)


async def test_fence_device_fails_to_start_without_a_fencer(settings: NodeSettings) -> None:
    async with serving(settings) as bench:
        await bench.client.register("F", AgentId("stonith", "", "fence_embedded"))
        probe = await bench.do("F", "monitor")
        assert (probe.result.rc, probe.result.status) == (7, 4)
        start = await bench.do("F", "start")
        assert start.result.rc == 1 and start.result.status in (2, 8) and start.result.reason
        assert (await bench.do("F", "stop")).result.rc == 0


async def test_web_server_survives_a_restart_of_the_executor(settings: NodeSettings) -> None:
    from tests.ra.bench import free_port

    params = {"server": "python", "port": str(free_port())}
    async with serving(settings) as bench:
        await bench.client.register("W", AgentId("ocf", "hashell", "webserver"))
        assert (await bench.do("W", "start", **params)).result.rc == 0
    async with serving(settings) as bench:
        await bench.client.register("W", AgentId("ocf", "hashell", "webserver"))
        assert (await bench.do("W", "monitor", **params)).result.rc == 0
        assert (await bench.do("W", "stop", **params)).result.rc == 0


async def test_many_concurrent_operations_all_succeed(settings: NodeSettings) -> None:
    async with serving(settings) as bench:
        calls = []
        for number in range(60):
            await bench.client.register(f"D{number}", AgentId("ocf", "hashell", "Dummy"))
            calls += [
                await bench.client.exec(Operation(f"D{number}", action)) for action in ("start", "monitor", "stop")
            ]
        for call in calls:
            assert (await bench.result(call)).result.rc == 0


async def test_main_exits_on_the_stop_event(settings: NodeSettings) -> None:
    stop = asyncio.Event()
    task: Awaitable[int] = asyncio.ensure_future(main(settings, stop))
    async with connected(settings):
        stop.set()
    assert await task == 0
