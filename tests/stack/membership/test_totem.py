"""The totem core, input by input."""

from __future__ import annotations

from hashell.stack.effects import Effect, SetTimer
from hashell.stack.membership.effects import FlushSockets, SendPacket, StoreRingId
from hashell.stack.membership.state_machine import RingNode
from hashell.stack.membership.totem.packer import GROUP_SYNC, Frame, encode_frame
from hashell.stack.membership.totem.packets import HoldCancel, Join, Mcast, MergeDetect, OrfToken, RingId, decode
from hashell.stack.membership.totem.ring_state import State
from hashell.stack.membership.totem.state_machine import Totem
from tests.simulation.network import RingNetwork, converged
from tests.support.ring_config import build_ring_config


def sent(effects: list[Effect], kind: type) -> list:
    return [p for e in effects if isinstance(e, SendPacket) for p in [decode(e.data)] if isinstance(p, kind)]


def singleton() -> tuple[RingNetwork, RingNode]:
    net = RingNetwork(1, (1, 2, 3))
    net.start(1)
    assert net.run_until(lambda: converged(net), 1)
    return net, net.node(1)


def three(seed: int = 1) -> RingNetwork:
    return of_three((1, 2, 3), seed)


def of_three(nodes: tuple[int, ...], seed: int = 1) -> RingNetwork:
    """Return a network in which the given nodes, out of three configured, have formed a ring."""
    net = RingNetwork(seed, (1, 2, 3))
    for n in nodes:
        net.start(n)
    assert net.run_until(lambda: converged(net), 5)
    return net


def test_a_lone_node_forms_a_ring_at_once_with_corosyncs_numbers() -> None:
    net, node = singleton()
    assert net.now < 0.02
    assert node.totem.ring_id == RingId(1, 5)
    assert net.hosts[1].ring_seq == 5
    assert node.members == (1,) and not node.quorate


def test_ring_number_continues_after_a_restart() -> None:
    net, _ = singleton()
    net.crash(1)
    net.start(1)
    assert net.run_until(lambda: converged(net), 1)
    assert net.node(1).totem.ring_id == RingId(1, 10)


def test_first_join_message_matches_corosync() -> None:
    node = RingNode(build_ring_config(1, (1, 2)))
    joins = sent(node.start(0.0), Join)
    assert joins == [Join(1, 1, [1], [], 1)]


def test_commit_stores_the_ring_number_before_the_ring_is_used() -> None:
    node = RingNode(build_ring_config(1, (1,)))
    first = node.start(0.0)
    own = next(e.data for e in first if isinstance(e, SendPacket))
    effects = node.packet(own, "self", 0.001)
    assert StoreRingId(5) in effects
    assert node.totem.state is State.COMMIT


def test_leave_has_the_recorded_form() -> None:
    net = three()
    leave = sent(net.node(3).leave(net.now), Join)[0]
    assert (leave.nodeid, leave.system_from, leave.failed) == (0, 3, [3])
    assert sorted(leave.proc) == [1, 2]


def test_token_is_retransmitted_at_a_shorter_interval_after_the_first_retry() -> None:
    net = three()
    net.run(0.05)
    node = net.node(2)
    kept = node.totem.kept_token
    effects = node.timer("retransmit", net.now)
    assert SendPacket(node.totem.token_target, kept) in effects
    assert SetTimer("retransmit", node.totem.config.token_retransmit / 2) in effects, "and then twice as often"


def test_an_old_token_changes_nothing() -> None:
    net = three()
    net.run(3.0)
    totem = net.node(2).totem
    before = (totem.aru, totem.last_aru, totem.last_released, totem.last_token_seq)
    token = OrfToken(1, totem.ring_id, totem.last_seq, totem.last_token_seq, totem.aru)
    effects = net.node(2).packet(token.encode(), "x", net.now)
    assert (totem.aru, totem.last_aru, totem.last_released, totem.last_token_seq) == before
    assert not sent(effects, OrfToken)


