"""The DC waits for the attributes that a join has taken out of the CIB: whole clusters in virtual time."""

from __future__ import annotations

import pytest

from hashell.stack.crmd.membership import unwritten_attributes
from hashell.stack.crmd.membership.unwritten_attributes import UnwrittenAttributes
from tests.simulation.cluster_scenario import configuration
from tests.simulation.switchover_stage import Stage


def back_with_the_newest_cib(stage: Stage, mute: float) -> None:
    """Rejoin n2, whose CIB lacks the others' attributes, while no attribute manager runs for `mute` seconds."""
    stage.cluster.configure(1, "constraints", '<rsc_location id="best" score="0"/>')
    stage.net.run(1.0)
    stage.cluster.configure(1, *configuration(stage.net.members, "freeze")[0])
    stage.net.run(1.0)
    stage.net.partition()  # without a majority no term is raised, so the copy with most updates wins
    stage.net.run(4.0)
    for _ in range(60):
        stage.cluster.set_attribute(stage.n2, stage.n2)
        stage.net.run(0.05)
    for node in stage.cluster.nodes.values():
        node.processes["attrd"].freeze(mute)
    stage.net.heal()
    cib = stage.n3.processes["cib"].core
    assert stage.net.run_until(lambda: not cib.document.xpath("//node_state[@id='1']//nvpair"), 5.0)


@pytest.mark.parametrize("unused", ["to_be_replaced", "_lacks_feature_set"])
def test_a_primary_stays_while_its_score_is_missing(monkeypatch: pytest.MonkeyPatch, unused: str) -> None:
    """Either of the two indicators suffices."""
    stage = Stage(monkeypatch)
    monkeypatch.setattr(
        unwritten_attributes if hasattr(unwritten_attributes, unused) else UnwrittenAttributes, unused, lambda *_: False
    )
    back_with_the_newest_cib(stage, mute=4.0)
    assert not stage.net.run_until(lambda: stage.primaries() != [stage.n1], 10.0)
    assert stage.n2.machine.active, "the cluster has gone on"


def test_wait_for_missing_attributes_times_out(monkeypatch: pytest.MonkeyPatch) -> None:
    stage = Stage(monkeypatch)
    back_with_the_newest_cib(stage, mute=30.0)
    assert stage.net.run_until(lambda: bool(stage.n2.machine.active), 10.0)


def test_a_primary_stays_when_a_cib_without_status_wins_the_join(monkeypatch: pytest.MonkeyPatch) -> None:
    """After a commit that causes no status update, the copy on disk has the same version as the others' CIBs."""
    stage = Stage(monkeypatch)
    stage.cluster.change(1)
    stage.net.run(3.0)
    for node in stage.cluster.nodes.values():
        node.processes["attrd"].freeze(4.0)
    for node in (stage.n1, stage.n2):
        node.processes["crmd"].freeze(0.5)  # n3 returns before another DC has written anything
    stage.n3.kill("cib")
    cib = stage.n1.processes["cib"].core
    assert stage.net.run_until(lambda: not cib.document.xpath("//node_state//nvpair"), 3.0)
    assert not stage.net.run_until(lambda: stage.primaries() != [stage.n1], 8.0)


def test_a_transient_standby_is_honoured_after_all_cib_managers_restart(monkeypatch: pytest.MonkeyPatch) -> None:
    """The status section is lost, and the restarted controllers join without resource history."""
    stage = Stage(monkeypatch)
    stage.cluster.update_attribute(stage.n2, stage.n2, "standby", "on")
    assert stage.net.run_until(lambda: not stage.n2.machine.active, 10.0)
    stage.net.run(2.0)
    for node in stage.cluster.nodes.values():
        node.processes["attrd"].freeze(4.0)
        node.kill("cib")
    assert not stage.net.run_until(lambda: bool(stage.n2.machine.active) or stage.primaries() != [stage.n1], 15.0)
    assert stage.cluster.settled(list(stage.cluster.nodes))
