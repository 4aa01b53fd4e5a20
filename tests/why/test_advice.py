"""`why` suggests only remedies that work, the least harmful first, within a limited number of scheduler runs."""

from __future__ import annotations

import os
import shlex

import pytest
from lxml import etree

from hashell.grammar.edit.nodes import set_transient
from hashell.prediction.recorder import as_if_down
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.shell.command_traits import classify_command
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from hashell.tui.cluster_changes.preview import after_command
from hashell.why import explain
from hashell.why.advice import MAX_RUNS
from hashell.why.decisions import SchedulerDecisions
from hashell.why.explanation import LAST_RESORT, Cause, walk
from hashell.why.resources import explain_resource
from tests.stack.pengine.cibs import cib, clone, group, primitive, ran, state
from tests.status import incidents
from tests.why.generated import generate_cluster
from tests.why.situations import colocation, failcount, failed, location, standby_node


def list_causes(root: etree._Element, name: str, node: str = "") -> list[Cause]:
    return [cause for answer in explain_resource(root, name, node).answers for cause in walk(answer.causes)]


def list_remedies(root: etree._Element, name: str, node: str = "") -> list[str]:
    return [cause.remedy for cause in list_causes(root, name, node) if cause.remedy]


def test_move_that_would_not_start_the_resource_is_not_suggested() -> None:
    assert list_remedies(incidents.no_capacity(), "redis") == ["node utilization n1 set memory 6000"]


@pytest.mark.parametrize(("stickiness", "remedies"), [("100", ["resource move pair n2"]), ("INFINITY", [])])
def test_move_is_suggested_only_if_it_wins(stickiness: str, remedies: list[str]) -> None:
    pair = group("pair", primitive("ip", resource_stickiness=stickiness), primitive("web"))
    root = etree.fromstring(cib(pair, states=state(1, ran("ip"), ran("web")) + state(2)))
    assert list_remedies(root, "web", "n2") == remedies


@pytest.mark.parametrize(
    ("root", "name", "remedy"),
    [
        (incidents.blocked_shutdown(), "addr", "resource manage app"),
        (incidents.failed_stop(), "fs", "resource cleanup app n1"),
    ],
)
def test_blocked_stop_gets_the_remedy_of_its_root(root: etree._Element, name: str, remedy: str) -> None:
    assert [answer.question for answer in explain_resource(root, name).answers] == ["stopped"]
    assert list_remedies(root, name) == [remedy]


def test_root_of_a_long_chain_is_reached() -> None:
    assert list_remedies(incidents.stopped_chain(150), "r149") == ["resource start r0"]


def test_remedy_that_is_not_enough_is_followed_by_the_next() -> None:
    assert list_remedies(incidents.two_obstacles(), "web") == ["resource start web", "resource clear web"]


def test_remedy_that_leads_nowhere_is_replaced_by_the_hidden_obstacle() -> None:
    root = etree.fromstring(cib(primitive("web", target_role="Stopped"), location("never", "web", 1), nodes=1))
    assert [(cause.kind, cause.remedy) for cause in list_causes(root, "web")] == [("target-role", ""), ("next", "")]


def test_repair_comes_before_cleanup_and_makes_a_deletion_needless() -> None:
    bans = location("never", "web", 1) + location("cli-ban-web-on-n2", "web", 2)
    root = etree.fromstring(standby_node(cib(primitive("web"), bans, nodes=3), 3))
    assert list_remedies(root, "web") == ["node online n3", "resource clear web"]


def test_closest_attribute_value_is_corrected_first() -> None:
    first = next(cause for cause in list_causes(incidents.misspelled_attribute(), "web") if cause.remedy)
    assert "dzm" in first.text and first.remedy == "node attribute n3 set zone dmz"


def test_attribute_of_an_agent_is_not_overridden_and_deletion_comes_last() -> None:
    *causes, last = list_causes(incidents.lost_gateway("0", "0"), "ip")
    assert not any(cause.remedy for cause in causes)
    assert "pingd is 0 on n1, set by gateway" in [cause.text for cause in causes]
    assert (last.kind, last.remedy) == (LAST_RESORT, "configure delete online")


