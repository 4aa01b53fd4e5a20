"""When operations enter and leave the table of operations in flight, as seen in the DC's decisions."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.operation import DEFAULT_TIMEOUT_MS, TransitionKey
from hashell.stack.crmd.controller import Controller
from hashell.stack.crmd.effects import RequestFencing
from hashell.stack.crmd.graph.in_flight import SentAction
from hashell.stack.crmd.graph.transition import Action, unpack
from hashell.stack.crmd.membership.peers import JoinPhase
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.engine import RECHECK_TIMER
from tests.stack.crmd.holds.cibs import ONE, R, cluster

UUID = "b" * 36
TIMEOUT = DEFAULT_TIMEOUT_MS / 1000
FENCE = '<crm_event id="1" operation="stonith" on_node="n2" on_node_uuid="2"/>'


@pytest.fixture
def dc() -> Controller:
    """Return the DC n3, which has no quorum."""
    core = Controller(3, "n3", lambda: (0, 0), lambda: UUID)
    members = [(1, "n1"), (3, "n3")]
    core.ctx.peers.set_members(members, 1.0)
    core.ctx.peers.set_online(members, 0.0, 1.0)
    core.ctx.state, core.ctx.is_dc = State.TE, True
    core.te.take_over(UUID)
    return core


def operation(number: int, task: str, resource: str, node: str, agent: str = "Dummy") -> str:
    return (
        f'<rsc_op id="{number}" operation="{task}" operation_key="{resource}_{task}_0" on_node="{node}">'
        f'<primitive id="{resource}" class="ocf" provider="pacemaker" type="{agent}"/></rsc_op>'
    )


def start_transition(dc: Controller, *actions: str) -> Action:
    """Replace the current transition with one of independent actions, and return action 1."""
    dc.te.restart("test")
    synapses = "".join(f"<synapse><action_set>{action}</action_set></synapse>" for action in actions)
    dc.te.start(unpack(etree.fromstring(f'<transition_graph transition_id="7">{synapses}</transition_graph>')))
    return dc.te.graph.actions[1]


def is_held_behind(dc: Controller, task: str) -> bool:
    """Return whether the DC holds back a start of r while n1 reports `task` as running."""
    dc.te.interlocks.read(cluster(R, "", ONE, "r", task))
    return not start_transition(dc, operation(1, "start", "r", "n1")).executed


def test_an_inherited_operation_keeps_its_deadline_across_transitions(dc: Controller) -> None:
    assert is_held_behind(dc, "stop")
    dc.ctx.now = TIMEOUT - 1
    assert is_held_behind(dc, "stop")
    assert dc.ctx.timers[RECHECK_TIMER].deadline == TIMEOUT
    dc.ctx.now = TIMEOUT
    assert not is_held_behind(dc, "stop")


def test_a_stop_does_not_get_the_deadline_of_the_demotion_before_it(dc: Controller) -> None:
    assert is_held_behind(dc, "demote")
    dc.ctx.now = TIMEOUT
    assert is_held_behind(dc, "stop")


def test_a_reelected_dc_does_not_apply_a_deadline_from_its_earlier_term(dc: Controller) -> None:
    assert is_held_behind(dc, "stop")
    dc.te.stop()
    dc.ctx.now = 3600.0
    dc.te.take_over(UUID)
    assert is_held_behind(dc, "stop")


def test_a_stop_that_finishes_while_its_node_joins_does_not_time_out(dc: Controller) -> None:
    dc.te.interlocks.read(etree.Element("cib"))
    stop = start_transition(dc, operation(1, "stop", "r", "n1"), operation(2, "stop", "slow", "n2"))
    timer = dc.te.in_flight[SentAction][stop].timer
    peer = dc.ctx.peers.get("n1")
    peer.phase, peer.takes_orders = JoinPhase.WELCOMED, True
    dc.te.restart("Node join")
    dc.te.handle_join_offered()
    result = {"transition-key": str(TransitionKey(1, 7, 0, UUID)), "op-status": "0", "rc-code": "0"}
    dc.results.record("1", etree.Element("lrm_rsc_op", result))
    dc.te.action_timeout(timer, lambda: None)
    dc.te.action_timeout(timer, lambda: None)
    assert not stop.failed and not dc.te.graph.complete


def test_a_stalled_connection_is_not_reported_as_delaying_the_next_transition(dc: Controller) -> None:
    start_transition(dc, operation(1, "start", "far", "n1", "remote"), operation(2, "start", "r", "n2"))
    dc.te.check_slow_remotes()
    dc.te.restart("Configuration change")
    assert {wait.operation: wait.blocks_all for wait in dc.waits()} == {"far_start_0": False, "r_start_0": True}


@pytest.mark.parametrize(("resigns", "requests"), [(False, 1), (True, 2)])
def test_a_fencing_request_outlives_its_transition_but_not_the_dc(dc: Controller, resigns: bool, requests: int) -> None:
    start_transition(dc, FENCE)
    if resigns:
        dc.role.release()
        dc.te.take_over(UUID)
    start_transition(dc, FENCE)
    assert sum(isinstance(effect, RequestFencing) for effect in dc.ctx.out) == requests


def test_a_start_in_flight_conflicts_with_starts_on_other_nodes(dc: Controller) -> None:
    start = start_transition(dc, operation(1, "start", "r", "n1"), operation(2, "start", "s", "n2"))
    assert dc.te.in_flight.find_conflicting_starts(["n1", "n3"], 0.0) == {("n3", "r")}
    dc.te.confirm(start)
    assert not dc.te.in_flight.find_conflicting_starts(["n1", "n3"], 0.0)
