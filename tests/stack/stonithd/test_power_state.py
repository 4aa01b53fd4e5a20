"""The fencer finds out whether a node is off, ends a fencing delay if it is, and never postpones fencing for that."""

from __future__ import annotations

import pytest

from hashell.model.agent_metadata import parse_metadata
from hashell.model.events import Event, EventId
from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import FenceResult
from hashell.stack.effects import Effect, KillRun, LogLine
from hashell.stack.stonithd.topology import LevelKey
from hashell.stack.wire.stonithd.messages import read_power_state
from tests.stack.stonithd.bus import BAD, CALL, GOOD, META, Bus, metadata, status, topology

ANSWERS = {"on": GOOD, "off": FenceResult(2, ExecStatus.ERROR), "error": BAD}
QUERY = CALL.format("st_power_state", 0, '<st_calldata><st_power_state st_target="n3"/></st_calldata>')
OK = ("0", "0")
DELAY = "pcmk_delay_base=10"


class Site(Bus):
    """Three fencers, of which n1 has the devices. A level is a string of their one-letter ids.

    `says` lists a device's successive answers to `status`, of which the last repeats. `takes` is their duration.
    """

    def __init__(self, *levels: str, **devices: str) -> None:
        self.calls: list[tuple[str, str, float]] = []
        self.ends: list[Event] = []
        self.kills = 0
        super().__init__("n1", "n2", "n3")
        topology(self, *map(list, levels))
        self.metadata["fence_blind"] = metadata("off", "reboot")
        self.metadata["fence_unreadable"] = None
        actions = '<action name="on" automatic="1"/><action name="off"/><action name="status"/>'
        self.metadata["fence_switch"] = parse_metadata(META.format(actions), "x")
        for name, text in devices.items():
            self.device("n1", name, tag=name, **dict(word.split("=") for word in text.split()))
        self.behaviour, self.begun, self.tool = self._answer, self.now, self.client("n1")

    def _answer(self, _node: str, given: dict[str, str]) -> tuple[float, FenceResult] | None:
        name, action = given["tag"], given["action"]
        self.calls.append((name, action, round(self.now - self.begun, 1)))
        if action == "list":
            return 0.1, FenceResult(0, ExecStatus.DONE, "", given["lists"]) if "lists" in given else BAD
        if action not in ("status", "monitor"):
            return 0.1, BAD if "fails" in given else GOOD
        answers = given["says"].split(",") if action == "status" else ["on"]
        answer = answers[min(len(self.list_times(name, "status")), len(answers)) - 1]
        return None if answer == "hang" else (float(given.get("takes", 0.1)), ANSWERS[answer])

    def _do(self, node: str, effect: Effect) -> None:
        if isinstance(effect, LogLine) and effect.event and effect.event.id is EventId.FENCING_DELAY_ENDED:
            self.ends.append(effect.event)
        self.kills += isinstance(effect, KillRun)
        super()._do(node, effect)

    def list_times(self, device: str, action: str) -> list[float]:
        return [when for *call, when in self.calls if call == [device, action]]

    def query(self, seconds: float = 3600.0) -> bool | None:
        self.ask(self.tool, QUERY)
        self.run(seconds)
        return read_power_state(self.result(self.tool))

    def time_fencing(self, device: str = "A", delay: int = 0) -> float:
        """Fence n3 successfully, and return when a device was told to switch it off."""
        self.begun = self.now
        self.fence(self.tool, "n3", delay=delay)
        self.run()
        assert status(self.result(self.tool)) == OK
        (when,) = self.list_times(device, "off")
        return when


