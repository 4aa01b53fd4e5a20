"""Resource operations on the local node, including those that the DC did not request.

A node starts resources from a failover plan, stops resources whose lease expired, and uploads its history when it
joins. See docs/protocols/daemons.md 3.4, 3.7 and 3.8.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.model.operation import DEFAULT_TIMEOUT_MS, Operation, OperationResult, TransitionKey
from hashell.model.operation.digest import operation_digest
from hashell.model.operation.history import NO_UUID, is_from_failover_plan
from hashell.model.query.agent import is_fence_agent
from hashell.model.result_codes import ExecStatus
from hashell.model.workloads import profile_of
from hashell.ra.agent_types import NEVER_PAUSED, AgentId
from hashell.ra.virtual_ip.address_guard import SILENCED
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import AttrdClearFailures, ExecuteOperation, ExecutorEffect
from hashell.stack.crmd.executor.history import CONNECTION, Resource
from hashell.stack.crmd.executor.node_executor import NOT_YET, NodeExecutor, Requester, parse_operation_request
from hashell.stack.crmd.executor.pending_monitors import PendingMonitors
from hashell.stack.crmd.executor.start_guard import StartGuard

# Transition key of operations that belong to no transition.
_OWN_KEY = str(TransitionKey(0, -1, 0, NO_UUID))
# The check waits for the end of libvirt's job, and a call to libvirt can wait 30 s for that job's lock.
_SOURCE_CHECK_MS = 120_000


class LocalExecutor(NodeExecutor):
    """Runs resource operations on the local node.

    Operations on Pacemaker Remote connection resources are passed to the `connect` callback.
    """

    def __init__(self, context: Context, connect: Callable[[ExecutorEffect], None]) -> None:
        super().__init__(context, context.name, str(context.node_id))
        # The entries written between a join confirmation and the DC's first action, by operation key; otherwise None.
        self._since_join: dict[str, tuple[Resource, Operation, str]] | None = None
        self.told_stopped: frozenset[str] = frozenset()  # reported as stopped; only their stops are recorded
        self.start_guard = StartGuard(context, self.state, lambda op, asker: self._refuse(op, asker, NOT_YET))
        self.pending_monitors = PendingMonitors(context, self.state, super()._record_pending)
        self._connect = connect
        self._told_pending: set[str] = set()  # transition keys of the starts in progress at the last join
        self._taken_over: dict[int, str] = {}  # the DC's keys for running starts that it ordered afterwards
        self._behind_stop: dict[str, list[tuple[Operation, Requester]]] = {}  #: monitors, by resource
        self._source_checks: dict[int, tuple[int, Operation]] = {}  # the token and result of each one's `migrate_to`

    def confirm(self) -> None:
        """Note that this node is confirming its join, which sends its operation history to the DC.

        Results that arrive from now on are remembered, because the DC may overwrite them when it stores that history.
        The starts in progress are remembered too, because the DC may order them again.
        """
        self._since_join = {}
        self.pending_monitors.discard()
        self.start_guard.joined()
        starts = ((token, op) for token, op in self.state.running.items() if op.action == "start")
        self._told_pending = {self._taken_over.get(token, op.transition_key) for token, op in starts}

    def invoke(self, message: etree._Element) -> None:
        if message.get("crm_sys_from") == "tengine":
            self._since_join = None
        super().invoke(message)

    def order(self, effect: ExecutorEffect, agent: AgentId) -> None:
        if agent == CONNECTION:
            self._connect(effect)
        else:
            super().order(effect, agent)

    def start_from_failover_plan(self, request: etree._Element) -> bool:
        """Start a resource as the precomputed failover plan specifies, without waiting for a request from the DC.

        Return False if the resource is already active here or has an operation in progress.
        """
        target = next(request.iterchildren("primitive"))
        op = parse_operation_request(request, target)
        known = self.state.resources.get(op.resource)
        if self.state.operations_of(op.resource) or (known is not None and known.active):
            return False
        self._begin(target, op, None)
        return True

    def _execute(self, target: etree._Element, op: Operation, asker: Requester) -> None:
        """Execute a resource operation for the DC, unless it conflicts with a stop on this node.

        A start is refused if it conflicts with the stops that follow the expiry of this node's fencing lease.

        A recurring monitor is refused if its resource is stopping, which the DC may not know just after a join. The
        refusal is sent after the stop, because until then the DC would repeat the request.
        """
        if op.interval_ms and any(other.action == "stop" for _, other in self.state.operations_of(op.resource)):
            self._behind_stop.setdefault(op.resource, []).append((op, asker))
        elif not (op.action == "start" and self.start_guard.take(op, asker)):
            super()._execute(target, op, asker)

    def _take_over(self, op: Operation, asker: Requester) -> bool:
        """Reuse an identical earlier start to answer the DC's start request, and return whether there was one.

        The earlier start may still be running. It may also have finished without the DC's knowledge, as part of a
        failover plan or of a transition that an election interrupted. Starting the resource again would delay all
        dependent actions.
        """
        resource = self.state.resources.get(op.resource)
        if resource is None:
            return False
        under_way = list(self.state.operations_of(op.resource))
        if under_way and not under_way[-1][1].removed and _is_same_start(under_way[-1][1], op):
            self.ctx.log("info", f"{op.key} is already in progress; its result will be reported to the DC")
            token = under_way[-1][0]
            self._taken_over[token], self._askers[token] = op.transition_key, asker  # a refusal must reach this DC
            return True
        # Once it is monitored, the DC may have newer information than the last start.
        fresh = not under_way and not resource.recurring

        def is_done(begun: Operation) -> bool:
            unheard = _are_from_different_dcs(begun, op) or begun.transition_key in self._told_pending
            unknown = is_from_failover_plan(begun) or (fresh and not begun.failed and unheard)
            return unknown and _is_same_start(begun, op)

        for done, _ in self._awaited.get(resource.agent, []):
            if is_done(done):
                done.transition_key = op.transition_key
                return True
        last = resource.last
        if last is None or last.failed or not is_done(last):
            return False
        self.ctx.log(
            "info",
            f"operation {op.key} completed before the DC requested it; "
            f"reporting the existing result instead of repeating the operation",
        )
        resource.last = replace(last, transition_key=op.transition_key)
        self._write(resource, resource.last, "controld_update_resource_history")
        return True

    def stop_without_dc(
        self, resource: Resource, known: Operation | None = None, timeout_ms: int = DEFAULT_TIMEOUT_MS
    ) -> None:
        """Stop a resource without a request from the DC, and record the result in the CIB.

        The agent's parameters are copied from the operation `known`, or by default from the resource's last operation.
        The stop's timeout is always `timeout_ms`.
        """
        given = known or resource.last or Operation(resource.id, "start")
        parameters = {**given.parameters, "CRM_meta_name": "stop", "CRM_meta_timeout": str(timeout_ms)}
        op = Operation(resource.id, "stop", 0, _OWN_KEY, parameters=parameters, timeout_ms=timeout_ms)
        self._cancel_recurring(resource)
        token = self.ctx.next_token()
        self.state.running[token] = op
        self.order(ExecuteOperation(token, op), resource.agent)

    def stop_monitoring(self, id: str) -> None:
        """Cancel a resource's recurring monitors, in preparation for stopping it.

        If a monitor failed only because an expired fencing lease blocked the resource, that failure is forgotten.
        Otherwise the cluster would apply its `on-fail` action to the resource, which now runs on another node.
        """
        resource = self.state.resources[id]
        self._cancel_recurring(resource)
        if resource.failed is not None and resource.failed.result.reason == SILENCED:
            resource.failed = None

    def is_stopping_locally(self, id: str) -> bool:
        """Return whether this node is stopping a resource on its own initiative, without a request from the DC.

        A finished stop still counts until its result is recorded.
        """
        unrecorded = (done for results in self._awaited.values() for done, _ in results)
        operations = (*self.state.running.values(), *unrecorded)
        return any((op.resource, op.action, op.transition_key) == (id, "stop", _OWN_KEY) for op in operations)

    def mark_failed(self, resource: Resource, reason: str, call_id: int = 0) -> None:
        """Record an asynchronous failure, so that the cluster recovers the resource whatever its agent reports."""
        now = int(self.ctx.epoch)
        result = OperationResult(1, ExecStatus.DONE, reason, run_time=now, change_time=now)
        # With different parameters, the scheduler would attribute the failure to an earlier configuration.
        given = resource.last.parameters if resource.last is not None else {}
        op = Operation(resource.id, "asyncmon", 0, _OWN_KEY, result, given, call_id=call_id)
        resource.remember(op)
        self._write(resource, op, "controld_update_resource_history")

    def forget_failures(self, id: str) -> None:
        """Clear a resource's history and fail counts on this node, so that the cluster can retry it."""
        self.state.forget(id)
        self.ctx.emit(AttrdClearFailures(self.node, id, "", 0, remote=False))
        self.ctx.cib("cib_delete", self._resource_path(id), None, CallOption.XPATH)

    def withdraw(self, token: int, reason: str) -> None:
        """Refuse a start that has had no effect yet, and erase the resource's history so that it is probed again."""
        op, asker = self.state.running.pop(token, None), self._askers.pop(token, None)
        if op is None:
            return
        op.transition_key = self._taken_over.pop(token, op.transition_key)
        self.state.forget(op.resource)
        self.ctx.cib("cib_delete", self._resource_path(op.resource), None, CallOption.XPATH)
        if asker is not None:
            self._refuse(op, asker, reason)

    def write_again(self) -> None:
        """Write the operation results obtained since this node joined the DC to the CIB again.

        The DC replaces a joining node's resource history, and may overwrite newer results in doing so. A recurring
        monitor reports only changes, so the cluster would never recover from a failure whose record was lost.
        """
        for resource, op, origin in list((self._since_join or {}).values()):
            if self.state.resources.get(resource.id) is resource and not op.removed:
                self._write(resource, op, origin)

    def _record_pending(self, resource: Resource, pending: Operation) -> None:
        # A transition may end before operations on fence devices and connections, leaving only their pending entries.
        if pending.action == "monitor" and resource.agent != CONNECTION and not is_fence_agent(resource.agent.klass):
            self.pending_monitors.defer(resource, pending)
        else:
            super()._record_pending(resource, pending)

    def _write(self, resource: Resource, op: Operation, origin: str) -> None:
        self.pending_monitors.resolve_before(op)
        if resource.id in self.told_stopped and op.action != "stop":
            return
        if self._since_join is not None:
            self._since_join.pop(op.key, None)  # keep the entries in the order of their last write
            self._since_join[op.key] = resource, op, origin
        super()._write(resource, op, origin)

    def _check_source(self, token: int, migration: Operation, resource: Resource) -> None:
        """Ask the agent whether the guest of a migration to a fenced node has never left. The result waits for that."""
        parameters = {
            **(resource.parameters or {}),
            "CRM_meta_name": "monitor",
            "CRM_meta_timeout": str(_SOURCE_CHECK_MS),
        }
        parameters["monitor_scripts"] = f"{parameters.get('monitor_scripts', '')} {NEVER_PAUSED}".lstrip()
        op = Operation(resource.id, "monitor", 0, _OWN_KEY, parameters=parameters, timeout_ms=_SOURCE_CHECK_MS)
        check = self.ctx.next_token()
        self.state.running[check] = op
        self._source_checks[check] = token, migration
        self.order(ExecuteOperation(check, op), resource.agent)

    def _finish_source_check(self, check: int, done: Operation) -> None:
        """Report a failed migration. If its guest has never left, a later start in the history prevents the restart."""
        del self.state.running[check]
        token, migration = self._source_checks.pop(check)
        migration.removed = done.removed
        resource = self.state.resources.get(done.resource)
        if done.failed or done.removed or resource is None or resource.last is None:
            self.ctx.log("notice", f"{done.resource} may have left {self.node} before its migration was cancelled")
            super()._finish(token, migration)
            return
        self.ctx.log("notice", f"{resource.id} keeps running on {self.node}: its migration has not paused it")
        result = replace(done.result, run_time=resource.last.result.run_time)
        parameters = dict(resource.parameters or {})
        start = Operation(resource.id, "start", 0, _OWN_KEY, result, parameters, call_id=done.call_id)
        self._write(resource, start, "controld_update_resource_history")  # first, because the failure wakes the DC
        super()._finish(token, migration)
        resource.remember(start)

    def _finish(self, token: int, done: Operation) -> None:
        if token in self._source_checks:
            self._finish_source_check(token, done)
            return
        resource = self.state.resources.get(done.resource)
        if token in self._abandoned and done.failed and resource and profile_of(resource.agent).guest_parameter:
            self._check_source(token, done, resource)
            return
        if resource is not None and is_from_failover_plan(done) and not done.removed:
            resource.remember(done)  # immediately, because a join may need the history
        done.transition_key = self._taken_over.pop(token, done.transition_key)
        super()._finish(token, done)
        for op, asker in self._behind_stop.pop(done.resource, ()) if done.action == "stop" else ():
            self._refuse(op, asker)


def _are_from_different_dcs(one: Operation, other: Operation) -> bool:
    first, second = (TransitionKey.parse(op.transition_key) for op in (one, other))
    return first is not None and second is not None and first.uuid != second.uuid


def _is_same_start(begun: Operation, ordered: Operation) -> bool:
    """Return whether an earlier operation is a start with the same parameters as the requested start."""
    digests = [operation_digest(op.parameters, recurring=False) for op in (begun, ordered)]
    return begun.action == "start" and digests[0] == digests[1]
