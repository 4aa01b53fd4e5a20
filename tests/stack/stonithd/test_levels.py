"""Fencing levels: which targets they apply to, and how an operation's owner goes through them."""

from __future__ import annotations

from hashell.model.text.xml_format import compact
from hashell.stack.stonithd.topology import LevelKey
from tests.stack.stonithd.bus import BAD, CALL, GOOD, Bus, status, topology


def test_reboot_with_several_devices_turns_all_off_and_then_on() -> None:
    bus = Bus("n1", "n2", "n3")
    topology(bus, ["A", "B"])
    bus.device("n1", "A")
    bus.device("n2", "B")
    client = bus.client("n1")
    bus.fence(client, "n3", "reboot")
    bus.run()
    assert bus.fencing_runs() == [("n1", "off"), ("n2", "off"), ("n1", "on"), ("n2", "on")]
    assert status(bus.result(client)) == ("0", "0")
    (op,) = bus.cores["n2"].history.ops.values()
    assert op.action == "reboot"


def test_failed_on_after_a_successful_off_still_succeeds() -> None:
    bus = Bus("n1", "n3")
    topology(bus, ["A", "B"])
    bus.device("n1", "A")
    bus.device("n1", "B")
    bus.behaviour = lambda node, o: (0.1, BAD if o["action"] == "on" else GOOD)
    client = bus.client("n1")
    bus.fence(client, "n3", "reboot")
    bus.run()
    assert status(bus.result(client)) == ("0", "0")


def test_failed_level_falls_through_to_the_next() -> None:
    bus = Bus("n1", "n2", "n3")
    topology(bus, ["A", "B"], ["C"])
    for device in "ABC":
        bus.device("n1", device, tag=device)
    bus.behaviour = lambda node, o: (0.1, BAD if o["tag"] == "B" else GOOD)
    client = bus.client("n1")
    bus.fence(client, "n3", "reboot")
    bus.run()
    assert [o["tag"] + o["action"] for _, o in bus.runs] == ["Aoff", "Boff", "Boff", "Coff", "Con"]
    assert status(bus.result(client)) == ("0", "0")


def test_hanging_level_does_not_use_up_the_next_levels_timeout() -> None:
    """Three peers could each try the first device until it times out, but the second level must come first."""
    bus = Bus("n1", "n2", "n3", "n4")
    topology(bus, ["A"], ["B"])
    for name in ("n1", "n2", "n4"):
        bus.device(name, "A", tag="A")
        bus.device(name, "B", tag="B")
    bus.behaviour = lambda node, o: None if o["tag"] == "A" else (0.1, GOOD)
    client = bus.client("n1")
    bus.fence(client, "n3", "reboot", timeout=60)
    bus.run()
    assert [o["tag"] for _, o in bus.runs] == ["A", "B", "B"] and status(bus.result(client)) == ("0", "0")


def test_other_peers_are_asked_when_all_levels_have_failed() -> None:
    """Devices that the first peer switched off stay off; only the failed actions are repeated."""
    bus = Bus("n1", "n2", "n3")
    topology(bus, ["A", "B"], ["C"])
    once = {f"pcmk_{action}_retries": "1" for action in ("off", "on", "reboot")}
    for name in ("n1", "n2"):
        for tag in "ABC":
            bus.device(name, tag, tag=tag, **once)
    bus.behaviour = lambda node, o: (0.1, BAD if node == "n1" and o["tag"] != "A" else GOOD)
    client = bus.client("n1")
    bus.fence(client, "n3", "reboot")
    bus.run()
    assert [node + o["tag"] + o["action"] for node, o in bus.runs] == [
        "n1Aoff",
        "n1Boff",
        "n1Coff",
        "n1Creboot",
        "n2Boff",
        "n1Aon",
        "n2Bon",
    ]
    assert status(bus.result(client)) == ("0", "0")


