"""Client of the controller (`crmd`, docs/protocols/ipc.md 3.3), as the shell and the monitor use it."""

from __future__ import annotations

import asyncio
import errno
import itertools
import os
import time
from collections.abc import Callable
from dataclasses import dataclass

from lxml import etree

from hashell.model.cib.version import FEATURE_SET
from hashell.model.exit_codes import ExitCode
from hashell.model.release import HASHELL_MARKER
from hashell.model.values.scalars import integer_of
from hashell.model.wait_reasons import WAITS, Wait, decode_waits
from hashell.settings import NodeSettings
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import Denied, PacemakerClient
from hashell.stack.wire.pacemaker.envelope import Envelope, make_reference
from hashell.system.timeouts import running_timeout

CALL_TIMEOUT = 30.0


class CrmdError(Exception):
    """A controller request failed. `rc` is an exit code, and `reason` the exit reason or ''."""

    def __init__(self, rc: int, reason: str) -> None:
        super().__init__(reason or f"exit code {rc}")
        self.rc, self.reason = rc, reason


_Match = Callable[[etree._Element], bool]


@dataclass(frozen=True)
class ControllerState:
    """A controller's ping reply: its subsystem, node and state machine state."""

    subsystem: str
    state: str
    node: str
    is_ours: bool = False  # the controller is hashell's, not Pacemaker's


@dataclass(frozen=True)
class ResourceAgent:
    """A resource's id and agent, which the executor needs to clean up or probe it."""

    id: str
    agent_class: str
    provider: str
    type: str
    long_id: str = ""  #: instance names, `clone:rsc:0`, when they differ


@dataclass(frozen=True)
class OwnNode:
    """The local node's name, id and quorum state, as reported by its controller."""

    name: str
    id: str
    quorate: bool  #: whether its partition has quorum


