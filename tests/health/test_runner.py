"""Health checks that are derived from the CIB, and their results in the shell, the exporter and the monitor."""

from __future__ import annotations

import asyncio
from pathlib import Path
from unittest.mock import Mock

import pytest
from lxml import etree

from hashell.client.diagnostics import failed
from hashell.client.sources import FileSource
from hashell.exporter.health_collector import HealthCollector
from hashell.health import network, node_loss, runner
from hashell.health.context import Context, Scope
from hashell.health.requirements import list_storage_requirements
from hashell.health.results import Check, Report, State, conclude
from hashell.health.runner import run_checks
from hashell.lightclass import replace
from hashell.overview.live.snapshot_reader import Reader
from hashell.stack.wire.cib.storage_report import StorageReport
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.problem_detection import problems_of
from hashell.tui.data_sources.health_watch import HealthWatch
from tests.health.conftest import Settle
from tests.stack.dmi import NITRO, write_dmi
from tests.support.hashellcommand import Hashell

WEB = "primitive web Dummy op monitor interval=10s\n"
CLONE = f"{WEB}clone webs web\n"
DLM = "primitive dlm ocf:pacemaker:controld op monitor interval=30s\n"
EXAMPLES = Path(__file__).parents[2] / "examples"


def list_failed(context: Context) -> set[str]:
    return {check.id for check in run_checks(context) if check.state in (State.PROBLEM, State.UNKNOWN)}


@pytest.mark.parametrize(
    ("configuration", "expected"),
    [
        (WEB, set()),
        (f"{WEB}location pin web rule -inf: #uname ne node1", set()),
        (f"{CLONE}location off webs -inf: node3", set()),
        (f"{WEB}clone webs web meta clone-max=2", set()),
        (f"{CLONE}primitive db Dummy\ncolocation apart -inf: webs db", set()),
        (f"{CLONE}location cli-ban-webs-on-node3 webs -inf: node3", {"replicas", "status-constraint"}),
        (f"{WEB}location off web -inf: node3\nnode 2: node2 attributes standby=on", {"failover"}),
        (
            "primitive big Dummy utilization cpu=4\nnode 1: node1 utilization cpu=4\n"
            "property placement-strategy=balanced",
            {"failover"},
        ),
        ("property no-quorum-policy=ignore", {"safeguards"}),
        ("property startup-fencing=off", {"safeguards"}),
    ],
)
def test_only_configurations_that_endanger_availability_or_data_fail(
    settle: Settle, configuration: str, expected: set[str]
) -> None:
    assert list_failed(settle(configuration)) == expected


@pytest.mark.parametrize("name", ["container", "n-plus-one", "n-to-n", "postgresql", "web-cluster", "database-bundle"])
def test_examples_raise_no_false_alarm(settle: Settle, name: str) -> None:
    context = settle((EXAMPLES / f"{name}.crm").read_text())
    # No agent runs here, so a clone may have no promotion score, and hence no primary.
    resources = tuple(replace(view, lacks_promoted=False) for view in context.board.resources)
    context.board = replace(context.board, resources=resources)
    assert not list_failed(context) & {"failover", "replicas", "safeguards"}


@pytest.mark.parametrize("is_banned", [False, True])
def test_clone_whose_agent_is_missing_on_a_node_fails_unless_banned_there(
    settle: Settle, cib_file: Path, is_banned: bool
) -> None:
    before = settle(f"{CLONE}location off webs -inf: node3")
    (probe,) = before.cib.findall("status/node_state[@uname='node3']//lrm_resource[@id='web']/*")
    probe.set("rc-code", "5")
    if not is_banned:
        etree.strip_elements(before.cib, "rsc_location")
    cib_file.write_bytes(etree.tostring(before.cib))
    before.connection.end()
    context = Context(before.connection, Scope())
    assert [problem.node for problem in problems_of(context.board)] == ([] if is_banned else ["node3"])
    assert bool(list_failed(context)) is not is_banned


def test_remote_node_survives_the_loss_of_its_connection_host(settle: Settle) -> None:
    settle("primitive far ocf:pacemaker:remote")
    settle(f"{WEB}location pin web rule -inf: #uname ne far")
    context = settle()
    assert context.board.on("far") == ["web"] and "failover" not in list_failed(context)


