"""Operations on this node: what the controller does with its own executor beyond what a DC orders.

A node starts services by standing order, puts some down by itself, and tells its history when it joins. See
docs/reference/daemons.md 3.4, 3.7 and 3.8.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from lxml import etree

from hashell.model.agentcodes import ExecStatus
from hashell.model.document import CallOption
from hashell.model.operation import DEFAULT_TIMEOUT_MS, Operation, OperationResult, TransitionKey
from hashell.model.operation.digest import operation_digest
from hashell.model.operation.history import NO_UUID, by_standing_order
from hashell.ra.address.guard import SILENCED
from hashell.ra.agent import AgentId
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import AttrdClearFailures, ExecuteOperation, ExecutorEffect
from hashell.stack.crmd.executor.history import CONNECTION, Resource
from hashell.stack.crmd.executor.join_results import JoinResults
from hashell.stack.crmd.executor.operations import NOT_YET, Asker, NodeExecutor, requested
from hashell.stack.crmd.executor.start_guard import StartGuard

#: Of what no transition has ordered.
_OWN_KEY = str(TransitionKey(0, -1, 0, NO_UUID))


class LocalExecutor(NodeExecutor):
    """The resources of this node. `connect(effect)` does what concerns a connection to a remote node."""

    def __init__(self, context: Context, connect: Callable[[ExecutorEffect], None]) -> None:
        super().__init__(context, context.name, str(context.node_id))
        self.join_results = JoinResults()
        self.told_stopped: frozenset[str] = frozenset()  #: resources of which the DC will hear only that they are
        self.start_guard = StartGuard(context, self.state, lambda op, asker: self._refuse(op, asker, NOT_YET))
        self._connect = connect
        self._told_pending: set[str] = set()  #: keys of the starts that were under way when this node joined last
        self._taken_over: dict[int, str] = {}  #: running starts that the DC has ordered since, and its keys
        self._behind_stop: dict[str, list[tuple[Operation, Asker]]] = {}  #: monitors, by resource

    def confirm(self) -> None:
        """The node tells its history to a DC."""
        self.join_results.begin()
        self.start_guard.joined()
        starts = ((token, op) for token, op in self.state.running.items() if op.action == "start")
        self._told_pending = {self._taken_over.get(token, op.transition_key) for token, op in starts}

    def invoke(self, message: etree._Element) -> None:
        if message.get("crm_sys_from") == "tengine":
            self.join_results.end()
        super().invoke(message)

    def order(self, effect: ExecutorEffect, agent: AgentId) -> None:
        if agent == CONNECTION:
            self._connect(effect)
        else:
            super().order(effect, agent)

    def begin_by_standing_order(self, request: etree._Element) -> bool:
        """Start a resource before a DC asks for it; False when something else is being done with it, or it runs."""
        target = next(request.iterchildren("primitive"))
        op = requested(request, target)
        known = self.state.resources.get(op.resource)
        if self.state.operations_of(op.resource) or (known is not None and known.active):
            return False
        self._begin(target, op, None)
        return True

    def _execute(self, target: etree._Element, op: Operation, asker: Asker) -> None:
        """A DC that has heard this node's history during a stop takes the resource for running, and orders its monitor.
        That would fail. It is refused when the stop has ended, since the DC would only order it again before."""
        if op.interval_ms and any(other.action == "stop" for _, other in self.state.operations_of(op.resource)):
            self._behind_stop.setdefault(op.resource, []).append((op, asker))
        elif not (op.action == "start" and self.start_guard.take(op, asker)):
            super()._execute(target, op, asker)

    def _take_over(self, op: Operation) -> bool:
        """The DC orders a start that is under way here, was done by standing order, or has just ended for a
        transition that an election broke off: from now on that is the DC's.

        It gets the result of the one start. A second one would take as long again, with all that waits for it.
        """
        resource = self.state.resources.get(op.resource)
        if resource is None:
            return False
        under_way = list(self.state.operations_of(op.resource))
        if under_way and not under_way[-1][1].removed and _same_start(under_way[-1][1], op):
            self.ctx.log("info", f"{op.key} is under way already: the DC gets its result")
            self._taken_over[under_way[-1][0]] = op.transition_key
            return True
        # Once it is monitored, the DC may know better than its last start whether it runs.
        fresh = not under_way and not resource.recurring

        def is_done(begun: Operation) -> bool:
            unheard = _of_two_controllers(begun, op) or begun.transition_key in self._told_pending
            unknown = by_standing_order(begun) or (fresh and not begun.failed and unheard)
            return unknown and _same_start(begun, op)

        for done, _ in self._awaited.get(resource.agent, []):
            if is_done(done):
                done.transition_key = op.transition_key
                return True
        last = resource.last
        if last is None or last.failed or not is_done(last):
            return False
        self.ctx.log("info", f"{op.key} was done before the DC ordered it: it is told so")
        resource.last = replace(last, transition_key=op.transition_key)
        self._write(resource, resource.last, "controld_update_resource_history")
        return True

    def put_down(
        self, resource: Resource, known: Operation | None = None, timeout_ms: int = DEFAULT_TIMEOUT_MS
    ) -> None:
        """Stop a resource without being asked to; the result is recorded as ever.

        The agent is given what an operation had that is `known`, else what the last one had; but not its timeout.
        """
        given = known or resource.last or Operation(resource.id, "start")
        parameters = {**given.parameters, "CRM_meta_name": "stop", "CRM_meta_timeout": str(timeout_ms)}
        op = Operation(resource.id, "stop", 0, _OWN_KEY, parameters=parameters, timeout_ms=timeout_ms)
        self._cancel_recurring(resource)
        token = self.ctx.next_token()
        self.state.running[token] = op
        self.order(ExecuteOperation(token, op), resource.agent)

    def stop_watching(self, id: str) -> None:
        """It will be put down. That it is mute is no failure: its `on-fail` would hit what runs elsewhere by now."""
        resource = self.state.resources[id]
        self._cancel_recurring(resource)
        if resource.failed is not None and resource.failed.result.reason == SILENCED:
            resource.failed = None

    def puts_down(self, id: str) -> bool:
        """Whether a stop that nobody has asked for is under way, or its result is still to be recorded."""
        unrecorded = (done for results in self._awaited.values() for done, _ in results)
        operations = (*self.state.running.values(), *unrecorded)
        return any((op.resource, op.action, op.transition_key) == (id, "stop", _OWN_KEY) for op in operations)

    def call_failed(self, resource: Resource, reason: str, call_id: int = 0) -> None:
        """Have the cluster recover a resource that does not do here what it is for, whatever its agent says."""
        now = int(self.ctx.epoch)
        result = OperationResult(1, ExecStatus.DONE, reason, run_time=now, change_time=now)
        # With other parameters than it has the scheduler would take the failure for one of an earlier configuration.
        given = resource.last.parameters if resource.last is not None else {}
        op = Operation(resource.id, "asyncmon", 0, _OWN_KEY, result, given, call_id=call_id)
        resource.remember(op)
        self._write(resource, op, "controld_update_resource_history")

    def forget_failures(self, id: str) -> None:
        """What made a resource fail here is over: the cluster may try again."""
        self.state.forget(id)
        self.ctx.emit(AttrdClearFailures(self.node, id, "", 0, remote=False))
        self.ctx.cib("cib_delete", self._resource_path(id), None, CallOption.XPATH)

    def write_again(self) -> None:
        """A history was replaced in the CIB, perhaps ours."""
        for resource, op, origin in self.join_results.all():
            if self.state.resources.get(resource.id) is resource:
                self._write(resource, op, origin)

    def _write(self, resource: Resource, op: Operation, origin: str) -> None:
        if resource.id in self.told_stopped and op.action != "stop":
            return
        self.join_results.note(resource, op, origin)
        super()._write(resource, op, origin)

    def _finish(self, token: int, done: Operation) -> None:
        resource = self.state.resources.get(done.resource)
        if resource is not None and by_standing_order(done) and not done.removed:
            resource.remember(done)  # at once, for a DC may be asking what runs here
        done.transition_key = self._taken_over.pop(token, done.transition_key)
        super()._finish(token, done)
        for op, asker in self._behind_stop.pop(done.resource, ()) if done.action == "stop" else ():
            self._refuse(op, asker)


def _of_two_controllers(one: Operation, other: Operation) -> bool:
    first, second = (TransitionKey.parse(op.transition_key) for op in (one, other))
    return first is not None and second is not None and first.uuid != second.uuid


def _same_start(begun: Operation, ordered: Operation) -> bool:
    """Whether the start that is ordered is the one that was begun."""
    digests = [operation_digest(op.parameters, recurring=False) for op in (begun, ordered)]
    return begun.action == "start" and digests[0] == digests[1]
