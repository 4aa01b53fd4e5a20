"""Every way to change the configuration keeps the data records, and announces overrides and unfenced data."""

from __future__ import annotations

import json
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import pytest
from lxml import etree

from hashell import api
from hashell.client.connection import Connection
from hashell.client.sources import FileSource
from hashell.grammar.edit.nodes import set_node_attribute
from hashell.grammar.editable_cib import Cib
from hashell.model.data_records import find_holders
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.operations.caller import Caller
from hashell.operations.commit import Commit
from hashell.operations.harm import Harm
from hashell.operations.risks import find_commit_risks
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.shell.session import Session
from hashell.tui.cluster_changes.executor import ClusterChangeExecutor
from hashell.tui.draft.draft import Draft
from hashell.workloads.drbd_constraint import find_constraint
from tests.operations.site import AGENTS, CLONE, DRBD, FENCING, OVERRIDE, Site, attributes, ban
from tests.shell.runningcib import let_run
from tests.support.hashellcommand import CIB, Hashell

BAN = "drbd-fence-by-handler-r0-dbs"


@pytest.fixture
def site(hashell: Hashell, cib_file: Path) -> Site:
    return Site(hashell, cib_file)


def load_in_monitor(site: Site) -> None:
    with closing(Draft(Connection(place=lambda: FileSource(site.path)))) as draft:
        draft.load(Path("old.crm"))
        draft.commit(force=True)


def apply_in_api(site: Site) -> None:
    with api.Cluster(Caller({}, FileSource(site.path))) as cluster:
        cluster.apply(Path("old.crm").read_text(), prune=True, force=True)


WRITERS: dict[str, Callable[[Site], object]] = {
    "apply": lambda site: site.run("apply", "old.crm"),
    "update": lambda site: site.run("configure", "load", "update", "old.crm"),
    "replace": lambda site: site.run("configure", "load", "replace", "old.crm"),
    "push": lambda site: site.run("configure", "load", "push", "old.crm"),
    "xml": lambda site: site.run("configure", "load", "xml", "replace", "old.xml"),
    "file": lambda site: site.run("-f", "old.crm"),
    "erase-and-load": lambda site: site.run("configure", stdin="erase\nload update old.crm\ncommit replace\n"),
    "shadow": lambda site: site.run("cib", "commit", "old"),
    "monitor": load_in_monitor,
    "api": apply_in_api,
}


@pytest.mark.parametrize("writer", WRITERS)
@pytest.mark.parametrize("name", AGENTS)
def test_old_configuration_is_restored_without_its_records(site: Site, name: str, writer: str) -> None:
    site.prepare(AGENTS[name])
    records = site.records()
    assert records or name == "drbd-synced"
    WRITERS[writer](site)
    assert site.records() == records
    assert site.cib().find(".//nvpair[@name='rack']").get("value") == "1"


@pytest.mark.parametrize("name", AGENTS)
def test_records_are_no_difference_for_apply(site: Site, name: str) -> None:
    site.prepare(AGENTS[name])
    site.run("node", "attribute", "node1", "set", "rack", "1")
    result = json.loads(site.hashell("--output-as=json", "apply", "--check", "--prune", "--force", "old.crm").out)
    assert (result["code"], result["changes"]) == (0, [])
    kept = {each["name"] or each["id"] for each in result["kept"]}
    assert {key.name for key in site.records()} <= kept


@pytest.mark.parametrize("name", AGENTS)
def test_records_name_the_node_with_the_data(site: Site, name: str) -> None:
    site.prepare(AGENTS[name])
    assert tuple(find_holders(site.cib(), "db")) == AGENTS[name].holders


@pytest.mark.parametrize("name", ["pgsql", "paf", "mariadb", "drbd-moved"])
def test_new_cluster_takes_the_records_of_the_export(site: Site, name: str) -> None:
    site.prepare(AGENTS[name])
    site.path.write_text(CIB)
    site.run("configure", "load", "replace", "old.crm")
    assert find_holders(site.cib(), "db") == ["node1"]


