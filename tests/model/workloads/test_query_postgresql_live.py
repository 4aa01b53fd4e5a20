"""The PostgreSQL query against a real primary and its synchronous standby."""

from __future__ import annotations

import subprocess

import pytest

from hashell.model.replica_state import Answer, State, describe_gap
from hashell.model.workloads.postgresql import build_psql, query_paf, query_pgsql, query_stopped
from tests.model.workloads.queries import drive, execute
from tests.support.patience import wait_until
from tests.workloads.paf import conftest as servers
from tests.workloads.paf.conftest import Site, site  # noqa: F401


class Pair:
    def __init__(self, made: Site) -> None:
        self.site = made
        self.instances = {"primary": made.primary, "node": made.clone()}
        made.follow(self.instances["node"])
        for node in self.instances:
            self.set(node, "fsync", "on")
            self.set(node, "synchronous_standby_names", 'ANY 1 ("primary", node, third)')
        wait_until(lambda: self.ask("primary").is_synchronous and self.is_level(), "a synchronous standby")

    def params(self, node: str) -> dict[str, str]:
        instance = self.instances[node]
        return {"bindir": str(servers.BINDIR), "pghost": instance.host, "pgport": instance.port}

    def ask(self, node: str) -> Answer:
        return drive(query_paf, self.params(node), node, execute)

    def is_level(self) -> bool:
        primary = self.ask("primary")
        return primary.state is State.CURRENT and not describe_gap(primary, self.ask("node"))

    def run(self, node: str, sql: str) -> str:
        return execute(build_psql(self.params(node), sql, is_paf=True))

    def set(self, node: str, name: str, value: str) -> None:
        self.run(node, f"ALTER SYSTEM SET {name} = '{value}'; SELECT pg_reload_conf()")

    def append(self, node: str, file: str, line: str) -> None:
        with (self.instances[node].datadir / file).open("a") as stream:
            print(line, file=stream)

    def wait_for_defect(self, node: str, text: str) -> None:
        wait_until(lambda: any(text in defect for defect in self.ask(node).defects), f"a defect with {text}")


@pytest.fixture
def pair(site: Site) -> Pair:  # noqa: F811
    return Pair(site)


def test_healthy_pair_is_level_before_and_after_a_switchover(pair: Pair) -> None:
    primary, standby = pair.ask("primary"), pair.ask("node")
    assert (primary.defects, standby.defects) == ((), ())
    assert primary.minimums == standby.minimums
    assert {name for name in primary.shared if primary.shared[name] != standby.shared[name]} == {"port"}
    params = {**pair.params("node"), "psql": f"{servers.BINDIR}/psql", "rep_mode": "async"}
    assert drive(query_pgsql, params, "node", execute).state is State.CURRENT

    old, new = pair.instances.values()
    pair.site.stop(old)
    wait_until(lambda: pair.ask("node").state is State.DISCONNECTED, "a disconnected standby")
    pair.site.query(new, "SELECT pg_promote()")
    assert pair.ask("node").state is State.BLOCKED
    assert pair.ask("node").history != primary.history
    pair.append("primary", "postgresql.conf", f"primary_conninfo = 'host={new.host} port={new.port}'")
    pair.site.follow(old)
    wait_until(lambda: not describe_gap(pair.ask("node"), pair.ask("primary")), "a level standby")


def test_drifted_settings_are_defects(pair: Pair) -> None:
    drifts = {
        "synchronous_commit": "local",
        "synchronous_standby_names": "node",
        "fsync": "off",
        "full_page_writes": "off",
        "default_transaction_read_only": "on",
        "primary_conninfo": "host=virtual.invalid password=secret application_name=primary",
        "listen_addresses": "localhost",
        "hot_standby": "off",
        "wal_level": "minimal",
        "max_wal_senders": "0",
        "recovery_target_timeline": "current",
        "port": "6000",
    }
    pair.run("primary", "ALTER DATABASE template1 SET synchronous_commit = off")
    pair.wait_for_defect("primary", "database template1")
    assert not pair.ask("primary").is_synchronous
    # Only a standby would look for the host in primary_conninfo.
    pair.site.stop(pair.instances["node"])
    (pair.instances["node"].datadir / "standby.signal").unlink()
    pair.site.start(pair.instances["node"])
    for name, value in drifts.items():
        pair.set("node", name, value)
        pair.wait_for_defect("node", name)
    assert "secret" not in repr(pair.ask("node"))
    assert not any("invalid," in defect for defect in pair.ask("node").defects)


