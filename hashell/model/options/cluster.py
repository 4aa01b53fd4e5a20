"""The type, default and allowed values of each cluster option, and lookup of its effective value.

See docs/protocols/scheduler-model.md 4.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from hashell.lightclass import dataclass
from hashell.model.release import HASHELL_MARKER
from hashell.model.values.durations import milliseconds, parse_interval
from hashell.model.values.scalars import boolean, scan_integer


@dataclass(frozen=True)
class Option:
    """The name, type, default value and help text of a configuration option such as `stonith-action`.

    `kind` is the type: boolean, interval, timeout, integer, score, choice or string. `choices` lists the allowed
    values, which are case-insensitive except for `stonith-action`.
    """

    name: str
    kind: str
    default: str | None
    text: str = ""
    choices: tuple[str, ...] = ()
    instead: str = ""  # replaces an invalid value, if different from the default

    def valid(self, value: str) -> bool:
        """Return whether the cluster accepts the value instead of falling back to the default."""
        if self.kind == "boolean":
            return boolean(value) is not None
        if self.kind == "interval":
            return parse_interval(value) is not None
        if self.kind == "timeout":
            return milliseconds(value) is not None or value.lstrip().startswith("-")
        if self.kind in ("integer", "score"):
            return value in ("INFINITY", "-INFINITY", "+INFINITY") or scan_integer(value)[0] is not None
        if self.name == "stonith-action":
            return value in self.choices
        return not self.choices or value.lower() in self.choices


# Internal option, set only in scheduler inputs (see `hashell.model.fencing_lease_policy.promotion_guard`).
COUNT_RESTING = "count-resting-primaries"
#: Options that the cluster itself writes.
SET_BY_CLUSTER = ("dc-version", "cluster-infrastructure", "have-watchdog", "last-lrm-refresh")
_QUORUM = ("stop", "freeze", "ignore", "demote", "fence", "suicide")
_HEALTH = ("none", "migrate-on-red", "only-green", "progressive", "custom")
_MAKES = ("majority", "hashell", "pacemaker")
_PLACEMENT = ("default", "utilization", "minimal", "balanced")

_ALL = (
    Option("no-quorum-policy", "choice", "stop", "what to do when the cluster does not have quorum", _QUORUM),
    Option("shutdown-lock", "boolean", "false", "keep resources locked to a node that shuts down cleanly"),
    Option("shutdown-lock-limit", "interval", "0", "how long a shutdown lock lasts; 0 is unlimited"),
    Option("symmetric-cluster", "boolean", "true", "whether resources may run anywhere unless forbidden"),
    Option("maintenance-mode", "boolean", "false", "whether the cluster stops managing all resources"),
    Option("start-failure-is-fatal", "boolean", "true", "whether one failed start bans a resource from the node"),
    Option("enable-startup-probes", "boolean", "true", "whether to probe for resources that are already active"),
    Option("stonith-enabled", "boolean", "true", "whether nodes may be fenced"),
    Option("stonith-action", "choice", "reboot", "action used to fence a node", ("reboot", "off")),
    Option("stonith-timeout", "interval", "60s", "how long fencing may take"),
    Option("have-watchdog", "boolean", "false", "whether watchdog fencing is available (set by the cluster)"),
    Option("stonith-watchdog-timeout", "timeout", "0", "how long a lost node needs to fence itself"),
    Option("concurrent-fencing", "boolean", "true", "whether several nodes may be fenced at once"),
    Option("fence-remote-without-quorum", "boolean", "false", "whether a minority may fence remote nodes"),
    Option("startup-fencing", "boolean", "true", "whether to fence unseen nodes at startup"),
    Option("priority-fencing-delay", "interval", "0", "fencing delay for the node with the more important resources"),
    Option("node-pending-timeout", "interval", "0", "how long a node may take to join; 0 is unlimited"),
    Option("cluster-delay", "interval", "60s", "maximum time for messages between nodes"),
    Option("batch-limit", "integer", "0", "maximum parallel actions in the cluster; 0 adapts to load"),
    Option("migration-limit", "integer", "-1", "maximum parallel live migrations per node; -1 is unlimited"),
    Option("stop-all-resources", "boolean", "false", "whether the cluster stops all resources"),
    Option("stop-orphan-resources", "boolean", "true", "whether to stop resources deleted from the CIB"),
    Option("stop-orphan-actions", "boolean", "true", "whether to cancel operations deleted from the CIB"),
    Option("pe-error-series-max", "integer", "-1", "how many scheduler inputs with errors to keep"),
    Option("pe-warn-series-max", "integer", "5000", "how many scheduler inputs with warnings to keep"),
    Option("pe-input-series-max", "integer", "4000", "how many scheduler inputs without errors or warnings to keep"),
    Option("node-health-strategy", "choice", "none", "how node health attributes move resources", _HEALTH),
    Option("node-health-base", "score", "0", "base score to which a node's health attributes are added"),
    Option("node-health-green", "score", "0", "score of a green health attribute"),
    Option("node-health-yellow", "score", "0", "score of a yellow health attribute"),
    Option("node-health-red", "score", "-INFINITY", "score of a red health attribute"),
    Option("placement-strategy", "choice", "default", "how utilization affects placement", _PLACEMENT),
    Option("cluster-name", "string", None, "name of the cluster"),
)

# Scheduler options.
CLUSTER_OPTIONS: Mapping[str, Option] = {option.name: option for option in _ALL}

_OF_DAEMONS = (
    Option("dc-deadtime", "interval", "20s", "how long a starting node waits for a DC"),
    Option("cluster-recheck-interval", "interval", "15min", "how often time-based rules are re-evaluated"),
    Option("fence-reaction", "choice", "stop", "how a node reacts to notice of its own fencing", ("stop", "panic")),
    Option("election-timeout", "interval", "2min", "timeout for a DC election"),
    Option("shutdown-escalation", "interval", "20min", "how long a graceful shutdown may take before it is forced"),
    Option("join-integration-timeout", "interval", "3min", "timeout for the integration phase of a join"),
    Option("join-finalization-timeout", "interval", "30min", "timeout for the finalization phase of a join"),
    Option(
        "dropout-tolerance",
        "interval",
        "6s",
        "how long a lost node may be away before it is fenced, and resources may run without quorum; 0 disables",
    ),
    Option(
        "start-alone",
        "choice",
        "never",
        "which node of two may fence its absent peer and start the resources without an operator",
        ("never", "last-survivor", "any-node"),
    ),
    Option("start-alone-delay", "interval", "2min", "how long a starting node waits for its peer before it does so"),
    Option("transition-delay", "interval", "0s", "delay before each transition"),
    Option("stonith-max-attempts", "score", "10", "fencing failures after which it is retried once a minute"),
    Option(
        "fencing-lease",
        "choice",
        "auto",
        "whether resources may fail over before fencing, once a lost node's lease expires",
        ("auto", "no"),
        "no",
    ),
    Option("dc-preference", "choice", "majority", "which stack is preferred as DC among equally capable nodes", _MAKES),
    Option("enable-acl", "boolean", "false", "whether ACLs are enforced"),
    Option("load-threshold", "string", "80%", "node load above which actions are throttled"),
    Option("node-action-limit", "integer", "0", "maximum parallel actions per node; 0 is twice its cores"),
    Option("cluster-ipc-limit", "integer", "500", "maximum IPC backlog before a client is disconnected"),
)

# All cluster properties, including those of the controller, fencer and CIB manager.
PROPERTIES: Mapping[str, Option] = {**CLUSTER_OPTIONS, **{option.name: option for option in _OF_DAEMONS}}

# Option name in newer Pacemaker releases -> name used here. The newer name wins if both are set.
NEWER_NAMES: Mapping[str, str] = {
    "fencing-enabled": "stonith-enabled",
    "fencing-action": "stonith-action",
    "fencing-timeout": "stonith-timeout",
    "fencing-watchdog-timeout": "stonith-watchdog-timeout",
    "fencing-reaction": "fence-reaction",
    "fencing-max-attempts": "stonith-max-attempts",
    "stop-removed-resources": "stop-orphan-resources",
    "cancel-removed-actions": "stop-orphan-actions",
}

# Properties of Pacemaker 1.x and 2.0, with their current names or their places among the defaults.
RENAMED_PROPERTIES = {
    "crmd-finalization-timeout": "join-finalization-timeout",
    "crmd-integration-timeout": "join-integration-timeout",
    "crmd-transition-delay": "transition-delay",
    "transition-idle-timeout": "cluster-delay",
}
MOVED_PROPERTIES = {
    "default-action-timeout": ("op_defaults", "timeout"),
    "default-migration-threshold": ("rsc_defaults", "migration-threshold"),
    "default-resource-stickiness": ("rsc_defaults", "resource-stickiness"),
    "is-managed-default": ("rsc_defaults", "is-managed"),
}


def newer_name(name: str) -> str:
    """Return an option's name in newer Pacemaker releases, or `name` if it was not renamed."""
    return next((newer for newer, known in NEWER_NAMES.items() if known == name), name)


def list_names(name: str) -> tuple[str, ...]:
    """Return all names of a cluster option, given any of them. The newer name comes first."""
    older = NEWER_NAMES.get(name, name)
    return tuple(dict.fromkeys((newer_name(older), older)))


def is_renamed(name: str) -> bool:
    """Return whether a name is one of the two names of a renamed cluster option."""
    return len(list_names(name)) > 1


def ignores_newer_names(dc_version: str) -> bool:
    """Return whether a `dc-version` is that of a Pacemaker release that knows only the older option names."""
    release = re.match(r"(\d{1,9})\.(\d{1,9})\.(\d{1,9})", dc_version)
    if release is None or HASHELL_MARKER in dc_version:
        return False
    return tuple(map(int, release.groups())) < (3, 0, 2)


def option_value(table: Mapping[str, str], name: str) -> str | None:
    """Return the configured value of a scheduler option if it is valid, else the default."""
    option = CLUSTER_OPTIONS[name]
    value = table.get(name)
    return value if value is not None and option.valid(value) else option.default
