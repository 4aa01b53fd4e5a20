"""No node is fenced twice for one loss, or after it has rejoined before the device acts."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.model.quorum.survivor_record import START_ALONE_CLIENT
from hashell.model.text.xml_format import parse
from hashell.stack.effects import SendPeer
from hashell.stack.stonithd.history_sync import broadcast_message
from hashell.stack.stonithd.redundant_requests import TARGET_REJOINED
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.wire.stonithd.operation import FenceOp, State
from tests.stack.stonithd.bus import BAD, GOOD, Bus, status
from tests.stack.stonithd.node_loss import ALL, LEFT, cluster, lose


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
def test_controller_request_just_after_a_completed_fencing_does_not_repeat_it(at: str, name: str) -> None:
    """A user fences the node. The DC schedules its own fencing meanwhile, and requests it just after the end."""
    bus = cluster()
    user, controller = bus.client("n1", "hashell"), bus.client(at, name)
    bus.fence(user, "n3", "reboot")
    bus.run(0.9)
    lose(bus)
    bus.run(0.2)
    bus.fence(controller, "n3", "reboot")
    bus.run()
    assert status(bus.result(controller)) == ("0", "0")
    assert bus.fencing_runs() == [("n2", "off"), ("n2", "on")]
    for core in (bus.cores[left] for left in LEFT):
        assert [op.client_name for op in core.history.ops.values()] == ["hashell.42"], "one fencing, one entry"


def test_merged_controller_request_leaves_no_history_entry() -> None:
    bus = cluster(seconds=5)
    user, controller = bus.client("n1", "hashell"), bus.client("n1", "crmd")
    bus.fence(user, "n3", "reboot")
    bus.run(1)
    lose(bus)
    bus.fence(controller, "n3", "reboot")
    bus.run()
    assert status(bus.result(user)) == status(bus.result(controller)) == ("0", "0")
    assert len(bus.cuts()) == 1
    assert {len(bus.cores[name].history.ops) for name in LEFT} == {1}


@pytest.mark.parametrize("after", range(12))
def test_node_that_reboots_before_the_ring_misses_it_is_fenced_for_its_next_loss(after: int) -> None:
    """`after` is the number of milliseconds by which the node's new fencer returns later than the device finishes."""
    bus = cluster()
    bus.fence(bus.client("n1", "crmd"), "n3", "reboot")
    bus.later(0.5, lambda: bus.kill("n3"))
    bus.later(1 + after / 1000 + 0.0005, lambda: come_back(bus))
    bus.run(5)
    lose(bus)
    bus.fence(bus.client("n1", "pacemaker-controld"), "n3", "reboot")
    bus.run()
    assert len(bus.cuts()) == 2


def test_completed_off_satisfies_the_controllers_reboot_request() -> None:
    """A user has switched the node off, and a reboot would switch it on again."""
    bus = cluster()
    user, controller = bus.client("n1", "hashell"), bus.client("n1", "crmd")
    bus.fence(user, "n3", "off")
    bus.run(0.5)
    lose(bus)
    bus.fence(controller, "n3", "reboot")
    bus.run()
    assert bus.fencing_runs() == [("n2", "off")] and status(bus.result(controller)) == ("0", "0")


def test_simultaneous_requests_on_two_nodes_cause_one_fencing() -> None:
    """Neither fencer knows of the other's operation when it receives its request."""
    bus = cluster()
    clients = bus.client("n1", "hashell"), bus.client("n2", "tool")
    for client in clients:
        bus.fence(client, "n3", "reboot")
    bus.run()
    assert [status(bus.result(client)) for client in clients] == [("0", "0")] * 2
    assert len(bus.cuts()) == 1


@pytest.mark.parametrize("action", ["off", "on"])
def test_on_phase_of_a_redundant_reboot_is_never_skipped(action: str) -> None:
    """A reboot with several devices has two phases. The `off` phase may be redundant, but the `on` phase never is."""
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
    assert bus.fencing_runs()[2:] == ([("n2", "on")] if action == "on" else [])


def test_new_dc_does_not_repeat_a_fencing_requested_by_the_previous_dc() -> None:
    """The fencing succeeded, but its requester left before it received the result."""
    bus = Bus(*ALL, "n4")
    for core in bus.cores.values():
        core.set_membership([*ALL, "n4"])
        core.nodes.by_name.update({name: name[1:] for name in bus.cores})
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
    assert bus.fencing_runs() == [("n2", "off"), ("n2", "on")] and status(bus.result(successor)) == ("0", "0")


