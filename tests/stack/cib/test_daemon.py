"""The CIB manager daemon with real sockets, real files and a one-node ring."""

from __future__ import annotations

import asyncio
import random
import signal
import sys
import threading
from dataclasses import replace
from pathlib import Path
from typing import cast
from unittest.mock import Mock

import pytest
from lxml import etree

from hashell.model.cib.document import CallOption, Rc
from hashell.model.cib.sections import HIGHEST_SCHEMA
from hashell.model.cib.version import CibVersion
from hashell.model.diagnostics import Diagnostic
from hashell.model.text.xml_format import compact, parse
from hashell.stack.cib.daemon import schema_of_tools
from hashell.stack.cib.disk_writer import DiskWriter
from hashell.stack.cib.snapshot import Snapshot
from hashell.stack.cib.storage import CibNotWritten, CibStorage
from hashell.stack.wire.cib.client import CibError, CibReply
from hashell.stack.wire.cib.messages import command
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import PacemakerClient
from hashell.stack.wire.pacemaker.ipc_server import PacemakerServer
from tests.model.randomcib import BASE, mutate
from tests.stack.cib.daemons import DUMMY, connected, stack
from tests.support.patience import DEADLINE, until

__all__ = ["stack"]  # fixtures


@pytest.fixture
def as_guests(monkeypatch) -> None:
    """Treat every client as an unprivileged member of haclient."""
    monkeypatch.setattr(PacemakerServer, "is_privileged", lambda _server, _uid: False)
    monkeypatch.setattr(PacemakerServer, "_authorise", lambda _server, _who: 0)


async def test_change_is_acknowledged_notified_and_written_to_disk(stack):
    seen: list[etree._Element | None] = []
    watcher = await connected(stack, "watcher", on_diff=seen.append)
    client = await connected(stack)
    await client.create("resources", parse(DUMMY.format("a")))
    assert compact(await client.query("resources")) == f"<resources>{DUMMY.format('a')}</resources>"
    assert (await client.query(xpath="//primitive")).get("id") == "a"
    await until(lambda: bool(seen))
    assert seen[0].get("cib_clientname") == "test" and watcher.cib.find(".//primitive").get("id") == "a"
    with pytest.raises(CibError) as refused:
        await client.create("resources", parse(DUMMY.format("a")))
    assert refused.value.rc == Rc.EEXIST and refused.value.output.tag == "failed"
    await client.delete_xpath("//primitive[@id='a']")
    for one in (watcher, client):
        await one.close()
    assert await stack.end() == 0
    assert CibVersion.of(parse((stack.settings.cib_dir / "cib.xml").read_bytes())).epoch == 2


async def test_configuration_survives_a_restart_and_status_does_not(stack):
    client = await connected(stack)
    await client.create("resources", parse(DUMMY.format("a")))
    await client.modify("status", parse('<node_state id="1"/>'), CallOption.CAN_CREATE)
    lost = asyncio.Event()
    client._on_lost = lost.set
    assert await stack.end() == 0
    await asyncio.wait_for(lost.wait(), DEADLINE)
    with pytest.raises(IpcError):
        await client.query()
    await client.close()
    await stack.start()
    client = await connected(stack)
    cib = await client.query()
    assert cib.find(".//primitive") is not None and len(cib.find("status")) == 0
    await client.close()


@pytest.mark.parametrize(("supervisor", "granted"), [("first", ["true"]), ("second", [])])
async def test_ticket_survives_a_restart_of_the_daemon_but_not_of_the_services(stack, supervisor, granted):
    await (await connected(stack)).close()
    await stack.end()
    stack.settings = replace(stack.settings, supervisor_id="first")
    await stack.start()
    client = await connected(stack)
    await client.modify("status", parse('<status><tickets><ticket_state id="T" granted="true"/></tickets></status>'))
    await client.close()
    await stack.end()

    stack.settings = replace(stack.settings, supervisor_id=supervisor)
    await stack.start()
    client = await connected(stack)
    assert (await client.query()).xpath("status/tickets/*/@granted") == granted
    await client.close()


