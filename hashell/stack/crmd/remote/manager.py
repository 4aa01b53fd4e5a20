"""Management of the remote nodes connected to this controller: connections, executors and state reporting.

See docs/protocols/remote.md 5.2 (after a start or stop), 5.5 (loss of the connection host) and 5.7.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from dataclasses import replace

from lxml import etree

from hashell.model.cib.document import CallOption, Rc
from hashell.model.operation import Operation, OperationResult
from hashell.model.operation.possibly_active import build_marks, list_possibly_active, may_be_active
from hashell.model.query import CibQuery
from hashell.model.query.fencing import find_fence_devices
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import integer_of
from hashell.ra.agent_types import AgentId
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import (
    AnswerRemoteStop,
    AttrdPurge,
    AttrdUpdate,
    CancelOperation,
    ExecuteOperation,
    ExecutorEffect,
    SendWatchdogTimeout,
    UnregisterResource,
)
from hashell.stack.crmd.executor.local_executor import LocalExecutor
from hashell.stack.crmd.executor.node_executor import NodeExecutor
from hashell.stack.crmd.membership.remote_nodes import DOUBLE, FENCING_NOTICE_DELAY, PLACE, TASK
from hashell.stack.crmd.remote.connection import TIMER, Connection, Phase
from hashell.stack.crmd.remote.executor import RemoteExecutor
from hashell.stack.crmd.remote.host import CibPresence
from hashell.stack.crmd.remote.join_reconciliation import JoinReconciler
from hashell.stack.effects import FetchMetadata
from hashell.stack.wire.access.permission_rules import SHUTDOWN
from hashell.stack.wire.pacemaker.envelope import payload

# Task of the DC's message about remote nodes that enter or leave maintenance mode.
MAINTENANCE = "maintenance_nodes"
# Tolerance in seconds when using a remote node's uptime to decide whether it restarted after its host was lost.
_SLACK = 20.0
# Attribute of a remote node's `<lrm_resources>`: an uptime in seconds that the executor of this history has reached.
_EXECUTOR_UPTIME = "executor-uptime"
# A remote node's clock may be slower than the local one, and it reports its uptime in whole seconds.
_CLOCK_RATE, _UPTIME_RESOLUTION = 0.9, 1.0


class RemoteNodeManager:
    """Manages this controller's connections to Pacemaker Remote nodes, and an executor for each such node.

    `own` is the executor of the local node. It records the operations on the connection resources themselves. The
    callback `connected` gets the name of each remote node whose connection is announced, and whether it was offline.
    """

    def __init__(self, context: Context, own: LocalExecutor, connected: Callable[[str, bool], None]) -> None:
        self.ctx = context
        self.connections: dict[str, Connection] = {}
        self.executors: dict[str, RemoteExecutor] = {}
        self.reconciler = JoinReconciler(context, own, self.connections, self.executors)
        self._own = own
        self._connected = connected
        self._calls = 0  # call ids of connection operations
        self._fetching: dict[AgentId, None] = {}
        self._maintained: dict[str, None] = {}  # nodes in maintenance mode, according to the DC
        self._following: dict[str, str] = {}  # by deleted node, the connection waiting for its address
        self._released: dict[str, None] = {}  # nodes that were allowed to shut down at once

    # -- connections as resources ----------------------------------------------------------------------------

    def do(self, effect: ExecutorEffect) -> None:
        """Run or cancel an operation on a remote connection resource, or unregister the resource."""
        if isinstance(effect, ExecuteOperation):
            name = effect.operation.resource
            connection = self.connections.setdefault(name.lower(), Connection(self.ctx, name, self))
            connection.execute(effect)
        elif isinstance(effect, CancelOperation):
            if found := self.connections.get(effect.resource.lower()):
                found.cancel(effect)
            self._own.cancelled(effect.token, 0)
        elif isinstance(effect, UnregisterResource) and (found := self.connections.get(effect.resource.lower())):
            found.forget_monitors()

    def done(self, op: Operation, rc: int, status: int, reason: str, began: float) -> None:
        """Record the result of an operation on a connection resource."""
        self._calls += 1
        now, taken = int(self.ctx.epoch), self.ctx.now - began
        result = OperationResult(rc, status, reason, run_time=now - int(taken), change_time=now)
        self._own.result(replace(op, call_id=self._calls, result=replace(result, exec_ms=int(1000 * taken))))

    def came(self, connection: Connection, uptime: float, start_state: str, *, moved: bool) -> None:
        """Bring a remote node online after its connection resource started on, or migrated to, this node."""
        executor = self._executor(connection.name)
        executor.begin()
        self.reconciler.record_known_starts(connection)
        self._released.pop(connection.name.lower(), None)
        self._ask_for_maintenance(connection.name)
        if not connection.is_guest and self.ctx.options.have_watchdog and self.ctx.options.watchdog_timeout:
            self._rely_on_watchdog(connection.name)
        if moved:
            self._take_over_history(connection, uptime, start_state)
        else:
            self._begin_history(connection, uptime, start_state)

    def prepare_migration(self, connection: Connection) -> None:
        """Write the executor's uptime into a remote node's history, so that the next host can detect a restart.

        Every implementation erases that history when it starts a connection, so the value never describes an earlier
        executor than the history does.
        """
        if connection.phase is not Phase.UP:
            return
        state = etree.Element("node_state", remote_node="true", id=connection.name, uname=connection.name)
        resources = etree.SubElement(etree.SubElement(state, "lrm", id=connection.name), "lrm_resources")
        resources.set(_EXECUTOR_UPTIME, str(int(self.ctx.now - connection.executor_started)))
        self.ctx.cib("cib_modify", "status", state, CallOption.CAN_CREATE)

    def _take_over_history(self, connection: Connection, uptime: float, start_state: str) -> None:
        """Continue a remote node's history, unless it belongs to an executor that has restarted since."""
        executor, known = self._executor(connection.name), self.ctx.remote(connection.name)
        # Pacemaker records no uptime, but the executor was running when it reported connecting.
        connected_for = self.ctx.now - known.announced if known is not None and known.announced is not None else 0.0

        def adopt(rc: int, history: etree._Element | None) -> None:
            resources = history.find("lrm_resources") if not rc and history is not None else None
            reached = max(connected_for, integer_of(resources, _EXECUTOR_UPTIME) if resources is not None else 0)
            has_restarted = connection.is_migrated and 0 <= uptime < reached * _CLOCK_RATE - _UPTIME_RESOLUTION
            executor.adopt_history(None if has_restarted or rc else history)
            if has_restarted and connection.phase is Phase.UP:
                self.ctx.log(
                    "warning",
                    f"remote node {connection.name} restarted since the cluster last connected to it; "
                    f"probing its resources again",
                )
                connection.since = self.ctx.now
                self._begin_history(connection, uptime, start_state)
            else:
                connection.ready()

        executor.hold_results()
        path = f"//node_state[@uname={xpath_literal(connection.name)}]/lrm"
        self.ctx.cib("cib_query", path, None, CallOption.XPATH, adopt)
        self._broadcast_state(connection.name, here=True, place=connection.place)

    def _begin_history(self, connection: Connection, uptime: float, start_state: str) -> None:
        """Bring a remote node online with a history that only names the resources which may still be active."""
        name, since = connection.name, connection.since

        def erase(rc: int, state: etree._Element | None) -> None:
            if connection.phase is not Phase.UP or connection.since != since:
                return
            if rc not in (Rc.OK, Rc.ENXIO):
                connection.break_off("its operation history could not be read")
                return
            self._clean_up(name, uptime, None if rc else state)
            self._broadcast_state(name, here=True, place=connection.place)
            self._write_state(name, "remote_node_up", in_ccm=str(int(self.ctx.epoch)), node_fenced="0")
            if start_state in ("standby", "online"):
                self._write_standby(name, standby=start_state == "standby")
            connection.ready()

        self.ctx.cib("cib_query", f"//node_state[@id={xpath_literal(name)}]", None, CallOption.XPATH, erase)

    def _ask_for_maintenance(self, name: str) -> None:
        """Read from the CIB whether a remote node is in maintenance mode, because the DC announces only changes."""
        self._maintained.pop(name.lower(), None)

        def read(rc: int, state: etree._Element | None) -> None:
            if not rc and state is not None and integer_of(state, "node_in_maintenance"):
                self._maintained[name.lower()] = None

        path = f"//node_state[@uname={xpath_literal(name)}]"
        self.ctx.cib("cib_query", path, None, CallOption.XPATH | CallOption.NO_CHILDREN, read)

    def _rely_on_watchdog(self, name: str) -> None:
        """Send the watchdog timeout to a remote node, unless a `fence_watchdog` host list excludes it."""

        def read(rc: int, found: etree._Element | None) -> None:
            devices = find_fence_devices(CibQuery(found)) if not rc and found is not None else []
            watchdogs = (device.params for device in devices if device.agent == "fence_watchdog")
            lists = [params["pcmk_host_list"] for params in watchdogs if "pcmk_host_list" in params]
            if not lists or any(name.lower() in re.split(r"[,;\s]+", text.lower()) for text in lists):
                self.ctx.emit(SendWatchdogTimeout(name, self.ctx.options.watchdog_timeout))

        path = "/cib/configuration[resources//*[@type='fence_watchdog']]"
        self.ctx.cib("cib_query", path, None, CallOption.XPATH, read)

    def _clean_up(self, name: str, uptime: float, state: etree._Element | None) -> None:
        """Erase a newly connected remote node's operation history, so that all resources are probed there.

        The node's transient attributes are erased too, with one exception. They are kept if the cluster node that held
        the previous connection was lost, and `uptime` shows that the remote node has not restarted since then.
        """
        known = self.ctx.remote(name)
        orphaned = known.orphaned if known is not None else None
        same_life = orphaned is not None and uptime + _SLACK >= self.ctx.now - orphaned
        if not same_life:
            self.ctx.emit(AttrdPurge(name))
            self._delete(name, "transient_attributes")
        # This tells attribute managers that have never seen the node that it is remote.
        self.ctx.emit(AttrdUpdate(name, (("probe_complete", None),), remote=True))
        if state is not None and list_possibly_active(state):
            marks = build_marks(state)
            next(marks.iter("lrm_resources")).set(_EXECUTOR_UPTIME, "0")
            self.ctx.erase_history(marks)
        else:
            self._delete(name, "lrm")

    def look_for_services(self, name: str, found: Callable[[bool], None]) -> None:
        """Check whether a remote node's history shows active resources, and pass the answer to a callback.

        The operation history outlasts a disconnect.
        """

        def read(rc: int, history: etree._Element | None) -> None:
            found(not rc and history is not None and any(map(may_be_active, history.iter("lrm_resource"))))

        self.ctx.cib("cib_query", f"//node_state[@uname={xpath_literal(name)}]/lrm", None, CallOption.XPATH, read)

    def dismiss(self, connection: Connection) -> None:
        """Ask the cluster to shut a remote node down, as if the node had requested it itself."""
        self._request_shutdown(connection.name)

    def try_again(self) -> None:
        self._own.refresh_marker()

    def _request_shutdown(self, name: str) -> None:
        self.ctx.emit(AttrdUpdate(name, ((SHUTDOWN, str(int(self.ctx.epoch))),), remote=True))

    def report_stopped(self, connection: Connection, place: str) -> None:
        """Mark a remote node as offline after its connection stopped. Its history stays until the next start."""
        known, host = self.ctx.remote(connection.name), self.ctx.name.lower()
        elsewhere = known is not None and known.here and known.host.lower() not in ("", host)
        if elsewhere or self.ctx.peers.get(connection.name) is not None:
            return  # it is online: connected elsewhere, or a cluster node of that name
        self.ctx.emit(AttrdPurge(connection.name))
        self._delete(connection.name, "transient_attributes")
        self._broadcast_state(connection.name, here=False, place=place)
        self._write_state(connection.name, "remote_node_down", in_ccm="0")

    def report_node_conflict(self, connection: Connection) -> None:
        """Notify all controllers that a Pacemaker Remote resource uses the name or address of another node.

        Otherwise the DC could fence that other node by mistake.
        """
        if self.ctx.peers.get(connection.name) is None:
            self._broadcast({"id": connection.name, "in_ccm": "false", DOUBLE: "true"})

    def look_for(self, name: str, found: Callable[[CibPresence], None]) -> None:
        """Ask the CIB whether a remote node still exists, and pass the answer to the callback `found`.

        The node may be configured, appear only in the operation history, or be gone. The controller's own node cache is
        unreliable here, because the removal of a lost remote node is not announced.
        """
        node, bundle = xpath_literal(name), xpath_literal(name.rpartition("-")[0])
        configured = (
            f"//primitive[@id={node}] | //nvpair[@name='remote-node' and @value={node}] | //bundle[@id={bundle}]"
        )

        def read(rc: int, output: etree._Element | None) -> None:
            if rc == Rc.ENXIO:
                found(CibPresence.NONE)
            elif rc or output is None or next(output.iter("primitive", "nvpair", "bundle"), None) is not None:
                found(CibPresence.CONFIGURED)
            else:
                found(CibPresence.HISTORY)

        path = f"{configured} | //lrm_resource[@id={node}]"
        self.ctx.cib("cib_query", path, None, CallOption.XPATH, read)

    def retry_after_removal(self, connection: Connection, name: str) -> None:
        """Arrange to retry a renamed remote node's `connection` once its old connection, `name`, has been removed.

        The new connection fails at first, because the old one still uses the address. The scheduler stops the old
        connection only after that failure.
        """
        self._following[name.lower()] = connection.name

    def failed(self, connection: Connection, reason: str) -> None:
        """Mark a remote node's connection resource as failed after a disconnect that no monitor has reported."""
        resource = self._own.state.resources.get(connection.name)
        if resource is not None:
            self._calls += 1
            self._own.mark_failed(resource, reason, self._calls)

    def report_reachable(self, connection: Connection) -> None:
        known, remote = self._own.state.resources.get(connection.name), self.ctx.remote(connection.name)
        self.ctx.log("notice", f"remote node {connection.name} can be reached again")
        if known is not None and known.failed is not None:
            self._own.forget_failures(connection.name)
        elif remote is not None and not remote.here:
            self.try_again()

    def let_go(self, connection: Connection) -> bool:
        name = connection.name.lower()
        known = connection.name in self._own.state.resources
        return known and (name in self._maintained or name in self._released)

    def stop_without_dc(self, connection: Connection) -> None:
        """Stop a remote connection resource without stopping the resources on the remote node.

        The node goes offline, and its resources keep running until the connection starts again.
        """
        self._own.stop_without_dc(self._own.state.resources[connection.name])

    def dropped(self, connection: Connection) -> None:
        """Fail the resource operations that were pending on a remote node when the connection to it closed."""
        is_outdated = connection.displaced or self.reconciler.predates_return(connection)
        self._executor(connection.name).end(displaced=is_outdated)

    def withdrawn(self, starts: list[ExecuteOperation]) -> None:
        for start in starts:
            self._own.withdraw(start.token, "it was planned before the cluster split or merged")

    # -- membership changes ----------------------------------------------------------------------------------

    def withdraw_starts(self) -> None:
        """End all connection attempts, because another partition may connect to the same remote nodes."""
        for connection in self.connections.values():
            connection.withdraw_starts()

    def handle_return(self) -> None:
        """Distrust all connections when this node returns from a minority partition."""
        self.withdraw_starts()
        self.reconciler.record_return()

    # -- remote node state -----------------------------------------------------------------------------------

    def _broadcast_state(self, name: str, *, here: bool, place: str) -> None:
        """Notify all controllers that a remote node connected or disconnected, and at which address and port."""
        extra = {"id": name, "in_ccm": "true" if here else "false"}
        if here:
            extra["connection_host"] = self.ctx.name
        if place:
            extra[PLACE] = place
        self._broadcast(extra)

    def _broadcast(self, extra: dict[str, str]) -> None:
        self._apply_state(extra)
        self.ctx.send(self.ctx.request(TASK, "crmd", "crmd", origin="hosting", extra=extra))

    def told(self, message: etree._Element) -> None:
        """Handle a controller's broadcast that a remote node came online or went offline."""
        self._apply_state({str(key): str(value) for key, value in message.attrib.items()})

    def _apply_state(self, attributes: Mapping[str, str]) -> None:
        was_offline = self.ctx.remotes.told(attributes, self.ctx.now)
        known = self.ctx.remotes.get(attributes.get("id", ""))
        if known is not None and known.here:
            self._connected(attributes["id"], was_offline)
        if known is not None and not known.here and (heir := self._following.pop(known.name.lower(), "")):
            self._own.forget_failures(heir)

    def _delete(self, name: str, what: str) -> None:
        path = f"//node_state[@uname={xpath_literal(name)}]/{what}"
        self.ctx.cib("cib_delete", path, None, CallOption.XPATH | CallOption.MULTIPLE)

    def _write_state(self, name: str, origin: str, **values: str) -> None:
        state = etree.Element("node_state", remote_node="true", id=name, uname=name)
        state.set("crm-debug-origin", origin)
        for key, value in values.items():
            state.set(key, value)
        self.ctx.cib("cib_modify", "status", state, CallOption.CAN_CREATE)

    def _write_standby(self, name: str, *, standby: bool) -> None:
        """Set a remote node's permanent `standby` attribute in the CIB.

        This is used when the remote node asks to join the cluster in the standby or online state.
        """
        nodes = etree.Element("nodes")
        node = etree.SubElement(nodes, "node", type="remote", id=name, uname=name)
        block = etree.SubElement(node, "instance_attributes", id=f"nodes-{name}")
        value = "true" if standby else "false"
        etree.SubElement(block, "nvpair", id=f"nodes-{name}-standby", name="standby", value=value)
        self.ctx.cib("cib_modify", "nodes", nodes, CallOption.CAN_CREATE)

    def handle_maintenance(self, message: etree._Element) -> None:
        """Handle the DC's message that remote nodes have entered or left maintenance mode, and update the CIB.

        Only remote nodes whose connection this controller manages are affected.
        """
        request = payload(message)
        for node in request.iterfind("maintenance/node") if request is not None else ():
            name, flag = node.get("id", ""), node.get("node_in_maintenance", "0")
            if name.lower() not in self.connections:
                continue
            self._maintained.pop(name.lower(), None)
            if flag == "1":
                self._maintained[name.lower()] = None
            self._write_state(name, "maintenance", node_in_maintenance=flag)

    # -- resources on remote nodes ---------------------------------------------------------------------------

    def executor_for(self, message: etree._Element) -> NodeExecutor:
        """Return the executor that a request targets: the local one, or that of the remote node it names."""
        request = payload(message)
        name = request.get("on_node", "") if request is not None else ""
        ours = not name or name.lower() == self.ctx.name.lower()
        if request is None or ours or not (request.get("router_node") or self.ctx.remote(name)):
            return self._own
        return self._executor(name)

    def _executor(self, name: str) -> RemoteExecutor:
        return self.executors.setdefault(name.lower(), RemoteExecutor(self.ctx, name, self._fetch))

    def _fetch(self, agent: AgentId) -> None:
        if agent not in self._fetching:
            self._fetching[agent] = None
            self.ctx.emit(FetchMetadata(agent))

    def metadata(self, agent: AgentId, text: etree._Element | None) -> None:
        """Pass a resource agent's fetched metadata to the objects that manage operations on each remote node."""
        self._fetching.pop(agent, None)
        for executor in self.executors.values():
            executor.metadata(agent, text)

    def result(self, node: str, done: Operation) -> None:
        """Handle an operation result from a connected remote node."""
        connection = self.connections.get(node.lower())
        if connection is not None and connection.phase is Phase.UP:
            self._executor(node).result(done)

    def refused(self, token: int, rc: int, reason: str) -> None:
        for executor in self.executors.values():
            executor.refused(token, rc, reason)

    def cancelled(self, token: int, rc: int) -> None:
        for executor in self.executors.values():
            executor.cancelled(token, rc)

    # -- remote node events ----------------------------------------------------------------------------------

    def connection(self, node: str) -> Connection | None:
        return self.connections.get(node.lower())

    def wants_to_stop(self, node: str) -> None:
        """Handle a remote node's shutdown request by moving its resources away, unless it is in maintenance mode."""
        if node.lower() in self._maintained:
            self.ctx.log(
                "notice", f"remote node {node} is shutting down in maintenance mode; its resources keep running"
            )
            self._released[node.lower()] = None
            self.ctx.emit(AnswerRemoteStop(node, wait=False))
            return
        self.ctx.log("notice", f"remote node {node} wants to shut down")
        if (connection := self.connection(node)) is not None:
            connection.leaves = True
        self._request_shutdown(node)
        self.ctx.emit(AnswerRemoteStop(node, wait=True))

    def fenced(self, node: str) -> None:
        """Close the connection to a fenced node instead of waiting for it to time out."""
        connection = self.connection(node)
        if connection is not None and self.ctx.now - connection.since > FENCING_NOTICE_DELAY:
            connection.break_off("it was fenced")

    def timer(self, name: str) -> None:
        """Pass a timer expiry to the Pacemaker Remote connection whose node name is part of the timer's name."""
        node, _, what = name.removeprefix(TIMER).rpartition(":")
        if connection := self.connection(node):
            connection.timer(what)
