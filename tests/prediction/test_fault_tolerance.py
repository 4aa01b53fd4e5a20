"""Simulated node losses and resource failures: which resources stop, move, restart or lose instances."""

from __future__ import annotations

import json

from lxml import etree

from hashell.model.text.xml_format import parse
from hashell.model.values.dates import from_epoch
from hashell.prediction.fault_tolerance import FaultSimulator, Outcome, rank
from hashell.prediction.tolerance_report import table_data, table_lines
from tests.stack.pengine.cibs import NOW, cib, clone, group, monitor, primitive, ran, state

ORDERED = '<rsc_order id="o" first="db" then="web"/>'


def survived(text: str, most: int = 1) -> tuple[FaultSimulator, dict[str, Outcome]]:
    survival = FaultSimulator(parse(text), most, from_epoch(NOW, 0))
    return survival, {outcome.loss.text(): outcome for outcome in survival.outcomes()}


def three(resources: str, *first: str, constraints: str = "") -> str:
    return cib(resources, constraints, nodes=3, states=state(1, *(ran(id) for id in first)) + state(2) + state(3))


def test_node_loss_moves_its_resources() -> None:
    _, found = survived(three(primitive("web"), "web"))
    assert set(found) == {"loss of n1", "loss of n2", "loss of n3", "failure of web on n1"}
    assert found["loss of n1"].moved == [("web", "n1", "n2")]
    assert not found["loss of n2"].harmful()


def test_losing_two_of_three_nodes_loses_quorum() -> None:
    survival, found = survived(three(primitive("web"), "web"), 2)
    lost = found["loss of n2 and n3"]
    assert (lost.quorum, lost.down) == (False, ["web"])
    assert found["loss of n3"].quorum
    ranked = rank(list(found.values()))
    assert ranked[-1].worst and ranked[-1].down
    assert "web would be down, because quorum is lost" not in table_lines(survival, ranked)[0]
    assert table_lines(survival, ranked)[-1] == "Worst: loss of n2 and n3: web would be down, because quorum is lost."


def test_two_node_cluster_keeps_quorum_with_one_node() -> None:
    _, found = survived(cib(primitive("web"), states=state(1, ran("web")) + state(2)))
    assert found["loss of n1"].quorum
    assert found["loss of n1"].moved == [("web", "n1", "n2")]


def test_without_a_fence_device_nothing_is_recovered() -> None:
    text = three(primitive("web"), "web").replace('name="stonith-enabled" value="false"', 'name="x" value="y"')
    _, found = survived(text)
    assert found["loss of n1"].down == ["web"]
    assert "failure of web on n1" not in found, "it is not managed"


def test_resource_on_an_unfenceable_node_stays_down() -> None:
    device = '<primitive id="power" class="stonith" type="fence_x"><instance_attributes id="p"><nvpair id="p1" '
    device += 'name="pcmk_host_list" value="n2 n3"/></instance_attributes></primitive>'
    text = three(primitive("web") + device, "web")
    survival, found = survived(text.replace('name="stonith-enabled" value="false"', 'name="x" value="y"'))
    assert found["loss of n1"].down == ["web"] and not found["loss of n2"].down
    worst = table_lines(survival, rank(list(found.values())))[-1]
    assert "web would be down" in worst and worst.endswith(", because n1 cannot be fenced.")


def test_failure_restarts_dependent_resources() -> None:
    db, web = (primitive(id, monitor(f"{id}-op"), resource_stickiness="10") for id in ("db", "web"))
    text = three(db + web, "db", "web", constraints=ORDERED)
    _, found = survived(text)
    assert sorted(found["failure of db on n1"].restarted) == ["db", "web"]
    assert found["failure of db on n1"].harmful()
    assert found["failure of web on n1"].restarted == ["web"]
    assert not found["failure of web on n1"].harmful()


def test_failure_moves_a_resource_with_migration_threshold_one() -> None:
    _, found = survived(three(primitive("web", migration_threshold="1"), "web"))
    assert found["failure of web on n1"].moved == [("web", "n1", "n2")]


def test_members_of_a_group_move_together() -> None:
    _, found = survived(three(group("g", primitive("fs"), primitive("web")), "fs", "web"))
    assert found["loss of n1"].moved == [("fs", "n1", "n2"), ("web", "n1", "n2")]


def test_node_loss_reduces_clone_instances() -> None:
    _, found = survived(cib(clone("cl", primitive("db")), nodes=3))
    assert found["loss of n2"].fewer == [("cl", 2, 3)]
    assert found["loss of n2"].down == []


def test_node_loss_moves_the_promoted_role() -> None:
    text = cib(
        clone("ms", primitive("db"), promotable="true"),
        nodes=3,
        states="".join(state(i, ran("db"), attrs={"master-db": str(10 - i)}) for i in (1, 2, 3)),
    )
    _, found = survived(text)
    assert ("ms (promoted)", "n1", "n2") in found["loss of n1"].moved
    assert not found["failure of db on n3"].down


def test_simulation_does_not_modify_its_input() -> None:
    tree = parse(three(primitive("web"), "web"))
    before = etree.tostring(tree)
    list(FaultSimulator(tree, 1, from_epoch(NOW, 0)).outcomes())
    assert etree.tostring(tree) == before


def test_outcomes_are_rendered_as_a_table_and_json() -> None:
    survival, found = survived(three(primitive("web"), "web"))
    ranked = rank(list(found.values()))
    lines = table_lines(survival, ranked)
    assert lines[0] == "3 losses of one node and 1 failure of a resource: nothing is down in any of them."
    assert lines[2:4] == ["   case        moved", ">  loss of n1  web n1 -> n2"]
    assert lines[5].startswith("In the other 3 cases nothing has to move")
    assert table_lines(survival, ranked, 80) == lines
    assert table_lines(survival, ranked, 20)[2:4] == ["> loss of n1", "    moved: web n1 -> n2"]
    data = json.loads(json.dumps(table_data(survival, ranked)))
    assert data["cases"][-1]["moved"] == [{"resource": "web", "from": "n1", "to": "n2"}]
    assert data["cases"][-1]["worst"] is True
