"""What a repeated wizard does, and above all what it leaves alone. tests/lab/sites/test_growth.py runs its tasks."""

from __future__ import annotations

import os
import shutil
from copy import deepcopy

import pytest
from lxml import etree

from hashell.authoring.wizards import load_wizard
from hashell.client.host import this_host
from hashell.client.secrets.files import Copy
from hashell.deploy.preparation import fencing, nginx
from hashell.deploy.preparation.base import Preparation
from hashell.deploy.preparation.site import Facts
from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.parse.parser import CrmParser
from hashell.lightclass import replace
from hashell.model import election
from hashell.model.fencing_proofs import PROOF_ATTRIBUTE
from hashell.model.query import CibQuery
from hashell.shell.commands.cluster import wizard_job
from hashell.shell.commands.cluster.node_equipment import suggest_wizard
from hashell.shell.commands.cluster.wizard_job import Job
from tests.deploy.preparation.sites import StubHost, build_site
from tests.docs.walkthroughs import REPO
from tests.support.hashellcommand import CIB

OURS, OTHER = f"{77:016x}", f"{78:016x}"
INSTANCE = "installed postgresql-17\nserver yes\ninstance 17/main\ndatadir /var/lib/postgresql/17/main\nsize 100\n"
REPLICA, FOREIGN = f"{INSTANCE}system {OURS}\ndata yes\n", f"{INSTANCE}system {OTHER}\n"
RECORD = f'property {election.SET_ID}: {election.PREFIX}db-server="primary=node2 system=77"'
DATABASE = {"ip": "192.0.2.104"}
CONTROLLERS = "node1=192.0.2.201 node2=192.0.2.202"


@pytest.fixture(autouse=True)
def no_apt(monkeypatch):
    monkeypatch.setattr(Preparation, "_check_packages", lambda self, node: None)
    monkeypatch.setattr("hashell.deploy.preparation.base.packages.find_package_problem", lambda name: None)


@pytest.fixture
def repeat(monkeypatch):
    """Return a function that repeats a wizard on a cluster which it has built with the values `first`."""
    locate = wizard_job._locate

    def run(name, first, hosts, *, more="", active=(), newcomers=(), **changed):
        wizard, config = load_wizard(name).with_preparation(), Configuration(etree.fromstring(CIB))
        nodes = "".join(f"node {number}: {host.name}\n" for number, host in enumerate(hosts[:3], 1))
        config.section("nodes").clear()
        for text in (nodes + wizard.generate(first), more):
            apply_statements(config, CrmParser().parse_text(text).check(), Mode.UPDATE)
        monkeypatch.setattr(wizard_job, "_locate", lambda query, names: (list(active), locate(query, names)[1]))
        given = {name: value for name, value in (first | changed).items() if name not in ("password", "copies")}
        site = replace(build_site(*hosts, has_third_vote=True), newcomers=newcomers)
        return Job(wizard, given, site, CibQuery(deepcopy(config.root)))

    return run


def list_databases(*instances):
    probes = ("pg_lsclusters", "mountpoint", "locale -a")
    return [StubHost(f"node{number}", dict.fromkeys(probes, each)) for number, each in enumerate(instances, 1)]


def describe(job):
    assert not job.problems
    return "\n".join(job.describe())


@pytest.mark.parametrize("third", [REPLICA, INSTANCE], ids=["replica", "emptied"])
def test_complete_database_is_left_alone(repeat, third):
    assert not describe(repeat("postgresql-ha", DATABASE, list_databases(REPLICA, REPLICA, third), more=RECORD))


def test_new_node_is_prepared_and_counted(repeat):
    hosts = list_databases(REPLICA, REPLICA, REPLICA, "")
    job = repeat("postgresql-ha", DATABASE, hosts, more=RECORD, active=["node3", "node1"], newcomers=["node4"])
    assert {line.partition(":")[0] for line in describe(job).splitlines() if line[0] != " "} == {"node4", "cluster"}
    assert [each.value for each in job.counts] == ["4"] and job.preparation.primary == "node3"