def test_devices_are_appended_to_a_level_without_duplicates() -> None:
    """Using a device twice in one level could only cause a failure."""
    top = Bus("n1").cores["n1"].topology
    key = LevelKey("target", "n3")
    for devices in (["A"], ["B", "A"], ["C", "C"]):
        assert top.add(key, 1, devices)
    assert top.levels_for("n3") == {1: ["A", "B", "C"]}


def test_levels_added_by_clients_last_until_the_cib_levels_change() -> None:
    top = Bus("n1").cores["n1"].topology
    key = LevelKey("target", "n3")
    top.replace_cib([(key, 1, ["A"])])
    assert top.add(key, 1, ["B"]) and top.add(key, 2, ["C"])
    top.replace_cib([(key, 1, ["A"])])
    assert top.levels_for("n3") == {1: ["A", "B"], 2: ["C"]}
    top.replace_cib([(key, 1, ["D"])])
    assert top.levels_for("n3") == {1: ["D"]}
    top.replace_cib([])
    assert top.levels_for("n3") == {}


def test_levels_are_selected_by_name_pattern_and_attribute() -> None:
    bus = Bus("n1")
    top = bus.cores["n1"].topology
    assert not top.add(LevelKey("target", "x"), 10, ["A"]) and not top.add(LevelKey("target", "x"), 1, [])
    top.add(LevelKey("attribute", "rack=1"), 1, ["R"])
    top.add(LevelKey("pattern", "^n[0-9]+$"), 2, ["P2"])
    top.add(LevelKey("pattern", "^n[0-9]+$"), 1, ["P1"])
    top.add(LevelKey("pattern", "(("), 1, ["broken"])
    top.attributes = {"x": {"rack": "1"}}
    assert top.levels_for("N3") == {} and top.levels_for("n3") == {1: ["P1"], 2: ["P2"]}
    assert top.levels_for("x") == {1: ["R"]} and top.levels_for("y") == {}
    top.remove(LevelKey("pattern", "^n[0-9]+$"), 0)
    assert top.levels_for("n3") == {}
    top.attributes = {"x": {"rack": "1"}, "z": {"rack": "One"}}
    top.add(LevelKey("attribute", "rack=one"), 1, ["R"])
    assert top.levels_for("z") == {}
    top.add(LevelKey("target", "Z"), 1, ["upper"])
    assert top.levels_for("z") == {1: ["upper"]}
    top.add(LevelKey("target", "z"), 1, ["lower"])
    assert top.levels_for("z") == {1: ["lower"]} and top.levels_for("Z") == {1: ["upper"]}


def test_clients_register_and_remove_devices_and_levels() -> None:
    bus = Bus("n1")
    client = bus.client("n1")
    register = (
        '<st_calldata><st_device_id id="X" agent="fence_x" namespace="stonith-ng">'
        '<attributes pcmk_host_list="zz"/></st_device_id></st_calldata>'
    )
    bus.ask(client, '<stonith_set_notification st_op="st_notify" st_notify_activate="st_level_add"/>')
    bus.answers.clear()
    bus.ask(client, CALL.format("st_device_register", 4096, register))
    assert status(bus.result(client)) == ("0", "0") and "X" in bus.cores["n1"].table.devices
    level = '<st_calldata><fencing-level id="1" index="1" target="victim" devices="X"/></st_calldata>'
    bus.ask(client, CALL.format("st_level_add", 4096, level))
    assert status(bus.result(client)) == ("0", "0")
    assert compact(bus.events[client][-1]).endswith(
        '<st_calldata><st_level_add st_device_id="victim[1]"/></st_calldata></notify>'
    )
    bus.ask(client, CALL.format("st_level_remove", 4096, level))
    assert bus.cores["n1"].topology.levels_for("victim") == {}
    bus.answers.clear()
    bus.ask(client, CALL.format("st_device_remove", 4096, '<st_calldata><st_device_id id="X"/></st_calldata>'))
    assert status(bus.result(client)) == ("0", "0") and not bus.cores["n1"].table.devices
