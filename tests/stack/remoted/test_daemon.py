"""The daemon of a remote node with real agents, and cluster nodes that connect and disconnect."""

from __future__ import annotations

import asyncio
import errno
import socket
from dataclasses import replace

import pytest
from lxml import etree

from hashell.model.diagnostics import HashellError
from hashell.model.text.xml_format import compact, parse
from hashell.settings import NodeSettings
from hashell.stack.crmd.connections.remote_relay import RemoteRelay
from hashell.stack.remoted.daemon import RemoteNodeDaemon
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.lrmd.client import LrmdClient
from hashell.stack.wire.pacemaker.client import PacemakerClient
from hashell.stack.wire.pacemaker.ipc_server import Client, PacemakerServer, Request
from hashell.stack.wire.remote.messages import to_remote
from tests.stack.remoted.clusternode import DEADLINE, DUMMY, ClusterNode, remote_node
from tests.support.patience import until


async def test_resources_run_and_their_results_are_reported(settings: NodeSettings, tmp_path) -> None:
    async with remote_node(settings, tmp_path) as daemon:
        node = await ClusterNode.connect(daemon.port)
        assert await node.order("lrmd_rsc_info") == -errno.ENODEV
        assert await node.order("lrmd_rsc_register") == 0
        assert await node.order("lrmd_rsc_info") == 0
        for action, rc in (("monitor", 7), ("start", 0), ("monitor", 0), ("stop", 0)):
            call = await node.execute(action)
            await until(lambda call=call: node.results(call))
            assert node.results(call) == [(rc, 0)]
        assert await node.order("lrmd_rsc_poke") == 0
        await until(lambda: node.heard('lrmd_op="lrmd_rsc_poke"'))
        assert await node.order("lrmd_nonsense") == -errno.EOPNOTSUPP
        fence = DUMMY.replace('"ocf" lrmd_provider="pacemaker" lrmd_type="Dummy"', '"stonith" lrmd_type="fence_x"')
        assert await node.order("lrmd_rsc_register", fence) == 0
        call = await node.execute("start")
        await until(lambda: node.results(call))
        assert node.results(call)[0][0] == 5  # not installed
        node.stream.close()


async def test_resources_keep_running_when_another_cluster_node_takes_over(settings: NodeSettings, tmp_path) -> None:
    async with remote_node(settings, tmp_path) as daemon:
        old = await ClusterNode.connect(daemon.port)
        await old.order("lrmd_rsc_register")
        await old.execute("start")
        call = await old.execute("monitor", 3_600_000)
        await until(lambda: old.results(call))

        new = await ClusterNode.connect(daemon.port)
        await until(lambda: old.heard("lrmd_rsc_new_client"))
        assert not new.heard("lrmd_rsc_new_client")
        assert await new.order("lrmd_rsc_info") == 0
        old.stream.close()
        recurring = '<lrmd_command t="lrmd" lrmd_op="lrmd_get_recurring" lrmd_timeout="0" lrmd_callopt="0"/>'
        await until(lambda: len(daemon._hosts) == 1)
        assert "lrmd_rsc_op" in compact(await new.ask(recurring))

        new.stream.close()
        last = await ClusterNode.connect(daemon.port)
        await until(lambda: len(daemon._hosts) == 1)
        assert "lrmd_rsc_op" not in compact(await last.ask(recurring))
        assert await last.order("lrmd_rsc_info") == 0
        last.stream.close()


async def test_only_a_takeover_is_announced_to_the_connected_node(settings: NodeSettings, tmp_path) -> None:
    """On any such announcement the connected node would disconnect, and the cluster would fence this node."""
    async with remote_node(settings, tmp_path) as daemon:
        node = await ClusterNode.connect(daemon.port)
        tool = await ClusterNode.connect(daemon.port, provider=False)
        local = LrmdClient(settings, name="somebody")
        await local.connect(DEADLINE)
        assert await node.order("lrmd_rsc_poke") == 0
        assert not node.heard("lrmd_rsc_new_client")
        await local.close()
        tool.stream.close()
        node.stream.close()


@pytest.mark.parametrize("answer", ["shutdown_ack", "shutdown_nack"])
async def test_an_orderly_stop_waits_for_the_cluster(settings: NodeSettings, tmp_path, answer: str) -> None:
    async with remote_node(settings, tmp_path) as daemon:
        node = await ClusterNode.connect(daemon.port)
        daemon.shutdown()
        daemon.shutdown()
        await until(lambda: node.heard("shutdown_req"))
        assert len(node.heard("shutdown_req")) == 1 and not daemon.ended.done()
        with pytest.raises(HashellError):
            await ClusterNode.connect(daemon.port)
        node.send(to_remote(answer))
        if answer == "shutdown_ack":
            assert await node.order("lrmd_rsc_register") == 0
            assert not daemon.ended.done()
            node.stream.close()
        async with asyncio.timeout(DEADLINE):
            assert await daemon.ended == 0
        node.stream.close()


