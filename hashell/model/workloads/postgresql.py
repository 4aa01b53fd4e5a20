"""The profiles of PostgreSQL's three agents, and the query for a server's state and settings."""

import json
import re
from collections.abc import Generator, Iterator, Mapping
from pathlib import PurePath
from typing import Any

from hashell.model.election import ALONE
from hashell.model.replica_state import UNACKNOWLEDGED, Answer, Command, State
from hashell.model.values.scalars import integer
from hashell.model.workloads.postgresql_rules import check_setting
from hashell.model.workloads.postgresql_settings import LIMITS, PREFIXES
from hashell.model.workloads.profile import Profile

DEFAULT_PGDATA = "/var/lib/pgsql/data"
DEFAULT_SOCKETS = "/var/run/postgresql"
_OFF = ("off", "false", "no", "0")
_HARMFUL = {
    "fsync": (_OFF, "a power loss can corrupt the data"),
    "full_page_writes": (_OFF, "a power loss can corrupt the data"),
    "hot_standby": (_OFF, "the agent cannot monitor a standby"),
    "wal_level": (("minimal",), "no standby can follow"),
    "max_wal_senders": (("0",), "no standby can follow"),
    "default_transaction_read_only": (("on",), "a primary refuses writes"),
}
_NAMES = f"""{" ".join(LIMITS)} {" ".join(_HARMFUL)} synchronous_commit synchronous_standby_names primary_conninfo
    primary_slot_name listen_addresses port ssl recovery_target_timeline wal_block_size"""
# Reading pg_file_settings updates this session's pending_restart, so it comes first. PostgreSQL does not record when a
# wait began, so an old statement counts as blocked only if it still waits after a pause.
_WAITING = "pg_stat_activity WHERE wait_event = 'SyncRep' AND query_start < now() - interval '2 s'"
_DIGEST = "left(encode(sha256(textsend({})), 'hex'), 12)"
# Even the digest of a password could be guessed.
_RULES = """string_agg((type, database, user_name, address, netmask, auth_method,
    ARRAY(SELECT o FROM unnest(options) o WHERE o !~ '^\\w*(passwd|secret)'))::text, '' ORDER BY ordinality)"""
_MAPS = r"regexp_replace(encode(pg_read_binary_file(current_setting('ident_file')), 'escape'), '#.*|\s', '', 'gn')"
_SQL = rf"""SET jit = off; -- A server also runs without a readable pg_ident.conf.
\set ident ''
\set ON_ERROR_STOP off
SELECT {_DIGEST.format(_MAPS)} AS ident FROM pg_stat_file(current_setting('ident_file'), true) WHERE size > 0 \gset
\set ON_ERROR_STOP on
SELECT coalesce(json_agg(f), '[]') AS files FROM pg_file_settings f
  WHERE error !~ 'without restarting' AND NOT applied \gset
SELECT ARRAY(SELECT pid FROM {_WAITING}) AS waiting \gset
SELECT pg_sleep(0.3) WHERE :'waiting' <> '{{}}';
WITH s AS (SELECT * FROM pg_settings), hba AS (SELECT * FROM pg_hba_file_rules() WITH ORDINALITY),
  f AS (SELECT * FROM json_populate_recordset(NULL::pg_file_settings, :'files'))
SELECT to_json(answer) FROM (SELECT NOT standby AS is_primary, :'ident' AS ident,
  CASE WHEN standby THEN pg_is_wal_replay_paused() END AS is_paused,
  CASE WHEN standby THEN greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
    ELSE pg_current_wal_flush_lsn() END - '0/0' AS position, pg_last_wal_replay_lsn() - '0/0' AS applied,
  (pg_control_system()).system_identifier || '/' || CASE WHEN standby
    THEN coalesce((SELECT received_tli FROM pg_stat_wal_receiver), (pg_control_recovery()).min_recovery_end_timeline)
    ELSE ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::int END AS history,
  EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming') AS is_streaming,
  (SELECT wait_event_type || ':' || wait_event FROM pg_stat_activity WHERE backend_type = 'startup') AS replay_wait,
  (SELECT count(*) FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum')) AS synchronous,
  EXISTS (SELECT FROM {_WAITING} AND pid = ANY (:'waiting')) AS is_waiting,
  (SELECT json_object_agg(name, setting) FROM s WHERE name = ANY ('{{{",".join(_NAMES.split())}}}')) AS settings,
  (SELECT coalesce(json_object_agg(name, lower(coalesce(f.setting, boot_val))), '{{}}') FROM s LEFT JOIN f USING (name)
    WHERE pending_restart AND source <> 'command line') AS pending,
  standby AND (pg_stat_file('standby.signal', true)).size IS NULL AS lacks_signal,
  standby AND (pg_stat_file(current_setting('hba_file'), true)).modification > pg_conf_load_time() AS has_old_rules,
  (SELECT sourcefile FROM s WHERE name = 'synchronous_standby_names') AS names_file,
  ARRAY(SELECT concat('line ', sourceline, ' of ', sourcefile) FROM f
    WHERE NOT EXISTS (SELECT FROM s WHERE s.name = lower(f.name) AND pending_restart)
    UNION ALL SELECT concat('line ', line_number, ' of pg_hba.conf') FROM hba WHERE error IS NOT NULL) AS invalid,
  (SELECT {_DIGEST.format(_RULES)} FROM hba WHERE (auth_method, database) <> ('reject', '{{replication}}')) AS hba,
  ARRAY(SELECT slot_name FROM pg_replication_slots WHERE NOT temporary AND slot_name !~ '^pg_') AS slots,
  ARRAY(SELECT concat_ws(' in ', 'role ' || nullif(setrole, 0)::regrole, 'database ' || datname)
    FROM pg_db_role_setting LEFT JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) AS item
    WHERE item ~* '^synchronous_commit=(local|off|false|no|0)$' AND NOT standby) AS exempt
  FROM pg_is_in_recovery() AS standby) answer;
"""


