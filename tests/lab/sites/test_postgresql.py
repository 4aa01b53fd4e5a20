"""examples/site-postgresql.crm on bare hosts, one of which has a database. The tests share a site, in order."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.lab.databases.fault_sequence import SEQUENCE
from tests.lab.databases.recipes import RECIPES
from tests.lab.databases.scenario import Scenario
from tests.lab.harness import bare
from tests.lab.harness.peerlab import Host
from tests.lab.sites.database import query, query_as_client
from tests.lab.sites.site import CLUSTER_STATE, DRY_RUN, POSTGRESQL, SSH_FILES, Site

pytestmark = pytest.mark.timeout(1200)
STANDALONE = Host(2)
CONFDIR = "/etc/postgresql/17/main"


@pytest.fixture(scope="module")
def site(lab: None) -> Iterator[Site]:
    with Site.create(POSTGRESQL) as site:
        bare.install(STANDALONE, "postgresql")
        query(STANDALONE, "CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
        query(STANDALONE, "ALTER SYSTEM SET temp_buffers = '9MB'")
        STANDALONE.write(f"{CONFDIR}/conf.d/site.conf", "work_mem = 7MB\n")
        STANDALONE.run("sh", "-c", f"echo 'host all client samenet scram-sha-256' >>{CONFDIR}/pg_hba.conf", check=True)
        yield site


def test_dry_run_prints_the_adopted_settings_and_changes_nothing(site: Site) -> None:
    with site.expect_no_change(*SSH_FILES, *CLUSTER_STATE):
        output = site.succeed(DRY_RUN)
    assert "conf.work_mem=7MB" in output and "conf.temp_buffers=9MB" in output


def test_script_adopts_the_database_with_its_settings_and_rules(site: Site) -> None:
    assert "sslmode=verify-full" in site.succeed()
    site.check_proven()
    (primary,) = site.list_holders(POSTGRESQL.address)
    assert query_as_client(primary, "SELECT pg_is_in_recovery()") == "f"
    statement = "SELECT count(*), current_setting('work_mem'), current_setting('temp_buffers') FROM orders"
    assert [query(host, statement) for host in site.hosts] == ["1000|7MB|9MB"] * 3


def test_second_run_changes_nothing(site: Site) -> None:
    site.check_repetition()


def test_debian_cannot_start_the_server(site: Site) -> None:
    for host in site.hosts:
        assert "disabled" in host.run("pg_ctlcluster", "--skip-systemctl-redirect", "17", "main", "start").stderr


def test_database_survives_every_fault(site: Site) -> None:
    site.controller.seen.clear()  # the drill's fencing
    with Scenario.attach(RECIPES["postgresql"], site) as scenario:
        for step in SEQUENCE:
            step(scenario)
