"""Detection of fencing requests that have become redundant before they are executed. No I/O.

A request can wait for a long time if a device fails or has a delay. Meanwhile, the target may be fenced for another
client, or may rejoin. A further reboot would then hit a node that is starting or already in service.

When the target is fenced, the other requests that were pending at that time succeed without being executed. The same
applies to a controller's request that arrives shortly afterwards, because the controller did not yet know about the
fencing. A new request from a user is always executed.

If the target rejoined or restarted, a controller's request is cancelled. The controller decides again when the node
joins the DC and reports its resources. A request for `start-alone` is cancelled too: its only reason was the absence.
So is a controller's request once the DC has unfenced the target. No controller would count its result, so the node
would stay in the cluster without its storage.

CPG delivers messages in the same order everywhere, so a fencer has seen all messages that precede a request. If there
is any doubt, the node is fenced. That is the case if the node was seen or unfenced after the earlier fencing, if quorum
was lost, or if the node's joins were not tracked.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from hashell.model.result_codes import ExecStatus
from hashell.stack.stonithd.history import History
from hashell.stack.stonithd.membership_view import MembershipView
from hashell.stack.wire.stonithd.operation import A_FENCER, FenceOp, Outcome

ALREADY_FENCED = Outcome(ExecStatus.DONE, 0, "it was fenced already")
TARGET_REJOINED = Outcome(ExecStatus.CANCELLED, 1, "it is back since this was asked for")
# Seconds for which a controller may be unaware of a fencing. It is short for a remote node, which is reconnected as
# soon as the result is known, without any membership event.
_OF_A_MEMBER, _OF_A_REMOTE_NODE = 60.0, 2.0


@dataclass(frozen=True)
class _LastFencing:
    """A node's last successful fencing, remembered to avoid fencing the node twice for one failure.

    `pending` holds the ids of the fencing requests that were pending then, which this fencing may also satisfy.
    """

    by: FenceOp
    at: float  #: by the clock of `FenceOp.learned_at`
    limit: float  # seconds for which it also satisfies controllers' later requests
    pending: frozenset[str]


class RedundancyTracker:
    """Detects fencing requests that can be skipped because the target was just fenced and has not rejoined."""

    def __init__(self, ring: MembershipView, history: History) -> None:
        self._ring = ring
        self._history = history
        self._fenced: dict[str, _LastFencing] = {}
        self._quorate = True

    def note(self, op: FenceOp, now: float) -> FenceOp:
        """Store the target's current state in a new fencing operation, and return the operation.

        The stored state later shows whether the operation has become unnecessary. If the action is `on` (unfencing),
        the target no longer counts as already fenced.
        """
        op.learned_at = now
        if op.action == "on":
            self._fenced.pop(op.target.lower(), None)
            for other in self._open():
                if other.action != "on" and other.target.lower() == op.target.lower():
                    self._ring.unfence(other)
                    other.is_readmitted |= op.by_controller
        return self._ring.note(op)

    def fenced(self, op: FenceOp, now: float, *, member: bool) -> None:
        """Remember that a node was fenced, so that duplicate requests to fence it can be skipped.

        Nothing is remembered if a later boot of the node may have joined before the result arrived.
        """
        name = op.target.lower()
        self._fenced.pop(name, None)
        pending = [other for other in self._history.ops.values() if other.pending and other.target.lower() == name]
        ends_boot = self._quorate and not op.has_lost_quorum and not self._ring.may_have_restarted(op)
        if not ends_boot or any(each.action == "on" for each in (op, *pending)):
            return
        others = frozenset(other.id for other in pending)
        self._fenced[name] = _LastFencing(op, now, _OF_A_MEMBER if member else _OF_A_REMOTE_NODE, others)

    def handle_join(self, node: str) -> None:
        """Record that a node has rejoined the cluster, so that it no longer counts as fenced."""
        self._fenced.pop(node.lower(), None)

    def _open(self) -> Iterator[FenceOp]:
        """Yield the fencing operations that this fencer has not yet recorded as completed.

        This includes an operation whose result was broadcast, until CPG delivers that broadcast to this fencer.
        """
        return (op for op in self._history.ops.values() if not op.completed)

    def quorum(self, quorate: bool) -> None:
        """Record the quorum state, and on quorum loss forget which nodes were recently fenced.

        Those nodes could rejoin another partition unnoticed.
        """
        self._quorate = quorate
        if not quorate:
            self._fenced.clear()
            for op in self._open():
                op.has_lost_quorum = True

    def outcome(self, op: FenceOp) -> Outcome | None:
        """Return the result to report instead of fencing a node needlessly, or None if the fencing must run.

        Fencing can be needless because the target has rejoined, or because another client's request has already fenced
        it.
        """
        if op.action == "on" or op.join is None:
            return None
        if self._has_rejoined(op):
            return TARGET_REJOINED
        return ALREADY_FENCED if self._is_boot_ended(op) else None

    def _has_rejoined(self, op: FenceOp) -> bool:
        """Return whether the target has joined since a request whose only reason was its loss, absence or old boot."""
        if op.target not in self._ring:
            return False
        if op.client_name == A_FENCER:  # The request may fall between a new boot's join and its greeting.
            return self._ring.has_new_boot(op) or op.boot != self._ring.get_fencer(op.target).boot
        has_joined = op.was_absent or op.is_readmitted or op.join != self._ring.get_join(op.target)
        return op.by_start_alone or (op.by_controller and has_joined)

    def _is_boot_ended(self, op: FenceOp) -> bool:
        """Return whether an earlier fencing has ended the boot that a request is for."""
        last = self._fenced.get(op.target.lower())
        if last is None or last.by.join != self._ring.get_join(op.target):
            return False
        if last.by.client_id == op.client_id:
            # A controller asks again if it takes a restarted controller for a new boot. Only the boot id refutes that.
            is_same_boot = bool(op.boot) and op.boot == last.by.boot and op.target not in self._ring
            return op.by_controller and op.id in last.pending and is_same_boot
        if op.id in last.pending and (op.by_controller or op.action == last.by.action):
            return True
        # The controller made its request before it heard of that fencing.
        return op.by_controller and op.was_absent and op.learned_at - last.at <= last.limit