async def test_the_local_copy_follows_any_change(stack):
    watcher = await connected(stack, "watcher", on_diff=lambda element: None)
    client = await connected(stack)
    rng = random.Random(4)
    base = parse(BASE.replace('epoch="5"', 'epoch="70"').replace("pacemaker-4.0", "none"))
    await client.replace(None, base)
    for number in range(40):
        section = await client.query("status" if number % 2 else None)
        mutate(rng, section, 3)
        if section.tag == "cib":
            section.set("epoch", str(100 + number))
            section.set("admin_epoch", "0")
        await client.replace("status" if number % 2 else None, section)
    final = compact(await client.query())
    await until(lambda: watcher.cib is not None and compact(watcher.cib) == final)
    await watcher.close()
    await client.close()


async def test_asynchronous_calls_get_their_replies(stack):
    client = await connected(stack)
    replies: list[CibReply] = []
    client.send("cib_bump", on_reply=replies.append)
    client.send("cib_bump")
    client.send("cib_delete_alt", on_reply=replies.append)
    await until(lambda: len(replies) == 2)
    assert {r.rc for r in replies} == {0, Rc.EINVAL}
    assert CibVersion.of(await client.query()).epoch == 2
    await client.close()


async def test_a_transaction_is_all_or_nothing(stack):
    client = await connected(stack)
    bit = CallOption.TRANSACTION
    good = command("cib_create", section="resources", data=parse(DUMMY.format("a")), options=bit)
    bad = command("cib_modify", section="resources", data=parse('<primitive id="q"/>'), options=bit)
    with pytest.raises(CibError):
        await client.commit([good, bad])
    assert len(await client.query("resources")) == 0
    await client.commit([command("cib_create", section="resources", data=parse(DUMMY.format("a")), options=bit)])
    assert len(await client.query("resources")) == 1
    await client.close()


async def test_raw_ipc_client_gets_a_ping_response_with_digest(stack):
    client = await connected(stack)
    await client.close()
    events: list[etree._Element] = []
    bare = PacemakerClient(stack.settings, "cib_ro", on_event=events.append)
    await bare.connect()
    ack = await bare.request('<cib-callback cib_op="cib_notify" cib_notify_type="cib_none" cib_notify_activate="1"/>')
    assert (ack.tag, ack.get("status")) == ("ack", "2")
    nack = await bare.request("<cib_command")
    assert (nack.tag, nack.get("status")) == ("nack", "76")
    reply = await bare.request('<cib_command t="cib" cib_op="cib_query" cib_callid="9" cib_callopt="4128"/>')
    assert (reply.get("cib_rc"), reply.get("cib_callid"), len(reply[0][0])) == ("0", "9", 0)
    reply = await bare.request('<cib_command t="cib" cib_op="nonsense" cib_callid="10" cib_callopt="4096"/>')
    assert reply.get("cib_rc") == str(int(Rc.EOPNOTSUPP))
    bare.send('<cib_command t="cib" cib_op="ping" cib_callid="11" cib_callopt="0"/>')
    await until(lambda: bool(events))
    answer = events[0].find("cib_calldata/ping_response")
    assert len(answer.get("digest")) == 32 and answer.find("cib_calldata/cib") is not None
    await bare.close()


@pytest.mark.usefixtures("as_guests")
async def test_expensive_xpath_from_an_unprivileged_client_is_rejected(stack):
    client = await connected(stack)
    slow = "//*[count(" * 15 + "//*" + ")>0]" * 15
    for _ in range(2):
        with pytest.raises(CibError) as refused:
            await client.query(xpath=slow)
        assert refused.value.rc == Rc.EINVAL
    assert (await client.query(xpath="//*[name()='resources']")).tag == "resources"
    await client.close()


_SLEEPER = """
import asyncio, sys
from hashell.settings import NodeSettings
from hashell.stack.wire.cib.client import CibClient
async def main():
    client = CibClient(NodeSettings.from_json(sys.argv[1]), "sleeper", on_diff=lambda element: None)
    await client.connect(20)
    print("ready", flush=True)
    await asyncio.sleep(600)
asyncio.run(main())
"""


async def test_client_that_stops_reading_does_not_block_others(stack):
    root = Path(__file__).resolve().parents[3]
    sleeper = await asyncio.create_subprocess_exec(
        sys.executable, "-c", _SLEEPER, stack.settings.to_json(), cwd=root, stdout=asyncio.subprocess.PIPE
    )
    try:
        assert sleeper.stdout is not None
        assert await asyncio.wait_for(sleeper.stdout.readline(), DEADLINE) == b"ready\n"
        sleeper.send_signal(signal.SIGSTOP)
        client = await connected(stack)
        for number in range(1500):
            state = parse(f'<node_state id="1" crmd="{number}"/>')
            if number % 50:
                client.send("cib_modify", section="status", options=CallOption.CAN_CREATE, data=state)
            else:
                await client.modify("status", state, CallOption.CAN_CREATE)
        await client.modify("status", parse('<node_state id="1" crmd="last"/>'))
        assert (await client.query("status"))[0].get("crmd") == "last"
        await client.close()
    finally:
        sleeper.kill()
        await sleeper.wait()


