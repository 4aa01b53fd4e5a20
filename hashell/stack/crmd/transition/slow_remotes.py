"""Keeping unresponsive remote nodes from delaying newer transitions.

Connecting to a node that is down takes the whole start timeout, on one host after another. After a few seconds without
progress the DC schedules as if the connection were stopped. A late success triggers a new transition.

If the node is known to be empty (new, fenced or shut down gracefully), nothing waits for it. Otherwise its own
resources do, because they may still be active there.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from lxml import etree

from hashell.model.agent_result_codes import ExecStatus, OcfCode
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import integer_of
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.executor.history import CONTAINER
from hashell.stack.crmd.target_role import force_stopped_role
from hashell.stack.crmd.transition.graph import Action, Transition
from hashell.stack.effects import SetTimer

TIMER = "slow_remotes"
# Seconds without progress after which connection starts are no longer awaited.
_STALL_TIMEOUT = 5.0


@dataclass(frozen=True, slots=True)
class _Start:
    """A remote connection's pending start action, and the monotonic time by which its result is due."""

    action: Action
    key: str
    until: float
    misled: bool  # the node still appeared online after its host was lost, so that state does not prove success


class SlowRemotes:
    """Tracks pending starts of remote connections, and which are so slow that the DC no longer waits for them."""

    def __init__(self, context: Context) -> None:
        self._ctx = context
        self._awaited: list[_Start] = []
        self._late: dict[str, _Start] = {}  #: by the name of the node
        self._recorded: dict[str, str] = {}  # by node name, the key of the last start recorded as pending

    def clear(self) -> None:
        """Forget all pending remote connection starts when this node resigns as DC."""
        self._awaited.clear()
        self._late.clear()

    def fired(self, action: Action, key: str, seconds: float) -> None:
        """Track the action if it opens a remote connection. Its result is due in `seconds`."""
        if not action.connects or CONTAINER in action.attributes:
            return  # a guest has only just been started and needs time to boot
        self._late.pop(action.resource_id, None)
        self._awaited = [start for start in self._awaited if not start.action.confirmed]
        if not self._awaited:
            self._ctx.emit(SetTimer(TIMER, _STALL_TIMEOUT))
        node = self._ctx.remote(action.resource_id)
        self._awaited.append(_Start(action, key, self._ctx.now + seconds, node is not None and node.here))

    def is_late(self, action: Action) -> bool:
        """Return whether the action is a connection start that is no longer awaited."""
        start = self._late.get(action.resource_id)
        return start is not None and start.action is action

    def give_up(self) -> bool:
        """Stop waiting for pending remote connections if none finished since the last check; return True if so."""
        before = len(self._awaited)
        self._awaited = [start for start in self._awaited if not start.action.confirmed]
        late = self._awaited
        if late and len(late) == before:
            self._late |= {start.action.resource_id: start for start in late}
            self._awaited = []
            names = " ".join(start.action.resource_id for start in late)
            self._ctx.log("notice", f"no longer waiting for {names}; connection attempts continue in the background")
            return True
        if late:
            self._ctx.emit(SetTimer(TIMER, _STALL_TIMEOUT))
        return False

    def find_repeated_starts(self, graph: Transition) -> list[Action]:
        """Return a transition's starts of remote connections for which an earlier, slow start is still pending."""
        return [action for action in graph.actions.values() if action.connects and action.resource_id in self._late]

    def _is_empty(self, name: str) -> bool:
        node = self._ctx.remote(name)
        return node is not None and node.unused

    def hide(self, cib: etree._Element) -> None:
        """Show remote connections whose start has stalled as stopped in the scheduler input.

        If the remote node is known to run no resources, its connection also gets `target-role=Stopped`.
        """
        for name, start in list(self._late.items()):
            histories = list(_histories(cib, name, start.action.node))
            if self._is_over(start, histories):
                del self._late[name]
                continue
            for history in histories:
                for entry in history.iterfind("lrm_rsc_op"):
                    if integer_of(entry, "op-status") == ExecStatus.PENDING:
                        _rewrite_as_stop(entry, name)
            for element in cib.iterfind(f"configuration/resources//primitive[@id={xpath_literal(name)}]"):
                if self._is_empty(name):
                    force_stopped_role(element)

    def _is_over(self, start: _Start, histories: list[etree._Element]) -> bool:
        node, host = self._ctx.remote(start.action.resource_id), self._ctx.peers.get(start.action.node)
        came = node is None or (node.here and not start.misled)
        if came or host is None or not host.active or self._ctx.now > start.until:
            return True
        answers = [entry for history in histories for entry in history if entry.get("transition-key") == start.key]
        if not answers:  # where a record was cleaned up, no result will take its place
            return self._recorded.get(start.action.resource_id) == start.key
        self._recorded[start.action.resource_id] = start.key
        return any(integer_of(entry, "op-status") != ExecStatus.PENDING for entry in answers)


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
