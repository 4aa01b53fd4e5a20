"""A client for hashell's or Pacemaker's attribute manager (`attrd`; docs/protocols/ipc.md 3.4)."""

from __future__ import annotations

import asyncio
import errno
from collections.abc import Callable, Sequence

from lxml import etree

from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.wire.attrd.messages import read_query_reply, request, set_all
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.pacemaker.client import Denied, PacemakerClient


class AttrdClient:
    """A connection to the local attribute manager. Unless noted, a `node` of None means the local node.

    Requests connect on demand and run in call order. They raise IpcError if the manager is unreachable or rejects them,
    Denied if the user lacks permission, and TimeoutError after `timeout` seconds.
    """

    def __init__(
        self, settings: NodeSettings, name: str, *, timeout: float = 30.0, on_lost: Callable[[], None] | None = None
    ) -> None:
        self.name = name
        self._settings = settings
        self._timeout = timeout
        self._on_lost = on_lost
        self._ipc: PacemakerClient | None = None
        self._lock = asyncio.Lock()
        self.connect_wait = 0.0  #: seconds for which a request waits for the manager to start listening

    @property
    def connected(self) -> bool:
        return self._ipc is not None and self._ipc.connected

    async def connect(self, wait: float = 0.0, patience: float | None = None) -> None:
        """Connect, waiting up to `wait` seconds for the manager to start listening.

        Raises IpcError, or TimeoutError if the connection is not accepted within `patience` seconds.
        """
        if self.connected:
            return
        ipc = PacemakerClient(self._settings, "attrd", on_lost=self._on_lost)
        await ipc.connect(wait, patience)
        self._ipc = ipc

    async def close(self) -> None:
        if self._ipc is not None:
            await self._ipc.close()
        self._ipc = None

    async def update(
        self,
        name: str,
        value: str | None,
        node: str | None = None,
        *,
        dampen: str | None = None,
        set_type: str = "instance_attributes",
        set_id: str | None = None,
        private: bool = False,
        remote: bool = False,
        pattern: bool = False,
        sync: str | None = None,
    ) -> None:
        """Set a node attribute, or remove it if `value` is None.

        The special values `value++` and `value+=N` increment the attribute. `dampen`, such as `5s`, sets the delay
        before changes are written to the CIB. If `pattern` is true, `name` is an extended regular expression that
        selects existing attributes.

        With `sync="local"`, the call waits until this node has applied the value. With `sync="cluster"`, it waits for
        all nodes.
        """
        await self._request_with_ack(
            request(
                "update" if dampen is None else "update-both",
                self.name,
                **{"attr_regex" if pattern else "attr_name": name},
                attr_set_type=set_type,
                attr_value=value,
                attr_dampening=dampen,
                attr_set=set_id,
                attr_host=node,
                attr_is_remote="1" if remote else "0",
                attr_is_private="1" if private else "0",
                attr_sync_point=sync,
            )
        )

    async def update_together(
        self, values: Sequence[tuple[str, str | None]], node: str | None = None, *, remote: bool = False
    ) -> None:
        """Set several attributes of one node in one message, so that no reader sees one without the others."""
        element = request("update", self.name)
        for name, value in values:
            part = etree.SubElement(element, "op", task="update", attr_name=name, attr_set_type="instance_attributes")
            is_remote = "1" if remote else "0"
            set_all(part, {"attr_value": value, "attr_host": node, "attr_is_remote": is_remote, "attr_is_private": "0"})
        await self._request_with_ack(element)

    async def set_dampening(self, name: str, dampen: str, node: str | None = None) -> None:
        """Set the delay before changes to an existing attribute are written to the CIB."""
        await self._request_with_ack(
            request("update-delay", self.name, attr_name=name, attr_dampening=dampen, attr_host=node)
        )

    async def query(self, name: str, node: str | None = None) -> dict[str, str | None] | None:
        """Return an attribute's values by node, for one node or all, or None if it does not exist."""
        return read_query_reply(await self._request(request("query", self.name, attr_name=name, attr_host=node)))

    async def clear_failures(
        self,
        resource: str | None = None,
        operation: str | None = None,
        interval: str | None = None,
        node: str | None = None,
        *,
        remote: bool = False,
    ) -> None:
        """Remove the fail-count and last-failure attributes of a resource on a node.

        A `resource` of None means all resources, and a `node` of None means all nodes. `operation` and `interval` (such
        as `10s`) limit the removal to one operation. `interval` is ignored unless `operation` is given.
        """
        await self._request_with_ack(
            request(
                "clear-failure",
                self.name,
                attr_host=node,
                attr_resource=resource,
                attr_clear_operation=operation,
                attr_clear_interval=interval,
                attr_is_remote="1" if remote else "0",
            )
        )

    async def remove_node(self, node: str) -> None:
        """Remove all attribute values of a node that has left the cluster."""
        await self._request_with_ack(request("peer-remove", self.name, reap="true", attr_host=node))

    async def refresh(self, node: str | None = None) -> None:
        """Ask the attribute manager to write all node attributes to the CIB again.

        Normally only the attribute manager that was elected as the writer does this. If `node` is the local node's
        name, the local attribute manager writes them even if it was not elected.
        """
        await self._request_with_ack(request("refresh", self.name, attr_host=node))

    async def _request_with_ack(self, element: etree._Element) -> None:
        answer = await self._request(element)
        status = answer.get("status", "")
        if status == str(ExitCode.INSUFFICIENT_PRIV.value):
            raise Denied("the attribute manager")
        if status not in (str(ExitCode.OK.value), str(ExitCode.INDETERMINATE.value)):
            raise IpcError(errno.EPROTO, f"the attribute manager refused the request with status {status or '?'}")

    async def _request(self, element: etree._Element) -> etree._Element:
        async with self._lock:
            await self.connect(self.connect_wait, self._timeout)
            assert self._ipc is not None
            return await self._ipc.request(element, self._timeout)
