"""Interpretation of operation results as resource roles and failures (docs/protocols/scheduler-model.md 12)."""

from __future__ import annotations

from copy import deepcopy
from functools import partial
from typing import TYPE_CHECKING

from hashell.model.operation import effective_rc
from hashell.model.operation.failure_records import read_exit_reason
from hashell.model.operation.history import RECOVERED_BY
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.values.durations import ms_to_s
from hashell.model.values.scalars import integer
from hashell.stack.pengine.constructors.fencing_actions import can_fence, fencing_op
from hashell.stack.pengine.constructors.orderings import new_ordering
from hashell.stack.pengine.constructors.resource_actions import clear_failcount_op, rsc_op
from hashell.stack.pengine.decision_log import Kind
from hashell.stack.pengine.diagnostics import config_error, config_warning
from hashell.stack.pengine.enums import INF, OnFail, Rel, Role
from hashell.stack.pengine.operations.digests import uses_container_host_address
from hashell.stack.pengine.operations.op_config import find_op, op_meta, parse_on_fail, role_after_failure
from hashell.stack.pengine.unpack.history.config_changes import clear_failcount_if_changed, parameters_changed
from hashell.stack.pengine.unpack.history.failcounts import failcount
from hashell.stack.pengine.unpack.history.handovers import is_recorded_on
from hashell.stack.pengine.unpack.history.migrations import migrate_from_failure, migrate_to_failure, migrate_to_success
from hashell.stack.pengine.unpack.location_scores import ban_everywhere, resource_location

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Node, Resource
    from hashell.stack.pengine.unpack.history.entry import Entry
    from hashell.stack.pengine.working_set import WorkingSet


class History:
    """State accumulated while reading one resource's history entries on one node."""

    __slots__ = ("ws", "rsc", "node", "on_fail", "last_failure")

    def __init__(self, ws: WorkingSet, rsc: Resource, node: Node) -> None:
        self.ws = ws
        self.rsc = rsc
        self.node = node
        self.on_fail = OnFail.IGNORE
        self.last_failure: Entry | None = None


_NOT_EXPIRING = (OcfCode.OK, OcfCode.NOT_RUNNING, OcfCode.PROMOTED, OcfCode.DEGRADED, OcfCode.DEGRADED_PROMOTED)


def unpack_entry(history: History, entry: Entry) -> None:
    """Update the resource's role and failure state from one history entry."""
    ws, rsc, node = history.ws, history.rsc, history.node
    if not entry.id or not entry.task:
        config_error(ws, "history", entry.xml, id=entry.id, value=node.name)
        return
    if not entry.relevant():
        return
    if not entry.usable():
        config_error(ws, "history", entry.xml, id=entry.id, value=node.name)
        return
    expired = _check_expiry(history, entry)
    old_rc = entry.rc
    _remap(history, entry, expired)
    masked = not rsc.is_bundled() and entry.is_masked_probe()
    if expired:
        if masked and old_rc != entry.expected:
            if rsc.orig_role <= Role.STOPPED:
                rsc.orig_role = Role.UNKNOWN
            return
        if entry.rc != entry.expected:
            if entry.interval == 0:
                return
            if node.online and not node.unclean:
                entry.xml.set("op-restart-digest", "calculated-failure-timeout")
                return
    if masked:
        _update_state(history, entry, entry.expected)
        _record_failed(ws, rsc, node, entry)
        resource_location(ws, rsc if rsc.unique else rsc.top(), node, -INF, cause=Kind.FAILURE_BAN, id=entry.id)
        return
    _apply_result(history, entry)


