"""The states that commands request, and whether the cluster has reached them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

from hashell.model.diagnostics import HashellError
from hashell.model.query.fencing import has_watchdog_fencing
from hashell.model.values.ids import base_name

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.grammar.editable_cib import Cib
    from hashell.status.dashboard.board import Board, ResourceView

_NOT_PROMOTED = "is not promoted"


class State(Enum):
    """A target state that a command can request for a resource or node, such as started or standby."""

    CONFIGURED = auto()  #: running or stopped as its configuration specifies, unless it is unmanaged
    STARTED = auto()
    STOPPED = auto()
    PROMOTED = auto()
    UNPROMOTED = auto()
    ON_NODE = auto()
    OFF_NODE = auto()
    COMPLETE = auto()  #: as CONFIGURED, if any part of the resource is active
    CLEAN = auto()  #: as CONFIGURED, and no failure is recorded
    STANDBY = auto()  #: the node runs no resources
    ONLINE = auto()  #: the node is not in standby
    NODE_READY = auto()  #: the node is not in maintenance
    READY = auto()  #: the resource or, without a name, the cluster is not in maintenance


class Goal(NamedTuple):
    """A state that a resource or node is expected to reach after a command.

    node: for the states ON_NODE and OFF_NODE, the node that the resource should reach or leave. For CLEAN, the
    only node that counts, if any.
    """

    name: str
    state: State
    node: str = ""


class UnmetGoal(NamedTuple):
    """A state that a command requested, such as a resource being started, but the cluster has not reached.

    `is_pending` is true if the cluster is expected to reach it without further commands.
    """

    name: str
    message: str
    is_pending: bool = False
    node: str = ""  #: the node that the resource should have reached


def derive_goals(before: _Element, after: _Element) -> list[Goal]:
    """Return the target state to wait for, for each resource that a CIB change adds or modifies."""
    old = _read_definitions(before)
    return [Goal(name, State.CONFIGURED) for name, new in _read_definitions(after).items() if new != old.get(name)]


def _read_definitions(cib: _Element) -> dict[str, object]:
    from hashell.grammar.syntax_tree import RESOURCES
    from hashell.model.query import CibQuery

    query = CibQuery(cib)
    return {
        each.get("id", ""): (
            query.agent(each),
            dict(query.parameters(each)),
            dict(query.attributes(each, "meta_attributes")),
        )
        for section in cib.iterfind("configuration/resources")
        for each in section.iter(*RESOURCES)
    }


def find_unmet_goals(cib: Cib, board: Board, goals: Iterable[Goal]) -> list[UnmetGoal]:
    """Return the requested resource and node states that the cluster has not reached.

    The result is empty if ACLs hide part of the cluster status, because nothing can be concluded then.
    """
    if board.partial:
        return []
    trees = _index_subtrees(board)
    for top in cib.section("resources"):
        for member in top.iterdescendants("primitive", "group"):  # the board omits the members of an inactive clone
            trees.setdefault(member.get("id", ""), trees.get(top.get("id", ""), [])[:1])
    # Nothing starts until the DC has armed its watchdog, which takes a few seconds after the option is set.
    is_arming = has_watchdog_fencing(cib.query) and not cib.query.is_enabled("have-watchdog")
    unmet: list[UnmetGoal] = []
    for goal in goals:
        if goal.state in (State.STANDBY, State.ONLINE, State.NODE_READY):
            unmet += _compare_node(goal, board)
        elif goal.state is State.READY and not goal.name and board.maintenance:
            unmet.append(UnmetGoal("", "the cluster is still in maintenance"))
        elif views := trees.get(goal.name):
            is_pending = is_arming or any(view.next_action for view in views)
            node = goal.node if goal.state is State.ON_NODE else ""
            unmet += [UnmetGoal(name, f"{name} {text}", is_pending, node) for name, text in _compare(goal, views)]
            if goal.state is State.CLEAN:
                unmet += _find_recurrences(goal, views, board)
    return list({each.message: each for each in unmet}.values())


def explain_unmet_goal(cib: Cib, unmet: UnmetGoal) -> str:
    """Return the message of a missed goal with the cause that `why` gives. This runs the scheduler."""
    from hashell.why.resources import explain_resource

    if cib.find(unmet.name) is not None:
        with suppress(HashellError):
            question = "role" if unmet.message.endswith(_NOT_PROMOTED) else ""
            cause = explain_resource(cib.root, unmet.name, unmet.node).in_short(question)
            return cause if cause.startswith(unmet.message) else f"{unmet.message}; {cause}"
    return unmet.message


def _compare_node(goal: Goal, board: Board) -> Iterator[UnmetGoal]:
    node = next((node for node in board.nodes if node.name == goal.name), None)
    if goal.state is State.STANDBY:
        yield from (UnmetGoal(name, f"{name} is still running on {goal.name}") for name in board.on(goal.name))
    elif goal.state is State.ONLINE and node is not None and node.standby:
        cause = board.find_standby_cause(node.name)
        until = f", until the failure of {cause} is cleaned up" if cause else ""
        yield UnmetGoal(node.name, f"{node.name} is still in standby{until}")
    elif goal.state is State.NODE_READY and node is not None and node.state == "maintenance":
        yield UnmetGoal(node.name, f"{node.name} is still in maintenance")


def _find_recurrences(goal: Goal, views: list[ResourceView], board: Board) -> Iterator[UnmetGoal]:
    """Yield the failures that a resource has after its cleanup."""
    from hashell.status.dashboard.board import failure_text

    names = {base_name(view.id) for view in views}
    for each in board.failures:
        if base_name(each.resource) in names and goal.node in ("", each.node) and not each.agent_unavailable:
            text = failure_text(each.operation, each.resource, each.node, each.result, each.reason)
            yield UnmetGoal(base_name(each.resource), f"the failure recurred: {text}")


def _index_subtrees(board: Board) -> dict[str, list[ResourceView]]:
    """Map each resource id to the status entries of its instances and all their descendants."""
    trees: dict[str, list[ResourceView]] = {}
    path: list[str] = []
    for view in board.resources:
        path[view.depth :] = [base_name(view.id)]
        for name in path:
            trees.setdefault(name, []).append(view)
    return trees


def _compare(goal: Goal, views: list[ResourceView]) -> Iterator[tuple[str, str]]:
    """Yield (resource name, description) for each resource that has not reached its requested state."""
    active = [view for view in views if view.kind == "primitive" and view.nodes]
    nodes = sorted({node for view in active for node in view.nodes})
    promoted = sorted({node for view in active if view.role == "Promoted" for node in view.nodes})
    demoting = sorted({node for view in active if view.role == "Demoting" for node in view.nodes})
    match goal.state:
        case State.STARTED if not nodes:
            yield goal.name, "is not running"
        case State.STARTED | State.CONFIGURED | State.CLEAN:
            yield from _compare_with_configuration(views)
        case State.COMPLETE if nodes:
            yield from _compare_with_configuration(views)
        case State.READY if views[0].maintenance:
            yield goal.name, "is still in maintenance"
        case State.STOPPED if nodes:
            yield goal.name, f"is still running on {' '.join(nodes)}"
        case State.PROMOTED if not promoted:
            yield goal.name, _NOT_PROMOTED
        case State.UNPROMOTED if promoted or demoting:
            yield goal.name, f"is still promoted on {' '.join(promoted or demoting)}"
        case State.ON_NODE if goal.node not in (promoted or nodes):
            yield goal.name, f"is not {'promoted' if promoted else 'running'} on {goal.node}"
        case State.OFF_NODE if goal.node in nodes:
            yield goal.name, f"is still running on {goal.node}"


def _compare_with_configuration(views: list[ResourceView]) -> Iterator[tuple[str, str]]:
    for view in views:
        if not view.managed or view.maintenance:
            continue
        if view.inactive and not view.nodes:
            yield base_name(view.id), "is not running"
        elif view.kind == "primitive" and view.nodes:
            if view.target_role.lower() == "stopped":
                yield base_name(view.id), f"is still running on {' '.join(view.nodes)}"
            elif view.blocked or view.lost:
                yield base_name(view.id), f"is {'blocked' if view.blocked else 'lost'} on {' '.join(view.nodes)}"
