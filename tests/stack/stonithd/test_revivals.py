"""A node that rejoins with a boot that a fencing has ended is fenced again, and resets itself."""

from __future__ import annotations

import pytest

from hashell.model.agent_metadata import parse_metadata
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.wire.stonithd.messages import MUST_RESET, CallOption
from tests.stack.stonithd.bus import BAD, GOOD, META, Bus

SUSPENDED = Process("run1/fencer1@boot1", boot="boot1")
UNFENCING = '<action name="on" automatic="1"/><action name="off"/>'


def lose_n3(agent: str = "fence_x", options: int = 2) -> Bus:
    """Return fencers that have fenced n3, which still has the state of before."""
    bus = Bus("n1", "n2", "n3")
    bus.cores["n3"]._process = SUSPENDED
    bus.apply("n3", [bus.cores["n3"]._greeting()])
    bus.metadata = {"fence_scsi": parse_metadata(META.format(UNFENCING), "fence_scsi")}
    for node in bus.cores:
        bus.device(node, "F", agent, pcmk_delay_base="30s")
    bus.kill("n3")
    bus.fence(bus.client("n1"), "n3", options=options)
    bus.run()
    bus.runs.clear()
    return bus


def rejoin(bus: Bus, process: Process = SUSPENDED) -> bool:
    """Let n3 rejoin for two seconds, and return whether its controller is told to reset it."""
    if process != SUSPENDED:
        bus.cores["n3"] = Fencer("n3", process=process)
    controller, others = bus.client("n3"), list(bus.alive)
    bus.alive.append("n3")
    for name in bus.alive:
        bus.apply(name, bus.cores[name].set_membership(bus.alive))
        bus.apply(name, bus.cores[name].members(bus.alive, others if name == "n3" else ["n3"], [], bus.at()))
    bus.run(2.0)
    return any(event.xpath(f"//*[@{MUST_RESET}]") for event in bus.events.get(controller, []))


@pytest.mark.parametrize(
    ("process", "fencings", "is_reset"),
    [
        pytest.param(SUSPENDED, 1, True, id="resumed"),
        pytest.param(Process("run1/fencer2@boot1", respawned=True, boot="boot1"), 1, True, id="fencer restarted"),
        pytest.param(Process("run2/fencer1@boot1", boot="boot1"), 1, False, id="hashelld restarted"),
        pytest.param(Process("run2/fencer1@boot2", boot="boot2"), 0, False, id="rebooted"),
        pytest.param(Process(), 0, False, id="Pacemaker"),
    ],
)
def test_only_the_ended_boot_is_fenced_once_and_without_delay(process, fencings, is_reset) -> None:
    bus = lose_n3()
    assert rejoin(bus, process) == is_reset
    assert len(bus.cuts()) == fencings
    bus.run()
    assert len(bus.cuts()) == fencings


def test_failed_fencing_is_repeated_until_it_succeeds_although_the_node_has_left() -> None:
    bus = lose_n3()
    bus.behaviour = lambda node, options: (0.5, BAD)
    rejoin(bus)
    bus.kill("n3")
    bus.run(300.0)
    bus.behaviour = lambda node, options: (0.5, GOOD)
    bus.run(300.0)
    assert bus.cores["n2"].history.newest_first("n3")[0].outcome.ok and not bus.agenda


def test_attempts_end_when_the_node_has_rebooted() -> None:
    bus = lose_n3()
    bus.behaviour = lambda node, options: (0.5, BAD)
    rejoin(bus)
    bus.kill("n3")
    rejoin(bus, Process("run2/fencer1@boot2", boot="boot2"))
    bus.behaviour = lambda node, options: (0.5, GOOD)
    bus.runs.clear()
    bus.run(300.0)
    assert not bus.cuts()


def test_manual_confirmation_ends_no_boot() -> None:
    bus = lose_n3(options=CallOption.MANUAL_ACK | 2)
    assert not rejoin(bus) and not bus.cuts()


def test_node_behind_an_unfencing_device_is_neither_fenced_nor_reset() -> None:
    bus = lose_n3("fence_scsi")
    assert not rejoin(bus) and not bus.cuts()
