"""What this node's controller remembers of its resources: registrations, histories, operations under way.

Pure bookkeeping; the history it keeps is what a node uploads when it joins (docs/reference/daemons.md 3.4 step 6).
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace

from lxml import etree

from hashell.model.agentcodes import ExecStatus
from hashell.model.document import copy_tree
from hashell.model.operation import PENDING, Operation, TransitionKey
from hashell.model.operation.history import AgentTraits, record
from hashell.model.operation.unfinished import AT_JOIN, TASKS, mark
from hashell.model.query.agents import read_agent
from hashell.ra.agent import AgentId

#: What the controller does itself: connections to remote nodes.
CONNECTION = AgentId("ocf", "pacemaker", "remote")
#: Only after these does a resource run with the parameters that the agent was called with.
_TAKE_PARAMETERS = frozenset({"start", "migrate_from", "reload", "reload-agent", "monitor"})
#: Parameter of what runs in a machine that is a resource itself: the id of that.
CONTAINER = "CRM_meta_container"


def agent_of(resource: etree._Element) -> AgentId:
    """The agent that a `<primitive>` names."""
    return AgentId(*read_agent(resource))


def _as_stop(last: Operation) -> Operation:
    """A stop that has succeeded. With the key of a probe, which had expected to find nothing, it would have failed."""
    key = TransitionKey.parse(last.transition_key)
    expecting = str(key._replace(target_rc=0)) if key else last.transition_key
    result = replace(last.result, rc=0, status=ExecStatus.DONE)
    return replace(last, action="stop", transition_key=expecting, result=result)


@dataclass(slots=True)
class Resource:
    """One resource as the executor knows it, with the results that matter."""

    id: str
    agent: AgentId
    last: Operation | None = None
    before: Operation | None = None  #: what was last when it moved to another node: the CIB keeps both
    failed: Operation | None = None
    recurring: dict[str, Operation] = field(default_factory=dict)
    parameters: Mapping[str, str] | None = None  #: with which it runs; None when nobody has seen it here
    traits: AgentTraits = field(default_factory=AgentTraits)
    container: str = ""  #: when both are removed from the configuration, nobody else knows what it belongs to
    written: dict[str, etree._Element] = field(default_factory=dict)  #: on a remote node: its records, by their ids

    def element(self) -> etree._Element:
        """An `<lrm_resource>` without operations."""
        element = etree.Element("lrm_resource", {"id": self.id, "class": self.agent.klass})
        if self.agent.provider:
            element.set("provider", self.agent.provider)
        element.set("type", self.agent.type)
        if self.container:
            element.set("container", self.container)
        return element

    def remember(self, op: Operation) -> None:
        """Keep a result for the history; a stop ends the recurring ones, a newer success leaves the failure."""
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
        self.last = op
        if op.action in _TAKE_PARAMETERS:
            self.parameters = op.parameters
        if op.action == "stop" and not op.failed:
            self.recurring.clear()

    def history(self, node: str) -> etree._Element:
        """An `<lrm_resource>` with everything known, marked as an upload so that nothing is counted twice.

        When it has moved away, its start is told as well: the scheduler would take a failure from before that for one
        of now, and have a remote node fenced whose connection has moved.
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
        """Whether the last thing that was done with it is a start that succeeded."""
        return self.last is not None and self.last.action == "start" and not self.last.failed

    @property
    def active(self) -> bool:
        """False when the last result says the resource is stopped or was never started here."""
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
        self.registered: dict[str, AgentId] = {}  #: what the executor knew before us: it has outlived a controller
        self.inherited: dict[str, etree._Element] = {}  #: the `<lrm_resource>` of those that it had running
        self.going: set[str] = set()  #: those of them that it may have been stopping, until the DC knows that we go
        self.running: dict[int, Operation] = {}

    def resource(self, rsc_id: str, agent: AgentId, *, begins: bool) -> tuple[Resource, bool]:
        """The entry of a resource and whether it is new. `agent` is that of the present configuration.

        That may be another one by now than the agent with which the resource runs, which alone can look after it and
        stop it. So only what begins to run is given to the new one, and only when no other start has been made: whoever
        orders a second one does not know of the first, and reads in its record which agent has to stop it.
        """
        known = self.resources.get(rsc_id)
        if known is None and not begins:
            agent = self.registered.get(rsc_id, agent)
        if known is not None and (known.agent == agent or not begins or known.started or self.starting(rsc_id)):
            return known, False
        self.resources[rsc_id] = Resource(rsc_id, agent)
        return self.resources[rsc_id], True

    def find(self, done: Operation) -> int | None:
        """The token of the running operation that a result belongs to."""
        for token, op in self.running.items():
            if (op.key, op.transition_key) == (done.key, done.transition_key):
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

    def unprobed(self, but: Collection[str] = ()) -> bool:
        """Whether an earlier controller has left resources, other than these, of which the DC knows nothing yet."""
        return any(not (self._has_result(id) or id in self.inherited or id in but) for id in self.registered)

    def untouched(self) -> list[str]:
        """What an earlier controller had running, and this one has not dealt with."""
        return [id for id in self.inherited if not self._has_result(id)]

    def active(self) -> list[str]:
        return [r.id for r in self.resources.values() if r.active]

    def starting(self, rsc_id: str) -> Operation | None:
        """Its start, while that is under way."""
        return next((op for _, op in self.operations_of(rsc_id) if op.action == "start"), None)

    def begun(self) -> list[str]:
        """What is active, or will be in a moment."""
        return [r.id for r in self.resources.values() if r.active or self.starting(r.id)]

    def history(self, node_id: str, node: str, without: Collection[str] = ()) -> etree._Element:
        """The `<lrm>` element of a join confirmation. Those in `without` are told as stopped."""
        lrm = etree.Element("lrm", id=node_id)
        resources = etree.SubElement(lrm, "lrm_resources")
        for rsc_id in sorted(self.resources):
            resource = replace(self.resources[rsc_id])
            going = "stop" if rsc_id in without else ""
            for _, op in self.operations_of(rsc_id):
                if op.action in TASKS and not op.removed:
                    going = going or op.action
                elif op.action == "start":
                    resource.last = replace(op, result=PENDING)  # whoever decides next must not start it elsewhere
            if rsc_id in without and resource.last:
                resource = Resource(rsc_id, resource.agent, _as_stop(resource.last))
            if resource.last or resource.failed or resource.recurring:
                resources.append(resource.history(node))
                if going:
                    mark(resources[-1], going)
        told = {element.get("id"): element for element in resources}
        for rsc_id in self.untouched():
            if rsc_id not in told:
                resources.append(copy_tree(self.inherited[rsc_id]))
            elif told[rsc_id].find(f"*[@id='{rsc_id}_last_0']") is None:
                told[rsc_id].extend(copy_tree(self.inherited[rsc_id]))
        return lrm
