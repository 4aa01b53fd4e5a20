"""The record of a resource that was active on two nodes: when it is written, and what it outlasts."""

from __future__ import annotations

import pytest

from hashell.model.events import EventId
from hashell.model.operation.duplicates import read_duplicates
from hashell.model.result_codes import OcfCode
from hashell.stack.crmd.scheduler_client import passes
from tests.simulation.judge import Violation
from tests.simulation.session import Session
from tests.simulation.sites import COLD, GUEST, add_guest
from tests.simulation.stall_cases import start
from tests.status.remedies.incident import Incident


def list_records(incident):
    return [(record.resource, set(record.nodes)) for record in read_duplicates(Session(incident.n1).read())]


def start_twice(incident):
    home, second = incident.find_holder("a"), incident.find_idle_node("a")
    incident.start_outside("a", second)
    return home, second


def test_record_outlasts_the_recovery_and_the_loss_of_each_node():
    incident = Incident(start(COLD))
    home, second = start_twice(incident)
    assert len(incident.cluster.holders("a")) == 1
    for node in incident.cluster.nodes.values():  # one of them is the DC
        incident.stalls.power_off(node)
        incident.stalls.settle()
        assert list_records(incident) == [("a", {home.name, second.name})]
    incident.cluster.judge.touch(*incident.cluster.nodes)
    incident.run("resource delete a")
    assert list_records(incident) == []


def test_blocked_resource_is_logged_once():
    incident = Incident(start(COLD))
    incident.run("resource meta a set multiple-active block")
    dc = incident.stalls.find_dc()
    incident.start_outside("a", next(n for n in (incident.n2, incident.n3, incident.n1) if is_spare(n, dc)))
    incident.run("resource stop b", "resource start b")
    assert incident.stalls.count(EventId.ACTIVE_TWICE) == 1


def is_spare(node, dc):
    return node is not dc and "a" not in node.machine.active


def test_cleanup_of_another_resource_or_node_keeps_the_record():
    incident = Incident(start(COLD))
    involved = start_twice(incident)
    other = next(node for node in incident.cluster.nodes.values() if node not in involved)
    incident.run("resource cleanup b", f"resource cleanup a {other.name}", "resource refresh a")
    assert list_records(incident)
    incident.run("resource cleanup")
    assert list_records(incident) == []


def test_failed_probe_and_migrations_are_not_recorded():
    incident = Incident(start(add_guest(COLD)))
    idle = incident.find_idle_node("a")
    idle.machine.broken["a", "monitor"] = 1
    incident.run(f"resource refresh a {idle.name}")
    assert "stop a" in incident.stalls.actions
    incident.run(f"node standby {incident.find_holder(GUEST).name}")
    incident.break_agent(OcfCode.UNKNOWN_ERROR, lambda job: job.action == "migrate_to")
    incident.run(f"node standby {incident.find_holder(GUEST).name}")
    assert incident.stalls.actions.count(f"migrate_to {GUEST}") == 2
    assert list_records(incident) == []


def test_service_that_was_moved_by_hand_during_maintenance_is_not_recorded():
    incident = Incident(start(COLD))
    home, target = incident.find_holder("a"), incident.find_idle_node("a")
    incident.run("resource maintenance a on")
    incident.cluster.net.run(90.0)
    home.machine.ends("a")
    target.machine.active["a"] = None
    incident.run(f"resource refresh a {target.name}", "resource maintenance a off")
    assert list_records(incident) == []


def test_missing_record_is_noticed(monkeypatch):
    incident = Incident(start(COLD))
    monkeypatch.setattr(passes, "find_duplicates", lambda *_: ())
    with pytest.raises(Violation, match="not recorded"):
        start_twice(incident)


def test_false_record_is_noticed(monkeypatch):
    incident = Incident(start(COLD))
    monkeypatch.setattr(incident.cluster.judge, "record_overlap", lambda _: None)
    with pytest.raises(Violation, match="which it was not"):
        start_twice(incident)