def _apply_result(history: History, entry: Entry) -> None:
    ws, rsc, node = history.ws, history.rsc, history.node
    parent = rsc if rsc.unique else rsc.top()
    if entry.status == ExecStatus.PENDING:
        _unpack_pending(history, entry)
        return
    if entry.status == ExecStatus.DONE:
        _update_state(history, entry, entry.rc)
        return
    if entry.status == ExecStatus.NOT_INSTALLED:
        config_warning(ws, "failed", entry.xml, id=rsc.id, name=entry.task, value=node.name)
        on_fail, fail_role = _failure_handling(history, entry)
        if on_fail == OnFail.IGNORE:
            on_fail = OnFail.BAN
        resource_location(ws, parent, node, -INF, cause=Kind.FAILURE_BAN, id=entry.id)
        _unpack_failure(history, entry, on_fail, fail_role)
        return
    if entry.status == ExecStatus.NOT_CONNECTED and node.remote is not None and node.remote.managed:
        node.remote.fail()
    on_fail, fail_role = _failure_handling(history, entry)
    if on_fail == OnFail.IGNORE or (on_fail == OnFail.RESTART_CONTAINER and entry.task == "stop"):
        _update_state(history, entry, entry.expected)
        rsc.ignore_failure = True
        _record_failed(ws, rsc, node, entry)
        if on_fail == OnFail.RESTART_CONTAINER and history.on_fail <= OnFail.RESTART:
            history.on_fail = on_fail
        return
    config_warning(ws, "failed", entry.xml, id=rsc.id, name=entry.task, value=node.name)
    _unpack_failure(history, entry, on_fail, fail_role)
    if entry.status == ExecStatus.ERROR_HARD:
        resource_location(ws, parent, node, -INF, cause=Kind.FAILURE_BAN, id=entry.id)
    elif entry.status == ExecStatus.ERROR_FATAL:
        resource_location(ws, parent, None, -INF, cause=Kind.FATAL_FAILURE, id=entry.id)


def _failure_handling(history: History, entry: Entry) -> tuple[int, int]:
    ws, rsc = history.ws, history.rsc
    op = find_op(rsc, entry.task, entry.interval)
    meta = op_meta(ws, rsc, history.node, entry.task, entry.interval, op)
    on_fail = parse_on_fail(ws, rsc, entry.task, entry.interval, meta.get("on-fail"))
    return on_fail, role_after_failure(rsc, entry.task, on_fail)


def _check_expiry(history: History, entry: Entry) -> bool:
    """Return whether an operation history entry has expired under the resource's `failure-timeout`.

    Also schedule clearing of the fail count if it has expired or the failed operation's parameters have changed. See
    docs/protocols/scheduler-model.md 12.2.
    """
    ws, rsc, node = history.ws, history.rsc, history.node
    if entry.status == ExecStatus.NOT_INSTALLED:
        return False
    timeout = ms_to_s(rsc.failure_expiration_ms)
    last_failure = entry.id.endswith("_last_failure_0")
    if timeout == 0 and not last_failure:
        return False
    expired, unexpired = False, 0
    now = ws.now_s()
    if timeout > 0 and entry.last_change >= 0:
        expired = now >= entry.last_change + timeout and not _keep_for_fencing(ws, rsc, entry)
        unexpired, last = failcount(ws, node, rsc, entry=entry)
        if unexpired and now < last + timeout + 1:
            ws.note_change(last + timeout + 1)
    clear = False
    if expired:
        if failcount(ws, node, rsc, effective=False, entry=entry)[0] > 0:
            if unexpired == 0:
                clear = True
            else:
                expired = False
        elif last_failure and rsc.remote_reconnect_ms > 0:
            clear = True
    if not expired and last_failure and entry.task in ("start", "monitor"):
        if uses_container_host_address(ws, rsc) and rsc.is_bundled():
            ws.deferred_checks.append(partial(clear_failcount_if_changed, ws, rsc, node, entry))
        elif parameters_changed(ws, rsc, node, entry):
            clear = True
    if clear:
        _clear_failcount(ws, rsc, node)
    return expired and not (entry.is_probe() and entry.rc in _NOT_EXPIRING)


def _keep_for_fencing(ws: WorkingSet, rsc: Resource, entry: Entry) -> bool:
    """Return whether a remote connection's monitor failure must not expire because its node is not fenced yet."""
    if rsc.remote_reconnect_ms <= 0 or not ws.fencing_enabled or entry.interval == 0 or entry.task != "monitor":
        return False
    remote = ws.find_node(rsc.id)
    return remote is not None and not remote.remote_fenced


def _clear_failcount(ws: WorkingSet, rsc: Resource, node: Node) -> None:
    action = clear_failcount_op(ws, rsc, node)
    if ws.fencing_enabled and rsc.remote_reconnect_ms > 0:
        remote = ws.find_node(rsc.id)
        if remote is not None:
            fence = fencing_op(ws, remote)
            new_ordering(ws, fence, action, Rel.FIRST_IMPLIES_THEN)