async def test_daemon_without_a_connection_exits_at_once(settings: NodeSettings, tmp_path) -> None:
    async with remote_node(settings, tmp_path) as daemon:
        daemon.shutdown()
        assert daemon.ended.result() == 0


async def test_missing_watchdog_terminates_the_daemon(settings: NodeSettings, tmp_path) -> None:
    async with remote_node(settings, tmp_path) as daemon:
        node = await ClusterNode.connect(daemon.port)
        check = '<lrmd_calldata><lrmd_op lrmd_watchdog="10s"/></lrmd_calldata>'
        node.send(parse(f'<lrmd_command lrmd_op="lrmd_check">{check}</lrmd_command>'))
        async with asyncio.timeout(DEADLINE):
            assert await daemon.ended == 100
        node.stream.close()


async def test_start_failure_is_reported_with_a_remedy(settings: NodeSettings, tmp_path) -> None:
    async def start(**environment: str) -> None:
        other = replace(settings, ipc_prefix=f"{settings.ipc_prefix}x")
        daemon = RemoteNodeDaemon(other, asyncio.Event(), environment)
        try:
            await daemon.start()
        finally:
            await daemon.close()

    with pytest.raises(HashellError, match=r"cannot use .*/none: No such file .*copy the file"):
        await start(PCMK_authkey_location=str(tmp_path / "none"))
    key = {"PCMK_authkey_location": str(tmp_path / "key")}
    (tmp_path / "key").write_text("k")
    with pytest.raises(HashellError, match="PCMK_remote_port is http, which is not a valid port"):
        await start(**key, PCMK_remote_port="http")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = str(taken.getsockname()[1])
        with pytest.raises(HashellError, match=rf"port {port} at 127.0.0.1: .* in use .*PCMK_remote_port"):
            await start(**key, PCMK_remote_port=port, PCMK_remote_address="127.0.0.1")


class ClusterService:
    """A fake daemon on the cluster node that echoes its requests."""

    def __init__(self, settings: NodeSettings, service: str) -> None:
        self.asked: list[str] = []
        self.clients: list[Client] = []
        self.server = PacemakerServer(settings, service, on_request=self._answer, on_connect=self.clients.append)

    def _answer(self, client: Client, request: Request) -> None:
        self.asked.append(compact(request.element))
        client.event(etree.Element("event"))
        if request.element.tag != "last":
            client.respond(request, etree.Element("answer", n=request.element.get("n") or ""))


async def test_programs_reach_the_daemons_of_the_cluster_node(settings: NodeSettings, tmp_path) -> None:
    here = replace(settings, ipc_prefix=f"{settings.ipc_prefix}c-")
    service = ClusterService(here, "attrd")
    await service.server.start()
    async with remote_node(settings, tmp_path) as daemon:
        program = PacemakerClient(settings, "attrd")
        with pytest.raises(IpcError) as refused:
            await program.connect()
        assert refused.value.errno == errno.EREMOTEIO

        node = await ClusterNode.connect(daemon.port)
        relay = RemoteRelay(here, "node3", node.send)
        node.relayed = relay.heard
        events: list[str] = []
        program = PacemakerClient(settings, "attrd", on_event=lambda element: events.append(compact(element)))
        await program.connect(DEADLINE)
        answers = await asyncio.gather(*(program.request(etree.Element("ask", n=str(n)), DEADLINE) for n in range(5)))
        assert [answer.get("n") for answer in answers] == ["0", "1", "2", "3", "4"]
        await until(lambda: len(events) == 5)
        update = await program.request(etree.Element("create_attrd_op", task="update", attr_name="a"), DEADLINE)
        assert update.tag == "answer"
        assert service.asked[-1].endswith('attr_name="a" attr_host="node3" attr_is_remote="1"/>')

        program.send(etree.Element("last"))
        await program.close()
        await until(lambda: "<last/>" in service.asked)
        await until(lambda: not service.server.clients)

        with pytest.raises(IpcError):
            await PacemakerClient(settings, "pacemakerd").connect()
        absent = PacemakerClient(settings, "crmd")
        await absent.connect(DEADLINE)
        with pytest.raises(IpcError):
            await absent.request(etree.Element("ask"), DEADLINE)
        await relay.close()
        node.stream.close()
    await service.server.close()
