"""Reports to the membership daemon how the only peer of a two-node cluster has ended.

The report is the source of the survivor record (docs/internals/start-alone.md). It names the last membership with the
peer, so that the daemon can drop it if the peer has joined again, even unseen by the controller.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.operation.history import was_active
from hashell.model.quorum.start_alone import Policy, read_policy
from hashell.model.quorum.survivor_record import Evidence, PeerReport
from hashell.model.values.scalars import integer
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import ReportAbsentPeer
from hashell.stack.crmd.membership.peers import Peer


class AbsentPeer:
    """Collects the evidence that the peer has ended since the last membership with it."""

    def __init__(self, context: Context) -> None:
        self.ctx = context
        self._ring = ""  # the last membership with another node
        self._met_at = 0.0  # when this controller learned of it
        self._reformed_at = float("-inf")  # when one such membership last replaced another directly
        self._is_alone = True
        self._evidence, self._since = Evidence.NONE, 0
        self._policy: Policy | None = None  # of the last scheduler input since the peer left
        self._is_void = False  # the configuration may have let the peer keep running resources
        self._sent: PeerReport | None = None

    def handle_membership(self, ring_id: str, member_count: int) -> None:
        """Forget all evidence if a new membership includes another node."""
        if member_count > 1 and ring_id != self._ring:
            self._ring, self._met_at = ring_id, self.ctx.now
            self._reformed_at = self._reformed_at if self._is_alone else self.ctx.now
            self._evidence, self._since = Evidence.NONE, 0
            self._policy, self._is_void, self._sent = None, False, None
        self._is_alone = member_count <= 1

    def handle_result(self, target: str, requested_at: float) -> None:
        """Handle a successful fencing that this controller requested. It counts unless the peer has joined since."""
        if requested_at >= self._met_at:
            self._record_fencing(target)

    def handle_notice(self, target: str, earliest: float) -> None:
        """Handle another client's fencing, requested after `earliest`, of a node that the fencer has not seen return.

        The fencer can miss a restart that was too quick for a membership without the node.
        """
        if earliest >= self._reformed_at:
            self._record_fencing(target)

    def read(self, cib: etree._Element) -> None:
        """Take the settings, and the evidence of a clean stop, from a scheduler input."""
        if not self._is_alone or (peer := self._find_peer()) is None:
            return
        self._policy = read_policy(cib)
        self._is_void |= bool(self._policy.obstacle)
        state = cib.find(f"status/node_state[@id='{peer.node_id}'][@expected='down']")
        if (
            self._evidence is Evidence.NONE
            and state is not None
            and not any(map(was_active, state.iter("lrm_resource")))
        ):
            self._evidence, self._since = Evidence.STOPPED, int(self.ctx.epoch)
        self._send()

    def _find_peer(self) -> Peer | None:
        others = [peer for peer in self.ctx.peers.all() if peer.node_id != self.ctx.node_id]
        is_pair = self.ctx.peers.count_listed() == 2 and len(others) == 1 and not self.ctx.has_third_vote
        return others[0] if is_pair else None

    def _record_fencing(self, target: str) -> None:
        peer = self._find_peer()
        if peer is not None and peer is self.ctx.peers.get(target) and self._evidence is not Evidence.FENCED:
            self._evidence, self._since = Evidence.FENCED, int(self.ctx.epoch)
            self._send()

    def _send(self) -> None:
        if (policy := self._policy) is None:
            return
        report = PeerReport(policy.mode, policy.delay, *policy.version)
        if self._ring and not self._is_void:
            report = report._replace(evidence=self._evidence, ring=integer(self._ring), since=self._since)
        if report != self._sent:
            self._sent = report
            self.ctx.emit(ReportAbsentPeer(report))
