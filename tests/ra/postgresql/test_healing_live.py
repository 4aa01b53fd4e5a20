"""Real servers recover from each state of their data without a command, and lose no acknowledged commit."""

from __future__ import annotations

import re
import shutil
import signal
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from tests.ra.postgresql.conftest import Site
from tests.support.patience import wait_until

pytestmark = pytest.mark.timeout(900)
_ROWS = "SELECT string_agg(id::text, ' ' ORDER BY id) FROM rows"


def find_process(site: Site, node: str, kind: str) -> int:
    return int(site.query(node, f"SELECT pid FROM pg_stat_activity WHERE backend_type = '{kind}'"))


@contextmanager
def stall_receivers(site: Site, *nodes: str) -> Iterator[None]:
    """Keep standbys from receiving, and discard what was sent to them meanwhile."""
    pids = [str(find_process(site, node, "walreceiver")) for node in nodes]
    subprocess.run(["kill", "-STOP", *pids], check=True)
    try:
        yield
    finally:
        for node in nodes:
            site.kill_server(node)


def wait_for_rows(site: Site, expected: str) -> None:
    wait_until(lambda: {site.query(node, _ROWS, check=False) for node in site.nodes} == {expected}, "equal rows")


def list_old_copies(site: Site) -> list[str]:
    return sorted(path.name for path in site.files.glob("node*old*"))


def test_lost_primary_is_rewound_and_a_lagging_successor_fetches_the_last_commit(site: Site) -> None:
    site.run("configure", "location", "next", "db", "rule", "role=Promoted", "-inf:", "#uname", "eq", "node3")
    with stall_receivers(site, "node2"):
        site.query("node1", "INSERT INTO rows VALUES (1)")
        with stall_receivers(site, "node3"):
            site.query("node1", "SET synchronous_commit = local; INSERT INTO rows VALUES (2)")
            site.cut_power("node1")
    wait_until(lambda: site.find_primary() == "node2", "the failover")
    site.query("node2", "INSERT INTO rows VALUES (3)")
    site.power_on("node1")
    assert site.wait_until_redundant() == "node2"
    wait_for_rows(site, "1 3")
    assert not list_old_copies(site)


def test_crashed_primary_restarts_in_place_and_a_second_crash_fails_over(site: Site) -> None:
    timeline = site.read_record().timeline
    site.query("node1", "INSERT INTO rows VALUES (1)")
    site.signal_server("node1", signal.SIGKILL)
    assert site.wait_until_redundant() == "node1"
    assert site.read_record().timeline == timeline
    wait_until(lambda: "has crashed" in site.run("status"), "the report of the crash")
    site.kill_server("node1")
    wait_until(lambda: site.read_record().timeline > timeline, "an election")
    site.query(site.wait_until_redundant(), "INSERT INTO rows VALUES (2)")
    wait_for_rows(site, "1 2")
    wait_until(lambda: re.search("has crashed.*ended again", site.run("status")), "the report of the second crash")


@pytest.mark.full
def test_all_nodes_lose_power_while_the_primary_writes_alone(site: Site) -> None:
    for node in ("node2", "node3"):
        site.run("-y", "-w", "node", "standby", node)
    wait_until(lambda: site.read_record().members == {"node1"}, "a list without standbys")
    site.query("node1", "INSERT INTO rows VALUES (1)")
    assert "writes alone" in wait_until(lambda: "alone" in (text := site.run("status")) and text)
    site.run("-y", "node", "standby", "node1")
    for node in ("node2", "node3"):
        site.run("-y", "-w", "node", "online", node)
    assert site.find_primary() is None
    for node in site.nodes:
        site.cut_power(node)
    for node in site.nodes:
        site.power_on(node)
    site.run("-y", "node", "online", "node1")
    assert site.wait_until_redundant() == "node1"
    wait_for_rows(site, "1")


@pytest.mark.full
def test_emptied_standby_is_copied_and_a_foreign_database_is_kept(site: Site) -> None:
    site.query("node1", "INSERT INTO rows VALUES (1)")
    for node in ("node2", "node3"):
        site.run("-y", "-w", "node", "standby", node)
        shutil.rmtree(site.files / node)
    site.run_program("initdb", "--no-sync", "-D", str(site.files / "node3"))
    before = (site.files / "node3/global/pg_control").read_bytes()
    for node in ("node2", "node3"):
        site.run("-y", "node", "online", node)
    site.wait_until_redundant("node1", "node2")
    wait_until(lambda: "another database" in site.run("status"), "the report of the foreign database")
    assert site.query("node2", _ROWS) == "1"
    assert (site.files / "node3/global/pg_control").read_bytes() == before


