"""No node is fenced twice for one loss, nor one that is back before its turn comes."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.model.text.xml_format import parse
from hashell.stack.state_machine_outputs import SendPeer
from hashell.stack.stonithd.history_sync import broadcast_message
from hashell.stack.stonithd.redundant_requests import TARGET_REJOINED
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.wire.stonithd.operation import FenceOp, State
from tests.stack.stonithd.bus import BAD, GOOD, Bus, status

ALL = ["n1", "n2", "n3"]
LEFT = ["n1", "n2"]


def cluster(*, seconds: float = 1.0, member: bool = True) -> Bus:
    """Three nodes; n2 has the device."""
    bus = Bus(*ALL)
    for core in bus.cores.values():
        core.set_membership(ALL)
        core.nodeids.update({name: name[1:] if member else name for name in ALL})
    bus.device("n2", "F")
    bus.behaviour = lambda node, options: (seconds, GOOD)
    return bus


def lose(bus: Bus, node: str = "n3") -> None:
    bus.kill(node)
    for name in bus.alive:
        bus.cores[name].set_membership(bus.alive)


def come_back(bus: Bus, node: str = "n3") -> None:
    bus.cores[node] = Fencer(node)
    bus.alive.append(node)
    for name in bus.alive:
        bus.cores[name].set_membership(bus.alive)
        joined = list(bus.alive) if name == node else [node]
        bus.apply(name, bus.cores[name].members(list(bus.alive), joined, [], bus.at()))
    bus.run(0.1)


@pytest.mark.parametrize("name", ["crmd", "pacemaker-controld"])
@pytest.mark.parametrize("at", LEFT)
def test_a_controller_that_has_not_heard_of_a_fencing_yet_has_none_repeated(at: str, name: str) -> None:
    """A user had the node fenced. The DC decides while that goes on, and asks a moment after its end."""
    bus = cluster()
    user, controller = bus.client("n1", "hashell"), bus.client(at, name)
    bus.fence(user, "n3", "reboot")
    bus.run(0.9)
    lose(bus)
    bus.run(0.2)
    bus.fence(controller, "n3", "reboot")
    bus.run()
    assert status(bus.result(controller)) == ("0", "0")
    assert bus.fencing_runs() == [("n2", "reboot")]
    for core in (bus.cores[left] for left in LEFT):
        assert [op.client_name for op in core.history.ops.values()] == ["hashell.42"], "one fencing, one entry"


def test_whoever_has_his_request_joined_to_another_leaves_no_entry_either() -> None:
    bus = cluster(seconds=5)
    user, controller = bus.client("n1", "hashell"), bus.client("n1", "crmd")
    bus.fence(user, "n3", "reboot")
    bus.run(1)
    lose(bus)
    bus.fence(controller, "n3", "reboot")
    bus.run()
    assert status(bus.result(user)) == status(bus.result(controller)) == ("0", "0")
    assert len(bus.fencing_runs()) == 1
    assert {len(bus.cores[name].history.ops) for name in LEFT} == {1}


@pytest.mark.parametrize("after", range(12))
def test_a_node_that_is_back_before_the_ring_has_missed_it_is_fenced_for_its_next_loss(after: int) -> None:
    """`after`: milliseconds that its new fencer needs longer than the device."""
    bus = cluster()
    bus.fence(bus.client("n1", "crmd"), "n3", "reboot")
    bus.later(0.5, lambda: bus.kill("n3"))
    bus.later(1 + after / 1000 + 0.0005, lambda: come_back(bus))
    bus.run(5)
    lose(bus)
    bus.fence(bus.client("n1", "pacemaker-controld"), "n3", "reboot")
    bus.run()
    assert len(bus.fencing_runs()) == 2


def test_another_action_than_the_cluster_wants_ends_the_node_as_well() -> None:
    """A user has switched it off. To have it rebooted would switch it on."""
    bus = cluster()
    user, controller = bus.client("n1", "hashell"), bus.client("n1", "crmd")
    bus.fence(user, "n3", "off")
    bus.run(0.5)
    lose(bus)
    bus.fence(controller, "n3", "reboot")
    bus.run()
    assert bus.fencing_runs() == [("n2", "off")] and status(bus.result(controller)) == ("0", "0")


def test_requests_that_cross_each_other_are_one_fencing() -> None:
    """Neither fencer knows of the other's operation when it is asked."""
    bus = cluster()
    clients = bus.client("n1", "hashell"), bus.client("n2", "tool")
    for client in clients:
        bus.fence(client, "n3", "reboot")
    bus.run()
    assert [status(bus.result(client)) for client in clients] == [("0", "0")] * 2
    assert len(bus.fencing_runs()) == 1


