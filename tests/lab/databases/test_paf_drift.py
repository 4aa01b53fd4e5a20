"""Whenever `cluster health` says that a failover of PAF would work, it does.

Each harmful drift must fail health with its cause, and the harmless ones stay in place for a real failover.
"""

from __future__ import annotations

import json
import re
import time
from shlex import quote
from typing import NamedTuple

import pytest

from tests.lab.databases.recipes import RECIPES, VIRTUAL_IP
from tests.lab.databases.scenario import Scenario
from tests.lab.harness import admin
from tests.lab.harness.peerlab import Host
from tests.lab.harness.website import run

pytestmark = pytest.mark.usefixtures("lab")

#: Seconds. The primary's monitor needs 5 s to restore a score, and a restarted standby has a grace of 15 s.
_DETECTION, _RECOVERY = 30, 60
_ROLE = "hashell_replicator"
_PRELUDE = """
cd /; etc=/etc/postgresql/17/main data=/var/lib/postgresql/17/main pgpass=/var/lib/postgresql/.pgpass
sql() { runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1 -c "$1"; }
reload() { sql 'SELECT pg_reload_conf()'; }
alter() { sql "ALTER SYSTEM $1"; reload; }
save() { cp -p "$1" /root/saved; }
restore() { cat /root/saved >"$1"; reload; }
"""
PRIMARY, STANDBY, STANDBYS, ALL = slice(1), slice(1, 2), slice(1, 3), slice(3)


class Drift(NamedTuple):
    """Shell scripts that change and restore some hosts, and a regular expression for the cause in health's message."""

    hosts: slice
    change: str
    undo: str = ""
    cause: str = ""
    observer: slice = PRIMARY  #: the host whose own checks find it


def change_setting(hosts: slice, name: str, value: str, cause: str = "") -> Drift:
    return Drift(hosts, f"alter \"SET {name} = '{value}'\"", f"alter 'RESET {name}'", cause or name)


def edit_rules(hosts: slice, script: str, cause: str) -> Drift:
    change = f"save $etc/pg_hba.conf; sed -i '{script}' $etc/pg_hba.conf; reload"
    return Drift(hosts, change, "restore $etc/pg_hba.conf", cause)


def edit_password_file(hosts: slice, cause: str) -> Drift:
    return Drift(hosts, "save $pgpass; sed -i 's/$/x/' $pgpass", "restore $pgpass", cause, hosts)


