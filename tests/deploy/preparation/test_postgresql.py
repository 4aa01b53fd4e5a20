"""Which database the PostgreSQL wizard keeps, and its agreement with the recipe."""

from __future__ import annotations

import re

import pytest

from hashell.deploy.preparation.postgresql.paf import PostgresqlPaf
from hashell.deploy.preparation.tasks import File, describe_stages
from tests.deploy.preparation.sites import StubHost, build_site, inspect, list_reasons
from tests.docs.walkthroughs import REPO

NONE = "not-installed postgresql-15-pllua\ninstalled postgresql-17\n"
EMPTY = f"{NONE}instance 17/main\nport 5432\ndatadir /var/lib/postgresql/17/main\nincludes yes\nsize 100\n"
FIRST, SECOND = f"{EMPTY}data yes\nsystem 1\n", f"{EMPTY}data yes\nsystem 2\n"
COPY_OF_FIRST = f"{FIRST}copy yes\n"
QUERIES = ("pg_lsclusters", "mountpoint")


def inspect_nodes(*instances, **given):
    hosts = [StubHost(f"node{number}", dict.fromkeys(QUERIES, each)) for number, each in enumerate(instances, 1)]
    return inspect(PostgresqlPaf, "postgresql-paf", build_site(*hosts), ip="192.0.2.104", **given)


def describe(preparation):
    return "\n".join(describe_stages(preparation.list_stages()))


@pytest.mark.parametrize(
    ("instances", "erase", "primary"),
    [
        ((NONE, NONE, NONE), "", "node1"),
        ((EMPTY, FIRST, NONE), "", "node2"),
        ((COPY_OF_FIRST, COPY_OF_FIRST, FIRST), "", "node3"),
        ((EMPTY, COPY_OF_FIRST, NONE), "", "node2"),
        ((FIRST, SECOND, NONE), "node1", "node2"),
    ],
)
def test_database_with_data_becomes_the_primary(instances, erase, primary):
    preparation = inspect_nodes(*instances, erase=erase)
    assert (list_reasons(preparation), preparation.primary) == ([], primary)


@pytest.mark.parametrize(
    ("instances", "erase", "reason"),
    [
        ((FIRST, SECOND, NONE), "", "disk-in-use"),
        ((FIRST, FIRST, NONE), "", "disk-in-use"),
        ((FIRST, SECOND, SECOND), "node2", "disk-in-use"),
        ((SECOND, COPY_OF_FIRST, NONE), "", "disk-in-use"),
        ((FIRST, NONE, NONE), "node4", "no-such-node"),
        ((FIRST, NONE, NONE), "node1,node2,node3", "conflicting-arguments"),
        ((f"{FIRST}standby yes", NONE, NONE), "", "unsupported-feature"),
        ((FIRST, f"{EMPTY}instance 17/other", NONE), "", "unsupported-feature"),
        ((f"{FIRST}override synchronous_standby_names", NONE, NONE), "", "conflicting-arguments"),
        ((f"{FIRST}later listen_addresses", NONE, NONE), "", "conflicting-arguments"),
        ((f"{FIRST}commit local", NONE, NONE), "", "conflicting-arguments"),
        ((FIRST, f"{NONE}free 100", NONE), "", "cannot-write"),
        ((FIRST, f"{EMPTY}mounted yes", NONE), "", "unsupported-feature"),
        ((f"datadir /srv/db\n{FIRST}", f"{EMPTY}occupied yes", NONE), "node2", "file-exists"),
        ((NONE, NONE), "", "unsupported-feature"),
    ],
)
def test_unclear_or_unsafe_situation_is_refused(instances, erase, reason):
    assert list_reasons(inspect_nodes(*instances, erase=erase)) == [reason]


@pytest.mark.parametrize(("nodes", "copies"), [(3, 1), (4, 1), (5, 2)])
def test_every_quorum_without_the_primary_has_a_synchronous_standby(nodes, copies):
    assert f"'ANY {copies} (" in describe(inspect_nodes(FIRST, *[NONE] * (nodes - 1)))


def test_unreachable_host_causes_no_further_problem():
    site = build_site(StubHost("node1", {"pg_lsclusters": FIRST}), is_complete=False)
    assert list_reasons(inspect(PostgresqlPaf, "postgresql-paf", site, ip="192.0.2.104", erase="node2")) == []


def test_packages_are_those_that_the_primary_has_installed():
    extensions = "installed postgresql-17-postgis-3\nnot-installed postgresql-17-pllua\n"
    assert inspect_nodes(NONE, NONE, NONE).list_packages(None)[0] == "postgresql-17"
    packages = inspect_nodes(FIRST + extensions, NONE, NONE).list_packages(None)
    assert [name for name in packages if "postgresql" in name] == ["postgresql-17", "postgresql-17-postgis-3"]


def test_only_an_unused_copy_of_the_primary_is_deleted():
    deletion = re.compile(r"rm -r /var/lib/postgresql/17/main$", re.MULTILINE)
    assert not deletion.search(describe(inspect_nodes(FIRST, SECOND, EMPTY, erase="node2")))
    assert len(deletion.findall(describe(inspect_nodes(FIRST, COPY_OF_FIRST, EMPTY)))) == 1


def test_existing_database_admits_no_further_clients():
    assert "host all all" not in describe(inspect_nodes(FIRST, NONE, NONE))
    assert "host all all 10.0.0.0/8" in describe(inspect_nodes(FIRST, NONE, NONE, clients="10.0.0.0/8"))


def test_only_a_separate_file_has_the_name_of_the_node():
    stages = inspect_nodes(NONE, NONE, NONE).list_stages()
    files = [task for stage in stages for tasks in stage.values() for task in tasks if isinstance(task, File)]
    named = [file.path.rpartition("/")[2] for file in files if "application_name" in file.text]
    assert named == ["cluster-node.conf"] * 3


def test_manual_steps_make_the_same_settings():
    wizard = describe(inspect_nodes(NONE, NONE, NONE, user="replicator"))
    manual = (REPO / "docs/recipes/postgresql-paf.md").read_text().split("## Setup\n")[1].partition("\n## ")[0]
    settings = r"\b[a-z_]+ = (?:'[^']*'|\w+)|host \w+ \w+ [\w./]+ [\w-]+|ExecStartPre=[\w ]+|TimeoutStartSec=\w+"

    def read(text):
        found = set(re.findall(settings, re.sub(r"application_name=\w+", "", text.replace('"', ""))))
        return {each for each in found if not each.startswith(("rolname", "password_encryption"))}  # only for a session

    assert read(wizard) == read(manual)
    assert len(read(wizard)) == 12