#: The levels, the devices, and whether the node is on.
STATES = [
    ("", {"A": "says=on"}, True),
    ("", {"A": "says=off"}, False),
    ("", {"A": "says=error"}, None),
    ("", {"A": "says=hang"}, None),
    ("", {"A": "says=error,off"}, False),
    # An "on" overrules the "off" of a later level, or without a topology of any other device
    ("", {"A": "says=on", "B": "says=off"}, True),
    ("", {"A": "says=off", "B": "says=on takes=0.8"}, True),
    ("A B", {"A": "says=on takes=0.8", "B": "says=off"}, True),
    ("A B", {"A": "says=on agent=fence_virsh", "B": "says=off"}, True),
    ("AC B", {"A": "says=off", "B": "says=off", "C": "says=on"}, True),
    ("", {"A": "says=off takes=0.8", "B": "says=off"}, False),
    ("A B", {"A": "says=off", "B": "says=on"}, False),
    ("A B", {"A": "says=hang", "B": "says=off"}, False),
    ("A B", {"A": "says=hang", "B": "says=on,off"}, False),
    ("A B", {"A": "says=error", "B": "says=on"}, True),
    ("A", {"A": "says=on", "B": "says=off"}, True),
    # Two power supplies
    ("AB", {"A": "says=off", "B": "says=off"}, False),
    ("AB", {"A": "says=off", "B": "says=on"}, True),
    ("AB", {"A": "says=off", "B": "says=error"}, None),
    ("AB", {"A": "says=off", "B": "says=hang"}, None),
    ("AB", {"A": "says=off,error", "B": "says=error,off"}, None),
    ("AB", {"A": "says=off", "B": "says=off agent=fence_blind"}, None),
    ("AB", {"A": "says=off", "B": "says=off agent=fence_unreadable"}, None),
    # An "off" that proves nothing
    ("", {"A": "says=off agent=fence_ipmilan"}, False),
    ("", {"A": "says=off agent=fence_virsh"}, None),
    ("", {"A": "says=off agent=fence_virsh hashell_device_kind=power"}, False),
    ("", {"A": "says=off agent=fence_site"}, None),
    ("A B", {"A": "says=error", "B": "says=off agent=fence_crosslink"}, None),
    ("AB", {"A": "says=off", "B": "says=off agent=fence_virsh"}, None),
    # Devices that switch no power
    ("", {"A": "says=off agent=fence_scsi"}, None),
    ("", {"A": "says=off agent=fence_sbd"}, None),
    ("", {"A": "says=off agent=fence_switch"}, None),
    ("AB", {"A": "says=off", "B": "says=on agent=fence_scsi"}, False),
    ("AB", {"A": "says=on agent=fence_heuristics_ping", "B": "says=off"}, False),
    # A `status` with another meaning
    ("", {"A": "says=off agent=external/ipmi"}, None),
    ("", {"A": "says=off agent=fence_legacy"}, None),
    ("", {"A": "says=off pcmk_status_action=monitor"}, None),
    # Host lists
    ("", {"A": "says=on", "B": "says=off pcmk_host_list=n2"}, True),
    ("", {"A": "says=off pcmk_host_list= lists=n3"}, False),
    ("", {"A": "says=on", "B": "says=off pcmk_host_list= lists=n2"}, True),
    ("", {"A": "says=off pcmk_host_list="}, False),
]


@pytest.mark.parametrize(("levels", "devices", "is_on"), STATES)
def test_a_node_is_off_if_all_power_devices_of_one_level_say_so(levels, devices, is_on):
    site = Site(*levels.split(), **devices)
    assert site.query() is is_on
    assert not site.fencing_runs() and not [line for line in site.log if " warning " in line]


@pytest.mark.parametrize(("levels", "devices", "is_on"), STATES)
def test_a_delay_ends_early_for_the_same_answers_and_never_late(levels, devices, is_on):
    site = Site(*levels.split(), **devices | {"A": f"{devices['A']} {DELAY}"})
    when = site.time_fencing() - 0.1 * len(site.list_times("B", "list"))  # the search for devices precedes the delay
    assert when < 5 if is_on is False else when == 10
    assert len(site.ends) == (is_on is False)


def test_a_level_with_a_device_that_only_another_node_may_use_gives_no_answer():
    site = Site("AB", A=f"says=off {DELAY}")
    site.device("n2", "B", tag="B", says="on")
    assert site.query() is None and site.time_fencing() == 10


def test_a_level_that_only_the_coordinating_fencer_knows_keeps_its_delay():
    site = Site(A=f"says=off {DELAY}", B="says=on")
    site.cores["n2"].topology.add(LevelKey("target", "n3"), 1, ["A", "B"])
    site.tool = site.client("n2")
    assert site.time_fencing() == 10


def test_a_substitute_for_status_is_never_run():
    site = Site(A="says=off pcmk_status_action=off")
    assert (site.query(), site.runs) == (None, [])


def test_the_query_names_the_outlet_from_the_host_map():
    site = Site(A="says=off pcmk_host_list= pcmk_host_map=n3:7")
    assert site.query() is False and [given["plug"] for _, given in site.runs] == ["7"]


def test_a_client_waits_only_briefly_for_an_earlier_level_and_not_for_a_later_one():
    assert Site("A", "B", A="says=hang", B="says=off").query(1.1) is False
    assert Site("A", "B", A="says=off", B="says=hang").query(0.2) is False


def test_a_device_that_is_known_to_be_slow_gets_the_time_to_contradict():
    site = Site("A", "B", A="says=on takes=4", B="says=off")
    site.ask(site.tool, CALL.format("st_execute", 0, '<st_calldata><x st_device_id="A"/></st_calldata>'))
    site.run()
    site.result(site.tool)
    assert site.query() is True


def test_a_node_that_is_being_fenced_has_no_power_state():
    site = Site(A="says=on,off pcmk_delay_base=5")
    site.fence(site.client("n2"), "n3")
    site.run(0.01)
    assert site.query(0.5) is None


