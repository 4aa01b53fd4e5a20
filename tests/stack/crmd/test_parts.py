"""The pure parts of the controller: state table, graphs, CIB findings, limits, options."""

from __future__ import annotations

import contextlib

import pytest
from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.model.operation import Operation, OperationResult, TransitionKey
from hashell.model.operation.history import AgentTraits, record, was_active
from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import AgentId
from hashell.stack.crmd.context import Context, can_join_dc
from hashell.stack.crmd.effects import AttrdUpdate
from hashell.stack.crmd.executor.history import ExecutorState, Resource
from hashell.stack.crmd.graph import transition as graphs
from hashell.stack.crmd.graph.transition import Completion, GraphError, unpack
from hashell.stack.crmd.membership.peers import JoinPhase, Peer, PeerTable, set_phase
from hashell.stack.crmd.node_state import NodeStates, node_state
from hashell.stack.crmd.options import Options, parse_seconds
from hashell.stack.crmd.state_tables import ACTIONS, NEXT_STATE, PRIORITY, State, step
from hashell.stack.crmd.transition.abort_detection import AbortReason, Finding, Removed, Result, analyze_diff, touches
from hashell.stack.crmd.transition.engine import TransitionEngine
from hashell.stack.crmd.transition.results import Results
from hashell.stack.crmd.transition.throttle import Mode, Throttle, load_mode
from hashell.stack.effects import AskCib

KEY = "4:5:0:fdf62400-faff-4935-bc70-b7fc010cbff8"

# The state table


def test_every_input_has_a_line_for_every_state() -> None:
    assert len(NEXT_STATE) == len(ACTIONS) == 21 * len(State)
    assert {action for actions in ACTIONS.values() for action in actions} <= set(PRIORITY)


@pytest.mark.parametrize(
    ("state", "event", "following", "some"),
    [
        (State.STA, "PENDING", State.PEN, "CL_JOIN_QUERY"),
        (State.PEN, "DC_TIMEOUT", State.ELEC, "ELECTION_VOTE"),
        (State.ELEC, "ELECTION_DC", State.INT, "DC_TAKEOVER"),
        (State.IDLE, "NODE_JOIN", State.INT, "TE_HALT"),
        (State.TE, "STOP", State.STO, "EXIT_0"),
        (State.NDC, "JOIN_OFFER", State.PEN, "CL_JOIN_REQUEST"),
        (State.REL, "RELEASE_SUCCESS", State.PEN, "LOG"),
    ],
)
def test_table(state: State, event: str, following: State, some: str) -> None:
    reached, actions = step(state, event)
    assert reached is following and some in actions
    assert list(actions) == sorted(actions, key=PRIORITY.index)


# Graphs

GRAPH = """<transition_graph cluster-delay="60s" stonith-timeout="30s" batch-limit="0" transition_id="4">
<synapse id="0"><action_set><rsc_op id="1" operation="monitor" operation_key="a_monitor_0" on_node="n1"/></action_set>
<inputs/></synapse>
<synapse id="1"><action_set><rsc_op id="2" operation="start" operation_key="a_start_0" on_node="n1"/></action_set>
<inputs><trigger><rsc_op id="1"/></trigger></inputs></synapse>
<synapse id="2" priority="1000000"><action_set><pseudo_event id="3" operation="x" operation_key="x"/></action_set>
<inputs><trigger><rsc_op id="2"/></trigger></inputs></synapse></transition_graph>"""


def fire(transition: graphs.Transition) -> list[int]:
    fired = []
    for synapse in transition.ready(lambda action: True):
        for action in synapse.actions:
            transition.execute(action)
            fired.append(action.id)
    return fired


def test_graph_order_failure_and_abort() -> None:
    transition = unpack(etree.fromstring(GRAPH))
    assert (transition.id, transition.cluster_delay, transition.stonith_timeout) == (4, 60.0, 30.0)
    assert fire(transition) == [1] and fire(transition) == []
    transition.confirm(transition.actions[1])
    assert fire(transition) == [2]
    transition.confirm(transition.actions[2])
    transition.fail(transition.actions[2])
    assert fire(transition) == [3], "infinite priority fires even after a failure"


