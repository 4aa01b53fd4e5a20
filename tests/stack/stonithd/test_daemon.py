"""Fencer, executor and CIB manager as real daemons on a ring of one node, with a real fence agent."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

import pytest
from lxml import etree

from hashell.model.operation import Operation
from hashell.model.text.xml_format import parse
from hashell.ra.agent_types import AgentId
from hashell.ra.fence_agents import FenceAgents
from hashell.settings import NodeSettings
from hashell.stack.cib import daemon as cib_daemon
from hashell.stack.effects import SendPeer
from hashell.stack.lrmd import daemon as lrmd_daemon
from hashell.stack.stonithd import daemon as fencer_daemon
from hashell.stack.stonithd.self_fencing import SelfFencing, parse_timeouts
from hashell.stack.supervisor.pacemakerd import PacemakerdService
from hashell.stack.supervisor.state_machine import COMPLETE, STOPPING
from hashell.stack.watchdog import self_fencing
from hashell.stack.wire.cib.client import CibClient
from hashell.stack.wire.lrmd.client import LrmdClient
from hashell.stack.wire.peers.cpg_connection import ClusterLink
from hashell.stack.wire.stonithd.client import FencerClient
from hashell.stack.wire.stonithd.messages import RESETS_IN
from tests.stack.wire.fakering import FakeRing
from tests.support.patience import until

AGENT = """#!/bin/sh
while read -r line; do
	case "$line" in action=*) action=${line#action=} ;; plug=*) plug=${line#plug=} ;; bad=*) bad=1 ;; esac
	echo "$line" >> FOLDER/said
done
case "$action" in
metadata) cat <<END
<resource-agent name="fence_test" shortdesc="Test"><longdesc>Test</longdesc><parameters>
<parameter name="plug"><content type="string"/></parameter></parameters>
<actions><action name="on"/><action name="off"/><action name="reboot"/><action name="monitor"/></actions>
</resource-agent>
END
;;
monitor) [ -z "$bad" ] ;;
off | reboot)
	case "$plug" in stubborn) echo "no way" >&2; exit 1 ;; slow) sleep 1 ;; esac
	echo "$action $plug" >> FOLDER/done ;;
esac
"""
PRIMITIVE = """<primitive id="F" class="stonith" type="fence_test"><instance_attributes id="fa">
<nvpair id="f1" name="pcmk_host_list" value="node1 stubborn"/><nvpair id="f2" name="pcmk_off_retries" value="1"/>
</instance_attributes></primitive>"""


@pytest.fixture
async def settings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[NodeSettings]:
    agent = tmp_path / "bin" / "fence_test"
    agent.parent.mkdir()
    agent.write_text(AGENT.replace("FOLDER", str(tmp_path)))
    agent.chmod(0o755)
    monkeypatch.setenv("PATH", f"{agent.parent}:/usr/sbin:/usr/bin:/sbin:/bin")
    ring = FakeRing()
    await ring.start()
    yield replace(
        ring.settings,
        name="node2",
        state_dir=tmp_path / "state",
        run_dir=tmp_path / "run",
        log_dir=tmp_path / "log",
        agent_dir=tmp_path / "rsctmp",
        group="",
        embedded=True,
    )
    await ring.close()


@asynccontextmanager
async def running(settings: NodeSettings, *daemons: object) -> AsyncIterator[None]:
    stop = asyncio.Event()
    tasks = [asyncio.ensure_future(daemon.main(settings, stop)) for daemon in daemons]  # type: ignore[attr-defined]
    try:
        yield
    finally:
        stop.set()
        async with asyncio.timeout(20):
            await asyncio.gather(*tasks)


async def test_the_first_greeting_announces_the_watchdog(
    settings: NodeSettings, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If the fencer dies after a greeting without it, its peers never fence the node."""
    monkeypatch.setattr(self_fencing, "read_protection", lambda _settings: self_fencing.Guard(True, 5000))
    daemon = fencer_daemon.FencerDaemon(settings, asyncio.Event())
    try:
        core, _ = await daemon.start_core()
        effects = core.members(["node1", "node2"], ["node1", "node2"], [], daemon.now())
    finally:
        await daemon.close()
    sent = [effect.element for effect in effects if isinstance(effect, SendPeer)]
    assert [each.get(RESETS_IN) for each in sent if each.get("st_op") == "poke"] == ["5000"]


