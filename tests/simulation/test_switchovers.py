"""A database has one primary even while the DC is unsure which node is promoted, in virtual time."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.result_codes import OcfCode
from hashell.stack.crmd.executor import history
from hashell.stack.crmd.join.dc_side import TAKES_ORDERS, DcJoin
from hashell.why.resources import explain_resource
from tests.simulation.cluster import Violation
from tests.simulation.cluster_scenario import KINDS, ClusterScenario, choose_site, origin
from tests.simulation.sites import DATABASE, REPLICATED, WARM, pairs
from tests.simulation.switchover_stage import Stage

SLOW = 10.0


@pytest.fixture
def stage(monkeypatch: pytest.MonkeyPatch) -> Stage:
    return Stage(monkeypatch)


def test_second_primary_is_a_violation(stage: Stage) -> None:
    with pytest.raises(Violation, match="n2 is promoted beside"):
        stage.n2.machine.replica.record_start("promote")


def test_a_primary_whose_controller_is_restarted_is_found_first(stage: Stage) -> None:
    stage.n1.kill("crmd")
    stage.prefer(stage.n2)
    stage.cluster.set_standby(stage.n1, True)
    assert stage.serves(stage.n2, SLOW)


def test_a_primary_whose_node_joins_later_keeps_its_role(stage: Stage) -> None:
    stage.n1.machine.takes["vip", "stop"] = SLOW
    stage.n1.processes["crmd"].freeze(2.0)
    stage.net.partition((2, 3))
    stage.net.run(1.9)
    stage.net.heal()
    assert not stage.net.run_until(lambda: stage.n2.machine.replica.primary or stage.n3.machine.replica.primary, SLOW)
    stage.n1.machine.takes.clear()
    assert stage.serves(stage.n1, 2 * SLOW)


@pytest.mark.parametrize("changes_mind", [False, True])
def test_a_new_dc_knows_of_the_promotion_that_is_under_way(stage: Stage, changes_mind: bool) -> None:
    machine = stage.n2.machine
    machine.takes[REPLICATED, "promote"] = SLOW
    stage.prefer(stage.n2)
    assert stage.net.run_until(lambda: machine.changing.get(REPLICATED) == "promote", SLOW)
    stage.n3.kill("crmd")
    if changes_mind:
        stage.prefer(stage.n1)
    assert not stage.net.run_until(lambda: bool(stage.cluster.holders("b")), SLOW - 1.0)
    assert stage.serves(stage.n1 if changes_mind else stage.n2, 3.0)


def join_as_pacemaker(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make nodes join like Pacemaker, which neither records nor announces operations in progress."""
    request = DcJoin.request

    def plainly(join: DcJoin, message: etree._Element) -> None:
        message.attrib.pop(TAKES_ORDERS, None)
        request(join, message)

    monkeypatch.setattr(DcJoin, "request", plainly)
    monkeypatch.setattr(history, "mark_in_progress", lambda _history, _task: None)


def test_new_dc_awaits_a_promotion_on_a_node_that_reports_only_results(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine = stage.n2.machine
    machine.takes[REPLICATED, "promote"] = 2 * SLOW
    stage.prefer(stage.n2)
    assert stage.net.run_until(lambda: machine.changing.get(REPLICATED) == "promote", SLOW)
    stage.prefer(stage.n1)
    stage.net.run(1.0)
    join_as_pacemaker(monkeypatch)
    stage.cluster.power.failing = 0.0
    stage.n3.power_off()
    stage.net.run(1.5 * SLOW)
    assert stage.primaries() == [stage.n2]
    assert stage.serves(stage.n1, 2 * SLOW)


def test_new_dc_awaits_a_promotion_on_a_node_that_joined_before_the_cib_was_read(
    stage: Stage, monkeypatch: pytest.MonkeyPatch
) -> None:
    read = DcJoin._status_read

    def again(join: DcJoin, rc: int, status: etree._Element | None) -> None:
        if join._early:
            read(join, rc, status)
        else:
            join._status_call = join.ctx.cib("cib_query", "status", None, 0, join._status_read)

    monkeypatch.setattr(DcJoin, "_status_read", again)
    test_new_dc_awaits_a_promotion_on_a_node_that_reports_only_results(stage, monkeypatch)


def test_a_stopping_replica_is_not_promoted_and_why_explains_it(stage: Stage) -> None:
    stage.n1.machine.takes[REPLICATED, "stop"] = SLOW
    stage.net.partition((2, 3))
    assert stage.net.run_until(lambda: stage.n1.machine.changing.get(REPLICATED) == "stop", SLOW)
    stage.net.heal()
    assert stage.net.run_until(lambda: bool(stage.primaries()), SLOW / 2)
    told = repr(explain_resource(stage.n2.processes["cib"].core.snapshot(), "database"))
    assert "replica is still stopping on n1" in told and "configure delete going" not in told


@pytest.mark.parametrize("code", [OcfCode.PROMOTED, OcfCode.FAILED_PROMOTED])
def test_primary_found_by_a_probe_counts_although_failures_are_ignored(
    stage: Stage, monkeypatch: pytest.MonkeyPatch, code: OcfCode
) -> None:
    ended = stage.n1.machine.replica.ended
    monkeypatch.setattr(stage.n1.machine.replica, "ended", lambda do, rc: code if do == "monitor" else ended(do, rc))
    defaults = f'<meta_attributes id="ops">{pairs("ops", on_fail="ignore")}</meta_attributes>'
    stage.cluster.configure(1, "configuration", f"<configuration><op_defaults>{defaults}</op_defaults></configuration>")
    stage.net.run(1.0)
    test_a_primary_whose_controller_is_restarted_is_found_first(stage)


def test_an_earlier_demotion_of_a_dead_primary_does_not_delay_failover(stage: Stage) -> None:
    stage.cluster.configure(1, "constraints", '<rsc_location id="home" rsc="vip" node="n3" score="9000"/>')
    stage.n1.machine.ends(REPLICATED)
    stage.net.run(2 * SLOW)
    assert stage.n1.processes["cib"].core.document.xpath("//lrm_rsc_op[@operation='demote'][@rc-code='7']")
    stage.cluster.set_attribute(stage.n1, stage.n1)  # so that the DC has to decide
    stage.n3.power_off()
    assert stage.net.run_until(lambda: bool(stage.cluster.holders("vip")), 3.0)


def test_the_seeds_of_one_origin_have_one_site_and_each_kind_gets_all() -> None:
    assert all(choose_site(seed) == choose_site(origin(seed)) for seed in range(0, 200_000, 7))
    for kind in range(KINDS):
        assert {choose_site(seed) for seed in range(90_000 + kind, 99_000, KINDS)} == {"cold", "warm", "database"}


@pytest.mark.parametrize("site", [WARM, DATABASE], ids=["warm", "database"])
def test_random_faults_violate_no_invariant(site) -> None:
    ClusterScenario(1, site=site).run()
