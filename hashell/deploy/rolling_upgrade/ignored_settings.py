"""Finds the settings of a Pacemaker cluster that would have no effect under hashell. No I/O.

A setting is listed unless hashell applies it or it has its default value. The results contain names only, because a
value may be a secret.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from fnmatch import fnmatchcase
from pathlib import PurePath

from hashell.stack.corosyncconf.diagnostics import UnknownKey
from hashell.stack.corosyncconf.keys import SECTIONS
from hashell.stack.corosyncconf.parser import parse_conf, printable

_OLD_SERVICES = ("pacemaker", "corosync", "corosync-qdevice")
_VARIABLE_DIRECTORIES = ("/etc/default", "/etc/sysconfig")
_PACKAGED_UNITS = "/usr/lib/systemd/system"
#: The paths of the files that `find_in_files` needs, as shell patterns. `systemctl set-property` uses system.control.
FILES = (
    *(f"{directory}/{name}" for directory in _VARIABLE_DIRECTORIES for name in _OLD_SERVICES),
    *(
        pattern
        for name in (*_OLD_SERVICES, "hashelld")
        for pattern in (
            f"{_PACKAGED_UNITS}/{name}.service",
            f"/etc/systemd/system/{name}.service",
            f"/etc/systemd/system/{name}.service.d/*.conf",
            f"/etc/systemd/system.control/{name}.service.d/*.conf",
        )
    ),
)

#: The variables that a cluster node's daemons apply. A test compares them with the source code.
APPLIED_VARIABLES = frozenset({
    "PCMK_authkey_location", "PCMK_ca_file", "PCMK_cert_file", "PCMK_crl_file", "PCMK_debug", "PCMK_ipc_type",
    "PCMK_key_file", "PCMK_node_action_limit", "PCMK_panic_action", "PCMK_remote_port", "PCMK_tls_priorities",
})  # fmt: skip
_DEFAULT_VARIABLES = {
    "COROSYNC_INIT_TIMEOUT": "60",
    "PCMK_blackbox": "no",
    "PCMK_fail_fast": "no",
    "PCMK_logfacility": "daemon",
    "PCMK_logfile": "/var/log/pacemaker/pacemaker.log",
    "PCMK_logpriority": "notice",
    "PCMK_node_start_state": "default",
    "PCMK_stderr": "no",
}
# Pacemaker also accepts its variables with the prefix HA_. Agents inherit all others, as they do from hashelld.
_PACEMAKER_VARIABLE = re.compile(r"PCMK_|HA_[a-z]")
# A quoted or continued value spans lines, which must not be mistaken for names.
_VARIABLE = re.compile(r"""(?ms)^[ \t]*(\w+)[ \t]*=[ \t]*(?:"((?:\\.|[^"\\])*)|'([^']*)|((?:\\.|[^\n\\])*))""")
_DIRECTIVE = re.compile(r"(?ms)^[ \t]*([A-Z]\w*)[ \t]*=((?:\\.|[^\n\\])*)")

#: The keys of corosync.conf that hashell applies, or that change nothing in a cluster that it can join, by section.
#: A test compares them with the source code.
APPLIED_KEYS = {
    **{name: set(SECTIONS[name]) for name in ("nodelist.node", "quorum", "quorum.device", "totem.interface")},
    "totem": set(SECTIONS["totem"]) - {"downcheck", "ip_dscp"},
    "system": {"priority", "sched_rr"},
    "quorum.device.heuristics": {"interval", "mode", "sync_timeout", "timeout"},
    "quorum.device.net": {
        "algorithm", "connect_timeout", "host", "keep_active_partition_tie_breaker", "port", "tie_breaker", "tls",
    },
}  # fmt: skip
_APPLIED_PREFIXES = ("uidgid.", "quorum.device.heuristics.exec_")
# Patterns of KEY=VALUE for Corosync's defaults, and for what distributions, pcs and crmsh write unasked.
_DEFAULT_KEYS = (
    "logging.*debug=off", "logging.*.subsys=*", "logging.*.name=*", "logging.fileline=off",
    "logging.function_name=off", "logging.logfile=/var/log/corosync/corosync.log",
    "logging.logfile=/var/log/cluster/corosync.log", "logging.syslog_facility=daemon", "logging.*_priority=info",
    "logging.timestamp=*", "logging.to_logfile=*", "logging.to_stderr=*", "logging.to_syslog=yes",
    "resources.watchdog_device=off", "system.allow_knet_handle_fallback=*", "totem.downcheck=1000",
)  # fmt: skip

#: Cluster options that hashell accepts but does not apply.
UNUSED_OPTIONS = ("cluster-ipc-limit",)
UNUSED_CIB_ATTRIBUTES = ("remote-tls-port", "remote-clear-port")


def find_in_files(files: Mapping[str, str]) -> dict[str, tuple[str, ...]]:
    """Return the names of the ignored variables and systemd directives by path, given one host's `FILES` by path."""
    texts = {path: re.sub(r"\r\n?", "\n", text.removeprefix("\ufeff")) for path, text in files.items()}
    found = {}
    for path, text in texts.items():
        names = _find_directives(path, texts) if is_unit_file(path) else _find_variables(path, text)
        if names:
            found[path] = tuple(sorted(names))
    return found


def is_unit_file(path: str) -> bool:
    """Return whether one of `FILES` is a systemd unit or drop-in."""
    return not path.startswith(_VARIABLE_DIRECTORIES)


def _find_variables(path: str, text: str) -> set[str]:
    values = {name: "".join(parts).strip() for name, *parts in _VARIABLE.findall(text)}
    changed = {name for name, value in values.items() if value not in ("", _DEFAULT_VARIABLES.get(name))}
    if PurePath(path).name != "pacemaker":
        return changed
    return {name for name in changed - APPLIED_VARIABLES if _PACEMAKER_VARIABLE.match(name)}


def _find_directives(path: str, texts: Mapping[str, str]) -> set[str]:
    """Return the directives of a unit file or drop-in that neither the packaged unit nor hashelld's unit has."""
    if PurePath(path).name == "with-hashelld.conf":
        return set()
    unit = _unit_name(path)
    directives = _parse_directives(texts[path])
    for other, text in texts.items():
        if other == f"{_PACKAGED_UNITS}/{unit}.service" or _unit_name(other) == "hashelld":
            directives -= _parse_directives(text)
    return {name for name, _ in directives} - {"Description", "Documentation"}


def _unit_name(path: str) -> str:
    return PurePath(path.partition(".service")[0]).name


def _parse_directives(text: str) -> set[tuple[str, str]]:
    uncommented = re.sub(r"(?m)^[ \t]*[#;].*\n?", "", text)  # a comment does not end a continued line
    return {(name, value.strip()) for name, value in _DIRECTIVE.findall(uncommented)}


def find_in_conf(text: str) -> list[str]:
    """Return the ignored keys of a valid corosync.conf, except the unknown ones that its parser reports."""
    conf = parse_conf(text)
    unknown = {warning.key for warning in conf.warnings if isinstance(warning, UnknownKey)}
    found = []
    for key in conf.values:
        section, _, name = re.sub(r"\.\d+\.", ".", key).rpartition(".")
        is_applied = name in APPLIED_KEYS.get(section, ()) or key.startswith(_APPLIED_PREFIXES)
        is_default = any(fnmatchcase(f"{key}={conf.text(key)}", pattern) for pattern in _DEFAULT_KEYS)
        if not (is_applied or is_default or key in unknown):
            found.append(printable(key))
    return sorted(found)
