"""Fencings that look redundant but are needed, because the node may still be running."""

from __future__ import annotations

from tests.stack.stonithd.bus import status, topology
from tests.stack.stonithd.node_loss import ALL, LEFT, cluster, lose


def test_node_that_was_unfenced_since_is_fenced_again() -> None:
    """Its disk access was revoked and restored, and it kept running throughout."""
    bus = cluster()
    user, controller = bus.client("n1", "hashell"), bus.client("n1", "crmd")
    bus.fence(user, "n3", "off")
    bus.run(5)
    bus.fence(user, "n3", "on")
    bus.run(5)
    lose(bus)
    bus.fence(controller, "n3", "off")
    bus.run()
    assert [action for _, action in bus.fencing_runs()] == ["off", "on", "off"]


def test_node_that_stays_a_member_after_its_fencing_is_fenced_again() -> None:
    """The device reported success, but the node never left the membership."""
    bus = cluster()
    user, controller = bus.client("n1", "hashell"), bus.client("n1", "crmd")
    bus.fence(user, "n3", "reboot")
    bus.run(20)
    bus.now += 20
    bus.fence(controller, "n3", "reboot")
    bus.run()
    assert len(bus.cuts()) == 2


def test_reboot_is_completed_if_the_node_rejoins_after_the_first_off() -> None:
    """One of its two power supplies is off when it rejoins, and would otherwise stay off."""
    bus = cluster(seconds=5)
    topology(bus, ["A", "B"])
    bus.device("n1", "A", tag="A")
    bus.device("n2", "B", tag="B")
    lose(bus)
    bus.fence(bus.client("n1", "crmd"), "n3", "reboot")
    bus.run(2)
    for name in LEFT:
        bus.cores[name].set_membership(ALL)
    bus.run()
    assert [o["tag"] + o["action"] for _, o in bus.runs] == ["Aoff", "Boff", "Aon", "Bon"]


def test_users_merged_reboot_runs_although_an_off_satisfies_the_controller() -> None:
    """Another client has the node switched off meanwhile, which is enough for the controller."""
    bus = cluster(seconds=5)
    other, controller, user = bus.client("n1", "tool"), bus.client("n1", "crmd"), bus.client("n1", "hashell")
    lose(bus)
    bus.fence(other, "n3", "off")
    bus.run(1)
    bus.fence(controller, "n3", "reboot")
    bus.run(1)
    bus.fence(user, "n3", "reboot")
    bus.run()
    assert status(bus.result(controller)) == status(bus.result(user)) == ("0", "0")
    assert bus.fencing_runs() == [("n2", "off"), ("n2", "off"), ("n2", "on")]


def test_users_merged_reboot_runs_although_the_node_rejoins() -> None:
    bus = cluster()
    bus.device("n2", "F", pcmk_delay_base="20")
    controller, user = bus.client("n1", "crmd"), bus.client("n1", "hashell")
    lose(bus)
    bus.fence(controller, "n3", "reboot")
    bus.run(5)
    bus.fence(user, "n3", "reboot")
    bus.run(5)
    for name in LEFT:
        bus.cores[name].set_membership(ALL)
    bus.run()
    assert status(bus.result(controller)) != ("0", "0")
    assert status(bus.result(user)) == ("0", "0") and len(bus.cuts()) == 1


def test_clock_set_back_does_not_make_an_old_fencing_recent() -> None:
    """A remote node was fenced, ran services and is lost again, none of which shows in the ring's membership."""
    bus = cluster(member=False)
    bus.device("n2", "F", pcmk_host_list="far")
    user, controller = bus.client("n1", "hashell"), bus.client("n1", "crmd")
    bus.fence(user, "far", "reboot")
    bus.run()
    bus.now += 3600
    bus.epoch -= 3600
    bus.fence(controller, "far", "reboot")
    bus.run()
    assert len(bus.cuts()) == 2
