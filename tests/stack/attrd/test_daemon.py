"""The attribute manager daemon with a CIB manager, real sockets and a one-node ring."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace

import pytest
from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.model.text.xml_format import parse
from hashell.stack.attrd import daemon as attrd
from hashell.stack.cib import daemon as cib
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.cib.client import CibClient
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import PacemakerClient
from tests.stack.attrd.daemons import NODE, Stack
from tests.support.patience import DEADLINE


@pytest.fixture
async def stack(tmp_path) -> AsyncIterator[Stack]:
    stack = Stack(tmp_path)
    await stack.ring.start()
    stack.start(cib.main)
    yield stack
    while stack.stops:
        await stack.end()
    await stack.ring.close()


@pytest.fixture
async def reader(stack) -> AsyncIterator[CibClient]:
    client = CibClient(stack.settings, "reader", on_diff=lambda element: None)
    await client.connect(DEADLINE)
    yield client
    await client.close()


@pytest.fixture
async def client(stack, reader) -> AsyncIterator[AttrdClient]:
    stack.start(attrd.main)
    client = AttrdClient(stack.settings, "test")
    await client.connect(DEADLINE)
    yield client
    await client.close()


def values(cib_root: etree._Element) -> dict[str, str]:
    return {p.get("name"): p.get("value") for p in cib_root.iterfind("status/node_state/transient_attributes/*/nvpair")}


async def written(reader: CibClient, expected: dict[str, str]) -> None:
    async with asyncio.timeout(DEADLINE):
        while values(reader.cib) != expected:
            await asyncio.sleep(0.005)


async def test_values_reach_the_cib_and_queries(client, reader):
    await client.update("a", "1")
    await client.update("b", "x", private=True)
    await client.update("c", "2", NODE, sync="cluster")
    await client.update("c", "value++", sync="local")
    assert await client.query("c") == {NODE: "3"} and await client.query("b", "localhost") == {NODE: "x"}
    assert await client.query("none") is None
    await written(reader, {"a": "1", "c": "3"})
    await client.update("a", None)
    await client.update("^c$", "7", pattern=True)
    await written(reader, {"c": "7"})
    await client.refresh()


async def test_failures_are_cleared(client, reader):
    await client.update("fail-count-r#monitor_10000", "INFINITY")
    await client.update("fail-count-s#start_0", "1")
    await written(reader, {"fail-count-r#monitor_10000": "INFINITY", "fail-count-s#start_0": "1"})
    await client.clear_failures("r", "monitor", "10s", NODE)
    await written(reader, {"fail-count-s#start_0": "1"})
    await client.clear_failures()
    await written(reader, {})


async def test_dampened_updates_over_ipc_reach_the_cib(client, reader):
    await client.update("a", "1", dampen="50ms")
    await client.set_dampening("a", "60ms")
    await client.update("a", "2")
    await written(reader, {"a": "2"})


async def test_values_survive_a_restart_of_the_cib_manager(stack, client, reader):
    await client.update("a", "1")
    await written(reader, {"a": "1"})
    stop, task = stack.stops[0]
    stop.set()
    assert await asyncio.wait_for(task, DEADLINE) == 0
    await client.update("b", "2")
    del stack.stops[0]
    stack.start(cib.main)
    again = CibClient(stack.settings, "again", on_diff=lambda element: None)
    await again.connect(DEADLINE)
    await written(again, {"a": "1", "b": "2"})
    await again.close()


async def test_stale_own_values_are_deleted_before_joining_the_group(stack, reader):
    """After the join, the writer may put this node's new values into the CIB at any time."""
    old = parse(
        f'<node_state id="2" uname="{NODE}"><transient_attributes id="2"><instance_attributes id="status-2">'
        '<nvpair id="status-2-old" name="old" value="1"/></instance_attributes></transient_attributes></node_state>'
    )
    await reader.modify("status", old, CallOption.CAN_CREATE)
    await written(reader, {"old": "1"})
    deleted_at_join: list[bool] = []
    tell = stack.ring.confchg

    def joined(group: bytes, left: tuple = (), joined: tuple = ()) -> None:
        if joined and group == b"attrd\0":
            sent = stack.ring.received
            deleted_at_join.append(any(b"cib_delete" in data and b"transient_attributes" in data for data in sent))
        tell(group, left, joined)

    stack.ring.confchg = joined
    stack.start(attrd.main)
    await written(reader, {})
    client = AttrdClient(stack.settings, "test")
    await client.connect(DEADLINE)
    await client.close()
    assert deleted_at_join == [True]


async def test_restarted_manager_recovers_its_nodes_values_from_the_cib(stack, reader):
    """A rule on a ping attribute must not move a resource because of the restart."""
    old = parse(
        f'<node_state id="2" uname="{NODE}"><transient_attributes id="2"><instance_attributes id="status-2">'
        '<nvpair id="status-2-pingd" name="pingd" value="3000"/></instance_attributes><instance_attributes id="mine">'
        '<nvpair id="mine-x" name="x" value="1"/></instance_attributes></transient_attributes></node_state>'
    )
    await reader.modify("status", old, CallOption.CAN_CREATE)
    seen = []
    stack.settings = replace(stack.settings, resumes=True)
    stack.start(attrd.main)
    client = AttrdClient(stack.settings, "test")
    await client.connect(DEADLINE)
    seen.append(values(reader.cib))
    assert await client.query("pingd") == {NODE: "3000"}
    await client.update("x", "2")
    await written(reader, {"pingd": "3000", "x": "2"})
    await client.close()
    assert seen == [{"pingd": "3000", "x": "1"}]


async def test_values_that_the_cib_has_lost_survive_a_restart(stack, client, reader):
    """The DC erases the attributes of a node that drops out for a moment."""
    await client.update("hidden", "x", private=True)
    await client.update("deleted", "1")
    await client.update("deleted", None)
    await client.update("master-db", "10")
    await written(reader, {"master-db": "10"})
    path = stack.settings.attribute_snapshot
    async with asyncio.timeout(DEADLINE):
        while not path.exists() or "master-db" not in path.read_text():
            await asyncio.sleep(0.005)
    await stack.end()
    await reader.delete_xpath("//transient_attributes")
    await written(reader, {})
    stack.settings = replace(stack.settings, resumes=True)
    stack.start(attrd.main)
    await written(reader, {"master-db": "10"})


async def test_invalid_requests_are_acknowledged_with_an_error_status(stack, client):
    bare = PacemakerClient(stack.settings, "attrd")
    await bare.connect()
    assert (await bare.request("<broken")).get("status") == "76"
    assert (await bare.request('<x task="sing"/>')).get("status") == "2"
    ack = await bare.request('<x task="update" attr_name="a" attr_value="1"/>')
    assert (ack.get("status"), ack.get("ipc-protocol-version")) == ("112", "7")
    await bare.close()


async def test_update_without_a_connection_raises_ipc_error(stack):
    client = AttrdClient(stack.settings, "test")
    with pytest.raises(IpcError):
        await client.update("a", "1")


async def test_the_loss_of_the_ring_ends_the_daemon(stack, client):
    await stack.ring.close()
    for _stop, task in stack.stops:
        assert await asyncio.wait_for(task, DEADLINE) == 102
    stack.stops.clear()
