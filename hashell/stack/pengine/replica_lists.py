"""Decides which clones have a list of current replicas, and which promotions it bans.

docs/internals/replicas.md gives the rules, and tests/spin/replicas.pml checks them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.election import read_record
from hashell.model.query.agent import read_agent
from hashell.model.replica_list import (
    DC_VERSION,
    TRACK_REPLICAS,
    UPKEEP_TAG,
    format_nodes,
    read_former_list,
    read_hosts,
    split_nodes,
)
from hashell.model.values.scalars import boolean
from hashell.model.workloads import holds, profile_of
from hashell.stack.pengine.enums import Role, Variant
from hashell.stack.pengine.resource_queries import ACTIVE, ASSIGNED, location_nodes, role_of, single_location

if TYPE_CHECKING:
    from hashell.model.workloads.profile import Profile
    from hashell.stack.pengine.data_model import Node, Replica, Resource
    from hashell.stack.pengine.working_set import WorkingSet

_HISTORY = "status/node_state[@uname=$node]/lrm/*/lrm_resource[substring-before(concat(@id, ':'), ':')=$resource]"
_EXPECTS_PRIMARY = "starts-with(substring-after(substring-after(@transition-key, ':'), ':'), '8:')"
_IS_LATEST = "not(../lrm_rsc_op[@interval='0']/@call-id > @call-id)"
#: A promotion, or the Promoted monitor, which the cluster starts again after a refresh has erased the promotion.
_PROMOTION = f"{_HISTORY}/lrm_rsc_op[@operation='promote' or (@interval!='0' and {_EXPECTS_PRIMARY} and {_IS_LATEST})]"


def is_tracked(clone: Resource) -> bool:
    """Return whether a resource is a clone with one primary and one replica per node, whose list is not turned off."""
    if clone.variant != Variant.CLONE or not clone.promotable or clone.removed:
        return False
    # By default `clone-max` is the number of nodes, but a replica stays outdated when its only peer is removed.
    has_replicas = clone.clone.clone_max > 1 or "clone-max" not in clone.meta
    has_one_primary = clone.clone.promoted_max == 1 and has_replicas and not clone.unique
    primitives = (clone.children[0] if clone.children else clone).leaves()  # they inherit the clone's value
    if is_electing(clone):
        return False
    return has_one_primary and all(boolean(each.meta.get(TRACK_REPLICAS)) is not False for each in primitives)


def is_electing(clone: Resource) -> bool:
    """Return whether a clone's agent keeps the list itself, and shows by its score which nodes it could elect."""
    if "is_electing" not in clone.scratch:
        clone.scratch["is_electing"] = any(profile.keeps_election for profile in list_profiles(clone))
    return bool(clone.scratch["is_electing"])


def list_primitives(clone: Resource) -> list[str]:
    """Return the ids of a clone's primitives, in the order of the configuration."""
    return [each.get("id", "") for each in clone.xml.iter("primitive")]


def find_list(ws: WorkingSet, clone: Resource) -> tuple[str, str | None]:
    """Return the primitive after which a clone's list is named, and the list, or None if there is none.

    The list has no standby beside a primary that has returned.
    """
    names = list_primitives(clone)
    name = next((name for name in names if name in ws.replica_lists), names[0] if names else "")
    listed = ws.replica_lists.get(name)
    emptied = _list_emptied(ws, clone, name).intersection(listed.split()) if listed else set()
    if _has_primary_returned(ws, clone, name) and ws.recorded_primaries[name] not in emptied:
        return name, ws.recorded_primaries[name]
    if listed and emptied:
        return name, format_nodes(set(listed.split()) - emptied, listed.split()[0])
    return name, listed


def find_host(ws: WorkingSet, resource: str, node: str) -> Node | None:
    """Return the node with a replica's data: the named one, or the recorded host of that bundle node."""
    return ws.find_node(read_hosts(ws.cib, resource).get(node, node))


def _list_replicas(bundle: Resource) -> dict[str, Replica]:
    return {each.node.node.name: each for each in bundle.bundle.replicas if each.node is not None}


def _list_emptied(ws: WorkingSet, clone: Resource, name: str) -> set[str]:
    """Return the bundle nodes that have lost their data, with a removed host or with a container without storage."""
    if (bundle := clone.parent) is None:
        return set()
    replicas = _list_replicas(bundle)
    emptied = {node for node in replicas if find_host(ws, name, node) is None}
    running = {node for node, each in replicas.items() if each.child and find_healthy_node(each.child)}
    if bundle.xml.find("storage/storage-mapping") is None and running.intersection(ws.replica_lists[name].split()):
        emptied.update(node for node, each in replicas.items() if each.container.failed)
    return emptied


