"""Plans the changes to the lists of current replicas, which the DC makes during the transition.

docs/internals/replicas.md gives the rules, and tests/spin/replicas.pml checks them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.cib.feature_set import VERSION_ATTRIBUTE
from hashell.model.replica_list import (
    DC_VERSION,
    ListPlan,
    format_hosts,
    format_nodes,
    read_former_list,
    read_hosts,
    split_nodes,
)
from hashell.model.replica_state import FINAL_PREFIX, VERDICT_PREFIX, parse_verdict
from hashell.model.workloads.holds import is_probed
from hashell.stack.pengine.assign.promotable import promotion_score
from hashell.stack.pengine.constructors.orderings import relate
from hashell.stack.pengine.enums import Act, QuorumPolicy, Rel, Role, Variant
from hashell.stack.pengine.replica_lists import (
    find_fixed_hosts,
    find_healthy_node,
    find_host,
    find_list,
    find_primary,
    has_holds,
    has_upkeep,
    is_tracked,
    is_withheld,
    list_outdated_primaries,
    list_primitives,
    list_profiles,
)
from hashell.stack.pengine.resource_queries import ACTIVE, ASSIGNED, location_nodes, role_of

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action, Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet

_ELECTED_SCORE = "100"


def plan_replica_lists(ws: WorkingSet) -> None:
    """Store a plan for each list in the working set, and schedule the monitors that let a replica return to one."""
    if ws.options.get("dc-version") != DC_VERSION:
        return
    may_change = ws.quorate or ws.no_quorum_policy == QuorumPolicy.IGNORE
    tops = (top.bundle.child or top if top.variant == Variant.BUNDLE else top for top in ws.resources)
    clones = [_Replicas(ws, clone) for clone in tops if is_tracked(clone) and clone.children]
    ws.replica_plans = [each.plan(may_change=may_change) for each in clones]
    tracked = {plan.resource for plan in ws.replica_plans}
    for name, value in ws.replica_lists.items() if may_change else ():
        if name not in tracked and _is_obsolete(ws, name, value):
            primary, hosts = ws.recorded_primaries.get(name, ""), format_hosts(read_hosts(ws.cib, name))
            ws.replica_plans.append(ListPlan(name, value, None, stored_primary=primary, stored_hosts=hosts))


def _is_obsolete(ws: WorkingSet, name: str, value: str) -> bool:
    """Return whether to delete a list that no clone uses. One that bans a node outlasts a deletion of its resource."""
    is_configured = any(name in list_primitives(top) for top in ws.resources if not top.removed)
    nodes = [*read_hosts(ws.cib, name)] or [node.name for node in ws.nodes if not node.is_pacemaker_remote()]
    return is_configured or all(node in value.split() for node in nodes)


def _runs_pacemaker(node: Node) -> bool:
    """Return whether a node runs Pacemaker, which ignores the lists. A lost or joining node has no attributes."""
    is_joined = node.online and not node.unclean and not node.pending
    return is_joined and not node.is_pacemaker_remote() and VERSION_ATTRIBUTE not in node.attrs


def _lacks_host(node: Node) -> bool:
    """Return whether a guest or bundle node cannot run. The scheduler assigns an instance to it nevertheless."""
    return (launcher := node.guest_launcher()) is not None and launcher.next_node is None


def _list_actions(resource: Resource) -> list[Action]:
    """Return the actions of a resource's primitives that are part of the transition."""
    actions = (action for leaf in resource.leaves() for action in leaf.actions)
    return [action for action in actions if action.runnable and not action.optional]


def _has_action(resource: Resource, *tasks: str) -> bool:
    return any(action.task in tasks for action in _list_actions(resource))


def _repeat_monitors(instance: Resource) -> list[Action]:
    """Schedule the most frequent monitor of each of an instance's primitives again, which runs it at once."""
    node, chosen = find_healthy_node(instance), []
    for leaf in instance.leaves():
        monitors = (action for action in leaf.actions if action.task == "monitor" and action.interval_ms)
        running = [action for action in monitors if action.runnable and action.node is node]
        chosen += sorted(running, key=lambda action: action.interval_ms)[:1]
    for action in chosen:
        action.flags &= ~Act.OPTIONAL
    return chosen


