"""Commands and health checks respect the list of current replicas."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

import pytest
from lxml import etree

from hashell import api
from hashell.authoring.record_keeping import check_overrides
from hashell.client.connection import Connection
from hashell.client.sources import FileSource
from hashell.health.context import Context, Scope
from hashell.health.node_loss import check_failover
from hashell.health.results import State
from hashell.model.diagnostics import HashellError
from hashell.model.replica_list import DC_VERSION, PREFIX, SET_ID, build_pair, read_lists
from hashell.operations.actions import Action
from hashell.operations.caller import Caller
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.status.dashboard.board_builder import build_board
from tests.operations.site import AGENTS, FENCING, OVERRIDE, Site, attributes, prop
from tests.shell.runningcib import let_run

ALL = "node1 node2 node3"


@pytest.fixture
def site(hashell, cib_file: Path) -> Site:
    return Site(hashell, cib_file)


def run_database(site: Site, listed: str, running: str = ALL, meta: str = "", agent: str = "pacemaker:Stateful"):
    """Let the clone run, with node1 as the primary if it runs there."""
    site.load(f"{FENCING}primitive db ocf:{agent}\nclone dbs db meta promotable=true {meta}\n")
    site.load(f"property dc-version={DC_VERSION}\n")
    site.write(attributes("master-db", "1000", "10", "10"))
    site.write(prop(SET_ID, f"{PREFIX}db", listed))
    for node in sorted(set(ALL.split()) - set(running.split())):
        site.run("node", "standby", node)
    let_run(site.path, db=running)
    site.path.write_bytes(etree.tostring(cib_after_transition(site.cib())))
    assert list_primaries(site) == ["node1"] * ("node1" in running)


def list_primaries(site: Site) -> list[str]:
    return build_board(cib_after_transition(site.cib())).primaries("dbs")


@pytest.mark.parametrize(
    ("running", "words"),
    [
        (ALL, "dbs node2 force"),
        (ALL, "db node2 PT1H force"),
        (ALL, "dbs force"),
        ("node1 node3", "dbs node2 force"),
        ("node2 node3", "dbs node2"),
    ],
)
def test_a_move_to_an_outdated_replica_is_refused(site: Site, running: str, words: str) -> None:
    run_database(site, "node1", running)
    before = site.path.read_bytes()
    result = site.hashell("-y", "resource", "move", *words.split())
    assert result.code and "node1 has the current data" in result.err
    assert site.path.read_bytes() == before


@pytest.mark.parametrize("words", ["db node2 --keep", "dbs node2 PT1H"])
def test_a_preferred_replica_is_promoted_once_it_is_current(site: Site, words: str) -> None:
    run_database(site, "node1")
    site.run("resource", "move", *words.split())
    assert list_primaries(site) == ["node1"]
    site.write(prop(SET_ID, f"{PREFIX}db", "node1 node2"))
    assert list_primaries(site) == ["node2"]


def test_the_api_and_the_monitor_refuse_that_move_too(site: Site) -> None:
    run_database(site, "node1", "node2 node3")
    with api.Cluster(Caller({}, FileSource(site.path))) as cluster, pytest.raises(HashellError, match="node1 has"):
        cluster.plan_action("move", "dbs", "node2")
    with pytest.raises(HashellError, match="node1 has"):
        Action("move", "dbs", "node2").predict(site.cib())


@pytest.mark.parametrize(("listed", "meta"), [("node1 node2", ""), ("node1", "track-replicas=false")])
def test_a_move_to_a_replica_that_may_be_promoted_works(site: Site, listed: str, meta: str) -> None:
    run_database(site, listed, meta=meta)
    site.run("resource", "move", "dbs", "node2", "force")
    assert list_primaries(site) == ["node2"]


LIFTS = [
    "resource meta dbs set track-replicas false",
    "primitive db ocf:pacemaker:Stateful meta track-replicas=false",
    "configure rsc_defaults track-replicas=false",
    "configure rename db store",
    "configure rename db former",
    "resource meta dbs set clone-max 1",
    "resource meta dbs set promoted-max 2",
    "resource meta dbs set globally-unique true",
]


@pytest.mark.parametrize("command", LIFTS)
@pytest.mark.parametrize(
    ("listed", "meta", "is_loss"), [("node1 node2", "", True), (ALL, "", False), ("node1 node2", "clone-max=2", False)]
)
def test_lifting_a_list_is_an_override_only_if_it_bans_a_replica(site: Site, command, listed, meta, is_loss) -> None:
    site.load(f"primitive db ocf:pacemaker:Stateful\nclone dbs db meta promotable=true {meta}\n")
    site.load(f"property dc-version={DC_VERSION}\n")
    site.write(prop(SET_ID, f"{PREFIX}db", listed))
    site.write(lambda cib: cib.root.find(f".//*[@id='{SET_ID}']").append(build_pair(f"{PREFIX}former", "node3")))
    before = site.cib()
    if command.startswith("primitive"):
        site.run(OVERRIDE, "configure", "load", "update", "-", stdin=command)
    else:
        site.run(OVERRIDE, *command.split())
    assert [each.code for each in check_overrides(before, site.cib())] == ["H120"] * is_loss


def test_the_list_can_be_turned_off_on_the_primitive(site: Site) -> None:
    run_database(site, "node1", "node2")
    site.run(OVERRIDE, "resource", "meta", "db", "set", "track-replicas", "false")
    assert list_primaries(site) == ["node2"]


def test_the_remedy_of_a_rollback_restores_the_list(site: Site) -> None:
    run_database(site, "node1")
    assert "node1 has the current data" in site.run(
        OVERRIDE, "configure", "property", f"{PREFIX}db=node2", "cluster-delay=61s"
    )
    assert read_lists(site.cib()) == {"db": "node2"}
    site.run(OVERRIDE, "configure", "property", f"{PREFIX}db=node3")
    assert "configure property" in site.run("configure", "rollback")
    site.run(OVERRIDE, "configure", "property", f"{PREFIX}db=node2")
    assert read_lists(site.cib()) == {"db": "node2"}
    assert len(site.cib().findall(f".//nvpair[@name='{PREFIX}db']")) == 1


def test_an_agents_property_is_set_in_its_own_set(site: Site) -> None:
    site.prepare(AGENTS["mariadb"])
    site.run(OVERRIDE, "configure", "property", "db_REPL_INFO=node1")
    assert list(site.records().values()) == [("mysql_replication", "node1")]


def test_a_file_cannot_move_the_list_into_another_set(site: Site) -> None:
    run_database(site, "node1")
    Path("moved.xml").write_text(site.path.read_text().replace(f'id="{SET_ID}"', 'id="other"'))
    site.run("configure", "load", "xml", "replace", "moved.xml")
    site.load(f"property {PREFIX}db=node2\n")
    assert read_lists(site.cib()) == {"db": "node1"}


@pytest.mark.parametrize("agent", ["pacemaker:Stateful", "heartbeat:mariadb"])
@pytest.mark.parametrize(
    ("listed", "running", "state"),
    [
        ("node1 node2", "node1 node2", State.OK),
        ("node1", "node1 node2", State.PROBLEM),
        ("node1", "node2 node3", State.UNKNOWN),
    ],
)
def test_failover_check_needs_a_primary_and_a_current_standby(site: Site, agent, listed, running, state) -> None:
    run_database(site, listed, running, agent=agent)
    with closing(Connection()) as connection:
        checks = check_failover(Context(connection, Scope()))
    assert {check.state for check in checks} - {State.NOTE} == {state}, checks
    assert all("current" in check.advice for check in checks if check.state is State.PROBLEM)


@pytest.mark.parametrize(("node", "is_loss"), [("node3", False), ("node1", True)])
def test_deleting_a_node_is_an_override_only_if_it_has_the_data(site: Site, node: str, is_loss: bool) -> None:
    site.load(f"{FENCING}primitive db ocf:heartbeat:pgsqlms\nclone dbs db meta promotable=true\n")
    site.load(f"property dc-version={DC_VERSION}\n")
    site.write(attributes("master-db", "1001", "1000", "-1000"))
    site.write(prop(SET_ID, f"{PREFIX}db", "node1 node2"))
    printed = site.run("-F", OVERRIDE, "node", "delete", node, "--all")
    assert ("outdated replica" in printed) is is_loss
