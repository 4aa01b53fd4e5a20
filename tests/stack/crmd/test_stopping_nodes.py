"""Nodes that want to stop while the DC changes: what they still run must not run twice, and who went in order is not
fenced."""

from __future__ import annotations

from copy import deepcopy

import pytest
from lxml import etree

from hashell.model.events import EventId
from hashell.model.operation import Operation
from hashell.stack.crmd.compat import inherited_resources
from hashell.stack.crmd.effects import AttrdUpdate
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.engine import TransitionEngine
from hashell.stack.effects import AskCib, Effect, LogLine
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.stack.crmd.unmet_nodes import FENCE, fenced

NAMES = "abc"


class SlowWorld(PerfectWorld):
    def operation_time(self) -> float:
        return 0.8


def world_of() -> SlowWorld:
    """n3 is the DC, n2 the next, and each node runs something."""
    world = SlowWorld(3, listed=True, scheduler=decide)
    world.start(1, 2, 3)
    world.run_until(world.settled, 60)
    assert world.dc() == "n3"
    world.configure("crm_config", FENCE)
    agents = "".join(f'<primitive id="{name}" class="ocf" provider="heartbeat" type="Dummy"/>' for name in NAMES)
    world.configure("resources", f'<resources><primitive id="F" class="stonith" type="fence_x"/>{agents}</resources>')
    world.run_until(lambda: world.settled() and all(world.holders(name) for name in NAMES), 60)
    assert all(machine.active for machine in world.machines.values())
    return world


def test_a_node_that_is_lost_before_it_could_stop_is_fenced() -> None:
    """Another DC than the one that it asked has written its state meanwhile."""
    world = world_of()
    world.hosts[1].do(lambda core: core.shutdown(world.now))
    world.run(0.1)
    world.crash(3, machine=False)
    world.start(3)
    new = world.hosts[2]
    world.run_until(lambda: new.core.ctx.is_dc and new.core.state is State.TE, 60)
    world.run(0.1)  # its stop has begun
    world.hosts.pop(1).alive = False  # cut off: what it runs runs on
    kept = list(world.machines[1].active)
    world._views()
    assert kept
    for _ in range(200):
        world.run(0.1)
        assert all(len(world.holders(name)) < 2 for name in NAMES)
    assert "n1" in fenced(world) and all(world.holders(name) for name in NAMES)


def test_so_is_one_of_which_the_cib_that_wins_knows_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    """That of a node which has just started: more of the new DC's first writes change something there, and count."""
    world = world_of()
    world.hosts[3].do(lambda core: core.shutdown(world.now))
    world.run(0.1)
    send, apply = world.send_peer, world._apply

    def boasting(node_id: int, element: etree._Element, to: str | None) -> None:
        for generation in element.iter("generation_tuple") if node_id == 1 else ():
            generation.set("num_updates", "9999")
        send(node_id, element, to)

    def forgetting(node_id: int, asked: AskCib, text: bytes | None) -> None:
        if asked.op == "cib_sync":
            world.cib.findall("status")[0].clear()
        apply(node_id, asked, text)

    monkeypatch.setattr(world, "send_peer", boasting)
    monkeypatch.setattr(world, "_apply", forgetting)
    world.hosts.pop(3).alive = False
    world._views()
    world.run(20)
    assert fenced(world) == ["n3"] and all(len(world.holders(name)) == 1 for name in NAMES)


