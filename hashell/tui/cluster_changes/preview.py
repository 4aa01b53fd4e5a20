"""Previews of an action's effects on resources, simulated on a copy of the CIB for the confirmation dialog."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Sequence
from copy import deepcopy
from functools import partial
from typing import TYPE_CHECKING

from hashell.client.sources import LiveSource, Source
from hashell.client.undo.change import Change
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import dataclass, field
from hashell.model.command_traits import CommandTraits
from hashell.model.hazards import Hazard
from hashell.operations.actions import Action, edit_copy, rollback_edit
from hashell.operations.harm import NO_QUORUM, Harm, Risk, find_named_hazards
from hashell.operations.node_loss import find_members, without_nodes
from hashell.operations.risks import find_risks
from hashell.operations.runner import find_action_risks
from hashell.prediction.cleanup import without_failures
from hashell.prediction.impact import describe_no_effects, effects, format_name_list
from hashell.prediction.outages import describe_partition_risk, fencing_warnings_for_stop
from hashell.prediction.recorder import as_if_down, as_if_up
from hashell.status.dashboard.board_builder import build_board
from hashell.status.membership.lease_view import read_expired_leases
from hashell.status.membership.ring_status import RingView
from hashell.tui.cluster_changes.command_runner import dry_run_command
from hashell.tui.cluster_changes.lockout import CibPrediction, predict_lockout
from hashell.why.resources import explain_resource

if TYPE_CHECKING:
    from lxml.etree import _Element

# Effects implied by the action itself, which the preview omits. Promote is absent because it names no node.
_IMPLIED_EFFECTS = {"stop": ("Stop",), "move": ("Move", "Migrate"), "demote": ("Demote",)}
# Actions that are expected to change something. If nothing would change, the preview explains why.
_EXPECTED_TO_CHANGE = ("start", "stop", "move", "promote", "demote")

Silent = Collection[int]  # ids of lost nodes whose traffic is known to be blocked


@dataclass(frozen=True)
class PlannedChange:
    """A cluster change that awaits the user's confirmation, with functions to preview it.

    The field `describe` is a function that describes the change's effects in sentences. The field `leaves` is a
    function that predicts the resulting CIB. The field `returns` is true if the change can be rolled back
    automatically, which is possible only for configuration edits.
    """

    describe: Callable[[_Element, Silent, Source | None], list[str]]
    leaves: CibPrediction
    returns: bool
    needs_quorum: bool = True  #: it writes to the CIB
    #: The hazards that the latest preview has shown. The user's confirmation accepts these, and no other.
    shown: set[Hazard] = field(default_factory=set)


def planned_action(action: Action, ring: RingView | None = None) -> PlannedChange:
    """Prepare the preview of an action requested in the terminal UI, such as stopping a resource.

    The result also states whether the action can be rolled back automatically. A resource move cannot, because its
    location constraint is temporary, and a restart leaves no change either.
    """
    returns = action.declaration.edit is not None and action.verb not in ("move", "restart")
    writes = action.declaration.edit is not None or action.declaration.on_ticket
    return PlannedChange(partial(forecast, action, ring=ring), partial(action.predict, ring=ring), returns, writes)


def planned_command(command: str, meant: CommandTraits, ring: RingView | None = None) -> PlannedChange:
    """Return a PlannedChange with which to preview the effects of a hashell command.

    `ring` is the current cluster membership. Its votes are used to predict whether the command would cost quorum.
    """
    returns = meant.edits or meant.name == "resource ban"
    describe = partial(forecast_command, command, meant, ring=ring)
    writes = returns or meant.name in ("resource move", "resource restart", "site ticket")
    return PlannedChange(describe, partial(after_command, command, meant, ring=ring), returns, writes)


def planned_undo(change: Change) -> PlannedChange:
    """Prepare the preview of rolling back a configuration change."""
    return PlannedChange(partial(forecast_undo, change), lambda cib: edit_copy(cib, rollback_edit(change)), True)


def forecast(
    action: Action, cib: _Element, silent: Silent = (), source: Source | None = None, ring: RingView | None = None
) -> list[str]:
    """Describe an action's effects in at least one short sentence. Raises HashellError if the simulation fails."""
    subject = "" if action.declaration.on_node or action.declaration.on_ticket else action.subject
    wanted = action.predict(cib, ring)
    said = effects(cib, wanted, subject, _IMPLIED_EFFECTS.get(action.verb, ()), silent)
    risks = find_action_risks([action], cib, wanted, source)
    if wanted.get("have-quorum") != cib.get("have-quorum"):  # the effects already describe this outage
        risks = [risk for risk in risks if risk.harm is not Harm.OUTAGE]
    is_notable = bool(_with_risks([risk for risk in risks if risk.harm is not Harm.FUTILE], said))
    said = _with_risks(risks, said)
    if not is_notable and action.verb in _EXPECTED_TO_CHANGE and not effects(cib, wanted, silent=silent):
        asked = action.argument if action.verb == "move" else ""
        return [f"nothing would change: {explain_resource(wanted, subject, asked, silent=silent).in_short()}"]
    if action.verb == "restart" and said:
        said.append("then the stopped resources start again")
    if action.verb == "standby":
        said += _describe_stuck_resources(cib, action.subject)
    if action.verb in ("cleanup", "refresh"):
        said = _qualify_cleanup_effects(said)
    return said or (["nothing else changes"] if action.verb in _IMPLIED_EFFECTS else describe_no_effects(cib))


def _with_risks(risks: Sequence[Risk], said: list[str]) -> list[str]:
    """Put the risks of a change before its other effects, which already include the stops."""
    notable = (risk for risk in risks if risk.harm is not Harm.STOP)
    return list(dict.fromkeys([*(risk.as_question() if risk.hazard else risk.message for risk in notable), *said]))


