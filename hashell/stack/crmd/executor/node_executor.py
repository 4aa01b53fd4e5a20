"""Running resource operations on one node, and reporting results to the CIB or the requester.

See docs/protocols/daemons.md 3.7 (requests, refusals, pending entries), 3.8 (history) and 3.10 (cleanup). A result is
recorded only after the agent's metadata has arrived, because the entry lists the reloadable parameters.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace

from lxml import etree

from hashell.model.cib.alerts import RESOURCE, AlertEvent
from hashell.model.cib.document import CallOption
from hashell.model.exit_codes import ExitCode
from hashell.model.operation import PENDING, Operation, OperationResult, TransitionKey, failure_records
from hashell.model.operation.digest import operation_digest
from hashell.model.operation.history import (
    NO_UUID,
    NOT_RECORDED,
    AgentTraits,
    is_from_failover_plan,
    node_history,
    record,
)
from hashell.model.query.agent import is_fence_agent
from hashell.model.result_codes import ExecStatus, OcfCode, describe_agent_result
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import integer, is_true
from hashell.ra.agent_types import AgentId
from hashell.ra.redaction import extract_evidence
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import (
    AttrdClearFailures,
    CancelOperation,
    ExecuteOperation,
    ExecutorEffect,
    RegisterResource,
    UnregisterResource,
)
from hashell.stack.crmd.executor.history import CONNECTION, CONTAINER, ExecutorState, Resource, agent_of, parameters_of
from hashell.stack.crmd.membership.peers import TARGET_MARK
from hashell.stack.crmd.state_tables import State
from hashell.stack.effects import FetchMetadata, SendAlert
from hashell.stack.wire.pacemaker.envelope import Envelope, payload

# Origin of a result that is sent directly instead of being recorded.
DIRECT = "controld_ack_event_directly"
# Exit reason for temporarily refusing one start. DCs of all releases recognize this text and continue other actions.
NOT_YET = "what it belongs to is being put down"
_CONNECTION_TRAITS = AgentTraits(reload="reload-agent", fixed=("port", "server"))
_TARGET_FENCED = "The migration was cancelled because its target was fenced"
_WORKING_STATES = frozenset({State.NDC, State.PE, State.TE})


@dataclass(frozen=True, slots=True)
class Requester:
    """The node and subsystem that requested a resource operation.

    If the operation's result is not written to the CIB, it is sent directly to this requester.
    """

    host: str
    system: str

    @classmethod
    def of(cls, message: etree._Element, own_node: str) -> Requester:
        return cls(message.get("src") or own_node, message.get("crm_sys_from", "crmd"))


class NodeExecutor:
    """Runs and records resource operations on the local node or on a remote node connected to it.

    `node` and `node_id` identify that node in the CIB. Subclasses define how its executor is reached.
    """

    def __init__(self, context: Context, node: str, node_id: str) -> None:
        self.ctx = context
        self.node, self.node_id = node, node_id
        self.state = ExecutorState()
        self._askers: dict[int, Requester] = {}
        self._cancels: dict[int, tuple[Operation, Requester]] = {}
        self._abandoned: set[int] = set()  # migrations that the executor was asked to cancel
        self._second_looks: dict[int, etree._Element] = {}  # configured primitive for probes using an old agent
        self._awaited: dict[AgentId, list[tuple[Operation, Requester | None]]] = {}
        self._traits: dict[AgentId, AgentTraits] = {CONNECTION: _CONNECTION_TRAITS}
        self._reloads: dict[AgentId, list[tuple[etree._Element, Operation, Requester]]] = {}  # awaiting metadata

    def invoke(self, message: etree._Element) -> None:
        """Execute a resource request (`rsc_op`) from the DC or a client, such as a start, cancellation or cleanup."""
        request = payload(message)
        target = next(request.iterchildren("primitive"), None) if request is not None else None
        task = message.get("crm_task", "")
        if request is None or target is None or not target.get("id"):
            self.ctx.log("error", f"ignored {task} from {message.get('src')}: the request names no resource")
            return
        asker = Requester.of(message, self.ctx.name)
        op = parse_operation_request(request, target)
        if message.get(TARGET_MARK, self.ctx.mark) != self.ctx.mark:
            self._refuse(op, asker, "it was planned before the controller restarted")
        elif task == "lrm_delete" or op.action in ("delete", "lrm_delete"):
            self._delete(request, op, asker)
        elif task == "lrm_fail":
            self._fail(target, op, asker)
        elif op.action == "cancel":
            self._cancel(agent_of(target), op, asker)
        elif op.action:
            self._execute(target, op, asker)
        else:
            self.ctx.log("error", f"ignored {task} from {asker.host}: the request names no operation")

    def refuse_deletion(self, message: etree._Element) -> None:
        """Reply to a cleanup request with a permission error."""
        request = payload(message)
        target = next(request.iterchildren("primitive"), None) if request is not None else None
        if request is not None and target is not None:
            op = parse_operation_request(request, target)
            op.action, op.call_id = "delete", 0
            op.result = OperationResult(ExitCode.INSUFFICIENT_PRIV, ExecStatus.ERROR)
            self.ack(op, Requester.of(message, self.ctx.name))

    def _execute(self, target: etree._Element, op: Operation, asker: Requester) -> None:
        barred = (
            self.ctx.state not in _WORKING_STATES or self._is_barred_by_shutdown(op) or self._is_from_other_dc(asker)
        )
        if op.action != "stop" and barred:
            self._refuse(op, asker)
        elif op.action == "reload-agent":
            self._reload(target, op, asker)
        elif not (op.action == "start" and self._take_over(op, asker)):
            self._begin(target, op, asker)

    def _reload(self, target: etree._Element, op: Operation, asker: Requester) -> None:
        """Run `reload-agent`, or `reload` if the metadata shows an OCF 1.0 agent."""
        agent = agent_of(target)
        if agent in self._traits or is_fence_agent(agent.klass):
            op.action = self.traits_of(agent).reload or op.action
            self._begin(target, op, asker)
            return
        self._reloads.setdefault(agent, []).append((target, op, asker))
        self.ctx.emit(FetchMetadata(agent))

    def _take_over(self, op: Operation, asker: Requester) -> bool:
        """Return False. Subclasses return True to skip a requested resource start that they have already begun."""
        return False

    def order(self, effect: ExecutorEffect, agent: AgentId) -> None:
        """Send a request about a resource, such as running an operation, to the executor daemon.

        `agent` is unused here. Subclasses can use it to route the requests for some resource agents elsewhere.
        """
        self.ctx.emit(effect)

    def _begin(self, target: etree._Element, op: Operation, asker: Requester | None) -> None:
        resource = self._register(target, op)
        if op.action in ("stop", "demote") and resource.parameters is not None:
            op.parameters = _merge_running_parameters(resource.parameters, op.parameters)
        if op.interval_ms == 0 and op.action not in ("monitor", "notify"):
            self._cancel_recurring(resource)
        # No transition tracks a start from a failover plan, so the DC only sees its pending entry.
        wanted = is_from_failover_plan(op) or is_true(op.parameters.get("CRM_meta_record_pending", "true"))
        if op.action not in NOT_RECORDED and wanted:
            now = int(self.ctx.epoch)
            self._record_pending(resource, replace(op, result=replace(PENDING, run_time=now, change_time=now)))
        if op.interval_ms:
            for token, other in self.state.operations_of(op.resource):
                if other.key == op.key:
                    del self.state.running[token]
                    self._askers.pop(token, None)
        token = self.ctx.next_token()
        self.state.running[token] = op
        if asker is not None:
            self._askers[token] = asker
        if op.action == "monitor" and not op.interval_ms and resource.agent != agent_of(target):
            self._second_looks[token] = target
        self.order(ExecuteOperation(token, op), resource.agent)
        self._look_up(resource, op)  # last, because the executor handles requests sequentially

    def _record_pending(self, resource: Resource, pending: Operation) -> None:
        self._write(resource, pending, "do_lrm_rsc_op")

    def _look_up(self, resource: Resource, op: Operation) -> None:
        """Fetch a resource agent's metadata if it is not cached or the resource is being started.

        The metadata is needed to record operation results in the CIB.
        """
        agent = resource.agent
        wanted = op.action == "start" or not self.knows(agent)
        if wanted and not is_fence_agent(agent.klass) and agent != CONNECTION:
            self._awaited.setdefault(agent, [])
            self.ctx.emit(FetchMetadata(agent))

    def _refuse(self, op: Operation, asker: Requester, reason: str = "") -> None:
        too_late = self._is_barred_by_shutdown(op)
        why = f"as {reason}" if reason else f"in {self.ctx.state}{', shutting down' if too_late else ''}"
        self.ctx.log("notice", f"refused {op.key} {why}")
        op.result = OperationResult(1, ExecStatus.INVALID, reason)
        self.ack(op, asker)
        if too_late and not self.state.list_unprobed():
            # The DC missed our shutdown request, or it never reached the CIB.
            self.ctx.send(self.ctx.request("req_shutdown", "crmd", "crmd", origin="do_shutdown_req"))

    def _is_from_other_dc(self, asker: Requester) -> bool:
        """Return whether a transition action comes from a node other than our DC, such as a deposed one."""
        known = self.ctx.dc is not None and asker.host.lower() != self.ctx.dc.lower()
        return asker.system == "tengine" and known

    def _is_barred_by_shutdown(self, op: Operation) -> bool:
        """Return whether a resource operation must be refused because this node is shutting down.

        Starts are always refused. If a previous controller process left a resource's stop unfinished, that resource's
        recurring monitors and all promotions are refused too. Other monitors are allowed, because the DC would request
        them again endlessly.
        """
        going = self.state.going.intersection(self.state.list_unhandled_inherited())
        builds = op.resource in going if op.interval_ms else bool(going) and op.action == "promote"
        return self.ctx.shutting_down and (op.action == "start" or builds)

    def _register(self, target: etree._Element, op: Operation) -> Resource:
        begins = op.action in ("start", "migrate_from")
        resource, new = self.state.resource(op.resource, agent_of(target), begins=begins)
        if new:
            resource.traits = self.traits_of(resource.agent)
            self.order(RegisterResource(resource.id, resource.agent), resource.agent)
        resource.container = op.parameters.get(CONTAINER, resource.container)
        return resource

    def _cancel_recurring(self, resource: Resource) -> None:
        for token, op in self.state.operations_of(resource.id):
            if op.interval_ms:
                del self.state.running[token]
                if (asker := self._askers.pop(token, None)) and op.key not in resource.recurring:
                    # A transition still waits for its first result.
                    self.ack(replace(op, result=OperationResult(OcfCode.OK, ExecStatus.CANCELLED)), asker)
                cancel = CancelOperation(self.ctx.next_token(), op.resource, op.action, op.interval_ms)
                self.order(cancel, resource.agent)
        resource.recurring.clear()

    def _cancel(self, agent: AgentId, op: Operation, asker: Requester) -> None:
        """Stop a recurring operation that the scheduler no longer wants."""
        task, interval = op.parameters.get("CRM_meta_operation", ""), op.interval_ms
        token = self.ctx.next_token()
        self._cancels[token] = (op, asker)
        known = self.state.resources.get(op.resource)
        self.order(CancelOperation(token, op.resource, task, interval), known.agent if known else agent)

    def cancelled(self, token: int, rc: int) -> None:
        """Finish cancelling a recurring operation: delete its CIB history entry and reply to the requester."""
        wanted = self._cancels.pop(token, None)
        if wanted is None:
            return
        op, asker = wanted
        task = op.parameters.get("CRM_meta_operation", "")
        for running, other in self.state.operations_of(op.resource):
            if other.action == task and other.interval_ms == op.interval_ms:
                del self.state.running[running]
                self._askers.pop(running, None)
        key = f"{op.resource}_{task}_{op.interval_ms}"
        resource = self.state.resources.get(op.resource)
        if resource:
            resource.recurring.pop(key, None)
        path = f"{self._resource_path(op.resource)}/lrm_rsc_op[@id={xpath_literal(key)}]"
        self.ctx.cib("cib_delete", path, None, CallOption.XPATH)
        op.result = OperationResult(0, ExecStatus.DONE)
        self.ack(op, asker)

    def cancel_migrations(self, target: str) -> None:
        """Cancel the migrations to a node whose fencing is confirmed, because they may hang until their timeout.

        Pacemaker's executor refuses, and the migration then ends by itself.
        """
        for token, op in list(self.state.running.items()):
            resource = self.state.resources.get(op.resource)
            if op.action != "migrate_to" or resource is None or resource.agent == CONNECTION:
                continue
            if op.parameters.get("CRM_meta_migrate_target", "").lower() == target.lower():
                self.ctx.log("notice", f"cancelling {op.key} on {self.node}: its target {target} was fenced")
                self._abandoned.add(token)
                self.order(CancelOperation(self.ctx.next_token(), op.resource, op.action, 0), resource.agent)

    def refused(self, token: int, rc: int, reason: str) -> None:
        """Record the executor's refusal to run an operation as that operation's result."""
        op = self.state.running.get(token)
        self._second_looks.pop(token, None)
        if op is None:
            return
        status = ExecStatus.ERROR if rc else ExecStatus.DONE
        op.result = OperationResult(1, status, reason, run_time=int(self.ctx.epoch))
        self._finish(token, op)

    def result(self, done: Operation) -> None:
        """Process an operation result from the executor."""
        token = self.state.find(done)
        if token is None:
            level = "debug" if done.result.status == ExecStatus.CANCELLED else "info"
            self.ctx.log(level, f"ignored result of {done.key}: the operation is no longer pending")
            return
        asked = self.state.running[token]
        done.parameters, done.removed = asked.parameters or done.parameters, asked.removed
        done.lock_time = asked.lock_time
        if token in self._abandoned and done.result.status == ExecStatus.CANCELLED:
            # The guest may be paused or gone. It is restarted unless there is evidence that it has never left.
            done.result = replace(done.result, rc=OcfCode.UNKNOWN_ERROR, status=ExecStatus.ERROR, reason=_TARGET_FENCED)
        resource = self.state.resources.get(done.resource)
        excerpt = extract_evidence(done, resource.traits.private if resource else (), remote=self.node != self.ctx.name)
        done.result = replace(done.result, output=excerpt)
        is_probe = done.action == "monitor" and done.interval_ms == 0
        target = self._second_looks.pop(token, None)
        if target is not None and done.result.rc == OcfCode.NOT_RUNNING and not asked.removed:
            self._reprobe_with_new_agent(token, target)
            return
        if is_probe and done.result.rc == OcfCode.NOT_RUNNING:
            # A fence device that is not started is reported as an error by the executor; a probe expects just that.
            done.result = replace(done.result, status=ExecStatus.DONE)
        if done.failed or not is_probe:
            self.ctx.emit(SendAlert(_alert_event(done, self.node)))
        self._finish(token, done)

    def _reprobe_with_new_agent(self, token: int, target: etree._Element) -> None:
        """Repeat the probe of a resource whose agent was changed in the configuration, using the new agent.

        The old agent reported the resource as stopped, but may be unable to detect the service that the new agent
        manages. `token` identifies that first probe.
        """
        op, asker = self.state.running.pop(token), self._askers.pop(token, None)
        self.state.forget(op.resource)
        self._begin(target, op, asker)

    def _finish(self, token: int, done: Operation) -> None:
        asker = self._askers.get(token)
        self._abandoned.discard(token)
        if done.interval_ms == 0 or done.result.status == ExecStatus.CANCELLED:
            self.state.running.pop(token, None)
            self._askers.pop(token, None)
        resource = self.state.resources.get(done.resource)
        if done.removed or (done.result.status == ExecStatus.CANCELLED and done.interval_ms):
            if resource:
                resource.recurring.pop(done.key, None)
            if done.removed and asker is not None:
                # Its history was cleaned up while it ran: nothing is recorded, but a transition may wait for it.
                self.ack(done, asker)
            return
        if resource is not None and resource.agent in self._awaited:
            self._awaited[resource.agent].append((done, asker))
        else:
            self._report(done, asker)

    def _report(self, done: Operation, asker: Requester | None) -> None:
        resource = self.state.resources.get(done.resource)
        result = done.result
        found = done.action == "monitor" and done.interval_ms == 0 and result.rc in (0, 7, 8)
        level = "warning" if done.failed and not found else "notice"
        reason = f" ({result.reason})" if result.reason and done.failed else ""
        self.ctx.log(
            level,
            f"result of {done.key} on {self.node}: rc={result.rc} status={result.status}{reason}",
            failure_records.describe_result(done, self.node),
        )
        recordable = done.action not in NOT_RECORDED and result.status != ExecStatus.CANCELLED
        if resource is not None and recordable:
            if failure_records.causes_fencing(done):  # written first, because the result may end this node
                kept = failure_records.build_record(done, resource.failed, self.node, self.ctx.epoch)
                self.ctx.cib("cib_modify", "status", kept, CallOption.CAN_CREATE)
                self.ctx.cib(
                    "cib_delete", failure_records.SURPLUS_RECORDS, None, CallOption.XPATH | CallOption.MULTIPLE
                )
            resource.remember(done)
            self._write(resource, done, "controld_update_resource_history")
        elif asker is not None:
            is_ignored = _is_advisory(done, self.node) and result.status != ExecStatus.CANCELLED
            self.ack(replace(done, result=OperationResult(OcfCode.OK, ExecStatus.DONE)) if is_ignored else done, asker)

    def knows(self, agent: AgentId) -> bool:
        """Return whether the agent's metadata is cached or being fetched."""
        return agent in self._traits or agent in self._awaited

    def traits_of(self, agent: AgentId) -> AgentTraits:
        return self._traits.get(agent, AgentTraits())

    def metadata(self, agent: AgentId, text: etree._Element | None) -> None:
        """Store an agent's metadata (None if it has none), and process the results and reloads waiting for it."""
        traits = AgentTraits.of(text)
        if traits != self._traits.get(agent):  # fetched at every start, of possibly thousands of resources
            self._traits[agent] = traits
            for resource in self.state.resources.values():
                if resource.agent == agent:
                    resource.traits = traits
        for done, asker in self._awaited.pop(agent, []):
            self._report(done, asker)
        for target, op, asked in self._reloads.pop(agent, []):
            self._reload(target, op, asked)

    def _write(self, resource: Resource, op: Operation, origin: str) -> None:
        element = resource.element()
        if op.lock_time and not op.interval_ms and op.result.status != ExecStatus.PENDING:
            # The lock lasts until the resource is active on this node again. A later failure does not renew it.
            is_inactive = (op.action, op.result.rc) in (("stop", OcfCode.OK), ("monitor", OcfCode.NOT_RUNNING))
            element.set("shutdown-lock", str(op.lock_time if is_inactive else 0))
        element.extend(record(op, self.ctx.name, origin, resource.traits))
        update = node_history(self.node_id, self.node, origin, element)
        self.ctx.cib("cib_modify", "status", update, CallOption.CAN_CREATE)

    def ack(self, op: Operation, asker: Requester) -> None:
        """Send an operation result directly to its requester, bypassing the CIB.

        See docs/protocols/daemons.md 3.7.
        """
        origin = DIRECT
        resource = etree.Element("lrm_resource", id=op.resource)
        key_id = "" if op.action == "notify" else f"{op.resource}_last_0"
        resource.extend(record(op, self.ctx.name, origin, AgentTraits(), with_id=key_id))
        message = Envelope(
            task="lrm_invoke",
            reference="direct-ack",
            sys_from="lrmd",
            sys_to=asker.system,
            host_to=asker.host,
            subt="response",
            origin=origin,
            version=self.ctx.feature_set,
        ).element(node_history(self.node_id, self.node, origin, resource))
        if asker.system in ("tengine", "dc", "crmd"):
            self.ctx.send(message, to=asker.host)
        else:
            self.ctx.deliver(message, asker.host)

    def _delete(self, request: etree._Element, op: Operation, asker: Requester) -> None:
        node = request.get("on_node") or self.node
        if request.get("mode") != "cib" and node.lower() == self.node.lower():
            self._forget(op.resource)
        path = self._resource_path(op.resource, node)
        op.action, op.call_id, op.result = "delete", 0, OperationResult(0, ExecStatus.DONE)
        self.ctx.cib(
            "cib_delete", path, None, CallOption.XPATH, lambda rc, _output: self._finish_deletion(rc, op, asker)
        )

    def _forget(self, resource: str) -> None:
        if known := self.state.resources.get(resource):
            self.order(UnregisterResource(resource), known.agent)
        self.state.forget(resource)

    def _finish_deletion(self, rc: int, op: Operation, asker: Requester) -> None:
        if rc:
            op.result = OperationResult(1, ExecStatus.ERROR)
            self.ctx.log("error", f"history of {op.resource} could not be removed: CIB error {rc}")
        self.ack(op, asker)
        if asker.system != "tengine" and rc == 0:
            self.refresh_marker()

    def refresh_marker(self) -> None:
        """Update `last-lrm-refresh`, which makes the DC compute a new transition."""
        pair = etree.Element("nvpair", id="cib-bootstrap-options-last-lrm-refresh", name="last-lrm-refresh")
        pair.set("value", str(int(self.ctx.epoch)))
        crm_config = etree.Element("crm_config")
        etree.SubElement(crm_config, "cluster_property_set", id="cib-bootstrap-options").append(pair)
        self.ctx.cib("cib_modify", "crm_config", crm_config, CallOption.CAN_CREATE)

    def _fail(self, target: etree._Element, op: Operation, asker: Requester) -> None:
        resource = self._register(target, op)
        key = TransitionKey.parse(op.transition_key)
        op.action, op.interval_ms = "asyncmon", 0
        if resource.last is not None:
            # With different parameters, the scheduler would attribute the failure to an earlier configuration.
            op.parameters = resource.last.parameters
        op.transition_key = str(TransitionKey(key.action if key else 0, -1, 0, key.uuid if key else NO_UUID))
        now, op.call_id = int(self.ctx.epoch), 0
        op.result = OperationResult(1, ExecStatus.DONE, "Simulated failure", run_time=now, change_time=now)
        resource.remember(op)
        self._write(resource, op, "controld_update_resource_history")
        self.ack(op, asker)

    def reprobe(self, message: etree._Element) -> None:
        """Clear the node's operation history and acknowledge the `probe_again` request."""
        for resource in self.state.resources.values():
            resource.last = resource.failed = None
            resource.recurring.clear()
        path = f"//node_state[@uname={xpath_literal(self.node)}]/lrm"
        self.ctx.cib("cib_delete", path, None, CallOption.XPATH | CallOption.MULTIPLE)
        self.refresh_marker()
        asker = Requester.of(message, self.ctx.name)
        answer = self.ctx.request("probe_again", "lrmd", asker.system, origin="handle_reprobe_op")
        answer.set("src", self.ctx.name)
        answer.set("crm_host_to", asker.host)
        if asker.system not in ("tengine", "crmd", "dc"):
            self.ctx.deliver(answer, asker.host)

    def clear_failures(self, message: etree._Element) -> None:
        """Execute a `clear_failcount` action: remove the resource's fail count and last failure entry.

        If the agent has rejected parameters that have changed since, the whole history is removed, so that the DC
        probes the resource again. That probe would otherwise ban the resource from the node for good.
        """
        request = payload(message)
        target = next(request.iterchildren("primitive"), None) if request is not None else None
        if request is None or target is None:
            return
        parameters, node, name = parameters_of(request), request.get("on_node") or self.node, target.get("id", "")
        task, interval = parameters.get("CRM_meta_operation", ""), integer(parameters.get("CRM_meta_interval"))
        self.ctx.emit(AttrdClearFailures(node, name, task, interval, remote=self.ctx.remote(node) is not None))
        if node.lower() == self.node.lower() and self._has_outdated_rejection(name, parameters):
            self._forget(name)
            self.ctx.cib("cib_delete", self._resource_path(name), None, CallOption.XPATH)
            return
        record_is = f"@id={xpath_literal(f'{name}_last_failure_0')}"
        if task:
            record_is += f" and @operation={xpath_literal(task)} and @interval='{interval}'"
        self.ctx.cib("cib_delete", f"{self._resource_path(name, node)}/lrm_rsc_op[{record_is}]", None, CallOption.XPATH)
        known = self.state.resources.get(name)
        if known and known.failed and (not task or known.failed.key == f"{name}_{task}_{interval}"):
            known.failed = None  # or it would be uploaded when the node joins again

    def _has_outdated_rejection(self, resource: str, parameters: Mapping[str, str]) -> bool:
        """Return whether a resource's last result is a probe that found it unable to run with other parameters."""
        known = self.state.resources.get(resource)
        last = known.last if known else None
        if last is None or last.action != "monitor" or self.state.operations_of(resource):
            return False
        old, new = (operation_digest(dict(each), recurring=False) for each in (last.parameters, parameters))
        return old != new and last.result.rc in (OcfCode.INVALID_PARAM, OcfCode.NOT_INSTALLED)

    def _resource_path(self, resource: str, node: str = "") -> str:
        state = f"//node_state[@uname={xpath_literal(node or self.node)}]"
        return f"{state}/lrm/lrm_resources/lrm_resource[@id={xpath_literal(resource)}]"


