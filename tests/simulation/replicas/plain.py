"""A replica whose agent knows nothing about staleness, and the base class of the others.

The agent offers every running instance for promotion, unless it cannot follow a running primary. The replication is
semi-synchronous, as MariaDB's is: the primary waits for each replica that has caught up, and writes alone as soon as
that one is stopped, or after a timeout. It asks nobody. A failover may therefore lose its writes until the cluster has
had the chance to notice the missing replica, which is judged without the cluster's records.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.model.result_codes import OcfCode
from hashell.ra.agent_types import AgentJob
from tests.simulation.sites import PAIRED_NODES, REPLICATED

if TYPE_CHECKING:
    from tests.simulation.node import Node

SCORE = f"master-{REPLICATED}"
#: The time that a working partition gets to record a lost replica, besides the fencing hold. An idle one needs less.
_RECORDING_SECONDS, _IDLE_SECONDS = 15.0, 3.0


class Replica:
    """`primary` is true from the beginning of a promotion to the end of a demotion or stop."""

    def __init__(self, node: Node) -> None:
        self.node, self._world = node, node.world
        self.primary = False
        self.data = 0  #: one bit for each write on its disk
        self.is_writable = False  #: its promotion has taken effect
        self.has_caught_up = False  #: with a primary, since it started
        self.is_link_broken = False  #: the network that it replicates over, but not the cluster's
        self.is_paused = False  #: it applies nothing; only an asynchronous standby can be
        self.is_disk_full = False  #: only the server of `postgres.py` notices that
        self.is_self_promoted = False  #: it has started as a primary with its host, and has no clients yet
        self._is_awaited = False  # a primary waits for it, until the timeout
        self._is_leaving = False  # it is disconnecting from the primary in an orderly way
        self._missing_since: float | None = None
        self._left_by: Replica | None = None  # the primary that writes without it, until the cluster must know that
        self._is_reported = False  # its agent has found it stopped or behind
        self._blind_at = self._busy_at = 0.0  # when the cluster last could not notice its absence, or was not idle

    # -- the server ------------------------------------------------------------------------------------------

    @property
    def is_running(self) -> bool:
        return REPLICATED in self.node.machine.active

    def list_peers(self) -> list[Replica]:
        return [node.machine.replica for node in self._world.nodes.values() if node is not self.node]

    def shares_network(self, peer: Replica) -> bool:
        """Return whether packets pass between the two hosts in both directions."""
        net, one, other = self._world.net, self.node, peer.node
        if net.now < max(one.frozen_until, other.frozen_until):
            return False
        return net.cells[one.id] == net.cells[other.id] and not {(one.id, other.id), (other.id, one.id)} & {*net.deaf}

    def reaches(self, peer: Replica) -> bool:
        is_broken = self.is_link_broken or peer.is_link_broken
        return self.is_running and peer.is_running and not is_broken and self.shares_network(peer)

    def replicate(self) -> None:
        """Connect and disconnect the peers. The client calls this before each write."""
        for peer in self.list_peers() if self.is_writable else ():
            if self.reaches(peer) and not (peer.is_writable or peer.is_self_promoted):
                peer.data, peer.has_caught_up = self.data, True
                peer._await()

    def _await(self) -> None:
        self._is_awaited, self._missing_since, self._is_reported = True, None, False
        self._left_by = None if self.has_caught_up else self._left_by

    def list_copies(self) -> list[Replica] | None:
        """Return the peers that receive a write before it is acknowledged, or None if writes are blocked."""
        now = self._world.now
        for peer in (each for each in self._list_followers() if not self.reaches(each)):
            if peer._is_awaited and peer._missing_since is None:
                peer._missing_since = peer._blind_at = peer._busy_at = now
                peer._left_by = self if self._world.writer.is_current(peer) else peer._left_by
            if peer._is_awaited and now >= peer._missing_since + self._write_timeout:
                peer._is_awaited = peer.has_caught_up = False
            if peer._left_by is not None and self._must_be_noticed(peer):
                peer._left_by = None
        peers = [peer for peer in self._list_followers() if peer._is_awaited or peer.has_caught_up]
        return peers if all(map(self.reaches, peers)) else None

    def send(self, write: int) -> None:
        """Pass on a write that has been acknowledged. Synchronous replicas have it already."""

    @property
    def _recording_time(self) -> float:
        hold = dict(self._world.settings.options).get("dropout-tolerance", "6s")
        return float(hold.removesuffix("s")) + _RECORDING_SECONDS

    @property
    def _write_timeout(self) -> float:
        """Long enough for a working cluster to notice a lost node, as the recipe's is, but not for failing fencing."""
        return 2.5 * self._world.token_ms / 1000 + self._recording_time + 1.0

    def _list_followers(self) -> list[Replica]:
        return self.list_peers()

    def _must_be_noticed(self, peer: Replica) -> bool:
        """Return whether the cluster has had the chance to record that this primary does not reach a replica."""
        world, now = self._world, self._world.now
        ring = world.net.node(self.node.id) if self.node.ring_is_up else None
        is_lost = ring is not None and peer.node.id not in ring.members
        # One of two nodes, or any that ignores quorum, can still win the race to fence the other.
        is_rival = is_lost and peer.node.ring_is_up and world.net.node(peer.node.id).quorate
        is_rival |= is_lost and peer.node.up and world.settings.no_quorum_policy == "ignore"
        can_record = ring is not None and ring.quorate and all(self._is_working(world.hosts[n]) for n in ring.members)
        if not can_record or is_rival or not (is_lost or peer._is_reported):
            peer._blind_at = now
        if peer._blind_at == now or not world.is_idle():
            peer._busy_at = now
        return now > peer._busy_at + _IDLE_SECONDS or (is_lost and now > peer._blind_at + self._recording_time)

    def _is_working(self, host: Node) -> bool:
        """Return whether a member runs its daemons, and can store a change. The primary's own disk excuses nothing."""
        has_daemons = host.id in self._world.voters or any(c.ctx.dc for c in self._world.controllers([host.id]))
        can_store = host is self.node or host.machine.disk.blocked is None
        return host.up and has_daemons and host.thaws_at <= self._world.now and can_store

    def crash(self) -> None:
        """End the server. Its disk keeps the data."""
        self._is_awaited &= not self.primary
        self.primary = self.is_writable = self.has_caught_up = self.is_self_promoted = False

    def start_as_primary(self) -> None:
        """Start the server outside the cluster, as an enabled unit does."""
        self.node.machine.active[REPLICATED] = None
        self.is_self_promoted = True

    def _become_writable(self) -> None:
        if not self.is_writable:
            if self._left_by is not None and self._left_by.data & ~self.data:
                self._world.note(f"{self.node.name} lacks writes that {self._left_by.node.name} took unnoticed")
                self.data |= self._left_by.data
            self._world.writer.check_promotion(self)
            self.is_writable = self.has_caught_up = True
            self._await()

    # -- what the checks need to know ------------------------------------------------------------------------

    def find_missing(self, writes: int) -> int:
        """Return those of some writes for whose lack the cluster may refuse to promote this replica."""
        return writes & ~self.data

    def find_owed(self, writes: int) -> int:
        """Return those of some writes for whose lack the cluster must refuse that."""
        return writes & ~self.data

    def is_cut_off(self, peers: list[Replica]) -> bool:
        """Return whether this replica may be missing writes of these running peers."""
        return not all(map(self.reaches, peers))

    @property
    def is_eligible(self) -> bool:
        """Whether the agent lets this replica become the primary without its peers."""
        return True

    @property
    def is_waiting(self) -> bool:
        """Whether writes will resume at the end of a timeout of the server."""
        return self.is_writable and any(peer._is_awaited and not self.reaches(peer) for peer in self._list_followers())

    # -- the agent -------------------------------------------------------------------------------------------

    def record_start(self, action: str) -> None:
        primaries = [peer for peer in self.list_peers() if peer.primary]
        if action == "start" and not primaries:
            self._await()
        self._is_leaving = action == "stop" and all(peer.reaches(self) for peer in primaries)
        if action == "promote":
            self._world.judge.promoting(self.node)
            self.primary = self.is_running
        elif action == "demote" and self.primary:
            self._world.judge.stopping(REPLICATED, self.node, "demoted")

    def finish(self, job: AgentJob, code: int, seconds: float, done: Callable[[int | None], None]) -> None:
        """Do the agent's work within so many seconds, and pass on its exit code, or None for a timeout."""
        if self.is_self_promoted and job.action == "monitor" and "b" in self.node.machine.active:
            self.primary, self.is_self_promoted = True, False  # the cluster has sent the clients here
        done(self.ended(job.action, code))

    def kill_agent(self) -> None:
        """End an agent that is waiting for the cluster."""

    def ended(self, action: str, code: int) -> int:
        """Return the agent's exit code, given the code that an unpromotable resource would return."""
        if action == "notify":
            return code
        if code == OcfCode.OK and action == "stop":
            self._is_awaited &= not self._is_leaving
            self.crash()
        elif code == OcfCode.OK and action == "demote":
            self.primary = self.is_writable = self.is_self_promoted = False
        elif code == OcfCode.OK and self.primary:
            self._become_writable()
        if code == OcfCode.OK or not self.is_running:
            for peer in self.list_peers():
                peer.replicate()
            self._is_reported |= self._is_behind or not self.is_running
            score = "10" if self.primary or self.is_self_promoted else "-1" if self._is_behind else "5"
            self._world.update_attribute(self.node, self.node, SCORE, score if self.is_running else None)
        return self._add_role(action, code)

    @property
    def _is_behind(self) -> bool:
        """Whether the agent finds that this replica cannot follow a running primary."""
        return not self.has_caught_up and any(peer.is_writable for peer in self.list_peers())

    def _add_role(self, action: str, code: int) -> int:
        if code != OcfCode.OK or action in ("start", "stop", "notify"):
            return code
        if not self.is_running:
            return OcfCode.NOT_RUNNING
        return OcfCode.PROMOTED if action == "monitor" and (self.primary or self.is_self_promoted) else code


