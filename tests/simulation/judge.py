"""Safety invariants of a simulated cluster, checked while it runs.

No resource is active on two nodes, unless it is reached only through a virtual IP and one node is blocked. Two nodes
never transmit from the same address, and a database never has two primaries. A node that may transmit never reports
another as blocked while that one can transmit.

No two agents operate on the same resource of a node at once. No resource is started while it runs, while its dependency
is starting or being stopped as blocked, or after that dependency has failed.

A node without a fault is not fenced and keeps its resources. A fault that leaves the unaffected nodes without a
majority counts as affecting all nodes.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from tests.simulation.sites import GUEST, JOB, REPLICATED

if TYPE_CHECKING:
    from tests.simulation.cluster import Cluster
    from tests.simulation.node import Node


_NEEDS = {"web": "vip"}


class Violation(AssertionError):
    """A guarantee was broken."""


class Disruption(NamedTuple):
    """A `stop`, `demote` or `migrate_to` of an active resource, or a `fence` of a node, whose resource is ''."""

    action: str
    resource: str
    node: str


class Judge:
    """`touched` has the nodes with a fault since the last stable state, `covered` what a lease covers."""

    def __init__(self, world: Cluster, covered: frozenset[str] = frozenset()) -> None:
        self._world, self.covered = world, covered
        self.copied: frozenset[str] = frozenset()  #: what is in a clone
        self.unprotected: frozenset[str] = frozenset()  #: what the configuration allows to start without fencing
        self.touched: set[int] = set(world.nodes)
        self.hit: set[int] = set()  #: those of them that had a fault themselves
        self.disruptions: list[Disruption] = []  #: since all was calm
        self.may_stop = False  #: an operation or an option may stop resources on a node without a fault
        self.may_leave_active = False  #: a clean shutdown may leave unmanaged resources running
        self.spared: Node | None = None  #: a node in standby, on which nothing may start
        self.leaving: Node | None = None  #: a node that shuts down cleanly, and must not be fenced
        self.fencings: Counter[str] = Counter()  #: by node, since all was calm
        self._met: dict[int, set[int]] = {}  #: by ring daemon, the members of its rings with quorum

    def touch(self, *nodes: int) -> None:
        self.hit.update(nodes)
        self.touched.update(nodes)
        everybody = self._world.net.members
        if 2 * (len(everybody) - len(self.touched)) <= len(everybody):
            self.touched.update(everybody)

    def calm(self) -> None:
        """Mark all nodes as healthy. A hanging fencing for an earlier loss may still complete."""
        self.touched.clear()
        self.hit.clear()
        self.disruptions.clear()
        self.fencings.clear()
        self.fencings.subtract(self._world.power.overdue())
        if remote := self._world.remote:
            remote.calm()

    # -- events ----------------------------------------------------------------------------------------------

    def started(self, resource: str, node: Node, *, again: bool) -> None:
        """Check a start that has begun. The resource may already be running on that node."""
        if again and node.id not in self.touched:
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
        if resource in self.covered:
            # A blocked instance is unreachable, even if it starts only now: it was ordered before the exclusion.
            holders = [other for other in holders if not other.machine.filter.mute]
        if len(holders) > 1 and resource not in self.copied | self.unprotected:
            self._world.violated(f"{resource} is active on {[holder.name for holder in holders]}")

    def promoting(self, node: Node) -> None:
        others = [each.name for each in self._world.nodes.values() if each.machine.replica.primary and each != node]
        if others and REPLICATED not in self.unprotected:
            self._world.violated(f"{node.name} is promoted beside {others}")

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

    def stopping(self, resource: str, node: Node) -> None:
        if resource == JOB and self._world.remote and self._world.remote.is_disturbed:
            return  # it moves back to the remote node
        if resource == GUEST and node.machine.awaits_migrate_from and self.touched:
            return  # like Pacemaker's, the scheduler restarts a guest whose migration it cannot continue
        if node.id not in self.touched and not self.may_stop:
            self._world.violated(f"{resource} is stopped on {node.name}, which has had no trouble")

    def fencing(self, node: Node) -> None:
        if node.id not in self.touched:
            self._world.violated(f"{node.name} is fenced, which has had no trouble")
        if node is self.leaving:
            self._world.violated(f"{node.name} is fenced, which is to stop in order")
        self.fencings[node.name] += 1
        self.disruptions.append(Disruption("fence", "", node.name))
        self.touch(node.id)

    def stopped(self, node: Node) -> None:
        """Check that a clean shutdown left no resource active. After a restart the node may run resources."""
        if node is self.spared:
            self.spared = None
        if node.machine.active and not self.may_leave_active:
            self._world.violated(f"{node.name} stopped with {list(node.machine.active)} running")