@pytest.mark.parametrize(
    ("state", "operation", "announced"),
    [(COMPLETE, "start", "0"), (COMPLETE, "stop", "5000"), (STOPPING, "start", "5000")],
    ids=["resource left running", "nothing left running", "watchdog stays armed"],
)
async def test_only_a_clean_stop_that_leaves_a_resource_running_withdraws_the_watchdog(
    settings: NodeSettings, monkeypatch: pytest.MonkeyPatch, state: str, operation: str, announced: str
) -> None:
    monkeypatch.setattr(self_fencing, "read_protection", lambda _settings: self_fencing.Guard(True, 5000))
    history = f"""<node_state id="2" uname="node2"><lrm id="2"><lrm_resources>
    <lrm_resource id="a" class="ocf" provider="heartbeat" type="Dummy"><lrm_rsc_op id="a_last_0" call-id="1"
    operation="{operation}" rc-code="0" op-status="0" interval="0"/></lrm_resource></lrm_resources></lrm>
    </node_state>"""
    greetings = ["5000"]
    peer = ClusterLink(
        settings,
        "stonith-ng",
        on_message=lambda _sender, element: greetings.extend(element.xpath(f"@{RESETS_IN}")),
        on_peers=lambda *_: None,
    )
    service, fencer = (
        PacemakerdService(settings, asyncio.Event()),
        fencer_daemon.FencerDaemon(settings, asyncio.Event()),
    )
    service.state = state
    async with running(settings, cib_daemon), asyncio.timeout(60):
        await service.listen()
        await peer.connect()
        cib = CibClient(settings, "test")
        await cib.connect(wait=20)
        await cib.create("status", parse(history))
        ended = asyncio.ensure_future(fencer.run())
        await until(lambda: fencer.cib is not None)
        fencer.stop.set()
        assert await ended == 0
        peer.send(etree.Element("stonith_command", {RESETS_IN: "last"}))
        await until(lambda: greetings[-1] == "last")
        for part in (cib, peer, service):
            await part.close()
    assert greetings[-2] == announced
    saved = settings.state_dir / "watchdogs"
    told = parse_timeouts(saved.read_text()) if saved.exists() else {}
    assert SelfFencing("node1", told).is_disarmed("node2") == (announced == "0")


async def test_devices_from_the_cib_fence_and_disappear_when_deleted(settings: NodeSettings, tmp_path: Path) -> None:
    told: list[tuple[str, str | None]] = []

    def notified(kind: str, element: etree._Element) -> None:
        told.append((kind, element.get("st_target")))

    async with running(settings, cib_daemon, fencer_daemon), asyncio.timeout(60):
        cib = CibClient(settings, "test")
        await cib.connect(wait=20)
        await cib.create("nodes", parse('<node id="2" uname="node2"/>'))
        await cib.create("resources", parse(PRIMITIVE))
        client = FencerClient(settings, name="tool", on_notify=notified)
        await client.connect(wait=20)
        while not (devices := await client.devices("node1")):
            await asyncio.sleep(0.05)
        assert [(d.id, d.agent, d.flags) for d in devices] == [("F", "fence_test", 4 + 8 + 32)]
        assert (await client.execute("F", "monitor", 20)).ok
        assert (await client.execute("G", "monitor", 20)).no_device
        outcome = await client.fence("node1", "reboot", 20)
        assert outcome.ok and outcome.delegate == "node2" and outcome.operation
        assert (tmp_path / "done").read_text() == "off node1\n"
        assert "nodename=node1" in (tmp_path / "said").read_text().splitlines()
        failed = await client.fence("stubborn", "off", 20)
        assert not failed.ok and failed.reason == "no way"
        nobody = await client.fence("unknown", "off", 20)
        assert nobody.no_device
        assert (await client.confirm("unknown")).delegate == "a human"
        history = await client.history()
        assert [(r.target, r.action, r.state) for r in history] == [
            ("unknown", "off", 2),
            ("unknown", "off", 4),
            ("stubborn", "off", 4),
            ("node1", "reboot", 2),
        ]
        assert [entry for entry in told if entry[0] == "st_notify_fence"] == [
            ("st_notify_fence", target) for target in ("node1", "stubborn", "unknown", "unknown")
        ]
        assert (await client.cleanup_history("unknown")).ok
        while len(await client.history()) > 2:
            await asyncio.sleep(0.02)
        await cib.delete("resources", etree.Element("primitive", id="F"))
        while await client.devices():
            await asyncio.sleep(0.05)
        await client.close()
        await cib.close()


