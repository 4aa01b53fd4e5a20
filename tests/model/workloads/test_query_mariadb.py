"""What the MariaDB query concludes from the client's batch output."""

from __future__ import annotations

import pytest

from hashell.model.replica_state import Answer, State
from hashell.model.workloads import mariadb
from tests.model.workloads.queries import replay

VARIABLES = {name: good[0] for name, (good, _) in mariadb._REQUIRED.items()} | dict.fromkeys(mariadb._FILTERS, "")
VARIABLES |= {"read_only": "1", "gtid_binlog_pos": "0-1-9,5-2-1", "gtid_slave_pos": "0-1-10", "port": "3306"}
VARIABLES |= dict.fromkeys(("slave_parallel_threads", "rpl_semi_sync_master_wait_no_slave", "waiting"), "0")
VARIABLES |= {"rpl_semi_sync_master_timeout": "90000"}
STATUS = {"Slave_IO_Running": "Yes", "Slave_SQL_Running": "Yes", "Gtid_IO_Pos": "0-1-12,5-2-1", "SQL_Delay": "0"}
STATUS |= {"Last_SQL_Errno": "1062", "Last_IO_Errno": "2003", "Last_SQL_Error": "INSERT 'secret'"}


def ask(status: dict[str, str], **variables: str) -> Answer:
    rows = [row for row in (status, VARIABLES | variables) if row]
    output = "".join("\t".join(line) + "\n" for row in rows for line in (row.keys(), row.values()))
    answer, (command,) = replay(mariadb.query_mariadb, {"replication_passwd": "secret"}, output)
    assert "secret" not in repr((answer, command.argv))
    return answer


def test_relay_log_counts_only_if_the_agent_would_wait_for_it() -> None:
    assert ask(STATUS).position == 13
    assert ask(STATUS | {"SQL_Delay": "60"}).position == 11
    assert ask(STATUS, slave_parallel_threads="4").position == 11


def test_only_a_wait_for_a_lock_is_a_stall() -> None:
    assert ask(STATUS | {"Slave_SQL_Running_State": "copy to tmp table"}).state is State.CURRENT
    assert ask(STATUS | {"Slave_SQL_Running_State": "Waiting for backup lock"}).state is State.PAUSED


@pytest.mark.parametrize(("thread", "state"), [("SQL", State.PAUSED), ("IO", State.DISCONNECTED)])
def test_stopped_thread_is_reported_with_its_error_number(thread: str, state: State) -> None:
    answer = ask(STATUS | {f"Slave_{thread}_Running": "No"})
    assert answer.state is state
    assert STATUS[f"Last_{thread}_Errno"] in answer.cause


def test_read_only_server_is_a_blocked_primary_until_its_demotion() -> None:
    promoted, demoted = ask({}, rpl_semi_sync_master_wait_no_slave="1"), ask({})
    assert (promoted.is_primary, promoted.state) == (True, State.BLOCKED)
    assert (demoted.is_primary, demoted.position, demoted.history) == (False, 11, promoted.history)


def test_drifted_settings_are_defects() -> None:
    assert ask(STATUS).defects == ()
    assert len(ask(STATUS, sync_binlog="0", read_only="0", replicate_do_db="shop").defects) == 3
