"""A fake cluster node that connects to a remote node, sends requests and records what it receives."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable
from pathlib import Path

from lxml import etree

from hashell.model.text.xml_format import compact, parse
from hashell.settings import NodeSettings
from hashell.stack.remoted.daemon import RemoteNodeDaemon
from hashell.stack.wire.remote.connection import RemoteStream
from hashell.stack.wire.remote.credentials import Credentials
from hashell.stack.wire.remote.messages import REPLY, REQUEST, kind_of, number_of, with_remote_header
from tests.support.patience import DEADLINE, until

KEY = b"a key of tests"
DUMMY = '<lrmd_rsc lrmd_rsc_id="D" lrmd_class="ocf" lrmd_provider="pacemaker" lrmd_type="Dummy"/>'


@contextlib.asynccontextmanager
async def remote_node(settings: NodeSettings, folder: Path) -> AsyncIterator[RemoteNodeDaemon]:
    """Start a listening remote node daemon. The test decides how it shuts down."""
    (folder / "authkey").write_bytes(KEY)
    environment = {
        "PCMK_authkey_location": str(folder / "authkey"),
        "PCMK_remote_port": "0",
        "PCMK_remote_address": "127.0.0.1",
        "PCMK_remote_schema_directory": str(folder / "schemas"),
    }
    daemon = RemoteNodeDaemon(settings, asyncio.Event(), environment)
    await daemon.start()
    try:
        yield daemon
    finally:
        await daemon.close()


class ClusterNode:
    """One connection. `relayed(element)` receives the IPC messages of programs on the remote node."""

    def __init__(self) -> None:
        self.events: list[etree._Element] = []
        self.relayed: Callable[[etree._Element], None] = lambda _element: None
        self.ended = ""
        self._number = 0

    @classmethod
    async def connect(cls, port: int, *, provider: bool = True) -> ClusterNode:
        node = cls()
        node.stream = await RemoteStream.connect(
            "127.0.0.1", port, Credentials(KEY), timeout=DEADLINE, on_message=node._take, on_closed=node._end
        )
        answer = await node.ask(
            f'<lrmd_command t="lrmd" lrmd_op="register" lrmd_clientname="test" lrmd_protocol_version="1.2" '
            f'lrmd_is_ipc_provider="{str(provider).lower()}"/>'
        )
        assert answer.get("lrmd_rc") == "0" and answer.get("lrmd_clientid") and int(answer.get("uptime")) >= 0
        return node

    stream: RemoteStream

    def _take(self, element: etree._Element) -> None:
        if element.tag == "lrmd_ipc_proxy":
            self.relayed(element)
        self.events.append(element)

    def _end(self, reason: str) -> None:
        self.ended = reason

    def send(self, element: etree._Element) -> int:
        self._number += 1
        self.stream.send(with_remote_header(element, REQUEST, self._number))
        return self._number

    async def ask(self, text: str) -> etree._Element:
        """Send a request and return its reply."""
        number = self.send(parse(text))

        def answers() -> list[etree._Element]:
            return [one for one in self.events if kind_of(one) == REPLY and number_of(one) == number]

        await until(answers)
        return answers()[0]

    async def order(self, op: str, content: str = DUMMY, options: int = 1) -> int:
        """Send a request about the resource D and return its return code."""
        begin = f'<lrmd_command t="lrmd" lrmd_op="{op}" lrmd_timeout="0" lrmd_callopt="{options}">'
        return int((await self.ask(f"{begin}<lrmd_calldata>{content}</lrmd_calldata></lrmd_command>")).get("lrmd_rc"))

    async def execute(self, action: str, interval: int = 0) -> int:
        """Start an operation on D and return its call id."""
        return await self.order(
            "lrmd_rsc_exec",
            f'<lrmd_rsc lrmd_rsc_id="D" lrmd_rsc_action="{action}" lrmd_rsc_interval="{interval}" '
            'lrmd_timeout="60000" lrmd_rsc_start_delay="0"><attributes CRM_meta_timeout="60000"/></lrmd_rsc>',
            4,
        )

    def results(self, call: int) -> list[tuple[int, int]]:
        """Return the return code and status of each result reported for a call."""
        found = [one for one in self.events if one.get("lrmd_op") == "lrmd_rsc_exec" and one.tag == "lrmd_notify"]
        return [
            (int(one.get("lrmd_exec_rc")), int(one.get("lrmd_exec_op_status")))
            for one in found
            if one.get("lrmd_callid") == str(call)
        ]

    def heard(self, text: str) -> list[str]:
        """Return the notifications that contain `text`."""
        told = [compact(one) for one in self.events if kind_of(one) != REPLY]
        return [one for one in told if text in one]
