"""The transition graph and its execution state (docs/protocols/daemons.md 3.9).

A graph is a list of synapses, each of which fires its actions once all its inputs have succeeded. It has no messages or
timers: the engine takes synapses from `ready()` and reports their results.

Every resource is probed on each joining node, so a graph can have tens of thousands of actions. Handling a result must
not scan them all, or the DC would become unresponsive.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass, field
from enum import IntEnum
from heapq import heapify, heappop, heappush

from lxml import etree

from hashell.model.query.agent import read_agent
from hashell.model.replica_list import ListPlan
from hashell.model.values.scalars import integer, integer_of, is_true, scan_integer
from hashell.model.values.scores import INFINITY, score
from hashell.stack.crmd.executor.history import CONNECTION, agent_of, parameters_of
from hashell.stack.crmd.options import parse_seconds

Lane = tuple[tuple[str, ...], ...]


class Completion(IntEnum):
    """The DC's next step when a transition ends: do nothing, wait, run the scheduler again or shut down.

    If several steps are requested for one transition, the one with the highest value is taken.
    """

    DONE = 0
    WAIT = 1
    RESTART = 2
    SHUTDOWN = 3


_CHANGES = frozenset({"start", "stop", "promote", "demote", "migrate_to", "migrate_from"})
#: A resource that has waited for this many transitions goes before those that have waited for fewer.
OVERDUE = 3


class GraphError(ValueError):
    """The scheduler's answer is not a usable graph."""


