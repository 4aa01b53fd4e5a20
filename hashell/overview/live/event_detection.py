"""Derives cluster events from status snapshots and operation history, and finds when each problem began."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from hashell.model.events import Event, EventId
from hashell.model.operation import TransitionKey
from hashell.model.operation.failure_records import read_reason, read_result
from hashell.model.operation.history import is_failure
from hashell.model.query.agent import read_agent
from hashell.model.result_codes import describe_agent_result
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer
from hashell.status.dashboard.board import Board, ResourceView, failure_text
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.problem_detection import MAINTENANCE, NO_DC, NO_QUORUM

if TYPE_CHECKING:
    from lxml import etree

    from hashell.client.fencing.history import FencingEvent

# Maximum difference in seconds between two fencers' timestamps for the same event.
CLOCK_TOLERANCE = 2
# The order in which one transition applies these actions to a resource.
_TASKS = ("demote", "migrate_to", "migrate_from", "stop", "start", "promote")
# The `Problem.state` that each event begins.
_STATES = {EventId.DC_LOST: NO_DC, EventId.QUORUM_LOST: NO_QUORUM, EventId.MAINTENANCE_STARTED: MAINTENANCE}
_FENCING = {"success": EventId.FENCING_SUCCEEDED, "failed": EventId.FENCING_FAILED}


def events_between(old: Board, new: Board, when: float, cib: etree._Element | None = None) -> list[Event]:
    """Compare two cluster status snapshots and return the changes as events.

    `when` is the time of the newer snapshot, and is used for events that have no timestamp of their own. `cib` is the
    CIB of the newer snapshot. If it is given, an instance whose history was merely erased, as by `resource refresh`, is
    not reported as stopped.
    """
    found = [*_cluster(old, new, when), *_tickets(old, new, when), *_nodes(old, new, when)]
    found += _resources(old, new, when, cib)
    known = {(f.resource, f.node, f.operation, f.when) for f in old.failures}
    for f in new.failures:
        if (f.resource, f.node, f.operation, f.when) not in known:
            text = failure_text(f.operation, f.resource, f.node, f.result, f.reason)
            fields = {"resource": f.resource, "action": f.operation, "node": f.node, "result": f.result}
            found.append(Event(EventId.OPERATION_FAILED, fields, text, min(f.when or when, when), True))
    added, _ = compare_fencing(old.fencing, new.fencing)
    found += [_fencing(event, min(event.moment or when, when)) for event in added]
    return found


def compare_fencing(
    old: Iterable[FencingEvent], new: Iterable[FencingEvent]
) -> tuple[list[FencingEvent], list[FencingEvent]]:
    """Return the entries that were added to a fencing history and those that were removed, oldest first.

    Entries have no id, and each fencer records its own completion time. An entry that replaces an equal one of nearly
    the same time is therefore the same fencing. An entry that appears beside it is another fencing.
    """
    before = {(event.moment, _fencing_key(event)): event for event in old}
    after = {(event.moment, _fencing_key(event)): event for event in new}
    removed = sorted(before.keys() - after.keys())
    added = []
    for moment, key in sorted(after.keys() - before.keys()):
        for old_moment, old_key in removed:
            if old_key == key and abs(moment - old_moment) <= CLOCK_TOLERANCE:
                removed.remove((old_moment, old_key))
                break
        else:
            added.append(after[moment, key])
    return added, [before[entry] for entry in removed]


def _fencing_key(event: FencingEvent) -> tuple[str, str, str, str, bool]:
    return event.target, event.action, event.state, event.origin, event.by_hand


def _fencing(event: FencingEvent, when: float) -> Event:
    words = {"success": "succeeded", "failed": "FAILED", "pending": "began"}.get(event.state, event.state)
    text = f"fencing ({event.action}) of {event.target} {words}, requested by {event.origin}"
    if event.by_hand:
        text = f"{event.target} {event.done}, on {event.origin}: no fence device was used"
    elif event.reason:
        text += f": {event.reason}"
    event_id = EventId.FENCING_CONFIRMED if event.by_hand else _FENCING.get(event.state, EventId.FENCING_REQUESTED)
    return event_id.create(text, when=when, bad=event.state != "success", node=event.target, action=event.action)


def _report_resource(when: float, name: str, text: str, bad: bool = False) -> Event:
    return EventId.RESOURCE_CHANGED.create(text, when=when, bad=bad, resource=name)


def _report_node(when: float, name: str, text: str, bad: bool = False, state: str = "") -> Event:
    return EventId.NODE_CHANGED.create(text, when=when, bad=bad, node=name, state=state)


def _cluster(old: Board, new: Board, when: float) -> Iterator[Event]:
    if new.dc and old.dc != new.dc:
        yield EventId.DC_ELECTED.create(f"{new.dc} became the DC", when=when, node=new.dc)
    if old.dc and not new.dc:
        yield EventId.DC_LOST.create("there is no DC", when=when, bad=True)
    if new.have_quorum and not old.have_quorum:
        yield EventId.QUORUM_GAINED.create("quorum gained", when=when)
    if old.have_quorum and not new.have_quorum:
        yield EventId.QUORUM_LOST.create("quorum LOST", when=when, bad=True)
    if new.maintenance and not old.maintenance:
        yield EventId.MAINTENANCE_STARTED.create("maintenance mode on", when=when)
    if old.maintenance and not new.maintenance:
        yield EventId.MAINTENANCE_ENDED.create("maintenance mode off", when=when)
    # Only the epoch counts, because the cluster raises admin_epoch by itself after a node leaves.
    if old.version[1] != new.version[1]:
        version = ".".join(map(str, new.version))
        yield EventId.CONFIGURATION_CHANGED.create(
            f"configuration changed to version {version}", when=when, version=version
        )


def _tickets(old: Board, new: Board, when: float) -> Iterator[Event]:
    for name in sorted({*old.granted_tickets, *new.granted_tickets}):
        was, now = _describe_ticket(old, name), _describe_ticket(new, name)
        if was != now:
            yield EventId.TICKET_CHANGED.create(f"ticket {name}: {was} → {now}", when=when, ticket=name, status=now)


def _describe_ticket(board: Board, name: str) -> str:
    if name in board.standby_tickets:
        return "standby"
    return "granted" if name in board.granted_tickets else "revoked"


def _nodes(old: Board, new: Board, when: float) -> Iterator[Event]:
    before = {node.name: node.state for node in old.nodes}
    for node in new.nodes:
        was = before.pop(node.name, None)
        if was is None:
            yield _report_node(when, node.name, f"{node.name} is new: {node.state}")
        elif was != node.state:
            bad = node.state in ("offline", "UNCLEAN")
            yield _report_node(when, node.name, f"{node.name}: {was} → {node.state}", bad, node.state)
    for name in before:
        yield _report_node(when, name, f"{name} was removed")


def _resources(old: Board, new: Board, when: float, cib: etree._Element | None) -> Iterator[Event]:
    same = set(map(id, old.resources)) & set(map(id, new.resources))  # snapshots share unchanged views
    changed = [[r for r in board.resources if r.kind == "primitive" and id(r) not in same] for board in (old, new)]
    clones = {r.id for views in changed for r in views if r.key != r.id}
    before, after = (_by_place(views, clones) for views in changed)
    toggled = {n.name for n in old.nodes if n.maintenance} ^ {n.name for n in new.nodes if n.maintenance}
    for place, r in after.items():
        was = before.pop(place, None)
        if was == r:
            continue
        name, node = place
        if was is None and r.next_action == "probe" and not node:  # its state is not known yet
            yield _report_resource(when, name, f"{name} is new")
        elif was is not None and _differs_only_in_maintenance(was, r):
            # The cluster or the node has an event of its own.
            if old.maintenance == new.maintenance and not toggled.intersection(r.nodes):
                mode = "on" if r.maintenance or r.part_in_maintenance else "off"
                yield _report_resource(when, name, f"{name}: maintenance {mode}")
        elif was is None:
            yield _report_resource(
                when, name, f"{name}{':' if node else ' is new:'} {_describe_state(r, node)}", r.problem
            )
        elif (was.state != r.state or was.nodes != r.nodes) and _describe_state(was, node) != _describe_state(r, node):
            yield _report_resource(when, name, f"{name}: {_describe_change(was, r, node)}", r.problem)
        elif was.problem != r.problem and not r.next_action:  # an imminent start gets its own event
            where = f" on {r.nodes[0]}" if r.replication else ""
            yield _report_resource(
                when,
                name,
                f"{name}{where} {'has a problem' if r.problem else 'has recovered'}: {', '.join(r.flags()) or r.state}",
                r.problem,
            )
        elif was.managed != r.managed:
            yield _report_resource(when, name, f"{name} is {'managed again' if r.managed else 'unmanaged'}")
    if before:
        yield from _removal_events(before, old, new, when, _find_erased(before, new, cib) if cib is not None else ())


def _differs_only_in_maintenance(was: ResourceView, now: ResourceView) -> bool:
    is_toggled = (was.maintenance or was.part_in_maintenance) != (now.maintenance or now.part_in_maintenance)
    return is_toggled and (was.role, was.nodes, was.problem) == (now.role, now.nodes, now.problem)


def _describe_change(was: ResourceView, now: ResourceView, node: str) -> str:
    """Describe how a resource's state changed between two status snapshots.

    The CIB records a reload as a start. If a running resource is starting again on the same node, the text therefore
    says that this is either a reload or a restart.
    """
    if was.serves and now.role == "Starting" and not now.failed and was.nodes == now.nodes:
        return f"reload on {node or ' '.join(now.nodes)} (or a restart whose stop was not seen)"
    return f"{_describe_state(was, node)} → {_describe_state(now, node)}"


def _by_place(views: Iterable[ResourceView], clones: Collection[str]) -> dict[tuple[str, str], ResourceView]:
    """Index resource states by a key that is stable across status snapshots.

    The key is (id, ""), or (id, node) for anonymous clones, whose instance numbers can change.
    """
    return {(r.id, node): r for r in views for node in (r.nodes if r.id in clones else ("",))}


def _find_erased(places: Iterable[tuple[str, str]], new: Board, cib: etree._Element) -> set[tuple[str, str]]:
    """Return the (resource, node) pairs whose history on an online node was erased, and which will be probed again."""
    online = {node.name for node in new.nodes if node.state not in ("offline", "UNCLEAN")}
    known = {
        (base_name(history.get("id", "")), state.get("uname"))
        for state in cib.iterfind("status/node_state")
        for history in state.iterfind("lrm/lrm_resources/lrm_resource")
    }
    return {(name, node) for name, node in places if node in online and (base_name(name), node) not in known}


def _removal_events(
    places: Iterable[tuple[str, str]], old: Board, new: Board, when: float, forgotten: Collection[tuple[str, str]]
) -> Iterator[Event]:
    """Yield events for resources that disappeared between two status snapshots.

    These are stopped or reprobed clone instances, and deleted resources.
    """
    wholes = {r.key: r for r in new.resources if not r.depth}
    within: dict[str, str] = {}
    whole = ""
    for r in old.resources:
        whole = whole if r.depth else r.key
        within[r.id] = whole
    told: set[str] = set()
    for name, node in places:
        top = wholes.get(within[name])
        if top is not None and (name, node) in forgotten:
            yield _report_resource(when, name, f"{name}: Unknown on {node}")
        elif top is not None and node:
            yield _report_resource(when, name, f"{name}: Stopped on {node}", top.inactive and not top.next_action)
        elif name not in told:
            told.add(name)
            yield _report_resource(when, name, f"{name} was removed")


def _describe_state(view: ResourceView, node: str = "") -> str:
    """Describe a resource's state and location, showing FAILED instead of the role if it has failed."""
    role = "FAILED" if view.failed and view.nodes else view.state
    return f"{role} on {node or ' '.join(view.nodes)}" if view.nodes else role


