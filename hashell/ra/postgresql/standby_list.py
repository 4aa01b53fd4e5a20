"""Keeps a primary's rule for commits and the recorded standbys in step. No I/O.

A change has three steps, so that the record is true at every moment:

1. Commit a record that holds under both rules: the standbys of both, and the lower number of copies.
2. Change the rule.
3. Once enough standbys have everything from before that, commit the new rule as the record.
"""

from __future__ import annotations

from collections.abc import Collection

from hashell.model.election import Record
from hashell.ra.postgresql.interfaces import Cluster, Facts, Server, View

#: Seconds for which commits wait for a standby on an online node that makes no progress.
GRACE = 4.0
_LONGEST_STEP = 1.0


class StandbyList:
    """The part of a primary that chooses its synchronous standbys."""

    def __init__(self, server: Server, cluster: Cluster) -> None:
        self._server, self._cluster = server, cluster
        self.is_settled = False
        self._heard: dict[str, float] | None = None  # when each chosen standby last kept up
        self._last: Facts | None = None
        self._looked_at = 0.0
        self._rule: tuple[frozenset[str], int] | None = None  # the one that is known to be in effect
        self._goal = 0  # an offset beyond all commits under earlier rules

    def begin(self, standbys: Collection[str], copies: int, flushed: int) -> None:
        """Start from the rule of a promotion, and the end of the log after it."""
        self._heard = dict.fromkeys(standbys, self._cluster.now())
        self._rule, self._goal = (frozenset(standbys), copies), flushed

    async def maintain(self, view: View, record: Record, facts: Facts) -> None:
        """Take the next step towards `view.copies` confirmations by the standbys that keep up."""
        wanted = self._choose(view, record, facts)
        copies = min(view.copies, len(wanted))
        self.is_settled = self._rule == (wanted, copies) == (record.standbys, record.copies)
        if self.is_settled or not view.has_quorum:
            return
        if self._rule != (wanted, copies):
            kept = min(record.copies, copies)
            self._rule = None
            standbys = record.standbys | wanted if kept else frozenset()
            await self._cluster.commit(record, record._replace(standbys=standbys, copies=kept))
            self._goal = await self._server.require(wanted, copies)
            self._rule = wanted, copies
            self._cluster.inform(
                f"commits wait for {copies} of {' '.join(sorted(wanted))}" if copies else "writing alone"
            )
        elif sum(facts.senders.get(node, -1) >= self._goal for node in wanted) >= copies:
            await self._cluster.commit(record, record._replace(standbys=wanted, copies=copies))

    def _choose(self, view: View, record: Record, facts: Facts) -> frozenset[str]:
        now, last, self._last = self._cluster.now(), self._last, facts
        if self._heard is None:  # the executor has restarted
            self._heard = dict.fromkeys(record.standbys, now)
        # No standby could keep up while the primary was restarting or paused.
        pause, self._looked_at = max(0.0, now - self._looked_at - _LONGEST_STEP) if last else 0.0, now
        self._heard = {node: min(now, heard + pause) for node, heard in self._heard.items()}
        for node, flushed in facts.senders.items():
            is_level = flushed >= (last or facts).flushed
            peer = view.peers.get(node)
            if node in self._heard:
                if is_level or last is None or flushed > last.senders.get(node, 0):
                    self._heard[node] = now
            elif is_level and peer and peer.following == record.timeline:
                self._heard[node] = now
        for node, heard in list(self._heard.items()):
            is_leaving = node in view.peers and view.peers[node].is_leaving
            if not view.has_quorum:  # it is this node that is cut off
                self._heard[node] = now
            elif is_leaving or node not in view.online or now > heard + GRACE:
                del self._heard[node]
        return frozenset(self._heard)
