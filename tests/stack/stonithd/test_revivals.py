"""A node that rejoins with a boot that a fencing has ended is fenced again, and resets itself."""

from __future__ import annotations

import pytest

from hashell.model.agent_metadata import parse_metadata
from hashell.model.text.xml_format import parse
from hashell.stack.stonithd.configuration import read_configuration
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.stonithd.revivals import TIMER
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.wire.stonithd.messages import MUST_RESET, CallOption
from tests.stack.stonithd.bus import BAD, GOOD, META, Bus

SUSPENDED = Process("run1/fencer1@boot1", boot="boot1")
RESTARTED = Process("run2/fencer1@boot1", boot="boot1")
BANNED_DEVICE = """<cib><configuration><crm_config/>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
<resources><primitive id="F" class="stonith" type="fence_scsi">
<meta_attributes id="m"><nvpair id="p" name="provides" value="unfencing"/></meta_attributes></primitive></resources>
<constraints><rsc_location id="ban" rsc="F" node="n1" score="-INFINITY"/></constraints>
</configuration><status/></cib>"""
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
        pytest.param(RESTARTED, 1, False, id="hashelld restarted"),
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


@pytest.mark.parametrize(
    ("process", "was_absent", "is_reset"),
    [(SUSPENDED, True, True), (Process("run2/fencer1@boot2", boot="boot2"), True, False), (SUSPENDED, False, False)],
    ids=["thawed", "rebooted", "drilled"],
)
def test_lost_node_that_returns_before_a_false_result_resets_itself(process, was_absent, is_reset) -> None:
    bus = Bus("n1", "n2", "n3")
    bus.cores["n3"]._process = SUSPENDED
    bus.apply("n3", [bus.cores["n3"]._greeting()])
    bus.device("n1", "F", "fence_x")
    bus.behaviour = lambda node, options: (10.0 if options["action"] in ("off", "reboot") else 0.1, GOOD)
    if was_absent:
        bus.kill("n3")
    bus.fence(bus.client("n1"), "n3")
    bus.run(2.0)
    assert not (was_absent and rejoin(bus, process))
    controller = bus.client("n3")
    bus.run(30.0)
    assert any(event.xpath(f"//*[@{MUST_RESET}]") for event in bus.events.get(controller, [])) == is_reset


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


def test_node_is_not_fenced_by_a_peer_that_may_not_use_the_unfencing_device() -> None:
    bus = lose_n3("fence_scsi")
    core = bus.cores["n1"]
    bus.apply("n1", core.table.remove("F", api=True, now=bus.now))
    bus.apply("n1", core.configure(read_configuration(parse(BANNED_DEVICE), "n1", 0), bus.now))
    assert not core.table.devices
    rejoin(bus, RESTARTED)
    bus.run(60.0)
    assert not bus.cuts()


@pytest.mark.parametrize(("client", "fencings"), [("crmd", 0), ("tool", 1)])
def test_unfenced_node_stays_after_the_unfencing_device_is_replaced(client, fencings) -> None:
    bus = lose_n3("fence_scsi")
    rejoin(bus, RESTARTED)
    bus.fence(bus.client("n1", client), "n3", "on")
    bus.run()
    for node in ("n1", "n2"):
        bus.device(node, "F")
    bus.apply("n3", [bus.cores["n3"]._greeting()])  # as whenever any node joins
    bus.run(60.0)
    assert len(bus.cuts()) == fencings


def test_attempts_end_when_a_user_confirms_that_the_node_is_down() -> None:
    bus = lose_n3()
    bus.behaviour = lambda node, options: (0.5, BAD)
    rejoin(bus)
    bus.kill("n3")
    for name in bus.alive:
        bus.apply(name, bus.cores[name].set_membership(bus.alive))
    bus.fence(bus.client("n1"), "n3", options=CallOption.MANUAL_ACK | 2)
    bus.run(300.0)
    bus.runs.clear()
    bus.run(300.0)
    assert not bus.cuts()


def test_confirmation_before_the_return_does_not_protect_the_ended_boot() -> None:
    bus = lose_n3()
    bus.fence(bus.client("n1"), "n3", options=CallOption.MANUAL_ACK | 2)
    bus.run()
    assert rejoin(bus) and len(bus.cuts()) == 1


def test_attempt_between_the_join_and_the_greeting_of_a_new_boot_is_cancelled() -> None:
    bus = lose_n3()
    bus.behaviour = lambda node, options: (0.5, BAD)
    rejoin(bus)
    bus.run(5.0)
    bus.kill("n3")
    bus.runs.clear()
    bus.later(0.0, lambda: bus.apply("n1", bus.cores["n1"].timer(f"{TIMER}:n3", bus.at())))
    rejoin(bus, Process("run2/fencer1@boot2", boot="boot2"))
    bus.run(60.0)
    assert not bus.cuts()