HARMFUL = {
    "pending_limit": change_setting(PRIMARY, "max_connections", "200", "max_connections is 100"),
    "extra_rule": edit_rules(PRIMARY, "$a host all all 198.51.100.0/24 scram-sha-256", "pg_hba.conf differs"),
    "invalid_rule": edit_rules(STANDBY, "$a host all", "of pg_hba.conf is invalid"),
    "removed_rule": edit_rules(ALL, f"/{_ROLE}.*scram/d", "no pg_hba.conf entry"),
    "rejecting_rule": edit_rules(STANDBY, "1i host replication all all reject", "pg_hba.conf rejects"),
    "rules_not_reloaded": Drift(
        ALL,
        "save $etc/pg_hba.conf; sleep 1; echo 'host all all 198.51.100.0/24 md5' >>$etc/pg_hba.conf\n"
        "test -e $data/standby.signal || reload",
        "restore $etc/pg_hba.conf",
        "since the last reload",
    ),
    "listen_addresses": change_setting(STANDBY, "listen_addresses", "localhost"),
    "local_commits": change_setting(STANDBY, "synchronous_commit", "local"),
    "no_standby_names": change_setting(STANDBY, "synchronous_standby_names", ""),
    "read_only": change_setting(STANDBY, "default_transaction_read_only", "on"),
    "standby_password": edit_password_file(STANDBY, "login to the primary.*password authentication failed"),
    "primary_password": edit_password_file(PRIMARY, r"login to node\d.*password authentication failed"),
    "changed_password": Drift(
        PRIMARY,
        f"sql \"SELECT rolpassword FROM pg_authid WHERE rolname = '{_ROLE}'\" >/root/saved\n"
        f"sql \"ALTER ROLE {_ROLE} PASSWORD 'rotated'\"",
        f"sql \"ALTER ROLE {_ROLE} PASSWORD '$(cat /root/saved)'\"",
        "password authentication failed",
    ),
    "role_without_replication": Drift(
        PRIMARY, f"sql 'ALTER ROLE {_ROLE} NOREPLICATION'", f"sql 'ALTER ROLE {_ROLE} REPLICATION'", "WAL sender"
    ),
    "blocked_port": Drift(
        STANDBY,
        "ip rule add ipproto tcp sport 5432 blackhole",
        "ip rule del ipproto tcp sport 5432 blackhole",
        r"login to node\d",
    ),
    "own_address": Drift(
        STANDBY,  # as after pg_basebackup -R
        f"alter \"SET primary_conninfo = '$(sql 'SHOW primary_conninfo' | sed s/{VIRTUAL_IP}/$primary/)'\"",
        "alter 'RESET primary_conninfo'",
        "host in primary_conninfo",
    ),
    "own_address_everywhere": Drift(
        ALL,
        f"alter \"SET primary_conninfo = '$(sql 'SHOW primary_conninfo' | sed s/{VIRTUAL_IP}/$primary/)'\"",
        "alter 'RESET primary_conninfo'",
        "primary_conninfo that follows the primary",
    ),
    "hanging_archive": change_setting(STANDBY, "restore_command", "sleep 20; false")._replace(observer=STANDBY),
    "user_map": Drift(
        PRIMARY,
        "save $etc/pg_ident.conf; echo 'admins root postgres' >>$etc/pg_ident.conf; reload",
        "restore $etc/pg_ident.conf",
        "pg_ident.conf differs",
    ),
    "no_signal_file": Drift(
        STANDBY, "mv $data/standby.signal /root", "mv /root/standby.signal $data", "standby.signal"
    ),
    "open_directory": Drift(STANDBY, "chmod 755 $data", "chmod 700 $data", "permissions.*mode 755", STANDBY),
    "foreign_directory": Drift(
        STANDBY,
        "chown root $data/pg_wal; chmod 755 $data/pg_wal",
        "chown postgres $data/pg_wal",
        "permissions.*owner root",
        STANDBY,
    ),
    "paused_replay": Drift(
        STANDBY, "sql 'SELECT pg_wal_replay_pause()'", "sql 'SELECT pg_wal_replay_resume()'", "replay is paused"
    ),
    "cut_link": Drift(
        STANDBY,  # PAF gives it a negative score
        "ip rule add ipproto tcp dport 5432 blackhole; kill $(sql 'SELECT pid FROM pg_stat_wal_receiver')",
        "ip rule del ipproto tcp dport 5432 blackhole",
        "does not follow the primary",
    ),
}
HARMLESS = (
    change_setting(STANDBYS, "recovery_min_apply_delay", "5s"),
    change_setting(STANDBYS, "max_connections", "250"),
    change_setting(PRIMARY, "work_mem", "8MB"),
    change_setting(STANDBYS, "hot_standby_feedback", "on"),
    change_setting(STANDBYS, "restore_command", "false"),
    change_setting(STANDBYS, "recovery_end_command", "false"),
    Drift(STANDBYS, "chmod 750 $data"),
)


def list_alarms(host: Host) -> list[str]:
    """Return the messages of the failing health checks, without those on other hosts, which take most of the time."""
    result = host.run("hashell", "--output-as=json", "cluster", "health", "--no-devices", "--local", timeout=180)
    checks = json.loads(result.stdout)["checks"]
    alarms = [f"{check['state']}: {check['message']}" for check in checks if check["state"] not in ("ok", "note")]
    assert bool(alarms) == bool(result.returncode), result.stdout
    return alarms


def expect_health(host: Host, cause: str = "") -> None:
    """Repeat `cluster health` until it reports a problem with this cause or, without one, until it passes."""
    began = time.monotonic()
    while True:
        alarms = list_alarms(host)
        matching = [alarm for alarm in alarms if re.match(f"problem: .*{cause}", alarm)]
        seconds = time.monotonic() - began
        if matching if cause else not alarms:
            print(f"    after {seconds:.1f} s: {matching[0] if cause else 'health passes'}", flush=True)
            return
        assert seconds < (_DETECTION if cause else _RECOVERY), f"expected {cause or 'no alarm'}, but got {alarms}"