def events_of(cib: etree._Element, board: Board, most: int = 300) -> list[Event]:
    """Return the `most` recent events in the operation and fencing histories, oldest first."""
    done: list[tuple[tuple[int, int, int], Event]] = []
    for state in cib.iterfind("status/node_state"):
        node = state.get("uname") or state.get("id") or ""
        for lrm in state.iterfind("lrm/lrm_resources/lrm_resource"):
            done += [
                (_operation_order(op), event)
                for op in lrm.iterchildren("lrm_rsc_op")
                if (event := _operation(op, lrm, node))
            ]
    done.sort(key=lambda pair: (pair[0], pair[1].kind, pair[1].subject, pair[1].text))
    fencing = sorted((_fencing(f, f.moment) for f in board.fencing), key=lambda event: event.text)
    found = [*fencing, *(event for _, event in done)]
    return sorted(found, key=lambda event: event.when)[-most:]


def _operation_order(op: etree._Element) -> tuple[int, int, int]:
    """Return a sort key for operations in the same second, so that a start is not shown before the preceding stop."""
    key, task = TransitionKey.parse(op.get("transition-key")), op.get("operation")
    return (
        key.transition if key else 0,
        _TASKS.index(task) if task in _TASKS else len(_TASKS),
        integer(op.get("call-id")),
    )