def test_new_cluster_ignores_a_ban_that_allows_none_of_its_nodes(site: Site) -> None:
    site.load(f"primitive db {DRBD}\n{CLONE}\nlocation {BAN} dbs rule $role=Promoted -inf: #uname ne elsewhere\n")
    assert not site.records()


def test_records_outlast_the_deletion_and_return_of_their_resource(site: Site) -> None:
    site.prepare(AGENTS["pgsql"])
    records = site.records()
    site.run("configure", "delete", "dbs", "db")
    site.run("configure", "load", "update", "old.crm")
    assert site.records() == records


def test_ban_passes_to_a_renamed_clone_under_the_id_that_the_handler_expects(site: Site) -> None:
    site.prepare(AGENTS["drbd"])
    site.load(Path("old.crm").read_text().replace("dbs", "disks").replace(" db", " disk"), "replace")
    assert find_constraint(site.cib(), "r0", "node2").is_own(site.cib())


def test_script_with_exported_statements_sets_no_record(site: Site) -> None:
    site.prepare(AGENTS["pgsql"])
    records = site.records()
    site.run("configure", stdin="node node1 attributes db-data-status=LATEST rack=3\ncommit\n")
    assert site.records() == records and site.cib().find(".//nvpair[@name='rack']").get("value") == "3"


def test_rollback_keeps_the_records(site: Site) -> None:
    site.prepare(AGENTS["pgsql"])
    site.run(OVERRIDE, "configure", "node", "node2", "attributes", "db-data-status=DISCONNECT", "rack=9")
    records = site.records()
    site.run("configure", "rollback")
    assert site.records() == records and site.cib().find(".//nvpair[@value='9']") is None


def test_rolling_back_the_renaming_of_a_ban_leaves_it_in_force(site: Site) -> None:
    site.prepare(AGENTS["drbd"])
    site.run(OVERRIDE, "configure", "rename", BAN, "mine")
    site.run("configure", "rollback")
    assert find_holders(site.cib(), "db") == ["node2"]


async def test_monitor_refuses_to_undo_a_change_of_only_a_record(site: Site) -> None:
    site.prepare(AGENTS["paf"])
    site.run(OVERRIDE, "node", "attribute", "node1", "set", "master-db", "5")
    executor = ClusterChangeExecutor(FileSource(site.path))
    with pytest.raises(HashellError) as refusal:
        await executor.roll_back(executor.last(site.cib()))
    assert refusal.value.diagnostics[0].stable_reason() == "nothing-to-undo"


def test_record_that_is_written_during_a_commit_is_kept(site: Site) -> None:
    site.prepare(AGENTS["drbd-synced"])
    session, old = Session(), site.cib().find("configuration")

    def overwrite(cib: Cib) -> None:
        cib.root.replace(cib.configuration, etree.fromstring(etree.tostring(old)))

    with closing(session):
        commit = Commit(session, overwrite)
        site.write(ban("node2"))
        commit.run()
    assert find_holders(site.cib(), "db") == ["node2"]


def test_settings_of_administrators_are_not_records(site: Site) -> None:
    site.prepare(AGENTS["mariadb"])
    rule = "location near dbs rule 10: db-role eq a"
    site.load(f"node node3 attributes db-role=a db_mysql_master_IP=192.0.2.3 master-key=1 db-backup-host=b\n{rule}\n")
    assert len(site.cib().findall(".//node[@uname='node3']//nvpair")) == 4


