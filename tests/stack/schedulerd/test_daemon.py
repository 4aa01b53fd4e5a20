"""The scheduler daemon over its real socket, and the files it keeps."""

from __future__ import annotations

import asyncio
import bz2
import os
import threading
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
from lxml import etree

from hashell.model.cib.document import empty_cib
from hashell.settings import NodeSettings
from hashell.stack.crmd.connections.scheduler import SchedulerConnection
from hashell.stack.schedulerd import daemon as daemon_module
from hashell.stack.schedulerd import saved_inputs
from hashell.stack.schedulerd.daemon import SchedulerDaemon
from hashell.stack.schedulerd.saved_inputs import InputStore
from hashell.stack.wire.pacemaker import frame
from hashell.stack.wire.pacemaker.client import PacemakerClient
from tests.support.patience import DEADLINE


class Asker:
    """A controller's connection that collects the replies."""

    def __init__(self, settings: NodeSettings) -> None:
        self.settings = settings
        self.answers: asyncio.Queue[etree._Element] = asyncio.Queue()
        self.client = PacemakerClient(settings, "pengine", on_event=self.answers.put_nowait)

    async def ask(self, cib: etree._Element | None, **changes: str) -> etree._Element:
        """Send a request and return its acknowledgement."""
        message = etree.Element("message", t="pengine", subt="request", version="3.20.0", reference="pe_calc-1")
        message.set("crm_sys_from", "1_test")
        message.set("crm_sys_to", "pengine")
        message.set("crm_task", "pe_calc")
        for name, value in changes.items():
            message.set(name, value)
        if cib is not None:
            etree.SubElement(message, "crm_xml").append(cib)
        return await self.client.request(message, DEADLINE)

    async def answer(self) -> etree._Element:
        return await asyncio.wait_for(self.answers.get(), DEADLINE)


@pytest.fixture
async def asker(tmp_path: Path) -> AsyncIterator[Asker]:
    settings = NodeSettings(
        name="n1", state_dir=tmp_path, run_dir=tmp_path, ipc_prefix=f"hat{os.getpid()}-{tmp_path.name}-", user=""
    )
    daemon = SchedulerDaemon(settings, asyncio.Event())
    await daemon.start()
    asker = Asker(settings)
    await asker.client.connect(DEADLINE)
    yield asker
    await asker.client.close()
    await daemon.close()


async def read_input(path: Path) -> etree._Element:
    """Wait until a scheduler input has been saved, and return it."""
    async with asyncio.timeout(DEADLINE):
        while not path.exists():
            await asyncio.sleep(0.01)
    return etree.fromstring(bz2.decompress(path.read_bytes()))


def some_cib() -> etree._Element:
    cib = empty_cib()
    cib.set("have-quorum", "1")
    cib.set("dc-uuid", "1")
    etree.SubElement(cib.find("configuration/nodes"), "node", id="1", uname="n1")
    return cib


async def test_a_transition_is_computed_and_its_input_kept(asker: Asker, tmp_path: Path) -> None:
    ack = await asker.ask(some_cib())
    assert (ack.tag, ack.get("status")) == ("ack", "112")
    answer = await asker.answer()
    assert (answer.get("reference"), answer.get("subt")) == ("pe_calc-1", "response")
    assert answer.get("crm_sys_to") == "1_test"
    assert answer.find("crm_xml/transition_graph").get("transition_id") == "1"
    path = Path(answer.get("crm-tgraph-in"))
    assert path.parent == tmp_path / "pengine"
    await asker.ask(some_cib())
    second = await asker.answer()
    assert second.find("crm_xml/transition_graph").get("transition_id") == "2"
    assert second.get("crm-tgraph-in") == str(path), "the same input is kept once"
    assert (await read_input(path)).get("execution-date", "").isdigit()


FENCE = '<resources><primitive id="F" class="stonith" type="fence_x"/></resources>'
FAILED = (
    '<lrm_resource id="F" class="stonith" type="fence_x"><lrm_rsc_op id="F_last_failure_0" operation_key="F_start_0" '
    'operation="start" call-id="1" rc-code="1" op-status="0" interval="0" transition-key="1:1:0:x" '
    'transition-magic="0:1;1:1:0:x" on_node="n1"/></lrm_resource>'
)


def live_cib(*, resources: str = FENCE, history: str = "", missing: bool = False, **options: str) -> etree._Element:
    """Return a CIB with one online node, and an unseen one if `missing`. Option names use _ for -."""
    cib = some_cib()
    configuration = cib.find("configuration")
    configuration.replace(configuration.find("resources"), etree.fromstring(resources))
    group = etree.SubElement(configuration.find("crm_config"), "cluster_property_set", id="o")
    for name, value in options.items():
        etree.SubElement(group, "nvpair", id=f"o-{name}", name=name.replace("_", "-"), value=value)
    if missing:
        etree.SubElement(configuration.find("nodes"), "node", id="2", uname="n2")
    state = f"""<node_state id="1" uname="n1" in_ccm="1" crmd="1" join="member" expected="member"><lrm id="1">
    <lrm_resources>{history}</lrm_resources></lrm></node_state>"""
    cib.find("status").append(etree.fromstring(state))
    return cib


