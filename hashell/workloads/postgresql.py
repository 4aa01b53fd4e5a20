"""What a PostgreSQL server needs for a failover, and how long a primary keeps the connection to a lost standby.

The pgsql agent turns synchronous replication off as soon as that connection is gone. The files are parsed here, because
`postgres -C` would run a program that an uncommitted configuration names.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from math import inf
from pathlib import Path
from shlex import join, quote

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line
from hashell.model.workloads.postgresql import DEFAULT_PGDATA, build_psql
from hashell.workloads.needs import Need, WriteTimeout

_MAX_INCLUDE_DEPTH = 10
_LINE = re.compile(r"\s*+(?:([\w.]++)\s*+=?+\s*+(?:'((?:[^'\\]|\\.|'')*+)'|([^\s#']++)))?\s*(?:#.*)?")
_ARGUMENT = re.compile(r"""(?:-c\s*|--)["']?([\w-]+)=[\\"']*([^\s\\"']+)""")
_UNITS = {"us": 1e-6, "ms": 1e-3, "s": 1, "min": 60, "h": 3600, "d": 86400}
#: The defaults of Linux, which apply where PostgreSQL's setting is 0.
_KEEPALIVE_IDLE, _KEEPALIVE_INTERVAL, _KEEPALIVE_COUNT = 7200, 75, 9
#: A promotion writes a new WAL segment and a checkpoint.
_MIN_FREE_MIB = 64
# psql reads the connection string from the server, which keeps a password in it out of the process list.
_LOGIN = r"""SELECT count(*) > 0 AS applies, min(concat_ws(' ', setting, 'hostaddr=' || host(address),
  'replication=true application_name=hashell connect_timeout=3')) AS target FROM pg_settings, ({}) peer (address)
  WHERE name = 'primary_conninfo' AND setting ~ '=' AND setting !~ '://' \gset
