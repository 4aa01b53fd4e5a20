"""The knet transport in virtual time: link failures, fragments, duplicates, keys, path MTU and bad packets."""

from __future__ import annotations

import pytest

from hashell.stack.membership.transport.knet.compress import Compressor, decompress
from hashell.stack.membership.transport.knet.frames import Data, KnetError, Ping, decode
from hashell.stack.membership.transport.knet.receive_window import STALE_SECONDS, WINDOW, Window
from hashell.stack.membership.transport.knet.state_machine import RESYNC, TICK, crypto_of
from tests.simulation.knet import KEY, SEALED, Wire, config


@pytest.mark.parametrize("changes", [{}, SEALED, {**SEALED, "cipher": "none"}, {"compression": "zlib"}])
@pytest.mark.parametrize("size", [0, 1000, 1446, 60_000])
def test_messages_arrive_whole(changes: dict[str, object], size: int) -> None:
    wire = Wire(3, **changes)
    wire.run(3)
    data = wire.message(1, 0, size)
    assert wire.got[2] == wire.got[3] == [data]
    token = wire.message(2, 3, size)
    assert wire.got[3] == [data, token] and wire.got[1] == []
    assert not wire.errors


def test_links_come_up_after_three_pongs() -> None:
    wire = Wire()
    wire.run(TICK)
    assert not wire.cores[1].reachable(2)
    wire.run(3)
    assert wire.cores[1].reachable(2) and wire.cores[2].reachable(1)


def test_a_link_without_answers_goes_down_and_up_again() -> None:
    wire = Wire()
    wire.run(4)
    wire.drop = lambda *packet: True
    wire.run(2)
    assert not wire.cores[1].reachable(2)
    wire.drop = lambda *packet: False
    wire.run(3)
    assert wire.cores[1].reachable(2)
    data = wire.message(1, 0, 500)
    assert wire.got[2] == [data]


@pytest.mark.parametrize("cut", [{1, 2, 3}, {3}])
def test_only_a_node_without_a_majority_brings_links_up_after_one_ping(cut: set[int]) -> None:
    wire = Wire(3)
    wire.run(4)
    wire.drop = lambda link, source, target, packet: bool(cut & {source, target})
    wire.run(2)
    wire.drop = lambda *packet: False
    wire.now += 1
    wire.cores[3].tick(wire.now)
    wire.deliver()
    assert {node for node, core in wire.cores.items() if all(map(core.reachable, wire.cores))} == cut
    data = wire.message(3, 0, 100)
    assert wire.got[1] == wire.got[2] == [data]


def test_the_absence_of_a_node_is_no_loss_on_its_link() -> None:
    wire = Wire()
    wire.run(4)
    wire.drop = lambda *packet: True
    wire.run(20)
    (link,) = wire.cores[1].peers[2].links.values()
    assert link.loss(wire.now) > 0.5
    wire.drop = lambda *packet: False
    wire.run(6)
    assert link.loss(wire.now) == 0


def test_a_quick_reboot_is_no_loss_on_the_link() -> None:
    wire = Wire()
    wire.run(4)
    (link,) = wire.cores[1].peers[2].links.values()
    wire.drop = lambda *packet: True
    for _ in range(20):
        if link.connected:
            wire.run(0.5)
    assert not link.connected
    wire.drop = lambda *packet: False
    wire.run(6)
    assert link.connected
    assert link.loss(wire.now) == 0


@pytest.mark.parametrize("policy", ["passive", "active", "rr"])
def test_another_link_takes_over(policy: str) -> None:
    wire = Wire(2, 2, policy=policy)
    wire.run(4)
    wire.drop = lambda link, *packet: link == 0
    wire.run(3)
    sent = [wire.message(1, 0, 3000) for _ in range(4)]
    assert wire.got[2] == sent


@pytest.mark.parametrize(("mtu", "size"), [(1500, 1446), (576, 522), (9000, 8946), (1401, 1347)])
def test_path_mtu_is_found(mtu: int, size: int) -> None:
    wire = Wire(mtu=mtu)
    wire.run(3)
    assert wire.cores[1].data_mtu == size


def test_encrypted_data_mtu_matches_knet() -> None:
    wire = Wire(**SEALED)
    wire.run(3)
    assert wire.cores[1].data_mtu == 1397


def test_path_mtu_is_found_when_large_packets_are_silently_dropped() -> None:
    wire = Wire()
    wire.drop = lambda link, source, target, packet: len(packet) + 28 > 1000
    wire.run(30)
    assert wire.cores[1].data_mtu == 1000 - 28 - 26
    data = wire.message(1, 0, 5000)
    assert wire.got[2] == [data]


def test_messages_arrive_again_after_the_interface_mtu_shrinks() -> None:
    wire = Wire()
    wire.run(3)
    wire.mtu = 900
    wire.message(1, 0, 1200)
    wire.run(3)
    data = wire.message(1, 0, 1200)
    assert wire.got[2][-1] == data


def test_duplicates_are_delivered_once() -> None:
    wire = Wire()
    wire.run(3)
    keep: list[tuple[int, int, int, bytes]] = []
    wire.drop = lambda *packet: keep.append(packet) or False  # type: ignore[func-returns-value]
    data = wire.message(1, 0, 5000)
    wire.waiting = keep[:]
    wire.deliver()
    assert wire.got[2] == [data]


