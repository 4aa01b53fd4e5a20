"""The controller's in-memory record of a node's resources: registrations, history and running operations.

Pure. The node uploads this history when it joins (docs/protocols/daemons.md 3.4 step 6).
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace

from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.model.operation import PENDING, Operation, TransitionKey
from hashell.model.operation.history import AgentTraits, record
from hashell.model.operation.unfinished import AT_JOIN, TASKS, mark_in_progress
from hashell.model.query.agent import read_agent
from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import AgentId

# The agent of remote node connections, which the controller implements itself.
CONNECTION = AgentId("ocf", "pacemaker", "remote")
# Actions whose parameters become those of the running resource.
_TAKE_PARAMETERS = frozenset({"start", "migrate_from", "reload", "reload-agent", "monitor"})
# Parameter that names the container or virtual machine resource in which a resource runs.
CONTAINER = "CRM_meta_container"


def agent_of(resource: etree._Element) -> AgentId:
    """Return the class, provider and type of a resource element's agent."""
    return AgentId(*read_agent(resource))


def parameters_of(request: etree._Element) -> dict[str, str]:
    """Return the parameters of a `rsc_op`: the attributes and `<param>` children of its `<attributes>`."""
    attributes = request.find("attributes")
    if attributes is None:
        return {}
    found = {str(k): str(v) for k, v in attributes.items()}
    found.update((p.get("name", ""), p.get("value", "")) for p in attributes.iterchildren("param"))
    return found


def _as_stop(last: Operation) -> Operation:
    """Build the history entry of a successful stop from a resource's last operation.

    The expected exit code in the transition key becomes 0 too. Otherwise a stop built from a probe that expected "not
    running" would look like a failure.
    """
    key = TransitionKey.parse(last.transition_key)
    expecting = str(key._replace(target_rc=0)) if key else last.transition_key
    result = replace(last.result, rc=0, status=ExecStatus.DONE)
    return replace(last, action="stop", transition_key=expecting, result=result)


@dataclass(slots=True)
class Resource:
    """A resource registered with the executor, and its relevant operation results."""

    id: str
    agent: AgentId
    last: Operation | None = None
    before: Operation | None = None  # last operation before it migrated away; the CIB keeps both
    failed: Operation | None = None
    recurring: dict[str, Operation] = field(default_factory=dict)
    parameters: Mapping[str, str] | None = None  # those it runs with; None if never seen here
    traits: AgentTraits = field(default_factory=AgentTraits)
    container: str = ""  # the only record of its container once both are unconfigured
    written: dict[str, etree._Element] = field(default_factory=dict)  # remote nodes only: history entries by id

    def element(self) -> etree._Element:
        """Build an `<lrm_resource>` without operations."""
        element = etree.Element("lrm_resource", {"id": self.id, "class": self.agent.klass})
        if self.agent.provider:
            element.set("provider", self.agent.provider)
        element.set("type", self.agent.type)
        if self.container:
            element.set("container", self.container)
        return element

    def remember(self, op: Operation) -> None:
        """Record an operation result in the resource's in-memory history.

        A successful stop clears the recurring operations. The last failure is kept even after a later success.
        """
        if op.result.status == ExecStatus.CANCELLED:
            self.recurring.pop(op.key, None)
            return
        if op.failed:
            self.failed = op
        if op.interval_ms:
            self.recurring[op.key] = op
            return
        if op.action == "migrate_to" and self.last is not None and self.last.action != "migrate_to":
            self.before = self.last
        if op.action == "demote" and self.failed and self.last and self.last.action == "promote":
            # This entry overwrites the promotion, and a demotion alone resolves no failure.
            op.recovered_by = self.last.call_id if self.last.call_id > self.failed.call_id else 0
        self.last = op
        if op.action in _TAKE_PARAMETERS:
            self.parameters = op.parameters
        if op.action == "stop" and not op.failed:
            self.recurring.clear()

    def history(self, node: str) -> etree._Element:
        """Build the `<lrm_resource>` with this resource's operation history, to send to the DC at a join.

        The entries are marked as coming from a join, so that the DC does not count their failures a second time.

        If the resource has migrated away, the start before the migration is included. Without it, the scheduler would
        treat an older failure as current. For a remote connection resource, that would get the remote node fenced.
        """
        element = self.element()
        origin = AT_JOIN
        if self.failed:
            element.extend(record(self.failed, node, origin, self.traits, with_id=f"{self.id}_last_failure_0"))
        last = self.last
        if last is not None and last.action == "migrate_to" and not last.failed and self.before is not None:
            element.extend(record(last, node, origin, self.traits))
            last = self.before
        if last is not None:
            element.extend(record(last, node, origin, self.traits, with_id=f"{self.id}_last_0"))
        for key in sorted(self.recurring):
            if not self.recurring[key].failed:
                element.extend(record(self.recurring[key], node, origin, self.traits, with_id=key))
        return element

    @property
    def started(self) -> bool:
        """Whether the last operation was a successful start."""
        return self.last is not None and self.last.action == "start" and not self.last.failed

    @property
    def active(self) -> bool:
        """Whether the resource may be running here, according to its last result."""
        if self.last is None:
            return False
        if self.last.action == "stop" and not self.last.failed:
            return False
        if self.last.action == "monitor" and self.last.result.rc == 7:
            return False
        return not (self.last.action == "migrate_to" and self.last.result.rc == 0)


