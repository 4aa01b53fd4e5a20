"""The fencer's client (`stonith-ng`, docs/protocols/ipc.md 3.5), used by the controller, executor and shell."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import itertools
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from lxml import etree

from hashell.model.result_codes import ExecStatus
from hashell.model.values.scalars import integer_of
from hashell.settings import NodeSettings
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import PacemakerClient
from hashell.stack.wire.stonithd.messages import (
    BOOT,
    TYPE,
    CallOption,
    command,
    read_history_entry,
    read_outcome,
    read_power_state,
)
from hashell.stack.wire.stonithd.operation import FenceOp, Outcome

_RESULT = ("op-status", "rc-code", "exit-reason", "st_rc")
NOTIFICATIONS = ("st_notify_fence", "st_notify_history", "st_notify_history_synced")
_SLACK = 60.0
#: The requests with which hashelld asks its own fencer whether the node may stop, and may then disarm its watchdog.
CHECK_STOP, WITHDRAW = "st_check_stop", "st_withdraw_watchdog"


@dataclass(frozen=True)
class FenceOutcome:
    """The result of a request to the fencer.

    `status` is Pacemaker's execution status (an ExecStatus value), and `rc` is an exit code. Both are 0 on success.
    """

    rc: int
    status: int
    reason: str = ""
    delegate: str = ""  #: node that carried it out, or `a human`
    operation: str = ""  #: id of the fencing operation
    output: str = ""
    boot: str = ""  #: the id of the boot that was ended, if the fencer knows it and has seen no later one

    @property
    def ok(self) -> bool:
        return self.rc == 0 and self.status == 0

    @property
    def no_device(self) -> bool:
        return self.status == ExecStatus.NO_FENCE_DEVICE

    @property
    def why(self) -> str:
        """The failure reason, derived from the status if the fencer gave none."""
        return Outcome(ExecStatus(self.status), self.rc, self.reason).why


@dataclass(frozen=True)
class FenceDevice:
    """A registered fence device, as the fencer reports it to clients."""

    id: str
    agent: str
    flags: int
    verified: bool
    params: Mapping[str, str]


def _outcome(element: etree._Element) -> FenceOutcome:
    notify = next(element.iter("st_notify_fence"), None)
    outcome = read_outcome(element)
    return FenceOutcome(
        rc=outcome.rc,
        status=int(outcome.status),
        reason=outcome.reason,
        delegate=element.get("st_delegate") or "",
        operation=(notify.get("st_remote_op") or "") if notify is not None else "",
        output=element.get("st_output") or "",
        boot=element.get(BOOT, ""),
    )


class FencerClient:
    """A client connection to the fencer of this node.

    `on_notify(kind, element)` is called for each notification. `kind` is the notification type, such as
    `st_notify_fence`. `element` is the XML element of that name inside the notification, with attributes such as
    `st_target` and `op-status`. It is an empty element if the notification has none.

    Calls raise IpcError if the fencer cannot be reached, and TimeoutError if it does not answer in time.
    """

    def __init__(
        self,
        settings: NodeSettings,
        *,
        name: str = "crmd",
        on_notify: Callable[[str, etree._Element], None] | None = None,
        on_lost: Callable[[], None] | None = None,
    ) -> None:
        self._name = name
        self._on_notify = on_notify
        self._on_lost = on_lost
        self._calls = itertools.count(1)
        self._waiting: dict[str, tuple[asyncio.Future[etree._Element], asyncio.Timeout]] = {}
        self._ipc = PacemakerClient(settings, "stonith-ng", on_event=self._event, on_lost=self._lost)
        self.client_id = ""

    @property
    def connected(self) -> bool:
        return self._ipc.connected

    async def connect(
        self, wait: float = 0.0, notifications: Sequence[str] | None = None, patience: float | None = None
    ) -> None:
        """Connect, register and subscribe to `notifications` (by default NOTIFICATIONS, if `on_notify` is set).

        Raises TimeoutError if the connection is not accepted within `patience` seconds.
        """
        await self._ipc.connect(wait, patience)
        hello = etree.Element("stonith_command", t=TYPE, st_op="register", st_clientname=self._name)
        answer = await self._ipc.request(hello)
        self.client_id = answer.get("st_clientid") or ""
        wanted = notifications if notifications is not None else (NOTIFICATIONS if self._on_notify else ())
        for kind in wanted:
            element = etree.Element("stonith_set_notification", st_op="st_notify", st_notify_activate=kind)
            await self._ipc.request(element)

    async def close(self) -> None:
        await self._ipc.close()

    def _lost(self) -> None:
        for future, _ in self._waiting.values():
            if not future.done():
                future.set_exception(IpcError(errno.ENOTCONN, "lost the connection to the fencer"))
        if self._on_lost:
            self._on_lost()

    def _event(self, element: etree._Element) -> None:
        waiting = self._waiting.get(element.get("st_callid") or "")
        if element.tag == "st-async-timeout-value":
            if waiting and not waiting[1].expired():
                waiting[1].reschedule(asyncio.get_running_loop().time() + integer_of(element, "st_timeout") + _SLACK)
        elif element.tag == "st-reply":
            if waiting and not waiting[0].done():
                waiting[0].set_result(element)
        elif element.tag == "notify" and self._on_notify:
            kind = element.get("subt") or element.get("st_op") or ""
            inner = next(element.iter(kind), None) if kind else None
            if inner is not None:
                # The outer element carries the result, and the inner one describes the operation.
                inner.attrib.update({name: element.get(name, "") for name in _RESULT if name in element.attrib})
            self._on_notify(kind, inner if inner is not None else element)

    async def _call(
        self, op: str, data: etree._Element | None, *, options: int = 0, timeout: float = 0, delay: int | None = None
    ) -> etree._Element:
        call = str(next(self._calls))
        request = command(op, call, options, timeout, data)
        if delay is not None:
            request.set("st_delay", str(delay))
        future: asyncio.Future[etree._Element] = asyncio.get_running_loop().create_future()
        try:
            async with asyncio.timeout(timeout + _SLACK) as deadline:
                self._waiting[call] = (future, deadline)
                self._ipc.send(request)
                return await future
        finally:
            self._waiting.pop(call, None)

    @staticmethod
    def _device(ident: str, **attributes: str) -> etree._Element:
        return etree.Element("st_device_id", {"st_origin": "hashell", "st_device_id": ident, **attributes})

    async def fence(
        self,
        node: str,
        action: str,
        timeout: float,
        *,
        delay: int = 0,
        tolerance: int = 0,
        options: int = CallOption.ALLOW_SELF,
    ) -> FenceOutcome:
        """Ask the fencer to fence a node, and return the outcome. `action` is "off", "reboot" or "on".

        `delay` postpones the fencing, and a value of -1 disables all delays. `tolerance` is how recent an earlier
        fencing of the node must be to satisfy this request. All times are in seconds.
        """
        data = etree.Element("stonith_api_fence_with_delay", st_target=node, st_device_action=action)
        data.set("st_timeout", str(round(timeout)))
        data.set("st_tolerance", str(tolerance))
        data.set("st_delay", str(delay))
        return _outcome(await self._call("st_fence", data, options=options, timeout=timeout, delay=delay))

    async def confirm(self, node: str) -> FenceOutcome:
        """Report the user's manual confirmation that `node` is powered off."""
        return await self.fence(node, "off", 0, options=CallOption.ALLOW_SELF | CallOption.MANUAL_ACK)

    async def execute(self, device: str, action: str, timeout: float, *, target: str = "") -> FenceOutcome:
        """Run the `monitor`, `list` or `status` action of a fence device, and return the outcome.

        The device must be registered with the local fencer.
        """
        data = self._device(device, st_device_action=action)
        if target:
            data.set("st_target", target)
        return _outcome(await self._call("st_execute", data, timeout=timeout))

    async def is_powered_on(self, node: str, timeout: float) -> bool | None:
        """Return whether the local fence devices report a node as on, or None if its power state is unknown.

        Only hashell's fencer knows this request.
        """
        answer = await self._call("st_power_state", etree.Element("st_power_state", st_target=node), timeout=timeout)
        return read_power_state(answer)

    async def find_stop_obstacle(self, *, is_complete: bool) -> str:
        """Return why this node must not stop yet, or ''. Only hashell's fencer knows this request.

        Pass `is_complete` after the controller has exited. The fencer then withdraws the watchdog timeout if needed.
        """
        outcome = _outcome(await self._call(WITHDRAW if is_complete else CHECK_STOP, None))
        if outcome.status == ExecStatus.INVALID:  # the fencer of the previous release, during a package upgrade
            return ""
        return "" if outcome.ok else outcome.why

    async def register_device(self, ident: str, agent: str, params: Mapping[str, str]) -> FenceOutcome:
        data = etree.Element("st_device_id", {"id": ident, "st_origin": "hashell", "agent": agent})
        data.set("namespace", TYPE)
        attributes = etree.SubElement(data, "attributes")
        for name, value in params.items():
            with contextlib.suppress(ValueError):  # no agent has a parameter of a name that XML cannot hold
                attributes.set(name, value)
        return _outcome(await self._call("st_device_register", data))

    async def remove_device(self, ident: str) -> FenceOutcome:
        data = etree.Element("st_device_id", {"st_origin": "hashell", "id": ident})
        return _outcome(await self._call("st_device_remove", data))

    async def devices(
        self, target: str = "", action: str = "off", timeout: float = 120, *, options: int = 0
    ) -> list[FenceDevice]:
        """Return the fence devices registered on this node, or only those that can fence `target`."""
        data = etree.Element("st_device_id", st_origin="hashell")
        if target:
            data.set("st_target", target)
        data.set("st_device_action", action)
        answer = await self._call("st_query", data, timeout=timeout, options=options)
        return [
            FenceDevice(
                id=found.get("id") or "",
                agent=found.get("agent") or "",
                flags=integer_of(found, "st_device_support_flags"),
                verified=found.get("st_monitor_verified") == "1",
                params={str(k): str(v) for a in found.iterfind("attributes") for k, v in a.items()},
            )
            for found in answer.iter("st_device_id")
        ]

    async def history(self, target: str = "") -> list[FenceOp]:
        """Return the fencing history, newest first."""
        answer = await self._call("st_fence_history", self._history_data(target))
        return [op for entry in answer.iter("st_execute") if (op := read_history_entry(entry)) is not None]

    async def cleanup_history(self, target: str = "") -> FenceOutcome:
        return _outcome(await self._call("st_fence_history", self._history_data(target), options=CallOption.CLEANUP))

    async def broadcast_history(self) -> FenceOutcome:
        """Have all fencers merge their histories."""
        return _outcome(await self._call("st_fence_history", None, options=CallOption.BROADCAST))

    @staticmethod
    def _history_data(target: str) -> etree._Element | None:
        return etree.Element("stonith_api_history", st_target=target) if target else None
