"""The resources that one node serves according to the CIB, and in which role."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from lxml import etree

from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer_of
from hashell.stack.pengine import Node, Resource, Role, Variant
from hashell.status.dashboard.board_builder import read_full_status
from hashell.status.listing.resource_line import shown_role

ACTIVE, PROMOTED, UNPROMOTED = "active", "promoted", "unpromoted"
ROLES = (ACTIVE, PROMOTED, UNPROMOTED)
_INTERRUPTING = ("start", "stop", "demote", "migrate_to", "migrate_from")


@dataclass(frozen=True)
class LocalRoles:
    """The state from which a node answers load balancer checks: its resources' roles and its peers' status."""

    roles: Mapping[str, frozenset[str]]  # for every configured resource; empty if the node does not serve it
    promotions: Mapping[str, str]  # for each resource promoted here, a key that changes with every new promotion
    peers: tuple[str, ...] = ()  # the other nodes whose daemons run
    unfenced: tuple[str, ...] = ()  # absent nodes that were neither shut down nor fenced


def read_local_roles(cib: etree._Element, node: str, now: float) -> LocalRoles:
    """Read from the CIB which resources a node runs, and in which roles. `now` is in epoch seconds."""
    working_set = read_full_status(cib, now)
    roles: dict[str, frozenset[str]] = {}
    promotions: dict[str, str] = {}
    for resource in (each for top in working_set.resources for each in _walk(top) if not each.removed):
        held = _find_roles(resource, node)
        for name in {base_name(resource.id), resource.display_id()}:
            roles[name] = roles.get(name, frozenset()) | held
            if PROMOTED in held:
                promotions[name] = promotions.get(name, "") + "".join(_list_promotions(cib, resource, node))
    states = {state.get("id"): state for state in cib.iterfind("status/node_state")}
    peers, unfenced = [], []
    for other in working_set.nodes:
        if other.name == node or other.is_pacemaker_remote():
            continue
        state = states.get(other.id)
        if state is not None and is_member(state) and (state.get("crmd") == "online" or integer_of(state, "crmd") > 0):
            peers.append(other.name)
        elif state is None or state.get("expected") != "down" or other.unclean:
            unfenced.append(other.name)
    return LocalRoles(roles, promotions, tuple(peers), tuple(unfenced))


def _list_parts(resource: Resource) -> list[Resource]:
    """Return a resource's child resources, leaving out a bundle's IP addresses and remote connections."""
    if resource.variant == Variant.BUNDLE:
        return [part for replica in resource.bundle.replicas if (part := replica.child or replica.container)]
    return resource.children


def _walk(resource: Resource) -> Iterator[Resource]:
    yield resource
    for part in _list_parts(resource):
        yield from _walk(part)


def _find_roles(resource: Resource, node: str) -> frozenset[str]:
    """Return the roles (active, promoted, unpromoted) in which a resource runs on a node.

    A group has a role if all its members do; a clone or bundle has it if any instance does.
    """
    if resource.variant != Variant.PRIMITIVE:
        parts = [_find_roles(part, node) for part in _list_parts(resource)] or [frozenset()]
        return frozenset.intersection(*parts) if resource.variant == Variant.GROUP else frozenset.union(*parts)
    if resource.failed or resource.pending_action in _INTERRUPTING or len(resource.active_nodes) != 1:
        return frozenset()
    role = shown_role(resource)
    if role <= Role.STOPPED or not _is_hosted_by(resource, resource.active_nodes[0], node):
        return frozenset()
    if resource.pending_action == "promote" or role == Role.STARTED:
        return frozenset({ACTIVE})
    if role == Role.UNPROMOTED:
        return frozenset({ACTIVE, UNPROMOTED})
    return frozenset({ACTIVE} if _exceeds_promoted_max(resource) else {ACTIVE, PROMOTED})


def _is_hosted_by(resource: Resource, location: Node, node: str) -> bool:
    if location.unclean:
        return False
    if resource.is_bundled() and location.remote is not None and location.remote.launcher is not None:
        return ACTIVE in _find_roles(location.remote.launcher, node)
    return location.name == node


def _exceeds_promoted_max(instance: Resource) -> bool:
    """Return whether this instance's clone has more promoted instances than `promoted-max` allows.

    The rightful one is then unknown, so the caller reports none as promoted. The result is also True if the top-level
    resource is not a clone.
    """
    clone = instance.top()
    promoted = sum(
        leaf.orig_role == Role.PROMOTED and bool(leaf.active_nodes) and base_name(leaf.id) == base_name(instance.id)
        for leaf in clone.leaves()
    )
    return clone.variant != Variant.CLONE or promoted > clone.clone.promoted_max


def _list_promotions(cib: etree._Element, resource: Resource, node: str) -> Iterator[str]:
    """Yield an id for each promoted instance of a resource on a node, to distinguish successive promotions.

    The id is the transition key of the instance's last non-recurring operation.
    """
    for leaf in _walk(resource):
        if leaf.variant != Variant.PRIMITIVE or PROMOTED not in _find_roles(leaf, node):
            continue
        for state in cib.iterfind("status/node_state"):
            if state.get("id") == leaf.active_nodes[0].id:
                wanted = f"{leaf.history_id or leaf.id}_last_0"
                yield from (op.get("transition-key", "") for op in state.iter("lrm_rsc_op") if op.get("id") == wanted)