def _remap(history: History, entry: Entry, expired: bool) -> None:
    """Reinterpret a recorded operation's return code and status by comparing them with the expected result.

    See docs/protocols/scheduler-model.md 12.3.
    """
    ws, rsc, node = history.ws, history.rsc, history.node
    healthy = effective_rc(entry.rc)
    if healthy != entry.rc:
        entry.rc = healthy
        if not expired and (not node.shutdown or node.online):
            _record_failed(ws, rsc, node, entry)
    if (
        not rsc.is_bundled()
        and entry.is_masked_probe()
        and (entry.status != ExecStatus.DONE or entry.rc != OcfCode.NOT_RUNNING)
    ):
        entry.status = ExecStatus.DONE
        entry.rc = OcfCode.NOT_RUNNING
    if entry.status in (ExecStatus.NO_FENCE_DEVICE, ExecStatus.NO_SECRETS):
        entry.status = ExecStatus.ERROR_HARD
        return
    if entry.status not in (ExecStatus.DONE, ExecStatus.ERROR):
        return
    if entry.expected < 0:
        entry.status = ExecStatus.ERROR
    else:
        entry.status = ExecStatus.DONE if entry.rc == entry.expected else ExecStatus.ERROR
    _remap_rc(history, entry, expired)


def _remap_rc(history: History, entry: Entry, expired: bool) -> None:
    rsc, rc, probe = history.rsc, entry.rc, entry.is_probe()
    if rc == OcfCode.OK:
        if probe and entry.expected == OcfCode.NOT_RUNNING:
            entry.status = ExecStatus.DONE
    elif rc == OcfCode.NOT_RUNNING:
        if probe or entry.expected == rc or not rsc.managed:
            entry.status = ExecStatus.DONE
            rsc.orig_role = Role.STOPPED
            history.on_fail = OnFail.IGNORE
            rsc.next_role = Role.UNKNOWN
    elif rc == OcfCode.PROMOTED:
        if probe and rc != entry.expected:
            entry.status = ExecStatus.DONE
        if not expired or rc == entry.expected:
            rsc.orig_role = Role.PROMOTED
    elif rc == OcfCode.FAILED_PROMOTED:
        if not expired:
            rsc.orig_role = Role.PROMOTED
        entry.status = ExecStatus.ERROR
    elif rc == OcfCode.NOT_CONFIGURED:
        entry.status = ExecStatus.ERROR_FATAL
    elif rc == OcfCode.UNIMPLEMENTED and entry.interval > 0:
        entry.status = ExecStatus.NOT_SUPPORTED
    elif rc in (OcfCode.UNIMPLEMENTED, OcfCode.NOT_INSTALLED, OcfCode.INVALID_PARAM, OcfCode.INSUFFICIENT_PRIV):
        if not expired and entry.task == "stop" and not can_fence(history.ws, history.node):
            if history.ws.ledger is not None:
                history.ws.ledger.add(Kind.ON_FAIL_BLOCK, rsc, history.node, None, entry.id)
            rsc.managed = False
            rsc.blocked = True
        entry.status = ExecStatus.ERROR_HARD
    elif entry.status == ExecStatus.DONE:
        entry.status = ExecStatus.ERROR


def set_active(rsc: Resource) -> None:
    """Set the resource's current role to Started, or Unpromoted if it is promotable."""
    rsc.orig_role = Role.UNPROMOTED if rsc.top().promotable else Role.STARTED


def _update_state(history: History, entry: Entry, rc: int) -> None:
    """Update the resource's current role from an operation's result (docs/protocols/scheduler-model.md 12.5)."""
    rsc = history.rsc
    clear = False
    if rc == OcfCode.NOT_INSTALLED or (not rsc.is_bundled() and entry.is_masked_probe()):
        rsc.orig_role = Role.STOPPED
    elif rc == OcfCode.NOT_RUNNING:
        clear = True
    elif entry.task == "monitor":
        clear = history.last_failure is not None and history.last_failure.key == entry.key
        if rsc.orig_role < Role.STARTED:
            set_active(rsc)
    elif entry.task in ("start", "migrate_from"):
        rsc.orig_role = Role.STARTED
        clear = True
    elif entry.task == "stop":
        rsc.orig_role = Role.STOPPED
        clear = True
    elif entry.task == "promote":
        rsc.orig_role = Role.PROMOTED
        clear = True
    elif entry.task == "demote":
        clear = history.on_fail == OnFail.DEMOTE or _follows_recovery(history, entry)
        rsc.orig_role = Role.UNPROMOTED
    elif entry.task == "migrate_to":
        migrate_to_success(history.ws, rsc, history.node, entry)
    elif rsc.orig_role < Role.STARTED:
        set_active(rsc)
    if clear:
        _clear_failure(history)