def test_only_the_representative_holds_the_token() -> None:
    net = three()
    net.run(3.0)
    assert all(net.node(n).totem.token_held for n in (1, 2, 3))
    totem = net.node(1).totem
    token = OrfToken(3, totem.ring_id, totem.last_seq, totem.last_token_seq + 3, totem.aru)
    effects = net.node(1).packet(token.encode(), "x", net.now)
    assert not sent(effects, OrfToken)
    assert any(isinstance(e, SetTimer) and e.name == "hold" for e in effects)


def test_sending_on_an_idle_ring_cancels_the_hold() -> None:
    net = three()
    net.do(2, lambda n: n.cpg_join(1, b"g", 5, net.now))
    net.run(3.0)
    effects = net.node(2).cpg_mcast(1, b"hello", net.now)
    assert sent(effects, HoldCancel) == [HoldCancel(2, net.node(2).totem.ring_id)]
    assert not sent(net.node(2).cpg_mcast(1, b"again", net.now), HoldCancel)


def test_foreign_message_and_merge_detect_start_gathering() -> None:
    for packet in (Mcast(3, 1, RingId(3, 77), b"", 3), MergeDetect(3, 3, RingId(3, 77))):
        net = of_three((1, 2))
        joins = sent(net.node(1).packet(packet.encode(), "x", net.now), Join)
        assert joins and 3 in joins[0].proc
        assert net.node(1).totem.state is State.GATHER


def test_packets_from_nodes_outside_the_nodelist_are_ignored() -> None:
    net = three()
    for packet in (Mcast(9, 1, RingId(9, 77), b"", 9), MergeDetect(9, 9, RingId(9, 77)), Join(9, 9, [9], [], 77)):
        assert net.node(1).packet(packet.encode(), "x", net.now) == []
    assert net.node(1).totem.ignored["unknown-node"] == 3


def test_own_merge_detect_is_ignored() -> None:
    net = three()
    assert net.node(1).packet(MergeDetect(1, 1, net.node(1).totem.ring_id).encode(), "x", net.now) == []


def test_join_without_new_information_is_not_answered() -> None:
    net, node = singleton()
    totem = node.totem
    node.packet(Join(2, 2, [2], [], 5).encode(), "x", net.now)
    assert totem.state is State.GATHER
    totem.failed_list = [3]
    totem.proc_list = [1, 2, 3]
    first = node.packet(Join(2, 2, [1, 2, 3], [4], 5).encode(), "x", net.now)
    again = node.packet(Join(2, 2, [1, 2, 3], [4], 5).encode(), "x", net.now)
    assert not sent(first, Join) and not sent(again, Join)


def test_late_consensus_timer_gives_the_other_nodes_a_grace_period() -> None:
    net, node = singleton()
    node.packet(Join(2, 2, [2], [], 5).encode(), "x", net.now)
    token = node.totem.config.token
    node.timer("consensus", net.now + token)
    assert node.totem.failed_list == []
    node.timer("patience", net.now + token + node.totem.config.grace_period)
    assert node.totem.failed_list == [2]


def test_punctual_consensus_timer_marks_the_node_as_failed_at_once() -> None:
    net, node = singleton()
    node.packet(Join(2, 2, [2], [], 5).encode(), "x", net.now)
    node.timer("consensus", net.now)
    assert node.totem.failed_list == [2]


def test_node_that_refuses_packets_is_dropped_before_the_token_timeout() -> None:
    net = three()
    net.crash(1)
    lost = net.now
    for survivor in (2, 3):
        net.do(survivor, lambda node: node.refused(1))
    assert net.run_until(lambda: all(net.node(n).totem.memb_list == [2, 3] for n in (2, 3)), 1)
    assert net.now - lost < 0.1 < net.node(2).totem.config.token


def test_refused_packet_to_a_node_that_never_joined_is_ignored() -> None:
    net = of_three((1, 2))
    assert net.node(1).refused(3) == []