@dataclass(slots=True, eq=False)
class Action:
    """One action of a transition graph. Times are in milliseconds.

    For an action on a remote node, `router` is the cluster node that is connected to it and forwards the action.
    """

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
    resource_id: str = field(init=False, default="")  # '' if this is not a resource action
    # Throttling category: "device" for fence devices, "connection" for remote connections, otherwise "".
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
        """Whether the action changes a resource's location or role."""
        return self.kind == "rsc_op" and self.task in _CHANGES

    @property
    def is_probe(self) -> bool:
        return self.kind == "rsc_op" and self.task == "monitor" and not self.interval_ms

    @property
    def is_migration(self) -> bool:
        return self.task in ("migrate_to", "migrate_from")

    @property
    def connects(self) -> bool:
        """Whether the action opens the connection to a remote node."""
        return self.counted_as == "connection" and self.task == "start"

    @property
    def fencing(self) -> str:
        """The requested fencing action: reboot, off or on (unfencing)."""
        return self.attributes.get("CRM_meta_stonith_action", "reboot")

    @property
    def removes_node(self) -> bool:
        """Whether the action fences a node, as opposed to unfencing it."""
        return self.task == "stonith" and self.fencing != "on"

    @property
    def may_outlive_transition(self) -> bool:
        """Whether the DC is allowed to end the transition while this resource action is still running.

        That is allowed for monitors, starts and promotions, and for any resource action without clone notifications.
        """
        notifies = self.task == "notify" or is_true(self.attributes.get("CRM_meta_notify"))
        return self.kind == "rsc_op" and (self.task in ("monitor", "start", "promote") or not notifies)

    @property
    def counts_toward_limit(self) -> bool:
        """Whether the action counts towards the `batch-limit` cluster option.

        Fencing actions and operations on fence devices do not count, so that they cannot delay other resources.
        """
        return self.task != "stonith" and not self.is_fence_device

    @property
    def charged_nodes(self) -> tuple[str, ...]:
        """The nodes whose job limit the action counts against: its own node, or both ends of a migration.

        A remote node's connection host only forwards the request and is not included.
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
        """The XML element that defines the resource this action operates on, or None."""
        return next((c for c in self.element if c.tag in ("primitive", "group", "clone", "bundle")), None)

    @property
    def is_fence_device(self) -> bool:
        """Whether this is an operation on a fence device resource, as opposed to fencing itself."""
        return self.counted_as == "device"


@dataclass(slots=True)
class Synapse:
    """A transition graph entry: actions that start together once their prerequisite actions have finished."""

    id: int
    priority: int
    actions: list[Action]
    inputs: tuple[int, ...]
    executed: bool = False
    missing: int = 0  #: how many inputs are not confirmed yet
    in_vain: bool = False  #: an input has failed
    outlasts_abort: bool = False
    scheduled_inputs: tuple[int, ...] = field(init=False)  #: the scheduler's orderings, to which the DC may only add

    def __post_init__(self) -> None:
        self.scheduled_inputs = self.inputs

    @property
    def confirmed(self) -> bool:
        return all(a.confirmed for a in self.actions)

    @property
    def failed(self) -> bool:
        return any(a.failed for a in self.actions)

    @property
    def is_real(self) -> bool:
        """Whether the synapse contains anything other than pseudo-actions."""
        return any(a.kind != "pseudo_event" for a in self.actions)

    @property
    def lane(self) -> Lane:
        """A key shared by synapses whose actions count against the same nodes' job limits.

        If a job limit holds back one synapse, all others with the same key can be skipped.
        """
        return tuple(
            (a.counted_as, *a.charged_nodes)
            if a.kind == "rsc_op" and not a.is_migration
            else (a.task, *a.charged_nodes)
            for a in self.actions
        )


@dataclass(slots=True)
class Transition:
    """A transition graph and the progress of its execution.

    `cluster_delay` and `stonith_timeout` are in seconds.
    """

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
    replica_plans: list[ListPlan] = field(default_factory=list)
    abort_priority: int = 0
    abort_reason: str = ""
    completion: Completion = Completion.DONE
    complete: bool = False
    setback: bool = False  # an action has failed
    refused: bool = False  #: a node would not carry out one of the actions in its present state
    held: set[int] = field(default_factory=set)  # actions that wait for their release or a newer transition
    put_off: bool = False  # a node postponed a start, which delays only its dependents
    actions: dict[int, Action] = field(init=False)
    charges: dict[str, dict[int, Action]] = field(init=False)  # running operations, by the node they count against
    _pending: dict[int, Action] = field(init=False)
    _synapses: dict[int, Synapse] = field(init=False)  # by action id
    # by action id, the indexes of the synapses that have it as an input
    _waiting: dict[int, list[int]] = field(init=False)
    _queue: ReadyQueue = field(init=False)
    _marks: deque[Synapse] = field(init=False)  # ready synapses with only pseudo-actions

    def __post_init__(self) -> None:
        self._synapses = {a.id: s for s in self.synapses for a in s.actions}
        self.actions = {a.id: a for s in self.synapses for a in s.actions}
        self.charges, self._pending = {}, {}
        self._index_synapses()

    @classmethod
    def empty(cls) -> Transition:
        """Return an empty, completed graph for use between transitions."""
        return cls(-1, [], complete=True)

    def pending(self) -> list[Action]:
        """Return the actions that were fired and are not yet confirmed."""
        return list(self._pending.values())

    def incomplete(self) -> list[Synapse]:
        return [s for s in self.synapses if not s.confirmed and not s.failed]

    def followers(self) -> dict[int, list[int]]:
        """Map each action id to the ids of the actions that directly depend on it."""
        found: dict[int, list[int]] = {}
        for synapse in self.synapses:
            for number in synapse.inputs:
                found.setdefault(number, []).extend(action.id for action in synapse.actions)
        return found

    def has_changed_something(self) -> bool:
        """Return whether this transition has started, stopped or moved a resource without any action failing."""
        done = [action for action in self.actions.values() if action.executed]
        return any(action.is_change for action in done) and not any(action.failed for action in done)

    def abort(self, priority: int, completion: Completion, reason: str) -> None:
        """Abort the transition, so that actions below the given priority no longer start.

        `completion` is the DC's next step when the transition ends. After several aborts, the most drastic step wins:
        shutting down, then rerunning the scheduler, then waiting.
        """
        self.abort_priority = max(self.abort_priority, priority)
        if completion > self.completion:
            self.completion, self.abort_reason = completion, reason

    def prioritize(
        self, failing: Collection[str], urgent: Collection[str] = (), age: Callable[[Action], int] = lambda _: 0
    ) -> None:
        """Sort a transition's synapses so that the most important actions run first.

        Starts of the `urgent` resources come first, followed by ordinary actions. Recurring monitors and operations on
        fence devices come next. Actions of the `failing` resources come last.

        The order matters because an overloaded node runs only one action at a time. Starting a service is then more
        important than starting a monitor, and a fence device works even before it is started. A failure aborts the
        transition, so a resource that always fails would block everything sorted after it.

        For the same reason, no place is permanent. `age(action)` is the number of transitions for which the action's
        resource has waited. Overdue resources follow the urgent starts, and they and the failing ones go oldest first.
        """

        def turn(synapse: Synapse) -> tuple[int, int]:
            waited = max(map(age, synapse.actions), default=0)
            is_failing = any(action.resource_id in failing for action in synapse.actions)
            is_urgent = any(action.task == "start" and action.resource_id in urgent for action in synapse.actions)
            if is_urgent and not is_failing:
                return -2, 0
            if waited >= OVERDUE:
                return -1, -waited
            if is_failing:
                return 2, -waited
            return int(any(action.interval_ms or action.is_fence_device for action in synapse.actions)), 0

        self.synapses.sort(key=turn)
        self._index_synapses()

    def _index_synapses(self) -> None:
        """Prepare the graph for execution: index which synapses wait for each action, and queue the ready ones."""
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

    def release(self, actions: Iterable[Action]) -> None:
        """Let held actions fire. A fencing that is ready does so even if the transition has been aborted."""
        released = self.held.intersection(action.id for action in actions)
        self.held -= released
        for place, synapse in enumerate(self.synapses):
            if not synapse.missing and any(action.id in released for action in synapse.actions):
                if any(action.removes_node for action in synapse.actions):
                    synapse.priority = INFINITY
                self._now_ready(place, synapse)

    def ready(self, allowed: Callable[[Action], bool]) -> Iterator[Synapse]:
        """Yield the transition graph's synapses that can fire now, and mark them as executed.

        If the caller confirms an action while iterating, the confirmation takes effect within the same loop.
        Pseudo-actions come first, because they may unblock actions of higher priority. Fencing is exempt from
        `batch-limit`.
        """
        yield from self._fire_pseudo_synapses()
        full = self._is_batch_full()
        for place in self._queue.walk():
            synapse = self.synapses[place]
            if self._never_fires(synapse):
                self._queue.take()
            elif not (full and any(a.counts_toward_limit for a in synapse.actions)) and all(
                allowed(a) for a in synapse.actions if a.kind != "pseudo_event"
            ):
                self._queue.take()
                synapse.executed = True
                yield synapse
                yield from self._fire_pseudo_synapses()
                full = self._is_batch_full()

    def _fire_pseudo_synapses(self) -> Iterator[Synapse]:
        """Yield the ready synapses that have only pseudo-actions, including those unblocked along the way."""
        while self._marks:
            synapse = self._marks.popleft()
            if not self._never_fires(synapse):
                synapse.executed = True
                yield synapse

    def _is_batch_full(self) -> bool:
        return 0 < self.batch_limit <= sum(a.counts_toward_limit for a in self._pending.values())

    def _never_fires(self, synapse: Synapse) -> bool:
        """Return whether a transition graph synapse must be skipped although its prerequisites have finished.

        This applies if it was already handled, is delayed, is cut off by an abort, or depends on a failed action.
        """
        if synapse.executed or synapse.confirmed or synapse.failed:
            return True
        if self.held and any(action.id in self.held for action in synapse.actions):
            return True
        is_cut_off = synapse.priority < self.abort_priority and synapse.is_real and not synapse.outlasts_abort
        return synapse.in_vain or is_cut_off

    def is_past_abort(self, action: Action) -> bool:
        """Return whether an action can fire only because it outlasts the transition's abort."""
        synapse = self._synapses[action.id]
        return synapse.outlasts_abort and synapse.priority < self.abort_priority

    def execute(self, action: Action) -> None:
        """Mark the action as fired, and count it against its nodes' job limits until it is confirmed."""
        inputs = self._synapses[action.id].scheduled_inputs
        assert all(self.actions[id].confirmed for id in inputs), f"{action.key} would skip an ordering of the scheduler"
        action.executed = True
        if not action.confirmed:
            self._pending[action.id] = action
            if action.kind == "rsc_op":
                for node in action.charged_nodes:
                    self.charges.setdefault(node, {})[action.id] = action

    def confirm(self, action: Action) -> None:
        """Mark the action as finished or abandoned, and queue the synapses that become ready."""
        if action.confirmed:
            return
        action.confirmed = True
        if self._pending.pop(action.id, None) and action.kind == "rsc_op":
            for node in action.charged_nodes:
                self.charges[node].pop(action.id, None)
        for place in self._waiting.get(action.id, ()):
            synapse = self.synapses[place]
            synapse.missing -= 1
            if not synapse.missing:
                self._now_ready(place, synapse)

    def fail(self, action: Action) -> Synapse:
        """Mark a transition graph action as failed, and return the synapse that contains it.

        Synapses that wait for the action will be skipped, except those with priority INFINITY.
        """
        action.failed = True
        for place in self._waiting.get(action.id, ()):
            self.synapses[place].in_vain = self.synapses[place].priority < INFINITY
        return self._synapses[action.id]

    def check_invariants(self) -> None:
        """Raise AssertionError if the cached counters disagree with the actions' states."""
        pending = {number for number, action in self.actions.items() if action.executed and not action.confirmed}
        assert pending == set(self._pending), "the pending set does not match the actions' states"
        for synapse in self.synapses:
            met = sum(number in self.actions and self.actions[number].confirmed for number in synapse.inputs)
            assert synapse.missing == len(synapse.inputs) - met, (
                f"synapse {synapse.id} has a wrong count of missing inputs"
            )


