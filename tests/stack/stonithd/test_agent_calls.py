"""The order and timing of agent calls: delays, timeouts, and which devices power a node on again."""

from __future__ import annotations

import pytest

from hashell.model.agent_metadata import parse_metadata
from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import FenceResult
from hashell.stack.stonithd.configuration import FencingConfiguration
from hashell.stack.stonithd.device_registry import DeviceSpec
from tests.stack.stonithd.bus import BAD, CALL, GOOD, META, Bus, metadata, status, topology

OK, FAILED, TIMED_OUT = ("0", "0"), ("4", "1"), ("2", "1")


class Recorder(Bus):
    """Three fencers, of which n1 has the devices. Calls but `status` are recorded as `DEVICE ACTION SECONDS`.

    The devices reboot in one call. `test_power_on.py` has the others.
    """

    def __init__(self, *levels: str, **devices: str) -> None:
        super().__init__("n1", "n2", "n3")
        topology(self, *map(list, levels))
        self.metadata["fence_no_on"] = metadata("off")
        self.metadata["fence_required"] = parse_metadata(META.format('<action name="on" required="1"/>'), "x")
        for name, text in devices.items():
            params = {f"pcmk_{action}_retries": "1" for action in ("off", "on", "reboot")}
            self.device("n1", name, tag=name, method="cycle", **params | dict(word.split("=") for word in text.split()))
        self.calls: list[str] = []
        self.behaviour, self.begun, self.tool = self._record, self.now, self.client("n1")

    def _record(self, node: str, given: dict[str, str]) -> tuple[float, FenceResult] | None:
        if given["action"] == "status":
            return 0.01, GOOD
        self.calls.append(f"{given['tag']} {given['action']} {self.now - self.begun:.0f}")
        if given.get("hangs") == given["action"]:
            return None
        if given["action"] == "list" and "lists" in given:
            return 0.01, FenceResult(0, ExecStatus.DONE, "", given["lists"])
        return float(given.get("takes", 0.01)), BAD if "fails" in given else GOOD

    def request(self, action: str = "reboot", delay: int = 0) -> tuple[str | None, str | None]:
        """Fence n3 with a timeout of 10 s and return the result."""
        self.fence(self.tool, "n3", action, timeout=10, delay=delay)
        self.run()
        return status(self.result(self.tool))


@pytest.mark.parametrize(("delay", "times"), [(0, (100, 300, 700)), (50, (150, 350, 750)), (-1, (0, 0, 0))])
def test_every_device_has_its_delay_and_only_the_first_the_requested_one(delay: int, times: tuple[int, ...]) -> None:
    bus = Recorder("A", "BC", A="pcmk_delay_base=100 fails=1", B="pcmk_delay_base=n3:200", C="pcmk_delay_base=400")
    assert bus.request(delay=delay) == OK
    a, b, c = times
    assert bus.calls == [f"A reboot {a}", f"B off {b}", f"C off {c}", f"B on {c}", f"C on {c}"]


@pytest.mark.parametrize("text", ["5", "5.0s", "5seconds", "PT5S", "5000ms"])
def test_all_duration_formats_are_accepted(text: str) -> None:
    bus = Recorder("A", "B", A=f"pcmk_delay_base={text} pcmk_reboot_timeout={text} hangs=reboot", B="")
    assert bus.request() == OK and bus.calls == ["A reboot 5", "B reboot 10"]


@pytest.mark.parametrize("delay", [0, 100])
def test_hanging_device_does_not_use_up_the_next_devices_timeout(delay: int) -> None:
    bus = Recorder(A="hangs=reboot", B="takes=9")
    assert bus.request(delay=delay) == OK
    assert bus.calls == [f"A reboot {delay}", f"B reboot {2 * delay + 10}"]


def test_the_total_timeout_counts_the_actions_of_each_level() -> None:
    assert Recorder("A", "BC", A="fails=1", B="pcmk_off_timeout=300 takes=200", C="").request() == OK


def test_a_node_that_is_off_is_fenced_however_long_powering_on_takes() -> None:
    bus = Recorder("AB", A="hangs=on takes=9", B="hangs=on takes=9")
    for name in "AB":
        bus.device("n2", name, tag=name, hangs="on", takes="9")
    assert bus.request() == OK


@pytest.mark.parametrize(("seconds", "expected"), [(1, FAILED), (7, TIMED_OUT)])
def test_failing_after_the_timeout_of_the_request_is_a_timeout(seconds: int, expected: tuple[str, str]) -> None:
    assert Recorder(A=f"fails=1 takes={seconds}", B=f"fails=1 takes={seconds}").request() == expected


