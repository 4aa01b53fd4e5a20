"""Keeping unresponsive remote nodes from delaying newer transitions.

An attempt to connect to a remote node that is down lasts for the whole start timeout, and the cluster nodes try one
after another. After a few seconds without progress, the DC therefore schedules as if the connection were stopped. If
the attempt succeeds later, it triggers a new transition.

Nothing waits for a remote node that is known to run no resources, because it was fenced or shut down gracefully. In all
other cases, the resources that may be active there keep waiting.
"""

from __future__ import annotations

from collections.abc import Iterator

from lxml import etree

from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import integer_of
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.executor.history import CONTAINER
from hashell.stack.crmd.forced_stop import force_stopped_role
from hashell.stack.crmd.graph.in_flight import InFlightTable, SentAction
from hashell.stack.crmd.graph.transition import Action, Transition
from hashell.stack.effects import SetTimer

TIMER = "slow_remotes"
# Seconds without progress after which connection starts are no longer awaited.
_STALL_TIMEOUT = 5.0


class SlowRemotes:
    """Decides which remote connection starts are so slow that the DC no longer waits for them."""

    def __init__(self, context: Context, in_flight: InFlightTable) -> None:
        self._ctx = context
        self._in_flight = in_flight
        self._count = 0  # awaited starts at the last check or new start

    def _list_starts(self, *, awaited: bool) -> list[SentAction]:
        return [sent for sent in self._in_flight[SentAction].values() if _may_stall(sent) and sent.awaited == awaited]

    def track_start(self, sent: SentAction) -> None:
        """Watch an attempt to connect to a remote node, so that an unresponsive node cannot delay new transitions.

        Other kinds of action are ignored.
        """
        if _may_stall(sent):
            node = self._ctx.remote(sent.resource)
            sent.was_online = node is not None and node.here
            self._count = len(self._list_starts(awaited=True))
            if self._count == 1:
                self._ctx.emit(SetTimer(TIMER, _STALL_TIMEOUT))

    def give_up(self) -> bool:
        """Let the transition continue without remote nodes that are slow to connect; return whether that happened.

        The DC stops waiting if no pending connection has finished since the previous call. The connection attempts
        continue in the background.
        """
        starts = self._list_starts(awaited=True)
        before, self._count = self._count, len(starts)
        if starts and len(starts) == before:
            for start in starts:
                start.awaited = False
            names = " ".join(start.resource for start in starts)
            self._ctx.log(
                "notice",
                f"the transition is no longer waiting for remote nodes {names}, which are slow to connect; "
                f"connection attempts continue in the background",
            )
            return True
        if starts:
            self._ctx.emit(SetTimer(TIMER, _STALL_TIMEOUT))
        return False

    def list_stalled(self) -> list[SentAction]:
        """Return the connection attempts that continue in the background."""
        return self._list_starts(awaited=False)

    def list_deadlines(self) -> list[float]:
        """Return the deadlines of the remote node connection attempts that the DC has stopped waiting for.

        After its deadline, the start of the connection resource may be requested again.
        """
        return [start.period.deadline for start in self.list_stalled()]

    def find_repeated_starts(self, graph: Transition) -> list[Action]:
        """Return the actions that would start a remote connection whose previous, slow start has not finished."""
        stalled = {start.resource for start in self.list_stalled()}
        return [action for action in graph.actions.values() if action.connects and action.resource_id in stalled]

    def hide(self, cib: etree._Element) -> None:
        """Show remote connections whose start has stalled as stopped in the scheduler input.

        If the remote node is known to run no resources, its connection also gets `target-role=Stopped`.
        """
        for start in self.list_stalled():
            name = start.resource
            histories = list(_histories(cib, name, start.node))
            if self._is_over(start, histories):
                del self._in_flight[SentAction][start.action]
                continue
            for history in histories:
                for entry in history.iterfind("lrm_rsc_op"):
                    if integer_of(entry, "op-status") == ExecStatus.PENDING:
                        _rewrite_as_stop(entry, name)
            for element in cib.iterfind(f"configuration/resources//primitive[@id={xpath_literal(name)}]"):
                if self._ctx.is_unused_remote(name):
                    force_stopped_role(element)

    def _is_over(self, start: SentAction, histories: list[etree._Element]) -> bool:
        node, host = self._ctx.remote(start.resource), self._ctx.peers.get(start.node)
        came = node is None or (node.here and not start.was_online)
        if came or host is None or not host.active or not start.is_expected(self._ctx.now):
            return True
        answers = [op for history in histories for op in history if op.get("transition-key") == start.transition_key]
        if not answers:  # where a record was cleaned up, no result will take its place
            return start.recorded
        start.recorded = True
        return any(integer_of(entry, "op-status") != ExecStatus.PENDING for entry in answers)


def _may_stall(sent: SentAction) -> bool:
    """Return whether an action starts the connection to a remote node that is not a guest node.

    The DC may let a transition continue without such a connection if it is slow. It always waits for guest nodes,
    because they need time to boot.
    """
    return sent.action.connects and CONTAINER not in sent.action.attributes


def _histories(cib: etree._Element, name: str, host: str) -> Iterator[etree._Element]:
    path = f"status/node_state[@uname={xpath_literal(host)}]/lrm/lrm_resources/lrm_resource[@id={xpath_literal(name)}]"
    return cib.iterfind(path)


def _rewrite_as_stop(entry: etree._Element, name: str) -> None:
    entry.attrib.update(
        {
            "operation": "stop",
            "operation_key": f"{name}_stop_0",
            "op-status": str(int(ExecStatus.DONE)),
            "rc-code": str(int(OcfCode.OK)),
        }
    )