def build_psql(params: Mapping[str, str], sql: str, *options: str, is_paf: bool) -> Command:
    """Return the command that runs SQL as the superuser, over the connection that the agent uses."""
    env = {
        "PGCONNECT_TIMEOUT": "2",
        "PGOPTIONS": "-c statement_timeout=2500 -c search_path=pg_catalog",
        "PGAPPNAME": "hashell",
    }
    if is_paf:
        psql, user = f"{params.get('bindir') or '/usr/bin'}/psql", params.get("system_user") or "postgres"
        host, database = params.get("pghost"), "postgres"
    else:
        psql, user = params.get("psql") or "/usr/bin/psql", params.get("pgdba") or "postgres"
        host, database = params.get("pghost") or params.get("socketdir"), params.get("pgdb") or "template1"
        if psql == "/usr/bin/psql" and params.get("pgctl", "").startswith("/usr/lib/postgresql/"):
            psql = f"{params['pgctl'].rpartition('/')[0]}/psql"  # Debian's /usr/bin/psql is a slow Perl wrapper
        inherited = {"PGPASSWORD": "monitor_password", "LD_LIBRARY_PATH": "pglibs"}
        env |= {variable: params[name] for variable, name in inherited.items() if params.get(name)}
    target = ("-p", params.get("pgport") or "5432", "-U", user, "-d", database, *(("-h", host) if host else ()))
    return Command((psql, "-XAtwq", "-v", "ON_ERROR_STOP=1", *target, *options), user, env, sql)


def query_paf(params: Mapping[str, str], node: str) -> Generator[Command, str, Answer]:
    return _interpret(json.loads((yield build_psql(params, _SQL, is_paf=True))), params, node, is_paf=True)


def query_own(params: Mapping[str, str], node: str) -> Generator[Command, str, Answer]:
    """Ask a server of hashell's agent, which manages the slots and the standbys' names, and raises their limits."""
    row = json.loads((yield build_psql({"pghost": DEFAULT_SOCKETS, **params}, _SQL, is_paf=True)))
    answer = _interpret(row, {"replication_slot_name": "managed"}, node, is_paf=False)
    defects = [*_check_values(row, ""), *_check_commits(row)]
    if answer.is_primary and not row["settings"]["synchronous_standby_names"]:
        defects.append(ALONE)
    pending = row["pending"]
    changes = {name: integer(pending[name]) - int(row["settings"][name]) for name in LIMITS if name in pending}
    answer = answer._replace(defects=tuple(defects), minimums={}, shared={})
    return answer._replace(pending=tuple(sorted(pending)), limit_changes=changes)