def test_a_pause_of_the_process_flushes_old_joins() -> None:
    net, node = singleton()
    late = net.now + 10
    effects = node.packet(Join(2, 2, [2], [], 5).encode(), "x", late)
    assert FlushSockets() in effects
    assert node.totem.state is State.OPERATIONAL


def test_commit_token_without_this_node_is_dropped() -> None:
    net = three()
    net.crash(1)
    net.run_until(lambda: net.node(2).totem.state is State.COMMIT, 3)
    totem: Totem = net.node(2).totem
    token = totem.commit_create()
    token.addr = [5, 6]
    token.entries = token.entries[:2]
    assert net.node(2).packet(token.encode(), "x", net.now) == []


def test_flow_control_bounds_one_visit() -> None:
    net = three()
    net.do(1, lambda n: n.cpg_join(1, b"g", 5, net.now))
    net.run(0.5)
    node = net.node(1)
    for _ in range(200):
        node.cpg_mcast(1, bytes(1000), net.now)
    totem = node.totem
    token = OrfToken(3, totem.ring_id, totem.last_seq, totem.last_token_seq + 3, totem.aru)
    assert len(sent(node.packet(token.encode(), "x", net.now), Mcast)) == 17
    assert len(totem.new_queue) == 183


def test_missing_frames_are_asked_for_after_miss_count_visits() -> None:
    net = three()
    totem = net.node(2).totem
    seq = totem.aru + 2
    lists = []
    for _ in range(7):
        token = OrfToken(1, totem.ring_id, seq, totem.last_token_seq + 3, totem.aru)
        lists.append(sent(net.node(2).packet(token.encode(), "x", net.now), OrfToken)[0].rtr)
    assert [len(x) for x in lists] == [0, 0, 0, 0, 2, 2, 2]


def test_has_room_becomes_false_before_the_queue_is_full() -> None:
    net = three()
    net.do(1, lambda n: n.cpg_join(1, b"g", 5, net.now))
    net.run(0.5)
    node = net.node(1)
    count = 0
    while node.has_room():
        node.cpg_mcast(1, bytes(100_000), net.now)
        count += 1
    assert 25 < count < 45


def test_a_synchronisation_that_hangs_ends_in_a_new_ring() -> None:
    """The test drops one sync message permanently, which a correct ring never does."""
    net = three()
    packer = net.node(2).packer
    put, lost = packer.put, []

    def forgetful(group: bytes, message: bytes) -> None:
        if group == GROUP_SYNC and not lost:
            lost.append(message)
        else:
            put(group, message)

    packer.put = forgetful  # type: ignore[method-assign]
    net.do(1, lambda node: node.call(node.totem.force_gather))
    assert net.run_until(lambda: bool(lost), 5)
    config = net.node(1).config.totem
    assert net.run_until(lambda: converged(net), config.token + 2 * config.consensus)


def test_messages_of_nodes_outside_the_ring_take_no_memory() -> None:
    net = three()
    node = net.node(1)
    unfinished = encode_frame(Frame(1, 0, [bytes(1000)]))
    for stranger in range(50, 90):
        message = Mcast(stranger, node.totem.aru + 1, node.totem.ring_id, unfinished, stranger)
        assert node.packet(message.encode(), "x", net.now) == []
    assert set(node.packer._assembly[False]) | set(node.packer._assembly[True]) <= {1, 2, 3}


def test_node_with_an_outdated_nodelist_does_not_block_the_ring() -> None:
    everybody = (1, 2, 3, 4)
    net = RingNetwork(1, everybody, lambda n: build_ring_config(n, (1, 2, 3) if n == 2 else everybody, token_ms=1000))
    net.deaf[(4, 2)] = net.deaf[(2, 4)] = None
    for n in (1, 3, 4):
        net.start(n)
    net.run(5)
    net.start(2)
    net.run(5)
    before = len(net.log)
    net.run(10)
    assert not net.log[before:] and net.node(1).totem.memb_list == [*everybody]