async def test_the_loss_of_the_ring_ends_the_daemon(stack):
    client = await connected(stack)
    await client.close()
    await stack.ring.close()
    assert stack.task is not None
    assert await asyncio.wait_for(stack.task, DEADLINE) == 102


class FullDisk:
    """Storage that has no room for the first `failures` documents."""

    def __init__(self, failures: int) -> None:
        self.failures = failures
        self.saved: list[str | None] = []

    def store(self, document: etree._Element, *_rest: object, **_markers: bool) -> list[Diagnostic]:
        if self.failures:
            self.failures -= 1
            return [CibNotWritten(file="cib.xml", reason="No space left on device")]
        self.saved.append(document.get("epoch"))
        return []


async def test_write_is_retried_after_a_full_disk_and_logged_once(caplog: pytest.LogCaptureFixture) -> None:
    disk = FullDisk(3)
    writer = DiskWriter(cast(CibStorage, disk), retry=0.01)
    writer.write(etree.Element("cib", epoch="7"))
    async with asyncio.timeout(DEADLINE):
        while not disk.saved:
            await asyncio.sleep(0.005)
    assert disk.saved == ["7"]
    assert caplog.text.count("No space left on device") == 1, "a failure that lasts is said once"
    await writer.close()


async def test_a_change_that_the_disk_lacks_outlasts_a_restart_of_the_daemon(stack, monkeypatch) -> None:
    client = await connected(stack)
    with monkeypatch.context() as patch:
        patch.setattr(CibStorage, "store", FullDisk(1_000_000).store)
        with pytest.raises(CibError):
            await client.create("resources", parse(DUMMY.format("a")))
        await until(stack.settings.cib_snapshot.exists)
        await client.close()
        await stack.end()

        stack.settings = replace(stack.settings, resumes=True)
        await stack.start()
        client = await connected(stack)
        assert (await client.query(xpath="//primitive")).get("id") == "a"
        assert "No space left" in compact(await client.query(xpath="/storage-report"))

    await client.create("resources", parse(DUMMY.format("b")))
    assert not stack.settings.cib_snapshot.exists()
    assert len(parse((stack.settings.cib_dir / "cib.xml").read_bytes()).findall(".//primitive")) == 2
    await client.close()


async def test_the_snapshot_follows_the_changes_behind_a_hung_write(tmp_path) -> None:
    snapshot, resumed = Snapshot(tmp_path / "snapshot"), threading.Semaphore(0)
    disk = Mock(store=lambda *_arguments, **_markers: resumed.acquire(timeout=DEADLINE) and [])
    results: list[int] = []
    writer = DiskWriter(disk, on_result=lambda serial, _error: results.append(serial), snapshot=snapshot)
    writer.write(etree.Element("cib", epoch="7"), 1)
    await until(lambda: snapshot.exists)

    writer.write(etree.Element("cib", epoch="8"), 2, is_provisional=True)
    resumed.release()
    await until(lambda: results == [1])
    saved = Snapshot(tmp_path / "snapshot").load()
    assert (saved.document.get("epoch"), saved.is_provisional) == ("8", True)

    resumed.release()
    await writer.close()
    assert Snapshot(tmp_path / "snapshot").load() is None


async def test_newer_document_replaces_one_awaiting_a_retry() -> None:
    disk = FullDisk(1)
    writer = DiskWriter(cast(CibStorage, disk), retry=3600)
    writer.write(etree.Element("cib", epoch="7"))
    await asyncio.sleep(0)
    writer.write(etree.Element("cib", epoch="8"))
    async with asyncio.timeout(DEADLINE):
        await writer.close()
    assert disk.saved == ["8"]


async def test_shutdown_does_not_wait_for_disk_space() -> None:
    disk = FullDisk(1_000_000)
    writer = DiskWriter(cast(CibStorage, disk), retry=3600)
    writer.write(etree.Element("cib", epoch="7"))
    async with asyncio.timeout(DEADLINE):
        await writer.close()
    assert disk.saved == [] and disk.failures <= 999_999


