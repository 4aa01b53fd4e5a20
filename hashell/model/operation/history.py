"""Creation and interpretation of the `lrm_rsc_op` entries in the CIB's operation history.

Rules and attribute order: docs/protocols/daemons.md 3.7 and 3.8.
"""

from __future__ import annotations

from typing import Final

from lxml import etree

from hashell.lightclass import dataclass
from hashell.model.cib.version import FEATURE_SET
from hashell.model.operation import Operation, TransitionKey
from hashell.model.operation.digest import operation_digest
from hashell.model.replica_state import FINAL_PREFIX
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.values.scalars import integer_of
from hashell.model.workloads.holds import is_hold

NO_UUID: Final = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"
# Replaces the DC's UUID in the transition keys of operations from a precomputed failover plan.
FAILOVER_PLAN_UUID: Final = "standing-xxxx-xxxx-xxxx-xxxxxxxxxxxx"
# Operations whose result is sent as a message instead of being recorded in the CIB.
NOT_RECORDED: Final = frozenset({"cancel", "delete", "notify", "meta-data"})
#: Origin of the failure that the DC records for an action without a result.
LOST_ACTION: Final = "cib_action_update"
#: The attribute for `Operation.recovered_by`, which Pacemaker ignores.
RECOVERED_BY: Final = "recovered-by"
MIGRATIONS: Final = ("migrate_to", "migrate_from")
#: Attributes of a failure: an excerpt of the output, and the run that printed it. Updates are merged into a record, so
#: both outlast that run.
OUTPUT, OUTPUT_RUN = "hashell-output", "hashell-output-run"
_DEGRADED: Final = (OcfCode.DEGRADED, OcfCode.DEGRADED_PROMOTED)
#: The results which show that a resource runs.
RUNNING: Final = (OcfCode.OK, OcfCode.PROMOTED, *_DEGRADED)
# Probe results that are not failures.
_FOUND: Final = (OcfCode.NOT_RUNNING, *RUNNING)
_PROMOTED: Final = (("promote", OcfCode.OK), ("monitor", OcfCode.PROMOTED), ("monitor", OcfCode.DEGRADED_PROMOTED))
# Parameters treated as private if the agent marks none.
_USUALLY_PRIVATE: Final = frozenset({"passwd", "password"})
# Probe results which mean that the resource is not running or cannot run.
_NOT_FOUND: Final = tuple(str(int(rc)) for rc in (OcfCode.NOT_RUNNING, OcfCode.NOT_INSTALLED, OcfCode.INVALID_PARAM))


@dataclass(frozen=True)
class AgentTraits:
    """The agent metadata needed for operation digests. `reload` is the agent's reload action, or "" for none."""

    reload: str = ""
    fixed: tuple[str, ...] = ()  #: parameters that need a restart, in the order of the metadata
    private: tuple[str, ...] = ()

    @classmethod
    def of(cls, metadata: etree._Element | None) -> AgentTraits:
        """Read an agent's reload action and its non-reloadable and private parameters from its metadata.

        Operation digests depend on these. If no parameter is marked private, `passwd` and `password` count as private.
        If `metadata` is None, the result is empty.
        """
        if metadata is None:
            return cls()
        actions = {a.get("name") for a in metadata.iter("action")}
        modern = "reload-agent" in actions
        fixed, private, usual = [], [], []
        for parameter in metadata.iter("parameter"):
            name = parameter.get("name") or ""
            if modern and parameter.get("reloadable") != "1" or not modern and parameter.get("unique") == "1":
                fixed.append(name)
            if parameter.get("private") == "1":
                private.append(name)
            if name in _USUALLY_PRIVATE:
                usual.append(name)
        reload = "reload-agent" if modern else "reload" if "reload" in actions else ""
        return cls(reload, tuple(fixed), tuple(private or usual))