def unpack(element: etree._Element, source: str = "") -> Transition:
    """Parse a `<transition_graph>`. Raises GraphError naming the invalid part."""
    if element.tag != "transition_graph":
        raise GraphError(f"expected transition_graph, got {element.tag}")
    number, _ = scan_integer(element.get("transition_id"))
    if number is None:
        raise GraphError(f"transition_graph has no usable transition_id ({element.get('transition_id')!r})")
    try:
        replica_plans = ListPlan.read_all(element)
    except (ValueError, TypeError) as error:
        raise GraphError(f"the plan for a list of current replicas is unusable: {error}") from None
    return Transition(
        number,
        [_parse_synapse(child) for child in element.iterchildren("synapse")],
        source=source,
        cluster_delay=parse_seconds(element.get("cluster-delay"), 60),
        stonith_timeout=parse_seconds(element.get("fencing-timeout") or element.get("stonith-timeout"), 60),
        batch_limit=score(element.get("batch-limit"), 0),
        migration_limit=score(element.get("migration-limit"), -1),
        failed_start_offset=element.get("failed-start-offset", "INFINITY"),
        failed_stop_offset=element.get("failed-stop-offset", "INFINITY"),
        recheck_by=integer(element.get("recheck-by")),
        replica_plans=replica_plans,
    )