def test_a_dc_without_quorum_stops_nothing_on_lost_nodes_that_its_cib_calls_members(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    world = world_of()
    monkeypatch.setattr("hashell.stack.crmd.node_state.NodeStates.write_loss", lambda *_: None)
    world.trace.clear()
    world.hosts.pop(1).alive = False
    world.freeze(2)
    world.run(10)
    assert not world.machines[3].active
    assert not [to for _, to, message in world.trace if to != "n3" and message.get("crm_task") == "lrm_invoke"]


def test_a_dc_that_stopped_in_order_is_not_fenced_by_one_that_came_after_its_wish() -> None:
    world = world_of()
    dc = world.hosts[3]
    dc.do(lambda core: core.shutdown(world.now))
    world.run(0.1)
    world.crash(2, machine=False)
    world.run(0.5)
    world.crash(1, machine=False)
    world.start(1, 2)
    for _ in range(300):
        world.run(0.1)
        world.reap()
    assert dc.exit_code == 0
    assert fenced(world) == [] and dc.fencing == []
    assert world.settled() and all(len(world.holders(name)) == 1 for name in NAMES)


def test_a_node_stops_what_its_controller_left_behind_however_soon_it_has_to_go() -> None:
    """The controller was started anew and has joined, but what runs there is still being found out."""
    world = world_of()
    world.crash(1, machine=False)
    world.run(0.5)
    world.start(1)
    host = world.hosts[1]
    world.run_until(lambda: host.operations != [], 60)
    assert world.machines[1].active
    host.do(lambda core: core.shutdown(world.now))
    for _ in range(200):
        world.run(0.1)
        world.reap()
        assert all(len(world.holders(name)) < 2 for name in NAMES)
    assert host.exit_code == 0 and not world.machines[1].active
    assert fenced(world) == [] and all(world.holders(name) for name in NAMES)


@pytest.mark.parametrize("runs", [True, False])
def test_a_controller_for_a_stop_stays_until_a_hasty_dc_knows_what_runs(
    monkeypatch: pytest.MonkeyPatch, runs: bool
) -> None:
    """The original's DC does not wait for the probes."""
    world = world_of()
    monkeypatch.setattr(TransitionEngine, "_has_pending_probes", lambda *_: False)
    world.crash(1, machine=False)
    if not runs:
        world.machines[1].active.clear()
    world.start(1)
    host = world.hosts[1]
    host.core.startup.inherit()
    world.run_until(lambda: not host.alive, 60)
    assert host.exit_code == 0 and not world.machines[1].active
    world.run(20)
    assert all(len(world.holders(name)) == 1 for name in NAMES) and "n1" not in fenced(world)


def test_the_original_hears_of_no_wish_before_the_probes_have_ended(monkeypatch: pytest.MonkeyPatch) -> None:
    world = world_of()
    monkeypatch.setattr(inherited_resources, "THEIRS", world.hosts[1].core.ctx.dc_implementation)
    monkeypatch.setattr(world, "operation_time", lambda: 15.0)
    world.crash(1, machine=False)
    world.start(1)
    host, told = world.hosts[1], len(world.trace)
    world.run(3)
    host.do(lambda core: core.shutdown(world.now))
    world.run(10)
    assert "req_shutdown" not in [message.get("crm_task") for _, _, message in world.trace[told:]]
    world.run_until(lambda: not host.alive, 300)
    assert host.exit_code == 0 and not world.machines[1].active


@pytest.mark.parametrize("stopping", [False, True])
def test_the_original_is_told_at_the_join_what_the_dead_controller_had_running(
    monkeypatch: pytest.MonkeyPatch, stopping: bool
) -> None:
    """It may still have that one's wish to stop, and would send the node away with its probes."""
    world = world_of()
    running = sorted(world.machines[1].active)
    monkeypatch.setattr(inherited_resources, "THEIRS", world.hosts[1].core.ctx.dc_implementation)
    if stopping:
        world.hosts[1].do(lambda core: core.shutdown(world.now))
        world.run_until(lambda: any(op.action == "stop" for op in world.hosts[1].core.lrm.state.running.values()), 60)
        world.run(0.2)
    world.crash(1, machine=False)
    world.start(1)
    host, told = world.hosts[1], len(world.trace)
    host.core.startup.inherit()
    world.run_until(lambda: host.core.state is State.NDC, 60)
    confirmation = next(m for _, _, m in world.trace[told:] if m.find(".//node_state[@uname='n1']/lrm") is not None)
    tasks = [m.get("crm_task") for node, _, m in world.trace[told:] if node == 1]
    assert tasks.index("req_shutdown") < tasks.index("join_confirm"), "or services would be brought back first"
    ops = {op.get("operation_key"): op.get("op-status") for op in confirmation.iter("lrm_rsc_op")}
    assert ops == {f"{name}_{task}_0": "0" for name in running for task in ("monitor", "start")}
    world.run_until(lambda: not host.alive, 60)
    assert all(key.endswith(("_stop_0", "_monitor_0")) for key in host.operations)
    assert host.exit_code == 0 and not world.machines[1].active and "n1" not in fenced(world)


def test_only_the_monitor_of_what_was_being_stopped_is_refused() -> None:
    """Others are ordered of a node that leaves, too, and a refusal ends the transition each time."""
    core = world_of().hosts[1].core
    core.ctx.shutting_down = True
    core.lrm.state.inherited = {name: etree.Element("lrm_resource") for name in ("going", "unmanaged")}
    core.lrm.state.going = {"going"}
    assert [
        core.lrm._is_barred_by_shutdown(Operation(name, "monitor", 10000, "")) for name in ("going", "unmanaged", "a")
    ] == [True, False, False]


def test_a_node_that_is_lost_while_it_stops_what_it_has_inherited_is_fenced(monkeypatch: pytest.MonkeyPatch) -> None:
    """By the CIB alone, as the original decides it: the node is marked as one that leaves."""
    world = world_of()
    monkeypatch.setattr(inherited_resources, "THEIRS", world.hosts[1].core.ctx.dc_implementation)
    world.crash(1, machine=False)
    world.start(1)
    world.hosts[1].core.startup.inherit()
    world.run_until(lambda: bool(world.cib.xpath("//node_state[@id=1]//*[@operation='stop'][@op-status=-1]")), 60)
    cib = deepcopy(world.cib)
    for other in cib.xpath("//node_state[@id=1]//lrm_resource[not(*[@operation='stop'][@op-status=-1])]"):
        other.getparent().remove(other)
    assert cib.xpath("//node_state[@id=1]//nvpair[@name='shutdown']")
    for name, value in (("in_ccm", "0"), ("crmd", "0"), ("join", "down"), ("expected", "down")):
        cib.find("status/node_state[@id='1']").set(name, value)
    assert decide(cib, 1).xpath("//crm_event[@operation='stonith'][@on_node='n1']")


@pytest.mark.parametrize("recorded", ["true", "false"])
def test_without_pending_records_nothing_inherited_is_monitored(monkeypatch: pytest.MonkeyPatch, recorded: str) -> None:
    """It may be stopping, and its monitor would fail."""
    world = world_of()
    pair = f'<meta_attributes id="d"><nvpair id="r" name="record-pending" value="{recorded}"/></meta_attributes>'
    world.cib.find("configuration").append(etree.fromstring(f"<op_defaults>{pair}</op_defaults>"))
    monkeypatch.setattr(inherited_resources, "THEIRS", world.hosts[1].core.ctx.dc_implementation)
    world.crash(1, machine=False)
    world.start(1)
    host = world.hosts[1]
    host.core.startup.inherit()
    world.run_until(lambda: host.core.state is State.NDC, 60)
    state = host.core.lrm.state
    assert state.inherited and state.going == ({*state.inherited} if recorded == "false" else set())
    world.run_until(lambda: not host.alive, 120)
    assert host.exit_code == 0 and not world.machines[1].active


@pytest.mark.parametrize("node", [1, 3], ids=["member", "dc"])
def test_a_controller_crash_ends_the_shutdown_request_and_keeps_other_attributes(node: int) -> None:
    world = world_of()
    names = f"//node_state[@id={node}]//nvpair/@name"
    world.hosts[node]._attributes(AttrdUpdate(world.name(node), (("pingd", "1"),)))
    world.hosts[node].do(lambda core: core.shutdown(world.now))
    world.run(0.1)
    assert world.cib.xpath(names) == ["#feature-set", "pingd", "shutdown"]
    world.crash(node, machine=False)
    world.run(0.1)
    assert world.cib.xpath(names) == ["#feature-set", "pingd"]
    world._views()
    world.run(0.1)
    assert world.cib.xpath(names) == []


def test_a_joined_node_that_a_former_dc_records_as_lost_is_not_fenced() -> None:
    world = world_of()
    world.configure("status", '<node_state id="1" in_ccm="0" crmd="0" join="down"/>')
    world.hosts[3].do(lambda core: core.timer("recheck", world.now))
    world.run(5)
    assert world.settled() and not fenced(world)


@pytest.mark.parametrize("marked", [True, False], ids=["current-dc", "older-dc"])
def test_a_restarted_controller_refuses_a_stop_planned_for_its_predecessor(marked: bool) -> None:
    world = world_of()
    world.hosts[1].do(lambda core: core.shutdown(world.now))
    world.run(0.1)
    stop = next(message for _, to, message in world.trace if to == "n1" and message.xpath("//*[@operation='stop']"))
    if not marked:
        del stop.attrib["target-mark"]
    world.crash(1, machine=False)
    world.start(1)
    world.hosts[1].do(lambda core: core.peer_message("n3", stop, world.now))
    assert bool(world.hosts[1].operations) != marked


def test_a_shutdown_that_stops_waiting_for_probes_reports_the_resources(monkeypatch: pytest.MonkeyPatch) -> None:
    host = world_of().hosts[1]
    monkeypatch.setattr(host.core.lrm.state, "list_unprobed", lambda **_: ["db"])
    inherited = host.core.router.inheritance
    assert inherited.delays_shutdown()
    while not inherited.look():
        assert not list_warnings(host.core.ctx.out)
    (warning,) = list_warnings(host.core.ctx.out)
    assert (warning.event.id, warning.event["resources"]) == (EventId.SHUTDOWN_UNPROBED, "db")


def list_warnings(effects: list[Effect]) -> list[LogLine]:
    return [effect for effect in effects if isinstance(effect, LogLine) and effect.level == "warning"]
