"""The client of the replicated database, and the rule that every new primary has all acknowledged writes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.simulation.replicas.plain import Replica
from tests.simulation.sites import REDIS, REPLICATED
from tests.simulation.waivers import Check

if TYPE_CHECKING:
    from tests.simulation.cluster import Cluster

_INTERVAL = 0.25


class Writer:
    """Writes to every primary, whatever the cluster thinks of its node."""

    def __init__(self, world: Cluster) -> None:
        self._world = world
        self._acknowledged = 0  #: one bit for each write
        self._unreached: set[Replica] = set()  #: by the last write that a primary began, even if that still waits
        self._count = 0
        self._copies = 0  #: of the last write, besides the primary's
        self.is_served = False  #: the last write was acknowledged
        self.forced: set[str] = set()  #: the nodes that an operator has declared current, since all was calm
        #: The nodes that were disturbed while another replica ran, since then. They may have missed a write, for all
        #: that the survivors can know.
        self.doubted: set[str] = set()

    def write_forever(self) -> None:
        world = self._world
        replicas = [node.machine.replica for node in world.nodes.values() if world.now >= node.frozen_until]
        for replica in replicas:
            replica.replicate()
        self._note_doubts()
        self.is_served = False
        for primary in (replica for replica in replicas if replica.is_writable):
            for peer in primary.list_peers():
                self._unreached.discard(peer) if primary.reaches(peer) else self._unreached.add(peer)
        for replica in replicas:
            if replica.is_writable and (copies := replica.list_copies()) is not None:
                self._acknowledge(replica, copies)
        world.at(_INTERVAL, self.write_forever)

    def _note_doubts(self) -> None:
        waivers = self._world.judge.waivers
        replicas = [node.machine.replica for node in self._world.nodes.values()]
        for replica in replicas:
            name, peers = replica.node.name, [peer for peer in replica.list_peers() if peer.is_running]
            is_waived = waivers.covers(Check.KEEPS_RUNNING, name, REPLICATED) or waivers.covers(Check.NOT_FENCED, name)
            if peers and (is_waived or replica.is_cut_off(peers)):
                self.doubted.add(name)

    def calm(self) -> None:
        self.forced.clear()
        self.doubted.clear()
        self._unreached.clear()

    def _acknowledge(self, primary: Replica, copies: list[Replica]) -> None:
        world, write = self._world, 1 << self._count
        for replica in (primary, *copies):
            replica.data |= write
        primary.send(write)
        if len(copies) != self._copies:
            world.note(f"{primary.node.name} acknowledges writes with {[each.node.name for each in copies]}")
        if len(copies) < self._copies:
            world.report_event("missed_write", primary.node.name)
        self._acknowledged |= write
        self._count += 1
        self._copies, self.is_served = len(copies), True
        world.judge.coverage["writes"] += 1

    def is_current(self, replica: Replica) -> bool:
        return not replica.find_missing(self._acknowledged)

    def has_all(self, replica: Replica) -> bool:
        """Return whether a replica has every write that was begun. No survivor can know which were acknowledged."""
        return self.is_current(replica) and replica not in self._unreached

    def check_promotion(self, replica: Replica) -> None:
        """Raise Violation if a replica that becomes the primary lacks an acknowledged write."""
        judge, lost = self._world.judge, replica.find_owed(self._acknowledged).bit_count()
        self._acknowledged &= replica.data
        settings, is_forced = self._world.settings, replica.node.name in self.forced
        is_untracked = settings.replication in ("", REDIS) and "meta.track-replicas" in dict(settings.options)
        if REPLICATED in judge.unprotected or is_untracked or is_forced:  # The first may have had two primaries.
            return
        judge.coverage["promotions"] += 1
        if lost:
            agent = settings.replication or "plain"
            self._world.violated(f"{replica.node.name} is promoted without {lost} acknowledged writes ({agent})")
