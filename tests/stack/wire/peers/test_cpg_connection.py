"""The link of a daemon to its peers, on a membership daemon with one node."""

from __future__ import annotations

import asyncio
import threading

import pytest
from lxml import etree

from hashell.model.diagnostics import HashellError
from hashell.model.text.xml_format import compact
from hashell.stack.wire.corosync import cpg, ipc_clients, quorum
from hashell.stack.wire.corosync.ipc_clients import CmapClient, CpgClient
from hashell.stack.wire.peers import frame as cpgframe
from hashell.stack.wire.peers import nodelist
from hashell.stack.wire.peers.cpg_connection import ClusterLink
from hashell.stack.wire.peers.frame import ClusterMessage, encode
from tests.stack.wire.fakering import FakeRing
from tests.support.patience import DEADLINE, until


class Daemon:
    def __init__(self, ring: FakeRing, group: str = "cib", **options) -> None:
        self.got: list[tuple[str, str]] = []
        self.changes: list[tuple[list[int], list[int], list[int]]] = []
        self.quorum: list[tuple[bool, int, list[int]]] = []
        self.lost = 0
        self.link = ClusterLink(
            ring.settings,
            group,
            on_message=lambda peer, element: self.got.append((peer.name, compact(element))),
            on_peers=lambda *lists: self.changes.append(tuple([p.nodeid for p in peers] for peers in lists)),
            on_quorum=lambda quorate, seq, nodes: self.quorum.append((quorate, seq, nodes)),
            on_lost=self._lost,
            **options,
        )

    def _lost(self) -> None:
        self.lost += 1


@pytest.fixture
async def ring():
    ring = FakeRing()
    await ring.start()
    yield ring
    await ring.close()


async def test_connecting_tells_who_we_are_and_brings_ourselves_first(ring):
    daemon = Daemon(ring)
    await daemon.link.connect()
    assert (daemon.link.nodeid, daemon.link.name, daemon.link.cluster_name) == (2, "node2", "test")
    await until(lambda: daemon.changes)
    assert daemon.changes == [([2], [2], [])] and daemon.quorum == [(True, 8, [2])]
    assert daemon.link.names == {1: "node1", 2: "node2"}
    await daemon.link.close()
    assert not daemon.lost


async def test_a_node_that_only_votes_is_no_peer(ring):
    """Nobody waits for its daemons: it has none."""
    ring.put("nodelist.node.0.only_ring", 11, "yes")
    daemon = Daemon(ring)
    await daemon.link.connect()
    assert daemon.link.names == {2: "node2"}
    daemon.link._quorum_changed(quorum.Notification(quorate=1, ring_seq=12, nodes=(1, 2)))
    assert daemon.quorum[-1] == (True, 12, [2])
    await daemon.link.close()


async def test_messages_come_back_in_order_with_their_source(ring):
    daemon = Daemon(ring)
    await daemon.link.connect()
    for number in range(300):
        daemon.link.send(etree.Element("n", v=str(number)))
    daemon.link.send(etree.Element("mine", src="forged"), to="NODE2")
    daemon.link.send(etree.Element("theirs"), to="node1")
    daemon.link.send(etree.Element("end"))
    await until(lambda: daemon.got and daemon.got[-1][1].startswith("<end"))
    assert daemon.got[:300] == [("node2", f'<n v="{number}" src="node2"/>') for number in range(300)]
    assert [text for _, text in daemon.got[300:]] == ['<mine src="node2"/>', '<end src="node2"/>']
    await daemon.link.close()


async def test_a_message_deeper_than_others_can_read_is_dropped(ring):
    daemon = Daemon(ring)
    await daemon.link.connect()
    for levels in (257, 256):
        root = element = etree.Element("n", levels=str(levels))
        for _ in range(levels - 1):
            element = etree.SubElement(element, "a")
        daemon.link.send(root)
    await until(lambda: daemon.got)
    assert daemon.got[0][1].startswith('<n levels="256"')
    await daemon.link.close()


