"""examples/site-postgresql-paf.crm on bare hosts. The tests share a site, in order."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.lab.databases.fault_sequence import SEQUENCE
from tests.lab.databases.recipes import RECIPES
from tests.lab.databases.scenario import Scenario
from tests.lab.harness.peerlab import Host
from tests.lab.sites.database import query, query_as_client
from tests.lab.sites.site import BMC_PASSWORD, DRY_RUN, PAF, SSH_FILES, Site

pytestmark = pytest.mark.timeout(1200)


@pytest.fixture(scope="module")
def site(lab: None) -> Iterator[Site]:
    with Site.create(PAF) as site:
        yield site


def test_dry_run_prints_the_commands_and_changes_nothing(site: Site) -> None:
    with site.expect_no_change(*SSH_FILES):
        output = site.succeed(DRY_RUN)
    assert "pg_basebackup" in output and "synchronous_standby_names" in output


def test_unreachable_host_gives_one_error(site: Site) -> None:
    with site.partition(Host(3)):
        site.refuse("node3")


def test_script_builds_a_proven_database(site: Site) -> None:
    site.succeed()
    site.check_proven()
    (primary,) = site.list_holders(PAF.address)
    assert query_as_client(primary, "SELECT pg_is_in_recovery()") == "f"
    assert query(primary, "SELECT sync_state FROM pg_stat_replication").split() == ["quorum", "quorum"]


def test_second_run_changes_nothing(site: Site) -> None:
    site.check_repetition()


def test_passwords_are_in_no_output_or_log(site: Site) -> None:
    site.check_secrecy(BMC_PASSWORD)
    site.check_secrecy(site.hosts[0].read("/var/lib/postgresql/.pgpass").strip().rpartition(":")[2])


def test_database_survives_every_fault(site: Site) -> None:
    site.controller.seen.clear()  # the drill's fencing
    with Scenario.attach(RECIPES["paf"], site) as scenario:
        for step in SEQUENCE:
            step(scenario)
