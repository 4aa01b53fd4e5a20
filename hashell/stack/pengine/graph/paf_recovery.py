"""Leaves out the demotion of a crashed PAF primary that is promoted again on the same node.

PAF restarts such a primary in its pre-demote notification, and its demotion would restart it once more.
docs/internals/replicas.md gives the argument.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.replica_list import DC_VERSION
from hashell.model.result_codes import OcfCode
from hashell.model.values.ids import base_name
from hashell.stack.pengine.enums import Act, Variant
from hashell.stack.pengine.replica_lists import has_holds
from hashell.stack.pengine.unpack.history.entry import Entry

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action, Resource
    from hashell.stack.pengine.working_set import WorkingSet

_CHANGES = ("start", "stop", "promote", "demote")


def skip_paf_demotions(ws: WorkingSet) -> None:
    """Turn each such demotion into a pseudo-action, which keeps its notifications and orderings."""
    if not ws.failed or ws.options.get("dc-version") != DC_VERSION:
        return
    clones = (each for each in ws.resources if each.variant == Variant.CLONE and each.promotable and has_holds(each))
    for clone in clones:
        for instance in clone.children:
            demotion = _find_demotion_in_place(instance)
            if demotion is not None and _has_crashed(ws, instance, demotion) and not _is_awaited(demotion):
                demotion.flags |= Act.PSEUDO


def _find_demotion_in_place(instance: Resource) -> Action | None:
    """Return the demotion of a failed primitive whose only other change is a promotion on the same node."""
    if instance.variant != Variant.PRIMITIVE or not instance.failed:
        return None
    changes = {action.task: action for action in instance.actions if action.task in _CHANGES and not action.optional}
    if changes.keys() != {"demote", "promote"}:
        return None
    demotion, promotion = changes["demote"], changes["promote"]
    return demotion if promotion.runnable and promotion.node is demotion.node else None


def _has_crashed(ws: WorkingSet, instance: Resource, demotion: Action) -> bool:
    """Return whether the instance's only failure on the demotion's node is a monitor that found a crashed primary."""
    node = demotion.node.name if demotion.node is not None else ""
    failures = [
        Entry(each)
        for each in ws.failed
        if each.get("uname") == node and base_name(each.get("rsc_id", "")) == base_name(instance.id)
    ]
    return {(entry.task, entry.rc) for entry in failures} == {("monitor", OcfCode.FAILED_PROMOTED)}


def _is_awaited(demotion: Action) -> bool:
    """Return whether an action that follows the demotion may rely on it, such as the stop of the primary's storage."""
    seen, pending = {demotion.id}, [demotion]
    while pending:
        for action in (relation.action for relation in pending.pop().after):
            if action.id in seen:
                continue
            if not action.optional and not action.pseudo and _may_rely_on(action, demotion):
                return True
            seen.add(action.id)
            pending.append(action)
    return False


def _may_rely_on(action: Action, demotion: Action) -> bool:
    """Return whether an action takes something away from the demoted instance, or promotes another in its place."""
    if action.rsc is None or demotion.rsc is None:
        return True
    if action.rsc.top() is demotion.rsc.top():
        return action.task == "promote" and action.rsc is not demotion.rsc
    return action.task in ("stop", "demote", "migrate_to")