def test_hanging_queries_do_not_delay_fencing():
    site = Site(A="says=hang")
    askers = [site.client("n1", name) for name in ("first", "second")]
    for asker in askers:
        site.ask(asker, QUERY)
    assert site.time_fencing() == 0
    assert [read_power_state(site.result(asker)) for asker in askers] == [None, None]


@pytest.mark.parametrize(("device", "requested"), [(DELAY, 0), ("pcmk_delay_max=30", 0), ("", 15), (DELAY, 15)])
def test_every_kind_of_delay_ends_when_the_node_is_off(device, requested):
    site = Site(A=f"says=off {device}")
    assert site.time_fencing(delay=requested) == 0.1
    assert [(end["node"], end["devices"]) for end in site.ends] == [("n3", "A")]


def test_a_node_that_is_off_is_not_fenced_until_the_device_succeeds():
    site = Site(A=f"says=off fails=1 {DELAY}")
    site.fence(site.tool, "n3")
    site.run()
    assert site.ends and status(site.result(site.tool)) != OK


def test_each_device_of_a_level_has_its_delay_ended():
    site = Site("AB", A=f"says=off {DELAY}", B=f"says=off {DELAY}")
    assert site.time_fencing("B") < 1 and len(site.ends) == 2


def test_a_delay_ends_only_for_the_node_that_is_off():
    site = Site(A=f"says=off,on {DELAY}")
    site.fence(site.tool, "n3")
    site.fence(site.client("n1", "other"), "n2")
    site.run()
    targets = [given["plug"] for _, given in site.runs if given["action"] == "off"]
    assert (targets, site.list_times("A", "off")) == (["n3", "n2"], [0.1, 10])


def test_a_member_is_not_taken_for_off():
    site = Site(A=f"says=off {DELAY}")
    site.cores["n1"].set_membership(["n1", "n2", "n3"])
    assert site.time_fencing() == 10 and not site.list_times("A", "status")


def test_a_node_that_another_operation_has_switched_off_for_a_moment_is_rebooted_once():
    site = Site(A=f"says=on,off {DELAY}")
    for core in site.cores.values():
        core.set_membership(["n1", "n2"])
    answer = site.behaviour
    site.behaviour = lambda node, given: (5.0, GOOD) if given["action"] == "off" else answer(node, given)
    site.cores["n1"].table.devices["A"].params["pcmk_action_limit"] = "-1"
    controller = site.client("n1", "pacemaker-controld")
    site.fence(controller, "n3")
    site.later(0.5, lambda: site.fence(site.tool, "n3", "reboot", delay=-1))
    site.run()
    assert status(site.result(controller)) == OK and site.fencing_runs() == [("n1", "off"), ("n1", "on")]


@pytest.mark.parametrize("says", ["on", "error"])
def test_queries_become_rarer_during_a_long_delay(says):
    site = Site(A=f"says={says} pcmk_delay_base=300")
    assert site.time_fencing() == 300 and 3 < len(site.list_times("A", "status")) < 10


def test_a_slow_device_is_left_free_for_the_other_node_most_of_the_time():
    site = Site(A="says=on takes=3 pcmk_delay_base=60")
    assert site.time_fencing() == 60 and site.list_times("A", "status") == [0, 15, 30, 45]


def test_a_hanging_query_is_ended_before_the_delay_and_a_slow_one_is_not_repeated():
    for says in ("says=hang", "says=on takes=1.8"):
        site = Site(A=f"{says} {DELAY}")
        assert (site.time_fencing(), site.list_times("A", "status"), site.kills) == (10, [0], 0)


def test_a_device_that_is_known_to_be_slower_than_the_delay_is_not_asked():
    site = Site(A=f"says=off takes=12 {DELAY}")
    site.ask(
        site.client("n1", "lrmd"), CALL.format("st_execute", 0, '<st_calldata><x st_device_id="A"/></st_calldata>')
    )
    site.run()
    assert site.time_fencing() == 10 and not site.list_times("A", "status")


def test_an_earlier_query_that_hangs_is_killed_when_the_delay_ends():
    site = Site(A=f"says=hang {DELAY}")
    site.ask(site.client("n1", "dc"), QUERY)
    assert (site.time_fencing(), site.kills) == (10, 1)


@pytest.mark.parametrize(("says", "when", "kills"), [("says=error takes=2", 2, 0), ("says=hang", 4, 1)])
def test_a_query_in_progress_gets_a_moment_to_finish_when_another_level_ends_the_delay(says, when, kills):
    site = Site("A", "B", A=f"{says} {DELAY}", B="says=off")
    assert (site.time_fencing(), site.kills) == (when, kills)


def test_a_device_that_is_removed_during_its_delay_is_not_used_again():
    site = Site(A=f"says=on,off {DELAY}")
    site.call(0.5, "n1", lambda core: core.table.remove("A", api=True, now=site.now))
    site.fence(site.tool, "n3")
    site.run()
    assert status(site.result(site.tool)) != OK and site.calls == [("A", "status", 0)]