@pytest.mark.parametrize("action", ["off", "on"])
def test_a_node_is_switched_on_again(action: str) -> None:
    """A reboot by several devices has two parts. The first may be needless, the second never is."""
    bus = cluster()
    bus.fence(bus.client("n1", "hashell"), "n3", "reboot")
    bus.run(0.5)
    lose(bus)
    bus.run()
    order = '<stonith_command t="stonith-ng" st_op="{}" st_remote_op="x" st_target="n3" st_device_action="{}" {}/>'
    query = order.format("st_query", "reboot", 'st_clientid="c" st_clientname="crmd.1"')
    for text in (query, order.format("st_fence", action, 'st_device_id="F"')):
        bus.apply("n2", bus.cores["n2"].peer_message("n1", parse(text), bus.at()))
    bus.run()
    assert bus.fencing_runs()[1:] == ([("n2", "on")] if action == "on" else [])


def test_the_next_dc_does_not_repeat_what_the_last_one_had_done() -> None:
    """The fencing has succeeded, and whoever asked for it is gone before he heard of that."""
    bus = Bus(*ALL, "n4")
    for core in bus.cores.values():
        core.set_membership([*ALL, "n4"])
        core.nodeids.update({name: name[1:] for name in bus.cores})
    bus.device("n2", "F")
    bus.behaviour = lambda node, options: (5, GOOD)
    lose(bus, "n3")
    bus.fence(bus.client("n4", "crmd"), "n3", "reboot")
    bus.run(2)
    lose(bus, "n4")
    bus.run(10)
    successor = bus.client("n1", "crmd")
    bus.fence(successor, "n3", "reboot")
    bus.run()
    assert bus.fencing_runs() == [("n2", "reboot")] and status(bus.result(successor)) == ("0", "0")


@pytest.mark.parametrize("why", ["lost again", "no quorum meanwhile", "a user means it", "long ago", "nobody counted"])
def test_what_may_be_needed_is_done(why: str) -> None:
    bus = cluster()
    user, second = bus.client("n1", "hashell"), bus.client("n1", "other" if why == "a user means it" else "crmd")
    bus.fence(user, "n3", "reboot")
    bus.run(0.5)
    lose(bus)
    bus.run(2)
    if why == "lost again":
        come_back(bus)
        lose(bus)
    elif why == "no quorum meanwhile":
        for name in LEFT:
            bus.cores[name].set_membership(LEFT, quorate=False)
            bus.cores[name].set_membership(LEFT)
    elif why == "long ago":
        bus.now += 600
    elif why == "nobody counted":
        for name in LEFT:
            bus.restart(name)
        bus.run(1)
        bus.device("n2", "F")
        second = bus.client("n1", "crmd")
    bus.fence(second, "n3", "reboot")
    bus.run()
    assert len(bus.fencing_runs()) == 2 and status(bus.result(second)) == ("0", "0")


@pytest.mark.parametrize("late", ["quorum", "news of the ring"])
def test_who_has_not_heard_all_counts_on_no_fencing(late: str) -> None:
    """The node was fenced, served among others, and is lost again. The ring's news may come last."""
    bus = cluster(seconds=5)
    user, controller = bus.client("n1", "hashell"), bus.client("n1", "crmd")
    bus.fence(user, "n3", "reboot")
    bus.run(1)
    for name in LEFT:
        if late == "quorum":
            bus.cores[name].set_membership(LEFT, quorate=False)
        else:
            bus.apply(name, bus.cores[name].members(ALL, ["n3"], [], bus.at()))
            bus.apply(name, bus.cores[name].members(LEFT, [], ["n3"], bus.at()))
    bus.run(5)
    for name in LEFT:
        bus.cores[name].set_membership(LEFT)
    bus.fence(controller, "n3", "reboot")
    bus.run()
    assert len(bus.fencing_runs()) == 2