class CrmdClient:
    """A connection to the local controller.

    Calls raise IpcError if the connection is lost, Denied if the user lacks permission, and TimeoutError (timeouts are
    in seconds). Requests for a remote node go to its `router`, the cluster node that hosts its connection.
    """

    def __init__(self, settings: NodeSettings, *, name: str = "hashell") -> None:
        self._name = name
        self._counter = itertools.count()
        self._waiting: list[tuple[str, _Match, asyncio.Future[etree._Element]]] = []
        self._ipc = PacemakerClient(settings, "crmd", on_event=self._event, on_lost=self._lost)

    @property
    def connected(self) -> bool:
        return self._ipc.connected

    async def connect(self, wait: float = 0.0, patience: float | None = None) -> None:
        """Connect and send `hello`, waiting up to `wait` seconds for the controller to start listening.

        Raises TimeoutError if the connection is not accepted within `patience` seconds.
        """
        await self._ipc.connect(wait, patience)
        options = etree.Element("options", major_version="1", minor_version="0")
        options.set("client_name", self._name)
        options.set("client_uuid", str(os.getpid()))
        await self._ipc.request(self._request("hello", data=options))

    async def close(self) -> None:
        await self._ipc.close()

    # -- asking ----------------------------------------------------------------------------------------------

    async def ping_dc(self, timeout: float = CALL_TIMEOUT) -> ControllerState:
        """Return the DC's state. Raises TimeoutError if there is no DC."""
        return _parse_ping_reply(await self._call(self._request("ping", sys_to="dc"), timeout))

    async def ping(self, node: str, timeout: float = CALL_TIMEOUT) -> ControllerState:
        return _parse_ping_reply(await self._call(self._request("ping", sys_to="crmd", host_to=node), timeout))

    async def waits(self, timeout: float = CALL_TIMEOUT) -> tuple[Wait, ...]:
        """Return the conditions that the DC is waiting for. Raises TimeoutError if there is no DC."""
        request = self._request("ping", sys_to="dc")
        request.set(WAITS, "true")
        return decode_waits(await self._call(request, timeout))

    async def members(self) -> dict[str, str]:
        """Return each node's state, `member` or `lost`, as the local controller sees it."""
        answer = await self._call(self._request("list-nodes", sys_to="crmd"))
        return {node.get("uname") or node.get("id") or "": node.get("in_ccm") or "" for node in answer.iter("node")}

    async def own_node(self) -> OwnNode:
        """Return the local node's name, id and quorum state."""
        answer = await self._call(self._request("node-info", sys_to="crmd"))
        node = next(answer.iter("node"), answer)
        return OwnNode(node.get("uname", ""), node.get("id", ""), node.get("have-quorum") in ("1", "true"))

    # -- changing --------------------------------------------------------------------------------------------

    async def delete_history(self, rsc: ResourceAgent, node: str, router: str = "", *, cib_only: bool = False) -> None:
        """Clear a resource's operation history on `node`.

        With `cib_only`, the history is only deleted from the CIB and the node is not contacted. Use this if the node is
        offline.
        """
        operation = self._resource_operation(rsc, node, router)
        if cib_only:
            operation.set("mode", "cib")
        message = self._request("lrm_delete", sys_to="crmd", host_to="" if cib_only else router or node, data=operation)
        answer = await self._call(message, matches=_ack_matcher(rsc.id))
        result = next(answer.iter("lrm_rsc_op"), None)
        rc = integer_of(result, "rc-code") if result is not None else 0
        if rc == ExitCode.INSUFFICIENT_PRIV:
            raise Denied("the controller")
        if result is not None and rc:
            raise CrmdError(rc, result.get("exit-reason") or "")

    async def fail_resource(self, rsc: ResourceAgent, node: str, router: str = "") -> None:
        """Ask the controller to treat a resource as failed on a node."""
        operation = self._resource_operation(rsc, node, router)
        message = self._request("lrm_fail", sys_to="crmd", host_to=router or node, data=operation)
        await self._call(message, matches=_ack_matcher(rsc.id))

    async def reprobe(self, node: str = "", router: str = "") -> None:
        """Clear the operation history of one node, or all, and probe the resources again."""
        data = etree.Element("data_for_probe_again")
        if node:
            data.set("on_node", node)
        message = self._request("probe_again", sys_to="crmd", host_to=router or node, data=data)
        await self._call(message, matches=lambda answer: answer.get("crm_task") == "probe_again")

    async def forget_node(self, name: str) -> None:
        """Remove a node from the controllers' peer caches."""
        message = self._request("rm_node_cache", sys_to="crmd")
        message.set("uname", name)
        await self._ipc.request(message)

    # -- messages --------------------------------------------------------------------------------------------

    def _request(
        self, task: str, *, sys_to: str = "", host_to: str = "", data: etree._Element | None = None
    ) -> etree._Element:
        sender = f"{os.getpid()}_{self._name}"
        reference = make_reference(task, sender, time.time(), next(self._counter))
        return Envelope(task=task, reference=reference, sys_from=sender, sys_to=sys_to, host_to=host_to).element(data)

    def _resource_operation(self, rsc: ResourceAgent, node: str, router: str) -> etree._Element:
        operation = etree.Element("rsc_op")
        operation.set("transition-key", f"{os.getpid()}:0:0:xxxxxxxx-xrsc-opxx-xcrm-resourcexxxx")
        operation.set("on_node", node)
        if router:
            operation.set("router_node", router)
        primitive = etree.SubElement(operation, "primitive", id=rsc.id)
        if rsc.long_id:
            primitive.set("long-id", rsc.long_id)
        primitive.set("class", rsc.agent_class)
        if rsc.provider:
            primitive.set("provider", rsc.provider)
        primitive.set("type", rsc.type)
        attributes = etree.SubElement(operation, "attributes", crm_feature_set=FEATURE_SET)
        attributes.set("CRM_meta_timeout", "60000")
        return operation

    async def _call(
        self, message: etree._Element, timeout: float = CALL_TIMEOUT, matches: _Match | None = None
    ) -> etree._Element:
        reference = message.get("reference")
        future: asyncio.Future[etree._Element] = asyncio.get_running_loop().create_future()
        matches = matches or (lambda answer: answer.get("reference") == reference)
        entry = message.get("crm_task", ""), matches, future
        self._waiting.append(entry)
        try:
            async with running_timeout(timeout):
                await self._ipc.request(message, timeout)
                return await future
        finally:
            self._waiting.remove(entry)

    def _event(self, element: etree._Element) -> None:
        refused = integer_of(element, "status")
        for task, matches, future in self._waiting:
            if future.done():
                continue
            if refused and element.get("crm_task") == task:
                future.set_exception(Denied("the controller"))
                return
            if not refused and matches(element):
                future.set_result(element)
                return

    def _lost(self) -> None:
        for *_, future in self._waiting:
            if not future.done():
                future.set_exception(IpcError(errno.ENOTCONN, "lost the connection to the controller"))


def _ack_matcher(resource: str) -> _Match:
    def matches(answer: etree._Element) -> bool:
        found = next(answer.iter("lrm_resource"), None)
        return answer.get("crm_task") == "lrm_invoke" and found is not None and found.get("id") == resource

    return matches


def _parse_ping_reply(answer: etree._Element) -> ControllerState:
    ping = next(answer.iter("ping_response"), None)
    if ping is None:
        raise IpcError(errno.EPROTO, "cannot read the controller's state: its reply has no ping_response element")
    is_ours = ping.get("make") == HASHELL_MARKER
    return ControllerState(
        ping.get("crm_subsystem") or "", ping.get("crmd_state") or "", answer.get("src") or "", is_ours
    )
