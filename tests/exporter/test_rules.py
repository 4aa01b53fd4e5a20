"""The alerts that promtool derives from the exporter's real output, for clusters in various states."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

import pytest
from lxml import etree

from hashell.client.sources import FileSource
from hashell.exporter import health_collector
from hashell.exporter.cluster_metrics import corosync_families, pacemaker_families
from hashell.exporter.collector import ClusterCollector
from hashell.grammar.edit.nvpairs import set_option
from hashell.grammar.editable_cib import Cib
from hashell.health.results import Check, Report, State
from hashell.lightclass import replace
from hashell.model.fencing_proofs import PROOF_ATTRIBUTE, format_proof
from hashell.model.quorum.votes import Votes
from hashell.model.replica_state import Replica
from hashell.overview.crm_mon.facts import facts_of
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.listing.display import Display
from hashell.status.membership.ring_status import LinkView
from tests.exporter.rules import RULES, needs_prometheus
from tests.stack.pengine.cibs import NOW
from tests.status.replicated import BLOCKED, CONNECTING, DISCONNECTED, PAUSED, database, reports
from tests.tui.stage import RING
from tools.pages import metrics

pytestmark = needs_prometheus

#: The values of one scrape, by metric name and labels.
Scrape = Mapping[tuple[str, tuple[tuple[str, str], ...]], float]
#: What one target answers in each minute.
Timeline = Sequence[Scrape]
DEAD: Scrape = {("up", ()): 0}


def list_samples(families) -> Scrape:
    samples = {(each.name, tuple(each.labels.items())): each.value for family in families for each in family.samples}
    return samples | {("up", ()): 1}


def scrape(
    cib: etree._Element | None = None,
    replicas: tuple[Replica, ...] | None = None,
    *,
    name: str = "a",
    votes: int = 3,
    lost_links: Sequence[int] = (),
    failed_check: str = "",
) -> Scrape:
    """Return the metrics of a node whose cluster has a healthy database, except for what the arguments say."""
    cib = database() if cib is None else cib
    set_option(Cib(cib), "cluster-name", name)
    facts = facts_of(cib, Display(), int(NOW))
    facts.beside = DaemonState(replicas=reports() if replicas is None else replicas)
    links = tuple(LinkView(3, number, "", f"192.0.2.{number}", number not in lost_links) for number in (0, 1))
    ring = replace(RING, links=links, votes=Votes(expected=3, total=votes, quorum=2, of={1: 1, 2: 1, 3: 1}))
    check = Check(failed_check, State.PROBLEM, "") if failed_check else Check("drill", State.NOTE, "")
    health = health_collector.build_families(Report((check,)))
    samples = list_samples([*pacemaker_families(facts), *corosync_families(ring), *health])
    return samples | {("ha_cluster_scrape_success", (("collector", each),)): 1 for each in ("pacemaker", "corosync")}


def scrape_without(*nodes: str, **options) -> Scrape:
    """Return the metrics of a node that sees the named nodes as offline."""
    cib = database()
    for node in nodes:
        (state,) = cib.iterfind(f"status/node_state[@uname='{node}']")
        state[:] = []
        state.attrib.update({"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down"})
    replicas = reports(**dict.fromkeys(nodes))
    return scrape(cib, replicas, votes=3 - len(nodes), lost_links=(0, 1), **options)


def with_fencing(proved: int, nodes: int = 3) -> etree._Element:
    """Return a cluster with fencing, in which a drill has proved so many nodes."""
    cib = database()
    set_option(Cib(cib), "stonith-enabled", "true")
    for number, node in enumerate(cib.findall("configuration/nodes/node")):
        if number >= nodes:
            node.getparent().remove(node)
            cib.find("status").remove(cib.find(f"status/node_state[@id='{node.get('id')}']"))
        elif number < proved:
            attributes = etree.SubElement(node, "instance_attributes", id=f"nodes-{number}")
            etree.SubElement(attributes, "nvpair", id=f"proof-{number}", name=PROOF_ATTRIBUTE, value=format_proof(NOW))
    return cib


def format_series(name: str, labels: Mapping[str, str]) -> str:
    return name + "{" + ",".join(f"{key}={json.dumps(value)}" for key, value in labels.items() if value) + "}"


def alert(name: str, severity: str = "warning", **labels: str) -> dict[str, str]:
    return {"alertname": f"Hashell{name}", "severity": severity, "job": "ha", **labels}


def on_all(timeline: Timeline, prefix: str = "n") -> dict[str, Timeline]:
    return {f"{prefix}{number}:9664": timeline for number in (1, 2, 3)}


def run_promtool(*words: str | Path) -> None:
    result = subprocess.run(["promtool", *words], capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.fixture
def expect(tmp_path: Path) -> Callable[..., None]:
    """Return a function that asserts which alerts have ever fired. A target's name may end with `@JOB`."""

    def expect(targets: Mapping[str, Timeline], *alerts: Mapping[str, str]) -> None:
        series = []
        for target, timeline in targets.items():
            instance, _, job = target.partition("@")
            for key in {key for scraped in timeline for key in scraped}:
                labels = {**dict(key[1]), "instance": instance, "job": job or "ha"}
                values = " ".join(str(scraped.get(key, "stale")) for scraped in timeline)
                series.append({"series": format_series(key[0], labels), "values": values})
        query = {
            "expr": 'max without (alertstate) (max_over_time(ALERTS{alertstate="firing"}[1d]))',
            "eval_time": f"{max(map(len, targets.values())) - 1}m",
            "exp_samples": [{"labels": format_series("", each), "value": 1} for each in alerts],
        }
        test = {"interval": "1m", "input_series": series, "promql_expr_test": [query]}
        (tmp_path / "test.yml").write_text(json.dumps({"rule_files": [str(RULES)], "tests": [test]}))
        run_promtool("test", "rules", tmp_path / "test.yml")

    return expect


