"""A member's maintenance extends to the remote node whose connection it hosts, and excuses no other outage."""

from __future__ import annotations

import pytest

from hashell.stack.pengine.unpack import status
from tests.simulation.combined_scenario import CombinedScenario
from tests.simulation.judge import Violation
from tests.simulation.scenario_files import parse_text
from tests.simulation.sites import JOB, REMOTE
from tests.simulation.waivers import Check

SETTINGS = "set nodes=3 remote=yes site=combined workload=free_ip"
CRASH = "fault remote_fault remote_hit=crash_job wait=1"


@pytest.fixture
def scenario():
    scenario = CombinedScenario(parse_text(SETTINGS, "").settings)
    scenario.begin()
    return scenario


def perform(scenario, *lines):
    for step in parse_text("\n".join([SETTINGS, *lines]), "").steps:
        scenario.perform(step)


def maintain(name):
    return f"operation node-maintenance subject={name} wait=3"


def list_excused(scenario):
    return [each.resource for each in scenario.cluster.judge.waivers.granted if each.check is Check.SERVED]


def abandon_job(monkeypatch):
    """Break the scheduler, so that it treats the job as unmanaged."""
    unpack = status._remote_attributes

    def unpack_wrongly(ws, node, state):
        unpack(ws, node, state)
        next(each for each in ws.resources if each.id == JOB).managed = False

    monkeypatch.setattr(status, "_remote_attributes", unpack_wrongly)


@pytest.mark.parametrize(("hit", "stops_host"), [("crash_job", False), ("power_off", False), ("crash_job", True)])
def test_job_stays_down_until_the_maintenance_of_the_connection_host_ends(scenario, hit, stops_host):
    cluster, host = scenario.cluster, scenario.cluster.remote.host
    stop = [f"fault orderly_stop node={host} wait=5"] * stops_host
    perform(scenario, maintain(host), *stop, f"fault remote_fault remote_hit={hit} wait=1", "serve")
    assert (cluster.holders(JOB), list_excused(scenario)) == ([], [JOB])
    perform(scenario, f"operation node-ready subject={host} wait=3", "serve")
    assert cluster.holders(JOB)


def test_job_is_recovered_after_the_connection_host_has_died_in_maintenance(scenario):
    host = scenario.cluster.remote.host
    perform(scenario, maintain(host), CRASH, f"fault dead_host node={host} wait=1")
    assert scenario.cluster.remote.host != host
    perform(scenario, "serve")
    assert (scenario.cluster.holders(JOB), list_excused(scenario)) == ([REMOTE], [])


def test_stopped_job_starts_on_a_member_during_that_maintenance(scenario):
    stop, start = (f"operation {verb} subject={JOB} wait=3" for verb in ("stop", "start"))
    perform(scenario, stop, maintain(scenario.cluster.remote.host), start, "serve")
    assert scenario.cluster.holders(JOB) not in ([], [REMOTE])
    assert list_excused(scenario) == []


@pytest.mark.parametrize("maintenance", ["none", "elsewhere", "ended", "not ordered"])
def test_checker_notices_a_withheld_recovery(scenario, monkeypatch, maintenance):
    cluster, host = scenario.cluster, scenario.cluster.remote.host
    other = next(node for node in cluster.nodes.values() if node.name != host)
    if maintenance == "elsewhere":
        perform(scenario, maintain(other.name))
    elif maintenance == "ended":
        perform(scenario, maintain(host), f"operation node-ready subject={host} wait=3")
    if maintenance == "not ordered":
        target = next(node for node in cluster.nodes.values() if node.name == host)
        cluster.update_attribute(other, target, "maintenance", "true")
    else:
        abandon_job(monkeypatch)
    with pytest.raises(Violation, match=f"{JOB} does not run"):
        perform(scenario, CRASH, "serve")


def test_checker_notices_a_start_that_is_withheld_from_the_members(scenario, monkeypatch):
    perform(scenario, CRASH, "serve", f"operation stop subject={JOB} wait=3", maintain(scenario.cluster.remote.host))
    abandon_job(monkeypatch)
    with pytest.raises(Violation, match=f"{JOB} does not run"):
        perform(scenario, f"operation start subject={JOB} wait=3", "serve")
