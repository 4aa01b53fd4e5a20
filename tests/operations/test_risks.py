"""The risks of a change: duplicate starts, stops, and shutdowns that hang."""

from __future__ import annotations

from copy import deepcopy

import pytest
from lxml import etree

from hashell.model.quorum.survivor_record import SurvivorRecord, SurvivorState
from hashell.operations.actions import Action
from hashell.operations.harm import Harm, Risk
from hashell.operations.node_loss import without_nodes
from hashell.operations.risks import (
    find_blocked_shutdown,
    find_readdressed_remotes,
    find_risks,
    find_shutdown_locks,
    find_start_alone_resets,
)
from hashell.operations.runner import find_action_risks
from hashell.prediction.plan import plan_of
from hashell.status.membership.absent_nodes import Membership
from hashell.tui.cluster_changes.preview import forecast
from hashell.tui.config_editor.review_text import describe_risks
from tests.model.two_nodes import HOLDER
from tests.model.two_nodes import build_cib as build_pair
from tests.operations.cibs import build_cib
from tests.stack.crmd.remote.remotecluster import cluster
from tests.stack.pengine import cibs


@pytest.mark.parametrize(
    ("name", "value", "found"), [("server", "10.0.0.20", True), ("server", "10.0.0.9", False), ("port", "3121", False)]
)
def test_a_node_with_services_that_is_connected(name: str, value: str, found: bool) -> None:
    before = cluster()[0].cib
    after = deepcopy(before)
    pair = after.xpath("//primitive[@id='r1']/instance_attributes/nvpair")[0]
    block = pair.getparent()
    new = deepcopy(pair)
    new.set("id", "new")
    new.set("name", name)
    new.set("value", value)
    if name == "server":
        block.remove(pair)
    block.append(new)
    places = list(find_readdressed_remotes(before, after))
    assert [(node.name, host) for node, host in places] == ([("r1", "n1")] if found else [])
    history = before.find("status/node_state[@uname='r1']/lrm")
    history.getparent().remove(history)
    assert list(find_readdressed_remotes(before, after)) == [], "nothing runs there"


@pytest.mark.parametrize("runs_hashell", [True, False])
def test_a_new_address_is_a_risk_if_pacemaker_holds_the_connection(
    monkeypatch: pytest.MonkeyPatch, runs_hashell: bool
) -> None:
    before = cluster()[0].cib
    after = deepcopy(before)
    after.xpath("//nvpair[@name='server']")[0].set("value", "10.0.0.20")
    monkeypatch.setattr("hashell.operations.risks._runs_hashell", lambda _, host: runs_hashell and host == "n1")
    risks = [risk for risk in find_risks(before, after, None) if risk.harm is Harm.DUPLICATE]
    assert [("10.0.0.9" in risk.message, "node standby r1" in risk.advice) for risk in risks] == [(True, True)] * (
        not runs_hashell
    )
    assert len(describe_risks(before, after, None)) == len(risks), "the monitor's editor shows it too"


def risks_of(action: Action, cib: etree._Element) -> list[Risk]:
    return find_action_risks([action], cib, action.predict(cib), None)


def test_a_stop_announces_only_its_dependents() -> None:
    together = '<rsc_colocation id="c" rsc="web" with-rsc="db" score="INFINITY"/>'
    cib = build_cib(cibs.primitive("db") + cibs.primitive("web"), together, "db", "web")
    [risk] = risks_of(Action("stop", "db"), cib)
    assert risk.harm is Harm.STOP and "web on n1" in risk.message and "db" not in risk.message
    assert not risk.needs_confirmation(is_attended=True, in_scripts=True)
    assert risks_of(Action("stop", "web"), cib) == []


@pytest.mark.parametrize("action", [Action("ban", "db", "n1"), Action("move", "db", "n2")], ids=str)
def test_a_relocation_announces_the_restart_of_an_ordered_dependent(action: Action) -> None:
    constraints = '<rsc_order id="o" first="db" then="web"/><rsc_location id="l" rsc="web" node="n1" score="100"/>'
    cib = build_cib(cibs.primitive("db") + cibs.primitive("web"), constraints, "db", "web")
    [risk] = risks_of(action, cib)
    assert risk.harm is Harm.STOP and "web on n1" in risk.message and "db" not in risk.message


def test_a_stop_at_the_end_of_maintenance_is_a_question_only_at_a_terminal() -> None:
    unreachable = (
        '<rsc_location id="l" rsc="ip"><rule id="r" score="-INFINITY">'
        '<expression id="e" attribute="pingd" operation="not_defined"/></rule></rsc_location>'
    )
    cib, action = (
        build_cib(cibs.primitive("ip"), unreachable, "ip", maintenance_mode="true"),
        Action("maintenance-off", ""),
    )
    [risk] = risks_of(action, cib)
    assert risk.harm is Harm.DEFERRED and risk.message.endswith("stops ip")
    assert risk.needs_confirmation(is_attended=True, in_scripts=True)
    assert not risk.needs_confirmation(is_attended=False, in_scripts=True)
    assert risk.message in forecast(action, cib)


@pytest.mark.parametrize("verb", ["unmanage", "maintenance-on"])
def test_manage_mentions_maintenance_only_if_it_ends_it(verb: str) -> None:
    cib = Action("stop", "db").predict(Action(verb, "db").predict(build_cib(cibs.primitive("db"), "", "db")))
    [risk] = risks_of(Action("manage", "db"), cib)
    assert risk.harm is Harm.DEFERRED and ("maintenance" in risk.message) == (verb == "maintenance-on")


