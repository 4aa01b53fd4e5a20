"""The status names the cause that `why` finds, and suggests only remedies that were tried."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell import api
from hashell.overview.crm_mon.facts import facts_of
from hashell.overview.crm_mon.report import full_report
from hashell.overview.live.snapshot_reader import Reader
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.listing.display import Display
from hashell.why.decisions import SchedulerDecisions
from tests.stack.pengine.cibs import NOW, cib, clone, primitive, ran, state, table
from tests.status import incidents
from tests.status.clusters import cluster


def find_problems(root: etree._Element) -> list[Problem]:
    """Return the problems of `status`, after checking that the monitor and the console have the same."""
    problems = problems_of(facts_of(root, Display(), NOW).board())
    assert problems == problems_of(Reader().read(root, when=NOW).board)
    return problems


@pytest.fixture
def runs(monkeypatch: pytest.MonkeyPatch) -> list[None]:
    """Return a list that gets an item for each scheduler run of a diagnosis."""
    found: list[None] = []
    create = SchedulerDecisions.__init__
    monkeypatch.setattr(SchedulerDecisions, "__init__", lambda *args: found.append(None) or create(*args))
    return found


@pytest.mark.parametrize(
    ("root", "cause", "remedy"),
    [
        (incidents.blocked_shutdown(), "app is unmanaged", "resource manage app"),
        (incidents.no_capacity(), "needs 6000", "why redis"),
        (incidents.misspelled_attribute(), "dzm on n3", "node attribute n3 set zone dmz"),
        (incidents.lost_gateway("0", "0"), "pingd is 0 on n1 n2, set by gateway", "why ip"),
        (incidents.lost_gateway("1", "1", "0"), "pingd is 0 on n3, set by gateway", "why ip n3"),
        (incidents.failed_probe(), "cannot run on n2", "resource refresh web n2"),
    ],
)
def test_cause_and_remedy_are_reported(root: etree._Element, cause: str, remedy: str) -> None:
    assert [problem.remedy for problem in find_problems(root) if cause in problem.what] == [remedy]


def test_python_api_reports_the_tried_remedy(tmp_path) -> None:
    (path := tmp_path / "cib.xml").write_bytes(etree.tostring(incidents.blocked_shutdown()))
    with api.connect(file=path) as connection:
        assert any("resource manage app" in problem.remedy for problem in connection.status().problems)


def test_scheduled_promotion_gets_no_remedy() -> None:
    states = state(1, ran("db"), attrs={"master-db": "10"}) + state(2, ran("db"), attrs={"master-db": "5"})
    root = etree.fromstring(cib(clone("ms", primitive("db"), promotable="true"), states=states))
    assert [problem.remedy for problem in find_problems(root) if problem.down] == ["why ms"]


def test_first_line_names_the_stopped_dependency() -> None:
    first = full_report(facts_of(incidents.stopped_chain(3), Display(), NOW), "text").splitlines()[0]
    assert "r0 is stopped on purpose" in first and "r1 r2" in first


def test_healthy_cluster_needs_no_scheduler_run(runs: list[None]) -> None:
    find_problems(cluster())
    assert not runs


def test_many_problems_in_a_large_cluster_need_few_scheduler_runs(runs: list[None]) -> None:
    names = [f"r{number}" for number in range(200)]
    bans = "".join(f'<rsc_location id="no-{name}" rsc="{name}" node="n1" score="-INFINITY"/>' for name in names)
    root, reader = etree.fromstring(cib("".join(map(primitive, names)), bans, nodes=1)), Reader()
    assert sum(problem.down for problem in problems_of(reader.read(root, when=NOW).board)) == len(names)
    reader.read(root, when=NOW + 1)  # the unchanged cluster is not diagnosed again
    assert 0 < len(runs) <= 5


def test_connectivity_check_is_named_with_its_target() -> None:
    root = incidents.lost_gateway("0", "0")
    (gateway,) = root.iterfind(".//primitive[@id='gateway']")
    gateway.append(etree.XML(table("instance_attributes", "targets", {"host_list": "192.0.2.254"})))
    assert "192.0.2.254" in find_problems(root)[0].what


@pytest.mark.parametrize(("score", "is_reported"), [(None, True), ("-INFINITY", True), ("0", False), ("5", False)])
def test_replicas_that_cannot_be_promoted_are_a_problem(score: str | None, is_reported: bool) -> None:
    states = state(1, ran("db"), attrs={"master-db": "10"})
    states += state(2, ran("db"), attrs={"master-db": score} if score else {})
    root = etree.XML(cib(clone("dbs", primitive("db"), promotable="true"), states=states))
    root.findall(".//lrm_rsc_op")[0].attrib.update({"operation": "promote", "operation_key": "db_promote_0"})
    assert any(problem.remedy == "why dbs n2" for problem in find_problems(root)) is is_reported