def test_an_unavailable_level_does_not_hide_the_failure_of_an_agent() -> None:
    """The controller retries after a failure, but not after "no fence device"."""
    assert Recorder("A", "B", A="fails=1").request() == FAILED


def test_delays_for_two_targets_run_concurrently() -> None:
    bus = Recorder(A="pcmk_delay_base=100")
    bus.fence(bus.client("n1", "other"), "n2", timeout=10)
    assert bus.request() == OK and bus.calls == ["A off 100", "A reboot 100"]


@pytest.mark.parametrize(("limit", "second"), [(1, 100), (2, 3), (-1, 3)])
def test_a_monitor_runs_during_a_delay_only_if_there_is_room_for_both(limit: int, second: int) -> None:
    bus = Recorder(A=f"pcmk_delay_base=100 pcmk_action_limit={limit} pcmk_monitor_retries=1 fails=1")
    monitor = CALL.format("st_execute", 0, '<st_calldata><x st_device_id="A"/></st_calldata>')
    bus.later(1, lambda: bus.ask(bus.client("n1", "lrmd"), monitor))
    bus.request()
    assert sorted(bus.calls) == [f"A monitor {second}", "A reboot 100"]


@pytest.mark.parametrize("node", ["n1", "n2", "n3"])
def test_relayed_and_merged_requests_get_a_timeout_that_includes_the_delay(node: str) -> None:
    bus = Recorder(A="pcmk_delay_base=100")
    for client in (bus.client("n3", "relayed"), bus.client(node, "merged")):
        bus.fence(client, "n3", timeout=10)
        bus.run(1)
        assert [event.get("st_timeout") for event in bus.events[client]] == ["132"]


def test_a_level_is_completed_although_the_node_returns_during_a_later_delay() -> None:
    """Otherwise one of its power supplies would stay off."""
    bus = Recorder("AB", A="", B="pcmk_delay_base=20")
    bus.cores["n1"].set_membership(["n1", "n2"])
    bus.tool = bus.client("n1", "pacemaker-controld")
    bus.later(5, lambda: bus.cores["n1"].set_membership(["n1", "n2", "n3"]))
    assert bus.request() == OK and bus.calls == ["A off 0", "B off 20", "A on 20", "B on 20"]


@pytest.mark.parametrize("device", ["agent=fence_no_on", "agent=fence_required", "action=off"])
def test_device_that_must_stay_off_is_not_powered_on_after_a_reboot(device: str) -> None:
    bus = Recorder("AB", A=device, B="")
    assert bus.request() == OK and bus.calls == ["A off 0", "B off 0", "B on 0"]


@pytest.mark.parametrize("source", ["cib", "client"])
def test_a_device_that_provides_unfencing_restores_access_only_on_request(source: str) -> None:
    bus = Recorder("AB", B="")
    provides = 'rsc_provides="unfencing"' if source == "client" else ""
    if source == "cib":
        found = FencingConfiguration([DeviceSpec("A", "fence_x", {}, provides_unfencing=True)])
        bus.apply("n1", bus.cores["n1"].configure(found, bus.now))
    device = f'<x id="A" agent="fence_x" {provides}><attributes tag="A" pcmk_host_list="n2 n3"/></x>'
    bus.ask(bus.client("n1", "lrmd"), CALL.format("st_device_register", 0, f"<st_calldata>{device}</st_calldata>"))
    assert bus.request() == OK and bus.calls == ["A off 0", "B off 0", "B on 0"]
    bus.fence(bus.tool, "n2", "on")
    bus.run()
    assert bus.calls[3:] == ["B on 0", "A on 0"]


@pytest.mark.parametrize(("agent", "used"), [("lists=7", True), ("lists=n3", False), ("fails=1", False)])
def test_a_dynamic_list_must_contain_the_mapped_outlet(agent: str, used: bool) -> None:
    bus = Recorder(A=f"pcmk_host_check=dynamic-list pcmk_host_map=n3:7 {agent}")
    bus.request()
    assert bool(bus.fencing_runs()) is used


def test_an_empty_list_is_not_cached() -> None:
    bus = Recorder(A="pcmk_host_check=dynamic-list lists=")
    assert bus.request() != OK
    bus.cores["n1"].table.devices["A"].params["lists"] = "n3"
    assert bus.request() == OK


def test_a_hanging_list_ends_in_time_for_other_devices() -> None:
    bus = Recorder("B", A="pcmk_host_check=dynamic-list hangs=list", B="")
    assert bus.request() == OK and bus.calls == ["A list 0", "B reboot 10"]