@pytest.mark.parametrize(
    ("cib", "series", "level"),
    [
        (live_cib(), "pe-input", ""),
        (live_cib(missing=True), "pe-warn", "WARNING"),
        (live_cib(history=FAILED), "pe-warn", "WARNING"),
        (live_cib(resources="<resources/>"), "pe-error", "ERROR"),
    ],
    ids=["nothing", "fencing", "failure", "no device"],
)
async def test_input_series_follows_the_worst_message(
    asker: Asker, caplog: pytest.LogCaptureFixture, cib: etree._Element, series: str, level: str
) -> None:
    await asker.ask(cib)
    assert Path((await asker.answer()).get("crm-tgraph-in", "")).name == f"{series}-0.bz2"
    told = {record.levelname for record in caplog.records if record.name == "schedulerd"} - {"INFO"}
    assert told == ({level} if level else set())


@pytest.mark.parametrize("series", ["warn", "error", "input"])
async def test_each_series_has_its_maximum(asker: Asker, tmp_path: Path, series: str) -> None:
    for number in range(4):
        cib = live_cib(missing=series == "warn", **{f"pe_{series}_series_max": "2"})
        if series == "error":
            cib.find("configuration/resources").clear()
        cib.set("epoch", str(number))
        await asker.ask(cib)
        await read_input(Path((await asker.answer()).get("crm-tgraph-in")))
    names = sorted(path.name for path in (tmp_path / "pengine").glob("*.bz2"))
    assert names == [f"pe-{series}-0.bz2", f"pe-{series}-1.bz2"]


async def test_invalid_requests_get_no_reply_and_later_ones_succeed(asker: Asker) -> None:
    assert (await asker.ask(some_cib(), crm_task="dance")).get("status") == "2"
    assert (await asker.ask(some_cib(), crm_sys_to="crmd")).get("status") == "112"
    await asker.ask(None)
    await asker.ask(etree.Element("status"))
    await asker.ask(some_cib(), reference="good")
    assert (await asker.answer()).get("reference") == "good"


async def test_refused_input_is_answered_without_a_graph(asker: Asker) -> None:
    cib = some_cib()
    cib.set("crm_feature_set", "99.0.0")
    await asker.ask(cib)
    answer = await asker.answer()
    assert answer.find("crm_xml/transition_graph") is None
    assert "pe-error" in answer.get("crm-tgraph-in", "")


async def test_no_answer_waits_for_a_hung_disk(asker: Asker, monkeypatch: pytest.MonkeyPatch) -> None:
    thawed, write = threading.Event(), saved_inputs.write_atomically
    monkeypatch.setattr(saved_inputs, "write_atomically", lambda *args, **mode: thawed.wait() and write(*args, **mode))
    paths = []
    try:
        for epoch in range(40):  # more than any thread pool has threads
            cib = some_cib()
            cib.set("epoch", str(epoch))
            await asker.ask(cib)
            paths.append(Path((await asker.answer()).get("crm-tgraph-in")))
    finally:
        thawed.set()
    assert [int((await read_input(path)).get("epoch")) for path in paths] == list(range(40))


@pytest.fixture
def hung_counter(tmp_path: Path) -> Path:
    """Return a series counter that cannot be read until the test writes to it."""
    (tmp_path / "pengine").mkdir()
    os.mkfifo(tmp_path / "pengine/pe-input.last")
    return tmp_path / "pengine/pe-input.last"


async def test_the_first_answer_does_not_wait_for_the_counter(hung_counter: Path, asker: Asker) -> None:
    try:
        await asker.ask(live_cib())
        answer = await asker.answer()
    finally:
        hung_counter.write_text("7")
    assert answer.find("crm_xml/transition_graph") is not None
    assert answer.get("crm-tgraph-in") is None, "a guessed number would overwrite an earlier input"


async def test_newer_request_supersedes_queued_and_running_ones(asker: Asker, monkeypatch: pytest.MonkeyPatch) -> None:
    gate, begun = threading.Event(), threading.Event()
    computed: list[str] = []
    real = daemon_module._schedule

    def held(cib: etree._Element, now: float, number: int) -> object:
        computed.append(cib.get("epoch", ""))
        begun.set()
        assert gate.wait(DEADLINE)
        return real(cib, now, number)

    monkeypatch.setattr(daemon_module, "_schedule", held)
    for epoch in ("10", "11", "12"):
        cib = some_cib()
        cib.set("epoch", epoch)
        await asker.ask(cib, reference=f"epoch-{epoch}")
        if epoch == "10":
            assert await asyncio.to_thread(begun.wait, DEADLINE)
    gate.set()
    assert (await asker.answer()).get("reference") == "epoch-12"
    assert computed == ["10", "12"], "the second was overtaken before its turn"
    cib = some_cib()
    await asker.ask(cib, reference="after")
    assert (await asker.answer()).get("reference") == "after", "nothing of what was overtaken is answered later"


