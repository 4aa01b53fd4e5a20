"""Fabric fencing: which node may run `on`, when unfencing is complete, and when it must not happen."""

from __future__ import annotations

import pytest

from hashell.model.agent_metadata import AgentMetadata, parse_metadata
from hashell.stack.stonithd.configuration import FencingConfiguration
from hashell.stack.stonithd.history_sync import broadcast_message
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.stonithd.topology import LevelKey
from hashell.stack.wire.stonithd.operation import SUCCESS, FenceOp, State
from tests.stack.stonithd.bus import BAD, GOOD, META, Bus

_SCSI = '<action name="on" on_target="1" automatic="1"/><action name="off"/><action name="status"/>'
_FABRIC = '<action name="on" automatic="1"/><action name="off"/><action name="reboot"/>'


def _agent(actions: str) -> AgentMetadata:
    return parse_metadata(META.format(actions), "fence_x")


def _bus(*names: str) -> Bus:
    bus = Bus(*names)
    bus.metadata = {"fence_scsi": _agent(_SCSI), "fence_fabric": _agent(_FABRIC)}
    return bus


def _actions(bus: Bus) -> list[tuple[str, str, str]]:
    """Return the node, action and device of each agent call."""
    return [(node, options["action"], options.get("dev", "")) for node, options in bus.runs]


def _everywhere(bus: Bus, ident: str, agent: str = "fence_x", **params: str) -> None:
    for name in bus.cores:
        bus.device(name, ident, agent, dev=ident, **params)


def test_on_target_unfencing_runs_on_the_target() -> None:
    bus = _bus("n1", "n2", "n3")
    _everywhere(bus, "disk", "fence_scsi")
    for target in ("n2", "n1"):
        client = bus.client("n1", target)
        bus.fence(client, target, "on")
        bus.run()
        assert bus.result(client).get("rc-code") == "0"
        assert _actions(bus) == [(target, "on", "disk")]
        bus.runs.clear()


def test_unfencing_uses_every_fabric_device_in_addition_to_a_power_switch() -> None:
    """The power switch runs first, and then every unfencing device, on a node that may use it."""
    bus = _bus("n1", "n2", "n3")
    _everywhere(bus, "power")
    _everywhere(bus, "disk1", "fence_scsi")
    _everywhere(bus, "disk2", "fence_scsi")
    client = bus.client("n1")
    bus.fence(client, "n3", "on")
    bus.run()
    assert bus.result(client).get("rc-code") == "0"
    assert _actions(bus) == [("n1", "on", "power"), ("n3", "on", "disk1"), ("n3", "on", "disk2")]


def test_unfencing_fails_if_one_device_fails() -> None:
    bus = _bus("n1", "n2")
    bus.behaviour = lambda node, options: (0.1, BAD if options.get("dev") == "disk2" else GOOD)
    for ident in ("disk1", "disk2", "disk3"):
        _everywhere(bus, ident, "fence_scsi")
    client = bus.client("n1")
    bus.fence(client, "n2", "on")
    bus.run()
    assert bus.result(client).get("rc-code") == "1"


def test_peer_runs_one_ordinary_device_and_all_unfencing_devices() -> None:
    bus = _bus("n1")
    for ident, agent in (("a", "fence_x"), ("b", "fence_x"), ("c", "fence_fabric"), ("d", "fence_fabric")):
        bus.device("n1", ident, agent, dev=ident, pcmk_host_list="n9")
    client = bus.client("n1")
    bus.fence(client, "n9", "on")
    bus.run()
    assert _actions(bus) == [("n1", "on", "a"), ("n1", "on", "c"), ("n1", "on", "d")]


def test_unfencing_with_levels_also_uses_unfencing_devices_outside_them() -> None:
    bus = _bus("n1", "n2")
    for ident, agent in (("a", "fence_x"), ("b", "fence_x"), ("c", "fence_fabric"), ("disk", "fence_scsi")):
        _everywhere(bus, ident, agent)
    bus.cores["n1"].topology.add(LevelKey("target", "n2"), 1, ["a", "c"])
    client = bus.client("n1")
    bus.fence(client, "n2", "on")
    bus.run()
    assert _actions(bus) == [("n1", "on", "a"), ("n1", "on", "c"), ("n2", "on", "disk")]