def test_an_aborted_graph_starts_nothing_real() -> None:
    transition = unpack(etree.fromstring(GRAPH))
    transition.abort(1000000, Completion.RESTART, "test")
    transition.abort(5, Completion.DONE, "weaker")
    assert fire(transition) == []
    assert (transition.completion, transition.abort_reason) == (Completion.RESTART, "test")


def test_the_limit_of_overloaded_nodes_is_none_for_fencing() -> None:
    """A device that hangs would keep everything from starting, and a start that takes long the fencing."""
    fencing = '<crm_event id="{}" operation="stonith" operation_key="stonith-n3-reboot" on_node="n3"/>'
    synapse = '<synapse id="{}"><action_set>{}</action_set><inputs/></synapse>'
    begin, others = GRAPH.split("<synapse", 1)
    first, last = (synapse.format(number, fencing.format(number)) for number in (8, 9))
    text = f"{begin}{first}<synapse{others}".replace("</transition_graph>", f"{last}</transition_graph>")
    transition = unpack(etree.fromstring(text.replace('batch-limit="0"', 'batch-limit="1"')))
    assert fire(transition) == [8, 1, 9]


@pytest.mark.parametrize(
    "text",
    ["<graph/>", "<transition_graph/>", '<transition_graph transition_id="x"/>', GRAPH.replace('id="1"', 'id="one"')],
)
def test_unusable_graphs_are_refused(text: str) -> None:
    with pytest.raises(GraphError):
        unpack(etree.fromstring(text))


# Changes of the CIB


def diff(*changes: str) -> etree._Element:
    return etree.fromstring(f'<diff format="2">{"".join(changes)}</diff>')


STATUS = "/cib/status/node_state[@id='1']"


@pytest.mark.parametrize(
    ("change", "kind"),
    [
        ('<change operation="create" path="/cib/configuration/resources"><primitive id="a"/></change>', AbortReason),
        (f'<change operation="delete" path="{STATUS}/transient_attributes[@id=\'1\']"/>', AbortReason),
        (f'<change operation="delete" path="{STATUS}/lrm[@id=\'1\']"/>', AbortReason),
        (
            f"<change operation=\"create\" path=\"{STATUS}/lrm[@id='1']/lrm_resources/lrm_resource[@id='a']\">"
            '<lrm_rsc_op id="a_last_0"/></change>',
            Result,
        ),
        (
            f"<change operation=\"delete\" path=\"{STATUS}/lrm[@id='1']/lrm_resources/lrm_resource[@id='a']"
            "/lrm_rsc_op[@id='a_monitor_10000']\"/>",
            Removed,
        ),
        ('<change operation="move" path="/cib/configuration/constraints/rsc_location[@id=\'l\']"/>', None),
        (
            f'<change operation="modify" path="{STATUS}"><change-result><node_state id="1"/></change-result></change>',
            None,
        ),
    ],
)
def test_findings(change: str, kind: type[Finding] | None) -> None:
    found = analyze_diff(diff(change), lambda node: False, busy=False)
    assert [type(f) for f in found] == ([kind] if kind else [])


def test_departures_that_were_expected_are_no_reason() -> None:
    change = f'<change operation="delete" path="{STATUS}/transient_attributes[@id=\'1\']"/>'
    assert analyze_diff(diff(change), lambda node: node == "1", busy=False) == []


def test_a_new_history_of_several_resources_is_a_refresh() -> None:
    change = (
        f'<change operation="create" path="{STATUS}"><lrm id="1"><lrm_resources>'
        '<lrm_resource id="a"><lrm_rsc_op id="a_last_0"/></lrm_resource><lrm_resource id="b"/>'
        "</lrm_resources></lrm></change>"
    )
    assert analyze_diff(diff(change), lambda node: False, busy=False) == [AbortReason("History refresh")]
    (result,) = analyze_diff(diff(change), lambda node: False, busy=True)
    assert isinstance(result, Result) and result.node_id == "1"


def test_the_first_reason_ends_the_walk() -> None:
    config = '<change operation="create" path="/cib/configuration/resources"><primitive id="a"/></change>'
    assert len(analyze_diff(diff(config, config), lambda node: False, busy=False)) == 1


