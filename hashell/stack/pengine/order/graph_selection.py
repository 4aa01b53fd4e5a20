"""Selection of the actions and action inputs that appear in the transition graph.

See docs/protocols/scheduler-actions.md 16.2, 16.3.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.enums import Act, Rel, Variant

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action, Relation

_SEQUENCING = Rel.ORDERED | Rel.THEN_IMPLIES_FIRST_GRAPHED | Rel.FIRST_IMPLIES_THEN_GRAPHED


def deduplicate_inputs(action: Action) -> None:
    """Merge the action's duplicate inputs, combining their flags, and sort them by action id."""
    if action.flags & Act.INPUTS_DEDUPLICATED:
        return
    action.flags |= Act.INPUTS_DEDUPLICATED
    merged: dict[int, Relation] = {}
    for relation in sorted(action.before, key=lambda item: item.action.id):
        known = merged.setdefault(relation.action.id, relation)
        if known is not relation:
            known.flags |= relation.flags
            known.graphed = known.graphed or relation.graphed
    action.before = list(merged.values())


def belongs_in_graph(action: Action) -> bool:
    """Return whether the action should be included in the transition graph."""
    if not action.flags & Act.RUNNABLE:
        return False
    if action.flags & Act.OPTIONAL and not action.flags & Act.ALWAYS_IN_GRAPH:
        return False
    rsc = action.rsc
    if rsc is not None and not rsc.managed and action.task != "monitor" and not action.interval_ms:
        return False
    if action.flags & Act.PSEUDO or action.task in ("stonith", "do_shutdown"):
        return True
    node = action.node
    if node is None:
        return False
    if action.flags & Act.ON_DC or (node.is_guest() and not node.remote_reset):
        return True
    return node.online and not node.unclean


def should_list_input(action: Action, relation: Relation) -> bool:
    """Return whether the transition graph should list a preceding action as a prerequisite of this one.

    As a side effect, an ordering between the two that cannot apply is disabled.
    """
    first, flags = relation.action, relation.flags
    if relation.graphed:
        return True
    if not flags:
        return False
    if not first.flags & Act.RUNNABLE and (
        not flags & ~_SEQUENCING or flags & (Rel.MIN_RUNNABLE | Rel.UNMIGRATABLE_THEN_BLOCKS)
    ):
        return False
    if first.flags & Act.MIGRATABLE and (
        flags & Rel.IF_FIRST_UNMIGRATABLE or (flags == Rel.ORDERED and first.key.endswith("_stop_0"))
    ):
        return False
    if flags == Rel.IF_ON_SAME_NODE_OR_TARGET:
        return _listed_on_same_node_or_target(action, relation)
    if flags == Rel.IF_REQUIRED_ON_SAME_NODE:
        if (
            first.node is not None and action.node is not None and first.node is not action.node
        ) or first.flags & Act.OPTIONAL:
            relation.flags = 0
            return False
        return True
    rsc = first.rsc
    if (
        rsc is not None
        and rsc is not action.rsc
        and rsc.failed
        and not rsc.managed
        and first.key.endswith("_stop_0")
        and action.rsc is not None
        and action.rsc.variant == Variant.CLONE
    ):
        return False
    return not (
        first.flags & Act.OPTIONAL
        and not first.flags & (Act.ALWAYS_IN_GRAPH | Act.ADDED_TO_GRAPH)
        and not belongs_in_graph(first)
    )


def _listed_on_same_node_or_target(action: Action, relation: Relation) -> bool:
    first = relation.action
    where = action.node
    if action.rsc is not None and action.task == "migrate_to":
        where = action.rsc.next_node
    if where is None or first.node is not where or first.flags & Act.OPTIONAL:
        relation.flags = 0
        return False
    return True


def creates_cycle(init: Action, action: Action, relation: Relation) -> bool:
    """Return whether ordering `relation` makes `action` wait, directly or indirectly, for the action `init`.

    Pass the same action as `init` and `action` to test whether the ordering would create a cycle in the transition
    graph.
    """
    first = relation.action
    if first.flags & Act.DETECT_LOOP:
        return False
    if not should_list_input(action, relation):
        return False
    if first is init:
        return True
    first.flags |= Act.DETECT_LOOP
    found = False
    for other in reversed(first.before):
        if creates_cycle(init, first, other):
            found = True
            break
    first.flags &= ~Act.DETECT_LOOP
    return found
