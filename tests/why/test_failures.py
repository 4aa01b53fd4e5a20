"""A failure is described from its own record, once, and with the setting that determined the response."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from hashell.grammar.checks.clones import find_uninterleaved
from hashell.history.evidence import Window, select_evidence
from hashell.history.log_parser import LogLine
from hashell.prediction.plan import plan_of
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from hashell.why import build_explanation, explain
from hashell.why.explanation import Cause, walk
from tests.stack.pengine.cibs import cib, clone, entry, monitor, primitive, ran, state, table
from tests.support.hashellcommand import Hashell
from tests.why.situations import failcount, failed

ORDER = '<rsc_order id="base-first" first="bases" then="tops"/>'


def failed_monitor(name: str, rc: int, expected: int = 0, reason: str = "") -> str:
    found = entry(name, "monitor", rc, call=5, interval=10000).replace(f"1:1:{rc}:", f"1:1:{expected}:")
    found = found.replace(f"{name}_monitor_10000", f"{name}_last_failure_0", 1)
    return found.replace("call-id", f'exit-reason="{reason}" call-id', 1)


def list_causes(root: etree._Element, name: str) -> list[Cause]:
    return [cause for answer in build_explanation(root, name).answers for cause in walk(answer.causes)]


def tell_everywhere(root: etree._Element, name: str) -> tuple[str, str]:
    """Return the text of `why`, and the problems that `status` and the health check share."""
    return "\n".join(explain(root, name)), "\n".join(each.text for each in problems_of(build_board(root)))


@pytest.mark.parametrize("other", ["", ran("fs", more=failed_monitor("fs", 1))], ids=["alone", "same-id-elsewhere"])
def test_fatal_failure_names_the_node_on_which_it_happened(other: str) -> None:
    states = state(1, other) + state(2, ran("fs", more=failed_monitor("fs", 6)))
    causes = list_causes(etree.fromstring(cib(primitive("fs"), states=states)), "fs")
    fatal = {cause.failure.node for cause in causes if cause.kind == "fatal-failure" and cause.failure}
    assert fatal == {"n2"}


@pytest.mark.parametrize(
    ("rc", "expected", "words"),
    [
        (0, 8, "Unpromoted instead of promoted"),
        (8, 0, "Promoted instead of unpromoted"),
        (0, 7, "Running instead of stopped"),
    ],
)
def test_wrong_role_is_described_with_the_expected_one(rc: int, expected: int, words: str) -> None:
    states = state(1, ran("pg", more=failed_monitor("pg", rc, expected))) + state(2)
    root = etree.fromstring(cib(clone("pgs", primitive("pg"), promotable="true"), states=states))
    assert all(words in text for text in tell_everywhere(root, "pg"))


@pytest.mark.parametrize(
    ("resource", "setting"),
    [
        (primitive("web", monitor("check")), "no migration-threshold"),
        (primitive("web", monitor("check"), migration_threshold="9"), "migration-threshold=9"),
        (primitive("web", monitor("check").replace("name=", 'on-fail="ignore" name=')), "on-fail=ignore"),
    ],
    ids=["no-threshold", "threshold", "ignored"],
)
def test_restart_loop_names_the_setting_that_keeps_it_on_its_node(resource: str, setting: str) -> None:
    history = ran("web", more=failed_monitor("web", 7, reason="no route"))
    root = etree.fromstring(cib(resource, states=state(1, history, attrs={"fail-count-web#monitor_10000": "5"})))
    why, status = tell_everywhere(root, "web")
    assert why.count(setting) == status.count(setting) == why.count("no route") == 1


@pytest.mark.parametrize(("task", "rc"), [("monitor", 6), ("start", 1), ("start", 5)])
def test_failure_on_every_node_is_stated_once(task: str, rc: int) -> None:
    history = ran("ip", "stop", more=failed("ip", task, rc, call=0, reason="bad address"))
    states = "".join(state(number, history, attrs=failcount("ip", task, "INFINITY")) for number in (1, 2))
    root = etree.fromstring(cib(primitive("ip"), states=states))
    text = "\n".join(explain(root, "ip"))
    assert text.count("bad address") == text.count("resource cleanup") == text.count("fix the cause") == 1
    assert all("bad address" in cause.text for cause in list_causes(root, "ip") if cause.failure)


def ordered_clones(order: str = ORDER, **meta: str) -> etree._Element:
    """Return the clone tops, which follows the clone bases, whose instance on n1 has failed."""
    resources = clone("bases", primitive("base")) + clone("tops", primitive("top"), **meta)
    states = state(1, ran("base", more=failed_monitor("base", 7)), ran("top")) + state(2, ran("base"), ran("top"))
    return etree.fromstring(cib(resources, order, states=states))


def test_missing_interleave_is_reported_and_the_advice_spares_the_other_nodes(
    tmp_path: Path, hashell: Hashell, monkeypatch: pytest.MonkeyPatch
) -> None:
    def count_restarts() -> int:
        return sum(change.id.startswith("top") for change in plan_of(etree.parse(file).getroot(), None).changes)

    (file := tmp_path / "cib.xml").write_bytes(etree.tostring(ordered_clones()))
    monkeypatch.setenv("CIB_file", str(file))
    assert [cause.id for cause in list_causes(ordered_clones(), "top") if cause.kind == "interleave"] == ["base-first"]
    verified, command = hashell("configure", "verify"), "resource meta tops set interleave true"
    assert command in verified.err and command in hashell("cluster", "health").out
    assert count_restarts() == 2
    assert not hashell(*command.split()).code
    assert count_restarts() == 1 and "interleave" not in hashell("configure", "verify").err


@pytest.mark.parametrize(
    "root",
    [
        ordered_clones(interleave="false"),
        ordered_clones(clone_max="1"),
        ordered_clones(ORDER.replace("first=", 'kind="Optional" first=', 1)),
        ordered_clones(ORDER.replace("then=", 'first-action="promote" then-action="start" then=', 1)),
    ],
    ids=["deliberate", "one-instance", "optional", "after-promotion"],
)
def test_interleave_is_not_advised_where_it_does_not_apply(root: etree._Element) -> None:
    assert not list(find_uninterleaved(root))


def test_output_of_another_resource_is_no_evidence() -> None:
    texts = (f"lrmd[3] WARNING: agent output of {name}_monitor_10000: ERROR: {name} is broken" for name in ("ip", "fs"))
    other, own = (LogLine(1.0, "n1", text) for text in texts)
    window = Window(0.0, 2.0, "fs", {"fs"})
    assert select_evidence([other], window) == [] and select_evidence([other, own], window) == [own]


@pytest.mark.parametrize("role", ['rsc-role="Promoted"', ""])
def test_blocking_colocation_names_the_role_and_the_attribute(role: str) -> None:
    resources = "".join(clone(f"{name}s", primitive(name), promotable="true") for name in ("db", "queue"))
    rule = f'<rsc_colocation id="near" rsc="queues" {role} with-rsc="dbs" with-rsc-role="Promoted" score="INFINITY"'
    states = "".join(state(n, attrs={"master-db": str(100 // n), "master-queue": "5"}) for n in (1, 2))
    root = etree.fromstring(cib(resources, f'{rule} node-attribute="rack"/>', states=states))
    for node, rack in zip(root.iterfind("configuration/nodes/node"), "AB"):
        node.append(etree.fromstring(table("instance_attributes", f"rack-{rack}", {"rack": rack})))
    (text,) = (cause.text for cause in list_causes(root, "queue") if cause.id == "near" and cause.node == "n2")
    assert "promoted" in text.partition("dbs")[2] and "rack is A on n1, B on n2" in text


def test_missing_interleave_does_not_fail_a_strict_check(tmp_path: Path, hashell: Hashell) -> None:
    clones = (f"primitive {n} ocf:pacemaker:Dummy op monitor interval=10s\nclone {n}s {n}\n" for n in ("base", "top"))
    (file := tmp_path / "clones.crm").write_text("".join(clones) + "order base-first Mandatory: bases tops\n")
    result = hashell("check", "--strict", str(file))
    assert "interleave" in result.err and not result.code