async def test_executor_starts_and_monitors_a_fence_device_through_the_fencer(settings: NodeSettings) -> None:
    results: asyncio.Queue[Operation] = asyncio.Queue()

    async def do(action: str, interval: int = 0, **params: str) -> Operation:
        call = await client.exec(Operation("F", action, interval, parameters=params, timeout_ms=20000))
        while True:
            event = await results.get()
            if event.call_id == call:
                return event

    async with running(settings, lrmd_daemon), asyncio.timeout(60):
        client = LrmdClient(settings, on_result=results.put_nowait, on_lost=lambda: None)
        await client.connect(wait=20)
        await client.register("F", AgentId("stonith", "", "fence_test"))
        async with running(settings, fencer_daemon):
            assert (await do("monitor")).result.rc == 7
            assert (await do("start", pcmk_host_list="node1")).result.rc == 0
            assert (await do("monitor")).result.rc == 0
            assert (await do("monitor", 50)).result.rc == 0
            assert (await do("stop")).result.rc == 0
            assert (await do("monitor")).result.rc == 7
            bad = await do("start", bad="1")
            assert (bad.result.rc, bad.result.status) == (1, 4) and bad.result.reason
            assert (await do("start", pcmk_host_list="node1")).result.rc == 0
            assert (await do("monitor", 3_600_000)).result.rc == 0
        lost = await results.get()  # the monitor would run again in an hour
        assert (lost.result.rc, lost.result.status, lost.result.reason) == (1, 4, "Lost connection to fencer")
        assert (await do("monitor")).result.rc == 7
        assert (await do("monitor", 60)).result.rc == 1
        await client.close()


async def test_monitor_of_a_device_that_is_fencing_does_not_time_out(settings: NodeSettings, tmp_path: Path) -> None:
    """The monitor waits until the device is free, and its timeout starts only then."""
    results: asyncio.Queue[Operation] = asyncio.Queue()
    async with running(settings, lrmd_daemon, fencer_daemon), asyncio.timeout(60):
        client = LrmdClient(settings, on_result=results.put_nowait, on_lost=lambda: None)
        fencer = FencerClient(settings)
        await client.connect(wait=20)
        await fencer.connect(wait=20)
        await client.register("F", AgentId("stonith", "", "fence_test"))
        await client.exec(Operation("F", "start", parameters={"pcmk_host_list": "slow"}, timeout_ms=20000))
        assert (await results.get()).result.rc == 0
        fencing = asyncio.ensure_future(fencer.fence("slow", "off", 20))
        while "plug=slow" not in (tmp_path / "said").read_text():
            await asyncio.sleep(0.02)
        await client.exec(Operation("F", "monitor", 3_600_000, timeout_ms=400))
        assert (await results.get()).result.rc == 0
        assert (await fencing).ok
        await client.close()
        await fencer.close()


async def test_metadata_error_does_not_block_a_device_query(
    settings: NodeSettings, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A device query waits for the metadata, and must be answered even if reading it fails."""

    async def broken(self: FenceAgents, name: str) -> str:
        raise OSError("the disk is gone")

    monkeypatch.setattr(FenceAgents, "metadata", broken)
    async with running(settings, fencer_daemon), asyncio.timeout(60):
        client = FencerClient(settings, name="test")
        await client.connect(wait=20)
        await client.register_device("F", "fence_test", {"pcmk_host_list": "node1"})
        assert [device.id for device in await client.devices("node1")] == ["F"]
        await client.close()


async def test_fencer_exits_on_the_stop_event_while_waiting_for_membership(tmp_path: Path) -> None:
    lonely = NodeSettings(name="x", ipc_prefix=f"lonely{tmp_path.name}-", user="", log_dir=tmp_path, embedded=True)
    stop = asyncio.Event()
    daemon = asyncio.create_task(fencer_daemon.main(lonely, stop))
    await asyncio.sleep(0.05)
    assert not daemon.done()
    stop.set()
    await asyncio.wait_for(daemon, 20)
