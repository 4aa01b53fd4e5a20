"""Fencings that look needless and are not: better one too many than a node that goes on."""

from __future__ import annotations

from tests.stack.stonithd.bus import status
from tests.stack.stonithd.test_levels import topology
from tests.stack.stonithd.test_redundant_requests import ALL, LEFT, cluster, lose


def test_a_node_that_was_switched_on_since_is_fenced_again() -> None:
    """Its disks were taken from it and given back, and it has run all the time."""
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


def test_a_node_that_lives_on_after_its_fencing_is_fenced_again() -> None:
    """The device has said that it was done, and the node is heard all the time."""
    bus = cluster()
    user, controller = bus.client("n1", "hashell"), bus.client("n1", "crmd")
    bus.fence(user, "n3", "reboot")
    bus.run(20)
    bus.now += 20
    bus.fence(controller, "n3", "reboot")
    bus.run()
    assert len(bus.fencing_runs()) == 2


def test_a_node_that_is_half_off_is_switched_off_and_on() -> None:
    """One of its two power supplies is off when it is heard again. That one would stay off."""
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


def test_a_user_who_has_joined_the_cluster_gets_his_reboot() -> None:
    """Another one has the node switched off meanwhile, and that is enough for the cluster."""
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
    assert bus.fencing_runs() == [("n2", "off"), ("n2", "reboot")]


def test_a_user_who_has_joined_the_cluster_gets_his_reboot_when_the_node_is_back() -> None:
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
    assert status(bus.result(user)) == ("0", "0") and len(bus.fencing_runs()) == 1


def test_a_clock_that_is_set_back_makes_no_old_fencing_new() -> None:
    """A remote node was fenced, has served, and is lost again: no ring tells of that."""
    bus = cluster(member=False)
    bus.device("n2", "F", pcmk_host_list="far")
    user, controller = bus.client("n1", "hashell"), bus.client("n1", "crmd")
    bus.fence(user, "far", "reboot")
    bus.run()
    bus.now += 3600
    bus.epoch -= 3600
    bus.fence(controller, "far", "reboot")
    bus.run()
    assert len(bus.fencing_runs()) == 2
