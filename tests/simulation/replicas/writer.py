"""The client of the replicated database, and the rule that every new primary has all acknowledged writes."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from tests.simulation.replicas.plain import Replica
from tests.simulation.sites import REDIS, REPLICATED
from tests.simulation.waivers import Check

if TYPE_CHECKING:
    from tests.simulation.cluster import Cluster

_INTERVAL = 0.25
#: Seconds for which a client waits for a quorum commit, before the database counts as down.
_COMMIT_SECONDS = 2.0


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


class ElectionWriter(Writer):
    """The client of servers whose commits wait. Only a forced promotion may lose a write, whatever the fencing does."""

    def __init__(self, world: Cluster) -> None:
        super().__init__(world)
        self.candidates: set[str] = set()  #: the nodes that have been the primary or were told to, since all was calm
        self._latest: Replica | None = None  # the last one to be promoted
        self._inherited = 0  # the writes that it had then
        self._abandoned = 0  # the acknowledged writes that forced promotions have left behind
        self._is_overridden = False  # the last promotion was forced
        self._acknowledged_at = -math.inf

    def _list_replicas(self) -> list[Replica]:
        return [node.machine.replica for node in self._world.nodes.values() if self._world.now >= node.frozen_until]

    def write_forever(self) -> None:
        self.write()
        self._note_doubts()
        self._world.at(_INTERVAL, self.write_forever)

    def write(self) -> None:
        """Begin a commit on every primary, replicate, and take the acknowledgements."""
        replicas = self._list_replicas()
        for primary in (replica for replica in replicas if replica.is_writable):
            self._collect(primary)
            if self._world.now >= primary.written_at + _INTERVAL / 5:
                primary.begin_commit(1 << self._count)
                self._count += 1
            for peer in primary.list_peers():
                self._unreached.discard(peer) if primary.reaches(peer) else self._unreached.add(peer)
        for replica in replicas:
            replica.replicate()
        is_recent = self._world.now < self._acknowledged_at + _COMMIT_SECONDS
        self.is_served = is_recent and self._latest.is_writable

    def _collect(self, primary: Replica) -> None:
        world = self._world
        for write in primary.release_commits():
            world.judge.coverage["writes"] += 1
            if primary is self._latest:
                self._acknowledged_at = world.now
            elif self._is_overridden:
                self._abandoned |= write
                continue
            elif not write & self._inherited:
                world.violated(f"{primary.node.name} acknowledges a write beside the primary {self._latest.node.name}")
            self._acknowledged |= write
            copies = sum(peer.is_running and primary.reaches(peer) for peer in primary.list_peers())
            if copies < self._copies:
                world.report_event("missed_write", primary.node.name)
            self._copies = copies

    def calm(self) -> None:
        super().calm()
        self.candidates = {node.name for node in self._world.nodes.values() if node.machine.replica.primary}

    def check_promotion(self, replica: Replica) -> None:
        lost, name = self._acknowledged & ~replica.data, replica.node.name
        self._world.note(f"the server on {name} is promoted")
        self._is_overridden = name in self.forced
        if lost and not self._is_overridden:
            self._world.violated(f"{name} is promoted without {lost.bit_count()} acknowledged writes (postgresql)")
        self._world.judge.coverage["promotions"] += 1
        self._abandoned |= lost
        self._acknowledged &= replica.data
        self._latest, self._inherited, self._acknowledged_at = replica, replica.data, -math.inf
        self.is_served = False

    def check_discard(self, replica: Replica, source: Replica, repair: str) -> None:
        """Raise Violation if a repair that nobody has ordered discards an acknowledged write that its source lacks."""
        if lost := (self._acknowledged | self._abandoned) & replica.data & ~source.data:
            self._world.violated(f"a {repair} of {replica.node.name} discards {lost.bit_count()} acknowledged writes")
