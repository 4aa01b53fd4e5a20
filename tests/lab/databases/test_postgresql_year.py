"""A cluster of PAF is converted, and then does a year's work from the recipe's pages. The tests share it, in order."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

import pytest

from tests.lab.databases.cluster import Cluster
from tests.lab.databases.recipes import RECIPES, VIRTUAL_IP
from tests.lab.databases.scenario import Scenario
from tests.lab.harness.packaged import build_image
from tests.lab.harness.peerlab import HOME, Host, wait_for
from tests.lab.harness.website import run
from tests.lab.sites.database import query

pytestmark = pytest.mark.timeout(1200)
RECIPE, PAF = RECIPES["postgresql"], RECIPES["paf"]
READ_IP = "192.0.2.105"
_NEXT_VERSION = "/usr/lib/postgresql/18"


@pytest.fixture(scope="module")
def cluster(lab: None) -> Iterator[Cluster]:
    with Cluster.start(3, build_image(PAF.server, (*PAF.packages, "pgbackrest"))) as cluster:
        cluster.run_steps(PAF.read_setup())
        yield cluster


def find_primary(cluster: Cluster) -> Host:
    """Wait until the primary has its address and two synchronous standbys, and return it."""
    statement = "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'"

    def is_complete(host: Host) -> bool:
        return host.run("runuser", "-u", "postgres", "--", "psql", "-Atc", statement).stdout.strip() == "2"

    return wait_for("a primary", lambda: next(filter(is_complete, cluster.list_holders(VIRTUAL_IP)), None), 180, 1)


def follow(cluster: Cluster, heading: str, pattern: str = "^", replacement: str = "") -> Host:
    """Run a section with the primary as node1, and return the primary afterwards."""
    steps = [replace(step, command=re.sub(pattern, replacement, step.command)) for step in RECIPE.read_steps(heading)]
    cluster.run_steps(steps, find_primary(cluster))
    return find_primary(cluster)


def check_everywhere(cluster: Cluster, statement: str, expected: str) -> None:
    wait_for(f"{statement}: {expected}", lambda: all(query(host, statement) == expected for host in cluster.hosts))


def test_interrupted_conversion_of_paf_loses_no_commit_and_copies_no_data(cluster: Cluster) -> None:
    def list_inodes() -> list[int]:
        return [host.place("/var/lib/postgresql/17/main/PG_VERSION").stat().st_ino for host in cluster.hosts]

    with Scenario.attach(PAF, cluster) as scenario:
        scenario.switch_over()
        primary, inodes = scenario.primary, list_inodes()
        query(primary, "ALTER SYSTEM SET temp_buffers = '9MB'")
        (command,) = (step.command for step in RECIPE.read_steps("Setup"))
        interrupt = (
            f"{command} &>/root/log & until grep -q 'remove the guard' /root/log; do sleep 0.1; done; kill -9 $!"
        )
        cluster.hosts[0].run("bash", "-c", f"touch /root/log; {interrupt}", timeout=300, check=True)
        assert "pgsqlms" in run(primary, "configure", "show")
        scenario.convert(RECIPE)
        assert (scenario.primary, list_inodes()) == (primary, inodes)
        assert not re.search("pgsqlms|master-db-server=|current-replicas", run(primary, "configure", "show"))
        assert not any(host.read("/etc/systemd/system/hashelld.service.d/paf.conf") for host in cluster.hosts)
        check_everywhere(cluster, "SHOW temp_buffers", "9MB")
        scenario.switch_over()


def test_clients_verify_the_certificate_on_both_addresses(cluster: Cluster) -> None:
    assert query(follow(cluster, "Connecting"), "SELECT count(*) FROM pg_database WHERE datname = 'app'") == "1"


def test_read_only_address_prefers_a_standby_and_does_not_move_the_primary(cluster: Cluster) -> None:
    primary = find_primary(cluster)
    first, second = cluster.list_others(primary)
    for action, host, holder in (("standby", first, second), ("standby", second, primary), ("online", first, first)):
        run(primary, "-y", "node", action, host.name)
        wait_for(f"the address on {holder.name}", lambda: cluster.list_holders(READ_IP) == [holder], step=1)  # noqa: B023
    run(primary, "node", "online", second.name)
    assert find_primary(cluster) == primary


def test_settings_and_rules_reach_every_node(cluster: Cluster) -> None:
    follow(cluster, "Settings and access rules")
    check_everywhere(cluster, "SELECT current_setting('work_mem'), current_setting('max_connections')", "8MB|200")
    check_everywhere(cluster, "SELECT type FROM pg_hba_file_rules WHERE address = '198.51.100.0'", "hostssl")


def test_minor_upgrade_restarts_every_node(cluster: Cluster) -> None:
    """The lab has only one release of the package, so apt changes nothing."""
    began = query(find_primary(cluster), "SELECT now()")
    follow(cluster, "Minor upgrades")
    check_everywhere(cluster, f"SELECT pg_postmaster_start_time() > '{began}'", "t")


def test_node_without_data_copies_the_database_and_its_certificate(cluster: Cluster) -> None:
    primary = find_primary(cluster)
    newcomer = cluster.list_others(primary)[-1]
    run(newcomer, "cluster", "stop", "-y")
    cluster.run_steps(RECIPE.read_steps("Adding or replacing a node"), primary)
    run(newcomer, "cluster", "start")
    assert find_primary(cluster) == primary
    assert query(newcomer, "SHOW ssl") == "on"


@contextmanager
def share_repository(hosts: list[Host]) -> Iterator[None]:
    """Mount one loop device on all hosts. They share a kernel, so it behaves like a network file system."""
    image = HOME / "pgbackrest.disk"
    image.unlink(missing_ok=True)
    subprocess.run(["mkfs.ext4", "-q", image, "256M"], check=True)
    device = subprocess.check_output(["losetup", "--find", "--show", image], text=True).strip()
    try:
        number, place = os.stat(device).st_rdev, "/var/lib/pgbackrest"
        mount = f"mknod /dev/repository b {os.major(number)} {os.minor(number)}; mount /dev/repository {place}"
        for host in hosts:
            host.run("sh", "-ec", f"{mount}; chown postgres: {place}", check=True)
        yield
    finally:
        subprocess.run(["losetup", "--detach", device], check=False)  # takes effect when the hosts end
        image.unlink()


def test_restore_reaches_a_time_after_a_switchover(cluster: Cluster) -> None:
    with share_repository(cluster.hosts):
        query(follow(cluster, "Backups with pgBackRest"), "CREATE TABLE events AS SELECT 1 AS id")
        primary = follow(cluster, "Planned switchover")
        query(primary, "INSERT INTO events VALUES (2)")
        target = query(primary, "SELECT now()")
        query(primary, "DELETE FROM events")
        assert follow(cluster, "Restoring to a point in time", "--target='.*?'", f"--target='{target}'") == primary
        check_everywhere(cluster, "SELECT sum(id) FROM events", "3")
        primary.run("runuser", "-u", "postgres", "--", "pgbackrest", "--stanza=db", "check", check=True)


def test_major_upgrade_keeps_the_data(cluster: Cluster) -> None:
    """Debian 13 has only PostgreSQL 17, so 18 comes from conda-forge."""
    prefix = HOME / "postgresql-18"
    if not (prefix / "bin/postgres").exists():
        options = ("-q", "-y", "-p", str(prefix), "--relocate-prefix", _NEXT_VERSION, "-c", "conda-forge")
        subprocess.run(["micromamba", "create", *options, "postgresql=18"], check=True)
    for host in cluster.hosts:
        shutil.copytree(prefix, host.place(_NEXT_VERSION), symlinks=True, dirs_exist_ok=True)
    primary = find_primary(cluster)
    query(primary, "CREATE TABLE upgraded AS SELECT 17 AS id")
    # Debian's 17.12 gives columns the option pg_attver, which conda-forge's 18.6 rejects.
    reset = "UPDATE pg_attribute SET attoptions = NULL WHERE attrelid >= 16384"
    for name in query(primary, "SELECT datname FROM pg_database WHERE datallowconn").split():
        primary.run("runuser", "-u", "postgres", "--", "psql", "-c", reset, name, check=True)
    assert follow(cluster, "Major upgrades", "^pg_upgradecluster", r"\g<0> --force-packages") == primary
    check_everywhere(cluster, "SELECT id, current_setting('server_version_num')::int / 10000 FROM upgraded", "17|18")
    cluster.run_steps(RECIPE.read_steps("Planned switchover"), primary)
    assert find_primary(cluster) != primary
