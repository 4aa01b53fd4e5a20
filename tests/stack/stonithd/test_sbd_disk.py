"""Fencing through an sbd disk after a clean stop, which also stops the target's sbd."""

from __future__ import annotations

import pytest

from hashell.model.options.self_fencing import LEFT_RUNNING
from hashell.stack.stonithd.configuration import FencingConfiguration
from hashell.stack.stonithd.device_registry import DeviceSpec
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.stonithd.topology import LevelKey
from hashell.stack.wire.stonithd.messages import CallOption
from tests.stack.stonithd.bus import GOOD, Bus, status
from tests.stack.stonithd.self_fencing import NAMES, REFUSED, confirm, stop

FENCED = ("0", "0")


class Site:
    """Three nodes with an sbd device, which is tried before any `others`."""

    def __init__(self, agent="fence_sbd", *others, levels=()):
        agents = {"disk": agent} | dict.fromkeys(others, "fence_x")
        self.configuration = FencingConfiguration(
            devices=[
                DeviceSpec(name, type, {"pcmk_host_list": "n1 n2 n3 remote", "name": name}, int(name == "disk"))
                for name, type in agents.items()
            ],
            levels=[(LevelKey("target", "n3"), number, [name]) for number, name in enumerate(levels, 1)],
            nodeids={name: str(number) for number, name in enumerate(NAMES, 1)},
            has_sbd_disk=True,
        )
        self.bus = Bus(*NAMES)
        self.start(*NAMES)

    def start(self, *nodes):
        bus = self.bus
        bus.alive += [node for node in nodes if node not in bus.alive]
        for node in nodes:
            bus.cores[node] = Fencer(node, bus.kept.get(node, {}))
        for node in bus.alive:
            core = bus.cores[node]
            bus.apply(node, core.members(bus.alive, bus.alive if node in nodes else nodes, [], bus.at()))
            bus.apply(node, core.configure(self.configuration, bus.now))
        bus.run(1)

    def fence(self, target="n3", action="reboot"):
        client = self.bus.client("n1")
        self.bus.fence(client, target, action)
        self.bus.run()
        return status(self.bus.result(client))

    def list_used(self):
        return {options["name"] for _, options in self.bus.runs if options["action"] in ("off", "reboot")}


def test_fencer_with_an_sbd_disk_reports_its_stop():
    assert Site().bus.cores["n1"].uses_watchdogs


@pytest.mark.parametrize("restarted", [(), ("n1",), ("n1", "n2")])
@pytest.mark.parametrize("action", ["reboot", "off"])
@pytest.mark.parametrize("agent", ["fence_sbd", "external/sbd"])
def test_no_message_is_written_for_a_node_that_left_resources_running(agent, action, restarted):
    site = Site(agent)
    stop(site.bus, "n3", "n3")
    site.start(*restarted)
    assert site.fence(action=action) == REFUSED
    assert not site.list_used()
    for node in ("n1", "n2"):  # `status` chooses its remedy by this reason
        assert site.bus.cores[node].history.newest_first("n3")[0].outcome.reason == LEFT_RUNNING


def test_node_that_left_nothing_running_is_fenced():
    site = Site()
    stop(site.bus, "n3")
    assert site.fence() == FENCED


def test_slot_of_a_stopped_node_can_be_cleared():
    site = Site()
    stop(site.bus, "n3", "n3")
    assert site.fence(action="on") == FENCED
    assert site.fence() == REFUSED


def test_stop_that_ends_while_the_agent_waits_fails_the_fencing():
    site = Site()
    bus = site.bus
    bus.behaviour = lambda node, options: (30, GOOD)
    client = bus.client("n1")
    bus.fence(client, "n3", "reboot")
    bus.run(1)
    stop(bus, "n3", "n3")
    bus.run()
    assert status(bus.result(client)) == REFUSED


@pytest.mark.parametrize("levels", [(), ("disk", "power")])
def test_power_switch_fences_the_node_instead(levels):
    site = Site("fence_sbd", "power", levels=levels)
    stop(site.bus, "n3", "n3")
    assert site.fence() == FENCED
    assert site.list_used() == {"power"}


def test_disk_counts_again_once_the_node_has_returned():
    site = Site()
    stop(site.bus, "n3", *NAMES)
    site.start("n3")
    site.bus.kill("n3")
    assert site.fence() == FENCED


def test_disk_counts_again_once_the_node_was_confirmed_to_be_off():
    site = Site()
    stop(site.bus, "n3", "n3")
    confirm(site.bus, "n3")
    site.start("n1", "n2")
    assert site.fence() == FENCED


@pytest.mark.parametrize(("early", "late"), [("n1", "n2"), ("n2", "n1")])
def test_node_that_stopped_before_the_maintenance_does_not_erase_the_withdrawal(early, late):
    site = Site()
    stop(site.bus, early)
    stop(site.bus, "n3", "n3")
    stop(site.bus, late)
    site.start(early, late)
    assert site.fence() == REFUSED


def test_node_that_restarts_alone_can_fence_itself():
    site = Site()
    for name in ("n3", "n2"):
        stop(site.bus, name)
    stop(site.bus, "n1", "n1")
    site.start("n1")
    client = site.bus.client("n1")
    site.bus.fence(client, "n1", "reboot", options=int(CallOption.ALLOW_SELF))
    site.bus.run()
    assert site.list_used() == {"disk"}


def test_remote_node_with_unmanaged_resources_is_still_fenced():
    """It has no fencer, whose greeting would end a withdrawal."""
    site = Site()
    stop(site.bus, "n1", "remote")
    site.start("n1")
    assert site.fence("remote") == FENCED