@pytest.mark.full
def test_standby_beyond_the_limit_of_its_slot_is_copied(unstarted: Site) -> None:
    site = unstarted
    site.start("conf.max_slot_wal_keep_size=16MB", "conf.wal_keep_size=0")
    site.run("-y", "-w", "node", "standby", "node3")
    (site.files / "node3.old").mkdir()
    (site.files / "node3.old/own").touch()
    shutil.chown(site.files / "node3.old", "postgres")
    for number in range(1, 5):
        site.query("node1", f"INSERT INTO rows VALUES ({number}); SELECT pg_switch_wal()")
        site.query("node1", "CHECKPOINT")
    site.run("-y", "node", "online", "node3")
    site.wait_until_redundant()
    wait_for_rows(site, "1 2 3 4")
    assert list_old_copies(site) == ["node3.hashell-old", "node3.old"] and (site.files / "node3.old/own").exists()


@pytest.mark.full
def test_overrides_cannot_defeat_the_replication(site: Site) -> None:
    for statement in ("synchronous_standby_names = ''", "max_connections = 150", "fsync = off"):
        site.query("node1", f"ALTER SYSTEM SET {statement}")
    site.query("node1", "SELECT pg_reload_conf()")
    wait_until(lambda: "standby_names" not in (site.files / "node1/postgresql.auto.conf").read_text(), "the reset")
    site.wait_until_redundant()
    assert site.query("node1", "SHOW fsync") == "on"
    site.signal_server("node1", signal.SIGQUIT)
    wait_until(lambda: site.query("node2", "SHOW max_connections", check=False) == "150", "a raised limit")
    site.query(site.wait_until_redundant(), "INSERT INTO rows VALUES (1)")
    wait_for_rows(site, "1")


@pytest.mark.full
def test_standby_that_is_promoted_by_hand_acknowledges_nothing_and_keeps_its_data(site: Site) -> None:
    site.query("node2", "SELECT pg_promote(false)")
    site.wait_until_redundant("node1", "node3")
    wait_until(lambda: "needs a rebuild" in site.run("status"), "the report")
    assert site.read_record().primary == "node1"
    assert not list_old_copies(site)


@pytest.mark.full
def test_smart_shutdown_does_not_leave_a_primary_that_refuses_clients(site: Site) -> None:
    site.run_program("pg_ctl", "stop", "-W", "-m", "smart", "-D", str(site.files / "node1"))
    wait_until(lambda: "has crashed" in site.run("status"), "the restart")
    site.query(site.wait_until_redundant(), "INSERT INTO rows VALUES (1)")
    wait_for_rows(site, "1")


@pytest.mark.full
def test_commits_of_a_server_that_ran_outside_the_cluster_are_not_rewound(site: Site) -> None:
    site.cut_power("node1")
    site.query(site.wait_until_redundant("node2", "node3"), "INSERT INTO rows VALUES (1)")
    data = ("-D", str(site.files / "node1"))
    options = f"-p {site.ports['node1']} -k {site.files} -c listen_addresses="
    site.run_program("pg_ctl", "start", *data, "-l", str(site.files / "manual.log"), "-o", options)
    site.query("node1", "INSERT INTO rows VALUES (2)")
    site.run_program("pg_ctl", "stop", *data)
    site.power_on("node1")
    wait_until(lambda: "needs a rebuild" in site.run("status"), "the report")
    assert site.query("node1", _ROWS) == "2"


@pytest.mark.full
def test_standby_that_receives_nothing_from_a_live_primary_is_restarted(site: Site) -> None:
    started = site.query("node3", "SELECT pg_postmaster_start_time()")
    subprocess.run(["kill", "-STOP", str(find_process(site, "node3", "startup"))], check=True)
    subprocess.run(["kill", "-TERM", str(find_process(site, "node3", "walreceiver"))], check=True)
    log = site.files / "node3.log"
    wait_until(lambda: "shutdown request" in log.read_text(), "the stop of the standby")
    site.signal_server("node3", signal.SIGCONT)
    site.wait_until_redundant()
    assert site.query("node3", "SELECT pg_postmaster_start_time()") != started