def test_the_monitor_warns_that_the_end_of_maintenance_could_start_a_resource_twice() -> None:
    cib, action = build_cib(cibs.primitive("db"), "", "db", maintenance_mode="true"), Action("maintenance-off", "")
    cib.find("status/node_state").attrib.update(
        {"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down"}
    )
    [risk] = (risk for risk in risks_of(action, cib) if risk.harm is Harm.DUPLICATE)
    assert risk.as_question() in forecast(action, cib)
    assert risk.as_question() in describe_risks(cib, action.predict(cib), None)


@pytest.mark.parametrize(
    ("unmanaged", "node", "hangs"), [("last", "n1", True), ("last", "n2", False), ("other", "n1", False)]
)
def test_a_shutdown_hangs_if_an_unmanaged_resource_blocks_a_stop(unmanaged: str, node: str, hangs: bool) -> None:
    group = f'<group id="g">{cibs.primitive("first")}{cibs.primitive("last")}</group>'
    cib = Action("unmanage", unmanaged).predict(
        build_cib(group + cibs.primitive("other"), "", "first", "last", "other")
    )
    assert ["resource manage last" in each.hint for each in find_blocked_shutdown(cib, [node])] == [True] * hangs


@pytest.mark.parametrize(
    ("lock", "node", "stays_down"), [("true", "n1", True), ("true", "n2", False), ("false", "n1", False)]
)
def test_a_stop_predicts_the_outage_that_shutdown_lock_causes(lock: str, node: str, stays_down: bool) -> None:
    cib = build_cib(cibs.primitive("db"), "", "db", shutdown_lock=lock)
    assert ["db" in each.message for each in find_shutdown_locks(cib, [node])] == [True] * stays_down
    assert plan_of(without_nodes(cib, [node], None, killed=False)).stopped == ("db",) * stays_down
    assert not plan_of(without_nodes(cib, [node], None, killed=True)).stopped


@pytest.mark.parametrize("is_startable", [True, False])
def test_a_move_that_leaves_a_member_stopped_is_announced_and_asks_no_script(is_startable: bool) -> None:
    group = cibs.group("g", cibs.primitive("ip"), cibs.primitive("db"))
    cib, action = build_cib(group, "", "ip", placement_strategy="utilization"), Action("move", "g", "n2")
    cib.find(".//primitive[@id='db']").append(etree.fromstring(cibs.table("utilization", "db", {"memory": "6000"})))
    for node, memory in zip(cib.iterfind("configuration/nodes/node"), ("4096", "8192" if is_startable else "4096")):
        node.append(etree.fromstring(cibs.table("utilization", node.get("uname"), {"memory": memory})))
    risks = [risk for risk in risks_of(action, cib) if risk.harm is Harm.FUTILE]
    assert ["db is not running" in risk.message for risk in risks] == [True] * (not is_startable)
    for risk in risks:
        assert risk.needs_confirmation(is_attended=True, in_scripts=True)
        assert not risk.needs_confirmation(is_attended=False, in_scripts=True)
        assert risk.message in forecast(action, cib)


@pytest.mark.parametrize("unmanaged", ["g", "last", "other"])
def test_a_restart_that_cannot_stop_an_unmanaged_resource_is_announced(unmanaged: str) -> None:
    resources = cibs.group("g", cibs.primitive("first"), cibs.primitive("last")) + cibs.primitive("other")
    cib = Action("unmanage", unmanaged).predict(build_cib(resources, "", "first", "last", "other"))
    risks = [risk for risk in risks_of(Action("restart", "g"), cib) if risk.harm is Harm.FUTILE]
    assert ["unmanaged" in risk.message for risk in risks] == [True] * (unmanaged != "other")


def test_a_futile_move_names_the_obstacle_on_its_destination() -> None:
    cib = Action("standby", "n2").predict(build_cib(cibs.primitive("web"), "", "web"))
    [risk] = risks_of(Action("move", "web", "n2"), cib)
    assert "standby" in risk.message


@pytest.mark.parametrize(
    ("options", "record", "node", "warns"),
    [
        ({}, SurvivorRecord(), "a", True),
        ({}, SurvivorRecord(), "b", True),
        ({}, HOLDER, "a", False),
        ({}, None, "b", False),  # a cluster that cannot use the option, such as one with a quorum device
        ({"start-alone": "never"}, SurvivorRecord(), "b", False),
        ({"maintenance-mode": "true"}, SurvivorRecord(), "b", False),
    ],
)
def test_stop_warns_of_a_reset_only_if_the_peer_may_start_alone(
    options: dict[str, str], record: SurvivorRecord | None, node: str, warns: bool
) -> None:
    membership = Membership(survivor=None if record is None else ("a", SurvivorState(1, 2, record, 0.0)))
    warnings = find_start_alone_resets(build_pair("last-survivor", options=options), membership, [node])
    assert bool(list(warnings)) == warns


@pytest.mark.parametrize("is_refreshed", [False, True])
def test_the_deletion_of_a_running_resource_is_announced_also_without_its_history(is_refreshed: bool) -> None:
    cib = build_cib(cibs.primitive("db"), "", "db")
    if is_refreshed:
        etree.strip_elements(cib, "lrm_resource")
    assert [risk.harm for risk in risks_of(Action("delete", "db"), cib)] == [Harm.OUTAGE]