def record(op: Operation, node: str, origin: str, traits: AgentTraits, *, with_id: str = "") -> list[etree._Element]:
    """Build the CIB history entries (`<lrm_rsc_op>`) that record an operation's result.

    A failed non-recurring operation normally gets two entries: as the last failure and as the last operation. Any other
    result gets one.

    Empty and informational attributes are always written, although they make up an eighth of a large CIB. An update is
    merged into the existing entry with the same id, so an omitted exit reason or `crm-debug-origin` would keep its old
    value. An old origin is harmful: Pacemaker does not count a failure whose origin shows that it was reported during a
    join.
    """
    action = _recorded_action(op)
    key, last = f"{op.resource}_{action}_{op.interval_ms}", f"{op.resource}_last_0"
    if with_id:
        ids = [with_id]
    elif op.action == "notify":
        kind, about = (op.parameters.get(f"CRM_meta_notify_{name}", "") for name in ("type", "operation"))
        key = f"{op.resource}_{kind}_notify_{about}_0"
        ids = [key]
    elif op.action in MIGRATIONS:
        ids = [key]
    elif op.failed:
        ids = [f"{op.resource}_last_failure_0", *([] if op.interval_ms else [last])]
    else:
        ids = [key if op.interval_ms else last]
    values = {"operation_key": key, "operation": action, "crm-debug-origin": origin}
    values |= _result_attributes(op, node) | _digests(op, traits)
    if op.recovered_by:
        values[RECOVERED_BY] = str(op.recovered_by)
    if op.failed and op.result.output:
        values |= {OUTPUT: op.result.output, OUTPUT_RUN: identify_run(values)}
    return [etree.Element("lrm_rsc_op", {"id": entry, **values}) for entry in ids]


def identify_run(entry: etree._Element | dict[str, str]) -> str:
    """Return a key that identifies one run of an operation, since later runs reuse its `lrm_rsc_op` entry."""
    return f"{entry.get('call-id', '')}:{entry.get('last-rc-change', '')}"


def _recorded_action(op: Operation) -> str:
    """Return the action name for the history: a reload is recorded as a start, or as a monitor if it failed."""
    if op.action in ("reload", "reload-agent"):
        return "monitor" if op.failed else "start"
    return op.action


def _result_attributes(op: Operation, node: str) -> dict[str, str]:
    result = op.result
    transition_key = op.transition_key or f"{op.call_id}:-1:{op.target_rc}:{NO_UUID}"
    keeps_reason = op.failed or result.reason.startswith(FINAL_PREFIX) or is_hold(result.reason)
    values = {
        "crm_feature_set": op.parameters.get("crm_feature_set", FEATURE_SET),
        "transition-key": transition_key,
        "transition-magic": f"{int(result.status)}:{int(result.rc)};{transition_key}",
        "exit-reason": result.reason if keeps_reason else "",
        "on_node": node,
        "call-id": str(op.call_id),
        "rc-code": str(int(result.rc)),
        "op-status": str(int(result.status)),
        "interval": str(op.interval_ms),
    }
    if result.run_time or result.change_time or result.exec_ms or result.queue_ms:
        changed = result.change_time if op.interval_ms and result.change_time else result.run_time
        values |= {"last-rc-change": str(changed), "exec-time": str(result.exec_ms)}
        values["queue-time"] = str(result.queue_ms)
    if op.action in MIGRATIONS:
        values["migrate_source"] = op.parameters.get("CRM_meta_migrate_source", "")
        values["migrate_target"] = op.parameters.get("CRM_meta_migrate_target", "")
    return values


def _digests(op: Operation, traits: AgentTraits) -> dict[str, str]:
    recurring = op.interval_ms > 0
    values = {"op-digest": operation_digest(op.parameters, recurring=recurring)}
    if traits.reload and not recurring and op.action not in NOT_RECORDED:
        restart = {name: op.parameters[name] for name in traits.fixed if name in op.parameters}
        values["op-force-restart"] = f"  {' '.join(traits.fixed)}  "
        values["op-restart-digest"] = operation_digest(restart, recurring=False)
    if traits.private:
        values["op-secure-params"] = f"  {' '.join(traits.private)}  "
        public = {name: value for name, value in op.parameters.items() if name not in traits.private}
        values["op-secure-digest"] = operation_digest(public, recurring=recurring)
    return values


def is_from_failover_plan(op: Operation) -> bool:
    """Return whether the operation came from a precomputed failover plan instead of a DC request."""
    key = TransitionKey.parse(op.transition_key)
    return key is not None and key.uuid == FAILOVER_PLAN_UUID


def node_history(node_id: str, node: str, origin: str, resource: etree._Element) -> etree._Element:
    """Build the `<node_state>` element that updates one resource's operation history in the CIB."""
    state = etree.Element("node_state", id=node_id, uname=node)
    state.set("crm-debug-origin", origin)
    resources = etree.SubElement(etree.SubElement(state, "lrm", id=node_id), "lrm_resources")
    resources.append(resource)
    return state


