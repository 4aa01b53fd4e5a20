"""Client of the executor (`lrmd`, docs/protocols/ipc.md 3.6), as the controller uses it."""

from __future__ import annotations

import asyncio
import errno
from collections.abc import Callable, Mapping

from lxml import etree

from hashell.model.operation import Operation
from hashell.model.values.scalars import integer_of
from hashell.ra.agent_types import AgentId
from hashell.settings import NodeSettings
from hashell.stack.wire.lrmd.messages import (
    DROP_RECURRING,
    NOTIFY_CHANGES_ONLY,
    NOTIFY_ORIG_ONLY,
    command,
    describe_agent,
    exec_request,
    read_agent,
    read_result,
    registration,
    write_parameters,
)
from hashell.stack.wire.pacemaker.client import PacemakerClient


class LrmdError(Exception):
    """The executor rejected a request. `rc` is its negative errno."""

    def __init__(self, what: str, rc: int, detail: str = "") -> None:
        super().__init__(f"{what}: {detail or errno.errorcode.get(-rc, rc)}")
        self.rc = rc
        self.detail = detail


class ExecutorCalls:
    """The executor's API. Subclasses implement `request` for the local executor or that of a remote node.

    All calls raise LrmdError if the executor rejects them, and propagate connection errors from `request`.
    """

    async def request(self, element: etree._Element) -> etree._Element:
        """Send a request and return the executor's reply."""
        raise NotImplementedError

    async def _ask(self, request: etree._Element, what: str) -> etree._Element:
        answer = await self.request(request)
        if integer_of(answer, "lrmd_rc") < 0:
            raise LrmdError(what, integer_of(answer, "lrmd_rc"))
        return answer

    async def info(self, resource: str) -> AgentId | None:
        """Return the agent of a registered resource, or None if it is not registered."""
        request, _ = command("lrmd_rsc_info", 0, "lrmd_rsc", lrmd_rsc_id=resource)
        try:
            answer = await self._ask(request, f"info of {resource}")
        except LrmdError as error:
            if error.rc == -errno.ENODEV:
                return None
            raise
        return read_agent(answer)

    async def register(self, resource: str, agent: AgentId) -> None:
        """Register a resource. Repeating a registration is not an error."""
        request, data = command("lrmd_rsc_register", DROP_RECURRING, "lrmd_rsc", lrmd_rsc_id=resource)
        describe_agent(data, agent)
        await self._ask(request, f"registration of {resource}")

    async def unregister(self, resource: str) -> bool:
        """Unregister a resource from the executor, and return whether the removal is complete.

        The result is False if an operation on the resource is still running. The executor then removes the resource
        later and reports that with an event.
        """
        request, _ = command("lrmd_rsc_unregister", 0, "lrmd_rsc", lrmd_rsc_id=resource)
        try:
            await self._ask(request, f"removal of {resource}")
        except LrmdError as error:
            if error.rc == -errno.EINPROGRESS:
                return False
            if error.rc != -errno.ENODEV:
                raise
        return True

    async def exec(self, op: Operation) -> int:
        """Queue an operation and return the call id that will identify its result."""
        answer = await self._ask(exec_request(op, NOTIFY_CHANGES_ONLY), f"{op.action} of {op.resource}")
        return integer_of(answer, "lrmd_rc")

    async def cancel(self, resource: str, action: str, interval_ms: int) -> bool:
        """Cancel an operation, or return False if it does not exist. The cancelled result arrives as an event."""
        request, _ = command(
            "lrmd_rsc_cancel",
            0,
            "lrmd_rsc",
            lrmd_rsc_id=resource,
            lrmd_rsc_action=action,
            lrmd_rsc_interval=str(interval_ms),
        )
        try:
            await self._ask(request, f"cancelling {action} of {resource}")
        except LrmdError as error:
            if error.rc in (-errno.EOPNOTSUPP, -errno.ENODEV):
                return False
            if error.rc != -errno.EINPROGRESS:
                raise
        return True

    async def registered(self) -> dict[str, AgentId]:
        """Return the agents of all registered resources, by resource id."""
        request, _ = command("lrmd_get_recurring", 0, "lrmd_rsc")
        request.remove(request[0])
        reply = await self._ask(request, "recurring operations")
        names = [rsc.get("lrmd_rsc_id") or "" for rsc in reply.iterfind("lrmd_rsc")]
        return {name: agent for name in names if (agent := await self.info(name)) is not None}

    async def alert(self, ident: str, path: str, env: Mapping[str, str], *, timeout_ms: int = 30000) -> None:
        """Run an alert agent through the executor, which logs the outcome."""
        request, data = command(
            "lrmd_alert_exec",
            NOTIFY_ORIG_ONLY,
            "lrmd_alert",
            lrmd_alert_id=ident,
            lrmd_alert_path=path,
            lrmd_timeout=str(timeout_ms),
        )
        write_parameters(data, env)
        await self._ask(request, f"alert {ident}")


class LrmdClient(ExecutorCalls):
    """A registered connection to the executor of this node.

    `on_result(operation)` gets each operation that has ended, `on_lost()` the loss of the connection.
    Calls raise LrmdError when the executor refuses, IpcError or TimeoutError when it cannot be reached.
    """

    def __init__(
        self,
        settings: NodeSettings,
        *,
        on_result: Callable[[Operation], None] = lambda _op: None,
        on_lost: Callable[[], None] = lambda: None,
        name: str = "crmd",
    ) -> None:
        self._name = name
        self._on_result = on_result
        self._ipc = PacemakerClient(settings, "lrmd", on_event=self._event, on_lost=on_lost)
        self._metadata = PacemakerClient(settings, "lrmd")
        self._metadata_connecting = asyncio.Lock()

    @property
    def connected(self) -> bool:
        return self._ipc.connected

    async def connect(self, wait: float = 0.0) -> None:
        """Connect to the executor (lrmd) and register as its client. Connecting is retried for `wait` seconds."""
        await self._ipc.connect(wait)
        answer = await self.request(registration(self._name))
        if integer_of(answer, "lrmd_rc"):
            raise LrmdError("cannot register with the executor", integer_of(answer, "lrmd_rc"))

    async def close(self) -> None:
        await self._ipc.close()
        await self._metadata.close()

    async def request(self, element: etree._Element) -> etree._Element:
        return await self._ipc.request(element)

    def _event(self, element: etree._Element) -> None:
        op = read_result(element) if element.tag == "lrmd_notify" else None
        if op is not None:
            self._on_result(op)

    async def metadata(self, agent: AgentId, *, timeout: float = 35.0) -> str:
        """Return an agent's metadata XML, using a separate connection so that other requests are not blocked.

        Raises LrmdError with the reason if the agent provides none.
        """
        # Several requests run concurrently at node startup, and only one should connect.
        async with self._metadata_connecting:
            if not self._metadata.connected:
                await self._metadata.connect()
        request, data = command("lrmd_rsc_metadata", 0, "lrmd_rsc")
        describe_agent(data, agent)
        answer = await self._metadata.request(request, timeout)
        rc = integer_of(answer, "lrmd_rc")
        text = answer.findtext("lrmd_calldata")
        if rc < 0 or text is None:
            raise LrmdError(f"metadata of {agent}", rc or -errno.ENODATA, answer.get("lrmd_rsc_exit_reason") or "")
        return text
