"""Transition plans as data: counts, descriptions and blocked actions."""

from __future__ import annotations

from hashell.model.text.xml_format import parse
from hashell.prediction.forecast import forecast_of
from hashell.prediction.impact import effects
from hashell.prediction.plan import plan_of
from hashell.tui.history.timeline.loader import summarize_plan
from tests.stack.pengine.cibs import cib, options, primitive, ran, state


def test_blocked_start_is_not_counted_as_a_start() -> None:
    alone = parse(cib(primitive("web"), quorum=False))
    plan = plan_of(alone)
    assert plan.summary() == "stops 0, moves 0, restarts 0, starts 0, blocked 1"
    assert "due to no quorum (blocked)" in plan.lines()[1]
    assert summarize_plan(plan) == "cannot start web"
    assert summarize_plan(plan, devices={"web"}) == "cannot start the device web"
    assert effects(parse(cib("", quorum=False)), alone) == []


def test_lost_node_is_listed_as_fenced_but_a_clean_shutdown_is_not() -> None:
    lost = state(2, ran("web"), online=False).replace("<node_state ", '<node_state crm-debug-origin="x" ', 1)
    device = primitive("power").replace('class="ocf" provider="pacemaker" type="Dummy"', 'class="stonith" type="x"')
    text = cib(device + primitive("web"), states=state(1) + lost, config=options(stonith_enabled="true"))
    plan = plan_of(parse(text))
    assert list(plan.fencing) == ["n2"] and plan.summary().endswith("FENCES 1")
    assert summarize_plan(plan).startswith("fence (reboot) n2")
    leaving = state(2, ran("web"), attrs={"shutdown": "1700000000"})
    plan = plan_of(parse(cib(primitive("web"), states=state(1) + leaving)))
    assert not plan.fencing and "FENCES" not in plan.summary()


def test_node_without_a_device_is_not_fenced_and_its_recovery_is_blocked() -> None:
    lost = state(2, ran("web"), online=False).replace("<node_state ", '<node_state crm-debug-origin="x" ', 1)
    device = '<primitive id="power" class="stonith" type="x"><instance_attributes id="p"><nvpair id="p1" '
    device += 'name="pcmk_host_list" value="n1"/></instance_attributes></primitive>'
    text = cib(device + primitive("web"), states=state(1) + lost, config=options(stonith_enabled="true"))
    plan = plan_of(parse(text))
    assert not plan.fencing and not plan.disturbed and list(plan.nodes_needing_fencing) == ["n2"]
    assert plan.lines()[1:3] == [
        "  Cannot fence n2 'peer is no longer part of the cluster; no device covers it'",
        "  start    power  (n1)",
    ]
    assert "as n2 cannot be fenced (blocked)" in plan.lines()[3]


def test_enabling_the_fencing_of_a_lost_node_interrupts_no_service() -> None:
    device = '<primitive id="power" class="stonith" type="x"/>'
    address = '<primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="p">'
    address += '<nvpair id="p1" name="ip" value="192.0.2.9"/></instance_attributes></primitive>'
    states = state(1) + state(2, ran("vip"), online=False)
    before, after = (
        parse(cib(more + address, states=states, config=options(stonith_enabled="true"))) for more in ("", device)
    )
    said = effects(before, after)
    assert "power and vip start on n1" in said and not [
        each for each in said if "interrupted" in each or "moves" in each
    ], said
    assert not forecast_of(after).disturbed
