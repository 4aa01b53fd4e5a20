"""Decides which clones have a list of current replicas, and which promotions it bans.

docs/internals/replicas.md gives the rules, and tests/spin/replicas.pml checks them.
"""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING

from hashell.model import paf_holds
from hashell.model.replica_list import TRACK_REPLICAS
from hashell.model.values.scalars import boolean
from hashell.stack.pengine.enums import Role, Variant
from hashell.stack.pengine.resource_queries import ACTIVE, role_of, single_location

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet


def is_tracked(clone: Resource) -> bool:
    """Return whether a resource is a clone with one primary and one replica per node, whose list is not turned off."""
    if clone.variant != Variant.CLONE or not clone.promotable or clone.parent is not None or clone.removed:
        return False
    # By default `clone-max` is the number of nodes, but a replica stays outdated when its only peer is removed.
    has_replicas = clone.clone.clone_max > 1 or "clone-max" not in clone.meta
    has_one_primary = clone.clone.promoted_max == 1 and has_replicas and not clone.unique
    primitives = (clone.children[0] if clone.children else clone).leaves()  # they inherit the clone's value
    return has_one_primary and all(boolean(each.meta.get(TRACK_REPLICAS)) is not False for each in primitives)


def list_primitives(clone: Resource) -> list[str]:
    """Return the ids of a clone's primitives, in the order of the configuration."""
    return [each.get("id", "") for each in clone.xml.iter("primitive")]


def find_list(ws: WorkingSet, clone: Resource) -> tuple[str, str | None]:
    """Return the primitive after which a clone's list is named, and the list, or None if there is none."""
    names = list_primitives(clone)
    name = next((name for name in names if name in ws.replica_lists), names[0] if names else "")
    return name, ws.replica_lists.get(name)


def find_healthy_node(instance: Resource) -> Node | None:
    """Return the one node on which an instance runs, unless it has failed or that node is lost."""
    node = single_location(instance, ACTIVE)
    if node is None or not node.online or node.unclean or any(leaf.failed for leaf in instance.leaves()):
        return None
    return node


def find_primary(clone: Resource) -> Resource | None:
    """Return the clone's only promoted instance if that is healthy."""
    promoted = [instance for instance in clone.children if role_of(instance, True) == Role.PROMOTED]
    return promoted[0] if len(promoted) == 1 and find_healthy_node(promoted[0]) else None


def is_outdated(ws: WorkingSet, instance: Resource, node: Node) -> bool:
    """Return whether the list of current replicas bans the promotion of a clone's instance on a node.

    A running primary has the latest writes by definition, even if an older list has won a merge.
    """
    clone = instance.top()
    if not ws.replica_lists or not is_tracked(clone):
        return False
    _, listed = find_list(ws, clone)
    if listed is None:
        return False
    if node.name in listed.split():
        return is_withheld(ws, clone, node)
    return not (find_primary(clone) is instance and find_healthy_node(instance) is node)


def is_withheld(ws: WorkingSet, clone: Resource, node: Node) -> bool:
    """Return whether a standby of PAF must leave the promotion to the last primary.

    Another replica may have commits that it lacks, and take no part in PAF's election because it is held. A
    node gives its vote before its probe shows that.
    """
    if not is_paf(clone) or find_primary(clone) is not None:
        return False
    name, listed = find_list(ws, clone)
    members = [each for each in ws.nodes if each.online and each.name in (listed or "").split()]
    is_unknown = any(each.pending or not paf_holds.is_probed(ws.cib, name, each.name) for each in members)
    # An unlisted standby may already have confirmed commits for the primary.
    is_held = any(paf_holds.is_held(ws.cib, name, each.name) for each in ws.nodes if each.online)
    return (is_unknown or is_held) and node.name != paf_holds.find_last_primary(ws.cib, name)


def is_paf(clone: Resource) -> bool:
    """Return whether the agent of a clone's first primitive, after which its list is named, is PAF."""
    return any(leaf.xml.get("type") == paf_holds.AGENT_TYPE for leaf in islice(clone.leaves(), 1))
