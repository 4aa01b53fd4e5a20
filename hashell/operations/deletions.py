"""Safety checks for changes that delete objects, explicitly or by replacing the configuration."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from copy import deepcopy
from typing import TYPE_CHECKING, NamedTuple

from hashell.authoring.deletion_checks import deleted_resources, refuse_deleting_active_nodes, resources_of
from hashell.client.cib_commands import is_acl_filtered
from hashell.client.diagnostics import failed
from hashell.grammar.edit.nvpairs import set_parameter
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.hidden_parts import Hidden, read_hidden
from hashell.model.diagnostics import HashellError
from hashell.model.fencing_lease_policy.unclean_nodes import has_controller, is_joining
from hashell.model.query import CibQuery
from hashell.model.query.fencing import find_fence_primitives
from hashell.model.values.ids import base_name

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.authoring.workspace import Workspace
    from hashell.grammar.syntax_tree import Statement
    from hashell.operations.context import Context
    from hashell.status.dashboard.board import Board


def refuse_deleting_unclean(board: Board, gone: Collection[str]) -> None:
    """Raise HashellError if the connection resource of an UNCLEAN remote node is being deleted.

    The cluster would forget the resources that may still run there, and start them elsewhere.
    """
    for node in board.nodes:
        if node.name in gone and node.kind == "remote" and node.state == "UNCLEAN":
            raise failed(
                f"node {node.name} is UNCLEAN: resources may still run there, "
                "and would be started elsewhere if the node were deleted",
                f"make sure that the node is powered off, then: node clearstate {node.name}",
                reason="node-unclean",
            )


def list_stops_before_deletion(board: Board, before: _Element, after: _Element) -> list[str]:
    """Return the running resources that a change deletes. Raises HashellError if it deletes a node that is in use.

    They must be stopped before the commit, while their order constraints and stop timeouts still exist. Fence devices
    are not stopped early, because a failed stop of another resource may require fencing.
    """
    deleted = list_deleted_services(before, after)
    refuse_deleting_unclean(board, deleted)
    old_nodes, new_nodes = (
        {e.get("uname", "") for e in cib.iterfind("configuration/nodes/node")} for cib in (before, after)
    )
    refuse_deleting_active_nodes(before, old_nodes - new_nodes)
    return select_active(board, deleted)


def list_deleted_services(before: _Element, after: _Element) -> list[str]:
    """Return the primitives and bundles that a change deletes, except for fence devices."""
    spared = {each.get("id") for each in (*resources_of(after), *find_fence_primitives(CibQuery(before)))}
    services = (each for each in resources_of(before) if each.tag in ("primitive", "bundle"))
    return [each.get("id", "") for each in services if each.get("id") not in spared]


def list_unprobed(cib: _Element, deleted: Sequence[str]) -> list[str]:
    """Return those of the resources to delete that the cluster is about to probe, now or once a member has joined.

    After a cleanup, a refresh or a controller's restart, such a resource may be running. Once it is deleted, nothing
    would probe or stop it.
    """
    if not deleted:
        return []
    cib = _with_members_joined(cib)
    if cib.find("status/node_state[@join='member']") is None:
        return []
    from hashell.prediction.plan import schedule_cib
    from hashell.status.dashboard.inactive_resources import list_lineage

    try:
        actions = schedule_cib(cib).working_set.actions
    except HashellError:  # the scheduler rejects the configuration, so it probes nothing
        return []
    probes = (each for each in actions if each.task == "monitor" and not each.interval_ms)
    due = (probe.rsc for probe in probes if probe.runnable and not probe.optional and probe.rsc is not None)
    names = {base_name(each.id) for resource in due for each in list_lineage(resource)}
    return [name for name in deleted if name in names]


def _with_members_joined(cib: _Element) -> _Element:
    """Return a copy of the CIB in which each member with a controller has joined. Only then are its probes planned."""
    joined = deepcopy(cib)
    for state in joined.iterfind("status/node_state"):
        if is_joining(state) and has_controller(state):
            state.attrib.update({"join": "member", "expected": "member"})
    return joined


def require_stops(before: _Element, after: _Element) -> list[str]:
    """Return the resources to stop before a change deletes them. Raises HashellError if they would not stop."""
    from hashell.status.dashboard.board_builder import build_board

    if is_acl_filtered(before) or read_hidden(before) is Hidden.STATE:
        message = "cannot delete safely: ACLs hide part of the cluster, so a running resource may appear stopped"
        raise failed(message, "stop the resource, then use `configure delete`", reason="permission-denied")
    names = list_stops_before_deletion(build_board(before), before, after)
    if names:
        predict_stopped(build_stopping_cib(before, names), names)
    return names


class Stops(NamedTuple):
    """The running resources that a change deletes."""

    stoppable: list[str]
    stuck: list[str]  #: unmanaged or blocked


def plan_stops(before: _Element, after: _Element) -> Stops:
    """Return which of the running resources that a change deletes the cluster can stop first.

    Resources that run only on lost nodes are omitted, because fencing ends them. So are all resources if
    `stop-orphan-resources=false` asks that they keep running.
    """
    deleted = list_deleted_services(before, after)
    has_history = before.find("status/node_state/lrm") is not None
    if not deleted or not has_history or not CibQuery(after).is_enabled("stop-orphan-resources"):
        return Stops([], [])
    from hashell.prediction.resulting_cib import cib_after_transition
    from hashell.status.dashboard.board_builder import build_board

    def select_running(cib: _Element, names: Sequence[str]) -> list[str]:
        running = {base_name(view.id) for view in build_board(cib).resources if view.nodes and not view.lost}
        return [name for name in names if name in running]

    try:
        running = select_running(before, deleted)
        stuck = select_running(cib_after_transition(build_stopping_cib(before, running)), running) if running else []
    except HashellError:  # the scheduler rejects the configuration, so only this change may let anything stop
        return Stops([], [])
    return Stops([name for name in running if name not in stuck], stuck)


def predict_stopped(stopping: _Element, names: Sequence[str]) -> _Element:
    """Return the result of `build_stopping_cib` after its transition. Raises HashellError if a resource stays up."""
    from hashell.prediction.resulting_cib import cib_after_transition
    from hashell.status.dashboard.board_builder import build_board

    stopped = cib_after_transition(stopping)
    if stuck := select_active(build_board(stopped), names):
        raise failed(
            f"cannot delete {' '.join(stuck)}: the cluster would leave the resource running",
            f"the resource is unmanaged or blocked, so the cluster cannot stop it; see `why {stuck[0]}`",
            reason="resource-running",
        )
    return stopped


def select_active(board: Board, names: Sequence[str]) -> list[str]:
    """Return those of the named resources that run on any node."""
    active = {base_name(view.id) for view in board.resources if view.nodes}
    return [name for name in names if name in active]


def build_stopping_cib(cib: _Element, names: Sequence[str]) -> _Element:
    """Return a copy of the CIB with target-role=Stopped set on the named resources.

    This is used to stop resources before they are deleted. Their parent groups and clones are left unchanged, because
    the parents may stay in the configuration.
    """
    stopping = Cib(deepcopy(cib))
    for name in names:
        set_parameter(stopping, name, "target-role", "Stopped", tag="meta_attributes")
    return stopping.root


def refuse_empty_input(statements: Collection[Statement]) -> None:
    """Raise HashellError if a replacement configuration is empty, which suggests that generating it failed."""
    if not statements:
        raise failed(
            "the new configuration is empty: nothing was changed",
            "to delete objects, use `configure delete` or `configure erase`",
            reason="empty-configuration",
        )


def find_running(context: Context, workspace: Workspace, names: Collection[str]) -> str:
    """Return the first of the named resources that is active according to the operation history, or ""."""
    if not names or workspace.present().find("status/node_state") is None:
        return ""
    active = {view.id for view in context.board().resources if view.nodes}
    return next((name for name in names if name in active), "")


def refuse_deleting_running(
    context: Context, workspace: Workspace, before: _Element, forced: str = "", *, fencing: bool = True
) -> None:
    """Raise HashellError if a running resource is in the CIB `before` but no longer in the working copy.

    The error suggests the command line `forced` for deleting the resource anyway, by default `configure delete
    --force`. The global option -F does not override the check, because the user may have left the resource out by
    mistake.

    Pass `fencing=False` to allow deleting running fence devices, which leave no service behind.
    """
    devices = [] if fencing else [e.get("id", "") for e in find_fence_primitives(CibQuery(before))]
    gone = deleted_resources(before, workspace.config.root)
    if gone and workspace.present().find("status/node_state") is not None:
        refuse_deleting_unclean(context.board(), gone)
    name = find_running(context, workspace, [name for name in gone if name not in devices])
    if name:
        forced = forced or f"configure delete --force {name}"
        raise failed(
            f"resource {name} is running, can't delete it",
            f"stop it first: resource stop {name}; or: {forced}",
            reason="resource-running",
        )