async def test_speculative_request_saves_no_input_and_yields_to_a_real_one(
    asker: Asker, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    await asker.ask(some_cib(), unhurried="1")
    answer = await asker.answer()
    assert answer.find("crm_xml/transition_graph") is not None and answer.get("crm-tgraph-in") is None
    assert not list(tmp_path.glob("pengine/*"))
    gate, real = threading.Event(), daemon_module._schedule

    def held(cib: etree._Element, now: float, number: int) -> object:
        assert gate.wait(DEADLINE)
        return real(cib, now, number)

    monkeypatch.setattr(daemon_module, "_schedule", held)
    await asker.ask(some_cib(), reference="real")
    await asker.ask(some_cib(), reference="idle", unhurried="1")
    turned_away = await asker.answer()
    assert turned_away.get("reference") == "idle" and turned_away.find("crm_xml") is None
    gate.set()
    assert (await asker.answer()).get("reference") == "real"


def saved(store: InputStore, cib: etree._Element, series: str, limit: int) -> str:
    """Save an input and wait for the write. Return the path, or '' if none was saved."""
    store.flush(DEADLINE)
    path = store.save(cib, series, limit, 0)
    store.flush(DEADLINE)
    return path if path and Path(path).exists() else ""


def test_series_wraps_around_and_reuses_an_unchanged_input(tmp_path: Path) -> None:
    store = InputStore(tmp_path / "pengine")
    cibs = [etree.Element("cib", epoch=str(n)) for n in range(4)]
    names = [Path(saved(store, cib, "pe-input", 3)).name for cib in cibs]
    assert names == ["pe-input-0.bz2", "pe-input-1.bz2", "pe-input-2.bz2", "pe-input-0.bz2"]
    assert saved(store, cibs[3], "pe-input", 3).endswith("pe-input-0.bz2")
    assert (tmp_path / "pengine" / "pe-input.last").read_text() == "1"
    assert saved(store, cibs[0], "pe-warn", 0) == ""
    again = InputStore(tmp_path / "pengine")
    assert saved(again, cibs[0], "pe-input", -1).endswith("pe-input-1.bz2")


def test_new_and_existing_inputs_are_private(tmp_path: Path) -> None:
    older, other = tmp_path / "pe-warn-7.bz2", tmp_path / "other"
    for path in (older, other):
        path.touch()
        path.chmod(0o644)
    (tmp_path / "pe-warn-8.bz2").symlink_to(other)
    new = Path(saved(InputStore(tmp_path), etree.Element("cib"), "pe-input", 1))
    assert [path.stat().st_mode & 0o777 for path in (new, older, other)] == [0o600, 0o600, 0o644]


def test_unwritable_directory_is_not_an_error(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    assert saved(InputStore(tmp_path / "file"), etree.Element("cib"), "pe-input", 10) == ""


@pytest.mark.parametrize("damage", [b"\xff\xfe", b"", b"--7", "²".encode(), b"-4"])
def test_damaged_counter_restarts_at_zero(tmp_path: Path, damage: bytes) -> None:
    (tmp_path / "pe-input.last").write_bytes(damage)
    assert saved(InputStore(tmp_path), etree.Element("cib"), "pe-input", 10).endswith("pe-input-0.bz2")
    assert (tmp_path / "pe-input.last").read_text() == "1"


@pytest.mark.parametrize("value", ["--5", "²", "many", ""])
async def test_invalid_series_maximum_does_not_prevent_scheduling(asker: Asker, value: str) -> None:
    cib = some_cib()
    options = etree.SubElement(cib.find("configuration/crm_config"), "cluster_property_set", id="o")
    etree.SubElement(options, "nvpair", id="m", name="pe-input-series-max", value=value)
    etree.SubElement(options, "nvpair", id="s", name="stonith-enabled", value="false")
    await asker.ask(cib)
    answer = await asker.answer()
    assert answer.find("crm_xml/transition_graph") is not None and answer.get("crm-tgraph-in")


async def test_the_controller_receives_a_large_graph_uncompressed(
    asker: Asker, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr(frame, "bz2")
    value = "x" * 1_000_000
    cib = some_cib()
    etree.SubElement(
        cib.find("status"),
        "node_state",
        id="1",
        uname="n1",
        in_ccm="true",
        crmd="online",
        join="member",
        expected="member",
    )
    resource = etree.SubElement(
        cib.find("configuration/resources"), "primitive", {"class": "stonith"}, id="F", type="x"
    )
    etree.SubElement(etree.SubElement(resource, "instance_attributes", id="i"), "nvpair", id="p", name="p", value=value)
    graphs: asyncio.Queue[etree._Element | None] = asyncio.Queue()
    connection = SchedulerConnection(asker.settings, lambda _reference, graph, _input: graphs.put_nowait(graph))
    connection.invoke("pe_calc-1", cib, "3.20.0")
    graph = await asyncio.wait_for(graphs.get(), DEADLINE)
    await connection.close()
    assert set(graph.xpath(".//attributes/@p")) == {value}
