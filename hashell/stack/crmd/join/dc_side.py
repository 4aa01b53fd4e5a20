"""The DC's side of the join protocol: offers, requests, CIB synchronisation and acknowledgements.

Each join round has a number, and messages from other rounds are ignored. A node starts in the phase `none`. It is
`welcomed` once the DC has sent an offer, `integrated` once it has requested to join, `finalized` once the DC has
acknowledged the request, and `confirmed` once it has confirmed. See docs/protocols/daemons.md 3.4.

Each node repairs the status that it owns in its local CIB when it joins, so the DC acknowledges the requests only after
the CIBs of the nodes have shown equal digests.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from lxml import etree

from hashell.model.cib.document import CallOption, Rc
from hashell.model.cib.version import COUNTERS, CibVersion, counter
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.operation.history import was_active
from hashell.model.operation.possibly_active import build_marks, keep_omitted, list_omitted_guests
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import is_true
from hashell.stack.crmd.compat.pending_operations import carry_over
from hashell.stack.crmd.context import Context, can_join_dc
from hashell.stack.crmd.membership.departures import derive_expected
from hashell.stack.crmd.membership.peers import MARK, JoinPhase, Peer, set_phase
from hashell.stack.crmd.node_state import nodes_element
from hashell.stack.crmd.state_tables import State
from hashell.stack.effects import SetTimer
from hashell.stack.wire.cib.messages import ALL_DIGESTS
from hashell.stack.wire.pacemaker.envelope import payload

_SCHEMA_LIMIT = (4, 0)
# The CIB operation with which the DC replaces a joining node's history.
HISTORY_REPLACED = "cib_commit_transact"
JOIN_RETRY_TIMER = "join-again"
# Join request attribute: the failover plan format that the node supports.
TAKES_ORDERS = "standing-orders"
# Attribute with which a DC offers, and a node requests, a deferred join.
PUTS_OFF = "put-off"
# Attribute with which a DC offers to check whether blocked virtual IPs may resume.
RESUMES = "resumes"
# Seconds before repeating a round after a CIB error, which may recur immediately.
_RETRY_DELAY = 1.0
# Synchronizations after which a join proceeds with differing CIBs. Pacemaker 2.1.5 counts changes differently, so its
# copy can diverge again at any time.
_MAX_SYNCS = 5


class DcJoin:
    """The DC's side of the join protocol, which collects the newest CIB and each node's resource history.

    The callback `busy()` returns whether a transition is still running, and `is_recording(peer)` whether a node's
    fencing has yet to reach the CIB.
    """

    def __init__(self, context: Context, busy: Callable[[], bool], is_recording: Callable[[Peer], bool]) -> None:
        self.ctx = context
        self.join_id = 0
        self.best: tuple[int, int, int] | None = None
        self.best_node = ""
        self.bad_sources: list[str] = []  # nodes whose CIB could not be synchronized, until they restart
        self.syncing = False
        self.finalize_due = False
        self._spreads = ""  # peer asked to distribute its CIB; survives an interruption of the round
        self._storing = 0
        self._failed_round = 0
        self._sync_call = 0
        self._survey_call = 0
        self._syncs = 0  # since the last acknowledgements, or the start of the round
        self._status_call = 0
        self._known: dict[str, etree._Element] = {}  # node states in the CIB before the confirmations, by id
        self._early: list[etree._Element] = []  #: their confirmations, until those states are read
        self._former: list[etree._Element] = []  # node states in the local CIB before it was replaced
        self._busy = busy
        self._is_recording = is_recording

    def offer_all(self) -> None:
        """Start a new join round with an offer to every active node, including this one."""
        self.join_id += 1
        self._spreads = ""
        self._forget_best()
        for peer in self.ctx.peers.all():
            peer.phase = JoinPhase.NONE
        for peer in self.ctx.peers.active():
            self._offer(peer)
        self.ctx.log(
            "info", f"join round {self.join_id}: sent offers to {self.ctx.peers.count(JoinPhase.WELCOMED)} nodes"
        )

    def offer_one(self, message: etree._Element | None) -> None:
        """Send a join offer to the node that requested one in `message`.

        If `message` is None, send offers to all active nodes that have not begun joining. In both cases the DC also
        sends itself an offer, unless one is outstanding.
        """
        self.syncing = self.finalize_due = False
        if message is None:
            for peer in self.ctx.peers.active():
                if peer.phase is JoinPhase.NONE:
                    self._offer(peer)
        else:
            joiner = self.ctx.peers.get(message.get("src", ""))
            if joiner is None or not joiner.active:
                self.ctx.log("info", f"not sending a join offer to {message.get('src')}: not an active member")
            else:
                self._offer(joiner)
        ourselves = self.ctx.peers.get(self.ctx.name)
        if ourselves is not None and ourselves.phase is not JoinPhase.WELCOMED:
            self._offer(ourselves)

    def stop(self) -> None:
        """Abandon the join round when this node stops being DC."""
        self.syncing = self.finalize_due = False
        self._former = []

    def _forget_best(self) -> None:
        """Reset the DC's record of which joining node has the newest CIB.

        Call this only when a join round starts, or after that CIB has been synchronized.
        """
        self.best, self.best_node, self._syncs = None, "", 0
        self.syncing = False
        self.finalize_due = False

    def _offer(self, peer: Peer) -> None:
        peer.phase = JoinPhase.WELCOMED
        peer.expected = "pending"
        self.ctx.send(self._dc_message("join_offer", peer.name), to=peer.name)

    def _dc_message(self, task: str, to: str) -> etree._Element:
        extra = {"join_id": str(self.join_id), "dc-leaving": "true" if self.ctx.shutting_down else "false"}
        if task == "join_offer":
            extra["crm_feature_set"] = self.ctx.cluster_feature_set
        return self.ctx.request(task, "dc", "crmd", to=to, origin="create_dc_message", extra=extra)

    def request(self, message: etree._Element) -> None:
        """Accept or reject a join request, and track which node has the newest CIB."""
        peer = self.ctx.peers.get(message.get("src", ""))
        if peer is None or message.get("join_id") != str(self.join_id) or peer.phase is not JoinPhase.WELCOMED:
            self.ctx.log(
                "info", f"ignored unexpected join request from {message.get('src')} for round {message.get('join_id')}"
            )
            return
        generation = payload(message)
        refusal = self._refusal(peer, message, generation)
        if refusal or generation is None:
            self.ctx.log("error", f"node {peer.name} may not join: {refusal}")
            set_phase(peer, JoinPhase.NACK)
            peer.expected = "banned"
            return
        version = _version(generation)
        ours = peer.name.lower() == self.ctx.name.lower()
        if self.best is None or version > self.best or (version == self.best and ours):
            self.best, self.best_node = version, peer.name
        peer.takes_orders = message.get(TAKES_ORDERS) == "1"
        set_phase(peer, JoinPhase.INTEGRATED)

    def _refusal(self, peer: Peer, message: etree._Element, generation: etree._Element | None) -> str:
        if peer.name in self.bad_sources:
            return "its configuration could not be synchronised"
        if not peer.active:
            return "it is not an active member"
        if generation is None:
            return "its join request has no CIB version"
        feature_set = message.get("crm_feature_set")
        if not can_join_dc(self.ctx.cluster_feature_set, feature_set):
            return f"feature set {feature_set} is incompatible with {self.ctx.cluster_feature_set}"
        better = self.best is None or _version(generation) > self.best
        if better and not _schema_known(generation.get("validate-with")):
            return f"schema {generation.get('validate-with')} is not known here"
        return ""

    def finalize(self) -> None:
        """Synchronize the CIB from the node with the newest version, verify it, then acknowledge the join requests."""
        if self._busy():
            self.finalize_due = True
            return
        self.finalize_due = False
        if self.syncing:
            return
        self.syncing = True
        self._syncs += 1
        self.ctx.pop_cib_callback(self._survey_call)  # it may predate a joining node
        source = self.best_node or self.ctx.name
        host = None if source.lower() == self.ctx.name.lower() else source
        if host:
            self._spreads = host
            self.ctx.log("notice", f"join round {self.join_id}: adopting the CIB of {source}, version {self.best}")
            self.ctx.cib("cib_query", "status", None, 0, partial(self._save_states_before_sync, source))
        round_number = self.join_id
        self._sync_call = self.ctx.cib(
            "cib_sync", None, None, 0, lambda rc, _o: self._handle_sync_result(rc, source, round_number), host=host
        )

    def _save_states_before_sync(self, source: str, rc: int, status: etree._Element | None) -> None:
        states = _states(rc, status)
        self._former += states if self.ctx.is_dc else []
        self.ctx.unwritten.to_be_replaced(states, source)

    def _handle_sync_result(self, rc: int, source: str, round_number: int) -> None:
        if not self.syncing or round_number != self.join_id or not self.ctx.is_dc:
            return
        if rc not in (Rc.OK, Rc.OLD_DATA):
            self.ctx.log(
                "error", f"join round {self.join_id}: the CIB of {source} could not be synchronised (error {rc})"
            )
            if source.lower() != self.ctx.name.lower():
                self.bad_sources.append(source)
            self._schedule_retry()
            return
        self.ctx.pop_cib_callback(self._survey_call)
        self._survey_call = self.ctx.cib("ping", ALL_DIGESTS, None, 0, partial(self._compare_digests, round_number))

    def _compare_digests(self, round_number: int, _rc: int, survey: etree._Element | None) -> None:
        """Acknowledge the join requests if the nodes' CIBs are equal, and otherwise synchronize the newest one.

        Status updates since the join requests can put a CIB ahead of the chosen copy, which its node then rejects. A
        node that did not answer is left to the primary CIB manager's periodic comparison.
        """
        if not self.syncing or round_number != self.join_id or not self.ctx.is_dc:
            return
        copies = {
            peer.name: copy
            for copy in (survey.iterchildren("copy") if survey is not None else ())
            if (peer := self.ctx.peers.get(copy.get("node", ""))) is not None and peer.phase >= JoinPhase.INTEGRATED
        }
        if len({copy.get("digest") for copy in copies.values()}) > 1 and self.ctx.state is State.FIN:
            versions = ", ".join(f"{name} has {CibVersion.of(copy)}" for name, copy in copies.items())
            difference = f"join round {self.join_id}: the nodes' CIBs differ ({versions})"
            if self._syncs < _MAX_SYNCS:
                self.ctx.log("notice", f"{difference}; synchronizing the newest")
                self.best_node = max(copies, key=lambda name: (_version(copies[name]), name == self.ctx.name))
                self.best, self.syncing = _version(copies[self.best_node]), False
                self.finalize()
                return
            self.ctx.log("warning", f"{difference} after {self._syncs} synchronizations; completing the join anyway")
        self._forget_best()
        if self.ctx.state is State.FIN:
            self._acknowledge_requests()

    def _acknowledge_requests(self) -> None:
        spread_by, self._spreads = self._spreads, ""
        if spread_by and self.ctx.peers.count(JoinPhase.CONFIRMED):
            # Only the nodes joining in this round upload their histories, and those of the others were overwritten.
            self.ctx.log(
                "notice",
                f"join round {self.join_id}: the CIB adopted from {spread_by} may lack other nodes' resource history; "
                f"repeating the join so that all nodes report their history again",
            )
            self.ctx.raise_input("ELECTION_DC")
            return
        self._status_call = self.ctx.cib("cib_query", "status", None, 0, self._status_read)
        for peer in self.ctx.peers.all():
            if peer.phase in (JoinPhase.INTEGRATED, JoinPhase.NACK):
                self._answer(peer)
        self.check()

    def _status_read(self, rc: int, status: etree._Element | None) -> None:
        states = _states(rc, status)
        self.ctx.unwritten.replaced(states)
        self._learn_nodes(states)
        self._learn_omitted_nodes(states)
        self._known = {state.get("id", ""): state for state in states}
        early, self._early = self._early, []
        for message in early if self.ctx.is_dc else ():
            self.confirm(message)

    def _learn_nodes(self, states: list[etree._Element]) -> None:
        """Derive the expected state of absent nodes from the synchronized CIB.

        A node counts as lost if the CIB shows it as a member but this controller has never seen it. A node that
        stopped cleanly is expected to be down, even if this controller missed its shutdown request.

        If a node has returned with a new id, its old `<node_state>` is deleted. No `<node_state>` is created for a node
        that has none, because startup fencing recognizes unseen nodes by its absence.
        """
        for state in states:
            name, node_id = state.get("uname", ""), state.get("id", "")
            if not name or not node_id.isdecimal() or is_true(state.get("remote_node")):
                continue
            peer = self.ctx.peers.by_id(node_id) or self.ctx.peers.get(name)
            if peer is not None and peer.active and str(peer.node_id) != node_id:
                self.ctx.cib("cib_delete", f"//node_state[@id={xpath_literal(node_id)}]", None, CallOption.XPATH)
            if peer is None and is_member(state):
                peer = self.ctx.peers.ensure(name, int(node_id))
            if peer and self._may_learn_about(peer):
                peer.expected = derive_expected(peer, state)

    def _may_learn_about(self, peer: Peer) -> bool:
        """Return whether the answer to the status query can correct what this controller knows about a node.

        A query overtakes updates that are still on the ring or wait for a retry. If one of them records the node's
        fencing, the answer is outdated, and believing it would fence the node again.
        """
        return not peer.active and not self._is_recording(peer)

    def _learn_omitted_nodes(self, states: list[etree._Element]) -> None:
        """Keep the expected state of absent nodes after a peer's CIB replaces the local one.

        The new CIB may come from a freshly started node, and then has no state for those nodes. Their expected state is
        therefore taken from the previous local CIB.
        """
        told = {state.get("id") for state in states if state.get("expected")}
        former, self._former = self._former, []
        for state in former:
            peer = self.ctx.peers.by_id(state.get("id", "")) if state.get("id") not in told else None
            if peer is None or not self._may_learn_about(peer):
                continue
            if state.get("expected") == "member" and any(map(was_active, state.iter("lrm_resource"))):
                peer.expected = "member"
            else:
                peer.expected = derive_expected(peer, state)

    def _answer(self, peer: Peer) -> None:
        accepted = peer.phase is JoinPhase.INTEGRATED
        node = nodes_element([peer])[0]
        self.ctx.cib("cib_modify", "nodes", node, CallOption.CAN_CREATE)
        message = self._dc_message("join_ack_nack", peer.name)
        message.set("join_ack_nack", "true" if accepted else "false")
        if accepted:
            set_phase(peer, JoinPhase.FINALIZED)
            peer.expected = peer.expected if peer.expected == "down" else "member"
            message.set(PUTS_OFF, "1")
            message.set(RESUMES, "1")
            message.append(self.ctx.remotes.element())
        self.ctx.send(message, to=peer.name)

    def confirm(self, message: etree._Element) -> None:
        """Handle a join confirmation by replacing the node's history in the CIB with the one it sent."""
        peer = self.ctx.peers.get(message.get("src", ""))
        state = payload(message)
        if peer is None or peer.phase is not JoinPhase.FINALIZED or message.get("join_id") != str(self.join_id):
            self.ctx.log("info", f"ignored outdated or unexpected join confirmation from {message.get('src')}")
            return
        if state is None or state.tag != "node_state":
            self.ctx.log("error", f"ignored join confirmation from {peer.name}: it contains no node state")
            return
        if self._status_call in self.ctx.pending_cib:
            self._early.append(message)
            return
        if (known := self._known.pop(str(peer.node_id), None)) is not None:
            if not peer.takes_orders:
                carry_over(known, state)
            keep_omitted(known, state)
            # The scheduler would take these guests for stopped, and have their histories erased without marks.
            for guest in (id for id in list_omitted_guests(known, state) if id in self._known):
                self.ctx.erase_history(build_marks(self._known[guest]))
        peer.was_down, peer.joined_mark = False, message.get(MARK, "")
        if message.get(PUTS_OFF) == "1":
            self.ctx.log("info", f"node {peer.name} deferred its join: it is stopping resources whose lease expired")
            set_phase(peer, JoinPhase.NONE)
            peer.expected = "pending"
        else:
            set_phase(peer, JoinPhase.CONFIRMED)
        transaction = etree.Element("cib_transaction")
        path = f"//node_state[@uname={xpath_literal(peer.name)}]/lrm"
        if self.ctx.options.shutdown_lock:
            resource, is_locked = f"{path}/lrm_resources/lrm_resource", "@shutdown-lock > 0"
            path = f"{resource}[not({is_locked})] | {resource}[{is_locked}]/lrm_rsc_op"
        every_match = CallOption.XPATH | CallOption.MULTIPLE | CallOption.TRANSACTION
        _add_to_transaction(transaction, "cib_delete", path, None, every_match)
        _add_to_transaction(transaction, "cib_modify", "status", state, CallOption.CAN_CREATE | CallOption.TRANSACTION)
        self._storing += 1
        self.ctx.cib(HISTORY_REPLACED, None, transaction, 0, lambda rc, _o: self._handle_history_stored(rc, peer))

    def _handle_history_stored(self, rc: int, peer: Peer) -> None:
        self._storing -= 1
        if rc:
            self.ctx.log("error", f"the resource history of {peer.name} could not be stored: CIB error {rc}")
            if peer.phase is JoinPhase.CONFIRMED:
                peer.phase = JoinPhase.FINALIZED  # scheduling must wait for its history
            self._schedule_retry()
            return
        self.check()

    def _schedule_retry(self) -> None:
        """Schedule a new join round after a CIB error."""
        self._failed_round = self.join_id
        self.ctx.emit(SetTimer(JOIN_RETRY_TIMER, _RETRY_DELAY))

    def again(self) -> None:
        """Restart the DC's join protocol for all nodes after a failed attempt, once the retry delay has passed."""
        if self.ctx.is_dc and self.ctx.state in (State.INT, State.FIN) and self._failed_round == self.join_id:
            self.ctx.raise_input("ELECTION_DC")

    def check(self) -> None:
        """Move the DC's join protocol to its next phase once all joining nodes have completed the current one."""
        if not self.ctx.is_dc:
            return
        count = self.ctx.peers.count
        if self.ctx.state is State.INT and count(JoinPhase.WELCOMED) == 0:
            self.ctx.raise_input("INTEGRATED")
        elif self.ctx.state is State.FIN and not (self.syncing or self.finalize_due):
            if count(JoinPhase.INTEGRATED) and not count(JoinPhase.WELCOMED):
                self.finalize()
            elif not count(JoinPhase.WELCOMED) and not count(JoinPhase.FINALIZED) and not self._storing:
                self._known = {}
                self.ctx.raise_input("FINALIZED")

    def peer_lost(self, peer: Peer) -> None:
        """Stop waiting for a departed node to join the DC.

        If that node had the newest CIB, restart the join protocol to choose another node's CIB.
        """
        peer.phase = JoinPhase.NONE
        if peer.name in self.bad_sources:
            self.bad_sources.remove(peer.name)  # its CIB manager may only have been busy, so allow another attempt
        if peer.name == self.best_node:
            self.ctx.pop_cib_callback(self._sync_call)
            self._forget_best()
            self.ctx.raise_input("ELECTION_DC")
            return
        self.check()


def _states(rc: int, status: etree._Element | None) -> list[etree._Element]:
    return list(status.iterchildren("node_state")) if status is not None and not rc else []


def _add_to_transaction(
    transaction: etree._Element, op: str, section: str, element: etree._Element | None, options: int
) -> None:
    member = etree.SubElement(transaction, "cib_command", t="cib", cib_op=op, cib_section=section)
    member.set("cib_callid", str(len(transaction)))
    member.set("cib_callopt", str(options))
    if element is not None:
        etree.SubElement(member, "cib_calldata").append(etree.fromstring(etree.tostring(element)))


def _version(generation: etree._Element) -> tuple[int, int, int]:
    admin_epoch, epoch, num_updates = (counter(generation, name, -1) for name in COUNTERS)
    return admin_epoch, epoch, num_updates


def _schema_known(name: str | None) -> bool:
    """Return whether this release supports the named CIB schema."""
    if name in (None, "none"):
        return True
    head, _, version = (name or "").partition("-")
    parts = version.split(".")
    if head != "pacemaker" or not all(p.isdecimal() for p in parts):
        return False
    return tuple(int(p) for p in parts) <= _SCHEMA_LIMIT