def query_pgsql(params: Mapping[str, str], node: str) -> Generator[Command, str, Answer]:
    return _interpret(json.loads((yield build_psql(params, _SQL, is_paf=False))), params, node, is_paf=False)


def query_stopped(params: Mapping[str, str], node: str) -> Generator[Command, str, Answer]:
    """Return the position of the shutdown checkpoint, which follows every commit. pgsql demotes by stopping."""
    program = str(PurePath(params.get("pgctl") or "/usr/bin/pg_ctl").with_name("pg_controldata"))
    lines = yield Command((program, params.get("pgdata") or DEFAULT_PGDATA), params.get("pgdba") or "postgres")
    control = dict(re.findall(r"(.+?): +(.*)", lines))
    is_clean = control["Database cluster state"] == "shut down"  # a crash condemns no standby
    high, low = control["Latest checkpoint location"].split("/") if is_clean else ("0", "0")
    # No history, because a standby that has stopped streaming may report an earlier timeline.
    return Answer(State.DISCONNECTED, position=int(high, 16) << 32 | int(low, 16))


def _interpret(row: dict[str, Any], params: Mapping[str, str], node: str, *, is_paf: bool) -> Answer:
    settings, is_primary = row["settings"], row["is_primary"]
    needed, names = _parse_standby_names(settings["synchronous_standby_names"])
    waits = needed > 0 and settings["synchronous_commit"] not in ("local", "off")
    needs_any_receipt = needed == 1 and settings["synchronous_commit"] != "remote_apply"
    state, cause = State.CURRENT, ""
    if is_primary and waits and row["synchronous"] < needed:
        state, cause = State.BLOCKED, f"it has {row['synchronous']} of the {needed} synchronous standbys that it needs"
    elif row["is_waiting"]:
        state, cause = State.BLOCKED, "its commits wait for a synchronous standby that does not answer"
    elif row["is_paused"]:
        state, cause = State.PAUSED, "its replay is paused"
    elif not is_primary and not row["is_streaming"]:
        state, cause = State.DISCONNECTED, "it receives no WAL from a primary"
    wait = row["replay_wait"] or ""
    # A primary also flushes whole pages, and the rest of the last record can follow 15 s later.
    is_partial = wait.endswith("RecoveryWalStream") and row["position"] % int(settings["wal_block_size"]) == 0
    is_delayed = is_partial or wait.startswith(("Lock:", "BufferPin:", "IPC:RecoveryConflict", "Timeout:RecoveryApply"))
    strictest = max if is_primary else min
    limits = {name: (settings[name], row["pending"].get(name, "")) for name in LIMITS}
    # A node needs neither its own slot nor its own name, so both are added before the nodes are compared.
    slots = {*row["slots"], settings["primary_slot_name"]} - {""}
    shared = {name: settings[name] for name in ("port", "wal_level", "ssl")}
    shared |= {"pg_hba.conf": row["hba"] or "", "pg_ident.conf": row["ident"]}
    if is_paf or not params.get("replication_slot_name"):
        shared["replication slots"] = ", ".join(sorted(slots)) or "none"
    if is_paf:
        members = "*" if "*" in names else ", ".join(sorted(names | {node.lower()}))
        shared["synchronous_standby_names"] = f"{needed} ({members})" if needed else "empty"
        if "," not in (host := _parse_conninfo(settings["primary_conninfo"]).get("host", ",")):  # a list may differ
            shared["the host in primary_conninfo"] = host.lower()
    return Answer(
        state,
        cause,
        is_primary,
        position=row["position"],
        applied=None if is_primary or is_delayed else row["applied"],
        history=row["history"],
        is_synchronous=is_primary and waits and not row["exempt"],  # pgsql asks the cluster before it stops waiting
        lost=UNACKNOWLEDGED if row["is_waiting"] and needs_any_receipt else "",
        defects=(*_check_settings(row, params, node, is_paf), *_check_synchrony(row, params, node, is_paf)),
        minimums={name: strictest(int(text) for text in pair if text.isdigit()) for name, pair in limits.items()},
        shared=shared,
    )


def _parse_standby_names(value: str) -> tuple[int, set[str]]:
    """Return how many standbys a value of synchronous_standby_names waits for, and their names in lower case."""
    counted = re.fullmatch(r"\s*(?:any|first)?\s*(\d+)\s*\((.*)\)\s*", value.lower())
    names = {name.strip(' \t"') for name in (counted[2] if counted else value.lower()).split(",")} - {""}
    return int(counted[1]) if counted else min(len(names), 1), names


