"""What a question says will happen."""

from __future__ import annotations

import shlex
from dataclasses import replace

import pytest
from lxml import etree

from hashell.client.undo.change import change_between
from hashell.grammar.edit.nodes import set_transient
from hashell.operations.actions import Action
from hashell.shell.command_traits import classify_command
from hashell.status.dashboard.snapshot import snapshot_of
from hashell.tui.cluster_changes.preview import forecast, forecast_command, forecast_undo
from hashell.why.detail_report import build_node_details
from tests.stack.pengine.cibs import cib, options, primitive, ran, state
from tests.why.situations import location


@pytest.mark.parametrize("command", ["cluster start n2", "cluster start"])
@pytest.mark.parametrize(
    ("rules", "says"), [(location("here", "web", 2, "100"), "web moves to n2"), ("", "no service stops or moves")]
)
def test_a_node_that_starts_may_get_services_back(command: str, rules: str, says: str) -> None:
    old = ran("web", "stop")
    text = cib(primitive("web"), rules, states=state(1, ran("web")) + state(2, old, online=False))
    root = etree.fromstring(text.replace('expected="member"><lrm id="2"', 'expected="down"><lrm id="2"'))
    assert forecast_command(command, classify_command(shlex.split(command)), root) == [says]


@pytest.mark.parametrize("command", ["node fence n1", "cluster kill n1", "cluster stop n1"])
def test_a_node_that_goes_takes_its_services_along(command: str) -> None:
    root = etree.fromstring(cib(primitive("web"), nodes=3, states=state(1, ran("web")) + state(2) + state(3)))
    assert forecast_command(command, classify_command(shlex.split(command)), root) == ["web moves to n2"]


@pytest.mark.parametrize(
    ("command", "says"), [("node fence n1", "vm moves to n2"), ("cluster stop n1", "vm live-migrates to n2")]
)
def test_nothing_migrates_from_a_node_that_is_fenced(command: str, says: str) -> None:
    machine = primitive("vm", allow_migrate="true")
    root = etree.fromstring(cib(machine, nodes=3, states=state(1, ran("vm")) + state(2) + state(3)))
    assert forecast_command(command, classify_command(shlex.split(command)), root) == [says]


def test_a_standby_is_foreseen_though_an_attribute_until_the_restart_says_no() -> None:
    root = etree.fromstring(cib(primitive("web"), states=state(1, ran("web")) + state(2)))
    set_transient(root, "n1", "standby", "off")
    assert forecast(Action("standby", "n1"), root) == ["web moves to n2"]


def test_what_all_nodes_lose_is_told() -> None:
    root = etree.fromstring(cib(primitive("web"), nodes=3, states=state(1, ran("web")) + state(2) + state(3)))
    for command, says in (("cluster stop --all", "every service"), ("cluster stop n1 n2", "quorum is lost")):
        assert says in forecast_command(command, classify_command(shlex.split(command)), root)[0]


def test_no_restart_is_promised_with_what_had_failed_before() -> None:
    group = f'<group id="site">{primitive("vip")}{primitive("web")}</group>'
    now = etree.fromstring(cib(group, states=state(1, ran("vip") + ran("web"))))
    before = etree.fromstring(etree.tostring(now).replace(b'id="vip"', b'id="vip" description="old"', 1))
    change = replace(change_between(before, now, "1", 0.0, "test"), failed=("vip: no card",))
    assert forecast_undo(change, now) == ["if vip cannot run again: vip and web stop"]


def test_no_start_is_promised_when_a_failure_is_only_forgotten() -> None:
    failed = ran("web", "monitor", rc=5).replace("web_last_0", "web_last_failure_0")
    root = etree.fromstring(cib(primitive("web"), states=state(1, failed) + state(2, failed)))
    said = [forecast(Action("cleanup", "web"), root)]
    said.append(forecast_command("resource cleanup web", classify_command(["resource", "cleanup", "web"]), root))
    assert said == [["if the cause is gone: web starts on n1"]] * 2


def test_what_is_blocked_is_not_said_to_stop() -> None:
    root = etree.fromstring(cib(primitive("web"), states=state(1, ran("web", "stop", rc=1)) + state(2)))
    [said] = forecast(Action("stop", "web"), root)
    assert said.startswith("nothing would change: web ") and "blocked" in said and "stop" in said
    assert forecast(Action("standby", "n1"), root) == ["web will not leave it"]
    runs = etree.fromstring(cib(primitive("web"), states=state(1, ran("web")) + state(2)))
    assert forecast(Action("stop", "web"), runs) == ["nothing else changes"]


def test_who_stops_the_only_fencing_device_is_told_what_that_means() -> None:
    device = '<primitive id="power" class="stonith" type="fence_x"/>'
    root = etree.fromstring(
        cib(device, states=state(1, ran("power")) + state(2), config=options(stonith_enabled="true"))
    )
    [said] = forecast(Action("stop", "power"), root)
    assert said.startswith("no node can fence n1 n2 any more, because power is stopped")


def test_a_move_that_a_rule_forbids_is_told_with_the_rule() -> None:
    rule = location("away", "web", 2, "-INFINITY")
    root = etree.fromstring(cib(primitive("web"), rule, states=state(1, ran("web")) + state(2)))
    [said] = forecast(Action("move", "web", "n2"), root)
    assert said.startswith("nothing would change: web cannot run on n2: a location constraint keeps it off")


def test_nobody_promises_from_a_part_without_quorum_that_the_other_part_is_idle() -> None:
    cut_off = state(1) + state(2, ran("web", "stop"), online=False) + state(3, online=False)
    fenced = options(stonith_enabled="true")
    root = etree.fromstring(cib(primitive("web"), nodes=3, quorum=False, states=cut_off, config=fenced))
    for said in (
        forecast(Action("fence", "n2"), root),
        forecast_command("node fence n2", classify_command(["node", "fence", "n2"]), root),
    ):
        assert said[0].startswith("n2 may be running resources, as this partition has no quorum: check there first, or")
    [said] = forecast_command("node clearstate n2", classify_command(["node", "clearstate", "n2"]), root)
    assert "n2 may be running resources" in said and "may run twice" in said
    assert forecast(Action("maintenance-on", ""), root) == ["no service stops or moves in this partition"]
    story = build_node_details(snapshot_of(root), "n2")
    assert story.commands == ["corosync status", "cluster start n2"]