def test_a_key_is_changed_without_loss() -> None:
    wire = Wire(3, **SEALED)
    wire.run(3)
    new = {**SEALED, "key": bytes(reversed(KEY)), "cipher": "aes128"}
    for n, core in wire.cores.items():
        core.configure(config(n, 3, **new))
        core.keys.prepare(crypto_of(core.config))
        core.keys_changed()
    for core in wire.cores.values():
        core.keys.switch()
        wire.run(TICK)
    for core in wire.cores.values():
        core.keys.finish()
    assert wire.message(1, 0, 4000) == wire.got[2][-1] == wire.got[3][-1]
    assert not wire.errors


def test_node_with_a_wrong_key_is_unreachable_and_other_links_stay_up() -> None:
    wire = Wire(3, **SEALED)
    wire.cores[3] = wire._core(config(3, 3, **{**SEALED, "key": bytes(256)}))
    wire.run(4)
    assert set(wire.errors) == {"key"}
    assert not wire.cores[1].reachable(3) and wire.cores[1].reachable(2)


def test_messages_of_a_restarted_node_are_delivered() -> None:
    wire = Wire()
    wire.run(3)
    for _ in range(5):
        wire.message(1, 0, 10)
    wire.cores[1] = wire._core(config(1))
    wire.run(5)
    count = len(wire.got[2])
    wire.message(1, 0, 10)
    assert len(wire.got[2]) == count + 1


@pytest.mark.parametrize(
    ("packet", "source", "kind"),
    [
        (Ping(0x81, 7, 0, bytes(16), 0, 1).encode(), "10.0.0.2", "unknown-node"),
        (Ping(0x81, 1, 0, bytes(16), 0, 1).encode(), "10.0.0.2", "duplicate-id"),
        (Ping(0x81, 2, 0, bytes(16), 0, 1).encode(), "10.9.9.9", "source"),
        (Data(2, 1, b"x").encode(), "10.9.9.9", "source"),
        (Data(1, 1, b"x").encode(), "10.0.0.9", "duplicate-id"),
        (Data(2, 1, b"x", frag_num=0).encode(), "10.0.0.2", "knet-fragment"),
        (b"\x01\x81\x00", "10.0.0.2", "knet-short"),
        (b"\x02\x00" + bytes(20), "10.0.0.2", "knet-version"),
        (b"\x01\x99" + bytes(20), "10.0.0.2", "knet-type"),
    ],
)
def test_bad_packet_raises_an_error_with_its_kind(packet: bytes, source: str, kind: str) -> None:
    wire = Wire()
    wire.run(3)
    with pytest.raises(KnetError) as caught:
        wire.cores[1].received(0, packet, (source, 5405), wire.now)
    assert caught.value.kind == kind
    assert wire.cores[1].reachable(2)


def test_duplicate_window_handles_wraparound_and_jumps() -> None:
    window = Window()
    for seq in [*range(65000, 65536), *range(1, 200)]:
        assert window.is_new(seq, 0)
        window.mark(seq)
    assert not window.is_new(150, 0) and not window.is_new(65500, 0)
    assert window.is_new(30_000, 0)
    window.mark(30_000)
    assert not window.is_new(30_000, 0)


@pytest.mark.parametrize("missed", [65535 - WINDOW + 1, 65535 - 500, 65534, 2 * 65535 - 500])
def test_frozen_node_accepts_a_sender_whose_sequence_numbers_have_wrapped_around(missed):
    wire = Wire()
    wire.run(3)
    for _ in range(WINDOW):
        wire.message(1, 2, 20)
    wire.cores[1].seq = (wire.cores[1].seq + missed - 1) % 65535 + 1
    wire.now += 30
    wire.cores[2].pause(30)
    wire.got[2].clear()
    assert [wire.message(1, 2, 20 + size) for size in range(3)] == wire.got[2]


def test_packets_queued_during_a_freeze_block_the_sender_only_briefly():
    window = Window()
    for seq in range(1, WINDOW):
        assert window.is_new(seq, 30)
        window.mark(seq)
    assert not window.is_new(100, 30.1)
    assert window.is_new(101, 30 + STALE_SECONDS)
    window.mark(101)
    assert not window.is_new(101, 30 + STALE_SECONDS) and window.is_new(102, 30 + STALE_SECONDS)


def test_sequence_number_is_announced_to_a_node_that_gets_no_data():
    """Corosync's duplicate detection relies on these pings to follow a sender through a wraparound."""
    wire = Wire(3)
    wire.run(3)
    sent_to_third = []
    wire.drop = lambda link, source, target, packet: (source, target) == (1, 3) and sent_to_third.append(packet)
    for _ in range(RESYNC):
        wire.message(1, 2, 20)
    (ping,) = map(decode, sent_to_third)
    assert not ping.timed and ping.seq == RESYNC


@pytest.mark.parametrize("model", ["zlib", "bzip2", "lzma"])
def test_compression_round_trips_and_corrupt_data_is_refused(model: str) -> None:
    data = b"hashell " * 5000
    number, packed = Compressor(model).compress(data)
    assert number and len(packed) < len(data) and decompress(number, packed) == data
    assert Compressor(model).compress(b"short") == (0, b"short")
    for bad in (packed[:-5], b"", b"\0" * 30):
        with pytest.raises(ValueError, match=model):
            decompress(number, bad)


def test_incomplete_fragments_use_bounded_memory() -> None:
    window = Window()
    for seq in range(1000, 3000):
        assert window.is_new(seq % 500 + 1000, 0) is True
        for number in range(1, 20):
            window.add_fragment(seq % 500 + 1000, number, 255, bytes(60_000))
    assert sum(len(data) for pieces in window._pieces.values() for data in pieces.values()) <= 34 * 65536