def _qualify_cleanup_effects(said: list[str]) -> list[str]:
    """Add a caveat to the predicted effects of a resource cleanup: the cause of the failure must be fixed."""
    return [f"if the cause is gone: {'; '.join(said)}"] if said else []


def _describe_stuck_resources(cib: _Element, node: str) -> list[str]:
    """Return a note that names the unmanaged resources that will not move away from a node in standby.

    A resource can become unmanaged after a failed stop, for example.
    """
    views = build_board(cib).resources
    stays = [view.id for view in views if view.kind == "primitive" and node in view.nodes and not view.managed]
    return [f"{format_name_list(stays)} will not leave it"] if stays else []


async def preview_change(planned: PlannedChange, cib: _Element, source: Source | None) -> list[str]:
    """Describe a change's effects, including any loss of the user's own connection. Raises HashellError."""
    said = await asyncio.to_thread(planned.describe, cib, await read_expired_leases(source, cib), source)
    cut = await predict_lockout(planned.leaves, cib, source)
    if planned.needs_quorum and isinstance(source, LiveSource) and cib.get("have-quorum") == "0":
        said = _with_risks([NO_QUORUM], said)
    planned.shown.clear()
    planned.shown.update(find_named_hazards(said))
    if cut is None:
        return said
    back = (
        "the change is rolled back unless you confirm it afterwards"
        if planned.returns
        else "you will have to reconnect"
    )
    return [*said, f"{cut.words}: {back}"]


def forecast_undo(change: Change, cib: _Element, silent: Silent = (), source: Source | None = None) -> list[str]:
    """Describe the effects of a rollback, assuming that resources which failed before the change fail again."""
    reverted = Cib(deepcopy(cib))
    rollback_edit(change)(reverted)
    wanted, kept = reverted.root, [note.text() for note in reverted.notes]
    failed = [failure.partition(":")[0] for failure in change.failed]
    for name in failed:
        wanted = edit_copy(wanted, Action("stop", name).edit)
    said = _with_risks(find_risks(cib, wanted, source), effects(cib, wanted, silent=silent)) or describe_no_effects(cib)
    if failed:
        said = [f"if {format_name_list(failed)} cannot run again: {'; '.join(said)}"]
    return [*kept, *said]


def forecast_command(
    command: str,
    meant: CommandTraits,
    cib: _Element,
    silent: Silent = (),
    source: Source | None = None,
    ring: RingView | None = None,
) -> list[str]:
    """Predict a hashell command's effects on the cluster, and return them as sentences. Raises HashellError.

    A command that changes only the CIB is tried on a copy of the CIB. Other commands are never run. The effects of some
    of them, such as `cluster stop`, are simulated instead.
    """
    match meant.name, meant.arguments:
        case "cluster stop", ("--all",):
            return ["all nodes stop, and every service with them"]
        case "node fence" | "cluster kill" | "cluster stop", nodes if nodes and not _has_options(nodes):
            without = without_nodes(cib, nodes, ring, killed=meant.name != "cluster stop")
            said = [
                describe_partition_risk(cib, nodes),
                *_unfenceable_warnings(without, nodes),
                *effects(cib, without, silent=silent),
            ]
            return [*filter(None, said)] or describe_no_effects(cib)
        case "node clearstate", (node,) if unknown := describe_partition_risk(
            cib, [node], "its services may run twice"
        ):
            return [unknown]
        case "site ticket", (verb, ticket) if verb in ("grant", "revoke", "standby", "activate"):
            return forecast(Action("ticket", ticket, verb), cib, silent, source)
        case "resource refresh", _:
            return ["the cluster probes the resources, and starts any that should be running"]
        case "cluster start", nodes if not _has_options(nodes):
            return effects(cib, as_if_up(cib, nodes)[0], silent=silent) or describe_no_effects(cib)
    after = after_command(command, meant, cib)
    if after is None:
        about = [f"the command will {meant.summary}"] if meant.summary else []
        return [*about, "its effects on services cannot be simulated"]
    said = _with_risks(find_risks(cib, after, source), effects(cib, after, silent=silent))
    if meant.name == "resource cleanup":
        said = _qualify_cleanup_effects(said)
    return said or describe_no_effects(cib)


def after_command(command: str, meant: CommandTraits, cib: _Element, ring: RingView | None = None) -> _Element | None:
    """Predict the CIB that a shell command would produce, without changing the cluster.

    Return None if the command cannot be simulated. Raises HashellError.
    """
    match meant.name, meant.arguments:
        case "node clearstate", (node,):
            return as_if_down(cib, [node])
        case "resource cleanup", names:
            return without_failures(cib, *names)
        case "resource move" | "resource ban", (name, node) if not node.startswith("-"):
            return Action(meant.name.split()[1], name, node).predict(cib)
        case "node fence" | "cluster kill" | "cluster stop", nodes if nodes and not _has_options(nodes):
            return without_nodes(cib, nodes, ring, killed=meant.name != "cluster stop")
    return asyncio.run(dry_run_command(command, cib)) if meant.edits else None


def _has_options(words: Sequence[str]) -> bool:
    return any(word.startswith("-") for word in words)


def _unfenceable_warnings(cib: _Element, names: Sequence[str]) -> list[str]:
    """Return a warning for each node that can no longer be fenced once the given nodes are off.

    This needs a separate check, because the preview simulates a stopped node by putting it in standby. Unlike a stopped
    node, a standby node can still fence other nodes.
    """
    return [
        warning.message
        for warning in fencing_warnings_for_stop(cib, [name for name in names if name in find_members(cib)])
    ]
