"""Combined runs draw every choice, replay from their text, and notice a broken rule."""

from __future__ import annotations

import re

import pytest

from hashell.operations.actions import DECLARATIONS
from hashell.prediction.plan import Plan
from tests.simulation import expectations, operations
from tests.simulation.cluster import Violation
from tests.simulation.combined_scenario import (
    FIRST_COMBINED_SEED,
    FIRST_ELECTING_SEED,
    CombinedScenario,
    choose_combination,
    label_settings,
    list_labels,
)
from tests.simulation.fence_setups import Devices
from tests.support.combinations import DRAWN_ACTIONS

PAIR = "set nodes=2 site=combined workload=free_ip\n"


def test_seeds_draw_every_setting():
    seeds = range(FIRST_ELECTING_SEED, FIRST_ELECTING_SEED + 300)
    drawn = {label for seed in seeds for label in label_settings(choose_combination(seed))}
    assert {label.partition(":")[0] for label in set(list_labels()) - drawn} == {"operation", "fault", "event"}


def test_every_declared_action_takes_effect(replay):
    """A new action fails here until `Session` has its request, and `Operator` can undo it."""
    subjects = {"promote": "subject=database", "demote": "subject=database"}
    subjects |= {verb: "subject=n2" for verb, declaration in DECLARATIONS.items() if declaration.on_node}
    subjects |= {"ticket": "subject=site-a ticket_verb=revoke", "move": "node=n2"}
    lines = {verb: f"operation {verb} {subjects.get(verb, 'node=n1')} wait=1" for verb in DRAWN_ACTIONS}
    lines["confirm"] = f"fault dead_host node=n2 wait=3\n{lines['confirm']}"
    outdated = (
        "operation standby subject=n2 wait=10\nfault dead_host node=n1 wait=10\noperation online subject=n2 wait=9"
    )
    lines["force-promote"] = f"{outdated}\noperation force-promote subject=database node=n2 wait=1"
    scenario = replay("set nodes=2 site=combined workload=database+ticket\n" + "\nrecover\n".join(lines.values()))
    assert {f"operation:{verb}" for verb in DRAWN_ACTIONS} <= scenario.labels
    assert not [line for line in scenario.cluster.log if " fails: " in line]


def test_restart_of_one_instance_stops_only_that_instance(replay):
    step = "operation restart subject=servers instance=yes node=n2 wait=10"
    log = replay(f"set nodes=2 site=combined workload=clone\n{step}").cluster.log
    plans = " ".join(line for line in log if " PLAN " in line)
    assert re.findall(r"(\w+) +server:\d+ +\((\w+)\)", plans) == [("stop", "n2"), ("start", "n2")]
    assert any("OPERATION restart servers n2 has ended" in line for line in log)


def test_recorded_seed_replays_to_the_same_run(replay):
    recorded = CombinedScenario(FIRST_COMBINED_SEED + 2)
    recorded.run()
    assert {step.kind for step in recorded.script.steps} == {"fault", "operation", "serve", "recover"}
    assert replay(str(recorded.script)).cluster.log == recorded.cluster.log


def test_a_stop_that_no_plan_announced_is_noticed(replay, monkeypatch):
    text = PAIR + "operation standby subject=n1 wait=10"
    replay(text)
    forecast = operations.forecast_of
    monkeypatch.setattr(operations, "forecast_of", lambda cib: type(forecast(cib))(Plan((), ())))
    with pytest.raises(Violation, match="announced"):
        replay(text)


def test_an_outage_that_lasts_until_a_dead_host_returns_is_noticed(replay, monkeypatch):
    text = PAIR + "fault dead_host node=n1\nserve"
    replay(text)
    monkeypatch.setattr(Devices, "_switch", lambda *_: None)
    with pytest.raises(Violation, match="not served"):
        replay(text)


def test_a_status_that_contradicts_the_agents_is_noticed(replay):
    scenario = replay(PAIR)
    cluster, cib = scenario.cluster, scenario.cluster.nodes[1].processes["cib"].core.document

    def compare():
        return expectations.find_wrong_status(cluster, scenario.site, cib, cluster.nodes[1].epoch, should_serve=True)

    assert not compare()
    for node in cluster.nodes.values():
        node.machine.ends("web")
    assert "web" in compare()


def test_a_ticket_grant_records_the_virtual_time(replay):
    scenario = replay("set nodes=2 site=combined workload=ticket\noperation ticket subject=site-a ticket_verb=grant")
    node = scenario.cluster.nodes[1]
    (granted,) = node.processes["cib"].core.document.xpath("status/tickets/*/@last-granted")
    assert node.epoch - scenario.net.now <= int(granted) <= node.epoch