class _Replicas:
    """The instances of one clone, after the scheduler has decided on their actions."""

    def __init__(self, ws: WorkingSet, clone: Resource) -> None:
        self._ws, self._clone = ws, clone
        self._name, self._listed = find_list(ws, clone)
        self._stored = ws.replica_lists.get(self._name)
        self._instances = {node: each for each in clone.children for node in location_nodes(each, ACTIVE)}
        self._profiles = list_profiles(clone)
        self._has_election = any(each.elects_primary for each in self._profiles)
        names = zip(list_primitives(clone), self._profiles)
        self._attributes = [VERDICT_PREFIX + name for name, profile in names if profile.query]
        self._asking = tuple(node.name for node in ws.nodes if any(map(node.attrs.get, self._attributes)))
        self._primary = find_primary(ws, clone)
        self._is_primary_staying = self._primary is not None and not _has_action(self._primary, "demote", "stop")

    def plan(self, *, may_change: bool) -> ListPlan:
        clone, primary = self._clone, self._primary
        assigned = tuple(node.name for node in location_nodes(clone, ASSIGNED) if not _lacks_host(node))
        needs_commit = all(leaf.needs_fencing for leaf in clone.leaves()) or not self._ws.fencing_enabled
        plan = ListPlan(self._name, self._stored, self._stored, tuple(list_primitives(clone)))
        plan = plan._replace(assigned=assigned, needs_commit=needs_commit, needs_review=_has_action(clone, "promote"))
        recorded = self._ws.recorded_primaries.get(self._name, "")
        plan = plan._replace(starts_with_primary=has_holds(clone), stored_primary=recorded, wanted_primary=recorded)
        knows_latest = self._has_election or any(each.scores_standbys or each.records_status for each in self._profiles)
        plan = plan._replace(records_primary=not knows_latest, has_upkeep=has_upkeep(self._ws), may_change=may_change)
        hosts = format_hosts(read_hosts(self._ws.cib, self._name))
        plan = plan._replace(asking=self._asking, stored_hosts=hosts)
        plan = plan._replace(wanted_hosts=self._choose_hosts() if may_change else hosts)
        former = read_former_list(self._ws.cib, self._name)
        plan = plan._replace(stored_former=former, wanted_former=self._choose_former(former) if may_change else former)
        if not may_change:
            return plan._replace(assigned=tuple(self._stored.split()) if self._stored else assigned)
        plan = plan._replace(wanted=self._listed, wanted_primary="" if knows_latest else self._choose_record(recorded))
        plan = plan._replace(outdated_primaries=tuple(node.name for node in list_outdated_primaries(self._ws, clone)))
        if primary is None or (primary_node := find_healthy_node(primary)) is None:
            if (remaining := self._list_confirmed()) != split_nodes(self._listed or ""):
                return plan._replace(wanted=format_nodes(remaining), needs_review=True)
            if any(is_withheld(self._ws, clone, node) for node in location_nodes(clone, ASSIGNED)):
                return plan._replace(needs_review=True)  # a probe with the expected result starts no transition
            if self._has_election and _list_actions(clone):
                return plan._replace(needs_review=True)  # the only listed node gets its score once it has started
            return plan._replace(misplaced_score=self._find_misplaced_score())
        if has_holds(clone) and any(map(_runs_pacemaker, self._instances)):
            return plan._replace(wanted=None)  # `resource guard` concludes from a list that any DC respects its holds
        listed = self._list_remaining(primary_node)
        wanted = format_nodes(listed, primary_node.name if plan.starts_with_primary else "")
        plan = plan._replace(wanted=wanted, primary=primary_node.name if self._is_primary_staying else "")
        plan = plan._replace(lost=tuple(node.name for node in self._ws.nodes if node.unclean and node.name in listed))
        is_complete = set(assigned) <= set(listed)
        if plan.lost or (not is_complete and _list_actions(clone)):
            plan = plan._replace(needs_review=True)
        candidates = [node for node in self._instances if node.name not in listed and self._may_return(node)]
        if not candidates or not primary.managed or _list_actions(primary):
            return plan
        # A standby also passes its monitor beside a dead primary, so the primary must pass one afterwards.
        standby_checks = [action for node in candidates for action in _repeat_monitors(self._instances[node])]
        primary_checks = _repeat_monitors(primary)
        for first in standby_checks:
            for then in primary_checks:
                relate(first, then, Rel.ORDERED)
        checks = tuple(action.id for action in (*standby_checks, *primary_checks))
        return plan._replace(candidates=tuple(node.name for node in candidates), checks=checks)

    def _choose_hosts(self) -> str:
        """Return the hosts of a bundle's replicas. That of an unlisted one is recorded before it can be listed."""
        if (bundle := self._clone.parent) is None:
            return ""
        hosts = read_hosts(self._ws.cib, self._name)
        for replica in bundle.bundle.replicas:
            node, host = replica.node.node.name if replica.node is not None else "", replica.container.next_node
            if node and host is not None and not (node in hosts and node in (self._stored or "").split()):
                hosts[node] = host.name
        return format_hosts(hosts | find_fixed_hosts(self._ws, bundle))

    def _choose_former(self, former: str) -> str:
        """Return the list from before a gap, while there is no primary and a probe may still find one in that list."""
        if self._listed != self._stored:
            return self._stored or ""
        is_open = any(not is_probed(self._ws.cib, self._name, node) for node in former.split())
        return former if is_open and self._primary is None else ""

    def _choose_record(self, recorded: str) -> str:
        """Return the node to record as the primary, or "" if the clone is going to have none although that node runs.

        Deleting the record of an absent node would be a change for which the voter excludes it.
        """
        if self._primary is not None and self._is_primary_staying:
            return location_nodes(self._primary, ACTIVE)[0].name
        if (host := find_host(self._ws, self._name, recorded) if recorded else None) is None:
            return ""
        if host.unclean or not host.online or _has_action(self._clone, "promote"):
            return recorded
        instance = next((each for node, each in self._instances.items() if node.name == recorded), None)
        if instance is None or role_of(instance, True) != Role.PROMOTED or _has_action(instance, "demote", "stop"):
            return ""
        return recorded

    def _list_remaining(self, primary: Node) -> list[str]:
        """Return the listed nodes that still follow the primary, with the primary's own."""
        listed = (self._stored or "").split()
        if primary.name not in listed:
            return [primary.name]
        return [name for name in listed if name == primary.name or not self._has_dropped_out(self._ws.find_node(name))]

    def _has_dropped_out(self, node: Node | None) -> bool:
        """Return whether a standby is known to miss the primary's writes, or is about to.

        The DC decides on a lost node, which stays listed during its fencing hold.
        """
        if node is None:
            return True
        if node.unclean or node.pending:
            return False
        if (instance := self._instances.get(node)) is None:
            return True
        is_stopping = self._is_primary_staying and _has_action(instance, "stop")
        if is_stopping or find_healthy_node(instance) is None or self._is_behind(instance, node):
            return True
        return False in self._read_verdicts(node)

    def _may_return(self, node: Node) -> bool:
        """Return whether an unlisted standby is healthy and at rest, and its agent does not take it for outdated."""
        instance = self._instances[node]
        if find_healthy_node(instance) is not node or not instance.managed or _list_actions(instance):
            return False
        if not all(self._read_verdicts(node)):
            return False
        needs_score = any(each.scores_standbys for each in self._profiles)
        return not self._is_behind(instance, node) and (promotion_score(instance, node)[1] or not needs_score)

    def _read_verdicts(self, standby: Node) -> list[bool | None]:
        """Return whether a standby is current, or None if that is open, for each primitive that both nodes ask."""
        primary = find_healthy_node(self._primary) if self._primary is not None else None
        values = (primary.attrs.get(name) for name in self._attributes if primary is not None and name in standby.attrs)
        return [parse_verdict(value).get(standby.name) for value in values if value]

    def _list_confirmed(self) -> list[str]:
        """Return the listed nodes that the final verdict of a demoted primary, if there is one, does not condemn."""
        listed = split_nodes(self._listed or "")
        for node in (each for each in self._ws.nodes if each.name in listed and each.online and not each.unclean):
            for value in (node.attrs.get(name) or "" for name in self._attributes):
                if value.startswith(FINAL_PREFIX):
                    return [name for name in listed if name not in parse_verdict(value, self._asking)]
        return listed

    def _is_behind(self, instance: Resource, node: Node) -> bool:
        return promotion_score(instance, node)[0] < 0 and not any(each.records_status for each in self._profiles)

    def _find_misplaced_score(self) -> tuple[str, ...]:
        """Return the score of an unlisted node that an agent has elected, and a listed node to give it to.

        The only listed node gets a score without an election, for which the agent would await an outdated replica.
        """
        if self._stored is None or not self._has_election:
            return ()
        healthy = {node: each for node, each in self._instances.items() if find_healthy_node(each) is node}
        scores = {node.name: promotion_score(each, node)[0] for node, each in healthy.items()}
        listed = [name for name in scores if name in self._stored.split()]
        elected = [name for name, score in scores.items() if score > 0]
        is_only_candidate = listed == [self._stored] and scores[self._stored] <= 0
        on_hosts = any(each.meta.get("container-attribute-target") == "host" for each in healthy.values())
        owners = {name: name for name in scores} | (read_hosts(self._ws.cib, self._name) if on_hosts else {})
        if is_only_candidate and not elected:
            return f"master-{self._name}", _ELECTED_SCORE, "", owners[self._stored]
        if not (listed and elected) or set(listed) & set(elected):
            return ()
        return f"master-{self._name}", str(scores[elected[0]]), owners[elected[0]], owners[listed[0]]