def list_hosts(scenario: Scenario) -> list[Host]:
    """Return the hosts, beginning with the primary's."""
    return sorted(scenario.hosts, key=lambda host: host != scenario.primary)


def run_script(scenario: Scenario, hosts: slice, script: str) -> None:
    address = admin.addresses(scenario.primary.number)[0]
    for host in list_hosts(scenario)[hosts]:
        host.run("sh", "-ec", f"primary={address}{_PRELUDE}{script}", check=True)


def check_drift(scenario: Scenario, drift: Drift) -> None:
    (observer,) = list_hosts(scenario)[drift.observer]
    run_script(scenario, drift.hosts, drift.change)
    try:
        expect_health(observer, drift.cause)
    finally:
        run_script(scenario, drift.hosts, drift.undo)
    expect_health(observer)


def check_raised_limit(scenario: Scenario) -> None:
    """Restart the primary with a higher limit. Both standbys pause until they have been restarted with it too."""
    change, primary = HARMFUL["pending_limit"].change, scenario.primary
    run_script(scenario, PRIMARY, f"{change}; kill -9 $(head -n 1 $data/postmaster.pid)")
    expect_health(primary, "replay is paused")
    run_script(scenario, STANDBYS, change)
    for standby in list_hosts(scenario)[STANDBYS]:
        run(primary, "-w", "resource", "restart", "db", "--node", standby.name)
    run(primary, "-w", "resource", "cleanup", "db")  # the crash
    expect_health(primary)


def check_full_disk(scenario: Scenario) -> None:
    """Move a standby's WAL to a small file system, and fill it nearly."""
    primary, (standby,) = scenario.primary, list_hosts(scenario)[STANDBY]
    run(primary, "-w", "node", "standby", standby.name)
    move = "cp -a $data/pg_wal /root; mount -t tmpfs -o size=2g tmpfs $data/pg_wal; cp -a /root/pg_wal $data"
    run_script(scenario, STANDBY, move)
    run(primary, "-w", "node", "online", standby.name)
    resize = "mount -o remount,size={}m $data/pg_wal"
    nearly_full = resize.format("$(($(du -sm $data/pg_wal | cut -f1) + 20))")
    check_drift(scenario, Drift(STANDBY, nearly_full, resize.format(2048), "free space", STANDBY))


def check_files_that_paf_rejects(scenario: Scenario) -> None:
    """Break the standbys' settings during maintenance, because PAF would fail its next monitor, and then its stop."""
    primary, file = scenario.primary, "$etc/conf.d/cluster-node.conf"
    settings = quote(primary.read("/etc/postgresql/17/main/conf.d/cluster-node.conf"))
    copy = f"save {file}; printf %s {settings} >{file}; reload"
    for drift in (
        Drift(STANDBYS, copy, f"restore {file}", "application_name"),
        Drift(STANDBY, f"save {file}; echo 'work_mem 8 MB' >>{file}", f"restore {file}", "node.conf is invalid"),
    ):
        run(primary, "-w", "resource", "maintenance", "db", "on")
        run_script(scenario, drift.hosts, drift.change)
        expect_health(primary, drift.cause)
        run_script(scenario, drift.hosts, drift.undo)
        run(primary, "-w", "resource", "maintenance", "db", "off")
        expect_health(primary)


def check_harmless_drifts(scenario: Scenario) -> None:
    for drift in HARMLESS:
        run_script(scenario, drift.hosts, drift.change)
    scenario.check_no_alarm()
    scenario.cut_power()


@pytest.mark.timeout(1800)
def test_health_passes_only_if_a_failover_works() -> None:
    with Scenario.start(RECIPES["paf"]) as scenario:
        scenario.check_no_alarm()
        for name, drift in HARMFUL.items():
            print(name, flush=True)
            check_drift(scenario, drift)
        for check in (check_raised_limit, check_files_that_paf_rejects, check_full_disk, check_harmless_drifts):
            print(check.__name__, flush=True)
            check(scenario)