def test_drifted_files_and_slots_are_reported(pair: Pair) -> None:
    before = pair.ask("primary")
    pair.append("primary", "pg_hba.conf", "host replication all 192.0.2.1/32 reject")
    assert pair.ask("primary").shared == before.shared
    pair.append("primary", "pg_hba.conf", "host all all 192.0.2.0/24 md5")
    pair.run("primary", "SELECT pg_create_physical_replication_slot('backup')")
    changed = pair.ask("primary").shared.items() - before.shared.items()
    assert {name for name, _ in changed} == {"pg_hba.conf", "replication slots"}
    for file, line in (("pg_hba.conf", "host all"), ("postgresql.conf", "work_mem = much")):
        pair.append("primary", file, line)
        pair.wait_for_defect("primary", file)
    pair.append("node", "postgresql.conf", "no such syntax")
    pair.wait_for_defect("node", "postgresql.conf")


def test_standby_needs_its_signal_file_and_reloaded_rules(pair: Pair) -> None:
    standby = pair.instances["node"]
    wait_until(lambda: (standby.datadir / "pg_hba.conf").touch() or pair.ask("node").defects, "outdated rules")
    pair.run("node", "SELECT pg_reload_conf()")
    wait_until(lambda: not pair.ask("node").defects, "reloaded rules")
    (standby.datadir / "standby.signal").unlink()
    pair.wait_for_defect("node", "standby.signal")
    standby.run("pg_ctl", "promote", "--no-wait", "-D", str(standby.datadir))
    wait_until(lambda: not standby.is_running(), "the end of the server")


def test_raised_limit_counts_on_a_primary_at_once_and_on_a_standby_after_its_restart(pair: Pair) -> None:
    for node in pair.instances:
        pair.run(node, "ALTER SYSTEM SET max_connections = 200")
    assert [pair.ask(node).minimums["max_connections"] for node in pair.instances] == [200, 100]
    assert pair.ask("primary").defects == ()


def test_paused_replay_is_reported_and_blocks_commits_that_wait_for_it(pair: Pair) -> None:
    pair.run("node", "SELECT pg_wal_replay_pause()")
    assert pair.ask("node").state is State.PAUSED
    argv = build_psql(pair.params("primary"), "", is_paf=True).argv
    sql = "SET synchronous_commit = remote_apply; INSERT INTO public.rows VALUES ('waiting')"
    with subprocess.Popen([*argv, "-c", sql], user="postgres", cwd="/") as client:
        try:
            wait_until(lambda: pair.ask("primary").state is State.BLOCKED, "blocked commits")
        finally:
            client.kill()
    pair.run("node", "SELECT pg_wal_replay_resume()")
    wait_until(pair.is_level, "a level standby")


def test_delayed_replay_has_no_applied_position(pair: Pair) -> None:
    pair.set("node", "recovery_min_apply_delay", "1h")
    wait_until(
        lambda: pair.run("primary", "INSERT INTO public.rows VALUES ('late')") or pair.ask("node").applied is None
    )
    assert pair.is_level()


def test_user_maps_and_their_options_are_compared_without_passwords(pair: Pair) -> None:
    def list_changes(file: str, line: str) -> set[str]:
        before = pair.ask("primary").shared
        pair.append("primary", file, line)
        return {name for name, _ in pair.ask("primary").shared.items() - before.items()}

    assert list_changes("pg_ident.conf", "  # a comment") == set()
    assert list_changes("pg_ident.conf", "admins root postgres") == {"pg_ident.conf"}
    maps, before = pair.instances["primary"].datadir / "pg_ident.conf", pair.ask("primary").shared
    maps.write_bytes(maps.read_bytes() + "# Müller\n".encode("latin-1"))
    assert pair.ask("primary").shared == before
    for damage in (lambda: maps.chmod(0), maps.unlink):
        damage()
        assert pair.ask("primary").shared["pg_ident.conf"] == ""
    rules = pair.instances["primary"].datadir / "pg_hba.conf"
    original, digests = rules.read_text(), []
    for options in ("ldapport=389 ldapbindpasswd=a", "ldapport=389 ldapbindpasswd=b", "ldapport=636 ldapbindpasswd=b"):
        rules.write_text(f"{original}host all all 192.0.2.0/24 ldap ldapserver=localhost ldapbasedn=x {options}\n")
        digests.append(pair.ask("primary").shared["pg_hba.conf"])
    assert digests[0] == digests[1] != digests[2]


@pytest.mark.parametrize("is_connected", [True, False])
def test_stopped_primary_is_compared_by_its_shutdown_checkpoint(pair: Pair, is_connected: bool) -> None:
    primary = pair.instances["primary"]
    pair.set("primary", "synchronous_standby_names", "")
    if not is_connected:
        pair.set("node", "primary_conninfo", "")
        wait_until(lambda: pair.ask("node").state is State.DISCONNECTED, "a disconnected standby")
    pair.run("primary", "INSERT INTO public.rows VALUES ('last')")
    params = {"pgctl": f"{servers.BINDIR}/pg_ctl", "pgdata": str(primary.datadir)}
    assert drive(query_stopped, params, "primary", execute).position == 0  # as after a crash
    pair.site.stop(primary)
    goal = drive(query_stopped, params, "primary", execute)
    assert bool(describe_gap(goal, pair.ask("node"))) != is_connected
