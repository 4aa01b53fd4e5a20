"""The controller's connection to the CIB manager. Losing it is fatal."""

from __future__ import annotations

import logging
from collections.abc import Callable

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.model.values.scalars import integer, integer_of
from hashell.settings import NodeSettings
from hashell.stack.crmd.connections.request_queue import CLIENT_NAME
from hashell.stack.effects import AskCib
from hashell.stack.wire.cib.messages import LEFT, command, output_of, subscription
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import PacemakerClient

log = logging.getLogger(__name__)


class CibConnection:
    """The controller's client for the CIB manager.

    Replies are passed to `on_reply(call_id, rc, output)`, and change notifications to `on_change(notification)`. When
    nodes leave the cluster, `on_left` receives their ids and the CIB version at that moment. `on_lost` is called if the
    connection fails.
    """

    def __init__(
        self,
        settings: NodeSettings,
        on_reply: Callable[[int, int, etree._Element | None], None],
        on_change: Callable[[etree._Element], None],
        on_left: Callable[[list[int], str], None],
        on_lost: Callable[[], None],
    ) -> None:
        self._on_reply = on_reply
        self._on_change = on_change
        self._on_left = on_left
        self._ipc = PacemakerClient(settings, "cib_rw", on_event=self._event, on_lost=on_lost, is_sibling=True)

    async def connect(self, wait: float) -> None:
        """Register and subscribe to changes. Raises IpcError, TimeoutError."""
        await self._ipc.connect(wait)
        register = command("register", options=CallOption.SYNC_CALL)
        register.set("cib_clientname", CLIENT_NAME)
        await self._ipc.request(register)
        await self._ipc.request(subscription())
        self._ipc.send(subscription(LEFT))  # Pacemaker refuses this, which disables failover plans

    def request(self, asked: AskCib) -> None:
        element = command(
            asked.op,
            section=asked.section,
            data=asked.element,
            options=asked.options,
            call_id=asked.call_id,
            host=asked.host,
            user=asked.user,
        )
        try:
            self._ipc.send(element)
        except IpcError as error:
            log.warning("CIB request %d not sent: %s", asked.call_id, error)

    def _event(self, element: etree._Element) -> None:
        if element.get("subt") == LEFT:
            self._on_left([integer(word) for word in element.get("nodes", "").split()], element.get("version", ""))
            return
        if element.get("cib_notify_type") or element.get("t") == "cib_notify":
            self._on_change(element)
            return
        if element.tag == "cib-reply" or element.get("cib_callid"):
            self._on_reply(integer_of(element, "cib_callid"), integer_of(element, "cib_rc"), output_of(element))

    async def close(self) -> None:
        await self._ipc.close()