def has_upkeep(ws: WorkingSet) -> bool:
    """Return whether the lists have been maintained since the last restart of all nodes or loss of quorum."""
    return ws.cib.find(f"status/{UPKEEP_TAG}") is not None


def _has_primary_returned(ws: WorkingSet, clone: Resource, name: str) -> bool:
    """Return whether the recorded primary's node is a listed member, after a gap in which that primary has ended.

    It may have written alone, while its disk could not store the removal of a standby, or while it had no quorum. If
    it stays away, the voter or the third node has that removal.
    """
    primary = ws.recorded_primaries.get(name, "")
    node = find_host(ws, name, primary) if primary else None
    if node is None or node.unclean or not (node.online or node.pending) or has_upkeep(ws):
        return False
    if primary not in ws.replica_lists.get(name, "").split() or any(map(find_healthy_node, _list_promoted(clone))):
        return False
    if ws.in_maintenance or node.maintenance or any(map(_is_unmanaged_on_purpose, clone.leaves())):
        return False  # An administrator may have switched over, and some agents' probes do not show the role.
    # PAF's election is part of the promotion, and may not have confirmed the recorded node.
    return not has_holds(clone) or holds.find_last_primary(ws.cib, name) == primary


def read_list(ws: WorkingSet, clone: Resource) -> list[str] | None:
    """Return the nodes in a clone's list, or None if no list is in force."""
    listed = find_list(ws, clone)[1] if ws.replica_lists and is_tracked(clone) else None
    return None if listed is None else split_nodes(listed)


def find_healthy_node(instance: Resource) -> Node | None:
    """Return the one node on which an instance runs, unless it has failed or that node is lost."""
    node = single_location(instance, ACTIVE)
    if node is None or not node.online or node.unclean or any(leaf.failed for leaf in instance.leaves()):
        return None
    return node


def _list_promoted(clone: Resource) -> list[Resource]:
    return [instance for instance in clone.children if role_of(instance, True) == Role.PROMOTED]


def find_primary(ws: WorkingSet, clone: Resource) -> Resource | None:
    """Return the clone's only promoted instance if that is healthy. An outdated one does not count."""
    promoted = [instance for instance in _list_promoted(clone) if not _is_self_promoted(ws, instance)]
    return promoted[0] if len(promoted) == 1 and find_healthy_node(promoted[0]) else None


def list_outdated_primaries(ws: WorkingSet, clone: Resource) -> list[Node]:
    """Return the unlisted nodes with a primary that neither the cluster nor an administrator has promoted."""
    instances = (instance for instance in _list_promoted(clone) if _is_self_promoted(ws, instance))
    return [node for node in map(find_healthy_node, instances) if node is not None]


def _is_self_promoted(ws: WorkingSet, instance: Resource) -> bool:
    """Return whether only a probe has found this primary, on an unlisted node, as after a start by an enabled unit.

    A promotion in the node's history outranks the list, because an older list can win a merge or be restored. So
    does the list from before a gap, because an administrator may have promoted a standby while the cluster was down.
    """
    clone, node = instance.top(), find_healthy_node(instance)
    resource, listed = find_list(ws, clone)
    if node is None or listed is None or node.name in (*listed.split(), *read_former_list(ws.cib, resource).split()):
        return False
    if any(ws.cib.xpath(_PROMOTION, node=node.name, resource=name) for name in list_primitives(clone)):
        return False
    # With only some of the nodes in maintenance, the cluster may just have demoted the real primary.
    is_resting = all(each.maintenance for each in ws.nodes if each is node or each.name in listed.split())
    return not (is_resting or any(map(_is_unmanaged_on_purpose, instance.leaves())) or ws.in_maintenance)


def _is_unmanaged_on_purpose(leaf: Resource) -> bool:
    return boolean(leaf.meta.get("is-managed")) is False or bool(boolean(leaf.meta.get("maintenance")))


def is_outdated(ws: WorkingSet, instance: Resource, node: Node) -> bool:
    """Return whether the list of current replicas bans the promotion of a clone's instance on a node."""
    clone = instance.top()
    if (listed := read_list(ws, clone)) is None:
        return role_of(instance, True) == Role.PROMOTED and _is_deposed(ws, clone, node)
    if node.name in listed:
        return is_withheld(ws, clone, node)
    return not (find_primary(ws, clone) is instance and find_healthy_node(instance) is node)


