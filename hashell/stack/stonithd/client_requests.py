"""Bookkeeping of the fencer's IPC clients, their subscriptions and their pending requests. No I/O."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from lxml import etree

from hashell.stack.effects import Effect, SendEvent
from hashell.stack.wire.stonithd.messages import CallOption


@dataclass
class Caller:
    """A fencer client. `wanted` lists its subscriptions; `privileged` means root or the cluster user."""

    id: str
    pid: int
    privileged: bool = True
    name: str = ""
    wanted: tuple[str, ...] = ()

    def subscribe(self, request: etree._Element) -> None:
        """Subscribe to or unsubscribe from the notification type named in the request."""
        wanted = [kind for kind in self.wanted if kind != request.get("st_notify_deactivate")]
        if (kind := request.get("st_notify_activate")) and kind not in wanted:
            wanted.append(kind)
        self.wanted = tuple(wanted)


def timeout_events(calls: Sequence[Call], seconds: int) -> list[Effect]:
    """Build the events that notify clients how many seconds to wait for the result of their fencing requests.

    Only clients that made an asynchronous request are notified.
    """
    effects: list[Effect] = []
    for call in calls:
        if not call.options & CallOption.SYNC:
            event = etree.Element("st-async-timeout-value", t="st-async-timeout-value")
            event.set("st_callid", call.element.get("st_callid") or "0")
            event.set("st_timeout", str(seconds))
            effects.append(SendEvent(call.client, event))
    return effects


@dataclass(frozen=True)
class Call:
    """A client's request to the fencer, with the ids needed to reply to it."""

    client: str
    request_id: int
    element: etree._Element
    options: CallOption
