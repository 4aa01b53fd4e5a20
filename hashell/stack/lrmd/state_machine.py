"""The executor's sans-I/O core: clients, their requests, and result notifications.

Every message gets a call ID from one counter (docs/protocols/ipc.md 3.6). An exec request is answered immediately with
its ID, and its result follows as an event. `queues.py` schedules the operations.

Inputs arrive through `client_request`, `agent_ended`, `failure_suspected` and `timer`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from lxml import etree

from hashell.model.diagnostics import quote_for_log
from hashell.model.operation import Operation, OperationResult
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import replace_invalid_xml
from hashell.model.values.scalars import integer
from hashell.ra.agent_types import AgentId, AgentJob
from hashell.stack.effects import Effect, FetchMetadata, LogLine, ReplyClient, SendEvent
from hashell.stack.lrmd.effects import RunAlert
from hashell.stack.lrmd.operation import Phase, QueuedOperation, Resource
from hashell.stack.lrmd.queues import Queues
from hashell.stack.wire.lrmd import messages
from hashell.stack.wire.lrmd.messages import DROP_RECURRING, NOTIFY_ORIG_ONLY

# Requests that only the current connection host of a remote node may make.
_RESOURCE_CHANGES = ("lrmd_rsc_register", "lrmd_rsc_unregister", "lrmd_rsc_exec", "lrmd_rsc_cancel")


@dataclass
class _Client:
    id: str
    host: bool = False  # a cluster node connected to this remote node
    privileged: bool = True  # only these get broadcast results, whose parameters may be passwords
    name: str = ""  #: '' until it has registered
    displaced: bool = False  # a host whose connection another host has taken over


@dataclass(frozen=True)
class _Request:
    client: _Client
    id: int
    element: etree._Element
    call_id: int
    now: float
    options: int

    @property
    def resource_id(self) -> str | None:
        rsc = messages.find(self.element, "lrmd_rsc")
        return rsc.get("lrmd_rsc_id") if rsc is not None else None

    @property
    def agent(self) -> AgentId | None:
        rsc = messages.find(self.element, "lrmd_rsc")
        return messages.read_agent(rsc) if rsc is not None else None


class Executor:
    """The state of one executor. `started` is its monotonic start time, for the uptime reported to clients."""

    def __init__(self, started: float = 0.0, node_start_state: str = "") -> None:
        self._started = started
        self._start_state = node_start_state
        self._call_id = 0
        self._clients: dict[str, _Client] = {}
        self._left: list[str] = []  # disconnected cluster nodes whose connection another node took over
        self._queues = Queues(self._notify_result)
        self.resources = self._queues.resources  #: the registered resources by id
        self._alerts: dict[int, QueuedOperation] = {}
        self._alerts_told = 0
        self._wait_for_metadata: dict[AgentId, list[_Request]] = {}
        self._handlers: dict[str, Callable[[_Request], list[Effect]]] = {
            "lrmd_rsc_info": self._info,
            "lrmd_rsc_register": self._register,
            "lrmd_rsc_unregister": self._unregister,
            "lrmd_rsc_exec": self._exec,
            "lrmd_rsc_cancel": self._cancel,
            "lrmd_rsc_poke": self._poke,
            "lrmd_get_recurring": self._get_recurring,
            "lrmd_alert_exec": self._alert,
            "lrmd_rsc_metadata": self._metadata,
        }

    # --- clients

    def connected(self, client: str, *, host: bool = False, privileged: bool = True) -> list[Effect]:
        """Register a client that has connected to the executor daemon (lrmd).

        `host` is True if the client is a cluster node that manages this node through Pacemaker Remote.
        """
        self._clients[client] = _Client(client, host, privileged)
        return []

    def client_closed(self, client: str, now: float) -> list[Effect]:
        """Remove a disconnected executor client, and cancel the recurring operations that it requested.

        This affects only resources registered with the drop-recurring option. On a remote node, a cluster node's
        operations continue if another cluster node has taken over the connection.
        """
        effects: list[Effect] = []
        known = self._clients.pop(client, None)
        if known is None:
            return effects
        gone = [client]
        if known.host:
            self._left.append(client)
            if any(other.host for other in self._clients.values()):
                return effects
            gone, self._left = self._left, []
        for resource in self.resources.values():
            if resource.options & DROP_RECURRING:
                for op in resource.recurring():
                    if op.client in gone:
                        effects += self._queues.cancel(resource, op)
                effects += self._queues.advance(resource, now)
        return effects

    def client_request(self, client: str, request_id: int, element: etree._Element, now: float) -> list[Effect]:
        """Handle one client request."""
        known = self._clients.get(client)
        if known is None:
            return [LogLine("warning", f"ignored an executor request from unknown client {client}")]
        op = element.get("lrmd_op") or ""
        self._call_id += 1
        request = _Request(known, request_id, element, self._call_id, now, integer(element.get("lrmd_callopt")))
        if op == "register":
            return self._sign_on(request)
        if op == "lrmd_check":
            return []
        if known.displaced and op in _RESOURCE_CHANGES:
            # A partition can delay a request until long after the new host has probed the resources.
            text = f"refused {op} from {quote_for_log(known.name)}: another cluster node has taken over the connection"
            return [LogLine("warning", text), self._reply(request, -messages.EACCES)]
        handler = self._handlers.get(op)
        if handler is None:
            text = f"unknown operation {quote_for_log(op)} from {known.name or known.id}"
            return [LogLine("warning", text), self._reply(request, -messages.EOPNOTSUPP)]
        return handler(request)

    def refuse(self, client: str, request_id: int, *, denied: bool) -> list[Effect]:
        """Reject a client request as not permitted (EACCES) or as unsupported (EOPNOTSUPP)."""
        return self.acknowledge(client, request_id, -(messages.EACCES if denied else messages.EOPNOTSUPP))

    def acknowledge(self, client: str, request_id: int, rc: int = 0) -> list[Effect]:
        """Reply with only a return code to a client request that was handled outside the executor's state machine."""
        self._call_id += 1
        return [ReplyClient(client, request_id, messages.reply("process_lrmd_message", rc, self._call_id))]

    def _reply(self, request: _Request, rc: int, origin: str = "process_lrmd_message") -> ReplyClient:
        return ReplyClient(request.client.id, request.id, messages.reply(origin, rc, request.call_id))

    def _broadcast(self, element: etree._Element) -> list[Effect]:
        return [SendEvent(c.id, element) for c in self._clients.values() if c.name]

    def _sign_on(self, request: _Request) -> list[Effect]:
        client, element = request.client, request.element
        version = element.get("lrmd_protocol_version") or ""
        major = integer(version.split(".")[0], 0)
        rc = 0 if major >= 1 else -messages.EPROTO
        answer = messages.reply("process_lrmd_signon", rc, request.call_id)
        answer.set("lrmd_op", "register")
        answer.set("lrmd_clientid", client.id)
        answer.set("lrmd_protocol_version", messages.PROTOCOL_VERSION)
        answer.set("uptime", str(max(0, int(request.now - self._started))))
        if self._start_state:
            answer.set("node_start_state", self._start_state)
        effects: list[Effect] = [ReplyClient(request.client.id, request.id, answer)]
        if rc == 0:
            client.name = element.get("lrmd_clientname") or client.id
            effects += self._notify_new_client(client, takes_over=element.get("lrmd_is_ipc_provider") == "true")
        return effects

    def _notify_new_client(self, new: _Client, *, takes_over: bool) -> list[Effect]:
        """Notify the executor's existing clients that a new client has connected.

        On a Pacemaker Remote node, one of them may be the cluster node that holds the remote connection. It is notified
        only if the new client takes that connection over (`takes_over`). An unexpected notification would make it fence
        the remote node.
        """
        others = [c for c in self._clients.values() if c.name and c is not new and (takes_over or not c.host)]
        for other in others:
            other.displaced |= other.host and new.host
        return [SendEvent(c.id, messages.new_client_notify()) for c in others]

    # --- resources

    def _info(self, request: _Request) -> list[Effect]:
        resource = self.resources.get(request.resource_id or "")
        if resource is None:
            return [self._reply(request, -messages.ENODEV, "process_lrmd_get_rsc_info")]
        answer = messages.reply("process_lrmd_get_rsc_info", 0, request.call_id)
        answer.set("lrmd_rsc_id", resource.id)
        messages.describe_agent(answer, resource.agent)
        return [ReplyClient(request.client.id, request.id, answer)]

    def _register(self, request: _Request) -> list[Effect]:
        name, agent = request.resource_id, request.agent
        if agent is None or not name:
            text = "cannot register a resource without an id, class and type"
            return [LogLine("warning", text), self._reply(request, -messages.EINVAL)]
        effects: list[Effect] = []
        old = self.resources.get(name)
        if old is not None and old.agent == agent:
            old.options = request.options
        else:
            self.resources[name] = Resource(name, agent, request.options)
            if old is not None:
                effects += self._queues.cancel_all(old)
        effects.append(self._reply(request, 0))
        return effects + self._broadcast(messages.generic_notify(0, request.call_id, "lrmd_rsc_register", name))

    def _unregister(self, request: _Request) -> list[Effect]:
        name = request.resource_id
        if not name:
            return [self._reply(request, -messages.ENODEV)]
        # As in Pacemaker, unregistering an unknown resource succeeds, and clients wait for the event.
        resource = self.resources.pop(name, None)
        rc = -messages.EINPROGRESS if resource is not None and resource.active else 0
        effects = self._queues.cancel_all(resource) if resource is not None else []
        effects.append(self._reply(request, rc))
        return effects + self._broadcast(messages.generic_notify(rc, request.call_id, "lrmd_rsc_unregister", name))

    def _poke(self, request: _Request) -> list[Effect]:
        event = messages.generic_notify(0, request.call_id, "lrmd_rsc_poke", "")
        return [self._reply(request, 0), *self._broadcast(event)]

    def _get_recurring(self, request: _Request) -> list[Effect]:
        wanted = request.resource_id
        if wanted is not None and wanted not in self.resources:
            return [self._reply(request, -messages.ENODEV, "process_lrmd_get_recurring")]
        answer = messages.reply("process_lrmd_get_recurring", 0, request.call_id)
        for resource in self.resources.values():
            if wanted in (None, resource.id):
                item = etree.SubElement(answer, "lrmd_rsc", {"lrmd_rsc_id": resource.id})
                for op in resource.recurring():
                    found = etree.SubElement(item, "lrmd_rsc_op", {"lrmd_rsc_action": op.action})
                    found.set("lrmd_rsc_interval", str(op.interval_ms))
                    found.set("lrmd_timeout", str(op.timeout_ms))
        return [ReplyClient(request.client.id, request.id, answer)]

    # --- operations

    def _operation(self, request: _Request) -> tuple[Resource, Operation] | int:
        """Parse a client's request to the executor into (registered resource, operation).

        Return the error code EINVAL instead for an incomplete request, or ENODEV for an unregistered resource.
        """
        rsc = messages.find(request.element, "lrmd_rsc")
        op = messages.read_operation(rsc) if rsc is not None else None
        if op is None or not op.resource:
            return messages.EINVAL
        resource = self.resources.get(op.resource)
        if resource is None:
            return messages.ENODEV
        return (resource, op) if op.action else messages.EINVAL

    def _exec(self, request: _Request) -> list[Effect]:
        found = self._operation(request)
        if isinstance(found, int):
            return [self._reply(request, -found)]
        resource, op = found
        queued = self._asked(request, op)
        return [self._reply(request, request.call_id), *self._queues.add(resource, queued, request.now)]

    @staticmethod
    def _asked(request: _Request, op: Operation) -> QueuedOperation:
        return QueuedOperation(
            op.resource,
            op.action,
            op.interval_ms,
            op.transition_key,
            parameters=op.parameters,
            timeout_ms=op.timeout_ms,
            start_delay_ms=op.start_delay_ms,
            call_id=request.call_id,
            client=request.client.id,
            options=request.options,
        )

    def _cancel(self, request: _Request) -> list[Effect]:
        found = self._operation(request)
        if isinstance(found, int):
            return [self._reply(request, -found)]
        resource, wanted = found
        for op in resource.operations():
            if op.cancelled or not op.matches(wanted.action, wanted.interval_ms):
                continue
            if op.phase == Phase.ACTIVE and not op.recurring and op.action != "migrate_to":
                continue
            effects = [self._reply(request, 0), *self._queues.cancel(resource, op)]
            return effects + self._queues.advance(resource, request.now)
        return [self._reply(request, -messages.EOPNOTSUPP)]

    def agent_ended(self, run: int, result: OperationResult, now: float, wall: float) -> list[Effect]:
        """Record and report the result of a finished resource or alert agent.

        `wall` is the current time in epoch seconds.
        """
        alert = self._alerts.pop(run, None)
        if alert is not None:
            return self._alert_finished(alert, result, now, wall)
        effects = self._queues.finished(run, result, now, wall)
        return (
            [LogLine("debug", f"ignoring an agent result that matches no running operation (id {run})")]
            if effects is None
            else effects
        )

    def _notify_result(self, op: QueuedOperation, kind: str = "lrmd_rsc_exec") -> list[Effect]:
        """Send a resource operation's result to all registered, privileged clients of the executor.

        If the request had the option NOTIFY_ORIG_ONLY, only the requesting client gets the result.
        """
        event = messages.result_event(op, kind)
        if op.options & NOTIFY_ORIG_ONLY:
            return [SendEvent(op.client, event)] if op.client in self._clients else []
        return [SendEvent(c.id, event) for c in self._clients.values() if c.name and c.privileged]

    def timer(self, name: str, now: float) -> list[Effect]:
        """Handle an expired timer."""
        return self._queues.timer(name, now)

    def fencer_lost(self, now: float) -> list[Effect]:
        """Handle the loss of the fencer connection."""
        return self._queues.fencer_lost(now)

    def failure_suspected(self, name: str, cause: str, now: float) -> list[Effect]:
        """Handle an event that suggests that a resource has failed, by bringing its recurring monitor forward."""
        resource = self.resources.get(name)
        return [] if resource is None else self._queues.bring_monitor_forward(resource, cause, now)

    def list_running(self) -> list[AgentJob]:
        """Return the recurring monitors that have last found their resource running."""
        return self._queues.list_running()

    # --- alerts and metadata

    def _alert(self, request: _Request) -> list[Effect]:
        alert = messages.find(request.element, "lrmd_alert")
        path = (alert.get("lrmd_alert_path") or "") if alert is not None else ""
        if alert is None or not path.startswith("/"):
            return [
                LogLine("warning", "cannot run an alert agent whose path is not absolute"),
                self._reply(request, -messages.EINVAL),
            ]
        parameters, timeout = messages.read_parameters(alert), integer(alert.get("lrmd_timeout"), 30000)
        name = alert.get("lrmd_alert_id") or ""
        op = self._asked(request, Operation(name, "alert", parameters=parameters, timeout_ms=timeout))
        op.serial, op.queued_at, op.started_at = self._queues.next_serial(), request.now, request.now
        self._alerts[op.serial] = op
        self._alerts_told += 1
        parameters["CRM_alert_node_sequence"] = str(self._alerts_told)
        return [self._reply(request, request.call_id), RunAlert(op.serial, path, timeout / 1000, parameters, name)]

    def _alert_finished(self, op: QueuedOperation, result: OperationResult, now: float, wall: float) -> list[Effect]:
        op.ended(replace(result, output=""), now, wall)
        effects: list[Effect] = []
        if result.rc or result.status != ExecStatus.DONE:
            reason = result.reason or result.output.strip()[-200:] or f"it returned {result.rc}"
            effects.append(LogLine("warning", f"alert {op.resource} failed: {reason}"))
        return effects + self._notify_result(op, "lrmd_alert_exec")

    def _metadata(self, request: _Request) -> list[Effect]:
        agent = request.agent
        if agent is None:
            return [self._reply(request, -messages.EINVAL)]
        waiting = self._wait_for_metadata.setdefault(agent, [])
        waiting.append(request)
        return [FetchMetadata(agent)] if len(waiting) == 1 else []

    def metadata(self, agent: AgentId, text: str | None, reason: str = "") -> list[Effect]:
        """Answer the requests waiting for an agent's metadata. On failure, `text` is None and `reason` is set."""
        return [self._metadata_reply(request, agent, text, reason) for request in self._wait_for_metadata.pop(agent)]

    def _metadata_reply(self, request: _Request, agent: AgentId, text: str | None, reason: str) -> Effect:
        rc = 0 if text is not None else -messages.ENODEV
        answer = messages.reply("process_lrmd_rsc_metadata", rc, request.call_id)
        messages.describe_agent(answer, agent)
        if reason:
            answer.set("lrmd_rsc_exit_reason", replace_invalid_xml(reason))
        if text is not None:
            etree.SubElement(answer, "lrmd_calldata").text = replace_invalid_xml(text)
        return ReplyClient(request.client.id, request.id, answer)

    def check_invariants(self) -> None:
        """Raise AssertionError if the queues are inconsistent."""
        self._queues.check_invariants()
