"""Repeats the transfer of a CIB that a Pacemaker peer sent without an announcement. No I/O.

Such a copy lacks the changes that were delivered while it was in transit, and the receiver cannot know which these
were. Its sender keeps them. A patch made from the adopted copy would then apply only on this node, whose higher epoch
would make it reject every later copy from a Pacemaker DC.

This node therefore requests the CIB again, with a broadcast. The peer copies its CIB when the request is delivered, so
the request serves as the announcement (`transfers.py`). Local requests that depend on the CIB version wait for that
second copy.

A Pacemaker DC never adopts a secondary's CIB after a join. A secondary that has counted more status updates than the DC
would thus differ until the next change of the configuration. It requests the copy again too, and then yields to it.
"""

from __future__ import annotations

from collections.abc import Collection

from lxml import etree

from hashell.model.cib.version import CibVersion
from hashell.model.cib_requests.processing import CibRequest
from hashell.stack.effects import CancelTimer, Effect, LogLine, SendPeer, SetTimer
from hashell.stack.wire.cib import messages
from hashell.stack.wire.crmd.client_names import CONTROLLER_NAMES

REPEAT_TIMER = "repeat-copy"
# How long local requests wait for a peer that does not answer.
_REPEAT_SECONDS = 10.0


def is_chosen_by_dc(copy: CibRequest, cib: etree._Element) -> bool:
    """Return whether a copy has the epochs of the local CIB, and comes from a join or from the DC's own node."""
    if copy.data is None or CibVersion.of(copy.data)[:2] != CibVersion.of(cib)[:2]:
        return False
    dc_names = cib.xpath("configuration/nodes/node[@id=$id]/@uname", id=cib.get("dc-uuid", ""))
    return copy.client in CONTROLLER_NAMES or dc_names == [copy.source]


class PacemakerCopies:
    """Requests a second copy from the sender of an unannounced CIB, and delays local patches until it arrives."""

    def __init__(self, node: str) -> None:
        self._node = node
        self._number = 0
        self._peer: str | None = None  #: the peer whose second copy is awaited
        self._is_binding = False  #: that copy replaces the local CIB even if it has fewer status updates
        self._delayed: list[SendPeer] = []

    def request(self, peer: str, *, is_binding: bool = False) -> list[Effect]:
        """Ask a peer to send its CIB again. The answer to any earlier request no longer ends the wait."""
        self._number += 1
        self._peer, self._is_binding = peer, is_binding
        request = messages.repeat_request(self._node, peer, self._number)
        return [SendPeer(request, None), SetTimer(REPEAT_TIMER, _REPEAT_SECONDS)]

    def is_binding(self, label: str | None) -> bool:
        """Return whether the copy with this label is awaited, and applies whatever its number of status updates."""
        return self._peer is not None and self._is_binding and label == messages.repeat_label(self._number)

    def forward(self, element: etree._Element, host: str | None) -> list[Effect]:
        """Send a local client's request to the peers, or delay it if its result depends on the awaited copy.

        The client's later requests are delayed too, to keep their order.
        """
        message = SendPeer(element, host)
        if self._peer is None:
            return [message]
        request = CibRequest.of(element)
        delayed_clients = [each.element.get("cib_clientid") for each in self._delayed]
        if request.op == "cib_apply_diff" or request.is_full_replace or element.get("cib_clientid") in delayed_clients:
            self._delayed.append(message)
            return []
        return [message]

    def handle_answer(self, label: str) -> list[Effect]:
        """Send the delayed requests if the copy with this label answers the latest request."""
        if self._peer is None or label != messages.repeat_label(self._number):
            return []
        return self._release()

    def handle_members(self, names: Collection[str], *, has_node_left: bool) -> list[Effect]:
        """Stop waiting for a peer that has left. Ask again if another node has left, because that ends the replay."""
        if self._peer is None:
            return []
        if self._peer not in names:
            return self._release()
        return self.request(self._peer, is_binding=self._is_binding) if has_node_left else []

    def expire(self) -> list[Effect]:
        """Stop waiting for a peer that has not answered in time."""
        if self._peer is None:
            return []
        text = f"{self._peer} did not resend its CIB within {_REPEAT_SECONDS:.0f} s; continuing with its earlier copy"
        return [LogLine("notice", text), *self._release()]

    def _release(self) -> list[Effect]:
        delayed, self._delayed = self._delayed, []
        self._peer = None
        return [CancelTimer(REPEAT_TIMER), *delayed]
