"""The controller's handling of membership changes and DC elections.

See docs/protocols/daemons.md 3.3 (elections), 3.5 (departures) and 1.5 (process group and quorum views).
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence

from lxml import etree

from hashell.model.cib.alerts import NODE, AlertEvent
from hashell.model.cib.feature_set import PURGED_BY_ATTRD, is_feature_set_at_least
from hashell.model.cib.version import compare_feature_sets
from hashell.model.events import EventId
from hashell.model.faults import Fault, FaultId
from hashell.model.values.scores import INFINITY
from hashell.stack.crmd.context import Context, can_join_dc
from hashell.stack.crmd.fencing.requests import Fencing
from hashell.stack.crmd.graph.transition import Completion
from hashell.stack.crmd.join.dc_side import DcJoin
from hashell.stack.crmd.membership.peers import OURS, THEIRS, JoinPhase, Peer, set_phase
from hashell.stack.crmd.node_state import NodeStates
from hashell.stack.crmd.scheduler_client.invocation import QUORUM_TIMER
from hashell.stack.crmd.state_tables import State
from hashell.stack.effects import CancelTimer, Effect, SendAlert, SetTimer
from hashell.stack.election.state_machine import Age, Election, ElectionOutcome, Outcome
from hashell.stack.wire.access.permission_rules import SHUTDOWN

_QUORUM_SETTLES = 5.0
_NO_VOTE_STATES = frozenset({State.STA, State.REC, State.STO, State.TER})
#: Node id and name.
Member = tuple[int, str]

# More CPU seconds than any real controller has used.
_SENIOR = 1_000_000_000


class Membership:
    """Tracks process group and quorum membership, and takes part in DC elections."""

    def __init__(
        self,
        context: Context,
        election: Election,
        join: DcJoin,
        states: NodeStates,
        fencing: Fencing,
        cpu: Callable[[], Age],
    ) -> None:
        self.ctx = context
        self.election = election
        self.join = join
        self.states = states
        self.fencing = fencing
        self.te = fencing.te
        self._cpu = cpu
        self._early: list[tuple[str, etree._Element]] = []

    def cpg(self, members: Sequence[Member], fallen: Collection[int], resumed: Collection[int]) -> None:
        """Handle controllers joining or leaving their Corosync process group (CPG).

        `fallen` holds the ids of nodes that left the cluster, as opposed to losing only their controller. `resumed`
        holds the ids of nodes whose controller rejoined without restarting.
        """
        before = self.ctx.peers.active_names()
        for peer in self.ctx.peers.set_online(members, self.ctx.now, self.ctx.epoch, resumed):
            if peer.name == self.ctx.name:
                continue
            if not peer.online:
                peer.has_exited = peer.node_id not in fallen
                self._process_gone(peer, alone=peer.has_exited)
                if peer.has_exited and peer.leaving and not self.ctx.is_dc:
                    self.states.verify_shutdown(peer)
                continue
            self.fencing.handle_peer_rejoined(peer)
            if self.ctx.is_dc:
                self.states.write_arrival(peer)
            else:
                hello = self.ctx.request("hello", "crmd", "crmd", to=peer.name, origin="peer_update_callback")
                self.ctx.send(hello, to=peer.name)
        self._handle_active_changes(before)

    def quorum(self, quorate: bool, ring_id: str, members: Sequence[Member]) -> None:
        """Handle a change of cluster membership or quorum.

        Notifications that list no members are ignored until the first membership is known.
        """
        if not members and not self.ctx.ring_id:
            return
        before = self.ctx.peers.active_names()
        self.ctx.ring_id = ring_id
        self.fencing.absent_peer.handle_membership(ring_id, len(members))
        node_ids = {node_id for node_id, _ in members}
        was_tolerating = self.ctx.quorum_grace.is_tolerating(self.ctx.now)
        self.ctx.quorum_grace.ring(quorate, node_ids, self.ctx.now, self.ctx.options.dropout_tolerance)
        self.ctx.expired_leases -= node_ids
        changed = self.ctx.peers.set_members(members, self.ctx.epoch)
        if quorate:
            self.ctx.peers.mark_excluded()
        if quorate and was_tolerating and all(peer.expected != "down" for peer in changed):
            fault = Fault(FaultId.QUORUM_LOSSES, self.ctx.name)
            self.ctx.log("info", "the latest dropout ended within dropout-tolerance", fault=fault)
        self._track_absences(changed, quorate)
        for peer in changed:
            told = {"node": peer.name, "nodeid": str(peer.node_id), "desc": "member" if peer.member else "lost"}
            self.ctx.emit(SendAlert(AlertEvent(NODE, told)))
            if not peer.member and not peer.online:
                self._process_gone(peer)
        self._quorum_changed(quorate)
        self._handle_active_changes(before)
        if self.ctx.is_dc:
            for peer in changed:
                if peer.name not in before and not peer.member:
                    self.states.write_loss(peer)
                    # An expected departure is harmless. But a transition computed after the node's controller exited
                    # and before it left the membership may wait for it, because the scheduler expected it to join.
                    priority = 0 if peer.expected == "down" else INFINITY
                    self.te.abort(priority, Completion.RESTART, "Membership lost")
        early, self._early = self._early, []
        for sender, message in early:
            self.vote(sender, message)

    def _track_absences(self, changed: Collection[Peer], quorate: bool) -> None:
        """Start counting `dropout-tolerance` for the nodes that have left, from the time they were last seen."""
        ctx = self.ctx
        for peer in changed:
            if not peer.member and peer.appeared:
                since = ctx.now - ctx.ring.exclusion
                peer.away.begin(since, ctx.options.dropout_tolerance, quorate=quorate, boot=peer.boot.since)
        for peer in ctx.peers.all():
            if not peer.member:
                peer.away.continue_without(ctx.now, quorate=quorate)

    def _end_absence(self, peer: Peer, witnesses: list[str]) -> None:
        """Record a node's return. If it is flapping, report it, and let one of the `witnesses` consider fencing."""
        ctx, fault = self.ctx, Fault(FaultId.FLAPPING, peer.name)
        self.te.fencing_hold.handle_return(peer)
        peer.away.end(ctx.now, was_down=peer.expected == "down")
        if peer.expected == "down":
            ctx.log("info", f"node {peer.name} is back after a shutdown or fencing", fault=fault.end())
        elif peer.away.is_flapping:
            ctx.log("warning", f"{peer.name} has left and returned {peer.away.exclusions} times", fault=fault)
            if ctx.is_dc or (ctx.dc is None and witnesses[:1] == [ctx.name]):
                self.fencing.fence_if_exhausted(peer.name)

    def silence(self, nodes: Collection[int]) -> None:
        """Record which lost nodes have an expired fencing lease; on the DC, rerun the scheduler if any are new."""
        here = {peer.node_id for peer in self.ctx.peers.all() if peer.member}
        before, self.ctx.expired_leases = self.ctx.expired_lease_node_ids, frozenset(nodes) - here
        if self.ctx.is_dc and self.ctx.expired_lease_node_ids - before:
            self.te.restart("Fencing leases of lost nodes expired")

    def vote(self, sender: str, message: etree._Element) -> None:
        """Process a DC election message (vote or no-vote) from a peer.

        The message is deferred if the quorum service does not list its sender as a member yet. That can happen after
        this process was paused, when queued peer messages are read before queued quorum updates. Dropping the message
        would stall the election for minutes.
        """
        peer = self.ctx.peers.get(sender)
        if peer is not None and peer.online and not peer.member:
            self._early.append((sender, message))
            return
        can_win = self.ctx.state not in _NO_VOTE_STATES
        self.election.feature_set = self.ctx.cluster_feature_set
        self.apply_election_effects(
            self.election.message(
                sender, message, self.ctx.now, self._age(), self.ctx.peers.active_names(), can_win=can_win
            )
        )

    def start_election(self) -> None:
        """Start a DC election, unless the current state forbids it.

        A DC that is integrating nodes starts none, because winning would restart the integration.
        """
        if self.ctx.state in _NO_VOTE_STATES or (self.ctx.is_dc and self.ctx.state is State.INT):
            return
        self.election.feature_set = self.ctx.cluster_feature_set
        self.apply_election_effects(self.election.start(self.ctx.now, self._age()))

    def _age(self) -> Age:
        # After a merge, a peer's messages can start an election before the quorum service lists it as a member.
        others = [peer for peer in self.ctx.peers.all() if peer.online and peer.name != self.ctx.name]
        return compute_election_age(
            self._cpu(),
            self.ctx.cluster_feature_set,
            others,
            self.ctx.dc_implementation,
            self.ctx.options.dc_preference,
        )

    def apply_election_effects(self, effects: list[Effect]) -> None:
        """Queue the I/O that a DC election requests, and pass any result to the controller's state machine."""
        for effect in effects:
            if not isinstance(effect, ElectionOutcome):
                self.ctx.emit(effect)
            elif effect.outcome is Outcome.WON:
                self.ctx.raise_input("ELECTION_DC")
            elif effect.outcome is Outcome.CHALLENGE:
                self.ctx.raise_input("ELECTION", f"vote of {effect.by}")
            else:
                self.ctx.dc = None
                if self.ctx.is_dc:
                    self.ctx.raise_input("RELEASE_DC")
                elif self.ctx.state is not State.STA:
                    self.ctx.raise_input("PENDING")

    def _process_gone(self, peer: Peer, *, alone: bool = True) -> None:
        """Clean up a peer's transient attributes after it leaves. `alone` means that only its controller left.

        The attributes are purged if the node left the membership, however briefly, or its controller shut down
        gracefully.

        After a mere controller crash, they are normally kept, except for `shutdown`. The node's attribute manager would
        not write them again, and losing promotion scores would move promoted instances.
        """
        if not (self.ctx.is_dc or self.ctx.dc in (None, peer.name) or self._dc_leaves_attributes()):
            return
        if not (alone and peer.vanished):
            self.states.purge_attributes(peer)
        elif peer.leaving or peer.expected == "down":
            # Pacemaker's daemons may all have stopped while Corosync keeps the node a member.
            may_have_crashed = peer.make == OURS and not self.te.expects_down(peer)
            self.states.purge_attributes(peer, only=SHUTDOWN if may_have_crashed else "")

    def _dc_leaves_attributes(self) -> bool:
        """Return whether the DC is too new to erase lost nodes' transient attributes from the CIB itself.

        Newer Pacemaker releases leave that job to the attribute manager. hashell's attribute manager does not do the
        job, so this controller must.
        """
        dc = self.ctx.peers.get(self.ctx.dc or "")
        return dc is not None and is_feature_set_at_least(dc.feature_set, PURGED_BY_ATTRD)

    def _handle_active_changes(self, before: list[str]) -> None:
        """Handle the nodes that became active or inactive in a membership change."""
        after = self.ctx.peers.active_names()
        gone = [p for p in self.ctx.peers.all() if p.name in before and p.name not in after]
        came = [name for name in after if name not in before and name != self.ctx.name]
        for name in came:
            peer = self.ctx.peers.get(name)
            if peer is not None:
                self._end_absence(peer, before)
                peer.was_down, peer.expected = self.ctx.is_dc and peer.expected == "down", ""
        for peer in gone:
            was_dc = self.ctx.dc == peer.name and not self.ctx.is_dc
            set_phase(peer, JoinPhase.NONE)
            self.election.peer_lost(peer.name, was_owner=was_dc)
            self.ctx.remotes.host_lost(peer.name, self.ctx.now)
            self.te.throttle.forget(peer.name)  # a future DC would otherwise throttle for an absent node
            if self.ctx.is_dc:
                self._node_lost(peer)
            elif peer.expected != "down":
                # The next DC must fence this node, unless the CIB proves that its shutdown was completed.
                peer.expected = "member"
            if was_dc:
                self.ctx.log("notice", f"the DC {peer.name} has left the cluster")
                self.ctx.dc = None
                self.ctx.raise_input("ELECTION")
        if gone and self.ctx.state is State.ELEC:
            self.apply_election_effects(self.election.check(after))
        if came and self.ctx.is_dc:
            self.ctx.raise_input("NODE_JOIN")

    def _node_lost(self, peer: Peer) -> None:
        """Record in the CIB that a node or its controller has left, and stop waiting for its join and its actions.

        The departure is expected if the DC shut the node down, fenced it or refused its join. A shutdown request alone
        is not enough, because the node may still run resources. An unexpected departure triggers a new transition.
        """
        expected = self.te.expects_down(peer) or self._was_refused(peer)
        self.join.peer_lost(peer)
        if peer.expected == "down" and not expected:
            peer.expected = "member"
        elif expected:
            peer.expected = "down"
        self.states.write_loss(peer)
        self.te.node_lost(peer)
        if not expected:
            self.ctx.log("warning", f"node {peer.name} was lost unexpectedly")
            self.te.restart("Node lost")

    def _was_refused(self, peer: Peer) -> bool:
        """Return whether a cleanly stopped node failed to rejoin because its CRM feature set is too old.

        Such a node must not be treated as unclean. It would be refused again after each fencing, and so reboot in a
        loop.
        """
        return (
            peer.was_down and bool(peer.feature_set) and not can_join_dc(self.ctx.cluster_feature_set, peer.feature_set)
        )

    def _quorum_changed(self, quorate: bool) -> None:
        if quorate == self.ctx.have_quorum:
            return
        self.ctx.have_quorum = quorate
        self.ctx.had_quorum = self.ctx.had_quorum or quorate
        event = (EventId.QUORUM_GAINED if quorate else EventId.QUORUM_LOST).create()
        self.ctx.log("notice", "quorum gained" if quorate else "quorum lost", event)
        if not quorate:
            self.fencing.handle_quorum_loss()
        if not self.ctx.is_dc:
            return
        self.states.write_quorum()
        if quorate:
            self.ctx.emit(SetTimer(QUORUM_TIMER, _QUORUM_SETTLES))
            if self.te.dropout_hold.is_active:
                self.te.restart("Quorum returned within dropout-tolerance")
        else:
            self.ctx.emit(CancelTimer(QUORUM_TIMER))
            self.te.fencing_hold.stop()
            self.te.replicas.handle_quorum_loss()
            self.te.restart("Quorum lost")


def compute_election_age(cpu: Age, kept: str, others: Iterable[Peer], last: str, preference: str) -> Age:
    """Return the CPU time to report in a DC election, adjusted so that hashell or Pacemaker wins.

    Among controllers with the same feature set, the one that has used the most CPU time wins. With the real value,
    `cpu`, a hashell controller would always win, because Python uses more CPU time.

    The `dc-preference` option (`preference`) selects the implementation to favour. If it names neither, the one with
    more active nodes is favoured. A tie goes to `last`, the previous DC's implementation, if there was one. During a
    rolling migration, the DC role then passes from one implementation to the other only once.

    `others` are the other online nodes. Pacemaker nodes count only if they have the cluster's CRM feature set, `kept`.
    """
    ours, theirs = 1, 0
    for peer in others:
        if peer.make == OURS:
            ours += 1
        elif peer.make and compare_feature_sets(peer.feature_set, kept) == 0:
            theirs += 1
    if not theirs:
        return cpu
    wanted = preference
    if wanted not in (OURS, THEIRS):
        wanted = last if ours == theirs else OURS if ours > theirs else THEIRS
    if not wanted:
        return cpu
    return (cpu[0] + _SENIOR, cpu[1]) if wanted == OURS else (0, 0)