@pytest.mark.parametrize(
    ("agent", "constraint", "fails"),
    [
        ("mariadb", "", False),
        ("mariadb", "location only-first dbs rule role=Promoted -inf: #uname ne node1", True),
        ("pgsql", "", True),
    ],
)
def test_replicas_without_a_promotion_score_fail_unless_the_agent_sets_it_later(
    settle: Settle, agent: str, constraint: str, fails: bool
) -> None:
    clone = f"primitive db ocf:heartbeat:{agent}\nclone dbs db meta promotable=true"
    context = settle(f"{clone}\nnode 1: node1 attributes master-db=100\n{constraint}")
    assert context.board.primaries("dbs") == ["node1"]
    assert ("failover" in list_failed(context)) is fails


def test_cluster_with_dlm_is_advised_to_set_no_quorum_policy_freeze(settle: Settle) -> None:
    context = settle("primitive dlm ocf:pacemaker:controld\nproperty no-quorum-policy=ignore", risk="ignored-quorum")
    assert "configure property no-quorum-policy=freeze" in [check.command for check in run_checks(context)]


def test_check_that_raises_an_error_makes_the_result_unknown(
    settle: Settle, hashell: Hashell, monkeypatch: pytest.MonkeyPatch
) -> None:
    context = settle(WEB)
    assert hashell("cluster", "health").code == 0
    monkeypatch.setattr(node_loss, "FaultSimulator", Mock(side_effect=failed("no answer", reason="timed-out")))
    assert Report(tuple(run_checks(context))).state is State.UNKNOWN
    assert hashell("cluster", "health").code == 1


def test_exporter_never_serves_an_outdated_ok(settle: Settle, cib_file: Path) -> None:
    settle(WEB)
    collector = HealthCollector(FileSource(cib_file), Scope())

    def read_state() -> list[str]:
        return [sample.labels["state"] for sample in next(collector.collect()).samples if sample.value]

    assert read_state() == ["unknown"]
    collector.refresh()
    assert read_state() == ["ok"]
    cib_file.unlink()
    collector.refresh()
    assert read_state() == ["unknown"]


def test_monitor_lists_failed_checks(settle: Settle, hashell: Hashell, tmp_path: Path) -> None:
    cib, output = settle("property no-quorum-policy=ignore").cib, tmp_path / "health.json"
    watch = HealthWatch(changed := Mock(), ["cat", str(output)])
    for text, expected in ((hashell("--output-as=json", "cluster", "health").out, "ignore"), ("", "did not complete")):
        output.write_text(text)
        asyncio.run(watch.refresh())
        (problem,) = problems_of(Reader().read(cib, DaemonState(failed_checks=watch.problems)).board)
        assert expected in problem.what
    assert changed.call_count == 2


def test_promotable_clone_that_cannot_fail_over_is_reported_once(settle: Settle) -> None:
    nodes = "node 1: node1 attributes master-sql=9\nnode 2: node2 attributes standby=on\nlocation off db -inf: node3"
    context = settle(f"primitive sql ocf:pacemaker:Stateful\nclone db sql meta promotable=true\n{nodes}")
    assert context.board.places("db") == {"node1": True}
    assert [check.message.split().count("db") for check in node_loss.check_failover(context) if check.resource] == [1]


def test_an_unhealthy_node_is_blamed_for_its_stopped_fence_device(settle: Settle) -> None:
    context = settle(
        "primitive second stonith:fence_embedded params pcmk_host_list=node1\n"
        "location pin second rule -inf: #uname ne node2\n"
        "property node-health-strategy=migrate-on-red"
    )
    (state,) = context.cib.findall("status/node_state[@uname='node2']")
    etree.strip_elements(state, "transient_attributes")
    state.findall(".//lrm_resource[@id='second']")[0][:] = []
    attributes = etree.SubElement(
        etree.SubElement(state, "transient_attributes", id="2"), "instance_attributes", id="t"
    )
    etree.SubElement(attributes, "nvpair", id="disk", name="#health-disk", value="red")
    assert [problem.subject for problem in problems_of(build_board(context.cib))] == ["node2"]