def _alert_event(done: Operation, node: str) -> AlertEvent:
    """Build the alert event for a completed resource operation (docs/protocols/daemons.md 6.6)."""
    result = done.result
    told = {
        "node": node,
        "rsc": done.resource,
        "task": done.action,
        "interval": str(done.interval_ms),
        "desc": describe_agent_result(result.rc, result.status),
        "status": str(int(result.status)),
        "rc": str(int(result.rc)),
        "target_rc": str(done.target_rc),
        "exec_time": str(result.exec_ms),
    }
    return AlertEvent(RESOURCE, told)


def parse_operation_request(request: etree._Element, target: etree._Element) -> Operation:
    """Parse a `rsc_op` request into an operation on its resource `target`."""
    parameters = parameters_of(request)
    return Operation(
        target.get("id", ""),
        request.get("operation", ""),
        integer(parameters.get("CRM_meta_interval")),
        request.get("transition-key", ""),
        parameters=parameters,
        timeout_ms=integer(parameters.get("CRM_meta_timeout")),
        start_delay_ms=integer(parameters.get("CRM_meta_start_delay")),
        lock_time=integer(request.get("shutdown-lock")),
    )


def _merge_running_parameters(running: Mapping[str, str], asked: Mapping[str, str]) -> dict[str, str]:
    """Return the parameters for a stop or demote: those of the running resource, with the request's meta-attributes.

    The configured parameters may have changed or been deleted since the start.
    """
    of_cluster = ("CRM_meta_", "crm_feature_set")
    return {
        **{name: value for name, value in running.items() if not name.startswith(of_cluster)},
        **{name: value for name, value in asked.items() if name.startswith(of_cluster)},
    }


def _is_advisory(op: Operation, node: str) -> bool:
    """Return whether an operation is a notification whose failure must not abort the transition.

    No history keeps that failure, so it would block the announced action for ever. That is the lesser evil only before
    the node's own demotion, where an agent may make its server read-only.
    """
    kind, action = (op.parameters.get(f"CRM_meta_notify_{name}") for name in ("type", "operation"))
    demoted = op.parameters.get("CRM_meta_notify_demote_uname", "")
    return op.action == "notify" and not ((kind, action) == ("pre", "demote") and node in demoted.split())