@pytest.mark.parametrize(("copies", "ban", "counts"), [("4", "", ["3"]), ("2", "node3", []), ("2", "", ["3"])])
def test_count_follows_the_nodes_that_may_run_the_database(repeat, copies, ban, counts):
    more = f"{RECORD}\nlocation ban db -inf: {ban}" if ban else RECORD
    hosts = list_databases(REPLICA, REPLICA, "" if ban else REPLICA)
    job = repeat("postgresql-ha", DATABASE | {"copies": copies}, hosts, more=more)
    assert [each.value for each in job.counts] == counts and not job.preparation.targets.nodes


@pytest.mark.parametrize(("instance", "is_set_aside"), [(REPLICA, False), (FOREIGN, True)])
def test_reinstalled_node_keeps_only_the_clusters_database(repeat, instance, is_set_aside):
    hosts = list_databases(instance, REPLICA, REPLICA)
    job = repeat("postgresql-ha", DATABASE, hosts, more=RECORD, newcomers=["node1"])
    assert ("old-TIME" in describe(job)) == is_set_aside


def test_other_database_with_data_needs_consent(repeat):
    hosts = list_databases(f"{FOREIGN}data yes", REPLICA, REPLICA)
    assert [each.reason for each in repeat("postgresql-ha", DATABASE, hosts, more=RECORD).problems] == ["disk-in-use"]
    assert "old-TIME" in describe(repeat("postgresql-ha", DATABASE, hosts, more=RECORD, erase="node1"))


@pytest.mark.parametrize(
    ("instance", "reasons"),
    [
        (f"{REPLICA}standby yes", []),
        (f"{REPLICA}standby yes\nrunning yes", ["disk-in-use"]),
        (REPLICA, ["disk-in-use"]),
    ],
)
def test_new_host_with_a_copy_that_may_have_its_own_writes_needs_consent(repeat, instance, reasons):
    hosts = list_databases(REPLICA, REPLICA, REPLICA, instance)
    job = repeat("postgresql-ha", DATABASE, hosts, more=RECORD, newcomers=["node4"])
    assert [each.reason for each in job.problems] == reasons


@pytest.mark.parametrize(
    ("present", "copies", "count", "first", "last"),
    [
        ("ANY 1 (1 2 3)", "3", 5, "ANY 1 (1 2 3 4 5)", ""),
        ("ANY 1 (1 2 3 4 5)", "5", 5, "", "ANY 2 (1 2 3 4 5)"),
        ("ANY 2 (1 2 3 4 5)", "5", 4, "ANY 1 (1 2 3 4)", ""),
        ("ANY 1 (1 2 3)", "4", 4, "", ""),
        ("ANY 2 (1 2 3)", "3", 3, "", ""),
        ("FIRST 1 (1 2 3)", "3", 4, "", ""),
    ],
)
def test_standbys_of_paf_are_named_before_commits_wait_for_them(repeat, present, copies, count, first, last):
    def spell(short):
        method, _, numbers = short.strip(")").partition(" (")
        names = ", ".join(f'"node{number}"' for number in numbers.split())
        return f"{method} ({names})"

    hosts = list_databases(*[f"{REPLICA}standby yes"] * count)
    text = f"synchronous_standby_names = '{spell(present)}'\n"
    for host in hosts:
        host.files = {"/etc/postgresql/17/main/conf.d/cluster-synchronous.conf": text.encode()}
    preparation = repeat("postgresql-paf", DATABASE | {"copies": copies}, hosts).preparation
    for stages, expected in ((preparation.list_updates(), first), (preparation.list_endings(), last)):
        assert spell(expected) in stages[0]["node1"][0].script if expected else not stages