def _parse_synapse(element: etree._Element) -> Synapse:
    actions = [_parse_action(a) for s in element.iterchildren("action_set") for a in s if isinstance(a.tag, str)]
    inputs = [_action_id(a) for i in element.iterchildren("inputs") for t in i.iterchildren("trigger") for a in t]
    return Synapse(integer(element.get("id")), score(element.get("priority")), actions, tuple(inputs))


def _parse_action(element: etree._Element) -> Action:
    if element.tag not in ("rsc_op", "pseudo_event", "crm_event"):
        raise GraphError(f"the transition graph has an unknown action type: {element.tag}")
    return Action(
        _action_id(element),
        str(element.tag),
        element.get("operation", ""),
        element.get("operation_key", ""),
        element.get("on_node", ""),
        element.get("on_node_uuid", ""),
        element.get("router_node", ""),
        element,
        parameters_of(element),
    )


def _action_id(element: etree._Element) -> int:
    number = integer_of(element, "id", -1)
    if number < 0:
        raise GraphError(f"action {element.get('operation_key')} has no usable id ({element.get('id')!r})")
    return number


class ReadyQueue:
    """A priority queue of the transition graph synapses whose prerequisites are complete.

    Most of them wait because their nodes are at the limit of parallel jobs. Synapses that count against the same nodes'
    limits share a sub-queue, called a lane. If one is throttled, the rest of its lane is skipped without a scan.
    """

    def __init__(self) -> None:
        self._lanes: dict[Lane, list[int]] = {}
        self._heads: list[tuple[int, Lane]] = []  # entries still ahead of the current walk
        self._here: tuple[int, Lane] = (-1, ())
        self._missed: list[tuple[int, Lane]] = []  # added after the walk had passed their index

    def add(self, place: int, lane: Lane) -> None:
        """Queue a synapse that is ready to run, given its index `place` in the transition graph.

        A loop that is iterating over the queue picks up the new synapse, unless the loop has already passed that index.
        """
        if place < self._here[0]:
            self._missed.append((place, lane))
        else:
            heappush(self._lanes.setdefault(lane, []), place)
            heappush(self._heads, (place, lane))

    def walk(self) -> Iterator[int]:
        """Yield the indexes of the runnable transition graph synapses in ascending order.

        The caller must call `take()` for each synapse that it runs. If it does not take a synapse, the iteration skips
        all later synapses that are subject to the same job limits.
        """
        for place, lane in self._missed:
            heappush(self._lanes.setdefault(lane, []), place)
        self._missed = []
        self._here = (-1, ())
        self._heads = [(places[0], lane) for lane, places in self._lanes.items()]
        heapify(self._heads)
        while self._heads:
            head = heappop(self._heads)
            place, lane = head
            if head != self._here and lane in self._lanes and self._lanes[lane][0] == place:
                self._here = head
                yield place

    def take(self) -> None:
        """Remove the current synapse from the queue of ready synapses.

        Call this only while iterating over the queue.
        """
        _, lane = self._here
        places = self._lanes[lane]
        heappop(places)
        if places:
            heappush(self._heads, (places[0], lane))
        else:
            del self._lanes[lane]