def test_touched_sections() -> None:
    path = "/cib/configuration/crm_config/cluster_property_set[@id='x']"
    assert touches(diff(f'<change operation="delete" path="{path}"/>'), "crm_config")
    assert not touches(diff(f'<change operation="delete" path="{path}"/>'), "status")
    created = '<change operation="create" path="/cib"><configuration><crm_config/></configuration></change>'
    assert touches(diff(created), "crm_config")


# Limits, options, peers


@pytest.mark.parametrize(("load", "mode"), [(0.1, Mode.NONE), (2.0, Mode.LOW), (3.0, Mode.MEDIUM), (9.0, Mode.HIGH)])
def test_load_modes(load: float, mode: Mode) -> None:
    assert load_mode(load, 2, 0.8) is mode


def test_limits() -> None:
    throttle = Throttle(local_limit=8)
    assert throttle.job_limit("n1") == 4, "a node that said nothing counts as a little busy"
    for mode, limit in ((0, 8), (1, 4), (16, 2), (256, 1), (4096, 1)):
        throttle.said("n1", str(mode), "8")
        assert throttle.job_limit("N1") == limit
    assert throttle.batch_limit(0, 4) == 1
    throttle.said("n1", "rubbish", "rubbish")
    assert throttle.job_limit("n1") == 4


@pytest.mark.parametrize(
    ("text", "expected"),
    [("20", 20), ("20s", 20), ("2min", 120), ("500ms", 0.5), ("1h", 3600), ("", 7), (None, 7), ("soon", 7)],
)
def test_durations(text: str | None, expected: float) -> None:
    assert parse_seconds(text, 7) == expected


def test_renamed_options_override_their_older_names() -> None:
    config = etree.fromstring(
        '<crm_config><cluster_property_set id="a"><nvpair name="stonith-max-attempts" value="5"/>'
        '<nvpair name="fencing-max-attempts" value="3"/><nvpair name="fencing-reaction" value="panic"/>'
        "</cluster_property_set></crm_config>"
    )
    options = Options.read(config)
    assert (options.stonith_max_attempts, options.fence_reaction) == (3, "panic")


def test_options_and_scores() -> None:
    config = etree.fromstring(
        '<crm_config><cluster_property_set id="a" score="1"><nvpair name="dc-deadtime" value="3s"/>'
        '<nvpair name="stonith-max-attempts" value="0"/><nvpair name="load-threshold" value="50%"/>'
        '</cluster_property_set><cluster_property_set id="b"><nvpair name="dc-deadtime" value="9s"/>'
        "</cluster_property_set></crm_config>"
    )
    options = Options.read(config)
    assert (options.dc_deadtime, options.stonith_max_attempts, options.load_threshold) == (3, 10, 0.5)
    assert Options.read(None) == Options()


def test_join_phases_go_forward_one_by_one() -> None:
    peer = Peer("n", 1)
    set_phase(peer, JoinPhase.INTEGRATED)
    assert peer.phase is JoinPhase.NONE
    for phase in (JoinPhase.WELCOMED, JoinPhase.INTEGRATED, JoinPhase.FINALIZED, JoinPhase.CONFIRMED, JoinPhase.NACK):
        set_phase(peer, phase)
        assert peer.phase is phase


def test_peer_views_and_node_state() -> None:
    table = PeerTable()
    table.set_members([(1, "n1"), (2, "n2")], 100.5)
    table.set_online([(1, "n1")], 1.5, 101.5)
    assert table.active_names() == ["n1"]
    state = node_state(table.all()[0], "o", "cluster", "peer", "join", "expected")
    assert etree.tostring(state).decode() == (
        '<node_state id="1" uname="n1" in_ccm="100" crmd="101" join="down" crm-debug-origin="o"/>'
    )
    table.set_online([], 2, 102)
    assert node_state(table.all()[0], "o", "cluster", "peer").get("in_ccm") == "1"
    table.set_members([], 103)
    assert node_state(table.all()[0], "o", "cluster").get("in_ccm") == "0"
    assert table.get("N1") is table.by_id("1")


