"""The cluster options that the controller obeys, read from the `crm_config` section.

Their defaults are those of `model/options/cluster.py`; docs/protocols/daemons.md 3.1 and 3.9 say what each does.
Durations are seconds.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, fields
from typing import Any

from lxml import etree

from hashell.model.cib import acl
from hashell.model.options.cluster import PROPERTIES
from hashell.model.query import CibQuery
from hashell.model.values.durations import parse_interval
from hashell.model.values.scalars import integer, is_true
from hashell.model.values.scores import score


def parse_seconds(text: str | None, default: float) -> float:
    """Parse a duration such as `20`, `20s`, `2min` or `PT10M` into seconds; return `default` if it is invalid."""
    value = parse_interval(text) if text else None
    return default if value is None else value / 1000


def _option(name: str, read: Callable[[str], Any]) -> Any:
    """Declare a dataclass field that holds a cluster option.

    `read` parses the option's text. If it returns None, the field keeps the option's default.
    """
    return field(default=read(PROPERTIES[name].default or ""), metadata={"name": name, "read": read})


def _duration(name: str) -> Any:
    return _option(name, lambda text: None if (value := parse_interval(text)) is None else value / 1000)


def _parse_attempts(text: str) -> int | None:
    count = score(text, 0)
    return count if count > 0 else None


def _parse_load_threshold(text: str) -> float | None:
    percent = integer(text.rstrip("% "))
    return percent / 100 if percent > 0 else None


_PREFERENCES = PROPERTIES["dc-preference"].choices


@dataclass(frozen=True)
class Options:
    """The effective cluster options."""

    dc_deadtime: float = _duration("dc-deadtime")
    election_timeout: float = _duration("election-timeout")
    integration_timeout: float = _duration("join-integration-timeout")
    finalization_timeout: float = _duration("join-finalization-timeout")
    shutdown_escalation: float = _duration("shutdown-escalation")
    transition_delay: float = _duration("transition-delay")
    recheck_interval: float = _duration("cluster-recheck-interval")
    node_pending_timeout: float = _duration("node-pending-timeout")
    dropout_tolerance: float = _duration("dropout-tolerance")
    no_quorum_policy: str = _option("no-quorum-policy", str.lower)
    fence_remote_without_quorum: bool = _option("fence-remote-without-quorum", is_true)
    stonith_enabled: bool = _option("stonith-enabled", is_true)
    stonith_timeout: float = _duration("stonith-timeout")
    stonith_max_attempts: int = _option("stonith-max-attempts", _parse_attempts)
    # Time after which a lost node is presumed to have self-fenced; "" if watchdog fencing is off.
    watchdog_timeout: str = _option("stonith-watchdog-timeout", lambda text: text if integer(text) else "")
    have_watchdog: bool = _option("have-watchdog", is_true)
    fence_reaction: str = _option("fence-reaction", str)
    shutdown_lock: bool = _option("shutdown-lock", is_true)
    load_threshold: float = _option("load-threshold", _parse_load_threshold)
    node_action_limit: int = _option("node-action-limit", lambda text: max(0, score(text, 0)))
    cluster_name: str = _option("cluster-name", str)
    dc_preference: str = _option("dc-preference", lambda text: text.lower() if text.lower() in _PREFERENCES else None)
    acls_enabled: bool = False  #: true also if a rule makes `enable-acl` conditional

    @classmethod
    def read(cls, crm_config: etree._Element | None) -> Options:
        """Return the effective options of a `<crm_config>` element."""
        if crm_config is None:
            return cls()
        texts = CibQuery(crm_config).options(newer_names=True)
        given = [one for one in fields(cls) if one.metadata.get("name") in texts]
        values = {one.name: one.metadata["read"](texts[one.metadata["name"]]) for one in given}
        values["acls_enabled"] = acl.is_enabled(crm_config)
        return cls(**{name: value for name, value in values.items() if value is not None})