def _follows_recovery(history: History, demotion: Entry) -> bool:
    """Return whether hashell has recorded a successful promotion between the last failure and a demotion."""
    failure = history.last_failure
    return failure is not None and 0 <= failure.call_id < integer(demotion.xml.get(RECOVERED_BY)) < demotion.call_id


def _clear_failure(history: History) -> None:
    kept = (OnFail.STOP, OnFail.BAN, OnFail.STANDBY_NODE, OnFail.FENCE_NODE)
    if history.on_fail in kept or (history.on_fail == OnFail.RESET_REMOTE and history.rsc.remote_reconnect_ms != 0):
        return
    history.on_fail = OnFail.IGNORE
    history.rsc.next_role = Role.UNKNOWN


def _unpack_pending(history: History, entry: Entry) -> None:
    """Update the resource's state for a pending operation (docs/protocols/scheduler-model.md 12.6)."""
    ws, rsc, node = history.ws, history.rsc, history.node
    last = history.last_failure
    if (
        last is not None
        and last.task == entry.task
        and last.interval == entry.interval
        and last.last_change >= entry.last_change
    ):
        return
    if entry.task == "start":
        rsc.start_pending = True
        set_active(rsc)
    elif entry.task == "promote":
        rsc.orig_role = Role.PROMOTED
    elif entry.task == "migrate_to" and node.unclean:
        target = ws.find_node(entry.xml.get("migrate_target"))
        if target is not None and not is_recorded_on(ws, rsc, target):
            rsc_op(ws, rsc, "stop", target, False)
    if rsc.pending_action is None and not entry.is_probe():
        rsc.pending_action = entry.task
        rsc.pending_node = node


def _record_failed(ws: WorkingSet, rsc: Resource, node: Node, entry: Entry) -> None:
    if not node.online:
        return
    for other in ws.failed:
        key = other.get("operation_key") or other.get("id")
        if key == entry.key and (other.get("uname") or "").lower() == node.name.lower():
            return
    entry.xml.set("uname", node.name)
    entry.xml.set("rsc_id", rsc.id)
    copy = deepcopy(entry.xml)
    copy.tail = None
    if copy.get("exit-reason"):  # the list is for display, and the copy has no access to the CIB's secrets
        copy.set("exit-reason", read_exit_reason(entry.xml))
    ws.failed.append(copy)


def _unpack_failure(history: History, entry: Entry, on_fail: int, fail_role: int) -> None:
    """Record an operation failure that is neither ignored nor expired, and update the resource's role and bans.

    See docs/protocols/scheduler-model.md 12.8.
    """
    ws, rsc, node = history.ws, history.rsc, history.node
    history.last_failure = entry
    if ws.symmetric_cluster or entry.rc != OcfCode.NOT_INSTALLED:
        _record_failed(ws, rsc, node, entry)
    history.on_fail = max(history.on_fail, on_fail)
    if entry.task == "stop":
        resource_location(ws, rsc, node, -INF, cause=Kind.FAILED_STOP, id=entry.id)
    elif entry.task == "migrate_to":
        migrate_to_failure(ws, rsc, node, entry)
    elif entry.task == "migrate_from":
        migrate_from_failure(ws, rsc, node, entry)
    elif entry.task == "promote":
        rsc.orig_role = Role.PROMOTED
    elif entry.task == "demote":
        if on_fail == OnFail.BLOCK:
            rsc.orig_role = Role.PROMOTED
            rsc.next_role = Role.STOPPED
        else:
            rsc.orig_role = Role.STOPPED if entry.rc == OcfCode.NOT_RUNNING else Role.UNPROMOTED
    if entry.is_probe() and entry.rc == OcfCode.NOT_INSTALLED:
        rsc.orig_role = Role.STOPPED
    elif rsc.orig_role < Role.STARTED:
        set_active(rsc)
    if fail_role != Role.STARTED and rsc.next_role < fail_role:
        rsc.next_role = fail_role
    if fail_role == Role.STOPPED:
        target = rsc.top() if rsc.top().is_anonymous_clone() else rsc
        if ws.ledger is not None:
            ws.ledger.add(Kind.ON_FAIL_STOP, target, None, -INF, entry.id)
        ban_everywhere(ws, target)
