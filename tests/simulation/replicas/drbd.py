"""DRBD 8.4 with `fencing resource-and-stonith`, its resource agent, and hashell's real fence-peer handler.

The model follows drbd-utils 9.22 with the recipe's settings. A resynchronization takes no time.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from enum import Enum, auto
from typing import TYPE_CHECKING

from hashell.agenttools import drbd_state
from hashell.agenttools.drbd_fence_peer import Handler
from hashell.agenttools.errors import ToolError
from hashell.model.result_codes import OcfCode
from hashell.ra.agent_types import AgentJob
from hashell.settings import NodeSettings
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.stack.wire.ipc.client import IpcError
from tests.simulation.programs import attach_client
from tests.simulation.replicas.plain import SCORE, PairedReplica, Replica
from tests.simulation.sites import DRBD_RESOURCE

if TYPE_CHECKING:
    from tests.simulation.node import Node

_PING_TIMEOUT = 5.0
_RETRY_SECONDS, _FAILED_PROMOTION_SECONDS = 1.0, 15.0


class Disk(Enum):
    UP_TO_DATE = auto()
    CONSISTENT = auto()  #: the peer may have newer data
    OUTDATED = auto()


class _Handler(Handler):
    """The real handler on a simulated node."""

    def __init__(self, replica: DrbdReplica) -> None:
        self._host = replica.node
        super().__init__(NodeSettings(), DRBD_RESOURCE, replica.read_state)
        self._node = self._host.name

    def _create_client(self) -> CibClient:
        return attach_client(super()._create_client(), self._host)

    async def _publish(self, reason: str) -> None:
        if reason and reason != self._reason:
            self._log(reason)
        self._reason = reason

    def _log(self, text: str) -> None:
        self._host.world.note(f"drbd_fence_peer of {self._host.name}: {text}")


class DrbdReplica(PairedReplica):
    def __init__(self, node: Node) -> None:
        super().__init__(node)
        self._disk = Disk.CONSISTENT
        self._is_peer_outdated = False  #: stored in the metadata
        self._is_connected = False
        self._heard_at = 0.0
        self._handler: asyncio.Task | None = None  #: of a primary that has lost its peer

    # -- the kernel module -----------------------------------------------------------------------------------

    def read_state(self) -> drbd_state.Replica:
        if not self.is_running:
            raise ToolError("the resource is down")
        is_current = self._disk is Disk.UP_TO_DATE
        return drbd_state.Replica(self.is_writable, is_current, self._is_connected, self._is_connected)

    def replicate(self) -> None:
        if not self.is_running:
            return
        peer = self.peer
        if self.reaches(peer) and not (self.is_writable and peer.is_writable):
            self._heard_at = peer._heard_at = self._world.now
            if not (self._is_connected and peer._is_connected):
                self._connect(peer)
        elif self._is_connected and self._world.now > self._heard_at + _PING_TIMEOUT:
            self._is_connected = False
            self._world.note(f"DRBD of {self.node.name} loses its peer")
            if self.is_writable:
                self._handler = self.node.machine.loop.spawn(self._fence_peer())

    def _connect(self, peer: DrbdReplica) -> None:
        self._world.note(f"DRBD connects {self.node.name} and {peer.node.name}")
        data = max((self, peer), key=lambda each: (each.is_writable, each.data)).data
        for each in (self, peer):
            each.data, each._disk = data, Disk.UP_TO_DATE
            each._is_connected, each._is_peer_outdated = True, False
            each.node.machine.loop.spawn(each._unfence_peer())

    def list_copies(self) -> list[Replica] | None:
        if self._is_connected:
            return [self.peer] if self.reaches(self.peer) else None
        return [] if self._is_peer_outdated else None

    def crash(self) -> None:
        super().crash()
        self._is_connected = False
        if self._disk is Disk.UP_TO_DATE and not self._is_peer_outdated:
            self._disk = Disk.CONSISTENT
        if self._handler is not None:
            self._handler.cancel()

    def _shut_down(self) -> None:
        """Take the resource down. A secondary that leaves a primary marks its own disk as outdated."""
        peer = self.peer
        if self._is_connected and self.shares_network(peer) and not (self.is_link_broken or peer.is_link_broken):
            if peer._is_connected and peer.is_writable:
                self._disk, peer._is_peer_outdated = Disk.OUTDATED, True
            peer._is_connected = False
        self.crash()

    async def _fence_peer(self) -> None:
        handler = _Handler(self)
        self._world.ledger.record_edit(self.node)
        try:
            with suppress(ToolError):
                await handler.fence()
                self._is_peer_outdated |= self.is_running and not self._is_connected
        finally:
            await handler.close()

    async def _unfence_peer(self) -> None:
        handler = _Handler(self)
        try:
            with suppress(ToolError, CibError, IpcError, TimeoutError):
                await handler.unfence()
        finally:
            await handler.close()

    @property
    def is_eligible(self) -> bool:
        return self._disk is Disk.UP_TO_DATE

    # -- the agent -------------------------------------------------------------------------------------------

    async def _act(self, job: AgentJob) -> int:
        code = OcfCode.OK
        if job.action == "stop":
            self._shut_down()
        elif job.action == "demote":
            self.is_writable = False
        elif job.action == "promote":
            code = await self._promote()
        self._world.update_attribute(self.node, self.node, SCORE, self._compute_score())
        if job.action == "monitor" and self.is_writable and self._is_connected:
            await self._unfence_peer()
        return code

    def _compute_score(self) -> str | None:
        if not self.is_running or self._disk is not Disk.UP_TO_DATE:
            return None
        return "10000" if self.is_writable or self._is_connected or self._is_peer_outdated else "1000"

    async def _promote(self) -> int:
        """Try to become the primary until the action times out, unless the disk rules that out."""
        while self.is_running and self._disk is Disk.UP_TO_DATE:
            if not (self._is_connected or self._is_peer_outdated):
                await self._fence_peer()
            has_consent = self._is_connected and self.reaches(self.peer) and not self.peer.is_writable
            if self.is_running and (has_consent or self._is_peer_outdated):
                self._become_writable()
                return OcfCode.OK
            await asyncio.sleep(_RETRY_SECONDS)
        await asyncio.sleep(_FAILED_PROMOTION_SECONDS)
        return OcfCode.UNKNOWN_ERROR