def test_standby_on_a_remote_node_stays_counted_and_listed(repeat):
    hosts = list_databases(REPLICA, REPLICA, REPLICA)
    text = """synchronous_standby_names = 'ANY 1 ("node1", "node2", "node3", "far")'\n"""
    for host in hosts:
        host.files = {"/etc/postgresql/17/main/conf.d/cluster-synchronous.conf": text.encode()}
    remote = "primitive far ocf:pacemaker:remote params server=192.0.2.9"
    assert not describe(repeat("postgresql-paf", DATABASE | {"copies": "4"}, hosts, more=remote))


def test_other_database_is_never_the_source(repeat):
    hosts = list_databases(FOREIGN, "", REPLICA)
    job = repeat("postgresql-ha", DATABASE, hosts, more=RECORD, newcomers=["node2"], erase="node3")
    assert (list(job.preparation.targets.hosts), job.preparation.primary) == (["node1", "node2"], "node3")


def test_active_node_is_never_prepared(repeat):
    hosts = list_databases(FOREIGN, REPLICA, REPLICA)
    assert not describe(repeat("postgresql-ha", DATABASE, hosts, more=RECORD, active=["node1"], newcomers=["node1"]))


def test_new_node_gets_the_version_of_a_major_upgrade(repeat):
    upgraded = DATABASE | {"bindir": "/usr/lib/postgresql/18/bin", "datadir": "/var/lib/postgresql/18/main"}
    job = repeat("postgresql-ha", upgraded, list_databases(REPLICA, REPLICA, ""), more=RECORD, newcomers=["node3"])
    assert "install postgresql-18" in describe(job)


def test_change_that_would_restart_the_service_is_refused(repeat):
    job = repeat("postgresql-ha", DATABASE, list_databases(REPLICA, REPLICA, REPLICA), more=RECORD, ip="192.0.2.7")
    assert [each.reason for each in job.problems] == ["already-configured"]


@pytest.mark.parametrize(
    ("disk", "address", "reasons"),
    [
        ("size 9\nblank yes", "198.51.100.2", []),
        ("size 9\nsignature drbd", "198.51.100.2", []),
        ("size 8\nblank yes", "198.51.100.2", ["invalid-value"]),
        ("size 9\nsignature xfs", "198.51.100.2", ["disk-in-use"]),
        ("size 9\nblank yes", "198.51.100.22", ["conflicting-arguments"]),
    ],
)
def test_reinstalled_nfs_server_gets_an_empty_replica(repeat, disk, address, reasons):
    text = (REPO / "examples/drbd-r0.res").read_text().replace("198.51.100.2", address)
    first = StubHost("node1", {"blockdev": "size 9"}, {"/etc/drbd.d/r0.res": text.encode()})
    first.read = first.read_optional
    second = StubHost("node2", {"blockdev": disk, "modinfo": "module 8.4.11"})
    values = {"disk": "/dev/vg0/r0", "ip": "192.0.2.105", "clients": "192.0.2.0/24", "network": "198.51.100.0/24"}
    job = repeat("nfs-drbd", values, [first, second], active=["node1"], newcomers=["node2"])
    assert [each.reason for each in job.problems] == reasons
    if not reasons:
        assert not [word for word in ("node1:", "mkfs", "primary", "clear-bitmap") if word in describe(job)]


@pytest.fixture
def refence(repeat, monkeypatch, tmp_path):
    """Return a function that repeats the fencing wizard on nodes that have the agent and the password "old"."""
    monkeypatch.setattr(fencing, "read_copies", lambda host, secrets: dict.fromkeys(secrets, Copy.from_value("old")))

    def run(password="old", count=2, **changed):
        if password:
            (tmp_path / "password").write_text(password)
        first = {"controllers": CONTROLLERS, "username": "lab", "password": "lrm://", "ssl_insecure": "1"}
        hosts = [StubHost(f"node{number + 1}", {"command -v": "agent yes"}) for number in range(count)]
        return repeat("fencing-redfish", first | {"password_file": str(tmp_path / "password")}, hosts, **changed)

    return run


