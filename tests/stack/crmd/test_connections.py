"""The controller's connections over real sockets, against stand-ins of the daemons behind them."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Awaitable, Callable
from pathlib import Path

import pytest
from lxml import etree

from hashell.model.cib.alerts import AlertEvent
from hashell.model.cib.version import CibVersion
from hashell.settings import NodeSettings
from hashell.stack.boots import FencingTiming
from hashell.stack.crmd import effects as fx
from hashell.stack.crmd.connections import attributes
from hashell.stack.crmd.connections.attributes import AttributesConnection
from hashell.stack.crmd.connections.cib import CibConnection
from hashell.stack.crmd.connections.fencer import FencerConnection
from hashell.stack.crmd.connections.scheduler import SchedulerConnection
from hashell.stack.effects import AskCib
from hashell.stack.wire.cib import messages
from hashell.stack.wire.cib.client import CibClient
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.ipc_server import Client, PacemakerServer, Request
from hashell.stack.wire.stonithd.messages import FOR_EARLIER_BOOT, NEW_BOOT_SINCE
from tests.support.patience import DEADLINE, until


@pytest.fixture
def settings(tmp_path: Path) -> NodeSettings:
    prefix = f"hap{os.getpid()}-{tmp_path.name}-"
    return NodeSettings(name="n1", state_dir=tmp_path, run_dir=tmp_path, ipc_prefix=prefix, user="")


async def serve(
    settings: NodeSettings, service: str, answer: Callable[[Client, Request], Awaitable[None] | None]
) -> PacemakerServer:
    server = PacemakerServer(settings, service, on_request=answer)
    await server.start()
    return server


async def test_cib_requests_keep_their_ids_and_answers(settings: NodeSettings) -> None:
    seen: list[etree._Element] = []

    def answer(client: Client, request: Request) -> None:
        element = request.element
        seen.append(element)
        if element.get("cib_op") in ("register", "cib_notify"):
            client.respond(request, etree.Element("answer", cib_op="register", cib_clientid="me"))
            return
        notice = etree.fromstring('<notify t="cib_notify" subt="cib_diff_notify"><x/></notify>')
        client.event(notice, notification=True)
        client.event(messages.nodes_left_notification([3, 4], CibVersion(0, 5, 7)), notification=True)
        reply = etree.Element("cib-reply", t="cib", cib_callid=element.get("cib_callid", ""), cib_rc="-6")
        etree.SubElement(etree.SubElement(reply, "cib_calldata"), "cib")
        client.event(reply)

    server = await serve(settings, "cib_rw", answer)
    replies: list[tuple[int, int, str]] = []
    changes: list[etree._Element] = []
    losses: list[tuple[list[int], str]] = []
    link = CibConnection(
        settings,
        lambda call, rc, output: replies.append((call, rc, str(output.tag) if output is not None else "")),
        changes.append,
        lambda nodes, version: losses.append((nodes, version)),
        lambda: None,
    )
    await link.connect(DEADLINE)
    link.request(AskCib(7, "cib_modify", "status", etree.Element("status"), 8, "n2"))
    link.request(AskCib(8, "cib_query", None, None, 0))
    await until(lambda: len(replies) == 2)
    assert replies == [(7, -6, "cib"), (8, -6, "cib")]
    assert len(changes) == 2 and changes[0].get("subt") == "cib_diff_notify"
    assert losses == [([3, 4], "0.5.7")] * 2
    assert [element.get("cib_notify_type") for element in seen[1:3]] == ["cib_diff_notify", "cib_left_notify"]
    assert etree.tostring(seen[3]).decode() == (
        '<cib_command t="cib" cib_op="cib_modify" cib_host="n2" cib_section="status" cib_user="hacluster" '
        'cib_callid="7" cib_callopt="8"><cib_calldata><status/></cib_calldata></cib_command>'
    )
    await link.close()
    await server.close()


async def test_loss_of_the_cib_manager_is_reported(settings: NodeSettings) -> None:
    server = await serve(
        settings, "cib_rw", lambda client, request: client.respond(request, etree.Element("a", cib_clientid="x"))
    )
    lost: list[bool] = []
    link = CibConnection(settings, lambda *_: None, lambda _: None, lambda *_: None, lambda: lost.append(True))
    await link.connect(DEADLINE)
    await server.close()
    await until(lambda: bool(lost))
    link.request(AskCib(1, "cib_query", None, None, 0))
    await link.close()


async def test_without_a_cib_manager_connecting_fails(settings: NodeSettings) -> None:
    link = CibConnection(settings, lambda *_: None, lambda _: None, lambda *_: None, lambda: None)
    with pytest.raises((IpcError, TimeoutError, OSError)):
        await link.connect(0.2)


async def test_attribute_updates_are_sent_in_order_and_after_a_restart(settings: NodeSettings) -> None:
    seen: list[etree._Element] = []

    def answer(client: Client, request: Request) -> None:
        seen.append(request.element)
        client.ack(request, 112)

    server = await serve(settings, "attrd", answer)
    link = AttributesConnection(settings)
    link.do(fx.AttrdUpdate("n2", (("shutdown", "17"),)))
    link.do(fx.AttrdUpdate("n2", (("last-failure-a#x_0", "17"), ("fail-count-a#x_0", "value++"))))
    link.do(fx.AttrdClearFailures("n2", "a", "monitor", 10000))
    await until(lambda: len(seen) == 3)
    assert [e.get("task") for e in seen] == ["update", "update", "clear-failure"]
    assert (seen[0].get("attr_name"), seen[0].get("attr_value"), seen[0].get("attr_host")) == ("shutdown", "17", "n2")
    assert [o.get("attr_name") for o in seen[1]] == ["last-failure-a#x_0", "fail-count-a#x_0"]
    assert seen[2].get("attr_clear_interval") == "10000ms"
    await server.close()
    server = await serve(settings, "attrd", answer)
    link.do(fx.AttrdUpdate("n1", (("gone", None),)))
    await until(lambda: len(seen) == 4)
    assert seen[3].get("attr_value") is None
    await link.close()
    await server.close()


async def test_pending_update_is_delivered_before_the_connection_closes(settings: NodeSettings) -> None:
    """The manager appears only after the connection was asked to close."""
    seen: list[str | None] = []

    def answer(client: Client, request: Request) -> None:
        seen.append(request.element.get("attr_name"))
        client.ack(request, 112)

    link = AttributesConnection(settings)
    link.do(fx.AttrdUpdate("n1", (("last", "1"),)))
    await asyncio.sleep(0)
    closing = asyncio.ensure_future(link.close())
    await asyncio.sleep(0)
    server = await serve(settings, "attrd", answer)
    await asyncio.wait_for(closing, DEADLINE)
    assert seen == ["last"]
    await server.close()


async def test_restarted_attribute_manager_gets_the_version_and_the_feature_set_again(settings: NodeSettings) -> None:
    seen: list[str | None] = []

    def answer(client: Client, request: Request) -> None:
        seen.append(request.element.get("attr_name"))
        client.ack(request, 112)

    server = await serve(settings, "attrd", answer)
    link = AttributesConnection(settings)
    link.do(fx.AttrdUpdate("n1", (("#feature-set", "3.20.0"),)))
    link.do(fx.AttrdUpdate("n1", (("fail-count-a", "1"),)))
    await until(lambda: len(seen) == 3)
    await server.close()
    server = await serve(settings, "attrd", answer)
    await until(lambda: len(seen) == 5)
    assert seen[:2] == seen[3:] == ["#hashell-version", "#feature-set"]
    await link.close()
    await server.close()


async def test_an_update_that_a_frozen_attribute_manager_did_not_answer_is_sent_again(
    settings: NodeSettings, monkeypatch: pytest.MonkeyPatch
) -> None:
    seen: list[str | None] = []

    def answer(client: Client, request: Request) -> None:
        seen.append(request.element.get("attr_name"))
        if len(seen) > 1:
            client.ack(request, 112)

    monkeypatch.setattr(attributes, "_REPLY_TIMEOUT", 0.5)
    server = await serve(settings, "attrd", answer)
    link = AttributesConnection(settings)
    link.do(fx.AttrdUpdate("n1", (("shutdown", "17"),)))
    await until(lambda: len(seen) >= 2)
    await link.close()
    assert set(seen) == {"shutdown"}
    await server.close()


async def test_scheduler_crash_yields_a_reply_without_a_graph(settings: NodeSettings) -> None:
    asked: list[str] = []

    def answer(client: Client, request: Request) -> None:
        asked.append(request.element.get("reference", ""))
        if len(asked) == 2:
            client.close()
            return
        reply = etree.Element("message", crm_task="pe_calc", reference=asked[-1])
        etree.SubElement(etree.SubElement(reply, "crm_xml"), "transition_graph", transition_id="1")
        reply.set("crm-tgraph-in", "file")
        client.event(reply)

    server = await serve(settings, "pengine", answer)
    replies: list[tuple[str, bool, str]] = []
    link = SchedulerConnection(settings, lambda ref, graph, file: replies.append((ref, graph is not None, file)))
    for number in (1, 2, 3):
        link.invoke(f"r{number}", etree.Element("cib"), "3.20.0")
        await until(lambda: len(replies) == number)  # noqa: B023
    assert replies == [("r1", True, "file"), ("r2", False, ""), ("r3", True, "file")]
    await link.close()
    await server.close()


async def test_absent_scheduler_yields_an_empty_reply_without_blocking(settings: NodeSettings) -> None:
    replies: list[tuple[str, bool]] = []
    link = SchedulerConnection(settings, lambda ref, graph, _: replies.append((ref, graph is not None)), patience=0.0)
    link.invoke("r1", etree.Element("cib"), "3.20.0")
    await until(lambda: replies == [("r1", False)])
    await link.close()


async def test_a_request_that_is_too_long_for_the_scheduler_leaves_no_connection_behind(
    settings: NodeSettings, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hashell.stack.wire.pacemaker.multipart.PART_SIZE", 1 << 30)  # prevents splitting
    server = await serve(settings, "pengine", lambda _client, _request: None)
    replies: list[tuple[str, bool]] = []
    link = SchedulerConnection(settings, lambda ref, graph, _file: replies.append((ref, graph is not None)))
    huge = etree.Element("cib")
    huge.text = os.urandom(6 * 1024 * 1024).hex()
    link.invoke("r1", huge, "3.20.0")
    await until(lambda: replies == [("r1", False)])
    await until(lambda: not server.clients)
    await link.close()
    await server.close()


async def test_failed_registration_with_the_cib_manager_leaves_no_connection(settings: NodeSettings) -> None:
    server = await serve(settings, "cib_rw", lambda client, request: client.ack(request, 1))
    with pytest.raises(IpcError, match="did not register"):
        await CibClient(settings, "test").connect(DEADLINE)
    await until(lambda: not server.clients)
    await server.close()


FENCED = """<notify t="st_notify" subt="st_notify_fence" st_op="st_notify_fence" op-status="{status}" rc-code="{rc}"
 st_rc="0"><st_calldata><st_notify_fence state="2" st_target="{target}" st_device_action="reboot" st_delegate="n1"
 st_remote_op="67f3" st_origin="n1" st_clientid="7" st_clientname="stonith_admin.447" {more}/></st_calldata></notify>"""


async def test_fencing_notifications_are_reported_with_their_result_and_timing(settings: NodeSettings) -> None:
    """The result is in the notification's outer element, and the action inside it."""

    def answer(client: Client, request: Request) -> None:
        client.respond(request, etree.Element("answer", st_clientid="me"))
        if request.element.get("st_notify_activate") == "st_notify_fence":
            for target, status, rc in (("n2", 10, 1), ("n3", 0, 1), ("n5", 0, 0), ("n4", 0, 0)):
                more = f'{NEW_BOOT_SINCE}="7"' if target == "n5" else f'{FOR_EARLIER_BOOT}="true"' * (target == "n4")
                text = FENCED.format(target=target, status=status, rc=rc, more=more)
                client.event(etree.fromstring(text), notification=True)

    server = await serve(settings, "stonith-ng", answer)
    told: list[tuple[str, bool, FencingTiming]] = []
    alerts: list[AlertEvent] = []
    link = FencerConnection(
        settings,
        lambda *_: None,
        lambda *_: None,
        lambda node, *rest: told.append((node, *rest[-2:])),
        alerts.append,
        bool,
    )
    await until(lambda: len(told) == 4)
    await link.close()
    await server.close()
    assert told[:2] == [("n2", False, FencingTiming()), ("n3", False, FencingTiming())]
    assert told[2:] == [
        ("n5", True, FencingTiming(new_boot_since=7)),
        ("n4", True, FencingTiming(is_for_earlier_boot=True)),
    ]
    assert [event.values["rc"] for event in alerts] == ["1", "1", "0", "0"]