\if :applies
\setenv PGPASSWORD
\connect -reuse-previous=off :target
\endif
"""
_PRIMARY = "SELECT NULL::inet WHERE pg_is_in_recovery()"
_STANDBY = """SELECT client_addr FROM pg_stat_replication WHERE application_name = '{}' AND client_addr IS NOT NULL
  AND current_setting('listen_addresses') = '*'"""
_HOST = r"SELECT substring(current_setting('primary_conninfo') FROM '\mhost *= *''?([\w.:-]+)(?:[ '']|$)')"
# A name in DNS may be one that the cluster updates, unless it is this host's.
_OWN_ADDRESS = """h=$({host}); own=$(hostname -s); test "${{h%%.*}}" = "$own" && echo "$h" && exit 1
for a in $(getent -s files ahosts "$h" | cut -d' ' -f1); do getent -s files ahosts {moving} | grep -q "^$a " && continue
ip -o address show to "$a" scope global | grep -q . && echo "$h" && exit 1; done; true"""
# A promotion asks the archive for the history files of timelines that do not exist yet.
_RESTORED, _RESTORE_SECONDS = "pg_wal/hashell-test", 8
_RESTORE = f"""SELECT replace(replace(replace(setting, '%f', 'FFFFFFFF.history'), '%p', '{_RESTORED}'),
  '%r', repeat('0', 24)) FROM pg_settings WHERE name = 'restore_command'"""


def list_failover_needs(
    params: Mapping[str, str], peers: Iterable[str], addresses: Iterable[str], *, is_paf: bool
) -> Iterator[Need]:
    """Yield tests of what a running replica needs only after a failover. `addresses` are the cluster's virtual IPs.

    An established connection outlasts a changed password, access rule or firewall. Each standby therefore logs in to
    the primary again, and the primary to each standby.
    """
    if not is_paf and params.get("rep_mode", "none") == "none":
        return
    psql = build_psql(params, "", is_paf=is_paf)
    user, env = psql.user or "", (f"{name}={value}" for name, value in psql.env.items() if name != "PGPASSWORD")
    client = f"runuser -u {join((user, '--', 'env', *env, *psql.argv))}"
    password = f"export PGPASSWORD={quote(psql.env['PGPASSWORD'])}; " if "PGPASSWORD" in psql.env else ""

    def ask(sql: str) -> str:
        return f"cd /; {password}printf %s {quote(sql)} | {client}"

    logins = {"the primary": _PRIMARY} | {peer: _STANDBY.format(peer.replace("'", "''")) for peer in peers}
    for peer, source in logins.items():
        # psql exits with 2 if the local server does not answer, which the status reports.
        test = f"{ask(_LOGIN.format(source))} 2>&1; test $? != 3"
        advice = "check the role, its password in .pgpass, pg_hba.conf and the firewall"
        yield Need("promotion", test, f"a working replication login to {peer}", advice)
    test = _OWN_ADDRESS.format(host=ask(_HOST), moving=join(("localhost", *addresses)))
    yield Need("promotion", test, "a primary_conninfo that follows the primary", "set its host to the virtual IP")
    data = params.get("datadir") or params.get("pgdata") or DEFAULT_PGDATA
    # PostgreSQL ends its recovery for an exit status above 125, and `timeout` exits with 124.
    restore = f"runuser -u {quote(user)} -- timeout -k 1 {_RESTORE_SECONDS} sh >/dev/null 2>&1"
    test = f"{ask(_RESTORE)} | (cd {quote(data)} && {restore}); s=$?; rm -f {quote(data)}/{_RESTORED}; test $s -lt 124"
    yield Need("promotion", test, f"a restore_command that runs, and ends within {_RESTORE_SECONDS} s", "repair it")
    find = f"cd {quote(data)} && ! runuser -u {quote(user)} -- find -H . pg_wal global/pg_control -maxdepth 0"
    test = f"{find} '(' ! -writable -o -name . -perm /027 ')' -printf '%p: mode %m, owner %u;\\n' 2>&1 | grep ."
    yield Need("promotion", test, f"the right permissions in {data}", f"give it to {user}, with mode 700")
    test = f"! df -Pm {quote(data)} {quote(data)}/pg_wal | awk 'NR > 1 && $4 < {_MIN_FREE_MIB} {{print $6}}' | grep ."
    yield Need("promotion", test, f"{_MIN_FREE_MIB} MiB of free space for {data}", "free some space")


def read_timeouts(host: Host, params: Mapping[str, str]) -> list[WriteTimeout]:
    """Return the write timeouts of a resource of the pgsql agent on a host. Raises HashellError."""
    settings = _read_settings(host, params)
    sender = _parse_seconds(settings, "wal_sender_timeout", "ms", default="60s") or inf
    # An idle standby reports at this interval, or when the primary asks after half of its timeout.
    interval = _parse_seconds(settings, "wal_receiver_status_interval", "s", default="10s")
    heartbeat = interval or sender / 2
    idle = _parse_seconds(settings, "tcp_keepalives_idle", "s") or _KEEPALIVE_IDLE
    pause = _parse_seconds(settings, "tcp_keepalives_interval", "s") or _KEEPALIVE_INTERVAL
    count = _parse_seconds(settings, "tcp_keepalives_count", "s") or _KEEPALIVE_COUNT
    user = _parse_seconds(settings, "tcp_user_timeout", "ms")
    then = "reload PostgreSQL" if interval else "enable wal_receiver_status_interval"

    def describe(name: str, seconds: float, heartbeat: float) -> WriteTimeout:
        return WriteTimeout(name, seconds, f"set {name} to at least {{least}}s, and {then}", heartbeat)

    found = [describe("wal_sender_timeout", sender, heartbeat)] if sender < inf else []
    if user:
        found.append(describe("tcp_user_timeout", user, min(heartbeat, idle)))
    else:
        found.append(describe("tcp_keepalives_idle", idle + pause * count, min(heartbeat, idle)))
    return found


def _read_settings(host: Host, params: Mapping[str, str]) -> dict[str, str]:
    """Return the server's settings from its files, its command line and the standby's connection options."""
    pgdata = Path(params.get("pgdata") or DEFAULT_PGDATA)
    options = " ".join(params.get(name, "") for name in ("ctl_opt", "start_opt", "primary_conninfo_opt"))
    arguments = {name.lower().replace("-", "_"): value for name, value in _ARGUMENT.findall(options)}
    config = arguments.get("config_file") or params.get("config") or "postgresql.conf"
    settings = dict(_read_file(host, pgdata / config))
    data_directory = pgdata / (settings | arguments).get("data_directory", "")
    settings.update(_read_file(host, data_directory / "postgresql.auto.conf", is_optional=True))
    return settings | arguments


def _read_file(host: Host, path: Path, depth: int = 0, *, is_optional: bool = False) -> Iterator[tuple[str, str]]:
    """Yield the names and values in a configuration file and in the files that it includes, in order."""
    if depth > _MAX_INCLUDE_DEPTH:
        raise failed(f"cannot read {path}: the includes are nested too deeply", reason="cannot-read")
    for number, line in enumerate(_read_lines(host, "head -c 16M", path, is_optional=is_optional), 1):
        match = _LINE.fullmatch(line)
        if not match:
            raise failed(f"cannot read {path}: syntax error in line {number}", reason="cannot-read")
        if not match[1]:
            continue
        name = match[1].lower()
        value = match[3] or re.sub(r"['\\](.)", r"\1", match[2])
        if name == "include_dir":
            for entry in _read_lines(host, "ls -Lp", path.parent / value):
                if entry.endswith(".conf"):
                    yield from _read_file(host, path.parent / value / entry, depth + 1)
        elif name in ("include", "include_if_exists"):
            yield from _read_file(host, path.parent / value, depth + 1, is_optional=name != "include")
        else:
            yield name, value


def _read_lines(host: Host, command: str, path: Path, *, is_optional: bool = False) -> list[str]:
    """Return the output of a command for a path. An optional path may be missing, but not unreadable."""
    result = host.run(f"LC_ALL=C {command} -- {quote(str(path))}")
    cause = last_line(result.stderr).rpartition(": ")[2]
    if result.returncode and not (is_optional and cause == "No such file or directory"):
        raise failed(f"cannot read {path}: {cause}", reason="cannot-read")
    return result.stdout.decode(errors="replace").split("\n")


def _parse_seconds(settings: Mapping[str, str], name: str, unit: str, default: str = "0") -> float:
    """Return a setting in seconds. `unit` applies to a plain number."""
    value = settings.get(name, default)
    # PostgreSQL reads a number with a leading zero as octal.
    match = re.fullmatch(rf"\+?((?:0|[1-9][0-9]{{0,17}})(?:\.[0-9]*)?)\s*({'|'.join(_UNITS)})?", value.strip())
    if not match:
        raise failed(f"{name} is '{value}', not a duration such as 100s", reason="cannot-read")
    return round(float(match[1]) * _UNITS[match[2] or unit], 3)