def test_health_does_not_advise_running_itself(settle: Settle) -> None:
    context = settle()
    context.board = replace(context.board, storage=(StorageReport("node1", "disk full"),))
    (check,) = (check for check in run_checks(context) if "disk full" in check.message)
    assert "free space" in check.advice and not check.command


def test_a_full_cib_directory_is_reported_once(settle: Settle, monkeypatch: pytest.MonkeyPatch) -> None:
    context = settle()
    context.board = replace(context.board, storage=(StorageReport("node1", "disk full"),))
    settings = Mock(cib_dir="/cib", ring_dir="/ring", agent_dir="/run", user="")
    failures = [each.failure for node in ("node1", "node2") for each in list_storage_requirements(settings, node, 1)]
    monkeypatch.setitem(runner._CHECKS, "hosts", lambda _: failures)
    checks = list(run_checks(context))
    assert {check.node for check in checks if "/cib " in check.message} == {"node2"}
    assert {check.node for check in checks if "/ring " in check.message} == {"node1", "node2"}


@pytest.mark.parametrize(("error", "stall", "passes"), [("", 0, True), ("", 12, False), ("I/O error", 0, False)])
def test_storage_passes_only_while_writes_succeed(
    settle: Settle, monkeypatch: pytest.MonkeyPatch, error: str, stall: int, passes: bool
) -> None:
    context = settle()
    context.board = replace(context.board, storage=(StorageReport("node1", error, stalled_seconds=stall),))
    passed = Check("storage", State.OK, "the CIB can be stored", examined=("node1",))
    monkeypatch.setitem(runner._CHECKS, "hosts", lambda _: [passed])
    assert (passed in run_checks(context)) == passes


def test_node_and_resource_checks_do_not_pass_while_the_ring_is_stalled(settle: Settle) -> None:
    context = settle(WEB)
    context.board = replace(context.board, stalled_since=0)
    states = {check.id: check.state for check in run_checks(context)}
    assert states["status-cluster"] is State.PROBLEM and not states.keys() & {"status-node", "status-resource"}


@pytest.mark.parametrize(
    ("configuration", "on_cloud", "token", "expected"),
    [(WEB, False, 0.3, []), (DLM, False, 0.3, [State.PROBLEM]), (WEB, True, 0.3, [State.NOTE]), (DLM, True, 30, [])],
)
def test_token_is_compared_with_dlm_and_the_cloud(
    settle: Settle, dmi: Path, configuration: str, on_cloud: bool, token: float, expected: list[State]
) -> None:
    write_dmi(dmi, NITRO if on_cloud else {})
    context = settle(configuration)
    context.is_live, context.ring = True, Mock(token=token, false_alarms=None)
    assert [check.state for check in network.check_token(context)] == expected


def test_remedy_is_tried_before_it_is_given(settle: Settle, monkeypatch: pytest.MonkeyPatch) -> None:
    others = "primitive ip Dummy\nprimitive db Dummy\nlocation a web inf: node1\nlocation b ip inf: node2\n"
    context = settle(f"{WEB}{others}location c web -inf: node2\nlocation d ip rule -inf: #uname ne node2")
    commands = {"web": "configure colocation x inf: web ip", "db": "configure colocation y inf: db ip"}
    found = [Check("services", State.PROBLEM, "", f"run `{text}`", resource=id) for id, text in commands.items()]
    monkeypatch.setattr(runner, "_CHECKS", {"services": lambda _: found})
    assert [check.command for check in run_checks(context) if check.resource] == ["why web", commands["db"]]


def test_check_cannot_pass_without_naming_what_it_examined() -> None:
    with pytest.raises(ValueError, match="examined"):
        Check("keys", State.OK, "equal")
    assert [check.state for check in conclude("keys", [], "equal", [])] == [State.NOTE]
    (passed,) = conclude("keys", [], "equal", ["node1", "node2"])
    assert passed.state is State.OK and Check.from_dict(passed.as_dict()).examined == ("node1", "node2")
