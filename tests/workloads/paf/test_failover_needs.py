"""The host checks of a running PAF instance, against real servers."""

from __future__ import annotations

import shutil
import socket

import pytest

from hashell.client.host import Host
from hashell.health.host_checks import evaluate
from hashell.health.requirements import Requirement
from hashell.health.results import Check, State
from hashell.settings import NodeSettings
from hashell.workloads.paf.instance import Instance
from hashell.workloads.postgresql import list_failover_needs
from tests.support.patience import wait_until
from tests.workloads.paf.conftest import Site


def list_lacking(instance: Instance) -> list[str]:
    params = {"bindir": instance.bindir, "datadir": instance.datadir, "pghost": instance.host, "pgport": instance.port}
    values = {name: str(value) for name, value in params.items()}
    return evaluate_needs(list_failover_needs(values, ["node", "it's"], [], is_paf=True))


def evaluate_needs(needs) -> list[str]:
    tests = [Requirement(need.test, Check(need.check, State.PROBLEM, need.name)) for need in needs]
    checks = evaluate(Host("node1", NodeSettings(), local=True), tests)
    return [check.message for check in checks if check.state is not State.OK]


def test_streaming_standby_lacks_a_login_that_the_primary_would_now_refuse(site: Site) -> None:
    site.query(site.primary, "CREATE TABLE pg_settings ()")  # which must not hide the catalog's
    site.query(site.primary, "ALTER DATABASE postgres SET search_path = public, pg_catalog")
    standby = site.clone()
    site.follow(standby)
    assert list_lacking(site.primary) == list_lacking(standby) == []

    (site.primary.datadir / "pg_hba.conf").write_text("local all all trust\n")
    site.query(site.primary, "SELECT pg_reload_conf()")
    (message,) = wait_until(lambda: list_lacking(standby), "a refused login")
    assert "no pg_hba.conf entry for replication" in message
    assert standby.is_streaming()


def test_data_directory_must_be_private_writable_and_not_full(site: Site) -> None:
    instance = site.clone(is_mounted=True)
    instance.datadir.chmod(0o750)
    assert list_lacking(instance) == []

    instance.datadir.chmod(0o755)
    shutil.chown(instance.datadir / "pg_wal", "root")
    (instance.datadir / "filler").write_bytes(bytes(shutil.disk_usage(instance.datadir).free - 2**24))
    permissions, space = list_lacking(instance)
    assert "mode 755" in permissions
    assert "pg_wal: mode 700, owner root" in permissions
    assert "free space" in space


def set_setting(site: Site, instance: Instance, name: str, value: str) -> None:
    site.query(instance, f"ALTER SYSTEM SET {name} = '{value}'")
    site.query(instance, "SELECT pg_reload_conf()")
    wait_until(lambda: site.query(instance, f"SHOW {name}") == value.split())


def test_primary_must_not_be_followed_by_its_own_name(site: Site) -> None:
    set_setting(site, site.primary, "primary_conninfo", f"host={socket.gethostname()} application_name=primary")
    (message,) = list_lacking(site.primary)
    assert "primary_conninfo" in message
    set_setting(site, site.primary, "primary_conninfo", "host=127.0.0.1")  # such as a local proxy
    assert list_lacking(site.primary) == []


@pytest.mark.parametrize(
    ("command", "works"),
    [("cp /archive/%f %p", True), ("true >%p", True), ("no-such-program %f", False), ("sleep 60", False)],
)
def test_restore_command_must_let_a_promotion_finish(site: Site, monkeypatch, command: str, works: bool) -> None:
    monkeypatch.setattr("hashell.workloads.postgresql._RESTORE_SECONDS", 8 if works else 1)
    set_setting(site, site.primary, "restore_command", command)
    assert ["restore_command" in message for message in list_lacking(site.primary)] == ([] if works else [True])
    assert not list(site.primary.datadir.glob("pg_wal/hashell*"))


def test_pgsql_on_shared_storage_has_no_such_needs() -> None:
    assert not list(list_failover_needs({}, ["node2"], [], is_paf=False))


def test_monitor_password_is_not_used_for_the_replication_login(site: Site) -> None:
    site.query(site.primary, "CREATE ROLE copier LOGIN REPLICATION PASSWORD 'secret'")
    standby = site.clone()
    site.follow(standby)
    passwords = site.primary.datadir / "passwords"
    passwords.write_text("*:*:*:copier:secret\n")
    passwords.chmod(0o600)
    shutil.chown(passwords, "postgres")
    (site.primary.datadir / "pg_hba.conf").write_text("local all all trust\nlocal replication all scram-sha-256\n")
    site.query(site.primary, "SELECT pg_reload_conf()")
    source = f"host={site.root} port={site.primary.port} user=copier passfile={passwords}"
    set_setting(site, standby, "primary_conninfo", source)
    params = {"psql": f"{standby.bindir}/psql", "pgdata": str(standby.datadir), "pghost": standby.host}
    params |= {"pgport": standby.port, "rep_mode": "sync", "monitor_password": "other"}
    assert evaluate_needs(list_failover_needs(params, [], [], is_paf=False)) == []
