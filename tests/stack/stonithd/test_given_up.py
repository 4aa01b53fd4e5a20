"""A briefly absent fencer marks the other nodes' operations as failed, and reports that when it returns."""

from __future__ import annotations

import pytest

from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.wire.stonithd.messages import FOR_THIS_BOOT
from hashell.stack.wire.stonithd.operation import State
from tests.stack.stonithd.bus import GOOD, Bus, status


def under_way(owner: Process) -> tuple[Bus, str]:
    """Start a 10 s fencing of n3, requested on n1 and executed by n2."""
    bus = Bus("n1", "n2", "n3", "n4")
    bus.cores["n1"]._process = owner
    bus.apply("n1", [bus.cores["n1"]._greeting()])
    bus.device("n2", "F")
    bus.behaviour = lambda node, options: (10, GOOD)
    client = bus.client("n1")
    bus.fence(client, "n3")
    bus.run(1)
    return bus, client


def be_away(bus: Bus, node: str, seconds: float) -> None:
    bus.kill(node)
    others = list(bus.alive)
    bus.apply(node, bus.cores[node].members([node], [], others, bus.at()))
    bus.run(seconds)
    bus.alive.append(node)
    for name in bus.alive:
        bus.apply(name, bus.cores[name].members(bus.alive, others if name == node else [node], [], bus.at()))
    bus.run()


def ends(bus: Bus) -> list[State]:
    return [op.state for core in bus.cores.values() for op in core.history.ops.values()]


@pytest.mark.parametrize("seconds", [1.0, 20.0], ids=["until before its end", "until after it"])
def test_fencing_continues_and_all_nodes_learn_its_result(seconds: float) -> None:
    bus, client = under_way(Process("n1"))
    be_away(bus, "n4", seconds)
    assert status(bus.result(client)) == ("0", "0") and ends(bus) == [State.DONE] * 4


def test_target_that_gave_up_is_notified_of_its_fencing() -> None:
    bus, _ = under_way(Process("n1"))
    controller = bus.client("n3")
    be_away(bus, "n3", 1.0)
    told = [event for event in bus.events[controller] if event.get("subt") == "st_notify_fence"]
    assert status(told[-1]) == ("0", "0") and told[-1][0][0].get(FOR_THIS_BOOT)


def test_owner_that_lost_quorum_fails_the_operation_on_all_nodes() -> None:
    bus, _ = under_way(Process("n1"))
    bus.cores["n1"].set_membership(bus.alive, quorate=False)
    be_away(bus, "n4", 1.0)
    assert ends(bus) == [State.FAILED] * 4


def test_peers_do_not_wait_for_an_owner_that_runs_pacemaker(monkeypatch: pytest.MonkeyPatch) -> None:
    """Such an owner gives up as soon as any peer does, without announcing it."""
    bus, _ = under_way(Process())
    monkeypatch.setattr(bus.cores["n1"], "peer_message", lambda *_: [])
    be_away(bus, "n4", 1.0)
    assert ends(bus)[1:] == [State.FAILED] * 3


def test_merged_request_is_completed_on_all_nodes() -> None:
    bus, _ = under_way(Process("n1"))
    bus.fence(bus.client("n2"), "n3")
    be_away(bus, "n4", 1.0)
    assert set(ends(bus)) == {State.DONE}
