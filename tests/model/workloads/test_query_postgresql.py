"""How the PostgreSQL query connects, and what it concludes from a server's row."""

from __future__ import annotations

import json

import pytest

from hashell.model.replica_state import State
from hashell.model.workloads.postgresql import query_paf, query_pgsql
from tests.model.workloads.queries import replay

SETTINGS = {
    **dict.fromkeys(("max_connections", "max_worker_processes", "max_wal_senders", "max_locks_per_transaction"), "10"),
    "max_prepared_transactions": "0",
    "synchronous_commit": "on",
    "synchronous_standby_names": 'ANY 1 ("node1", "node2", "node3")',
    "primary_conninfo": "host=192.0.2.104 password='a application_name=b' application_name=node1",
    "primary_slot_name": "",
    "listen_addresses": "*",
    "port": "5432",
    "ssl": "on",
    "wal_level": "replica",
    "wal_block_size": "8192",
}


def render(settings: dict[str, str] | None = None, **changes: object) -> str:
    row = dict.fromkeys(("is_primary", "is_paused", "is_waiting", "replay_wait", "names_file", "hba"))
    row |= {"ident": "", "lacks_signal": False, "has_old_rules": False}
    row |= {"position": 8192, "applied": 8000, "history": "7/1", "is_streaming": True, "synchronous": 0}
    row |= {"pending": {}, "invalid": [], "slots": [], "exempt": [], "settings": SETTINGS | (settings or {})}
    return json.dumps(row | changes)


def test_standby_of_the_recipe_is_current_without_defects() -> None:
    answer, _ = replay(query_paf, {}, render())
    assert (answer.state, answer.defects, answer.applied) == (State.CURRENT, (), 8000)


@pytest.mark.parametrize(
    "wait", ["Lock:relation", "BufferPin:BufferPin", "IPC:RecoveryConflictSnapshot", "Activity:RecoveryWalStream"]
)
def test_conflict_or_partial_record_is_no_stalled_replay(wait: str) -> None:
    assert replay(query_paf, {}, render(replay_wait=wait))[0].applied is None


@pytest.mark.parametrize(("names", "count"), [("", 0), ("*", 0), ("node2,node3", 0), ("ANY 2 (node1,node2,node3)", 1)])
def test_standby_names_must_outlast_a_failover(names: str, count: int) -> None:
    assert len(replay(query_paf, {}, render({"synchronous_standby_names": names}))[0].defects) == count


@pytest.mark.parametrize(("column", "file"), [("lacks_signal", "standby.signal"), ("has_old_rules", "pg_hba.conf")])
def test_file_that_matters_only_at_a_promotion_is_a_defect(column: str, file: str) -> None:
    (defect,) = replay(query_paf, {}, render(None, **{column: True}))[0].defects
    assert file in defect


@pytest.mark.parametrize(("host", "differs"), [("192.0.2.104", False), ("192.0.2.11", True), ("node2,node3", False)])
def test_standby_must_follow_the_address_that_moves(host: str, differs: bool) -> None:
    wanted = replay(query_paf, {}, render())[0].shared
    shared = replay(query_paf, {}, render({"primary_conninfo": f"host={host} application_name=node1"}))[0].shared
    assert bool(shared.items() - wanted.items()) == differs


@pytest.mark.parametrize(("mode", "count"), [("sync", 2), ("async", 0)])
def test_pgsql_needs_synchronous_commits_only_in_sync_mode(mode: str, count: int) -> None:
    output = render({"synchronous_commit": "local"}, names_file="/data/postgresql.auto.conf")
    assert len(replay(query_pgsql, {"rep_mode": mode}, output)[0].defects) == count


def test_pgsql_avoids_the_wrapper_and_keeps_the_password_out_of_argv() -> None:
    params = {"pgctl": "/usr/lib/postgresql/17/bin/pg_ctl", "psql": "/usr/bin/psql", "monitor_password": "secret"}
    _, (command,) = replay(query_pgsql, params, render())
    assert (command.argv[0], command.env["PGPASSWORD"]) == ("/usr/lib/postgresql/17/bin/psql", "secret")
    assert "secret" not in repr(command.argv)


@pytest.mark.parametrize(("names", "is_lost"), [("node2", True), ("ANY 2 (node2, node3, node4)", False)])
def test_waiting_commit_shows_that_no_standby_answers_if_any_one_would_do(names: str, is_lost: bool) -> None:
    output = render({"synchronous_standby_names": names}, is_primary=True, is_waiting=True, synchronous=2)
    assert bool(replay(query_pgsql, {}, output)[0].lost) == is_lost
