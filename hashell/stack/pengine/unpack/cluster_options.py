"""Parsing of cluster options (docs/protocols/scheduler-model.md 4)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.options.cluster import CLUSTER_OPTIONS, NEWER_NAMES, option_value
from hashell.model.values.durations import interval_ms
from hashell.model.values.nvpairs import expand
from hashell.model.values.rules import Context
from hashell.model.values.scalars import boolean, integer, is_true
from hashell.model.values.scores import INFINITY, score
from hashell.stack.pengine.diagnostics import config_error
from hashell.stack.pengine.enums import QuorumPolicy

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.working_set import WorkingSet


def unpack_options(ws: WorkingSet, crm_config: _Element | None) -> None:
    """Parse the cluster options in `crm_config` into the working set, applying defaults."""
    table: dict[str, str] = {}
    if crm_config is not None:
        context = Context(ws.now)
        expand(crm_config, "cluster_property_set", context, table, "cib-bootstrap-options")
        ws.note_change(context.next_change)
    for newer, name in NEWER_NAMES.items():
        if newer in table:
            table[name] = table[newer]
    for name, option in CLUSTER_OPTIONS.items():
        if name not in table and option.default is not None:
            table[name] = option.default
    ws.options = table
    _unpack_health_options(ws)
    _unpack_fencing_options(ws)
    _unpack_general_options(ws)
    _unpack_quorum_policy(ws)


def is_option_enabled(ws: WorkingSet, name: str) -> bool:
    return is_true(option_value(ws.options, name))


def _unpack_fencing_options(ws: WorkingSet) -> None:
    ws.enable_unfencing = _unfencing_configured(ws.cib)
    ws.fence_timeout_ms = interval_ms(option_value(ws.options, "stonith-timeout"))
    ws.fencing_enabled = is_option_enabled(ws, "stonith-enabled")
    ws.fence_action = option_value(ws.options, "stonith-action") or "reboot"
    ws.concurrent_fencing = is_option_enabled(ws, "concurrent-fencing")
    ws.fence_remote_without_quorum = is_option_enabled(ws, "fence-remote-without-quorum")
    ws.priority_fencing_ms = interval_ms(option_value(ws.options, "priority-fencing-delay"))
    if is_option_enabled(ws, "have-watchdog"):
        ws.have_fencing = True
    ws.startup_fencing = ws.fencing_enabled and is_option_enabled(ws, "startup-fencing")
    ws.node_pending_ms = interval_ms(option_value(ws.options, "node-pending-timeout"))


def _unpack_general_options(ws: WorkingSet) -> None:
    ws.stop_all = is_option_enabled(ws, "stop-all-resources")
    ws.symmetric_cluster = is_option_enabled(ws, "symmetric-cluster")
    ws.stop_removed_resources = is_option_enabled(ws, "stop-orphan-resources")
    ws.cancel_removed_actions = is_option_enabled(ws, "stop-orphan-actions")
    ws.in_maintenance = is_option_enabled(ws, "maintenance-mode")
    ws.start_failure_fatal = is_option_enabled(ws, "start-failure-is-fatal")
    ws.probe_resources = is_option_enabled(ws, "enable-startup-probes")
    ws.shutdown_lock = is_option_enabled(ws, "shutdown-lock")
    if ws.shutdown_lock:
        ws.shutdown_lock_ms = interval_ms(option_value(ws.options, "shutdown-lock-limit"))
    ws.placement_strategy = (option_value(ws.options, "placement-strategy") or "default").lower()


def _unpack_quorum_policy(ws: WorkingSet) -> None:
    value = (option_value(ws.options, "no-quorum-policy") or "stop").lower()
    if value in ("ignore", "freeze", "demote"):
        ws.no_quorum_policy = value
        return
    ws.no_quorum_policy = QuorumPolicy.STOP
    if value not in ("fence", "suicide"):
        return
    if not ws.fencing_enabled:
        config_error(ws, "quorum-policy", value=value)
    elif integer(ws.cib.get("no-quorum-panic")) != 0 or boolean(ws.cib.get("have-quorum")):
        ws.no_quorum_policy = QuorumPolicy.FENCE


def _unpack_health_options(ws: WorkingSet) -> None:
    ws.health_strategy = (option_value(ws.options, "node-health-strategy") or "none").lower()
    if ws.health_strategy == "migrate-on-red":
        ws.health_scores["red"] = -INFINITY
    elif ws.health_strategy == "only-green":
        ws.health_scores.update(red=-INFINITY, yellow=-INFINITY)
    elif ws.health_strategy in ("progressive", "custom"):
        for colour in ("red", "yellow", "green"):
            value = score(option_value(ws.options, f"node-health-{colour}"), 0, ws.health_scores)
            ws.health_scores[colour] = value


def _unfencing_configured(cib: _Element) -> bool:
    """Return whether any resource or default sets `provides` or `requires` to "unfencing", regardless of rules."""
    configuration = cib.find("configuration")
    if configuration is None:
        return False
    blocks = [b for section in configuration.iterchildren("resources") for b in section.iter("meta_attributes")]
    for defaults in configuration.iterchildren("rsc_defaults"):
        blocks.extend(defaults.iterchildren("meta_attributes"))
    return any(
        pair.get("name") in ("provides", "requires") and pair.get("value") == "unfencing"
        for block in blocks
        for pair in block.iter("nvpair")
    )
