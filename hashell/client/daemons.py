"""Short-lived connections to a node's daemons, with their failures converted to user-facing errors."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from typing import TypeVar

from hashell.client.diagnostics import NoAnswer, NotAllowed, NotConnected, NotPermitted, Refused
from hashell.client.sources import LiveSource, embedded_nodes
from hashell.model.cib.document import Rc, rc_text
from hashell.model.diagnostics import HashellError
from hashell.model.unresponsive_daemons import STALLED_RING
from hashell.settings import embedded_dir
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.crmd.client import CrmdClient
from hashell.stack.wire.ipc.client import IpcError, UntrustedServerError
from hashell.stack.wire.pacemaker.client import Denied
from hashell.stack.wire.pacemaker.unix_accounts import user_name
from hashell.stack.wire.stonithd.client import FencerClient

C = TypeVar("C", FencerClient, CrmdClient, AttrdClient)

#: How long a daemon may take to accept a connection, in seconds: one that takes longer is frozen.
ACCEPT_SECONDS = 15.0
CLIENT_NAME = "hashell"  #: in the fencing history
_ENABLED_UNIT = Path("/etc/systemd/system/multi-user.target.wants/hashelld.service")


class Daemons:
    """The daemons of one node. `user` is the ACL user to name in errors; "" stands for this process's user."""

    def __init__(self, source: LiveSource, user: str) -> None:
        self._source, self._settings, self._user = source, source.settings, user

    def explain_result(self, what: str, rc: int) -> HashellError:
        """Return the user-facing error for a result code of the CIB manager."""
        if rc == Rc.EACCES:
            return HashellError(NotAllowed(what=what, user=self._user or user_name(os.geteuid())))
        return HashellError(Refused(what=what, reason=rc_text(rc)))

    def open_fencer(self, name: str = CLIENT_NAME) -> AbstractAsyncContextManager[FencerClient]:
        return self._open(FencerClient(self._settings, name=name), "the fencer", 60)

    def open_controller(self) -> AbstractAsyncContextManager[CrmdClient]:
        return self._open(CrmdClient(self._settings), "the controller", 30)

    def open_attrd(self) -> AbstractAsyncContextManager[AttrdClient]:
        return self._open(AttrdClient(self._settings, "hashell"), "the attribute manager", 30)

    @contextlib.asynccontextmanager
    async def _open(self, client: C, daemon: str, seconds: float) -> AsyncIterator[C]:
        """Connect to a cluster daemon for the duration of a `with` block, converting failures to HashellError.

        seconds: the reply timeout to quote in error messages.
        """
        async with self.translate_errors(daemon, ACCEPT_SECONDS):
            await client.connect(patience=ACCEPT_SECONDS)
        async with self.translate_errors(daemon, seconds):
            try:
                yield client
            finally:
                await client.close()

    @contextlib.asynccontextmanager
    async def translate_errors(self, daemon: str, seconds: float) -> AsyncIterator[None]:
        """Convert the timeouts and IPC errors of a `with` block to HashellError. `seconds` is the timeout to quote."""
        try:
            yield
        except TimeoutError:
            raise HashellError(NoAnswer(daemon=daemon, seconds=seconds)) from None
        except UntrustedServerError as error:
            raise HashellError(error.diagnostic) from None
        except Denied:
            raise self.explain_result(f"the request to {daemon}", Rc.EACCES) from None
        except IpcError as error:
            if error.errno in (errno.EACCES, errno.EPERM):
                raise HashellError(NotPermitted(what=f"connecting to {daemon}")) from None
            if error.errno == errno.EAGAIN:  # not ready, or hung for so long that its listen backlog is full
                raise HashellError(NoAnswer(daemon=daemon, seconds=seconds)) from None
            from hashell.ra.tool_wrappers import is_real_tool

            reason = "" if error.errno == errno.ECONNREFUSED else f"{daemon}: {error.strerror or error}"
            where, installed = str(self._source), not self._settings.embedded and is_real_tool("pacemakerd")
            installed = installed and not _ENABLED_UNIT.is_symlink()
            from hashell.client.host import in_cluster
            from hashell.client.voters import nodes_to_ask

            ask, member = nodes_to_ask(self._settings), in_cluster(self._settings)
            embedded = not (ask or member) and bool(embedded_nodes(embedded_dir(os.environ)))
            raise HashellError(
                NotConnected(where=where, reason=reason, pacemaker=installed, ask=ask, member=member, embedded=embedded)
            ) from None

    async def find_unresponsive_controller(self, seconds: float) -> str | None:
        """Ping the local controller and the DC, with the result of `Cluster.find_unresponsive_controller`."""
        from hashell.client.host import local_hostname

        silent = self._settings.name or local_hostname()
        client = CrmdClient(self._settings)
        try:
            async with self.translate_errors("the controller", seconds):
                async with asyncio.timeout(seconds):
                    await client.connect()
                    own = await client.own_node()
                silent = ""
                if await self._is_ring_stuck(client, own.name, seconds):
                    return STALLED_RING
        except HashellError as error:
            return silent if any(isinstance(each, NoAnswer) for each in error.diagnostics) else None
        finally:
            await client.close()
        return None

    async def _is_ring_stuck(self, client: CrmdClient, own_name: str, seconds: float) -> bool:
        """Ping the DC, and return True if the ring delivers no messages.

        Raises TimeoutError if the DC does not answer although the ring works. A silent node stops the ring for up to
        the token and consensus timeouts, which can be far longer than `seconds`.
        """
        from hashell.stack.wire.corosync.ipc_clients import is_ring_stalled

        ping = asyncio.ensure_future(client.ping_dc(2 * seconds))
        try:
            await asyncio.wait([ping], timeout=seconds / 2)
            if not ping.done() and await is_ring_stalled(self._settings, seconds / 2) and not ping.done():
                return True
            async with asyncio.timeout(seconds / 2):
                reply = await ping
            # The local controller answers without the ring, so its reply proves nothing about it.
            return reply.node == own_name and await is_ring_stalled(self._settings, seconds / 2)
        finally:
            ping.cancel()
            await asyncio.gather(ping, return_exceptions=True)