def test_rule_file_is_valid() -> None:
    run_promtool("check", "rules", "--lint-fatal", RULES)


def test_every_metric_and_label_of_the_rules_is_exported() -> None:
    rows = re.findall(r"^\| `(\w+)` \|(.*?)\|", metrics.page(), re.MULTILINE)  # from a scrape of a sample cluster
    exported = {name: {"job", "instance", *re.findall(r"\w+", labels)} for name, labels in rows}
    exported["up"] = {"job", "instance"}
    exported["instance:ha_cluster_info:quorate"] = exported["ha_cluster_info"]
    for rule in re.split(r"- (?:alert|record):", re.sub(r"#.*", "", RULES.read_text()))[1:]:
        selectors = re.findall(r"\b([\w:]*ha_cluster_[\w:]+|up(?=\{))(?:\{(.*?)\})?", rule)
        assert selectors
        for name, matchers in selectors:
            assert {*re.findall(r"(\w+)[=!]", matchers)} <= exported[name], rule
        lists = re.findall(r"\b(?:by|on|ignoring|group_left) \((.*?)\)", rule) + re.findall(r"\$labels\.(\w+)", rule)
        assert {*re.findall(r"\w+", " ".join(lists))} <= {label for name, _ in selectors for label in exported[name]}


def test_manual_lists_every_alert() -> None:
    manual = (RULES.parents[2] / "docs/operate/monitoring.md").read_text()
    assert {*re.findall(r"`(Hashell\w+)`", manual)} == {*re.findall(r"alert: (\w+)", RULES.read_text())}


def test_healthy_cluster_raises_no_alert(expect) -> None:
    expect(on_all([scrape()] * 70))


def test_switchover_raises_no_alert_although_the_health_checks_ran_during_it(expect) -> None:
    failed = {"failed_check": "status-resource"}
    demoted = scrape(database("demote start start", scores="-1 -1 -1"), **failed)
    promoted = scrape(replicas=reports(n1=BLOCKED, n2=DISCONNECTED, n3=CONNECTING), **failed)
    expect(on_all([scrape(), demoted, demoted, promoted, promoted, *[scrape(**failed)] * 3, *[scrape()] * 10]))


