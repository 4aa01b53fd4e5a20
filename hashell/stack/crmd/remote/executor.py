"""Execution of resource operations on a remote node, by the cluster node that is connected to it.

That cluster node also maintains the operation history. Operations that are pending when the connection ends count as
failed. See docs/protocols/remote.md 2.3 and 5.6.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from lxml import etree

from hashell.model.cib.document import CallOption, copy_tree
from hashell.model.operation import Operation, OperationResult
from hashell.model.operation.history import is_failure, record
from hashell.model.operation.possibly_active import may_be_active
from hashell.model.query.agent import is_fence_agent
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import integer_of
from hashell.ra.agent_types import AgentId
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import CancelOperation, ExecutorEffect, OnRemote
from hashell.stack.crmd.executor.history import ExecutorState, Resource, agent_of
from hashell.stack.crmd.executor.node_executor import NodeExecutor, Requester

_DROPPED = "Action was pending when executor connection was dropped"
_NOT_CONNECTED = "Not connected to remote executor"


class RemoteExecutor(NodeExecutor):
    """Runs resource operations on one remote node.

    The `fetch` callback reads an agent's metadata from the copy installed on this cluster node.
    """

    def __init__(self, context: Context, node: str, fetch: Callable[[AgentId], None]) -> None:
        super().__init__(context, node, node)
        self.connected = False
        self._fetch = fetch
        self._early: list[Operation] | None = None  # results received before the history was loaded

    def begin(self) -> None:
        """Discard the recorded state of a remote node's resources when a new connection to it is established."""
        self.state, self.connected = ExecutorState(), True

    def adopt_history(self, history: etree._Element | None) -> None:
        """Load a remote node's resources and monitors from its CIB history after its connection migrated here.

        The monitors are scheduled again, because the executor has cancelled them if the former host left first.
        """
        for entry in history.iter("lrm_resource") if history is not None else ():
            resource = Resource(entry.get("id", ""), agent_of(entry), traits=self.traits_of(agent_of(entry)))
            self.state.resources[resource.id] = resource
            for each in entry.iterchildren("lrm_rsc_op"):
                interval, key = integer_of(each, "interval"), each.get("transition-key", "")
                if interval and each.get("id") == each.get("operation_key"):
                    op = Operation(resource.id, each.get("operation", ""), interval, key)
                    resource.recurring[op.key] = self.state.running[self.ctx.next_token()] = op
                    self._delete_monitor_entry(op)
        early, self._early = self._early or [], None
        for done in early:
            self.result(done)

    def hold_results(self) -> None:
        """Buffer a remote node's operation results until its history has been loaded from the CIB.

        After a connection migrates to this node, results can arrive for monitors that another cluster node started.
        `adopt_history` registers those monitors and processes the buffer.
        """
        self._early = []

    def result(self, done: Operation) -> None:
        if self._early is not None:
            self._early.append(done)
            return
        if done.interval_ms and done.result.status == ExecStatus.CANCELLED and self.state.find(done) is not None:
            self._forget_cancelled_monitor(done)
        super().result(done)

    def _forget_cancelled_monitor(self, monitor: Operation) -> None:
        """Delete the history entry of a monitor that another host has cancelled, so that it is scheduled again.

        `pacemaker-remoted` executes the delayed requests of a host whose connection has been taken over.
        """
        if any(cancel.resource == monitor.resource for cancel, _ in self._cancels.values()):
            return
        self.ctx.log("notice", f"{monitor.key} on {self.node} was cancelled by another node; scheduling it again")
        self._delete_monitor_entry(monitor)

    def _delete_monitor_entry(self, monitor: Operation) -> None:
        if (resource := self.state.resources.get(monitor.resource)) is not None:
            resource.written.pop(monitor.key, None)
        path = f"{self._resource_path(monitor.resource)}/lrm_rsc_op[@id={xpath_literal(monitor.key)}]"
        self.ctx.cib("cib_delete", path, None, CallOption.XPATH)

    def end(self, *, displaced: bool = False) -> None:
        """Fail the operations that were pending on a remote node when its connection closed.

        `displaced` means that another cluster node may have taken over the connection, and with it the remote node's
        history. The failures are then reported only to the requesters of the operations, and are not recorded in the
        CIB.
        """
        if not self.connected:
            return
        self.connected, self._early = False, None
        for token in list(self._cancels):
            self.cancelled(token, 0)
        now = int(self.ctx.epoch)
        for token, op in list(self.state.running.items()):
            resource = self.state.resources.get(op.resource)
            if resource is None or op.key not in resource.recurring:
                op.result = OperationResult(1, ExecStatus.NOT_CONNECTED, _DROPPED, run_time=now, change_time=now)
                op.removed |= displaced
                self._finish(token, op)
        self.state.running.clear()
        self._askers.clear()

    def _write(self, resource: Resource, op: Operation, origin: str) -> None:
        super()._write(resource, op, origin)
        resource.written |= {each.get("id", ""): each for each in record(op, self.ctx.name, origin, resource.traits)}

    def reprobe(self, message: etree._Element) -> None:
        for resource in self.state.resources.values():
            resource.written.clear()
        super().reprobe(message)

    def missing_in(self, known: etree._Element | None, *, is_verified: bool) -> etree._Element | None:
        """Return a `<node_state>` update with a remote node's operation results that the CIB lacks, or None.

        `known` is the node's current history in the CIB. Obsolete results are left out. If the connection is verified
        to be the newest, its results also replace those of operations that ended with an earlier connection.
        """
        state = etree.Element("node_state", remote_node="true", id=self.node_id, uname=self.node)
        resources = etree.SubElement(etree.SubElement(state, "lrm", id=self.node_id), "lrm_resources")
        entries = known.iter("lrm_rsc_op") if known is not None else ()
        there = {each.get("id"): each for each in entries if not (is_verified and _is_disconnected(each))}
        for resource in self.state.resources.values():
            last = f"{resource.id}_last_0"
            if last not in resource.written and last not in there:
                continue  # started by a previous host; a partial history would suppress the probe
            ours = (each for id, each in resource.written.items() if _is_still_valid(id, each, resource))
            if records := [copy_tree(each) for each in ours if _is_newer(each, there.get(each.get("id")))]:
                resources.append(resource.element())
                resources[-1].extend(records)
        return state if len(resources) else None

    def find_stale_history(self, known: etree._Element | None) -> Iterator[str]:
        """Yield the XPaths of the resources and monitors in the `<node_state>` that this connection does not track.

        A merge can restore the history that was erased when this node connected. The scheduler would then neither probe
        nor monitor those resources. After a failed stop only the monitors count, because it must still cause fencing.

        Operations that ended with an earlier connection are stale too. The scheduler would blame this one for them.
        """
        running = {op.key for op in self.state.running.values()}
        resources = f"//node_state[@id={xpath_literal(self.node_id)}]/lrm/lrm_resources"
        for history in known.iter("lrm_resource") if known is not None else ():
            path = f"{resources}/lrm_resource[@id={xpath_literal(history.get('id', ''))}]"
            resource = self.state.resources.get(history.get("id", ""))
            written, last = resource.written if resource is not None else {}, f"{history.get('id')}_last_0"
            is_cut_off = last not in written and any(_is_disconnected(e) for e in history if e.get("id") == last)
            if (resource is None or is_cut_off) and not any(map(_is_failed_stop, history)):
                if len(history):
                    yield f"{path}/*" if may_be_active(history) else path
                continue
            for entry in history.iterchildren("lrm_rsc_op"):
                id = entry.get("id", "")
                is_monitor = integer_of(entry, "interval") and id == entry.get("operation_key")
                if _is_disconnected(entry) or (is_monitor and id not in running and id not in written):
                    yield f"{path}/lrm_rsc_op[@id={xpath_literal(id)}]"

    def order(self, effect: ExecutorEffect, agent: AgentId) -> None:
        if self.connected:
            self.ctx.emit(OnRemote(self.node, effect))
        elif isinstance(effect, CancelOperation):
            self.cancelled(effect.token, 0)  # it has ended with the connection

    def _execute(self, target: etree._Element, op: Operation, asker: Requester) -> None:
        if self.connected:
            super()._execute(target, op, asker)
            return
        self.ctx.log("warning", f"cannot run {op.key} on {self.node}: the remote node is not connected")
        op.result = OperationResult(1, ExecStatus.NOT_CONNECTED, _NOT_CONNECTED)
        self.ack(op, asker)

    def _look_up(self, resource: Resource, op: Operation) -> None:
        """Request the metadata of a resource's agent, unless it is already known or the agent is a fence agent.

        All remote nodes share one request, because a resource may start on hundreds of them at the same time.
        """
        agent = resource.agent
        if not self.knows(agent) and not is_fence_agent(agent.klass):
            self._awaited.setdefault(agent, [])
            self._fetch(agent)


