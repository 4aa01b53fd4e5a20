"""A fencer that is away for a moment gives the operations of the others up, and tells that when it is back."""

from __future__ import annotations

import pytest

from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.wire.stonithd.messages import ASKED_SINCE
from hashell.stack.wire.stonithd.operation import State
from tests.stack.stonithd.bus import GOOD, Bus, status


def under_way(owner: Process) -> tuple[Bus, str]:
    """n1 has n3 fenced by n2, which takes ten seconds."""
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
def test_it_goes_on_and_all_learn_how_it_ended(seconds: float) -> None:
    bus, client = under_way(Process("n1"))
    be_away(bus, "n4", seconds)
    assert status(bus.result(client)) == ("0", "0") and ends(bus) == [State.DONE] * 4


def test_a_target_that_has_given_up_is_told_that_it_was_fenced() -> None:
    bus, _ = under_way(Process("n1"))
    controller = bus.client("n3")
    be_away(bus, "n3", 1.0)
    told = [event for event in bus.events[controller] if event.get("subt") == "st_notify_fence"]
    assert status(told[-1]) == ("0", "0") and told[-1][0][0].get(ASKED_SINCE)


def test_an_owner_that_was_without_quorum_gives_up_too_and_says_so() -> None:
    bus, _ = under_way(Process("n1"))
    bus.cores["n1"].set_membership(bus.alive, quorate=False)
    be_away(bus, "n4", 1.0)
    assert ends(bus) == [State.FAILED] * 4


def test_nobody_waits_for_an_owner_of_an_older_release(monkeypatch: pytest.MonkeyPatch) -> None:
    """It gives up with the first who does, and says nothing."""
    bus, _ = under_way(Process())
    monkeypatch.setattr(bus.cores["n1"], "peer_message", lambda *_: [])
    be_away(bus, "n4", 1.0)
    assert ends(bus)[1:] == [State.FAILED] * 3


def test_a_request_that_has_waited_for_the_same_end_is_pending_nowhere_afterwards() -> None:
    bus, _ = under_way(Process("n1"))
    bus.fence(bus.client("n2"), "n3")
    be_away(bus, "n4", 1.0)
    assert set(ends(bus)) == {State.DONE}
