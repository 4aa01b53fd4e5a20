"""A transition graph as data and the rules of its progress (docs/reference/daemons.md 3.9).

A graph is a list of synapses; each fires its actions once all its inputs are confirmed and none has failed. The graph
knows nothing of messages or timers: the transitioner asks `ready()` what may fire and reports what became of it.

Each node that joins has every resource probed, so a graph may have tens of thousands of actions. A result must not cost
a walk through all of them: the DC would be deaf meanwhile.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field
from enum import IntEnum

from lxml import etree

from hashell.model.query.agents import read_agent
from hashell.model.scores import INFINITY, score
from hashell.model.values import integer, integer_of, scan_integer
from hashell.stack.crmd.executor.history import CONNECTION, agent_of
from hashell.stack.crmd.options import seconds
from hashell.stack.crmd.transition.ready_queue import Lane, ReadyQueue


class Completion(IntEnum):
    """What follows when the graph is done; a stronger wish replaces a weaker one."""

    DONE = 0
    WAIT = 1
    RESTART = 2
    SHUTDOWN = 3


_CHANGES = frozenset({"start", "stop", "promote", "demote", "migrate_to", "migrate_from"})


class GraphError(ValueError):
    """The scheduler's answer is not a usable graph."""


@dataclass(slots=True)
class Action:
    """One action of a graph. Timeouts and intervals in ms; `router` carries out what is meant for a remote node."""

    id: int
    kind: str
    task: str
    key: str
    node: str
    node_id: str
    router: str
    element: etree._Element
    attributes: dict[str, str]
    executed: bool = False
    confirmed: bool = False
    failed: bool = False
    asked_at: float = 0.0  #: when fencing was requested, seconds of the monotonic clock
    resource_id: str = field(init=False, default="")  #: '' for what is no action of a resource
    #: It is counted among its like: a "device" for fencing, a "connection" to a remote node, or all others ("").
    counted_as: str = field(init=False, default="")

    def __post_init__(self) -> None:
        resource = self.resource
        if resource is None:
            return
        self.resource_id = resource.get("id", "")
        if read_agent(resource).is_fencing:
            self.counted_as = "device"
        elif agent_of(resource) == CONNECTION:
            self.counted_as = "connection"

    @property
    def runs_on(self) -> str:
        """The cluster node that is asked to carry the action out."""
        return self.router or self.node

    @property
    def is_change(self) -> bool:
        """Does it end with a resource being somewhere else, or in another role?"""
        return self.kind == "rsc_op" and self.task in _CHANGES

    @property
    def is_probe(self) -> bool:
        return self.kind == "rsc_op" and self.task == "monitor" and not self.interval_ms

    @property
    def is_migration(self) -> bool:
        return self.task in ("migrate_to", "migrate_from")

    @property
    def connects(self) -> bool:
        """Does it open the connection to a remote node?"""
        return self.counted_as == "connection" and self.task == "start"

    @property
    def fencing(self) -> str:
        """What a fencing action asks for: reboot, off, or on, which gives a node its disks back."""
        return self.attributes.get("CRM_meta_stonith_action", "reboot")

    @property
    def removes_node(self) -> bool:
        """Has it a node fenced? Unfencing is asked for in the same way."""
        return self.task == "stonith" and self.fencing != "on"

    @property
    def is_weighed(self) -> bool:
        """Does it count among what the nodes may do at once? Fencing and its devices hold up no service."""
        return self.task != "stonith" and not self.is_fence_device

    @property
    def burdened(self) -> tuple[str, ...]:
        """The nodes an operation is charged to: where it runs; for migrations source and target.

        The node that has the connection to a remote one only passes on what is to be done there.
        """
        if self.is_migration:
            ends = (self.attributes.get(f"CRM_meta_migrate_{end}", "") for end in ("source", "target"))
            return tuple(node for node in ends if node)
        return (self.node,)

    @property
    def timeout_ms(self) -> int:
        return integer(self.attributes.get("CRM_meta_timeout"))

    @property
    def start_delay_ms(self) -> int:
        return integer(self.attributes.get("CRM_meta_start_delay"))

    @property
    def interval_ms(self) -> int:
        return integer(self.attributes.get("CRM_meta_interval"))

    @property
    def target_rc(self) -> int:
        return integer(self.attributes.get("CRM_meta_op_target_rc"))

    @property
    def no_wait(self) -> bool:
        return self.attributes.get("CRM_meta_op_no_wait") == "true"

    @property
    def resource(self) -> etree._Element | None:
        """The resource element inside a resource action."""
        return next((c for c in self.element if c.tag in ("primitive", "group", "clone", "bundle")), None)

    @property
    def is_fence_device(self) -> bool:
        """Is it a device that is started or stopped? Fencing itself is no action of a resource."""
        return self.counted_as == "device"