class ExecutorState:
    """Resources and running operations of this node."""

    def __init__(self) -> None:
        self.resources: dict[str, Resource] = {}
        self.registered: dict[str, AgentId] = {}  # registered by a previous controller
        self.inherited: dict[str, etree._Element] = {}  # `<lrm_resource>` of those that were running
        self.going: set[str] = set()  # inherited ones that may be stopping, until the DC knows of our shutdown
        self.running: dict[int, Operation] = {}

    def resource(self, rsc_id: str, agent: AgentId, *, begins: bool) -> tuple[Resource, bool]:
        """Return the controller's record of a resource, creating it if needed, and whether it was created.

        `agent` is the currently configured agent, and `begins` is true if the resource is about to be started. A
        running resource must be monitored and stopped by the agent that started it. A change of agent therefore takes
        effect only when the resource is next started.

        The old agent is also kept if the DC orders a start while the resource is already started or starting. The
        operation history then shows the DC which agent must stop the resource.
        """
        known = self.resources.get(rsc_id)
        if known is None and not begins:
            agent = self.registered.get(rsc_id, agent)
        if known is not None and (
            known.agent == agent or not begins or known.started or self.find_pending_start(rsc_id)
        ):
            return known, False
        self.resources[rsc_id] = Resource(rsc_id, agent)
        return self.resources[rsc_id], True

    def find(self, done: Operation) -> int | None:
        """Return the request id of the running resource operation that a result belongs to, or None."""
        for token, op in self.running.items():
            if op.transition_key == done.transition_key and op.key == done.key:
                return token
        return None

    def operations_of(self, rsc_id: str) -> list[tuple[int, Operation]]:
        return [(token, op) for token, op in self.running.items() if op.resource == rsc_id]

    def forget(self, rsc_id: str) -> None:
        """Drop a resource with its history; results still to come are no longer recorded."""
        self.resources.pop(rsc_id, None)
        self.registered.pop(rsc_id, None)
        self.inherited.pop(rsc_id, None)
        for _, op in self.operations_of(rsc_id):
            op.removed = True

    def _has_result(self, rsc_id: str) -> bool:
        return rsc_id in self.resources and self.resources[rsc_id].last is not None

    def list_unprobed(self, but: Collection[str] = ()) -> list[str]:
        """Return the resources that a previous controller process registered and whose state is unknown.

        Resource ids listed in `but` are ignored.
        """
        return [id for id in self.registered if not (self._has_result(id) or id in self.inherited or id in but)]

    def list_unhandled_inherited(self) -> list[str]:
        """Return the resources left by the previous controller process that still await a probe or other result."""
        return [id for id in self.inherited if not self._has_result(id)]

    def active(self) -> list[str]:
        return [r.id for r in self.resources.values() if r.active]

    def find_pending_start(self, rsc_id: str) -> Operation | None:
        """Return the resource's start operation if one is in progress."""
        return next((op for _, op in self.operations_of(rsc_id) if op.action == "start"), None)

    def begun(self) -> list[str]:
        """Return the resources that are active or starting."""
        return [r.id for r in self.resources.values() if r.active or self.find_pending_start(r.id)]

    def history(self, node_id: str, node: str, without: Collection[str] = ()) -> etree._Element:
        """Build the operation history (`<lrm>`) that this node sends to the DC when it joins.

        Resources listed in `without` are reported as stopped.
        """
        lrm = etree.Element("lrm", id=node_id)
        resources = etree.SubElement(lrm, "lrm_resources")
        for rsc_id in sorted(self.resources):
            resource = replace(self.resources[rsc_id])
            going = "stop" if rsc_id in without else ""
            for _, op in self.operations_of(rsc_id):
                if op.action in TASKS and not op.removed:
                    going = going or op.action
                elif op.action == "start":
                    resource.last = replace(op, result=PENDING)  # the next DC must not start it elsewhere
            if rsc_id in without and resource.last:
                resource = Resource(rsc_id, resource.agent, _as_stop(resource.last))
            if resource.last or resource.failed or resource.recurring:
                resources.append(resource.history(node))
                if going:
                    mark_in_progress(resources[-1], going)
        told = {element.get("id"): element for element in resources}
        for rsc_id in self.list_unhandled_inherited():
            if rsc_id not in told:
                resources.append(copy_tree(self.inherited[rsc_id]))
            elif told[rsc_id].find(f"*[@id='{rsc_id}_last_0']") is None:
                told[rsc_id].extend(copy_tree(self.inherited[rsc_id]))
        return lrm
