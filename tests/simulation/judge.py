"""Safety invariants of a simulated cluster, checked while it runs.

No resource is active on two nodes, unless it is reached only through a virtual IP and one node is blocked. Two nodes
never transmit from the same address, and a database never has two primaries. A node that may transmit never reports
another as blocked while that one can transmit.

No two agents operate on the same resource of a node at once. No resource is started while it runs, while its dependency
is starting or being stopped as blocked, or after that dependency has failed.

A node is not fenced and keeps its resources, unless a waiver exempts it. A fault of the network or of other nodes
exempts a node only once it has cost that node its quorum or its membership.
"""

from __future__ import annotations

from collections import Counter
from itertools import combinations
from typing import TYPE_CHECKING, NamedTuple

from tests.simulation.sites import GUEST, JOB, REMOTE, REPLICATED, list_related
from tests.simulation.waivers import Check, Coverage, Waivers

if TYPE_CHECKING:
    from lxml.etree import _Element

    from tests.simulation.cluster import Cluster
    from tests.simulation.node import Node


_MERGE_SECONDS = 3.0
_NEEDS = {"web": "vip"}
_STOPS_AFTER = {"vip": ("web",), "data": ("data-ip",)}


class Violation(AssertionError):
    """A guarantee was broken."""


class Disruption(NamedTuple):
    """A `stop`, `demote` or `migrate_to` of an active resource, or a `fence` of a node, whose resource is ''."""

    action: str
    resource: str
    node: str


