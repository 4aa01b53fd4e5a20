"""A fencer's devices: their targets, how their agents run, and how long they stay registered."""

from __future__ import annotations

import pytest

from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import FenceResult
from hashell.stack.stonithd.configuration import FencingConfiguration
from hashell.stack.stonithd.device import Device
from hashell.stack.stonithd.device_registry import DeviceSpec
from tests.stack.stonithd.bus import BAD, CALL, GOOD, Bus, metadata, status

_QUERY = CALL.format("st_query", 0, '<st_calldata><x st_target="{}" st_device_action="off"/></st_calldata>')


def test_reboot_falls_back_to_off_if_the_agent_lacks_it() -> None:
    bus = Bus("n1", "n2")
    bus.metadata["fence_off"] = metadata("on", "off", "monitor")
    bus.device("n1", "F", "fence_off", pcmk_off_timeout="7")
    client = bus.client("n1")
    bus.fence(client, "n2", "reboot")
    bus.run()
    assert bus.fencing_runs() == [("n1", "off")]


def test_base_random_and_requested_delays_add_up() -> None:
    bus = Bus("n1", "n2")
    bus.device("n1", "F", pcmk_delay_base="n2:5;n3:9", pcmk_delay_max="10")
    client = bus.client("n1")
    for delay, expected in ((0, 5 + 7 % 6), (3, 3 + 5 + 7 % 6), (-1, 0)):
        begun = bus.now
        bus.fence(client, "n2", delay=delay)
        bus.run()
        assert bus.now - begun - 0.5 == pytest.approx(expected, abs=0.1)


@pytest.mark.parametrize(("base", "largest", "delays"), [("0", "1", {0, 1}), ("4", "6", {4, 5, 6}), ("3", "0", {3})])
def test_random_delay_includes_both_limits(base: str, largest: str, delays: set[int]) -> None:
    device = Device("F", "fence_x", {"pcmk_delay_base": base, "pcmk_delay_max": largest})
    assert {device.start_delay("reboot", "n2", 0, chance) for chance in range(20)} == delays


def test_action_limit_bounds_concurrent_actions_of_a_device() -> None:
    for limit, seconds in (("1", 10), ("-1", 5)):
        bus = Bus("n1", "n2", "n3")
        bus.device("n1", "F", pcmk_action_limit=limit)
        bus.behaviour = lambda node, o: (5, GOOD)
        client, begun = bus.client("n1"), bus.now
        bus.fence(client, "n2")
        bus.fence(client, "n3")
        bus.run()
        assert bus.now - begun == pytest.approx(seconds, abs=0.5)
        assert [status(a) for a in bus.answers[client]] == [("0", "0")] * 2


def test_dynamic_list_is_cached_across_requests() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.behaviour = lambda node, o: (0.1, FenceResult(0, ExecStatus.DONE, "", "n2,x\nn4\n"))
    bus.device("n1", "F", pcmk_host_list="")
    client = bus.client("n1")
    for target, expected in (("n2", "0"), ("n3", "10"), ("x", "0")):
        bus.fence(client, target)
        bus.run()
        assert bus.result(client).get("op-status") == expected
    assert [o["action"] for _, o in bus.runs] == ["list", "off", "off"]


def test_status_check_decides_when_list_fails() -> None:
    bus = Bus("n1", "n2", "n3")

    def agent(node: str, options: dict[str, str]) -> tuple[float, FenceResult]:
        if options["action"] == "list":
            return 0.1, BAD
        if options["action"] == "status":
            rc = 2 if options["plug"] == "n2" else 1
            return 0.1, FenceResult(rc, ExecStatus.ERROR)
        return 0.1, GOOD

    bus.behaviour = agent
    bus.device("n1", "F", pcmk_host_list="")
    client = bus.client("n1")
    for target, expected in (("n2", "0"), ("n3", "10")):
        bus.fence(client, target)
        bus.run()
        assert bus.result(client).get("op-status") == expected


def test_dynamic_list_matches_mapped_and_listed_names() -> None:
    bus = Bus("n1")
    bus.device("n1", "F", pcmk_host_list="", pcmk_host_check="dynamic-list", pcmk_host_map="a:port1;b:port2")
    bus.behaviour = lambda node, o: (0.1, FenceResult(0, ExecStatus.DONE, "", "port1,\n"))
    client = bus.client("n1")
    for target, there in (("a", "1"), ("b", "0"), ("port1", "1"), ("port2", "0")):
        bus.ask(client, _QUERY.format(target))
        bus.run()
        assert next(bus.result(client).iter("stonith_query_capable_device_cb")).get("st-available-devices") == there


def test_failed_status_check_is_retried() -> None:
    """Otherwise one failure would leave a node unfenced. Exit code 2 is not a failure: it means the node is off."""
    bus = Bus("n1")
    bus.device("n1", "F", pcmk_host_list="", pcmk_host_check="status")
    client = bus.client("n1")
    ends = [BAD, GOOD, FenceResult(2, ExecStatus.ERROR)]
    bus.behaviour = lambda node, o: (0.1, ends.pop(0))
    for left in (1, 0):
        bus.ask(client, _QUERY.format("a"))
        bus.run()
        assert next(bus.result(client).iter("stonith_query_capable_device_cb")).get("st-available-devices") == "1"
        assert len(ends) == left