@pytest.mark.parametrize(
    ("name", "command"),
    [
        ("drbd", f"configure delete {BAN}"),
        ("drbd", f"configure rename {BAN} mine"),
        ("drbd", "resource delete dbs"),
        ("pgsql", "node attribute node1 set db-data-status LATEST"),
        ("pgsql", "node attribute node1 delete db-data-status"),
        ("pgsql", "configure filter sed\ts/DISCONNECT/LATEST/"),
        ("pgsql", "configure rename db other"),
        ("pgsql-ban", "resource clear db"),
        ("paf", "node attribute node3 set master-db 2000"),
        ("redis", "configure property redis_replication: db_REPL_INFO=node1"),
    ],
)
def test_explicit_override_in_a_script_must_be_accepted(site: Site, name: str, command: str) -> None:
    site.prepare(AGENTS[name])
    site.load(FENCING)
    before = site.cib()
    records = site.records()
    assert site.hashell("-F", *command.split(" ")).code == ExitCode.REFUSED and site.records() == records
    printed = site.run(OVERRIDE, "--output-as=json", *command.split(" "))
    assert printed.count("record-overridden") == 1 and all(node in printed for node in AGENTS[name].holders)
    assert [risk.harm for risk in find_commit_risks(before, site.cib(), None)] == [Harm.DATA_LOSS]


MOVE, PREFER = "resource move dbs node2 --keep", "configure location l dbs role=Promoted inf: node2"


@pytest.mark.parametrize(
    ("command", "records", "is_outdated"),
    [
        (PREFER, {"master-db": "-1000"}, True),
        (MOVE, {"master-db": "100", "db-data-status": "DISCONNECT"}, True),
        (MOVE, {"master-db": "100", "db-data-status": "STREAMING|SYNC"}, False),
    ],
)
def test_promotion_of_an_outdated_replica_is_an_override(site: Site, command: str, records, is_outdated: bool) -> None:
    site.load(f"primitive db ocf:pacemaker:Stateful\n{CLONE}\n")
    site.write(attributes("master-db", "1000"))
    for name, value in records.items():
        site.write(lambda cib, name=name, value=value: set_node_attribute(cib, "node2", name, value))
    let_run(site.path, db="node1 node2 node3")
    site.path.write_bytes(etree.tostring(cib_after_transition(site.cib())))
    before = site.cib()
    site.run(OVERRIDE, *command.split())
    assert [risk.harm for risk in find_commit_risks(before, site.cib(), None)] == [Harm.DATA_LOSS] * is_outdated


def test_dry_run_says_what_it_would_keep(site: Site) -> None:
    site.prepare(AGENTS["pgsql"])
    assert "DISCONNECT" in site.hashell("-F", "--dry-run", "-f", "old.crm").out


def test_renamed_copy_of_a_ban_in_a_file_leaves_the_ban_in_place(site: Site) -> None:
    site.prepare(AGENTS["drbd"])
    Path("copy.xml").write_text(site.path.read_text().replace(f'"{BAN}"', '"mine"'))
    site.run("configure", "load", "xml", "replace", "copy.xml")
    assert find_constraint(site.cib(), "r0", "node2").is_own(site.cib())


DISK = "primitive disk ocf:heartbeat:Filesystem params device=/dev/sdb directory=/srv fstype=ext4\n"


@pytest.mark.parametrize("command", [("configure", "load", "update"), ("apply",), ("--dry-run", "-f")])
@pytest.mark.parametrize(
    ("first", "second", "is_refused"),
    [
        ("property stonith-enabled=false", DISK, True),
        ("property stonith-enabled=false", f"primitive db {DRBD}\n{CLONE}", True),
        (FENCING + DISK, "property stonith-enabled=false", True),
        (FENCING + DISK, "property fencing-enabled=no", True),
        (FENCING + DISK, "rsc_defaults requires=quorum", True),
        (FENCING, DISK, False),
        (DISK, "primitive web ocf:pacemaker:Dummy", False),
        ("property stonith-enabled=false", DISK.replace("ext4", "nfs"), False),
    ],
)
def test_data_without_fencing_is_refused_whichever_half_comes_last(
    site: Site, command: tuple[str, ...], first: str, second: str, is_refused: bool
) -> None:
    site.load(first)
    Path("second.crm").write_text(second)
    result = site.hashell("-F", *command, "second.crm")
    assert result.code == (ExitCode.REFUSED if is_refused else ExitCode.OK)
    assert ("unfenced-data" in result.err) == is_refused


def test_verify_names_data_without_fencing(site: Site) -> None:
    site.load(DISK)
    assert "unfenced-data" in site.hashell("--output-as=json", "configure", "verify").err