class PairedReplica(Replica):
    """One of two replicas, whose agent calls the cluster's tools and waits for them."""

    def __init__(self, node: Node) -> None:
        super().__init__(node)
        self._agent: asyncio.Task | None = None

    @property
    def is_running(self) -> bool:
        return super().is_running and self.node.name in PAIRED_NODES

    @property
    def peer(self):
        return next(each for each in self.list_peers() if each.node.name in PAIRED_NODES)

    def _list_followers(self) -> list[Replica]:
        return []  # each kind has its own rules for waiting

    def finish(self, job: AgentJob, code: int, seconds: float, done: Callable[[int | None], None]) -> None:
        async def run() -> None:
            result: int | None = code
            try:
                if job.action == "start" and self.node.name not in PAIRED_NODES:
                    result = OcfCode.NOT_INSTALLED
                    self.node.machine.ends(REPLICATED)
                elif code == OcfCode.OK and (self.is_running or job.action == "stop"):
                    async with asyncio.timeout(seconds):
                        result = await self._act(job)
            except TimeoutError:
                result = None
            self.primary = self.is_writable
            if result is None or result != code:
                self._world.judge.record_failure(self.node, REPLICATED, job.action)
            self._agent = None
            done(None if result is None else self._add_role(job.action, result))

        self._agent = self.node.machine.loop.spawn(run())

    def kill_agent(self) -> None:
        if self._agent is not None:
            self._agent.cancel()
        self.primary = self.is_writable

    async def _act(self, job: AgentJob) -> int:
        """Perform an action on a running instance, or a stop, and return the exit code."""
        raise NotImplementedError
