"""What stops for good when nodes leave or take nothing any more."""

from __future__ import annotations

from copy import deepcopy

import pytest

from hashell.grammar.edit.nodes import set_transient
from hashell.grammar.edit.nvpairs import set_option
from hashell.grammar.edit.relocation import ban
from hashell.grammar.editable_cib import Cib
from hashell.model.text.xml_format import parse
from hashell.operations.actions import edit_copy
from hashell.prediction.outages import (
    PredictedOutage,
    predict_maintenance_end,
    predict_outage,
    predict_standby_outage,
    predict_stop_outage,
)
from hashell.prediction.resulting_cib import cib_after_transition
from tests.stack.pengine.cibs import cib, clone, options, primitive, ran, state
from tests.stack.pengine.cibs import cib as made

AWAY = '<rsc_location id="a" rsc="db" node="n2" score="-INFINITY"/>'
DEVICE = '<primitive id="fence" class="stonith" type="fence_dummy"/>'


def running(constraints: str = "") -> str:
    """n1 and n2 are there and n3 is not; db runs on n1, web on n2."""
    return cib(
        primitive("db") + primitive("web") + clone("cl", primitive("log")) + DEVICE,
        constraints,
        nodes=3,
        states=state(1, ran("db")) + state(2, ran("web")),
    )


def test_what_others_can_run_is_not_lost() -> None:
    found = predict_stop_outage(parse(running()), ["n1"], quorum_lost=False)
    assert found == PredictedOutage(["n1"], [], False) and found.words() == ""


@pytest.mark.parametrize("standby", [False, True])
def test_what_may_run_nowhere_else_is_lost(standby: bool) -> None:
    text = parse(running(AWAY))
    found = predict_standby_outage(text, ["n1"]) if standby else predict_stop_outage(text, ["n1"], quorum_lost=False)
    assert found.words() == "no other node is left for db"


def test_a_standby_counts_though_an_attribute_until_the_restart_says_no() -> None:
    text = parse(running(AWAY))
    set_transient(text, "n1", "standby", "off")
    assert predict_standby_outage(text, ["n1"]).services == ["db"]


def test_a_ban_leaves_nothing_to_run_on() -> None:
    text = parse(running(AWAY))
    assert (
        predict_outage(text, edit_copy(text, lambda after: ban(after, "db", "n1"))).words()
        == "no other node is left for db"
    )
    assert not predict_outage(text, edit_copy(text, lambda after: ban(after, "web", "n2"))).services
    assert text.find("configuration/constraints/rsc_location[@id='cli-ban-db-on-n1']") is None


def test_with_the_quorum_all_is_lost_on_the_other_nodes_too() -> None:
    found = predict_stop_outage(parse(running()), ["n1"], quorum_lost=True)
    assert found.services == ["db", "web", "cl"]
    assert found.words() == "without n1 the other nodes have no quorum: db, web, cl would stop"


@pytest.mark.parametrize("constraints, lock, moves", [("", "false", True), (AWAY, "false", False), ("", "true", False)])
def test_a_move_races_with_the_freeze_of_the_partition(constraints: str, lock: str, moves: bool) -> None:
    options = f'name="no-quorum-policy" value="freeze"/><nvpair id="l" name="shutdown-lock" value="{lock}"/>'
    text = running(constraints).replace('name="stonith-enabled"', f'{options}<nvpair id="x" name="stonith-enabled"')
    found = predict_stop_outage(cib_after_transition(parse(text)), ["n1"], quorum_lost=True)
    assert found.services == ["db"] and ("db" in found.moving) is moves
    assert ("would stop" in found.words()) is not moves


def test_quorum_that_is_not_needed_stops_nothing() -> None:
    text = running().replace(
        'name="stonith-enabled"', 'name="no-quorum-policy" value="ignore"/><nvpair id="x" name="stonith-enabled"'
    )
    found = predict_stop_outage(parse(text), ["n1"], quorum_lost=True)
    assert found.services == [] and found.words() == "without n1 the other nodes have no quorum"


@pytest.mark.parametrize("quorum_lost", [False, True])
def test_what_is_in_maintenance_runs_on(quorum_lost: bool) -> None:
    text = running(AWAY).replace(
        'name="stonith-enabled"', 'name="maintenance-mode" value="true"/><nvpair id="x" name="stonith-enabled"'
    )
    assert predict_stop_outage(parse(text), ["n1"], quorum_lost=quorum_lost).services == []


def test_many_are_counted() -> None:
    assert PredictedOutage(["n1"], list("abcdefgh")).words() == "no other node is left for a, b, c, d, e, f and 2 more"


@pytest.mark.parametrize("fencing", [True, False])
def test_the_end_of_a_maintenance_tells_what_becomes_of_a_service_on_a_stopped_node(fencing: bool) -> None:
    device = '<primitive id="f" class="stonith" type="fence_x"/>'
    config = options(stonith_enabled=str(fencing).lower(), maintenance_mode="true")
    root = parse(
        made(primitive("web") + device, nodes=3, states=state(1, ran("web")) + state(2) + state(3), config=config)
    )
    root.find("status/node_state").attrib.update({"in_ccm": "0", "crmd": "0", "join": "down", "expected": "down"})
    after = Cib(deepcopy(root))
    set_option(after, "maintenance-mode", "false")
    freed = predict_maintenance_end(root, after.root)
    assert (freed.fenced, freed.doubled) == ((["n1"], []) if fencing else ([], ["web"]))


@pytest.mark.parametrize(("policy", "is_fatal"), [("stop", False), ("fence", True), ("suicide", True)])
def test_a_stop_announces_that_the_others_fence_themselves(policy: str, is_fatal: bool) -> None:
    config = options(no_quorum_policy=policy, stonith_enabled="true")
    text = parse(cib(primitive("db") + DEVICE, nodes=3, states=state(1, ran("db")) + state(2), config=config))
    assert ("fence" in predict_stop_outage(text, ["n2"], quorum_lost=True).words()) is is_fatal
    assert not predict_stop_outage(text, ["n2"], quorum_lost=False).words()