@pytest.mark.parametrize(("pause", "runs"), [(0.1, 1), (5, 2)])
def test_a_remote_node_may_be_back_without_the_ring_hearing_of_it(pause: float, runs: int) -> None:
    bus = cluster(member=False)
    bus.device("n2", "F", pcmk_host_list="far")
    user, controller = bus.client("n1", "hashell"), bus.client("n1", "crmd")
    bus.fence(user, "far", "reboot")
    bus.run(1.1)
    bus.now += pause
    bus.fence(controller, "far", "reboot")
    bus.run()
    assert len(bus.fencing_runs()) == runs and status(bus.result(controller)) == ("0", "0")


def test_a_node_that_is_back_before_its_turn_comes_is_left_alone() -> None:
    """The first device has failed, and the next one would hit a node that serves again."""
    bus = cluster()
    bus.device("n1", "F")
    bus.behaviour = lambda node, options: (5, BAD)
    controller = bus.client("n1", "crmd")
    lose(bus)
    bus.fence(controller, "n3", "reboot")
    bus.run(2)
    come_back(bus)
    before = len(bus.fencing_runs())
    bus.run()
    answer = bus.result(controller)
    assert "it is back" in (answer.get("exit-reason") or "") and status(answer) != ("0", "0")
    assert len(bus.fencing_runs()) == before


def test_a_split_that_heals_before_the_delay_is_over_kills_nobody() -> None:
    """The node has lived on, and is heard again."""
    bus = cluster()
    bus.device("n2", "F", pcmk_delay_base="20")
    controller = bus.client("n1", "crmd")
    for name in LEFT:
        bus.cores[name].set_membership(LEFT)
    bus.fence(controller, "n3", "reboot")
    bus.run(5)
    for name in LEFT:
        bus.cores[name].set_membership(ALL)
        bus.apply(name, bus.cores[name].members(ALL, ["n3"], [], bus.at(), ["n3"]))
    bus.run()
    assert not bus.fencing_runs() and status(bus.result(controller)) != ("0", "0")


@pytest.mark.parametrize("user", [False, True])
def test_a_delay_gives_a_node_time_to_be_back(user: bool) -> None:
    """As with `pcmk_delay_base`. A user who wants it rebooted gets that."""
    bus = cluster()
    bus.device("n2", "F", pcmk_delay_base="20")
    client = bus.client("n1", "hashell" if user else "crmd")
    lose(bus)
    bus.fence(client, "n3", "reboot")
    bus.run(10)
    come_back(bus)
    bus.run()
    assert len(bus.fencing_runs()) == int(user)


def test_a_node_that_misbehaves_where_it_is_is_fenced() -> None:
    """A service that cannot be stopped: nobody has left."""
    bus = cluster()
    controller = bus.client("n1", "crmd")
    bus.fence(controller, "n3", "reboot")
    bus.run()
    assert bus.fencing_runs() == [("n2", "reboot")]


def test_an_operation_that_nobody_counted_is_carried_out() -> None:
    op = FenceOp("x", "n3", "off", "n1", client_name="crmd.1")
    assert cluster().cores["n1"]._needless.outcome(op) is None


@pytest.mark.parametrize("ended", [False, True])
def test_a_needless_fencing_does_not_come_back_with_a_history_that_was_on_its_way(ended: bool) -> None:
    """The node's return ends the fencing, and has histories told: both at once."""
    bus = cluster()
    op = FenceOp("x", "n3", "reboot", "n1", client_name="crmd.1")
    over = replace(op, state=State.FAILED, outcome=TARGET_REJOINED)
    for name in LEFT:
        bus.cores[name].history.drop(over)
    if not ended:
        bus.cores["n3"].history.add(op)
    bus.apply("n3" if not ended else "n1", [SendPeer(broadcast_message([over if ended else op]))])
    bus.run()
    assert [list(bus.cores[name].history.ops) for name in ALL] == [[], [], []]
