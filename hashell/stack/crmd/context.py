"""State shared by the controller's components: node identity, cluster state and pending I/O requests.

The controller handles one event at a time, which is called a turn. A turn starts by setting `now` and clearing the list
`out`. Components request I/O by calling `emit`, which appends an effect to `out`. That list is returned to the daemon
at the end of the turn. Components signal each other with `raise_input`, which queues a state machine input.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Any, NamedTuple

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.model.cib.feature_set import TIMES, downgrade_node_states, effective_feature_set, is_feature_set_at_least
from hashell.model.cib.version import FEATURE_SET, feature_set_compatible
from hashell.model.events import Event
from hashell.model.faults import Fault
from hashell.model.fencing_lease_policy import SchedulerInputPreparer
from hashell.model.operation.possibly_active import build_erasable_path
from hashell.model.timing.formulas import RingTiming
from hashell.stack.crmd.membership.peers import BOOT, MAKE, MARK, MARKED, OURS, PeerTable
from hashell.stack.crmd.membership.quorum_grace import QuorumGrace
from hashell.stack.crmd.membership.remote_nodes import RemoteNode, RemoteNodes
from hashell.stack.crmd.membership.unwritten_attributes import UnwrittenAttributes
from hashell.stack.crmd.options import Options
from hashell.stack.crmd.state_tables import State
from hashell.stack.effects import AskCib, CancelTimer, Effect, LogLine, SendEvent, SendPeer, SetTimer
from hashell.stack.wire.cib.messages import COMMIT
from hashell.stack.wire.pacemaker import envelope
from hashell.stack.wire.pacemaker.envelope import Envelope, make_reference

#: Name of the timer that looks for unanswered CIB requests.
CIB_TIMER = "cib-timeout"
_CIB_CHECK = 5.0


class NodeIdentity(NamedTuple):
    """A node in the CIB. The id of a remote node is its name."""

    id: str
    name: str


class Period(NamedTuple):
    """The start and the deadline of a timer or request, in monotonic seconds."""

    since: float
    deadline: float


CibCallback = Callable[[int, etree._Element | None], None]


class Context:
    """The state that all components of one controller share, such as the current DC, peers and options.

    `now` is the monotonic time of the event being handled, in seconds. `epoch` is the wall-clock time, for timestamps
    that other programs read; never use it to measure durations.
    """

    def __init__(self, node_id: int, name: str) -> None:
        self.node_id = node_id
        self.name = name
        self.feature_set = FEATURE_SET
        self.cluster_feature_set = FEATURE_SET  # limited by the oldest node
        self.dc_implementation = ""  # of the last DC: hashell or Pacemaker
        self.now = self.epoch = 0.0
        self.mark = ""  # distinguishes this process from the node's earlier controllers
        self.boot = ""  # the id of this node's boot
        self.out: list[Effect] = []
        self.inputs: deque[tuple[str, Any]] = deque()
        self.state = State.STA
        self.dc: str | None = None
        self.is_dc = False
        self.shutting_down = False
        self.have_quorum = False
        self.had_quorum = False
        self.quorum_grace = QuorumGrace()
        self.ring_id = ""
        self.ring = RingTiming()
        self.voters = 0  # number of configured nodes that only vote
        self.expired_leases: frozenset[int] = frozenset()  # ids of the lost nodes whose fencing lease has expired
        self.leases = False  # the membership daemon grants fencing leases
        self.input_preparer = SchedulerInputPreparer()
        self.unwritten = UnwrittenAttributes()
        #: The reference of the message to this node that must return before actions resume, or ''.
        self.membership_check = ""
        self.membership_check_since = 0.0
        self._deferred: list[Callable[[], None]] = []
        self.peers = PeerTable()
        self.remotes = RemoteNodes()
        self.options = Options()
        self.pending_cib: dict[int, CibCallback | None] = {}
        self.commit_waits: set[int] = set()  #: the pending calls that change nothing, but may wait for a disk
        self._deadlines: dict[int, float] = {}
        self.timers: dict[str, Period] = {}  #: the timers that are running
        self._call_id = 0
        self._reference = 0
        self._token = 0

    def set_cluster_feature_set(self, announced: str | None) -> None:
        """Set the CRM feature set (protocol version) that this controller uses, as given by the CIB or the DC."""
        feature_set = effective_feature_set(announced)
        if feature_set != self.cluster_feature_set:
            self.log("notice", f"cluster feature set is now {feature_set}")
            self.cluster_feature_set = feature_set

    def adapt_node_states(self, element: etree._Element) -> None:
        """Convert `<node_state>` elements in place to the older format if the cluster's feature set requires it."""
        if not is_feature_set_at_least(self.cluster_feature_set, TIMES):
            downgrade_node_states(element)

    def emit(self, effect: Effect) -> None:
        if isinstance(effect, SetTimer):
            self.timers[effect.name] = Period(self.now, self.now + effect.seconds)
        elif isinstance(effect, CancelTimer):
            self.timers.pop(effect.name, None)
        self.out.append(effect)

    def log(self, level: str, text: str, event: Event | None = None, fault: Fault | None = None) -> None:
        self.out.append(LogLine(level, text, event, fault))

    def raise_input(self, event: str, data: Any = None) -> None:
        """Queue an event for the controller's state machine.

        Events are named like Pacemaker's state machine inputs, without the `I_` prefix.
        """
        self.inputs.append((event, data))

    @property
    def loss_detection(self) -> float:
        """The most seconds until the membership reports a lost node."""
        return self.ring.detection

    @property
    def has_third_vote(self) -> bool:
        """Whether the cluster has more than two votes, so that only one side of a split keeps quorum."""
        return self.peers.count_listed() + self.voters + bool(self.ring.quorum_device) > 2

    @property
    def expired_lease_node_ids(self) -> frozenset[int]:
        """The ids of the lost nodes whose fencing lease has expired; empty unless all peers support leases."""
        return self.expired_leases if self.peers.all_support_plans() else frozenset()

    @property
    def urgent_resources(self) -> frozenset[str]:
        """The resources that may start before a lost node is fenced, because its lease has expired."""
        return self.input_preparer.covered if self.expired_lease_node_ids else frozenset()

    def is_lease_expired(self, name: str) -> bool:
        """Return whether the DC may treat a lost node's fencing lease as expired."""
        peer = self.peers.get(name)
        return peer is not None and peer.node_id in self.expired_lease_node_ids

    def remote(self, name: str) -> RemoteNode | None:
        """Return the remote node called `name`, unless a cluster node has the same name."""
        return self.remotes.get(name) if self.peers.get(name) is None else None

    def is_unused_remote(self, name: str) -> bool:
        """Return whether a remote node has not been connected since it was fenced or gracefully shut down."""
        node = self.remote(name)
        return node is not None and node.unused

    def identity(self, name: str, node_id: str = "") -> NodeIdentity | None:
        """Return the identity of a cluster or remote node, looked up by id or name, or None if it is unknown."""
        if peer := self.peers.by_id(node_id) if node_id else self.peers.get(name):
            return NodeIdentity(str(peer.node_id), peer.name)
        remote = self.remote(node_id or name)
        return NodeIdentity(remote.name, remote.name) if remote is not None else None

    def run_when_confirmed(self, action: Callable[[], None]) -> None:
        """Run a callback as soon as this node is known to be a cluster member, which normally means at once.

        If this process was paused, the other nodes may have excluded this one. The callback is then deferred until
        membership is confirmed.
        """
        if self.membership_check:
            self._deferred.append(action)
        else:
            action()

    def confirm_membership(self) -> None:
        """Resume the controller's deferred work, now that this node is confirmed to still be a cluster member.

        Work is deferred after the process has been frozen, because the other nodes may have excluded this node
        meanwhile.
        """
        self.membership_check = ""
        actions, self._deferred = self._deferred, []
        for action in actions:
            action()

    def next_token(self) -> int:
        self._token += 1
        return self._token

    def reference(self, task: str, sys_from: str) -> str:
        """Return a new message reference, made of task, sender, epoch seconds and a counter starting at 0."""
        self._reference += 1
        return make_reference(task, sys_from, self.epoch, self._reference - 1)

    def cib(
        self,
        op: str,
        section: str | None = None,
        element: etree._Element | None = None,
        options: int = 0,
        done: CibCallback | None = None,
        *,
        host: str | None = None,
    ) -> int:
        """Send a CIB request as the user `hacluster`, and return its call id.

        The callback `done(rc, output)` runs later, when the reply arrives. It is never called if `options` includes
        DISCARD_REPLY.
        """
        if element is not None:
            self.adapt_node_states(element)
        self._call_id += 1
        if not options & CallOption.DISCARD_REPLY:
            self.pending_cib[self._call_id] = done
            # No update completes while the membership waits for a silent node.
            self._deadlines[self._call_id] = self.now + self.loss_detection + max(15.0, 10.0 * len(self.peers.active()))
            if len(self.pending_cib) == 1:
                self.emit(SetTimer(CIB_TIMER, _CIB_CHECK))
        self.emit(AskCib(self._call_id, op, section, element, options, host, "hacluster"))
        return self._call_id

    def await_commit(self, done: CibCallback) -> None:
        """Call `done(rc, None)` once the CIB, with this controller's earlier changes, is committed or cannot be."""
        self.commit_waits.add(self.cib("ping", COMMIT, None, 0, done))

    def pop_cib_callback(self, call_id: int) -> CibCallback | None:
        """Remove a pending CIB request and return its callback, if any."""
        self._deadlines.pop(call_id, None)
        self.commit_waits.discard(call_id)
        if len(self.pending_cib) == 1 and call_id in self.pending_cib:
            self.emit(CancelTimer(CIB_TIMER))
        return self.pending_cib.pop(call_id, None)

    def extend_deadlines(self, seconds: float) -> None:
        """Extend CIB request deadlines by the time this process was stalled, as replies may be waiting unread."""
        for call in self._deadlines:
            self._deadlines[call] += seconds

    def overdue(self) -> list[tuple[int, CibCallback | None]]:
        """Remove and return the CIB requests that timed out, for example because the answering node left."""
        late = [call for call, deadline in self._deadlines.items() if deadline <= self.now]
        found = [(call, self.pop_cib_callback(call)) for call in late]
        if self.pending_cib:
            self.emit(SetTimer(CIB_TIMER, _CIB_CHECK))
        return found

    def request(
        self,
        task: str,
        sys_from: str,
        sys_to: str,
        *,
        to: str | None = None,
        payload: etree._Element | None = None,
        origin: str,
        extra: dict[str, str] | None = None,
    ) -> etree._Element:
        """Build the XML message for a request from this controller, such as a join offer.

        `sys_from` and `sys_to` name subsystems such as "crmd" or "dc", and `to` names the destination node. See
        docs/protocols/daemons.md 1.4.
        """
        if sys_from in ("crmd", "dc"):
            identity = {MARK: self.mark, BOOT: self.boot} if self.boot else {MARK: self.mark}
            extra = {**(extra or {}), MAKE: OURS, **(identity if task in MARKED else {})}
        return Envelope(
            task=task,
            reference=self.reference(task, sys_from),
            sys_from=sys_from,
            sys_to=sys_to,
            host_to=to or "",
            origin=origin,
            version=self.feature_set,
        ).element(payload, extra)

    def erase_history(self, marks: etree._Element) -> None:
        """Replace a remote node's history in the CIB with the marks of its possibly active resources."""
        self.cib("cib_modify", "status", marks, CallOption.CAN_CREATE)
        self.cib("cib_delete", build_erasable_path(marks.get("id", "")), None, CallOption.XPATH | CallOption.MULTIPLE)

    def send(self, message: etree._Element, *, to: str | None = None, to_daemon: str = "crmd") -> None:
        self.emit(SendPeer(message, to, to_daemon))

    def reply(self, request: etree._Element, payload: etree._Element | None, origin: str) -> None:
        """Send a reply to the peer or local client that made the request."""
        message = envelope.reply(request, payload, origin=origin, version=self.feature_set)
        self.deliver(message, request.get("src"))

    def deliver(self, message: etree._Element, host: str | None) -> None:
        """Send a reply from the controller to the requesting IPC client, on this node or on the node `host`."""
        if host and host.lower() != self.name.lower():
            self.send(message, to=host)
            return
        if message.get("src") is None:
            message.set("src", self.name)
        self.emit(SendEvent(message.get("crm_sys_to", ""), message))


def can_join_dc(dc: str | None, joiner: str | None) -> bool:
    """Return whether a node with feature set `joiner` may join a DC with `dc` (docs/protocols/daemons.md 1.4)."""
    return feature_set_compatible(dc or "", joiner or "")