def _parse_conninfo(value: str) -> dict[str, str]:
    return {key: text.strip("'") for key, text in re.findall(r"(\w+)\s*=\s*('(?:\\.|[^'])*'|(?:\\.|\S)*)", value)}


def _check_settings(row: dict[str, Any], params: Mapping[str, str], node: str, is_paf: bool) -> Iterator[str]:
    settings = row["settings"]
    source = _parse_conninfo(settings["primary_conninfo"])
    name = node if "://" in settings["primary_conninfo"] else source.get("application_name", "")
    if (is_paf or not row["is_primary"]) and name.lower() != node.lower():
        yield f"application_name in primary_conninfo is '{name}', so the agent does not recognize {node}"
    yield from _check_values(row, params.get("master_ip") or source.get("host", ""))


def _check_values(row: dict[str, Any], address: str) -> Iterator[str]:
    settings = row["settings"]
    is_virtual = re.fullmatch(r"[\w.:-]+", address)  # neither a socket nor a list of hosts
    covering = {"*", "0.0.0.0", "::", address.lower()}
    pending = {name: value for name, value in row["pending"].items() if name in settings}
    for verb, values in (("is", settings), ("will after a restart be", pending)):
        for name, value in values.items():
            if name in _HARMFUL and value in _HARMFUL[name][0]:
                yield f"{name} {verb} {value}, so {_HARMFUL[name][1]}"
            elif name == "recovery_target_timeline" and value != "latest":
                yield f"{name} {verb} {value}, so a standby does not follow a new primary"
            elif name == "port" and value != settings["port"]:
                yield f"{name} {verb} {value}, so the agent will not find the server"
            elif name == "listen_addresses" and is_virtual and covering.isdisjoint(re.split(r"[\s,]+", value.lower())):
                yield f"{name} {verb} '{value}', so the server does not answer on the virtual IP"
    if row["lacks_signal"]:
        yield "standby.signal is missing from the data directory, so a promotion ends the server"
    if row["has_old_rules"]:
        yield "pg_hba.conf has changed since the last reload, so the old rules would apply after a promotion"
    yield from (f"{line} is invalid, so the server may not start again" for line in row["invalid"][:3])


def _check_commits(row: dict[str, Any]) -> Iterator[str]:
    if (commit := row["settings"]["synchronous_commit"]) in ("local", "off"):
        yield f"synchronous_commit is {commit}, so a failover can lose commits"
    for scope in row["exempt"][:3]:
        yield f"synchronous_commit is local or off for {scope or 'all roles'}, so a failover can lose commits"


def _check_synchrony(row: dict[str, Any], params: Mapping[str, str], node: str, is_paf: bool) -> Iterator[str]:
    value = row["settings"]["synchronous_standby_names"]
    needed, names = _parse_standby_names(value)
    if not (needed if is_paf else params.get("rep_mode") == "sync"):
        return  # asynchronous by choice
    yield from _check_commits(row)
    if is_paf and "*" not in names and len(names - {node.lower()}) <= needed:  # one of them is the failed primary
        yield f"synchronous_standby_names is '{value}', so too few standbys remain for commits after a failover"
    if not is_paf and row["names_file"] and not row["names_file"].endswith("/rep_mode.conf"):
        yield f"synchronous_standby_names is '{value}' in {row['names_file']}, so the agent cannot control it"


_SERVER = Profile("postgresql", ("postgresql",), port="5432", programs=("postgres", "postmaster", "postgresql"))
PAF = _SERVER._replace(holds_crashed_instances=True, hold_module="hashell.workloads.paf.failed_stop", query=query_paf)
PGSQL = _SERVER._replace(
    address_parameter="master_ip", nodes_parameter="node_list", records_status=True,
    query=query_pgsql, final_query=query_stopped,
    bans_standbys=lambda given: given.get("rep_mode") == "sync" and len(given.get("node_list", "").split()) >= 3,
    has_write_timeout=lambda given, _: "sync" in given.possible("rep_mode"),
)  # fmt: skip
OWN = _SERVER._replace(keeps_election=True, open_prefixes=PREFIXES, check_setting=check_setting, query=query_own)
PROFILES = {"postgresql": OWN, "pgsqlms": PAF, "pgsql": PGSQL}
