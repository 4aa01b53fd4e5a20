"""`drbd_fence_peer`: DRBD's fence-peer and unfence-peer handler, which waits for evidence instead of a timeout.

DRBD writes without its peer once the fence-peer handler succeeds. It succeeds only if every other node either has the
constraint that bans its promotion, or is safely down. See docs/internals/drbd.md.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import secrets
import subprocess
import syslog
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

from lxml import etree

from hashell.agenttools.drbd_state import Replica, read_replica
from hashell.agenttools.errors import ToolError
from hashell.agenttools.local_node import own_name
from hashell.agenttools.options import Options
from hashell.model.cib.document import CallOption
from hashell.model.exit_codes import ExitCode
from hashell.model.faults import HANDLER_ATTRIBUTE, ActiveFault, FaultId, format_faults
from hashell.settings import NodeSettings
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.cib.client import CibClient, CibError, CibReply
from hashell.stack.wire.cib.messages import command
from hashell.stack.wire.ipc.client import IpcError
from hashell.system import linuxcalls
from hashell.workloads.drbd_constraint import Constraint, classify_peers, find_constraint, list_down_peers

_TOOL = "drbd_fence_peer"
#: The exit codes that let DRBD write without its peer.
PEER_BANNED, PEER_DOWN = 4, 7
_CLUSTER_ERRORS = (CibError, IpcError, TimeoutError)
#: The time between two checks of DRBD's state, and of a cluster that reports no change.
_POLL_SECONDS = 1.0
#: The limit for one request. It includes the wait for the nodes' disks, because a hung disk must not block a primary.
_REQUEST_SECONDS = 2.0
_READ_SECONDS = 10.0
#: A promotion keeps the replicas from connecting, and cannot be cancelled, until the handler has exited.
_PROMOTION_SECONDS = 10.0


class _Unconfirmed(Exception):
    """The peer may still be promoted. The message says what is missing."""


async def run(settings: NodeSettings, words: list[str]) -> int:
    options = Options(
        _TOOL, "Ban a disconnected DRBD replica from promotion. DRBD runs this as a handler.", pacemaker=False
    )
    options.switch("--unfence", text="lift the ban if the replicas are in sync; for the unfence-peer handler")
    given = options.parse(words)
    if not (resource := os.environ.get("DRBD_RESOURCE")):
        options.error("DRBD_RESOURCE is not set: name this program in the handlers section of a DRBD resource")
    syslog.openlog(_TOOL, syslog.LOG_PID, syslog.LOG_DAEMON)
    handler = Handler(settings, resource, partial(read_replica, resource, os.environ))
    try:
        if given.unfence:
            await handler.unfence()
            return ExitCode.OK
        return await _fence_for_caller(handler, resource)
    except (ToolError, OSError, CibError) as error:  # The kernel discards stderr.
        syslog.syslog(syslog.LOG_ERR, f"{resource}: {str(error) or 'the cluster did not reply in time'}")
        raise
    finally:
        await handler.close()


async def _fence_for_caller(handler: Handler, resource: str) -> int:
    """Run the fence-peer handler, and resume the writes directly if drbdadm no longer waits for its result.

    drbdadm gives up after ten minutes. The primary would then stay suspended even after the peer has been fenced.
    """
    linuxcalls.outlive_parent()
    had_caller = _is_called_by_drbdadm()
    code = await handler.fence()
    if had_caller and not _is_called_by_drbdadm():
        config = os.environ.get("DRBD_CONF")
        if subprocess.call(["drbdadm", *(["-c", config] if config else []), "resume-io", resource]):
            raise ToolError(f"`drbdadm resume-io {resource}` failed, so writes are still suspended")
    return code


def _is_called_by_drbdadm() -> bool:
    """Return whether an ancestor of this process is drbdadm."""
    pid = os.getppid()
    while pid > 1:
        try:
            name, _, fields = Path(f"/proc/{pid}/stat").read_text(errors="replace").rpartition(") ")
        except OSError:
            return False
        if "(drbdadm" in name:
            return True
        pid = int(fields.split()[1])
    return False


class Handler:
    """One call of a handler for a DRBD resource. `read` returns the resource's present state."""

    def __init__(self, settings: NodeSettings, resource: str, read: Callable[[], Replica]) -> None:
        self._settings, self._resource, self._read = settings, resource, read
        self._changed = asyncio.Event()
        self._cib = self._create_client()
        self._attributes = AttrdClient(settings, _TOOL, timeout=_REQUEST_SECONDS)
        self._node = self._reason = ""
        self._since = int(time.time())
        self._first_token: str | None = None

    async def close(self) -> None:
        """End the wait that `status` shows, and disconnect from the cluster."""
        await self._publish("")
        await self._attributes.close()
        await self._cib.close()

    async def fence(self) -> int:
        """Wait until the peer cannot be promoted, and return DRBD's exit code for that.

        Raises ToolError if the replicas reconnect first, or if a secondary lacks the evidence. A primary never gives
        up, because DRBD would not call the handler again.
        """
        loop = asyncio.get_running_loop()
        deadline = loop.time() + _PROMOTION_SECONDS
        while not (replica := self._read()).is_connected:
            self._changed.clear()
            try:
                if not replica.is_current:
                    raise _Unconfirmed("its disk is not known to be up to date")
                if replica.has_all_replicas:
                    self._log("the lost peer has no disk, and all replicas are up to date")
                    return PEER_BANNED
                return await self._ban_peers(replica)
            except _Unconfirmed as error:
                reason = str(error)
            except CibError as error:
                reason = f"cannot write the constraint: {error}"
            except (IpcError, TimeoutError):
                reason = "the cluster on this node does not answer"
            if not replica.is_primary and (not replica.is_current or loop.time() > deadline):
                raise ToolError(f"refusing the promotion: {reason}")
            await self._publish(reason)
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._changed.wait(), _POLL_SECONDS)
        # Without a resynchronization, DRBD does not call the unfence-peer handler.
        with contextlib.suppress(*_CLUSTER_ERRORS):
            await self.unfence()
        raise ToolError("the peer is connected again")

    async def unfence(self) -> None:
        """Remove this node's constraint if the replicas are in sync.

        The peer must not do this, because it may not have noticed yet that the connection is lost again. For the same
        reason the constraint is read before DRBD's state, and removed only if it has not been written since.
        """
        cib = await self._read_cib()
        constraint = find_constraint(cib, self._resource, self._node)
        if constraint is None or not constraint.is_own(cib) or not self._read().is_in_sync:
            return
        path = constraint.build_xpath(constraint.read_token(cib))
        # DRBD does not replicate while this runs, so it must not wait for the nodes' disks.
        self._cib.send("cib_delete", section=path, options=CallOption.XPATH)
        await self._read_cib()  # The reply shows that the CIB manager has the request.
        self._log(f"the replicas are in sync; removing {constraint.id}")

    async def _ban_peers(self, replica: Replica) -> int:
        """Write the constraint, and return the exit code if all running nodes have it. Raises _Unconfirmed."""
        cib = await self._read_cib()
        constraint = find_constraint(cib, self._resource, self._node)
        if constraint is None:
            raise _Unconfirmed(f"no promotable clone has drbd_resource={self._resource}")
        if replica.may_be_stale and not replica.is_primary and (down := list_down_peers(cib, self._node)):
            raise _Unconfirmed(
                f"{', '.join(down)} may have newer data; with a third host, DRBD needs `quorum majority`"
            )
        if self._first_token is None:
            self._first_token = constraint.read_token(cib)
        if not self._is_renewed(constraint, cib):
            # An isolated node must not write: its CIB could win the merge, and undo the changes of the other nodes.
            peers = await self._query_peers(constraint, cib)
            await self._write(constraint, cib, needs_disks=bool(peers))
            cib = await self._read_cib()
        copies = await self._query_peers(constraint, cib)
        for node, copy in {self._node: cib, **copies}.items():
            if not self._is_renewed(constraint, copy):
                raise _Unconfirmed(f"waiting for {node} to receive the constraint {constraint.id}")
        self._log(f"{constraint.id} is on {', '.join(copies)}" if copies else "all other nodes are down")
        return PEER_BANNED if copies else PEER_DOWN

    def _is_renewed(self, constraint: Constraint, copy: etree._Element) -> bool:
        """Return whether a CIB has this node's constraint, in a version that no earlier unfencing can remove."""
        return constraint.is_own(copy) and constraint.read_token(copy) != self._first_token

    async def _query_peers(self, constraint: Constraint, cib: etree._Element) -> dict[str, etree._Element]:
        """Return the constraints that each other member has. Raises _Unconfirmed if the peer may have newer data."""
        if constraint.read_token(cib) and not constraint.is_own(cib):
            raise _Unconfirmed(f"the constraint {constraint.id} shows that another node has newer data")
        members, lost = classify_peers(cib, self._node)
        if lost:
            raise _Unconfirmed(f"waiting for {', '.join(lost)} to be fenced or to return")
        copies = {}
        for node in members:
            try:
                async with asyncio.timeout(_REQUEST_SECONDS):
                    copy = await self._cib.call("cib_query", section="constraints", host=node)
            except (CibError, TimeoutError):
                copy = None
            if copy is None:
                raise _Unconfirmed(f"waiting for {node} to answer or to be fenced")
            copies[node] = copy
        return copies

    async def _write(self, constraint: Constraint, cib: etree._Element, *, needs_disks: bool) -> None:
        """Create the constraint, or replace the version in `cib`. If two nodes race, the unique id refuses one."""
        element = constraint.build(secrets.token_hex(6))
        if token := constraint.read_token(cib):
            options = CallOption.TRANSACTION
            removal = command("cib_delete", section=constraint.build_xpath(token), options=options | CallOption.XPATH)
            request = self._cib.commit(
                [removal, command("cib_create", section="constraints", data=element, options=options)]
            )
        else:
            request = self._cib.create("constraints", element)
        reply = asyncio.ensure_future(request)
        # A peer that is down cannot be promoted until it has reconnected, so a failover need not wait for the disk.
        events = [reply] if needs_disks else [reply, asyncio.ensure_future(self._wait_for_renewal(constraint))]
        done, pending = await asyncio.wait(events, timeout=_REQUEST_SECONDS, return_when=asyncio.FIRST_COMPLETED)
        for task in pending:
            task.cancel()
        for task in done:
            task.result()

    async def _wait_for_renewal(self, constraint: Constraint) -> None:
        while self._cib.cib is None or not self._is_renewed(constraint, self._cib.cib):
            await self._changed.wait()
            self._changed.clear()

    async def _read_cib(self) -> etree._Element:
        """Return the local node's CIB, connecting if necessary."""
        async with asyncio.timeout(_READ_SECONDS):
            self._node = self._node or await own_name(self._settings)
            if not self._cib.connected:
                await self._cib.close()
                self._cib = self._create_client()
                await self._cib.connect()
            return await self._cib.query()

    def _create_client(self) -> CibClient:
        def log_caveat(reply: CibReply) -> None:
            self._log(f"the constraint may not be stored on all nodes: {reply.caveat}")

        return CibClient(
            self._settings, _TOOL, with_history=False, on_diff=lambda _diff: self._changed.set(), on_caveat=log_caveat
        )

    async def _publish(self, reason: str) -> None:
        """Show in `status` what the handler waits for, or with "" that it does not wait.

        The handlers of all resources share one attribute, so a waiting handler repeats its value.
        """
        if reason and reason != self._reason:
            self._log(reason)
        self._reason = reason
        faults = [ActiveFault(FaultId.DRBD_PEER, self._resource, self._since, reason)] if reason else []
        with contextlib.suppress(*_CLUSTER_ERRORS):
            await self._attributes.update(HANDLER_ATTRIBUTE, format_faults(faults), private=True)

    def _log(self, text: str) -> None:
        syslog.syslog(syslog.LOG_NOTICE, f"{self._resource}: {text}")
