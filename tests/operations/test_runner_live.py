"""Every action has the same plan, warnings and outcome in the shell, the API, the HTTP server and the monitor."""

from __future__ import annotations

import asyncio
import contextlib
import io
from collections.abc import Callable, Iterator
from dataclasses import asdict
from typing import NamedTuple

import pytest

from hashell import api
from hashell.cli import main
from hashell.client.connection import Connection
from hashell.operations.actions import Action
from hashell.status.dashboard.board_builder import build_board
from hashell.tui.cluster_changes.executor import ClusterChangeExecutor
from hashell.tui.cluster_changes.preview import planned_action, preview_change
from tests.operations.sources import source_of
from tests.server.harness import Site, served_cluster
from tests.support.patience import wait_until

CONFIGURATION = """
rsc_defaults resource-stickiness=100
primitive ip ocf:pacemaker:Dummy
primitive web ocf:pacemaker:Dummy
group site ip web
location home site 10: node1
location fencing-home fencing inf: node1
primitive db ocf:pacemaker:Stateful
clone db-clone db meta promotable=true clone-max=1
location db-home db-clone -inf: node2
primitive ticketed ocf:pacemaker:Dummy
rsc_ticket needs-a site-a: ticketed
"""
#: A round trip: each action, the words of its warnings, and whether it reaches its goal.
STEPS = [
    (Action("stop", "ip"), ["web"], True),
    (Action("start", "web"), [], False),
    (Action("start", "ip"), [], True),
    (Action("restart", "ip"), ["web"], True),
    (Action("move", "site", "node2"), [], True),
    (Action("ban", "site", "node2"), [], True),
    (Action("standby", "node1"), ["no other node is left for ip, web", "ip", "db"], True),
    (Action("online", "node1"), [], True),
    (Action("clear", "site"), [], True),
    (Action("demote", "db-clone"), [], True),
    (Action("promote", "db-clone"), [], True),
    (Action("cleanup", "web"), [], True),
    (Action("refresh", "web", "node2"), [], True),
    (Action("unmanage", "web"), [], True),
    (Action("restart", "web"), ["is-managed=false"], False),
    (Action("manage", "web"), [], True),
    (Action("node-maintenance", "node2"), [], True),
    (Action("node-ready", "node2"), [], True),
    (Action("maintenance-on", ""), [], True),
    (Action("stop", "web"), [], False),
    (Action("maintenance-off", ""), ["the end of maintenance stops web"], True),
    (Action("start", "web"), [], True),
    (Action("grant", "site-a"), [], True),
    (Action("revoke", "site-a"), [], True),
]
FENCING = [Action("fence", "node2"), Action("confirm", "node2")]


class Report(NamedTuple):
    """What a front end showed about an action."""

    warnings: str
    errors: list[str]


def load(site: Site, configuration: str) -> None:
    """Add statements to the configuration, without the cost of a new process."""
    path = site.directory / "more.crm"
    path.write_text(configuration)
    assert main(["-F", "configure", "load", "update", str(path)]) == 0


def run_in_shell(site: Site, action: Action, plan: api.Plan) -> Report:
    output = io.StringIO()
    with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
        code = main(["-y", "-w", *action.command.split()])
    errors = [line for line in output.getvalue().splitlines() if line.startswith("error")]
    assert bool(code) == bool(errors)
    return Report(output.getvalue(), errors)


def run_in_api(site: Site, action: Action, plan: api.Plan) -> Report:
    with api.connect(source=source_of(site)) as cluster:
        try:
            result, errors = (
                cluster.run_action(
                    action.verb, action.subject, action.argument, expect=plan.id, wait=None, confirm=action.subject
                ),
                [],
            )
        except api.HashellError as error:
            result, errors = plan, [each.text for each in api.messages_of(error)]
    return Report(" ".join(each.text for each in result.diagnostics), errors)