def test_a_node_that_was_only_glimpsed_is_never_written_down_as_safely_gone() -> None:
    """A state without `expected` reads as down for sure: what such a node runs would be started elsewhere."""
    context = Context(1, "n1")
    table = context.peers
    table.set_members([(1, "n1"), (2, "n2"), (3, "n3")], 100)
    table.set_online([(1, "n1"), (3, "n3")], 0.5, 100)
    table.set_members([(1, "n1")], 101)
    table.set_online([(1, "n1")], 1.5, 101)
    gone = table.by_id("3")
    assert gone is not None
    gone.expected = "member"
    written = NodeStates(context, TransitionEngine(context, lambda _message: None, lambda _action: None))
    states, glimpsed = written.build_all_states("o")
    assert [s.get("uname") for s in states] == ["n1", "n3"] and [s.get("uname") for s in glimpsed] == ["n2"]
    context.out.clear()
    written.write_all()
    asked = [e for e in context.out if isinstance(e, AskCib) and "status" in e.section]
    made = [e for e in asked if e.options & CallOption.CAN_CREATE]
    kept = [e for e in asked if e.options == CallOption.XPATH]
    assert not any(n.get("uname") == "n2" for e in made for n in e.element) and [
        e.element.get("uname") for e in kept
    ] == ["n2"]


def test_a_failure_from_outside_counts_once() -> None:
    context = Context(1, "n1")
    context.peers.set_members([(1, "n1")], 100)
    results = Results(context, TransitionEngine(context, lambda _message: None, lambda _action: None))
    key = str(TransitionKey(0, -1, 0, KEY.rpartition(":")[2]))
    failed = Operation("d", "asyncmon", 0, key, OperationResult(1, ExecStatus.DONE))
    records = record(failed, "n1", "controld_update_resource_history", AgentTraits())
    assert [element.get("id") for element in records] == ["d_last_failure_0", "d_last_0"]
    for element in records:
        results.record("1", element)
    counts = [e for e in context.out if isinstance(e, AttrdUpdate)]
    assert [dict(e.values)["fail-count-d#asyncmon_0"] for e in counts] == ["value++"]


@pytest.mark.parametrize(
    ("dc", "joiner", "fits"),
    [
        ("3.20.0", "3.20.1", True),
        ("3.20.0", "3.21", True),
        ("3.20.0", "3.19.0", False),
        ("3.20", "4.0", False),
        ("3.20", None, False),
    ],
)
def test_feature_sets(dc: str, joiner: str | None, fits: bool) -> None:
    assert can_join_dc(dc, joiner) is fits


@pytest.mark.parametrize("odd", ["²", "--5", "9" * 5000, "", "x"])
def test_odd_numbers_from_peers_and_configuration_do_no_harm(odd: str) -> None:
    config = etree.fromstring("<crm_config><nvpair name='load-threshold'/></crm_config>")
    config[0].set("value", f"{odd}%")
    assert Options.read(config).load_threshold > 0
    throttle = Throttle()
    throttle.said("n2", odd, odd)
    assert throttle.nodes["n2"].limit >= 0
    resource = etree.fromstring("<lrm_resource id='r'><lrm_rsc_op operation='start' rc-code='0'/></lrm_resource>")
    resource[0].set("call-id", odd)
    assert was_active(resource)
    graph = etree.fromstring("<transition_graph transition_id='1'><synapse/></transition_graph>")
    graph.set("transition_id", odd)
    with contextlib.suppress(GraphError):
        unpack(graph)


def test_what_only_a_probe_has_found_is_told_as_stopped_and_not_as_failed_to_stop() -> None:
    probe = Operation("vip", "monitor", 0, f"1:1:7:{'a' * 36}", OperationResult(0, ExecStatus.DONE), call_id=3)
    executor = ExecutorState()
    executor.resources["vip"] = Resource("vip", AgentId("ocf", "heartbeat", "IPaddr2"), probe)
    (told,) = executor.history("1", "n1", without=["vip"]).iter("lrm_rsc_op")
    assert (told.get("operation"), told.get("rc-code")) == ("stop", "0")
    assert TransitionKey.parse(told.get("transition-key")).target_rc == 0