def read_expected_rc(entry: etree._Element) -> int | None:
    """Return the exit code that the DC expected of an `<lrm_rsc_op>`, or None if its transition key is invalid."""
    key = TransitionKey.parse(entry.get("transition-key", ""))
    return None if key is None else key.target_rc


def is_failure(entry: etree._Element) -> bool:
    """Return whether an `<lrm_rsc_op>` records a failure. A probe that finds the resource running does not count.

    See docs/protocols/scheduler-model.md 12.3.
    """
    return "_last_failure_" in (entry.get("id") or "") and not _is_conclusive_probe(entry)


def _is_conclusive_probe(entry: etree._Element) -> bool:
    probe = entry.get("operation") == "monitor" and entry.get("interval", "0") == "0"
    done = integer_of(entry, "op-status", -1) == ExecStatus.DONE
    return probe and done and integer_of(entry, "rc-code", -1) in _FOUND


def needs_cleanup(entry: etree._Element) -> bool:
    """Return whether an `<lrm_rsc_op>` records a result that the status lists as a failure.

    The scheduler judges each entry by its result, whatever its id. A failed migration and a degraded result never
    become the last failure, and a failed probe remains as the last operation after its fail count has been cleared.
    """
    status, rc = integer_of(entry, "op-status", ExecStatus.PENDING), integer_of(entry, "rc-code", -1)
    if is_failure(entry) or rc in _DEGRADED:
        return True
    if status in (ExecStatus.PENDING, ExecStatus.CANCELLED) or _is_conclusive_probe(entry):
        return False
    key = TransitionKey.parse(entry.get("transition-key"))
    return status != ExecStatus.DONE or rc != (key.target_rc if key else OcfCode.OK)


def has_failed(resource: etree._Element) -> bool:
    """Return whether an `<lrm_resource>` has a failure with no later non-recurring operation."""
    last = (entry for entry in resource if entry.get("id") == f"{resource.get('id')}_last_0")
    since = max((integer_of(entry, "call-id", -1) for entry in last), default=-1)
    return any(is_failure(entry) and integer_of(entry, "call-id", -1) >= since for entry in resource)


def drop_resolved_failure(history: etree._Element) -> None:
    """Remove the last-failure entry from a restarting resource's history in the scheduler input.

    A stop has already resolved the failure, but the new start has overwritten that stop in the history. The scheduler
    would therefore consider the resource still failed.
    """
    for entry in [entry for entry in history if entry.get("id") == f"{history.get('id')}_last_failure_0"]:
        history.remove(entry)


def was_promoted(resource: etree._Element) -> bool:
    """Return whether the newest entry of an `<lrm_resource>` promoted the resource or found it promoted.

    Recurring monitors count, because a reload overwrites the record of the promotion.
    """
    last = max(resource, key=lambda entry: integer_of(entry, "call-id", -1), default=None)
    return last is not None and (last.get("operation"), integer_of(last, "rc-code", -1)) in _PROMOTED


def may_be_promoted(resource: etree._Element) -> bool:
    """Return True unless a resource's operation history proves that it is neither promoted nor being promoted."""
    single = [entry for entry in resource if not integer_of(entry, "interval")]
    last = [entry for entry in single if "_last_failure_" not in entry.get("id", "")]
    return not last or was_promoted(resource) or has_failed(resource) or not all(map(_leaves_unpromoted, last))


def _leaves_unpromoted(entry: etree._Element) -> bool:
    if entry.get("operation") in ("demote", "monitor"):
        return integer_of(entry, "rc-code", -1) in (OcfCode.OK, OcfCode.NOT_RUNNING, OcfCode.NOT_INSTALLED)
    return entry.get("operation") in ("start", "stop")


def was_active(resource: etree._Element) -> bool:
    """Return whether the resource of an `<lrm_resource>` may be running, judging by its last one-time operation."""
    latest, active = -2, False
    for op in resource.iterchildren("lrm_rsc_op"):
        task, rc, call = op.get("operation"), op.get("rc-code"), integer_of(op, "call-id", -1)
        if op.get("op-status") == str(int(ExecStatus.PENDING)):
            if task not in ("monitor", "notify"):
                return True
            continue
        if op.get("interval", "0") == "0" and call >= latest:
            latest = call
            not_found = rc in _NOT_FOUND or op.get("op-status") == str(int(ExecStatus.NOT_INSTALLED))
            active = not ((task in ("stop", "migrate_to") and rc == "0") or (task == "monitor" and not_found))
    return active