@pytest.mark.parametrize("changes", [{}, {"password": ""}, {"controllers": "node1=192.0.2.201"}, {"ssl_insecure": ""}])
def test_unchanged_devices_are_left_alone(refence, changes):
    job = refence(**changes)
    assert not describe(job) and len(job.warnings) == ("password" in changes)


def test_proved_controller_that_works_is_kept_until_the_proof_is_given_up(refence):
    def change(proof):
        more = f"node 2: node2 attributes {PROOF_ATTRIBUTE}={proof}"
        return refence(controllers=CONTROLLERS.replace("202", "222"), more=more).problems

    (found,) = change("2027-01-01T00:00:00Z")
    assert not change(found.hint.split()[-1])


def test_reinstalled_local_host_changes_no_device(refence, monkeypatch):
    monkeypatch.setattr(StubHost, "local", True)
    assert not refence(newcomers=["node1"]).problems
    assert [each.reason for each in refence(newcomers=["node1"], username="other").problems] == ["not-in-cluster"]


def test_new_password_is_tested_before_it_is_stored(refence):
    job = refence("new")
    assert describe(job).index("test the controller") < describe(job).index("store") and not job.settings


@pytest.mark.parametrize("password", ["пароль", '"quoted"'])
def test_password_that_the_agent_cannot_send_is_refused(refence, password):
    (found,) = refence(password).problems
    assert found.reason == "invalid-value" and password not in str(found)


def test_new_controller_is_applied_and_needs_a_new_drill(refence):
    job = refence(controllers=CONTROLLERS.replace("202", "222"))
    assert [each[:3] for each in job.settings] == [("power-node2", "ip", "192.0.2.222")]
    assert job.preparation.list_recabled() == ["node2"]


def test_advice_for_a_new_node_adds_only_its_device(refence):
    words = suggest_wizard(refence().preparation.query, "node3").replace("ADDRESS", "192.0.2.203").split()
    given = dict(word.split("=", 1) for word in words[4:] if "FILE" not in word)
    job = refence(count=3, **given)
    assert [each.id for each in CrmParser().parse_text(job.text).check()] == ["power-node3", "power-node3-elsewhere"]
    assert not (job.problems or job.settings)


def test_controller_of_another_node_is_refused_for_a_new_one(refence):
    assert [each.reason for each in refence(count=3, controllers="node3=192.0.2.201").problems] == ["invalid-value"]


@pytest.mark.skipif(not shutil.which("nginx", path="/usr/sbin"), reason="needs nginx")
def test_files_of_a_real_nginx_are_found(tmp_path, monkeypatch):
    for name in ("site", "two words", "users", "old", "conf", "bin"):
        (tmp_path / name).mkdir()
    (tmp_path / "conf/more.conf").write_text(f'location /a {{ alias "{tmp_path}/two words/"; }} # root {tmp_path}/old;')
    temporary = "".join(f"{kind}_temp_path t;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (tmp_path / "nginx.conf").write_text(
        f"pid nginx.pid; events {{}} http {{ access_log off; {temporary} server {{ listen unix:{tmp_path}/s;\n"
        f"root {tmp_path}/site; include conf/more.conf;\n location /b {{ root {tmp_path}/users/$host/www; }} }} }}"
    )
    (tmp_path / "bin/nginx").write_text(f'#!/bin/sh\nexec /usr/sbin/nginx -e stderr -p {tmp_path} -c nginx.conf "$@"')
    (tmp_path / "bin/nginx").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}/bin:{os.environ['PATH']}")
    paths = {
        each.partition(f"{tmp_path}/")[2] for each in Facts.read(this_host(), nginx._READ_SITE).list_values("path")
    }
    assert paths - {""} == {"nginx.conf", "conf/more.conf", "site", "two words", "users"}