@dataclass(slots=True)
class Synapse:
    """Actions that fire together after their inputs."""

    id: int
    priority: int
    actions: list[Action]
    inputs: tuple[int, ...]
    executed: bool = False
    missing: int = 0  #: how many inputs are not confirmed yet
    in_vain: bool = False  #: an input has failed

    @property
    def confirmed(self) -> bool:
        return all(a.confirmed for a in self.actions)

    @property
    def failed(self) -> bool:
        return any(a.failed for a in self.actions)

    @property
    def is_real(self) -> bool:
        """Does any node have to do something for it?"""
        return any(a.kind != "pseudo_event" for a in self.actions)

    @property
    def lane(self) -> Lane:
        """The same for all that wait for the same nodes to have less to do."""
        return tuple(
            (a.counted_as, *a.burdened) if a.kind == "rsc_op" and not a.is_migration else (a.task, *a.burdened)
            for a in self.actions
        )


@dataclass(slots=True)
class Transition:
    """A graph in execution. `cluster_delay` and `stonith_timeout` in seconds."""

    id: int
    synapses: list[Synapse]
    source: str = ""
    cluster_delay: float = 60.0
    stonith_timeout: float = 60.0
    batch_limit: int = 0
    migration_limit: int = -1
    failed_start_offset: str = "INFINITY"
    failed_stop_offset: str = "INFINITY"
    recheck_by: int = 0
    abort_priority: int = 0
    abort_reason: str = ""
    completion: Completion = Completion.DONE
    complete: bool = False
    setback: bool = False  #: something that was tried has failed
    refused: bool = False  #: a node would not carry out one of the actions in its present state
    #: Actions that hold up no newer decision. Those that are not fired yet never will be; the others' results are news.
    unawaited: set[int] = field(default_factory=set)
    put_off: bool = False  #: a node would not start something yet, which holds up only what comes after that
    actions: dict[int, Action] = field(init=False)
    charges: dict[str, dict[int, Action]] = field(init=False)  #: the operations that burden each node now
    _pending: dict[int, Action] = field(init=False)
    _synapses: dict[int, Synapse] = field(init=False)  #: of each action
    _waiting: dict[int, list[int]] = field(init=False)  #: the places of the synapses that have an action as input
    _queue: ReadyQueue = field(init=False)
    _marks: deque[Synapse] = field(init=False)  #: ready, and nothing but pseudo events

    def __post_init__(self) -> None:
        self._synapses = {a.id: s for s in self.synapses for a in s.actions}
        self.actions = {a.id: a for s in self.synapses for a in s.actions}
        self.charges, self._pending = {}, {}
        self._line_up()

    @classmethod
    def empty(cls) -> Transition:
        """A graph that is already complete: the state between transitions."""
        return cls(-1, [], complete=True)

    def pending(self) -> list[Action]:
        """What was asked for and not answered yet."""
        return list(self._pending.values())

    def incomplete(self) -> list[Synapse]:
        return [s for s in self.synapses if not s.confirmed and not s.failed]

    def followers(self) -> dict[int, list[int]]:
        """By the number of an action, the numbers of those that have it as an input."""
        found: dict[int, list[int]] = {}
        for synapse in self.synapses:
            for number in synapse.inputs:
                found.setdefault(number, []).extend(action.id for action in synapse.actions)
        return found

    def has_changed_something(self) -> bool:
        """Whether a resource was started, stopped or moved, and nothing has failed."""
        done = [action for action in self.actions.values() if action.executed]
        return any(action.is_change for action in done) and not any(action.failed for action in done)

    def abort(self, priority: int, completion: Completion, reason: str) -> None:
        """Let nothing below `priority` start any more; the strongest wish for what follows is kept."""
        if priority > self.abort_priority:
            self.abort_priority = priority
        if completion > self.completion:
            self.completion, self.abort_reason = completion, reason

    def put_in_order(self, failing: Collection[str], urgent: Collection[str] = ()) -> None:
        """Of what is ready, let recurring monitors and fence devices have their turn after all others, and these
        resources at the end. The starts of the `urgent` ones come first.

        While nodes are overloaded one action runs at a time: users wait for the next service, not for the first
        monitor of the last one, nor for a fence device, which fences also before it is started. And as a failure ends
        the transition, what fails each time and comes first would keep everything behind it from ever starting.
        """

        def turn(synapse: Synapse) -> int:
            if failing and any(action.resource_id in failing for action in synapse.actions):
                return 2
            if urgent and any(action.task == "start" and action.resource_id in urgent for action in synapse.actions):
                return -1
            return int(any(action.interval_ms or action.is_fence_device for action in synapse.actions))

        self.synapses.sort(key=turn)
        self._line_up()

    def _line_up(self) -> None:
        """Count what each synapse waits for; what waits for nothing is ready."""
        self._waiting, self._queue, self._marks = {}, ReadyQueue(), deque()
        for place, synapse in enumerate(self.synapses):
            synapse.missing = len(synapse.inputs)
            for number in synapse.inputs:
                self._waiting.setdefault(number, []).append(place)
            if not synapse.missing:
                self._now_ready(place, synapse)

    def _now_ready(self, place: int, synapse: Synapse) -> None:
        if synapse.is_real:
            self._queue.add(place, synapse.lane)
        else:
            self._marks.append(synapse)

    def ready(self, allowed: Callable[[Action], bool]) -> Iterator[Synapse]:
        """Synapses that fire now, in their order; a confirmation between two steps counts at once.

        Fencing burdens no node: the limit neither delays it nor makes others wait for it. What only marks that
        something has been reached goes first: a service may wait for it that has its turn before what is ready.
        """
        yield from self._reached()
        full = self._full()
        for place in self._queue.walk():
            synapse = self.synapses[place]
            if self._never_fires(synapse):
                self._queue.take()
            elif not (full and any(a.is_weighed for a in synapse.actions)) and all(
                allowed(a) for a in synapse.actions if a.kind != "pseudo_event"
            ):
                self._queue.take()
                synapse.executed = True
                yield synapse
                yield from self._reached()
                full = self._full()

    def _reached(self) -> Iterator[Synapse]:
        """The synapses of pseudo events alone, as long as one lets the next go."""
        while self._marks:
            synapse = self._marks.popleft()
            if not self._never_fires(synapse):
                synapse.executed = True
                yield synapse

    def _full(self) -> bool:
        return 0 < self.batch_limit <= sum(a.is_weighed for a in self._pending.values())

    def _never_fires(self, synapse: Synapse) -> bool:
        """Its inputs are confirmed, but it is too late for it."""
        if synapse.executed or synapse.confirmed or synapse.failed:
            return True
        if self.unawaited and any(action.id in self.unawaited for action in synapse.actions):
            return True
        return synapse.in_vain or synapse.priority < self.abort_priority and synapse.is_real

    def execute(self, action: Action) -> None:
        """The action is asked for: it burdens its nodes until it is confirmed."""
        action.executed = True
        if not action.confirmed:
            self._pending[action.id] = action
            if action.kind == "rsc_op":
                for node in action.burdened:
                    self.charges.setdefault(node, {})[action.id] = action

    def confirm(self, action: Action) -> None:
        """The action is done, or nobody waits for it any more."""
        if action.confirmed:
            return
        action.confirmed = True
        if self._pending.pop(action.id, None) and action.kind == "rsc_op":
            for node in action.burdened:
                self.charges[node].pop(action.id, None)
        for place in self._waiting.get(action.id, ()):
            synapse = self.synapses[place]
            synapse.missing -= 1
            if not synapse.missing:
                self._now_ready(place, synapse)

    def fail(self, action: Action) -> Synapse:
        """Mark an action failed; its dependents are not fired, unless of infinite priority."""
        action.failed = True
        for place in self._waiting.get(action.id, ()):
            self.synapses[place].in_vain = self.synapses[place].priority < INFINITY
        return self._synapses[action.id]

    def check_invariants(self) -> None:
        """Raises AssertionError when what is counted is not what is."""
        pending = {number for number, action in self.actions.items() if action.executed and not action.confirmed}
        assert pending == set(self._pending), "actions are pending that nobody waits for, or the reverse"
        for synapse in self.synapses:
            met = sum(number in self.actions and self.actions[number].confirmed for number in synapse.inputs)
            assert synapse.missing == len(synapse.inputs) - met, f"synapse {synapse.id} waits for the wrong number"