@pytest.mark.parametrize("why", ["lost again", "no quorum meanwhile", "a user means it", "long ago", "nobody counted"])
def test_fencing_is_repeated_when_it_may_be_needed(why: str) -> None:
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
    assert len(bus.cuts()) == 2 and status(bus.result(second)) == ("0", "0")


@pytest.mark.parametrize("late", ["quorum", "news of the ring"])
def test_fencer_that_missed_membership_changes_does_not_rely_on_an_earlier_fencing(late: str) -> None:
    """The node was fenced, ran services in another partition and is lost again. The membership may arrive last."""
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
    assert len(bus.cuts()) == 2


@pytest.mark.parametrize(("pause", "runs"), [(0.1, 1), (5, 2)])
def test_remote_node_is_fenced_again_unless_the_last_fencing_just_ended(pause: float, runs: int) -> None:
    bus = cluster(member=False)
    bus.device("n2", "F", pcmk_host_list="far")
    user, controller = bus.client("n1", "hashell"), bus.client("n1", "crmd")
    bus.fence(user, "far", "reboot")
    bus.run(1.1)
    bus.now += pause
    bus.fence(controller, "far", "reboot")
    bus.run()
    assert len(bus.cuts()) == runs and status(bus.result(controller)) == ("0", "0")


def test_node_that_rejoins_before_the_next_device_acts_is_not_fenced() -> None:
    """The first device has failed, and the next one would fence a node that is running services again."""
    bus = cluster()
    bus.device("n1", "F")
    bus.behaviour = lambda node, options: (5, BAD)
    controller = bus.client("n1", "crmd")
    lose(bus)
    bus.fence(controller, "n3", "reboot")
    bus.run(2)
    come_back(bus)
    before = len(bus.cuts())
    bus.run()
    answer = bus.result(controller)
    assert "it is back" in (answer.get("exit-reason") or "") and status(answer) != ("0", "0")
    assert len(bus.cuts()) == before


def test_split_that_heals_during_the_delay_causes_no_fencing() -> None:
    """The node kept running and has rejoined."""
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


@pytest.mark.parametrize(("name", "runs"), [("crmd", 0), (START_ALONE_CLIENT, 0), ("hashell", 1)])
def test_node_that_rejoins_during_the_delay_is_fenced_only_on_a_users_request(name: str, runs: int) -> None:
    """The delay comes from `pcmk_delay_base`."""
    bus = cluster()
    bus.device("n2", "F", pcmk_delay_base="20")
    client = bus.client("n1", name)
    lose(bus)
    bus.fence(client, "n3", "reboot")
    bus.run(10)
    come_back(bus)
    bus.run()
    assert len(bus.cuts()) == runs


def test_start_alone_does_not_fence_a_peer_that_joined_just_before_the_request() -> None:
    bus = cluster()
    client = bus.client("n1", START_ALONE_CLIENT)
    bus.fence(client, "n3", "reboot")
    bus.run()
    assert not bus.fencing_runs() and status(bus.result(client)) != ("0", "0")


def test_member_that_never_left_is_fenced() -> None:
    """This happens after a failed stop, for example."""
    bus = cluster()
    controller = bus.client("n1", "crmd")
    bus.fence(controller, "n3", "reboot")
    bus.run()
    assert bus.fencing_runs() == [("n2", "off"), ("n2", "on")]


def test_untracked_operation_is_not_treated_as_redundant() -> None:
    op = FenceOp("x", "n3", "off", "n1", client_name="crmd.1")
    assert cluster().cores["n1"]._redundancy.outcome(op) is None


@pytest.mark.parametrize("ended", [False, True])
def test_dropped_redundant_operation_is_not_restored_by_a_history_sync(ended: bool) -> None:
    """The node's return both ends the operation and triggers a history sync."""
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


@pytest.mark.parametrize(
    ("requester", "unfencer", "runs"), [("crmd", "crmd", 0), ("hashell", "crmd", 1), ("crmd", "hashell", 1)]
)
def test_only_the_dcs_unfencing_cancels_its_delayed_fencing(requester: str, unfencer: str, runs: int) -> None:
    bus = cluster()
    bus.device("n2", "F", pcmk_delay_base="20")
    bus.fence(bus.client("n1", requester), "n3", "off")
    bus.run(5)
    bus.fence(bus.client("n2", unfencer), "n3", "on")
    bus.run()
    assert len(bus.cuts()) == runs