def run_in_server(site: Site, action: Action, plan: api.Plan) -> Report:
    server, body = site.serve(), {"action": action.verb, "target": action.subject, "node": action.argument}
    planned = server.request("POST", "/v1/actions/plan", body, site.admin_token).json
    assert planned["id"] == plan.id and planned["steps"] == list(map(asdict, plan.steps))
    reply = server.request(
        "POST", "/v1/actions/apply", body | {"expect": plan.id, "wait": 60, "confirm": action.subject}, site.fence_token
    )
    errors = [] if reply.status == 200 else [reply.json["message"]]
    return Report(" ".join(each["text"] for each in planned["diagnostics"]), errors)


def run_in_monitor(site: Site, action: Action, plan: api.Plan) -> Report:
    source = source_of(site)
    with contextlib.closing(Connection(place=lambda: source)) as connection:
        preview = " ".join(asyncio.run(preview_change(planned_action(action), connection.cib().root, source)))
    assert all(
        step.resource in preview
        for step in plan.steps
        if step.resource != action.subject and action.verb not in ("move", "demote")
    )
    try:
        asyncio.run(ClusterChangeExecutor(source).carry_out(action))
    except api.HashellError as error:
        return Report(preview, [str(error)])
    return Report(preview, [])


FRONT_ENDS = (run_in_api, run_in_shell, run_in_server, run_in_monitor)


@pytest.fixture(scope="module")
def served_site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with served_cluster(tmp_path_factory.mktemp("site"), 2, CONFIGURATION) as running:
        yield running


@pytest.fixture
def site(served_site: Site, monkeypatch: pytest.MonkeyPatch) -> Site:
    """The cluster, which a shell in this process also uses."""
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(served_site.cluster.base))
    return served_site


@pytest.fixture(scope="module")
def history() -> dict[int, object]:
    """The plan and the resulting state of each step, as the first front end found them."""
    return {}


def test_the_round_trip_has_every_action() -> None:
    assert {action.verb for action in [*(step[0] for step in STEPS), *FENCING]} == set(api.ACTIONS) - {
        "delete",
        "rollback",
    }


@pytest.mark.parametrize("run", FRONT_ENDS)
def test_front_ends_agree_on_plan_warnings_and_outcome(
    site: Site, history: dict[int, object], run: Callable[[Site, Action, api.Plan], Report]
) -> None:
    with api.connect(source=source_of(site)) as cluster:
        for index, (action, warnings, is_reached) in enumerate(STEPS):
            plan = cluster.plan_action(action.verb, action.subject, action.argument)
            report = run(site, action, plan)
            assert all(words in report.warnings for words in warnings), (action, report)
            assert [action.subject in error for error in report.errors[:1]] == [True] * (not is_reached), (
                action,
                report,
            )
            status = cluster.status()
            state = (
                [(each.id, each.role, each.nodes, each.managed) for each in status.resources],
                status.nodes,
                status.maintenance,
            )
            found = sorted((step.action, step.resource, step.node) for step in plan.steps), state
            assert history.setdefault(index, found) == found, action


DOOMED = "primitive one ocf:pacemaker:Dummy\nprimitive two ocf:pacemaker:Dummy\ngroup pair one two\norder late ip pair"


def find_pair(cluster: api.Cluster) -> dict[str, str]:
    return {each.id: each.role for each in cluster.status().resources if each.id in ("one", "two")}


@pytest.mark.parametrize("run", FRONT_ENDS)
def test_a_deletion_stops_the_resource_first(site: Site, run: Callable[[Site, Action, api.Plan], Report]) -> None:
    with api.connect(source=source_of(site)) as cluster:
        # With this option, a resource that is deleted while it runs is never stopped.
        cluster.apply(f"{DOOMED}\nproperty stop-orphan-resources=false", wait=None)
        plan = cluster.plan_action("delete", "pair")
        assert {change.id for change in plan.changes} == {"one", "two", "pair", "late"}
        assert not run(site, Action("delete", "pair"), plan).errors
        assert not find_pair(cluster)


def test_a_rollback_stops_what_it_deletes_and_can_be_rolled_back(site: Site) -> None:
    with api.connect(source=source_of(site)) as cluster:
        cluster.apply(DOOMED, wait=None)
        cluster.run_action("rollback", "", wait=None)
        assert not find_pair(cluster)
        cluster.run_action("rollback", "", wait=None)
        assert find_pair(cluster) == {"one": "Started", "two": "Started"}