def test_remedy_that_stops_another_resource_says_so() -> None:
    resources = primitive("web", target_role="Stopped") + primitive("batch")
    apart = colocation("apart", "batch", "web", "-INFINITY")
    root = etree.fromstring(cib(resources, apart, nodes=1, states=state(1, ran("batch"))))
    last = list_causes(root, "web")[-1]
    assert (last.kind, last.remedy) == (LAST_RESORT, "resource start web") and "batch" in last.text


def test_start_of_a_clone_is_suggested_although_it_has_no_promotion_score_yet() -> None:
    resources = primitive("web") + clone("ms", primitive("db"), promotable="true", target_role="Stopped")
    tie = colocation("with-primary", "web", "ms").replace("/>", ' with-rsc-role="Promoted"/>')
    assert list_remedies(etree.fromstring(cib(resources, tie)), "web") == ["resource start ms"]


def test_equal_promotion_scores_are_called_a_tie() -> None:
    states = "".join(state(node, ran("db"), attrs={"master-db": "10"}) for node in (1, 2))
    root = etree.fromstring(cib(clone("ms", primitive("db"), promotable="true"), states=states))
    texts = [cause.text for cause in list_causes(root, "ms") if cause.kind == "promoted-max"]
    assert len(texts) == 1 and "a tie" in texts[0]


def test_scheduler_runs_are_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    runs = []
    decide = SchedulerDecisions.decide_again
    monkeypatch.setattr(SchedulerDecisions, "decide_again", lambda *args: runs.append(1) or decide(*args))
    bans = "".join(location(f"b{node}", "web", node) + location(f"c{node}", "web", node) for node in range(1, 31))
    assert list_remedies(etree.fromstring(cib(primitive("web"), bans, nodes=30)), "web") == []
    assert len(runs) == MAX_RUNS


@pytest.mark.parametrize("seed", range(int(os.environ.get("HASHELL_ROUNDS", "6"))))
def test_advice_starts_the_resource_when_the_shell_runs_it(seed: int) -> None:
    """The commands go through the shell and the simulator, not through the edits of the trials."""
    root = generate_cluster(seed)
    for name in ("a", "b", "g1"):
        answer = explain_resource(root, name).answers[0]
        causes = [cause for cause in walk(answer.causes) if cause.remedy]
        commands = [cause.remedy for cause in causes[:1] + [each for each in causes[1:] if each.kind == "next"]]
        is_live_only = any(
            each.startswith(("cluster ", "corosync ", "history ", "node clearstate")) for each in commands
        )
        if not commands or is_live_only or answer.goal is None or answer.goal[::2] != ("running", ""):
            continue
        after = root
        for command in commands:
            after = after_command(command, classify_command(shlex.split(command)), after)
        for node in {"n1", "n2", "n3"} - build_board(root).places("db").keys():
            set_transient(after, node, "master-db", "1")  # as the agent does after a start
        assert build_board(cib_after_transition(after)).places(name), (name, commands)


def fail_everywhere() -> etree._Element:
    """Return a cluster in which `bad` failed to start on n2 and then on n1, and n3 has been stopped."""
    history = ran("bad", "stop", more=failed("bad", "start", call=0, reason="broken"))
    root = etree.fromstring(cib(primitive("bad"), nodes=3, states=state(2, history) + state(1, history) + state(3)))
    for node in ("n1", "n2"):
        for name, value in failcount("bad", "start", "INFINITY").items():
            set_transient(root, node, name, value)
    return as_if_down(root, ["n3"])


def test_start_of_a_node_is_no_remedy_for_a_failure() -> None:
    assert list_remedies(fail_everywhere(), "bad") == ["resource cleanup bad n1", "resource cleanup bad n2"]


def test_failure_on_several_nodes_is_stated_once_with_sorted_nodes() -> None:
    root = fail_everywhere()
    lines = explain(root, "bad")
    (heading,) = (line for line in lines if "start of" in line or "its start" in line)
    (consequence,) = (line for line in lines if "start-failure-is-fatal" in line)
    assert all("n1 n2" in text for text in (heading, consequence, problems_of(build_board(root))[0].what))
    assert sum("resource cleanup" in line for line in lines) == 1
