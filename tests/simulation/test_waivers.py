"""A waiver exempts only its node or resource, only for its period, and counts against the coverage."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from tests.simulation.combined_scenario import CombinedScenario
from tests.simulation.scenario_files import parse_text
from tests.simulation.starts import shared_start
from tests.simulation.waivers import Check, Coverage, Waivers


@pytest.fixture
def world():
    return SimpleNamespace(now=0.0, note=lambda _: None)


def test_a_waiver_needs_a_node_or_a_resource(world):
    with pytest.raises(AssertionError):
        Waivers(world).grant(Check.KEEPS_RUNNING, "anything may stop")


def test_an_ended_waiver_excuses_nothing_but_still_reduces_the_coverage(world):
    waivers, coverage = Waivers(world), Coverage()
    waivers.grant(Check.NOT_FENCED, "it is frozen", nodes=["n1"])
    assert waivers.covers(Check.NOT_FENCED, "n1")
    waivers.end(Check.NOT_FENCED, ["n1"])
    world.now = 1.0
    assert not waivers.covers(Check.NOT_FENCED, "n1")
    coverage.add_round(waivers, {Check.NOT_FENCED: [("n1", "")]})
    coverage.add_round(waivers, {Check.NOT_FENCED: [("n1", ""), ("n2", "")]})
    assert coverage.compute_share(Check.NOT_FENCED) == 0.5


@shared_start
def start(settings):
    scenario = CombinedScenario(settings)
    scenario.begin()
    return scenario


@pytest.mark.parametrize(
    ("step", "may_stop", "may_be_fenced"),
    [
        ("fault power_loss node=n1", {("n1", "")}, {"n1"}),
        ("fault isolation node=n1 seconds=0.2", set(), set()),
        ("fault killed_daemon node=n1 daemon=lrmd", {("n1", "")}, {"n1"}),
        ("fault killed_daemon node=n1 daemon=attrd", set(), {"n1"}),
        ("fault frozen_daemon node=n1 daemon=cib seconds=9", set(), {"n1"}),
        ("fault failed_restart resource=a", {("n1", "a")}, set()),
        ("operation stop subject=web", {("", "vip"), ("", "web")}, set()),
        ("operation refresh subject=a node=n1", set(), set()),
        ("operation load_export method=replace", set(), set()),
    ],
)
def test_a_step_in_a_pair_waives_only_what_it_affects(step, may_stop, may_be_fenced):
    script = parse_text(f"set nodes=2 site=combined workload=free_ip\n{step} wait=20", "")
    scenario = start(script.settings)
    scenario.perform(script.steps[0])
    granted = scenario.cluster.judge.waivers.granted
    assert {(each.node, each.resource) for each in granted if each.check is Check.KEEPS_RUNNING} == may_stop
    assert {each.node for each in granted if each.check is Check.NOT_FENCED} == may_be_fenced


@pytest.mark.parametrize(
    ("policy", "waived"), [("stop", {Check.KEEPS_RUNNING, Check.SERVED}), ("freeze", {Check.SERVED}), ("ignore", set())]
)
def test_the_loss_of_quorum_waives_only_what_the_policy_gives_up(policy, waived):
    faults = "fault dead_host node=n2 wait=20\nfault dead_host node=n3 wait=20\nserve"
    script = parse_text(f"set nodes=3 site=combined workload=free_ip no_quorum_policy={policy}\n{faults}", "")
    scenario = start(script.settings)
    for step in script.steps:
        scenario.perform(step)
    assert {each.check for each in scenario.cluster.judge.waivers.granted if each.node in ("", "n1")} == waived


@pytest.mark.parametrize(("node", "rounds"), [("n2", 1), ("n5", 0)])
def test_only_a_fault_that_took_effect_counts_for_the_coverage(replay, node, rounds):
    scenario = replay(f"set nodes=2 site=combined\nfault dead_host node={node}\nserve")
    assert scenario.cluster.judge.coverage["rounds"] == rounds