def test_remapped_reboot_does_not_unfence() -> None:
    """`on` is not sent to unfencing devices, or to devices whose reboot action is `off`."""
    bus = _bus("n1", "n2", "n3")
    _everywhere(bus, "power")
    _everywhere(bus, "stays", pcmk_reboot_action="off")
    _everywhere(bus, "fabric", "fence_fabric")
    _everywhere(bus, "disk", "fence_scsi")
    bus.cores["n1"].topology.add(LevelKey("target", "n3"), 1, ["disk", "stays", "power", "fabric"])
    client = bus.client("n1")
    bus.fence(client, "n3", "reboot")
    bus.run()
    assert bus.result(client).get("rc-code") == "0"
    assert [(action, device) for _, action, device in _actions(bus)] == [
        ("off", "disk"),
        ("off", "stays"),
        ("off", "power"),
        ("off", "fabric"),
        ("on", "power"),
    ]


def test_device_that_the_owner_cannot_use_also_stays_off() -> None:
    bus = _bus("n1", "n2", "n3")
    for ident in ("stays", "also"):
        bus.device("n2", ident, dev=ident, pcmk_reboot_action="off")
    core = bus.cores["n1"]
    key = LevelKey("target", "n3")
    found = FencingConfiguration(levels=[(key, 1, ["stays", "also"])], stay_off=frozenset({"stays", "also"}))
    bus.apply("n1", core.configure(found, bus.now))
    client = bus.client("n1")
    bus.fence(client, "n3", "reboot")
    bus.run()
    assert bus.result(client).get("rc-code") == "0"
    assert _actions(bus) == [("n2", "off", "stays"), ("n2", "off", "also")]


def test_query_reply_marks_actions_disallowed_on_the_target() -> None:
    """As in Pacemaker, the mark is on the device for the action itself, and on a child element for each phase."""
    bus = _bus("n1")
    bus.device("n1", "disk", "fence_scsi")
    bus.device("n1", "power")
    client = bus.client("n1")

    def told(action: str, options: int) -> dict[str, list[str | None]]:
        bus.ask(
            client,
            f'<stonith_command t="stonith-ng" st_op="st_query" st_callopt="{options}"><st_calldata>'
            f'<x st_target="n1" st_device_action="{action}"/></st_calldata></stonith_command>',
        )
        return {
            device.get("id") or "": [part.get("st_action_disallowed") for part in (device, *device)]
            for device in bus.result(client).iter("st_device_id")
        }

    assert told("reboot", 0) == {"disk": ["true", "true", None]}
    assert told("reboot", 2) == {"disk": [None, None, None], "power": [None, None, "true"]}
    assert told("off", 0) == {} and told("on", 0) == {"disk": [None]}
    assert told("on", 2) == {"disk": [None], "power": [None]}


@pytest.mark.parametrize(
    ("mark", "actions", "is_reported"),
    [
        pytest.param("first/1@boot", ["off"], True, id="fenced"),
        pytest.param("first/1@boot", ["on", "off"], True, id="fenced-after-unfencing"),
        pytest.param("first/1@boot", ["off", "on"], False, id="unfenced-since"),
        pytest.param("earlier/1@boot", ["off"], False, id="hashelld-restarted-since"),
        pytest.param("1@boot", ["off"], False, id="upgraded-since"),
    ],
)
def test_respawned_fencer_learns_its_fabric_fencing_from_the_history(mark, actions, is_reported) -> None:
    bus = _bus("n1", "n2")
    bus.cores["n2"] = Fencer("n2", process=Process("first/2@boot", respawned=True))
    _everywhere(bus, "disk", "fence_scsi")
    bus.run()
    controller = bus.client("n2")
    entries = [
        FenceOp(action, "n2", action, "n1", state=State.DONE, completed=100.0 + index, outcome=SUCCESS, mark=mark)
        for index, action in enumerate(actions)
    ]
    bus.apply("n2", bus.cores["n2"].peer_message("n1", broadcast_message(entries), bus.at()))
    reports = [event for event in bus.events[controller] if event.get("st_op") == "st_notify_fence"]
    assert len(reports) == is_reported