def unpack(element: etree._Element, source: str = "") -> Transition:
    """A `<transition_graph>` as a Transition. Raises GraphError with the place of what is wrong."""
    if element.tag != "transition_graph":
        raise GraphError(f"expected transition_graph, got {element.tag}")
    number, _ = scan_integer(element.get("transition_id"))
    if number is None:
        raise GraphError(f"transition_graph has no usable transition_id ({element.get('transition_id')!r})")
    return Transition(
        number,
        [_synapse(child) for child in element.iterchildren("synapse")],
        source=source,
        cluster_delay=seconds(element.get("cluster-delay"), 60),
        stonith_timeout=seconds(element.get("fencing-timeout") or element.get("stonith-timeout"), 60),
        batch_limit=score(element.get("batch-limit"), 0),
        migration_limit=score(element.get("migration-limit"), -1),
        failed_start_offset=element.get("failed-start-offset", "INFINITY"),
        failed_stop_offset=element.get("failed-stop-offset", "INFINITY"),
        recheck_by=integer(element.get("recheck-by")),
    )


def _synapse(element: etree._Element) -> Synapse:
    actions = [_action(a) for s in element.iterchildren("action_set") for a in s if isinstance(a.tag, str)]
    inputs = [_action_id(a) for i in element.iterchildren("inputs") for t in i.iterchildren("trigger") for a in t]
    return Synapse(integer(element.get("id")), score(element.get("priority")), actions, tuple(inputs))


def _action(element: etree._Element) -> Action:
    if element.tag not in ("rsc_op", "pseudo_event", "crm_event"):
        raise GraphError(f"unknown kind of action {element.tag}")
    attributes = element.find("attributes")
    found = dict(attributes.items()) if attributes is not None else {}
    for extra in attributes.iterchildren("param") if attributes is not None else ():
        found[extra.get("name", "")] = extra.get("value", "")
    return Action(
        _action_id(element),
        str(element.tag),
        element.get("operation", ""),
        element.get("operation_key", ""),
        element.get("on_node", ""),
        element.get("on_node_uuid", ""),
        element.get("router_node", ""),
        element,
        {str(k): str(v) for k, v in found.items()},
    )


def _action_id(element: etree._Element) -> int:
    number = integer_of(element, "id", -1)
    if number < 0:
        raise GraphError(f"action {element.get('operation_key')} has no usable id ({element.get('id')!r})")
    return number