def _is_disconnected(entry: etree._Element) -> bool:
    return integer_of(entry, "op-status") == ExecStatus.NOT_CONNECTED


def _is_failed_stop(entry: etree._Element) -> bool:
    return entry.get("operation") == "stop" and is_failure(entry) and not _is_disconnected(entry)


def _is_still_valid(id: str, entry: etree._Element, resource: Resource) -> bool:
    if id == f"{resource.id}_last_failure_0":
        return resource.failed is not None
    return not integer_of(entry, "interval") or id in resource.recurring


def _is_newer(ours: etree._Element, theirs: etree._Element | None) -> bool:
    """Return whether a locally recorded operation result is newer than the CIB's entry with the same id.

    `ours` is the local result, and `theirs` is the CIB's entry, if there is one. The CIB's entry may have been written
    by another cluster node that was connected to the remote node, or by the DC after an action timed out.
    """
    if theirs is None:
        return True
    if ours.get("transition-key") == theirs.get("transition-key"):
        return integer_of(ours, "call-id") >= 0 and ours.get("transition-magic") != theirs.get("transition-magic")
    is_ours = ours.get("on_node") == theirs.get("on_node")
    is_abandoned = integer_of(theirs, "op-status") == ExecStatus.PENDING  # a former host will report no result
    return is_ours or is_abandoned or 0 <= integer_of(theirs, "call-id") < integer_of(ours, "call-id")