def test_configured_priority_survives_registration_by_the_executor() -> None:
    """The executor registers the device without a priority. A parameter named `priority` belongs to the agent."""
    bus = Bus("n1")
    given = {"priority": "7", "pcmk_host_check": "none"}
    specs = [DeviceSpec(name, "fence_x", {**given, "tag": name}, rank) for name, rank in (("A", 1), ("B", 2))]
    core = bus.cores["n1"]
    bus.apply("n1", core.configure(FencingConfiguration(specs), bus.now))
    for spec in specs:
        params = {**spec.params, "pcmk_off_retries": "1"}
        bus.apply("n1", core.table.register(DeviceSpec(spec.id, spec.agent, params), api=True, now=bus.now))
    client = bus.client("n1")
    bus.fence(client, "n9")
    bus.run()
    assert [(o["tag"], o["priority"]) for _, o in bus.runs if o["action"] == "off"] == [("B", "7")]


def test_on_fails_if_the_agent_does_not_support_it() -> None:
    bus = Bus("n1", "n2")
    bus.metadata["fence_off"] = metadata("off", "monitor")
    bus.device("n1", "F", "fence_off")
    client = bus.client("n1")
    bus.fence(client, "n2", "on")
    bus.run()
    assert bus.result(client).get("op-status") == "10"


def test_missing_metadata_is_requested_again() -> None:
    bus = Bus("n1", "n2")
    bus.metadata["fence_x"] = None
    bus.device("n1", "F")
    bus.run(25)
    assert bus.cores["n1"].table.devices["F"].meta is None
    bus.metadata["fence_x"] = metadata()
    bus.run(60)
    assert bus.cores["n1"].table.devices["F"].meta is not None


def test_monitor_verifies_a_device() -> None:
    bus = Bus("n1")
    bus.device("n1", "F", verified=False)
    client = bus.client("n1")
    bus.ask(
        client,
        CALL.format(
            "st_execute", 0, '<st_calldata><st_device_id st_device_id="F" st_device_action="monitor"/></st_calldata>'
        ),
    )
    bus.run()
    assert status(bus.result(client)) == ("0", "0") and bus.cores["n1"].table.devices["F"].verified


def test_device_stays_until_both_registrations_are_gone() -> None:

    bus = Bus("n1")
    core = bus.cores["n1"]
    spec = DeviceSpec("F", "fence_x", {"a": "1"})
    bus.apply("n1", core.configure(FencingConfiguration([spec]), bus.now))
    again = DeviceSpec("F", "fence_x", {"a": "1", "CRM_meta_x": "y"})
    bus.apply("n1", core.table.register(again, api=True, now=bus.now))
    first = core.table.devices["F"]
    bus.apply("n1", core.configure(FencingConfiguration(), bus.now))
    assert core.table.devices["F"] is first
    bus.apply("n1", core.table.remove("F", api=True, now=bus.now))
    assert not core.table.devices


def _monitor(bus: Bus, client: str, ident: str) -> None:
    data = f'<st_calldata><x st_device_id="{ident}" st_device_action="monitor"/></st_calldata>'
    bus.ask(client, CALL.format("st_execute", 0, data))


def test_a_node_is_fenced_before_its_device_is_monitored() -> None:
    """The device of a lost node is started elsewhere when that node is to be fenced."""
    bus = Bus("n1", "n2", "n3")
    bus.device("n1", "F")
    bus.kill("n3")
    controller, executor = bus.client("n1", "crmd"), bus.client("n1", "lrmd")
    bus.fence(controller, "n3")
    _monitor(bus, executor, "F")
    bus.run()
    assert [o["action"] for _, o in bus.runs] == ["off", "monitor"]
    assert [status(a) for a in bus.answers[executor]] == [("0", "0")]


def test_monitors_wait_for_pending_fencing_actions() -> None:
    bus = Bus("n1", "n2", "n3")
    bus.device("n1", "F")
    bus.behaviour = lambda node, o: (5, GOOD)
    client = bus.client("n1")
    bus.fence(client, "n2")
    bus.run(1)
    for _ in range(2):
        _monitor(bus, client, "F")
    bus.run(3)
    bus.fence(client, "n3")
    bus.run()
    assert [o["action"] for _, o in bus.runs] == ["off", "off", "monitor", "monitor"]


def test_hanging_monitor_does_not_delay_fencing() -> None:
    bus = Bus("n1", "n2")
    bus.device("n1", "F")
    bus.behaviour = lambda node, o: None if o["action"] == "monitor" and len(bus.runs) == 1 else (0.5, GOOD)
    client = bus.client("n1")
    _monitor(bus, client, "F")
    begun = bus.now
    bus.fence(client, "n2")
    bus.run(5)
    assert bus.fencing_runs() == [("n1", "off")] and bus.now - begun < 5
    bus.run()
    assert [o["action"] for _, o in bus.runs] == ["monitor", "off", "monitor"]
    assert [status(a) for a in bus.answers[client]] == [("0", "0")] * 2