def test_new_cluster_uses_a_schema_that_the_installed_tools_know(tmp_path: Path) -> None:
    assert schema_of_tools(tmp_path / "none") == HIGHEST_SCHEMA
    for name in ("pacemaker-2.10", "pacemaker-3.9", "pacemaker-3.2", "pacemaker-99.0", "pacemaker-next"):
        (tmp_path / f"{name}.rng").write_text("")
    assert schema_of_tools(tmp_path) == "pacemaker-3.9"


async def test_a_client_without_history_is_notified_only_of_other_changes(stack):
    client = await connected(stack)
    state = '<node_state id="1"><lrm id="1"><lrm_resources><lrm_resource id="{}"/></lrm_resources></lrm></node_state>'
    await client.modify("status", parse(state.format("a")), CallOption.CAN_CREATE)
    seen: list[etree._Element | None] = []
    watcher = await connected(stack, "watcher", with_history=False, on_diff=seen.append)
    await client.modify("status", parse(state.format("b")))
    await client.create("resources", parse(DUMMY.format("a")))
    await until(lambda: watcher.cib.find(".//primitive") is not None)
    assert seen[0].get("cib_op") == "cib_create"
    assert watcher.cib.find(".//lrm_resource") is None
    for one in (watcher, client):
        await one.close()


async def test_a_client_without_history_sees_a_change_that_overtakes_its_first_query(stack, monkeypatch):
    watcher = await connected(stack, with_history=False)
    query = watcher.query

    async def query_then_change() -> etree._Element:
        cib = await query()
        await watcher.modify("status", parse('<node_state id="1"/>'), CallOption.CAN_CREATE)
        return cib

    monkeypatch.setattr(watcher, "query", query_then_change)
    assert (await watcher.subscribe()).find("status/node_state") is not None
    await watcher.close()


@pytest.mark.parametrize("with_history", [True, False])
async def test_the_local_copy_has_the_changes_that_are_read_together_with_it(stack, monkeypatch, with_history):
    """A busy client reads the reply to its query and later notifications in one burst. No further change follows."""
    client, watcher = await connected(stack), await connected(stack, "watcher", with_history=with_history)
    burst: list[etree._Element] = []
    with monkeypatch.context() as busy:
        busy.setattr(watcher._ipc, "_on_event", burst.append)
        subscribing = asyncio.create_task(watcher.subscribe())
        await until(lambda: bool(burst))
        for name in "ab":
            await client.create("resources", parse(DUMMY.format(name)))
        await until(lambda: any(event.xpath(".//primitive[@id='b']") for event in burst))
    for event in burst:
        watcher._ipc._on_event(event)
    assert (await subscribing).xpath("//primitive/@id") == ["a", "b"]
    for one in (watcher, client):
        await one.close()


@pytest.mark.parametrize("error", [TimeoutError(), CibError("cib_query", Rc.ETIMEDOUT, None, "")])
async def test_reload_of_the_local_copy_is_repeated_until_it_succeeds(stack, monkeypatch, error):
    reports, errors = [], [error] * 3
    client = await connected(stack, on_diff=reports.append)
    await client.subscribe()
    query = client.query

    async def fail_then_query() -> etree._Element:
        if errors:
            raise errors.pop()
        return await query()

    monkeypatch.setattr("hashell.stack.wire.cib.client._RELOAD_PAUSE", 0.001)
    monkeypatch.setattr(client, "query", fail_then_query)
    client.cib.remove(client.cib.find("status"))  # the next patch no longer applies
    await client.modify("status", parse('<status><node_state id="9" uname="nine"/></status>'))
    await until(lambda: None in reports)
    assert not errors and client.cib.find("status/node_state[@id='9']") is not None
    await client.close()


async def test_a_hung_directory_blocks_one_thread_and_gives_the_last_known_backups() -> None:
    storage, thawed = Mock(), threading.Event()
    storage.list_discarded.return_value = ["old"]
    writer = DiskWriter(storage)
    while writer.list_discarded() != ["old"]:
        await asyncio.sleep(0.01)
    storage.list_discarded = Mock(side_effect=lambda: thawed.wait(60) and ["new"])
    assert [writer.list_discarded() for _ in range(10)] == [["old"]] * 10
    assert storage.list_discarded.call_count <= 1
    thawed.set()
