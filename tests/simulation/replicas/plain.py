"""A replica whose agent knows nothing about staleness, and the base class of the others.

The agent offers every running instance for promotion, unless it cannot follow a running primary. The replication is
synchronous: the primary waits for each replica that has caught up, and writes alone as soon as that one is stopped. It
waits for a failed one until the cluster has noticed that, as MariaDB does with a safe timeout.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.model.replica_list import read_lists
from hashell.model.result_codes import OcfCode
from hashell.ra.agent_types import AgentJob
from tests.simulation.sites import PAIRED_NODES, REPLICATED

if TYPE_CHECKING:
    from tests.simulation.node import Node

SCORE = f"master-{REPLICATED}"
_COMMIT_SECONDS = 3.0


class Replica:
    """`primary` is true from the beginning of a promotion to the end of a demotion or stop."""

    def __init__(self, node: Node) -> None:
        self.node, self._world = node, node.world
        self.primary = False
        self.data = 0  #: one bit for each write on its disk
        self.is_writable = False  #: its promotion has taken effect
        self.has_caught_up = False  #: with a primary, since it started
        self.is_link_broken = False  #: the network that it replicates over, but not the cluster's
        self._is_stopped = False  # it has disconnected from the primary in an orderly way
        self._listed_at: dict[str, float] = {}  # when this primary's CIB last named each node as current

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
            if self.reaches(peer) and not peer.is_writable:
                peer.data, peer.has_caught_up = self.data, True

    def list_copies(self) -> list[Replica] | None:
        """Return the peers that receive a write before it is acknowledged, or None if writes are blocked."""
        now, manager = self._world.now, self.node.processes.get("cib")
        listed = self._listed_at
        if manager and manager.ready:
            listed = read_lists(manager.core.document).get(REPLICATED, "").split()
        self._listed_at |= dict.fromkeys(listed, now)
        awaited = [name for name, seen in self._listed_at.items() if now < seen + _COMMIT_SECONDS]
        peers = self.list_peers()
        peers = [each for each in peers if each.has_caught_up or (each.node.name in awaited and not each._is_stopped)]
        return peers if all(map(self.reaches, peers)) else None

    def crash(self) -> None:
        """End the server. Its disk keeps the data."""
        self.primary = self.is_writable = self.has_caught_up = False

    def _become_writable(self) -> None:
        if not self.is_writable:
            self._world.writer.check_promotion(self)
            self.is_writable = self.has_caught_up = True
            self._listed_at = {}

    # -- what the checks need to know ------------------------------------------------------------------------

    @property
    def is_eligible(self) -> bool:
        """Whether the agent lets this replica become the primary without its peers."""
        return True

    @property
    def is_waiting(self) -> bool:
        """Whether writes will resume at the end of a timeout of the server."""
        return False

    # -- the agent -------------------------------------------------------------------------------------------

    def record_start(self, action: str) -> None:
        if action in ("start", "stop"):
            is_connected = any(peer.is_writable and peer.reaches(self) for peer in self.list_peers())
            self._is_stopped = action == "stop" and self.has_caught_up and is_connected
        if action == "promote":
            self._world.judge.promoting(self.node)
            self.primary = self.is_running
        elif action == "demote" and self.primary:
            self._world.judge.stopping(REPLICATED, self.node, "demoted")

    def finish(self, job: AgentJob, code: int, seconds: float, done: Callable[[int | None], None]) -> None:
        """Do the agent's work within so many seconds, and pass on its exit code, or None for a timeout."""
        done(self.ended(job.action, code))

    def kill_agent(self) -> None:
        """End an agent that is waiting for the cluster."""

    def ended(self, action: str, code: int) -> int:
        """Return the agent's exit code, given the code that an unpromotable resource would return."""
        if action == "notify":
            return code
        if code == OcfCode.OK and action == "stop":
            self.crash()
        elif code == OcfCode.OK and action == "demote":
            self.primary = self.is_writable = False
        elif code == OcfCode.OK and self.primary:
            self._become_writable()
        if code == OcfCode.OK or not self.is_running:
            for peer in self.list_peers():
                peer.replicate()
            is_behind = not self.has_caught_up and any(peer.is_writable for peer in self.list_peers())
            score = "10" if self.primary else "-1" if is_behind else "5"
            self._world.update_attribute(self.node, self.node, SCORE, score if self.is_running else None)
        return self._add_role(action, code)

    def _add_role(self, action: str, code: int) -> int:
        if code != OcfCode.OK or action in ("start", "stop", "notify"):
            return code
        if not self.is_running:
            return OcfCode.NOT_RUNNING
        return OcfCode.PROMOTED if action == "monitor" and self.primary else code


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
