"""A short network dropout disturbs no resource, and a long one still ends in stops and fencing."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.model.wait_reasons import WaitReason
from hashell.stack.crmd.wait_reasons import list_waits
from hashell.status.dashboard.dc_waits import wait_notices
from tests.simulation.cluster import Layout
from tests.simulation.cluster_scenario import WITH_VOTER, ClusterScenario
from tests.simulation.dropout_cases import LENGTHS, NOTIFIED, THREE
from tests.simulation.dropouts import Dropouts
from tests.simulation.sites import COLD, DATABASE, WARM, Site, pairs
from tests.simulation.watchdogs import WatchdogScenario


def start(site: Site = COLD, layout: Layout = THREE, token_ms: int = 300, **options: str) -> Dropouts:
    dropouts = Dropouts(ClusterScenario(0, site=site, layout=layout), token_ms)
    if options:
        text = f'<cluster_property_set id="options">{pairs("options", **options)}</cluster_property_set>'
        dropouts.cluster.configure(1, "crm_config", f"<crm_config>{text}</crm_config>")
        dropouts.scenario.recover()
    return dropouts


def find_holder(dropouts: Dropouts, resource: str):
    return next(node for node in dropouts.cluster.nodes.values() if resource in node.machine.active)


@pytest.mark.parametrize("token_ms", [300, 1000])
@pytest.mark.parametrize(
    ("site", "layout"),
    [(NOTIFIED, THREE), (WARM, Layout(4)), (DATABASE, Layout(5)), (COLD, WITH_VOTER)],
    ids=["three", "four", "five", "voter"],
)
def test_a_short_dropout_disturbs_nothing(site, layout, token_ms):
    dropouts = start(site, layout, token_ms)
    for seconds in LENGTHS:
        dropouts.cut(seconds)
        dropouts.heal()
        assert (dropouts.actions, dropouts.list_reset_nodes()) == ([], []), f"{seconds} s"


@pytest.mark.parametrize("token_ms", [300, 1000])
def test_a_short_dropout_triggers_no_watchdog(token_ms):
    dropouts = Dropouts(WatchdogScenario(0), token_ms)
    for seconds in LENGTHS:
        dropouts.cut(seconds)
        dropouts.heal()
        assert (dropouts.actions, dropouts.list_reset_nodes()) == ([], []), f"{seconds} s"


def test_the_last_node_to_return_is_not_fenced():
    dropouts = start(DATABASE, fencing_lease="no")
    for late in dropouts.cluster.nodes:
        dropouts.cut(1.5)
        dropouts.heal(late, 1.5)
    assert (dropouts.actions, dropouts.list_reset_nodes()) == ([], [])


def test_a_node_that_stays_away_is_fenced():
    dropouts = start()
    home = find_holder(dropouts, "a")
    dropouts.cut(2.0)
    dropouts.heal(home.id, 9.0)
    assert dropouts.list_reset_nodes() == [home.id]
    assert find_holder(dropouts, "a") is not home


def test_a_long_tolerance_does_not_delay_the_stop_for_a_revoked_ticket():
    dropouts = start(dropout_tolerance="30s", no_quorum_policy="freeze")
    cluster, net = dropouts.cluster, dropouts.net
    ticket = '<status><tickets><ticket_state id="t" granted="{}"/></tickets></status>'
    cluster.configure(1, "status", ticket.format("true"))
    net.run(1.0)
    cluster.configure(1, "constraints", '<constraints><rsc_ticket id="a-t" rsc="a" ticket="t"/></constraints>')
    net.run(2.0)
    home = find_holder(dropouts, "a").id
    dropouts.cut(1.5)
    net.partition((home, next(node for node in net.members if node != home)))
    net.run(3.0)
    assert cluster.holders("a")
    cluster.configure(home, "status", ticket.format("false"))
    net.run(2.0)
    assert not cluster.holders("a")


@pytest.mark.parametrize("policy", ["stop", "demote"])
def test_the_policy_applies_when_the_tolerance_ends(policy):
    dropouts = start(DATABASE, no_quorum_policy=policy)
    dropouts.cut(6.0)
    assert not dropouts.actions
    dropouts.net.run(2.0)
    assert {"stop a", "stop b", "stop vip", "demote replica"} <= set(dropouts.actions)
    assert ("stop replica" in dropouts.actions) == (policy == "stop")
    assert not [action for action in dropouts.actions if action.startswith(("start", "promote"))]


@pytest.mark.parametrize("options", [{"dropout_tolerance": "0"}, {"stonith_enabled": "false"}], ids=str)
def test_resources_stop_at_once_without_the_tolerance(options):
    dropouts = start(**options)
    dropouts.cut(2.0)
    assert not any(map(dropouts.cluster.holders, COLD.single))


def test_an_urgent_stop_also_runs_the_stops_ordered_before_it():
    resources = COLD.resources.replace('value="fencing"', 'value="quorum"')
    constraints = (
        '<rsc_order id="after" first="b" then="a" kind="Optional"/>'
        '<rsc_colocation id="beside" rsc="a" with-rsc="b" score="5000"/>'
    )
    dropouts = start(replace(COLD, resources=resources, constraints=constraints))
    dropouts.cut(2.0)
    assert dropouts.actions == ["stop a", "stop b"]


def test_a_failed_resource_is_stopped_at_once():
    dropouts = start(dropout_tolerance="60s")
    dropouts.cut(1.0)
    find_holder(dropouts, "a").machine.ends("a")
    dropouts.net.run(12.0)
    assert dropouts.actions == ["stop a"]


def test_the_wait_is_reported_with_its_deadline():
    dropouts = start()
    dropouts.cut(2.0)
    (core,) = dropouts.cluster.controllers([find_holder(dropouts, "a").id])
    (wait,) = list_waits(core.ctx, core.te, core.scheduling)
    assert wait.reason == WaitReason.DROPOUT and "a" in wait.resources
    assert wait.elapsed + wait.remaining == pytest.approx(6.0)
    (notice,) = wait_notices([wait])
    assert "dropout-tolerance" in notice.what