def _is_deposed(ws: WorkingSet, clone: Resource, node: Node) -> bool:
    """Return whether another running primary has been elected, as when a lost node returns without being fenced."""
    if len(promoted := _list_promoted(clone)) < 2:
        return False
    record = next(filter(None, (read_record(ws.cib, name) for name in list_primitives(clone))), None)
    others = (each.name for each in map(find_healthy_node, promoted) if each is not None and each is not node)
    return record is not None and record.primary in others


def find_fixed_hosts(ws: WorkingSet, bundle: Resource) -> dict[str, str]:
    """Return by bundle node the host that a replica must not leave: any but an unlisted one beside a primary.

    A container that moves finds another directory, possibly an empty one, so it must first leave the list.
    """
    clone = bundle.bundle.child
    if clone is None or ws.options.get("dc-version") != DC_VERSION or not is_tracked(clone):
        return {}
    name, listed = find_list(ws, clone)
    recorded, primary, hosts = read_hosts(ws.cib, name), find_primary(ws, clone), {}
    for node, replica in _list_replicas(bundle).items():
        if replica.child is primary and (host := single_location(replica.container, ACTIVE)):
            hosts[node] = host.name
        elif node in recorded and node in (listed or "").split():
            hosts[node] = recorded[node]
    if primary is None and listed is not None:  # an outdated replica may be all that `force-promote` has left
        for node in _list_replicas(bundle):
            if node in recorded and recorded[node] not in hosts.values() and ws.find_node(recorded[node]):
                hosts.setdefault(node, recorded[node])
    return hosts


def list_data_holders(ws: WorkingSet, clone: Resource) -> list[Node]:
    """Return the nodes that must get an instance before any other: the primary's, or without one the listed ones.

    Otherwise `clone-max` and the scores can leave only outdated replicas running.
    """
    if (listed := read_list(ws, clone)) is None:
        return []
    if (primary := find_primary(ws, clone)) is not None:
        return location_nodes(primary, ACTIVE)
    return [node for node in map(ws.find_node, listed) if node is not None]


def list_election_rivals(ws: WorkingSet, clone: Resource) -> list[Resource]:
    """Return the instances that must not run while PAF promotes a last primary that is the only current replica.

    PAF refuses a promotion if another standby reports a later position, and a restarted server reports too early a one.
    A mere standby gets no such help, because an unlisted one may really have confirmed a commit that it lacks.
    """
    listed = read_list(ws, clone)
    if listed is None or len(listed) != 1 or not has_holds(clone) or _list_promoted(clone):
        return []
    if not holds.has_primary_score(ws.cib, find_list(ws, clone)[0], listed[0]):
        return []
    rivals = [instance for instance in clone.children if role_of(instance, False) != Role.PROMOTED]
    if len(rivals) == len(clone.children):
        return []
    return [instance for instance in rivals if instance.managed and location_nodes(instance, ASSIGNED)]


def is_withheld(ws: WorkingSet, clone: Resource, node: Node) -> bool:
    """Return whether a standby of PAF must leave the promotion to the last primary.

    Another replica may have commits that it lacks, and take no part in PAF's election because it is held. A
    node gives its vote before its probe shows that.
    """
    if not has_holds(clone) or find_primary(ws, clone) is not None:
        return False
    name, listed = find_list(ws, clone)
    members = [each for each in ws.nodes if each.online and each.name in (listed or "").split()]
    is_unknown = any(each.pending or not holds.is_probed(ws.cib, name, each.name) for each in members)
    # An unlisted standby may already have confirmed commits for the primary.
    held = [each.name for each in ws.nodes if each.online and holds.is_held(ws.cib, name, each.name)]
    is_held = any(not holds.is_succeeded(ws.cib, name, each) for each in held)
    return (is_unknown or is_held) and node.name != holds.find_last_primary(ws.cib, name)


def list_profiles(clone: Resource) -> list[Profile]:
    """Return the profiles of the primitives in a clone's first instance. Their XML includes their templates."""
    return [profile_of(read_agent(leaf.xml)) for leaf in (clone.children[0] if clone.children else clone).leaves()]


def has_holds(clone: Resource) -> bool:
    """Return whether `resource guard` holds crashed instances of the primitive after which a clone's list is named."""
    return any(profile.holds_crashed_instances for profile in list_profiles(clone)[:1])