def test_dead_exporter_is_known_by_its_port_or_its_former_metrics(expect) -> None:
    targets = {"n1:9664": [DEAD] * 30, "n2:1234": [scrape(), *[DEAD] * 29], "other:9100": [DEAD] * 30}
    expect(targets, alert("ExporterDown", instance="n1:9664"), alert("ExporterDown", instance="n2:1234"))


def test_stopped_node_raises_one_alert_for_all_collectors(expect, tmp_path: Path) -> None:
    families = [*ClusterCollector(FileSource(tmp_path / "none.xml")).collect(), *health_collector.build_families()]
    expect({"n1:9664": [list_samples(families)] * 15}, alert("CollectorFailed", instance="n1:9664"))


def test_isolated_node_is_lost_and_its_own_view_is_ignored(expect) -> None:
    targets = on_all([scrape_without("n3")] * 15) | {"n3:9664": [scrape_without("n1", "n2", failed_check="links")] * 15}
    expect(targets, alert("NodeLost", cluster="a", node="n3"))


def test_cluster_without_quorum_raises_one_alert(expect) -> None:
    expect(on_all([scrape_without("n2", "n3")] * 15), alert("NoQuorum", "critical", cluster="a"))


def test_missing_vote_is_reported_while_all_nodes_are_online(expect) -> None:
    expect(on_all([scrape(votes=2, lost_links=(0, 1))] * 7), alert("VoteLost", cluster="a"))


def test_lost_link_raises_one_alert(expect) -> None:
    expect(on_all([scrape(lost_links=(1,))] * 7), alert("LinkDown", cluster="a", number="1"))


@pytest.mark.parametrize(
    ("setup", "findings"),
    [
        ({}, {"n2": PAUSED}),
        ({"scores": "1001 -1000 990", "agent": "pgsqlms"}, {}),
        ({"listed": "n1 n3"}, {}),
        ({"tasks": "promote stop start"}, {"n2": None}),
    ],
    ids=["paused", "negative-score", "not-current", "stopped"],
)
def test_standby_that_cannot_take_over_raises_one_alert(expect, setup, findings) -> None:
    unfit = scrape(database(**setup), reports(**findings))
    expect(on_all([unfit] * 7), alert("ReplicaUnfit", cluster="a", clone="db", node="n2"))


def test_blocked_commits_raise_one_critical_alert(expect) -> None:
    blocked = scrape(replicas=reports(n1=BLOCKED))
    expect(on_all([blocked] * 7), alert("CommitsBlocked", "critical", cluster="a", resource="sql", node="n1"))


def test_database_without_a_primary_is_down(expect) -> None:
    leaderless = scrape(database("start start start", scores="-1 -1 -1"), reports(n1=None))
    expect(on_all([leaderless] * 4), alert("ResourceDown", "critical", cluster="a"))


@pytest.mark.parametrize(("proved", "nodes", "fires"), [(0, 3, True), (2, 3, True), (3, 3, False), (0, 1, False)])
def test_unproved_fencing_raises_one_alert_if_a_drill_is_possible(expect, proved: int, nodes: int, fires: bool) -> None:
    expect(on_all([scrape(with_fencing(proved, nodes))] * 62), *[alert("FencingUnproved", cluster="a")] * fires)


@pytest.mark.parametrize("failing", [1, 3])
def test_failed_health_check_raises_one_alert_however_many_hosts_fail_it(expect, failing: int) -> None:
    targets = {f"n{index}:9664": [scrape(failed_check="boot" * (index < failing))] * 12 for index in range(3)}
    expect(targets, alert("HealthFailed", cluster="a", check="boot"))


def test_clusters_stay_apart_by_name_or_by_job(expect) -> None:
    targets = {
        **on_all([scrape_without("n3")] * 7, "a"),
        **on_all([scrape(name="b")] * 7, "b"),
        "n1:9664@second": [scrape()] * 7,
    }
    expect(targets, alert("NodeLost", cluster="a", node="n3"))
