"""Redis: asynchronous replication, under an agent that reports and scores every running instance as healthy.

The primary never waits. A standby follows any primary that it reaches, and discards its own data for that. It notices
a silent link only after `repl-timeout`. A paused standby still answers, as after `CLIENT PAUSE WRITE`. The model has
two simplifications: every write is on disk at once, and a full copy takes no time.

A promotion may lose writes, but none that its replica *owes*. A standby owes all writes of a primary that was demoted
in an orderly way, or that a working cluster must have seen writing without it. No record of the product decides that.
"""

from __future__ import annotations

import asyncio
import math
from functools import partial
from typing import TYPE_CHECKING

from hashell.model.replica_state import Command
from hashell.model.result_codes import OcfCode
from hashell.ra.server_queries import CommandError
from tests.simulation.replicas.plain import Replica

if TYPE_CHECKING:
    from tests.simulation.node import Node

_TRANSIT_SECONDS, _COMMAND_SECONDS, _REPL_TIMEOUT = 0.1, 0.01, 60.0
#: The time that a working cluster gets to notice a running standby that misses writes, and to do so after a start or
#: a promotion.
_NOTICE_SECONDS, _START_SECONDS = 15.0, 22.0
#: The time that the result of a demotion gets to reach the DC and the disks.
_REPORT_SECONDS = 1.0