class Judge:
    """Checks the events of a run as they happen. `covered` has the resources that a lease covers."""

    def __init__(self, world: Cluster, covered: frozenset[str] = frozenset()) -> None:
        self._world, self.covered = world, covered
        self.copied: frozenset[str] = frozenset()  #: what is in a clone
        self.unprotected: frozenset[str] = frozenset()  #: what the configuration allows to start without fencing
        self.waivers, self.coverage = Waivers(world), Coverage()
        self.hit: set[int] = set()  #: the hosts that have failed, stopped or had network trouble since all was calm
        self.at_risk: set[int] = set()  #: those, or all hosts if the rest are no majority
        self.shut_down: set[str] = set()  #: the nodes that were told to stop since all was calm
        self.ordered_maintenance: set[str] = set()  #: the nodes that a `node maintenance` command has ever named
        self.instances: set[tuple[str, str]] = set()  #: each node and resource that was active since all was calm
        self.overlaps: set[tuple[str, str, str]] = set()  #: each resource, and two nodes on which it was active at once
        self.disruptions: list[Disruption] = []  #: since all was calm
        self.favourite = ""  #: the node that must win the fence race that is under way
        self.spared: Node | None = None  #: a node in standby, on which nothing may start
        self.leaving: Node | None = None  #: a node that shuts down cleanly, and must not be fenced
        self.fencings: Counter[str] = Counter()  #: by node, since all was calm
        self._met: dict[int, set[int]] = {}  #: by ring daemon, the members of its rings with quorum
        self.touch(*world.nodes, reason="the cluster is starting")

    # -- waivers ---------------------------------------------------------------------------------------------

    def touch(self, *nodes: int, reason: str = "it has a fault") -> None:
        """Allow these nodes to be fenced and to lose their resources."""
        self.endanger(*nodes)
        names = [self._world.nodes[n].name for n in nodes if n in self._world.nodes]
        for check in (Check.NOT_FENCED, Check.KEEPS_RUNNING):
            self.waivers.grant(check, reason, nodes=names)

    def endanger(self, *hosts: int) -> None:
        """Note that these hosts may leave the membership. That waives nothing until it happens."""
        self.hit.update(hosts)
        self.at_risk.update(hosts)
        members = self._world.net.members
        if 2 * len(self.at_risk) >= len(members):
            self.at_risk.update(members)

    def allow_shutdown(self, node: Node) -> None:
        self.endanger(node.id)
        self.shut_down.add(node.name)
        self.waivers.grant(Check.KEEPS_RUNNING, "it shuts down", nodes=[node.name])
        if "shutdown-lock" in dict(self._world.settings.options):
            for service in map(list_related, node.machine.active):
                if len(service) > 1:
                    self.waivers.grant(Check.KEEPS_RUNNING, "it returns to its locked part", resources=service)

    def record_membership(self, reporter: Node, members: tuple[int, ...], *, is_quorate: bool) -> None:
        """Waive the checks for the nodes that a fault has cost their quorum, or their place in a quorate membership."""
        if not is_quorate:
            self.record_quorum_loss(reporter)
        controller = reporter.processes.get("crmd")
        if is_quorate:
            self._allow_fencing(reporter, self.at_risk.difference(members))
        if self._world.settings.no_quorum_policy == "ignore" and self.at_risk:
            if controller and controller.ready:
                self._allow_fencing(reporter, self._world.nodes.keys() - members)
            else:  # Every node begins alone, but fences nobody before `dc-deadtime` has passed.
                self._world.at(_MERGE_SECONDS, lambda: self._repeat_membership(reporter))

    def _repeat_membership(self, node: Node) -> None:
        if node.ring_is_up:
            ring = self._world.net.node(node.id)
            self.record_membership(node, ring.members, is_quorate=ring.quorate)

    def _allow_fencing(self, reporter: Node, lost: set[int]) -> None:
        names = [node.name for n, node in self._world.nodes.items() if n in lost and node.name != self.favourite]
        self.waivers.grant(Check.NOT_FENCED, f"it has left the membership of {reporter.name}", nodes=names)

    def record_quorum_loss(self, node: Node) -> None:
        if node.id not in self.at_risk or node.id not in self._world.nodes:
            return
        policy = self._world.settings.no_quorum_policy
        if policy not in ("freeze", "ignore") or not self._world.settings.is_combined:
            self.waivers.grant(Check.KEEPS_RUNNING, "it has lost quorum", nodes=[node.name])
        if policy in ("fence", "ignore") and self._world.remote:
            self.waivers.grant(Check.NOT_FENCED, f"{node.name} may fence without quorum", nodes=[REMOTE])
        if policy == "fence":
            self.waivers.grant(Check.NOT_FENCED, "no-quorum-policy=fence", nodes=[node.name])

    def record_failure(self, node: Node, resource: str, action: str) -> None:
        """Waive what the configured recovery from a failed action needs."""
        settings, reason = self._world.settings, f"the {action} of {resource} has failed on {node.name}"
        on_fail = dict(settings.options).get("op.on-fail") if resource == settings.tuned else None
        if action == "stop" or on_fail == "fence":
            self.touch(node.id, reason=reason)
        elif on_fail == "standby" or not settings.is_combined:
            self.waivers.grant(Check.KEEPS_RUNNING, reason, nodes=[node.name])
        # After these, the resource seems to be active on two nodes, or is stopped on all.
        is_everywhere = action in ("probe", "migrate_to", "migrate_from") or on_fail == "stop"
        nodes = ["" if is_everywhere else node.name]
        self.waivers.grant(Check.KEEPS_RUNNING, reason, nodes=nodes, resources=list_related(resource))

    def record_arrivals(self, cib: _Element) -> None:
        """Note the handovers of the guest that a scheduler input proves with a successful `migrate_to`.

        The input of a source that is cut off from the target proves nothing to the target's DC.
        """
        for node in self._world.nodes.values():
            is_lost = cib.xpath(f"status/node_state[@uname='{node.name}'][@in_ccm='0' or @in_ccm='false']")
            if (source := node.machine.hypervisor.unconfirmed_source) and not is_lost:
                history = f"status/node_state[@uname='{source}']//lrm_resource[@id='{GUEST}']"
                if cib.xpath(f"{history}/*[@operation='migrate_to'][@rc-code='0'][@migrate_target='{node.name}']"):
                    node.machine.hypervisor.unconfirmed_source = ""

    def calm(self) -> None:
        """End all waivers. A hanging fencing for an earlier loss may still complete."""
        self._world.note("the cluster has recovered")
        self.waivers.granted.clear()
        self.instances = {(node.name, name) for node in self._world.nodes.values() for name in node.machine.active}
        self.at_risk.clear()
        self.shut_down.clear()
        self.hit.clear()
        self.disruptions.clear()
        self.fencings.clear()
        self.fencings.subtract(self._world.power.overdue())
        if remote := self._world.remote:
            remote.calm()

    # -- events ----------------------------------------------------------------------------------------------

    def started(self, resource: str, node: Node, *, again: bool) -> None:
        """Check a start that has begun. The resource may already be running on that node."""
        self.instances.add((node.name, resource))
        self.record_overlap(resource)
        if again and not self.waivers.covers(Check.KEEPS_RUNNING, node.name, resource):
            self._world.violated(f"{resource} is started on {node.name}, where it runs")
        if node is self.spared:
            self._world.violated(f"{resource} is started on {node.name}, which is in standby")
        if remote := self._world.remote:
            remote.check_exclusive(resource)
        needed = _NEEDS.get(resource, "")
        doing = node.machine.changing.get(needed)
        if doing == "start" or (doing == "stop" and needed in node.machine.filter.stale):
            self._world.violated(f"{resource} is started on {node.name} during the {doing} of {needed}")
        if needed in node.machine.failed:
            self._world.violated(f"{resource} is started on {node.name}, where {needed} has failed")
        holders = [other for other in self._world.nodes.values() if resource in other.machine.active]
        if len(holders) > 1 and resource in self.unprotected - self.copied:
            self._allow_duplicate(resource)
        if resource in self.covered:
            # A blocked instance is unreachable, even if it starts only now: it was ordered before the exclusion.
            holders = [other for other in holders if not other.machine.is_blocked(resource)]
        if len(holders) > 1 and resource not in self.copied | self.unprotected:
            self._world.violated(f"{resource} is active on {[holder.name for holder in holders]}")

    def record_overlap(self, resource: str) -> None:
        """Note on which nodes a resource is active at once, apart from those where an expired lease blocks it.

        What `requires` lets start elsewhere does not rely on the lease, so both of its instances count.
        """
        is_leased = resource in self.covered - self.unprotected
        blocked = [node.name for node in self._world.nodes.values() if is_leased and node.machine.is_blocked(resource)]
        holders = sorted(name for name in self._world.holders(resource) if name not in blocked)
        if resource not in self.copied:
            self.overlaps.update((resource, *pair) for pair in combinations(holders, 2))

    def is_rival_primary(self, node: Node) -> bool:
        """Return whether a node's replica forbids a promotion elsewhere.

        An election may outvote a primary whose lease has expired. The writer checks that this acknowledges nothing.
        """
        return node.machine.replica.primary and not (REPLICATED in self.covered and node.machine.is_blocked(REPLICATED))

    def promoting(self, node: Node) -> None:
        others = [each.name for each in self._world.nodes.values() if self.is_rival_primary(each) and each != node]
        if others and REPLICATED not in self.unprotected:
            self._world.violated(f"{node.name} is promoted beside {others}")
        if others:
            self._allow_duplicate(REPLICATED)

    def _allow_duplicate(self, resource: str) -> None:
        reason = f"`requires` has let {resource} become active twice"
        self.waivers.grant(Check.KEEPS_RUNNING, reason, resources=list_related(resource))

    def listen(self) -> None:
        """Check for duplicate transmitters after an address was added or a lease was renewed."""
        holders = [node for node in self._world.nodes.values() if node.machine.filter.addresses]
        if len(holders) < 2:
            return
        for address in {name for node in holders for name in node.machine.filter.addresses} - self.unprotected:
            speakers = [node.name for node in holders if node.machine.filter.speaks(address)]
            if len(speakers) > 1:
                self._world.violated(f"{speakers} speak for {address}")

    def silence(self, told_by: Node, lost: frozenset[int]) -> None:
        """Check a membership daemon's report that these nodes are blocked."""
        if told_by.machine.filter.late:
            return
        for other in (self._world.nodes[n] for n in lost & self._world.nodes.keys()):
            if other.machine.filter.may_transmit:
                self._world.violated(f"{told_by.name} takes {other.name} for silent, which may speak")

    def membership(self, told_by: Node, members: tuple[int, ...]) -> None:
        """Check that no node lost from a quorate membership still has a lease.

        A node that the daemon has not seen since it started is exempt, because nothing relies on its being blocked.
        """
        met = self._met.setdefault(told_by.processes["membership"].number, set())
        met.update(members)
        if told_by.machine.filter.late:
            return
        for node in (self._world.nodes[n] for n in sorted(met & self._world.nodes.keys())):
            if node.id not in members and node.machine.filter.deadline is not None and not node.machine.filter.late:
                self._world.violated(f"{told_by.name} hears that {node.name} is lost, which has a lease")

    def misreported(self, node: Node) -> None:
        """Expect the next loss of a node before its lease has expired, because a device has wrongly called it off.

        `silence` and the check for two owners of an address still apply to it.
        """
        for met in self._met.values():
            met.discard(node.id)

    def stopping(self, resource: str, node: Node, verb: str = "stopped") -> None:
        if not self.at_risk:
            self._check_stop_order(resource, node)
        if resource == JOB and self._world.remote and self._world.remote.is_disturbed:
            return  # it moves back to the remote node
        if self.waivers.covers(Check.KEEPS_RUNNING, node.name, resource):
            return
        source = node.machine.hypervisor.unconfirmed_source
        if resource == GUEST and source and self.waivers.covers(Check.NOT_FENCED, source):
            reason = f"{source} has failed before it could report the handover"
            self.waivers.grant(Check.KEEPS_RUNNING, reason, nodes=[node.name], resources=[GUEST], seconds=0.0)
            return
        self._world.violated(f"{resource} is {verb} on {node.name}, which has had no trouble")

    def _check_stop_order(self, resource: str, node: Node) -> None:
        for dependent in _STOPS_AFTER.get(resource, ()):
            if dependent in node.machine.active and not self.waivers.covers(Check.CLEAN_STOP, node.name, dependent):
                self._world.violated(f"{resource} is stopped on {node.name} before {dependent}, which needs it")

    def fencing(self, node: Node) -> None:
        if not self.waivers.covers(Check.NOT_FENCED, node.name):
            self._world.violated(f"{node.name} is fenced, which has had no trouble")
        if node is self.leaving:
            self._world.violated(f"{node.name} is fenced, which is to stop in order")
        self.fencings[node.name] += 1
        self.disruptions.append(Disruption("fence", "", node.name))
        self.touch(node.id, reason="it was fenced")

    def stopped(self, node: Node) -> None:
        """Check that a clean shutdown left no resource active. After a restart the node may run resources."""
        if node is self.spared:
            self.spared = None
        if not all(self.waivers.covers(Check.CLEAN_STOP, node.name, name) for name in node.machine.active):
            self._world.violated(f"{node.name} stopped with {list(node.machine.active)} running")
