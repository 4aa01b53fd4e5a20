"""Forecasts of a draft's effects, also for a configuration without any status."""

from __future__ import annotations

import json
import subprocess

import pytest
from lxml import etree

from hashell.grammar.configuration import Configuration
from hashell.model.text.typed_json import from_json, to_json
from hashell.prediction.forecast import Forecast, forecast_of, node_loss_table
from hashell.prediction.injections import parse_injection
from hashell.prediction.recorder import as_if_up
from hashell.prediction.simulator import Request, Simulation
from hashell.status.time_formats import host_now
from hashell.system.launcher import python_command
from hashell.tui.config_editor.review_text import review_text
from hashell.tui.config_editor.scheduler_preview import SimulationProcess
from tests.grammar.constraint_text.constraints import configured
from tests.prediction.forecasts import predict
from tests.stack.pengine.cibs import cib, primitive, ran, state
from tests.status.clusters import cluster, ring_with_voter


def drawing(*nodes: str) -> etree._Element:
    """Return a CIB with one resource and no status."""
    listed = "".join(f'<node id="{number}" uname="{name}"/>' for number, name in enumerate(nodes, 1))
    return etree.fromstring(
        '<cib validate-with="pacemaker-4.0" epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config>'
        '<cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set>'
        f"</crm_config><nodes>{listed}</nodes><resources>"
        '<primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/></resources><constraints/></configuration>'
        "<status/></cib>"
    )


def test_forecast_separates_stopped_from_interrupted_resources() -> None:
    cib = cluster()
    resources = cib.find("configuration/resources")
    assert resources is not None
    resources.remove(resources.find("primitive[@id='db']"))
    found = forecast_of(cib)
    assert found.stopped == ("db",) and {"db", "ip"} <= set(found.disturbed)
    assert found.line().startswith("stops 1, ")
    assert any(step.startswith("stop") and step.endswith("db  (node2)  as it is deleted") for step in found.steps)


def test_nodes_without_a_state_are_assumed_online() -> None:
    found = forecast_of(drawing("paris", "rome"))
    assert found.imagined == ("paris", "rome") and "starts 1" in found.summary
    assert forecast_of(drawing()).imagined == ("node1", "node2"), "there are nodes before they are named"


def test_actions_that_happen_anyway_are_not_attributed_to_the_change() -> None:
    before, after = predict("Stop db", "Start web"), predict("Stop db", "Move ip", "Stop www")
    found = after.relative_to(before)
    assert found.summary == "stops 1, moves 1, restarts 0, starts 0"
    assert found.steps == ("stop     www  (n1)", "move     ip  (n1)")
    assert found.disturbed == ("ip", "www") and found.unrelated_actions == ("stop     db  (n1)",)
    assert found.line().endswith("happens anyway: stop db (n1)")
    assert after.relative_to(Forecast()) == after


def test_resource_whose_agent_is_missing_does_not_start() -> None:
    found = forecast_of(drawing("paris")).without({"web"})
    assert "starts 0" in found.summary and not found.steps and found.line().endswith("cannot start: web")


def test_restart_that_cannot_start_again_counts_as_a_stop() -> None:
    found = predict("Restart ip", "Start www").without({"ip", "www"})
    assert found.steps == ("stop     ip",) and found.stopped == ("ip",) and found.failed_starts == ("ip", "www")
    assert found.summary == "stops 1, moves 0, restarts 0, starts 0"


def test_the_loss_of_each_node_is_tried() -> None:
    table = "\n".join(node_loss_table(drawing("paris", "rome")))
    assert "2 losses of one node" in table and "loss of paris" in table


def test_node_loss_table_starts_from_the_state_after_the_draft() -> None:
    resources = primitive("a", resource_stickiness="100") + primitive("web", resource_stickiness="100")
    root = etree.fromstring(cib(resources, nodes=3, states=state(1, ran("a")) + state(2) + state(3)))
    [line] = [line for line in node_loss_table(root) if line.lstrip("> ").startswith("loss of n1")]
    assert "a n1 -> " in line and "web" not in line


