"""The profiles of the agents for MariaDB and MySQL, and the query for a MariaDB server's state and settings."""

from collections.abc import Generator, Mapping

from hashell.model.replica_state import UNACKNOWLEDGED, Answer, Command, State
from hashell.model.values.scalars import is_true
from hashell.model.workloads.profile import Profile

_REQUIRED = {
    "rpl_semi_sync_master_enabled": (("1",), "a failover can lose commits"),
    "rpl_semi_sync_slave_enabled": (("1",), "a failover can lose commits"),
    "rpl_semi_sync_master_wait_point": (("AFTER_SYNC",), "clients can read commits that a failover loses"),
    "sync_binlog": (("1",), "a power loss can lose commits"),
    "innodb_flush_log_at_trx_commit": (("1", "3"), "a power loss can lose commits"),
    "log_bin": (("1",), "no replica can follow"),
    "log_slave_updates": (("1",), "no replica can catch up after a failover"),
    "slave_skip_errors": (("OFF",), "a replica can skip writes"),
}
_FILTERS = [f"replicate_{verb}_{kind}" for verb in ("do", "ignore") for kind in ("db", "table")]
_FILTERS += ["replicate_wild_do_table", "replicate_wild_ignore_table"]
_OTHERS = """read_only gtid_binlog_pos gtid_slave_pos slave_parallel_threads port rpl_semi_sync_master_timeout
    rpl_semi_sync_master_wait_no_slave"""
# TIME_MS counts from the start of a statement, so an old one counts as blocked only if it still waits after a pause.
_WAITING = "information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%' AND TIME_MS > 2000"
_SQL = f"""SET @waiting = (SELECT MIN(QUERY_ID) FROM {_WAITING}); DO SLEEP(IF(@waiting, 0.3, 0)); SHOW SLAVE STATUS;
SELECT {", ".join(f"@@global.{name} AS {name}" for name in (*_REQUIRED, *_FILTERS, *_OTHERS.split()))},
  (SELECT COUNT(*) FROM {_WAITING} AND QUERY_ID = @waiting) AS waiting;"""


def build_client(params: Mapping[str, str], sql: str, user: str, password: str | None, *options: str) -> Command:
    """Return the command that runs SQL. Option files would override a password, so they count only without one."""
    program = (params.get("client_binary") or "mysql", *(() if password is None else ("--no-defaults",)))
    socket = (f"--socket={params['socket']}",) if params.get("socket") else ()
    argv = (*program, "--batch", "--connect-timeout=2", f"--user={user}", *socket, *options)
    return Command(argv, env={"MYSQL_PWD": password or ""}, stdin=f"SET max_statement_time = 2; {sql}")


def query_mariadb(params: Mapping[str, str], node: str) -> Generator[Command, str, Answer]:
    user, password = params.get("replication_user") or "root", params.get("replication_passwd", "")
    lines = [line.split("\t") for line in (yield build_client(params, _SQL, user, password)).split("\n")]
    row = {name: value for names, values in zip(lines[::2], lines[1::2]) for name, value in zip(names, values)}
    is_receiving, is_applying = row.get("Slave_IO_Running") == "Yes", row.get("Slave_SQL_Running") == "Yes"
    is_writable = row["read_only"] in ("0", "OFF")
    # The agent enables wait_no_slave from a promotion until the demotion.
    is_primary = not (is_receiving or is_applying) and (is_writable or row["rpl_semi_sync_master_wait_no_slave"] == "1")
    state, cause, lost, activity = State.CURRENT, "", "", row.get("Slave_SQL_Running_State", "")
    if is_primary and not is_writable:
        state, cause = State.BLOCKED, "read_only is on"
    elif is_primary and row["waiting"] != "0":
        state, cause = State.BLOCKED, "its commits wait for a semi-synchronous replica that does not answer"
        lost = UNACKNOWLEDGED
    elif not is_primary and "Slave_IO_Running" not in row:
        state, cause = State.DISCONNECTED, "it replicates from no primary"
    elif not is_primary and not is_applying:
        state, cause = State.PAUSED, f"its SQL thread is stopped{_format_error(row['Last_SQL_Errno'])}"
    elif not is_primary and not is_receiving:
        state, cause = State.DISCONNECTED, f"its I/O thread is not connected{_format_error(row['Last_IO_Errno'])}"
    elif activity.startswith("Waiting for") and activity.endswith("lock"):  # as during a backup
        state, cause = State.PAUSED, "its SQL thread waits for a lock"
    kept = _merge_gtids(row["gtid_binlog_pos"], row["gtid_slave_pos"])
    # A promotion discards the relay log. The post-demote notification first waits until the SQL thread has read it.
    is_notified = is_true(params.get("CRM_meta_notify", "true"))
    if is_notified and is_applying and row["SQL_Delay"] == row["slave_parallel_threads"] == "0":
        kept = _merge_gtids(row["gtid_binlog_pos"], row["gtid_slave_pos"], row["Gtid_IO_Pos"])
    defects = [f"{name} is {row[name]}, so {harm}" for name, (good, harm) in _REQUIRED.items() if row[name] not in good]
    defects += [f"{name} is '{row[name]}', so a replica lacks some writes" for name in _FILTERS if row[name]]
    if is_writable and not is_primary:
        defects.append("read_only is off, so the replica accepts writes")
    return Answer(
        state,
        cause,
        is_primary,
        position=sum(kept.values()),
        history=",".join(sorted(kept)),  # a sum over other domains could hide missing transactions
        lost=lost,
        defects=tuple(defects),
        minimums={"rpl_semi_sync_master_timeout": int(row["rpl_semi_sync_master_timeout"])},
        shared={"port": row["port"]},
    )


def _merge_gtids(*positions: str) -> dict[str, int]:
    """Return the highest sequence number of each replication domain."""
    gtids = (gtid.split("-") for gtid in ",".join(positions).split(",") if gtid)
    return dict(sorted((domain, int(sequence)) for domain, _, sequence in gtids))


def _format_error(number: str) -> str:
    return "" if number == "0" else f" after error {int(number)}"


_PROGRAMS = ("mysqld", "mariadbd", "mariadb", "mysql")
# The monitors delete a PID file that may be another node's.
SERVER = Profile("mariadb", port="3306", programs=_PROGRAMS, has_intrusive_monitor=True, has_fragile_port=True)
_MYSQL = SERVER._replace(services=("mariadb", "mysql", "mysqld"), needs_address=True)
_MARIADB = _MYSQL._replace(
    nodes_parameter="node_list", elects_primary=True, has_write_timeout=lambda _, is_promotable: is_promotable
)
PROFILES = {
    "mysql": _MYSQL._replace(check_level=10),
    "mariadb": _MARIADB._replace(query=query_mariadb, final_query=query_mariadb),
}
