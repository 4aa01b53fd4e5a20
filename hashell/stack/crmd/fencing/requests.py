"""Requesting fencing, recording its result in the CIB, and reacting when this node is the target.

See docs/protocols/daemons.md 5.4. A result counts only for the boot that it ended (`hashell.stack.boots`).
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import partial

from lxml import etree

from hashell.model.cib.document import CallOption, copy_tree
from hashell.model.events import EventId
from hashell.model.faults import RECURRING
from hashell.model.query import CibQuery
from hashell.model.text.xml_format import xpath_literal
from hashell.model.timing.dropout_tolerance import may_fence_for_flapping
from hashell.model.values.scalars import integer
from hashell.model.values.scores import INFINITY
from hashell.stack.boots import FencingTiming
from hashell.stack.crmd.context import Context, Period
from hashell.stack.crmd.effects import AttrdPurge, AttrdUpdate, BlockVirtualIps, RequestFencing
from hashell.stack.crmd.fencing.absent_peer import AbsentPeer
from hashell.stack.crmd.graph.in_flight import FencingRequest
from hashell.stack.crmd.graph.transition import Action, Completion
from hashell.stack.crmd.membership.peers import OURS, Peer
from hashell.stack.crmd.membership.remote_nodes import FENCING_NOTICE_DELAY
from hashell.stack.crmd.membership.remote_nodes import TASK as REMOTE_STATE
from hashell.stack.crmd.node_state import node_state
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.engine import FENCING_RETRY, TransitionEngine
from hashell.stack.effects import Exit, SetTimer

RECORD_TIMER = "fencing-record"
_ORIGIN = "send_stonith_update"
# Seconds between attempts to write a fenced node's state to the CIB.
_RETRY_DELAY = 1.0
# Seconds by which the fencer may see a request later than the controller sees a node, and by which it rounds that time.
_SKEW, _ROUNDING = 2.0, 1.0


class Fencing:
    """Executes the fencing actions of transitions. `active()` returns the resources running on this node."""

    def __init__(self, context: Context, te: TransitionEngine, active: Callable[[], list[str]]) -> None:
        self.ctx = context
        self.te = te
        self.started_at = 0.0
        self.absent_peer = AbsentPeer(context)
        # Retry callbacks for fenced nodes whose state could not be written.
        self.unwritten: dict[str, Callable[[], None]] = {}
        # Nodes fenced while there was no DC to record it, with the time of the result.
        self._unrecorded: dict[str, float] = {}
        self._active = active
        self._requests = te.in_flight[FencingRequest]
        # Requests to fence a node that have no result yet. Unlike `_requests`, they outlive this node's term as DC.
        self._unanswered: dict[int, FencingRequest] = {}
        self._direct = 0  # the token of the latest request that no transition has made
        #: Nodes that may be in maintenance: the transition that fences one leaves its services alone.
        self.resting: Collection[str] = ()

    def request(self, action: Action) -> None:
        """Request fencing of the action's target node.

        A pending request from an earlier transition is reused, because a second request would reboot the node again
        just as it comes up. The request is not reused if the node has booted since.

        In three cases the node is recorded as fenced without using a fence device. A guest node needs none, because its
        container has been stopped or was fenced with its host. A remote node that has another node's address is
        skipped, because the device would fence that other node. A remote node that has not been connected since it was
        last fenced is skipped, because it runs no resources. So is a new one, whose fencing is scheduled only when no
        member can connect: the cluster has started nothing there, and its address or key is probably mistyped.
        """
        remote = self.ctx.remote(action.node)
        is_unused = remote is not None and (remote.unused or (remote.is_new and self._may_fence_remotes()))
        if is_unused:
            self.ctx.log("notice", f"not fencing {action.node}: the cluster runs no resources on that remote node")
        if action.kind == "pseudo_event" or is_unused or (remote is not None and remote.double):
            self._write_remote(action.node)
            self._confirm(action)
            return
        if remote is not None and action.removes_node and not self._may_fence_remotes():
            self.ctx.log("notice", f"not fencing the remote node {action.node}: this partition has no quorum")
            self.te.graph.fail(action)
            self.te.confirm(action)
            self.te.graph.abort(0, Completion.WAIT, "No quorum to fence a remote node")
            self.te.advance()
            return
        if action.removes_node:
            self.te.fencing_hold.handle_fencing(action.node)
        else:
            self.handle_unfencing(action.node)
        if direct := self._unanswered.get(self._direct):
            self._requests[direct.token] = direct
        if earlier := self._find_pending_request(action):
            earlier.action = action
            self.ctx.log("info", f"fencing of {action.node} is already in progress from an earlier transition")
            return
        request = self._send(action, self.te.graph.stonith_timeout)
        self._requests[request.token] = request

    def _send(self, action: Action, timeout: float) -> FencingRequest:
        token, kind = self.ctx.next_token(), action.fencing
        request = FencingRequest(action.node, "", kind, Period(self.ctx.now, self.ctx.now + timeout), token, action)
        if action.removes_node and self.ctx.have_quorum:
            self._unanswered[token] = request
        delay = action.attributes.get("CRM_meta_priority-fencing-delay") or action.attributes.get(
            "CRM_meta_priority_fencing_delay", "0"
        )
        self.ctx.log(
            "notice",
            f"requesting fencing ({kind}) of {action.node}",
            EventId.FENCING_REQUESTED.create(node=action.node, action=kind),
        )
        self.ctx.emit(RequestFencing(token, action.node, kind, timeout, max(0, integer(delay))))
        return request

    def fence_if_exhausted(self, node: str) -> None:
        """Fence a flapping node that has returned too late. No transition would, and the node may become the DC."""
        peer = self.ctx.peers.get(node)
        if peer is not None and peer.away.is_exhausted and self.ctx.has_third_vote and not self.ctx.membership_check:
            self.ctx.cib("cib_query", None, None, 0, partial(self._fence_exhausted, peer))

    def _fence_exhausted(self, peer: Peer, rc: int, cib: etree._Element | None) -> None:
        is_due = peer.active and peer.expected != "down" and peer.boot.predates(peer.left)
        if rc or cib is None or not is_due or self._unanswered or not self.ctx.have_quorum:
            return
        if may_fence_for_flapping(query := CibQuery(cib)):
            self.ctx.log("notice", f"node {peer.name} keeps dropping out and has used up dropout-tolerance")
            meta = {"CRM_meta_stonith_action": "reboot" if query.option("stonith-action") == "reboot" else "off"}
            action = Action(-1, "crm_event", "stonith", "", peer.name, "", "", etree.Element("crm_event"), meta)
            self._direct = self._send(action, self.ctx.options.stonith_timeout).token

    def _may_fence_remotes(self) -> bool:
        """Return whether this partition may fence Pacemaker Remote nodes.

        It needs quorum, `fence-remote-without-quorum`, or a `no-quorum-policy` of ignore, fence or suicide. A minority
        could otherwise fence a remote node that the majority is using. Pacemaker's scheduler checks this since 3.0.1.
        """
        if self.ctx.options.fence_remote_without_quorum:
            return True
        return self.ctx.have_quorum or self.ctx.options.no_quorum_policy in ("ignore", "fence", "suicide")

    def is_wanted(self, token: int) -> bool:
        """Return whether a delayed fencing request should still be sent, as the node may have rejoined."""
        request = (self._unanswered if token == self._direct else self._requests).get(token)
        return request is not None and not self._has_returned(request.node, request.period.since)

    def _list_requests(self, node: str, *, current: bool) -> list[FencingRequest]:
        """Return the pending requests to fence a node.

        If `current` is true, only the current transition's requests are returned. Otherwise only those of earlier
        transitions are returned.
        """
        requests = (request for request in self._requests.values() if request.node.lower() == node.lower())
        return [request for request in requests if self.te.owns(request.action) == current]

    def _find_pending_request(self, action: Action) -> FencingRequest | None:
        """Return an earlier transition's pending request that also covers this action, or None."""
        for request in self._list_requests(action.node, current=False):
            if request.task == action.fencing != "on" and self._ends_boot(action.node, request.period.since):
                return request
        return None

    def handle_peer_rejoined(self, peer: Peer) -> None:
        """Forget a node's earlier fencing when it rejoins.

        Every controller does so, because any may be the DC when the node is lost again.
        """
        self.te.handle_node_returned(peer.name)
        self._unrecorded.pop(peer.name, None)

    def handle_unfencing(self, node: str) -> None:
        """Stop trusting the earlier requests to fence a node, because its unfencing may undo them."""
        if peer := self.ctx.peers.get(node):
            peer.boot.unfence(self.ctx.now)

    def result(self, token: int, ok: bool, has_device: bool, boot: str = "") -> None:
        """Handle the result of a fencing request made by this controller.

        `boot` is the id of the boot that was ended, if the fencer knows it and has seen no later one.
        """
        if ok and boot and (known := self._unanswered.get(token)):
            self._identify_boot(known, boot)
        request = self._requests.pop(token, None)
        if request is None and ok:
            self.ctx.run_when_confirmed(partial(self._handle_former_result, token))
            return
        if (answered := self._unanswered.pop(token, None)) and not ok and token != self._direct:
            self.fence_if_exhausted(answered.node)  # its return may have cancelled the request
        if request is None or request.action.confirmed:
            return
        if ok and request.action.removes_node:
            self._handle_success(request.action, request.period.since)
        elif ok and self.te.owns(request.action):
            self._record_unfencing(request.action)
        elif self.te.owns(request.action):
            self._handle_failure(request.action, has_device)

    def _identify_boot(self, request: FencingRequest, boot: str) -> None:
        """Use the fencer's boot id for a controller that has come and gone without announcing its own.

        A controller in a crash loop would otherwise pass for a new boot, and the node would be fenced again. One that
        is still online may really belong to a boot that the fencer had not seen yet.
        """
        peer = self.ctx.peers.get(request.node)
        if peer is not None and not peer.online:
            peer.boot.identify_fenced(boot, request.period.since)

    def _handle_success(self, action: Action, requested_at: float) -> None:
        """Record a fencing that this DC requested at `requested_at`, and let the actions that waited for it proceed."""
        node, peer = action.node, self.ctx.peers.get(action.node)
        if node.lower() == self.ctx.name.lower():
            self._handle_own_fencing(action.fencing, self.ctx.name, FencingTiming(is_for_this_boot=True))
            return
        if action.fencing == "reboot" and peer and requested_at > peer.reboot_requested:
            peer.reboot_requested, peer.reboot_confirmed = requested_at, self.ctx.now
        if self._ends_boot(node, requested_at):
            self._record(node, action.node_id)
            self.absent_peer.handle_result(node, requested_at)
        else:
            self.ctx.log("notice", f"not recording the fencing of {node}: the node may have booted since the request")
        if self.te.owns(action):
            self._confirm(action)
        elif not self._list_requests(node, current=True):
            self.te.restart("Fencing of an earlier transition")

    def _handle_former_result(self, token: int) -> None:
        """Handle the success of a fencing that this node requested in an earlier term as DC.

        The fencer notifies only the other controllers. This one may be the next DC, and would fence the node again.
        """
        if (request := self._unanswered.pop(token, None)) is None:
            return
        node, requested_at = request.node, request.period.since
        peer = self.ctx.peers.get(node)
        if peer is not None and peer.name != self.ctx.name and peer.boot.predates(requested_at):
            self._handle_fenced(node, self.ctx.name)
            self.absent_peer.handle_result(node, requested_at)

    def handle_quorum_loss(self) -> None:
        """Stop trusting late results of earlier terms, because their targets can now rejoin the others unseen."""
        self._unanswered.clear()

    def _handle_failure(self, action: Action, has_device: bool) -> None:
        """Count a failed fencing or unfencing, and abort the transition so that a later one repeats it."""
        count = self.te.fencing_failures[action.node] = self.te.fencing_failures.get(action.node, 0) + 1
        wish, outlook = Completion.RESTART, ""
        if not has_device or count >= self.ctx.options.stonith_max_attempts:
            wish, outlook = Completion.WAIT, f"; retrying every {FENCING_RETRY:.0f} s"
            self.te.fencing_retries.append(action)
        self.ctx.log("error", f"fencing of {action.node} failed (attempt {count}){outlook}")
        self.te.graph.fail(action)
        self.te.graph.setback = True
        self.te.confirm(action)
        # If the lease has expired, actions that need no fencing continue: the node's resources are failing over.
        self.te.graph.abort(0 if self.ctx.is_lease_expired(action.node) else INFINITY, wish, "Stonith failed")
        self.te.advance()

    def _record_unfencing(self, action: Action) -> None:
        """Record an unfencing's time and device digests, without which the scheduler starts nothing on the node."""
        digests = [(kind, action.attributes.get(f"CRM_meta_digests_{kind}")) for kind in ("all", "secure")]
        values = (("#node-unfenced", str(int(self.ctx.epoch))), *((f"#digests-{k}", text) for k, text in digests))
        self.ctx.emit(AttrdUpdate(action.node, values))
        self.te.fencing_failures.pop(action.node, None)
        if (peer := self.ctx.peers.get(action.node)) and peer.active and not peer.leaving:
            self.handle_peer_rejoined(peer)  # it may have outlived a fabric fencing
        self._confirm(action)

    def _confirm(self, action: Action) -> None:
        """Mark a fencing action of the transition graph as complete, and start the actions that waited for it.

        If the fenced node was in maintenance mode, the transition is aborted and recomputed.
        """
        if not action.confirmed:
            if action.removes_node and action.node in self.resting:
                self.te.graph.abort(0, Completion.RESTART, "Node in maintenance was fenced")
            self.te.confirm(action)
            self.te.advance()

    def is_outdated(self, target: str, timing: FencingTiming) -> bool:
        """Return whether another client's fencing may have preceded the target's current boot or connection.

        Without a boot id, times decide. This controller's start counts as a return, because it saw no earlier ones.
        """
        peer, now = self.ctx.peers.get(target), self.ctx.now
        if remote := self.ctx.remote(target):
            is_reconnected = self._has_returned(target, now - FENCING_NOTICE_DELAY)
            return is_reconnected or timing.may_precede(max(self.started_at, remote.connected_at) - _ROUNDING)
        if peer is None or peer.name == self.ctx.name:
            return timing.may_precede(self.started_at + _SKEW)
        if timing.boot and peer.boot.id:
            return timing.boot != peer.boot.id
        appeared_at = peer.appeared if timing.is_manual else peer.boot.since  # a confirmation ends no boot
        is_new_boot = peer.active and appeared_at >= now - self.ctx.options.stonith_timeout
        return is_new_boot or timing.may_precede(max(self.started_at, appeared_at) + _SKEW)

    def notice(self, target: str, action: str, origin: str, timing: FencingTiming) -> None:
        """Handle a notification, which is not outdated, that `target` was fenced at the request of `origin`."""
        if target.lower() == self.ctx.name.lower():
            self._handle_own_fencing(action, origin, timing)
            return
        peer = self.ctx.peers.get(target)
        self._handle_fenced(peer.name if peer else target, origin)
        if timing.new_boot_since is None:
            self.absent_peer.handle_notice(target, self.ctx.now - self.ctx.options.stonith_timeout)

    def _handle_fenced(self, target: str, origin: str) -> None:
        """Treat another node as down after a fencing that no transition of this DC has requested."""
        self._expect_down(target)
        if self.ctx.is_dc:
            # A manual confirmation usually means that our own request hangs, so stop waiting for it.
            pending = [request for request in self._list_requests(target, current=True) if request.action.removes_node]
            self._record(target)
            for request in pending:
                del self._requests[request.token]
                self._unanswered.pop(request.token, None)
                self._confirm(request.action)
            if not pending:
                self.te.restart("External Fencing Operation")
        elif self.ctx.dc is None or self.ctx.dc.lower() == target.lower():
            self._unrecorded[target] = self.ctx.now
            if origin.lower() == self.ctx.name.lower():
                self._record(target)

    def take_over(self) -> None:
        """On becoming DC, record the fencing that completed while there was no DC."""
        for target, requested_at in self._unrecorded.items():
            if self._ends_boot(target, requested_at):
                self._record(target)
        self._unrecorded.clear()

    def is_recording(self, peer: Peer) -> bool:
        """Return whether the CIB update that records a node as fenced is in flight or waits for a retry."""
        return peer.fencing_record in self.ctx.pending_cib or peer.name in self.unwritten

    def write_again(self) -> None:
        """Retry the CIB updates that record fenced nodes as down.

        The update is dropped for a node that has rejoined in the meantime.
        """
        for name, write in list(self.unwritten.items()):
            if self._has_returned(name, 0.0):
                del self.unwritten[name]
            else:
                write()

    def _handle_own_fencing(self, action: str, origin: str, timing: FencingTiming) -> None:
        """Handle a report that this node was fenced: block its virtual IPs and exit, unless the report is outdated.

        A node that joined after the request stays if all peers run hashell, because they know that it is back. It also
        stays if it can join a Pacemaker DC again (`compat/rejoin.py`): exiting would leave resources running here while
        they start elsewhere. If the order is unknown, a new controller stays only if it has no active resources.
        A node that has rejoined with the fenced boot resets itself, because its resources have been started elsewhere.
        """
        others = (peer for peer in self.ctx.peers.active() if peer.name != self.ctx.name)
        panics = self.ctx.options.fence_reaction == "panic" or timing.must_reset
        can_rejoin = self.ctx.state is State.NDC and not panics
        is_readmitted = timing.is_for_earlier_boot and (can_rejoin or all(peer.make == OURS for peer in others))
        is_new = self.started_at >= self.ctx.now - self.ctx.options.stonith_timeout
        may_be_for_earlier_boot = is_new and not timing.is_for_this_boot
        if is_readmitted or (may_be_for_earlier_boot and not self._active()):
            self.ctx.log(
                "info",
                f"ignoring a notification of this node's fencing ({action}) by {origin}: "
                f"the fencing was requested before the node rejoined",
            )
            return
        self.ctx.log("critical", f"this node was fenced ({action}) by {origin}")
        self.ctx.emit(BlockVirtualIps())
        self.ctx.emit(Exit(101 if panics else 100))

    def _has_returned(self, target: str, requested_at: float) -> bool:
        """Return whether a node is online and came online at or after `requested_at`, in whichever boot."""
        peer, remote = self.ctx.peers.get(target), self.ctx.remote(target)
        if remote is not None:
            return remote.here and remote.connected_at >= requested_at
        return peer is not None and peer.active and peer.appeared >= requested_at

    def _ends_boot(self, target: str, requested_at: float) -> bool:
        """Return whether a fencing requested at `requested_at` ends a node's current boot or remote connection."""
        if peer := self.ctx.peers.get(target):
            return peer.boot.predates(requested_at)
        remote = self.ctx.remote(target)
        return remote is None or remote.connected_at < requested_at

    def _expect_down(self, target: str) -> None:
        self.te.fenced(target)
        if peer := self.ctx.peers.get(target):
            peer.expected = "down"

    def _record(self, target: str, node_id: str = "") -> None:
        """Record a fenced node as down in the CIB, and erase its state.

        A node that this controller has never seen is recorded too, or the scheduler would fence it repeatedly. Its id
        is looked up in the CIB if `node_id` is empty.
        """
        self._expect_down(target)
        if peer := self.ctx.peers.get(target):
            self._write(peer)
        elif node_id:
            self._write_unseen(target, node_id)
        else:
            name = xpath_literal(target)
            path = f"//nodes/node[@uname={name}] | //primitive[@id={name} and @provider='pacemaker' and @type='remote']"
            self.ctx.cib(
                "cib_query", path, None, CallOption.XPATH, lambda rc, node: self._handle_node_lookup(target, rc, node)
            )

    def _handle_node_lookup(self, target: str, rc: int, node: etree._Element | None) -> None:
        """Record that a node unknown to this controller was fenced, once a CIB query has looked up its id.

        `node` is the query's result: the target's `<node>` element or, for a remote node, its connection resource. If
        the query found nothing, only a warning is logged.
        """
        if rc or node is None:
            self.ctx.log("warning", f"node {target} was fenced, but is not in this cluster's configuration")
        else:
            self._write_unseen(target, node.get("id", ""))

    def _write_unseen(self, target: str, node_id: str) -> None:
        if node_id.isdecimal():
            self._write(Peer(target, int(node_id)))
        else:
            self._write_remote(target)

    def _write_remote(self, node: str) -> None:
        """Record a remote node's fencing time for the scheduler, and purge the node's attributes.

        See docs/protocols/daemons.md 5.4.
        """
        self.ctx.emit(AttrdPurge(node))
        self.ctx.remotes.fenced(node)
        gone = {"id": node, "in_ccm": "false"}
        self.ctx.send(self.ctx.request(REMOTE_STATE, "crmd", "crmd", origin=_ORIGIN, extra=gone))
        state = etree.Element("node_state", remote_node="true", id=node, uname=node, in_ccm="0")
        state.set("crm-debug-origin", _ORIGIN)
        state.set("node_fenced", str(int(self.ctx.epoch)))
        self._store(state)

    def _write(self, peer: Peer) -> None:
        state = node_state(peer, _ORIGIN, "cluster", "peer")
        state.set("join", "down")
        state.set("expected", "down")
        self._store(state)

    def _store(self, state: etree._Element) -> None:
        """Write a fenced node's `<node_state>` to the CIB, retrying until that succeeds or the node rejoins.

        The DC does not run the scheduler until the write has finished, because the scheduler would fence the node
        again. It publishes that wait, which becomes a problem in `status` if it lasts.
        """
        kept = copy_tree(state)

        def stored(rc: int, _output: etree._Element | None) -> None:
            name = kept.get("uname", "")
            if not rc:
                self.unwritten.pop(name, None)
                return
            self.ctx.log("error", f"cannot record the fencing of {name} (CIB error {rc}); retrying", fault=RECURRING)
            self.unwritten[name] = partial(self._store, kept)
            self.ctx.emit(SetTimer(RECORD_TIMER, _RETRY_DELAY))

        call = self.ctx.cib("cib_modify", "status", state, CallOption.CAN_CREATE, stored)
        if peer := self.ctx.peers.get(state.get("uname", "")):
            peer.fencing_record = call
        path = f"//node_state[@uname={xpath_literal(state.get('uname', ''))}]/*"
        self.ctx.cib("cib_delete", path, None, CallOption.XPATH | CallOption.MULTIPLE)
