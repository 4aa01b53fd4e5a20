"""examples/site-postgresql-paf.crm on hosts that already have databases. The tests share a site, in order."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.lab.harness import bare
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.sites.database import query
from tests.lab.sites.site import CLUSTER_STATE, PAF, Site

pytestmark = pytest.mark.timeout(1800)
WANTED, UNWANTED = Host(2), Host(3)
ROWS = "200000"
COUNT = "SELECT count(*) FROM orders"


@pytest.fixture(scope="module")
def site(lab: None) -> Iterator[Site]:
    with Site.create(PAF) as site:
        for host, table in ((WANTED, "orders"), (UNWANTED, "leftovers")):
            bare.install(host, "postgresql")
            query(host, f"CREATE TABLE {table} AS SELECT generate_series(1, {ROWS}) AS id")
        yield site


def test_two_databases_give_one_error_and_keep_running(site: Site) -> None:
    started = [query(host, "SELECT pg_postmaster_start_time()") for host in (WANTED, UNWANTED)]
    site.refuse("node2.*node3", ignored=CLUSTER_STATE)
    assert [query(host, "SELECT pg_postmaster_start_time()") for host in (WANTED, UNWANTED)] == started


def test_several_faults_give_one_report(site: Site) -> None:
    with site.mistype_password(), site.occupy_address():
        site.refuse("node2.*node3", "refused", f"{PAF.address} is in use", ignored=CLUSTER_STATE)


def test_database_that_is_not_erased_becomes_the_primary_despite_interruptions(site: Site) -> None:
    script = site.script.replace(f"ip={PAF.address}", f"ip={PAF.address} erase={UNWANTED.name}")
    site.write_script(script.partition("cluster drill")[0])
    site.interrupt("node3: copy the database")
    site.interrupt("node3: copy the database", WANTED)
    site.interrupt("node3: copy the database", UNWANTED)
    site.interrupt("node2: stop PostgreSQL")
    site.succeed()
    assert site.list_holders(PAF.address) == [WANTED]
    assert [query(host, COUNT) for host in site.hosts] == [ROWS] * 3
    (kept,) = UNWANTED.place("/var/lib/postgresql/17").glob("main.old-*")
    assert sum(file.stat().st_size for file in kept.glob("base/5/16[3-9][0-9][0-9]")) > int(ROWS) * 4

    site.write_script(script)
    site.succeed()
    site.check_proven()
    for host in site.hosts:
        wait_for(f"the rows on {host.name}", lambda: query(host, COUNT) == ROWS)  # noqa: B023