class RedisReplica(Replica):
    def __init__(self, node: Node) -> None:
        super().__init__(node)
        self._history, self._offset = "", 0
        self._source: RedisReplica | None = None  # the primary to which it believes to be connected
        self._heard_at = 0.0
        self._began_at = 0.0  # its last start, promotion or demotion
        self._owed = 0
        self._unsent = 0  # the writes that it missed without a fault of its own
        self._is_missing = False  # it did not get the last write
        self._is_noticed = False  # the cluster must know that
        self._hidden_at = 0.0  # when the cluster last could not compare it with the primary
        self._handover_ends: float | None = None  # when its orderly demotion can no longer turn into a crash

    # -- the server ------------------------------------------------------------------------------------------

    def _feeds(self, peer: RedisReplica) -> bool:
        return self.reaches(peer) and not (peer.is_paused or peer.is_writable)

    def replicate(self) -> None:
        self._follow_handover()
        for peer in self.list_peers() if self.is_writable else ():
            if self._feeds(peer) and (peer._is_missing or peer._source is not self or peer._history != self._history):
                peer._source, peer._is_missing, peer._is_noticed, peer._is_reported = self, False, False, False
                peer._copy(self.data, self._history, self._offset)

    def _copy(self, data: int, history: str, offset: int) -> None:
        self.data, self._history, self._offset, self._heard_at = data, history, offset, self._world.now

    def list_copies(self) -> list[Replica]:
        return []

    def send(self, write: int) -> None:
        self._offset += 1
        for peer in self.list_peers():
            if self._feeds(peer):
                self._world.at(_TRANSIT_SECONDS, partial(self._deliver, peer, self.data, self._history, self._offset))
                peer._unsent |= write
            else:
                self._record_miss(peer, write)

    def _deliver(self, peer: RedisReplica, data: int, history: str, offset: int) -> None:
        if self._feeds(peer) and peer._history == history and peer._offset < offset:
            peer._copy(data, history, offset)

    def crash(self) -> None:
        super().crash()
        self._source, self.is_paused = None, False
        self._disconnect_standbys()

    def _disconnect_standbys(self) -> None:
        for peer in self.list_peers() if self.node.machine.has_power else ():
            if peer._source is self and self.shares_network(peer) and not self._has_broken_link(peer):
                peer._source = None

    def _has_broken_link(self, peer: Replica) -> bool:
        return self.is_link_broken or peer.is_link_broken

    def _become_writable(self) -> None:
        if self.is_writable:
            return
        for peer in self.list_peers():
            peer._follow_handover(is_over=True)
            peer._hidden_at = peer._blind_at = peer._busy_at = self._world.now
        super()._become_writable()
        self._history, self._source, self._handover_ends = f"h{self._world.number()}", None, None
        self.is_paused = self._is_missing = self._is_noticed = self._is_reported = False

    async def run_command(self, command: Command, seconds: float) -> str:
        """Return the output of one of the query's commands."""
        await asyncio.sleep(_COMMAND_SECONDS)
        if command.stdin is None:
            return ""  # there is no password
        if not self.is_running:
            raise CommandError("redis-cli failed: Connection refused")
        is_up = self._source is not None and self._world.now < self._heard_at + _REPL_TIMEOUT
        info = {"role": "master" if self.is_writable else "slave", "master_link_status": "up" if is_up else "down"}
        info |= {"master_replid": self._history, "master_repl_offset": self._offset, "loading": 0, "aof_enabled": 0}
        return "".join(f"{name}:{value}\n" for name, value in info.items())

    # -- what the checks need to know ------------------------------------------------------------------------

    def find_missing(self, writes: int) -> int:
        return writes & ~self.data & (self._owed | ~self._unsent)

    def find_owed(self, writes: int) -> int:
        return writes & ~self.data & self._owed

    def is_cut_off(self, peers: list[Replica]) -> bool:
        """Return whether its own replication has failed. A fault of the primary's host is no reason for doubt."""
        has_broken_link = self.is_link_broken or any(peer.is_link_broken and peer.primary for peer in peers)
        return not self.is_running or self.is_paused or has_broken_link

    @property
    def is_waiting(self) -> bool:
        return False

    def _record_miss(self, peer: RedisReplica, write: int) -> None:
        """Decide whether a standby that does not get a write must be promotable without it, may be, or must not be."""
        now = self._world.now
        if not peer._is_missing:
            peer._is_missing = True
            peer._hidden_at = peer._blind_at = peer._busy_at = now
            self._world.report_event("missed_write", self.node.name)
        if not peer.is_cut_off([self]) and peer._has_quorum:  # the primary is the one that is isolated
            peer._unsent |= write
        if not peer._is_noticed and (self._must_be_noticed(peer) or self._must_be_compared(peer)):
            self._world.note(f"the cluster must know that {peer.node.name} misses writes")
            peer._is_noticed = True
        if peer._is_noticed:
            peer._owed |= self.data

    @property
    def _has_quorum(self) -> bool:
        node = self.node
        return node.ring_is_up and self._world.now >= node.frozen_until and self._world.net.node(node.id).quorate

    def _must_be_compared(self, peer: RedisReplica) -> bool:
        """Return whether a working cluster has had the time to ask both servers."""
        world, now = self._world, self._world.now
        members = world.net.node(self.node.id).members if self._has_quorum else ()
        is_working = peer.node.id in members and all(self._is_working(world.hosts[n]) for n in members)
        daemons = (each.node.processes.get(name) for each in (self, peer) for name in ("lrmd", "attrd"))
        can_ask = peer.is_running and self.shares_network(peer) and all(each and each.ready for each in daemons)
        if not (is_working and can_ask):
            peer._hidden_at = now
        due = max(peer._hidden_at + _NOTICE_SECONDS, max(self._began_at, peer._began_at) + _START_SECONDS)
        return now >= due

    def _follow_handover(self, *, is_over: bool = False) -> None:
        """Make the standbys owe all writes after a demotion, unless this node fails before it can report that."""
        if self._handover_ends is None:
            return
        is_reported = self._handover_ends < math.inf
        if not self._can_report and not (is_reported and self.node.has_completed_stop):
            self._handover_ends = None
        elif is_over or self._world.now >= self._handover_ends:
            self._handover_ends = None
            self._world.note(f"{self.node.name} has been demoted in an orderly way")
            self._world.judge.coverage["orderly demotions"] += 1
            for peer in self.list_peers():
                peer._owed |= self.data

    @property
    def _can_report(self) -> bool:
        """Whether this node's result reaches a DC with quorum. Without that, it is fenced like a crashed one."""
        if not self._has_quorum:
            return False
        world, is_leaving = self._world, self.node.name in self._world.judge.shut_down
        rivals = [each for each in self.list_peers() if each._has_quorum and not self.shares_network(each)]
        daemons = [self.node.processes.get(name) for name in ("lrmd", "crmd")]
        has_daemons = is_leaving or all(each and each.ready and each.frozen_until <= world.now for each in daemons)
        return has_daemons and not rivals

    # -- the agent -------------------------------------------------------------------------------------------

    @property
    def _is_behind(self) -> bool:
        return False

    def record_start(self, action: str) -> None:
        super().record_start(action)
        if action == "start":
            self._history, self._offset = f"h{self._world.number()}", 0

    def ended(self, action: str, code: int) -> int:
        if action in ("start", "promote", "demote"):
            self._began_at = self._world.now
        if action == "demote" and code == OcfCode.OK and self.is_writable:
            self._handover_ends = math.inf
            self._disconnect_standbys()
        return super().ended(action, code)

    def record_result(self, action: str) -> None:
        """Note that the executor has passed on the result of an action."""
        if action == "demote" and self._handover_ends is not None:
            self._handover_ends = self._world.now + _REPORT_SECONDS if self.is_running else None