async def test_long_messages_are_compressed_and_longer_ones_cut(ring):
    daemon = Daemon(ring)
    await daemon.link.connect()
    ring.interrupt = 1
    noise = "".join(chr(33 + (n * n * 7919 + n // 3) % 90) for n in range(4000)) * 40
    daemon.link.send(etree.Element("long", v=noise))
    await until(lambda: daemon.got)
    assert len(ring.received[0]) < 130000
    link = daemon.link._cpg
    parts: list[bytes] = []
    link._on_deliver = lambda group, nodeid, pid, data: parts.append(data)
    link.mcast(b"a" * 3_000_000)
    link.mcast(b"after")
    await until(lambda: len(parts) == 2)
    assert parts == [b"a" * 3_000_000, b"after"]
    await daemon.link.close()


@pytest.mark.parametrize("delay", ["try again", "flow control"])
async def test_a_fragmented_message_outlasts_a_long_membership_change(ring, monkeypatch, delay):
    delivered: list[bytes] = []
    client = CpgClient(ring.settings, on_deliver=lambda *event: delivered.append(event[3]), on_confchg=lambda _: None)
    await client.connect()
    await client.join(b"g")
    (connection,) = ring.groups
    request = client._ipc.request
    monkeypatch.setattr(ipc_clients, "_TRY_AGAIN_SECONDS", 0.0)
    monkeypatch.setattr(client._ipc, "request", lambda data, timeout: request(data, timeout and timeout / 1000))
    if delay == "try again":
        ring.try_again = ipc_clients._TRY_AGAIN_TIMES + 1
    else:
        connection.set_flow_control(2)
        asyncio.get_running_loop().call_later(0.2, connection.set_flow_control, 0)
    client.mcast(bytes(cpg.LARGEST_MCAST + 1))
    client.mcast(b"next")
    await until(lambda: len(delivered) == 2)
    assert [len(data) for data in delivered] == [cpg.LARGEST_MCAST + 1, 4]
    await client.close()


async def test_a_changed_nodelist_is_read_again_after_a_timeout(ring, monkeypatch):
    daemon = Daemon(ring)
    await daemon.link.connect()
    read_nodes = nodelist.read_nodes

    async def time_out_once(_cmap):
        monkeypatch.setattr(nodelist, "read_nodes", read_nodes)
        raise TimeoutError

    monkeypatch.setattr(nodelist, "read_nodes", time_out_once)
    ring.put("nodelist.node.2.nodeid", 6, 3)
    ring.put("nodelist.node.2.name", 11, "node3")
    ring.changed("nodelist.node.2.name")
    await until(lambda: 3 in daemon.link.names)
    assert daemon.link.names[3] == "node3"
    await daemon.link.close()


async def test_others_are_served_while_a_long_message_is_compressed(ring, monkeypatch):
    """And what is sent after it comes after it, also when we leave at once."""
    daemon = Daemon(ring)
    await daemon.link.connect()
    begun, go_on = threading.Event(), threading.Event()

    def slow(message: ClusterMessage) -> bytes:
        if len(message.text) > 1000:
            begun.set()
            assert go_on.wait(20), "nobody went on meanwhile"
        return encode(message)

    monkeypatch.setattr(cpgframe, "encode", slow)
    for name in ("first", "x" * 200_000, "last"):
        daemon.link.send(etree.Element("m", v=name))
    await until(lambda: begun.is_set() and daemon.got)
    assert [text for _, text in daemon.got] == ['<m v="first" src="node2"/>']
    go_on.set()
    await daemon.link.close()
    texts = [cpgframe.decode(data, 2, 1, "node1").text[:10] for data in ring.received]
    assert texts == [b'<m v="firs', b'<m v="xxxx', b'<m v="last']


async def test_a_bomb_of_a_peer_is_dropped(ring, caplog):
    daemon = Daemon(ring)
    await daemon.link.connect()
    bomb = ClusterMessage(text=b"<a>" + b"<b/>" * 1_200_000 + b"</a>", sender_nodeid=0, sender_name="node1")
    for data in (encode(bomb), encode(ClusterMessage(text=b"<hi/>", sender_nodeid=0, sender_name="node1"))):
        ring.deliver(b"cib\0", 1, 77, data)
    await until(lambda: daemon.got)
    assert daemon.got == [("node1", '<hi src="node1"/>')]
    assert "would expand" in caplog.text
    await daemon.link.close()


async def test_peers_come_and_go(ring):
    daemon = Daemon(ring)
    await daemon.link.connect()
    ring.foreign[b"cib\0"] = [cpg.Address(1, 77)]
    ring.confchg(b"cib\0", joined=(cpg.Address(1, 77, 1),))
    await until(lambda: len(daemon.changes) == 2)
    assert daemon.link.peers.by_name("node1").active
    message = ClusterMessage(text=b"<hi/>", sender_nodeid=0, sender_name="node1")
    ring.deliver(b"cib\0", 1, 77, encode(message))
    ring.deliver(b"cib\0", 1, 77, b"garbage")
    ring.deliver(b"cib\0", 1, 77, encode(ClusterMessage(text=b"<open>", sender_nodeid=0, sender_name="node1")))
    ring.foreign.clear()
    ring.confchg(b"cib\0", left=(cpg.Address(1, 77, 3),))
    await until(lambda: len(daemon.changes) == 3)
    assert daemon.got == [("node1", '<hi src="node1"/>')]
    assert daemon.changes[1:] == [([1, 2], [1], []), ([2], [], [1])]
    assert daemon.link.fallen == {1}, "its node left the ring, not its process the group"
    ring.quorum(0, 12, (2,))
    await until(lambda: len(daemon.quorum) == 2)
    assert not daemon.link.quorate and daemon.link.ring_id == 12
    await daemon.link.close()


async def test_a_node_that_is_added_later_has_its_name(ring):
    """Whether it comes before or after the reload that tells of it."""
    daemon = Daemon(ring)
    await daemon.link.connect()
    for nodeid in (7, 8):
        for key, kind, value in (("nodeid", 6, nodeid), ("name", 11, f"new{nodeid}")):
            ring.put(f"nodelist.node.{nodeid - 5}.{key}", kind, value)
        if nodeid == 8:
            ring.confchg(b"cib\0", joined=(cpg.Address(8, 80, 1),))
            ring.foreign[b"cib\0"] = [cpg.Address(8, 80)]
            ring.confchg(b"cib\0", joined=(cpg.Address(8, 80, 1),))
        ring.changed(f"nodelist.node.{nodeid - 5}.nodeid")
        ring.changed(f"nodelist.node.{nodeid - 5}.name")
        await until(lambda nodeid=nodeid: daemon.link.names.get(nodeid) == f"new{nodeid}")
    assert daemon.link.peers.name_of(7) == "new7" and daemon.link.peers.by_name("new8").online
    assert daemon.changes[-1] == ([2, 8], [], [])
    await daemon.link.close()


async def test_losing_the_membership_daemon_is_told_once(ring):
    daemon = Daemon(ring)
    await daemon.link.connect()
    await until(lambda: daemon.changes)
    await ring.close()
    await until(lambda: daemon.lost)
    await asyncio.sleep(0.02)
    assert daemon.lost == 1
    daemon.link.send(etree.Element("late"))
    await daemon.link.close()


async def test_a_loss_before_the_first_view_of_the_group_is_told(ring, monkeypatch):
    monkeypatch.setattr(ring, "confchg", lambda *_args, **_more: None)
    daemon = Daemon(ring)
    await daemon.link.connect()
    await ring.close()
    await until(lambda: daemon.lost)
    assert not daemon.changes and daemon.lost == 1
    await daemon.link.close()


async def test_eviction_is_a_loss(ring):
    daemon = Daemon(ring)
    await daemon.link.connect()
    await until(lambda: daemon.changes)
    for connection in ring.groups:
        connection.event(cpg.Confchg(b"cib\0", (cpg.Address(1, 77),), (cpg.Address(2, 1, 3),), ()).encode())
    await until(lambda: daemon.lost)
    await daemon.link.close()


async def test_connect_waits_for_membership_and_for_try_again():
    ring = FakeRing()
    ring.try_again = 2
    daemon = Daemon(ring)
    task = asyncio.create_task(daemon.link.connect())
    await asyncio.sleep(0.05)
    assert not task.done()
    await ring.start()
    async with asyncio.timeout(DEADLINE):
        await task
    assert daemon.link.connected and ring.try_again == 0
    await daemon.link.close()
    await ring.close()


async def test_nodes_of_the_same_name_are_refused(ring):
    ring.put("nodelist.node.1.name", 11, "NODE1")
    with pytest.raises(HashellError, match="nodes 1 and 2 have the same name"):
        await Daemon(ring).link.connect()


async def test_names_fall_back_to_the_address_unless_it_is_numeric(ring):
    del ring.keys[b"nodelist.node.0.name"], ring.keys[b"nodelist.node.1.name"]
    ring.put("nodelist.node.0.ring0_addr", 11, "alpha")
    daemon = Daemon(ring)
    await daemon.link.connect()
    assert daemon.link.names == {1: "alpha", 2: "fallback"} and daemon.link.name == "fallback"
    await daemon.link.close()


async def test_a_node_with_an_address_alone_is_listed_without_a_name(ring):
    del ring.keys[b"nodelist.node.0.name"]
    ring.put("nodelist.node.0.ring0_addr", 11, "10.0.0.1")
    daemon = Daemon(ring)
    await daemon.link.connect()
    assert daemon.link.nodes == {1: "", 2: "node2"} and daemon.link.names == {2: "node2"}
    await daemon.link.close()


async def test_cmap_and_unknown_requests(ring):
    cmap_client = CmapClient(ring.settings)
    await cmap_client.connect()
    assert await cmap_client.get("totem.cluster_name") == "test"
    assert await cmap_client.get("nodelist.node.0.nodeid") == 1
    assert await cmap_client.get("no.such") is None
    await cmap_client.close()
    cpg_client = CpgClient(ring.settings, on_deliver=lambda *a: None, on_confchg=lambda e: None)
    await cpg_client.connect()
    assert await cpg_client.local_nodeid() == 2
    await cpg_client.close()


async def test_a_node_whose_name_none_can_have_gets_nothing(ring):
    daemon = Daemon(ring)
    await daemon.link.connect()
    daemon.link.send(etree.Element("lost"), to="\u00e9" * 128)
    daemon.link.send(etree.Element("end"))
    await until(lambda: daemon.got)
    assert daemon.got == [("node2", '<end src="node2"/>')]
    await daemon.link.close()


@pytest.mark.parametrize("paused", [False, True])
async def test_a_process_that_did_not_run_takes_nobody_for_one_that_goes_on(ring, paused):
    """It reads at once what took minutes, in which a machine may have been started anew."""
    daemon = Daemon(ring)
    await daemon.link.connect()
    me, other = cpg.Address(2, 1), cpg.Address(1, 77)
    daemon.link._confchg(cpg.Confchg(b"cib\0", (me, other), (), (other,)))
    daemon.link._confchg(cpg.Confchg(b"cib\0", (me,), (other,), ()))
    if paused:
        daemon.link._beaten -= 60
    daemon.link._confchg(cpg.Confchg(b"cib\0", (me, other), (), (other,)))
    assert daemon.link.peers.get(1).resumed is not paused
    await daemon.link.close()