def test_an_unconfirmed_or_impossible_deletion_and_an_unreviewed_grant_change_nothing(site: Site) -> None:
    with api.connect(source=source_of(site)) as cluster:
        cluster.run_action("unmanage", "web")
        before = cluster.configuration()
        assert main(["resource", "delete", "db-clone"]) != 0
        assert main(["-y", "resource", "delete", "web"]) != 0
        with pytest.raises(api.Refused):
            cluster.run_action("grant", "site-a")
        assert cluster.configuration() == before
        cluster.run_action("manage", "web", wait=None)


def test_the_monitor_reports_a_typed_command_and_an_undo_that_miss_their_goal(site: Site) -> None:
    source = source_of(site)
    monitor = ClusterChangeExecutor(source)
    load(site, "primitive homeless ocf:pacemaker:Dummy\nlocation nowhere homeless rule -inf: defined #uname")
    with pytest.raises(api.HashellError, match="homeless is not running"):
        asyncio.run(monitor.run("resource start homeless", print))
    assert asyncio.run(monitor.run("resource stop homeless", print)) == ""
    with contextlib.closing(Connection(place=lambda: source)) as connection:
        change = monitor.last(connection.cib().root)
    assert change is not None
    with pytest.raises(api.HashellError, match="homeless is not running"):
        asyncio.run(monitor.roll_back(change))


def test_a_wait_lasts_until_a_dampened_attribute_has_had_its_effect(site: Site) -> None:
    load(site, "primitive gate ocf:pacemaker:Dummy\nlocation needs-link gate rule -inf: not_defined link")
    assert main(["cluster", "wait_for_startup", "90"]) == 0
    with contextlib.closing(Connection(place=lambda: source_of(site))) as connection:
        connection.run(connection.cluster().set_attribute("node1", "link", "1", dampen="4s"))
        assert main(["cluster", "wait_for_startup"]) == 0
        assert list(build_board(connection.run(connection.cluster().newest())).places("gate")) == ["node1"]


def wait_for_timeline(site: Site, words: str, count: int) -> list[str]:
    """Wait until the server's timeline has `count` events with these words, and return them, oldest first."""

    def find() -> list[str]:
        episodes = site.serve().get("/v1/console/timeline", site.reader_token).json["episodes"]
        return [event["text"] for each in reversed(episodes) for event in each["events"] if words in event["text"]]

    wait_until(lambda: len(find()) >= count, interval=0.1, timeout=90)
    return find()


def test_front_ends_agree_on_fencing(site: Site) -> None:
    """This test comes last, because it leaves node2 off. Rebooting it for each front end would take too long."""
    assert main(["-w", "resource", "param", "fencing", "set", "pcmk_reboot_action", "off"]) == 0
    with (
        api.connect(source=source_of(site)) as cluster,
        contextlib.closing(Connection(place=lambda: source_of(site))) as connection,
    ):
        for confirmation in ("", "node1"):
            with pytest.raises(api.HashellError):
                cluster.run_action("fence", "node2", confirm=confirmation)
        with pytest.raises(api.Refused):
            cluster.run_action("fence", "node2", confirm="node2", expect=cluster.plan_action("fence", "node1").id)
        assert any("refused" in each.text for each in cluster.plan_action("confirm", "node2").diagnostics)
        assert connection.run(connection.cluster().fencing_history()) == []
        for run in FRONT_ENDS:
            for action in FENCING:
                known = connection.run(connection.cluster().fencing_history())
                assert run(site, action, cluster.plan_action(action.verb, action.subject)).errors == []
                new = [each for each in connection.run(connection.cluster().fencing_history()) if each not in known]
                assert [(each.target, each.state, each.by_hand) for each in new] == [
                    ("node2", "success", action.verb == "confirm")
                ]
                assert cluster.status().nodes[1].state == "offline"
    for result in ("of node2 succeeded", "node2 was confirmed"):
        by_front_end = dict(zip(FRONT_ENDS, wait_for_timeline(site, result, len(FRONT_ENDS)), strict=True))
        assert "(token oncall)" in by_front_end[run_in_server], by_front_end