def _operation(op: etree._Element, lrm: etree._Element, node: str) -> Event | None:
    when, task = integer(op.get("last-rc-change")), op.get("operation") or ""
    rc, status = integer(op.get("rc-code"), -1), integer(op.get("op-status"), -1)
    name = lrm.get("id") or ""
    if when <= 0 or status == -1:
        return None
    if is_failure(op):
        text = failure_text(task, name, node, read_result(op), read_reason(op))
        return EventId.OPERATION_FAILED.create(text, when=when, bad=True, resource=name, action=task, node=node)
    if task == "monitor":
        return None
    called = f"the device {name}" if read_agent(lrm).is_fencing else name
    text = f"{task} of {called} on {node}: {describe_agent_result(rc, status)}"
    return EventId.OPERATION_RESULT.create(text, when=when, bad=rc != 0, resource=name, action=task, node=node)


def add_start_times(
    problems: Iterable[Problem], events: Sequence[Event], before: Iterable[Problem] = (), now: int = 0
) -> list[Problem]:
    """Return the cluster's problems or notices, each annotated with the time at which it began.

    `before` holds the items from the previous status snapshot. An item that was already there keeps its time. A new
    item without a time gets that of the event that caused it. A problem can also get the time of the last adverse event
    on the same node or resource.

    A notice that still has no time gets `now`, in epoch seconds. Pass 0 as `now` unless the previous snapshot is
    recent, because the notice may have begun long ago.
    """
    began = {(e.kind, e.subject, ""): int(e.when) for e in events if e.bad and e.subject}
    began |= {(e.kind, e.subject, state): int(e.when) for e in events if (state := _STATES.get(e.id, e["state"]))}
    known = {problem_identity(p): p for p in before if p.since}
    found = []
    for p in problems:
        if earlier := known.get(problem_identity(p)):
            # A new stop or node loss resets the time, but a repeated failure continues the same problem.
            own = p.since if p.notice or p.kind == "node" else 0
            found.append(replace(p, since=max(own, earlier.since), by=p.by or earlier.by))
            continue
        event = 0 if p.last or (p.notice and not p.state) else began.get((p.kind, p.subject, p.state), 0)
        found.append(replace(p, since=p.since or event or (now if p.notice else 0)))
    return found


def problem_identity(problem: Problem) -> tuple[str, ...]:
    """Return a key that identifies a problem across snapshots, even if an outage spreads to another node."""
    state = problem.state or (problem.what if problem.kind == "cluster" else "")
    return problem.kind, problem.subject, state, "" if problem.down else problem.node, problem.remedy
