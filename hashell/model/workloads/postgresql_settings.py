"""The parameters of ocf:hashell:postgresql that hold the server's settings and access rules, and their files."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

CONF, HBA, IDENT = PREFIXES = ("conf.", "hba.", "ident.")
#: The major versions that the agent supports.
VERSIONS = range(15, 19)
#: The role with which the nodes log in to each other.
REPLICATOR = "hashell_replicator"
#: The settings that must not be lower on a standby, with their defaults and their names in pg_controldata.
LIMITS = {
    "max_connections": (100, "max_connections"),
    "max_worker_processes": (8, "max_worker_processes"),
    "max_wal_senders": (10, "max_wal_senders"),
    "max_prepared_transactions": (0, "max_prepared_xacts"),
    "max_locks_per_transaction": (64, "max_locks_per_xact"),
}
#: These are on the command line, which outranks ALTER SYSTEM.
FIXED = {
    "fsync": "on",
    "full_page_writes": "on",
    "hot_standby": "on",
    "recovery_target_timeline": "latest",
    "wal_log_hints": "on",
}
#: The agent sets these while the server runs, or they would make a standby stop or get its log elsewhere.
MANAGED = (
    "synchronous_standby_names|primary_conninfo|primary_slot_name|restore_command|recovery_[a-z_]*(target|delay)[a-z_]*"
)
_PLACES = "port|unix_socket_directories|data_directory|(config|hba|ident|external_pid)_file|include(_dir|_if_exists)?"
DEFAULTS = {
    "listen_addresses": "*",
    "recovery_init_sync_method": "syncfs",  # after a crash, an fsync of each file takes seconds
    "wal_keep_size": "256MB",  # a rewind reads back to the last checkpoint before the fork
    "wal_receiver_timeout": "15s",
    "wal_retrieve_retry_interval": "500ms",
    "wal_sender_timeout": "15s",
}
_CHOICES = {"synchronous_commit": ("on", "remote_apply"), "wal_level": ("replica", "logical")}
_LEAST = {"max_wal_senders": 8, "max_replication_slots": 5}


class Settings(NamedTuple):
    """What the administrator has configured."""

    conf: Mapping[str, str]
    hba: tuple[str, ...]
    ident: tuple[str, ...]


def read_settings(params: Mapping[str, str]) -> Settings:
    """Return the settings in a resource's parameters, without those that `list_conflicts` rejects."""
    rejected = dict(list_conflicts(params))
    accepted = {name: value for name, value in params.items() if name not in rejected}

    def list_rules(prefix: str) -> tuple[str, ...]:
        numbered = sorted(
            (int(name[len(prefix) :]), rule) for name, rule in accepted.items() if name.startswith(prefix)
        )
        return tuple(rule for _, rule in numbered)

    conf = {name[len(CONF) :].lower(): value for name, value in sorted(accepted.items()) if name.startswith(CONF)}
    return Settings(conf, list_rules(HBA), list_rules(IDENT))


def list_conflicts(params: Mapping[str, str]) -> Iterator[tuple[str, str]]:
    """Yield each parameter that cannot go into a file or would defeat the replication, with a clause that says why."""
    for parameter, value in params.items():
        prefix, dot, name = parameter.partition(".")
        if prefix + dot not in PREFIXES:
            continue
        if re.search(r"[\0\n\r]", value) or (prefix + dot != CONF and value.endswith("\\")):
            yield parameter, "its value must be one line"
        elif prefix + dot != CONF and not re.fullmatch(r"[0-9]{1,9}", name):
            yield parameter, f"a rule's name must end in its number, as in {prefix}.10"
        elif prefix + dot == CONF and (cause := _explain_conflict(name.lower(), value.strip().lower())):
            yield parameter, cause


def _explain_conflict(name: str, value: str) -> str:
    if not re.fullmatch(r"[a-z_][a-z0-9_]*(\.[a-z_][a-z0-9_]*)*", name):
        return "that is not the name of a setting"
    if name in FIXED or re.fullmatch(f"{MANAGED}|{_PLACES}", name):
        return "the agent manages that setting"
    if name in _CHOICES and value not in _CHOICES[name]:
        return f"a failover needs {' or '.join(_CHOICES[name])}"
    if name in (*LIMITS, *_LEAST) and not (re.fullmatch(r"[0-9]{1,9}", value) and int(value) >= _LEAST.get(name, 0)):
        return f"it must be a number of at least {_LEAST.get(name, 0)}"
    return ""


def format_conf(values: Mapping[str, str]) -> str:
    quoted = {name: value.replace("\\", "\\\\").replace("'", "''") for name, value in values.items()}
    return "".join(f"{name} = '{value}'\n" for name, value in quoted.items())


def format_hba(rules: tuple[str, ...], superuser: str) -> str:
    """Return pg_hba.conf. The cluster's own rules come first, so that no other can lock it out."""
    own = (f'local all "{superuser}" peer', f"host replication,postgres {REPLICATOR} all scram-sha-256")
    return "".join(f"{rule}\n" for rule in (*own, *rules))