def test_fence_device_deleted_by_the_draft_cannot_fence() -> None:
    device = '<primitive id="power" class="stonith" type="fence_x"/>'
    text = cib(primitive("web") + device, nodes=3, states=state(1, ran("web")) + state(2, ran("power")) + state(3))
    root = etree.fromstring(text.replace('name="stonith-enabled" value="false"', 'name="x" value="y"'))
    assert not [line for line in node_loss_table(root) if "would be down" in line]
    power = root.find("configuration/resources/primitive[@id='power']")
    power.getparent().remove(power)
    assert node_loss_table(root)[-1] == "Worst: loss of n1: web would be down, because n1 cannot be fenced."


def test_simulation_process_answers_requests_in_sequence() -> None:
    text, ring = etree.tostring(drawing("paris")), ring_with_voter(1, 2)
    about = {"length": len(text), "silent": [], "ring": to_json(ring)}
    asked = [json.dumps({"question": kind, **about}).encode() for kind in ("plan", "losses")]
    done = subprocess.run(
        python_command("hashell.prediction.forecast"),
        input=b"".join(head + b"\n" + text for head in asked),
        capture_output=True,
        check=True,
    )
    plan, losses = map(json.loads, done.stdout.splitlines())
    assert from_json(Forecast, plan).steps == ("start    web  (paris)",)
    assert losses == node_loss_table(drawing("paris"), ring)
    assert from_json(Forecast, plan) == forecast_of(drawing("paris"))


def test_steps_follow_the_start_order() -> None:
    cib = drawing("paris")
    resources, rules = cib.find("configuration/resources"), cib.find("configuration/constraints")
    etree.SubElement(resources, "primitive", id="vip", provider="pacemaker", type="Dummy", **{"class": "ocf"})
    assert [step.split()[1] for step in forecast_of(cib).steps] == ["web", "vip"]
    etree.SubElement(rules, "rsc_order", id="o", first="vip", then="web")
    assert [step.split()[1] for step in forecast_of(cib).steps] == ["vip", "web"]


def test_failed_start_is_retried_after_a_parameter_change() -> None:
    cib, _ = as_if_up(drawing("paris"))
    for _ in range(3):
        request = Request(schedule=True, execute=True, failures=[parse_injection("web_start_0@paris=1")])
        simulation = Simulation(cib, request, host_now(), [].append)
        simulation.status()
        simulation.decide()
        simulation.execute()
        cib = simulation.cib
    assert "starts 0" in forecast_of(cib).summary
    params = etree.SubElement(cib.find(".//primitive"), "instance_attributes", id="p")
    etree.SubElement(params, "nvpair", id="p1", name="state", value="/run/other")
    assert "starts 1" in forecast_of(cib).summary


def test_actions_blocked_before_and_after_the_change_are_listed_as_waiting() -> None:
    blocked = "Stop ip (blocked)", "Start ip2 (blocked)"
    before, after = predict(*blocked), predict(*blocked, "Start web")
    found = after.relative_to(before)
    assert (found.steps, found.unrelated_actions, found.waiting) == (("start    web  (n1)",), (), ("ip", "ip2"))
    shown = review_text(cluster(), Configuration(cluster()), found, (), (), {}, alone=True).plain
    assert "Waiting for quorum: ip and ip2" in shown and "(blocked)" not in shown


def test_review_notes_when_a_running_resource_must_wait_for_a_new_promotion() -> None:
    web = "primitive web ocf:pacemaker:Dummy\n"
    db = "primitive db ocf:pacemaker:Stateful\nclone db-clone db meta promotable=true\n"
    rule = "colocation web-with-db inf: web db-clone:Promoted\n"
    led = "db-clone is promoted only after it starts and its agent requests it"
    for before, wanted, is_told in (
        (web, web + db + rule, True),
        (web, web + db, False),
        (web + db, web + db + rule, False),
    ):
        shown = review_text(configured(before).root, configured(wanted), Forecast(), (), (), {}).plain
        assert (led in shown) == is_told


@pytest.mark.parametrize(("members", "quorum"), [((1, 2, 3), True), ((1, 2), False)])
async def test_the_table_of_losses_counts_the_vote_of_a_voter(members: tuple[int, ...], quorum: bool) -> None:
    two = etree.fromstring(cib(primitive("web"), nodes=2, states=state(1, ran("web")) + state(2)).encode())
    engine = SimulationProcess()
    try:
        lines = await engine.ask("losses", two, ring=ring_with_voter(*members))
    finally:
        await engine.end()
    assert ("no quorum" not in "".join(lines)) is quorum, lines
