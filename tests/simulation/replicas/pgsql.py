"""PostgreSQL under the `pgsql` agent with `rep_mode=sync`, which records staleness in permanent node attributes.

The model follows resource-agents 4.12, with two simplifications. A former primary keeps running as a standby, as if an
administrator dealt with its lock file at once, by the recipe. And `wal_sender_timeout` outlasts every fencing, as the
recipe advises, so it expires only for a standby that is off.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from lxml import etree

from hashell.agenttools.crm_attribute import is_replica_status, write_committed
from hashell.model.cib.document import CallOption
from hashell.model.result_codes import OcfCode
from hashell.ra.agent_types import AgentJob
from hashell.settings import NodeSettings
from hashell.stack.wire.cib.client import CibClient, CibError
from hashell.stack.wire.ipc.client import IpcError
from tests.simulation.programs import attach_client
from tests.simulation.replicas.plain import SCORE, PairedReplica, Replica
from tests.simulation.sites import REPLICATED

if TYPE_CHECKING:
    from tests.simulation.node import Node

DATA_STATUS, _POSITION = f"{REPLICATED}-data-status", f"{REPLICATED}-xlog-loc"
_LATEST, _SYNC, _ASYNC, _DISCONNECT = "LATEST", "STREAMING|SYNC", "STREAMING|ASYNC", "DISCONNECT"
_NEVER, _STANDBY, _PRIMARY = "-INFINITY", "100", "1000"
_SENDER_TIMEOUT = 100.0
_EQUAL_READINGS = 4  #: of the WAL positions, before a standby asks for its promotion
_TOOL_SECONDS, _RETRY_SECONDS = 0.03, 1.0


class PgsqlReplica(PairedReplica):
    def __init__(self, node: Node) -> None:
        super().__init__(node)
        self._is_streaming = False  #: this primary has a connection from its standby
        self._is_synchronous = False  #: its commits wait for the standby
        self._peer_on_at = 0.0  #: when the standby's host last had power
        self._is_locked = False  #: it has been the primary, and has not been rebuilt since
        self._readings: list[list[str]] = []

    # -- the server ------------------------------------------------------------------------------------------

    def replicate(self) -> None:
        if not self.is_writable:
            return
        peer = self.peer
        if peer.node.machine.has_power:
            self._peer_on_at = self._world.now
        if self.reaches(peer) and not peer.is_writable:
            peer.data, peer.has_caught_up, peer._is_locked = self.data, True, False
            self._is_streaming = True
            return
        is_reset = peer.node.machine.has_power and self.shares_network(peer)
        if is_reset or self._world.now > self._peer_on_at + _SENDER_TIMEOUT:
            self._is_streaming = False

    def list_copies(self) -> list[Replica] | None:
        if self._is_streaming and self.reaches(self.peer):
            return [self.peer]
        return None if self._is_synchronous else []

    def crash(self) -> None:
        super().crash()
        self._is_streaming = self._is_synchronous = False

    @property
    def is_eligible(self) -> bool:
        writer = self._world.writer
        if self._is_locked and not (writer.is_current(self) or self.node.name in writer.forced):
            return False  # The administrator removes the lock file only on the node that is to have the data.
        return self._read_status(self.node) in ("", _LATEST, _SYNC)

    @property
    def is_waiting(self) -> bool:
        return self._is_streaming and self._is_synchronous and not self.peer.node.machine.has_power

    # -- the agent -------------------------------------------------------------------------------------------

    async def _act(self, job: AgentJob) -> int:
        notification = (job.params.get("CRM_meta_notify_type"), job.params.get("CRM_meta_notify_operation"))
        if job.action in ("start", "stop", "demote"):
            await self._become_standby(job.action)
        elif job.action == "promote":
            await self._promote()
        elif job.action == "monitor" and self.is_writable:
            await self._write_status(self.node, _LATEST)
            await self._assess_standby()
        elif job.action == "monitor":
            await self._compare_positions()
        elif notification == ("post", "promote"):
            await self._set_transient(self.node, _POSITION, None)
        elif notification in (("post", "start"), ("post", "stop")) and self.is_writable:
            await self._assess_standby()
        return OcfCode.OK

    async def _become_standby(self, action: str) -> None:
        if action != "start":
            self.crash()
        self._readings.clear()
        await self._set_transient(self.node, SCORE, _NEVER)
        await self._set_transient(self.node, _POSITION, None)

    async def _promote(self) -> None:
        if self.is_writable:
            return
        self._readings.clear()
        await self._record_standby(_DISCONNECT, _NEVER)
        if self.is_running:
            self._is_locked = True
            self._become_writable()
            await self._write_status(self.node, _LATEST)
            await self._set_transient(self.node, SCORE, _PRIMARY)

    async def _assess_standby(self) -> None:
        """Record the standby's state, and only then change whether commits wait for it."""
        if self._is_streaming and not self._is_synchronous:
            await self._record_standby(_ASYNC, _NEVER)
            self._is_synchronous = self.is_writable
        elif not self._is_streaming:
            await self._record_standby(_DISCONNECT, _NEVER)
            self._is_synchronous = False
        elif self.peer.data == self.data:
            await self._record_standby(_SYNC, _STANDBY)

    async def _record_standby(self, status: str, score: str) -> None:
        standby = self.peer.node
        await self._write_status(standby, status)
        is_online = self._read(f"status/node_state[@id='{standby.id}'][@crmd!='0']/@join") == "member"
        if is_online and self._read_transient(standby, SCORE) not in ("", score):
            await self._set_transient(standby, SCORE, score)

    async def _compare_positions(self) -> None:
        """Ask for the promotion if there is no primary, and no eligible standby has stayed ahead of this one."""
        last = f"status/node_state/lrm/*/*/lrm_rsc_op[@id='{REPLICATED}_last_0']"
        if self._read(f"{last}[@rc-code='8' or (@operation='promote' and @rc-code='0')]/@id") or not self.is_eligible:
            return
        await self._set_transient(self.node, _POSITION, f"{self.data.bit_length():08}")
        reading = [self._read_transient(node, _POSITION) for node in (self.node, self.peer.node)]
        self._readings = [*self._readings, reading] if reading in self._readings else [reading]
        if len(self._readings) < _EQUAL_READINGS or not reading[0]:
            return
        self._readings.clear()
        if reading[0] == max(reading):
            await self._set_transient(self.node, SCORE, _PRIMARY)
        else:
            await self._write_status(self.node, _DISCONNECT)

    # -- crm_attribute ---------------------------------------------------------------------------------------

    def _read(self, path: str) -> str:
        """Return a value from the local CIB, or '' if it is missing or the CIB manager is not running."""
        manager = self.node.processes.get("cib")
        return manager.core.document.xpath(f"string({path})") if manager and manager.ready else ""

    def _read_status(self, node: Node) -> str:
        return self._read(f"configuration/nodes/node[@id='{node.id}']/*/nvpair[@name='{DATA_STATUS}']/@value")

    def _read_transient(self, node: Node, name: str) -> str:
        return self._read(f"status/node_state[@id='{node.id}']/transient_attributes/*/nvpair[@name='{name}']/@value")

    async def _set_transient(self, node: Node, name: str, value: str | None) -> None:
        while not (manager := self.node.processes.get("attrd")) or not manager.ready:
            await asyncio.sleep(_RETRY_SECONDS)
        self._world.update_attribute(self.node, node, name, value)
        await asyncio.sleep(_TOOL_SECONDS)

    async def _write_status(self, node: Node, value: str) -> None:
        """Repeat the write until it has succeeded, and the local CIB shows the value."""
        while self._read_status(node) != value:
            while not await self._try_write(node, value):
                await asyncio.sleep(_RETRY_SECONDS)
            self._world.note(f"pgsql of {self.node.name} has recorded {value} for {node.name}")
            await asyncio.sleep(_TOOL_SECONDS)

    async def _try_write(self, node: Node, value: str) -> bool:
        pair = f"configuration/nodes/node[@id='{node.id}']/*/nvpair[@name='{DATA_STATUS}']"
        set_id = self._read(f"{pair}/../@id") or f"nodes-{node.id}"
        entry = etree.Element("node", id=str(node.id))
        attributes = etree.SubElement(entry, "instance_attributes", id=set_id)
        pair_id = self._read(f"{pair}/@id") or f"{set_id}-{DATA_STATUS}"
        etree.SubElement(attributes, "nvpair", id=pair_id, name=DATA_STATUS, value=value)
        client = attach_client(CibClient(NodeSettings(), "crm_attribute"), self.node)
        self._world.ledger.record_edit(self.node)
        try:
            with suppress(CibError, IpcError, TimeoutError):
                await client.connect()
                write = partial(client.modify, "nodes", entry, CallOption.NONE)
                if is_replica_status(DATA_STATUS, value, REPLICATED):
                    self._world.commit_waits.setdefault(self.node.name, self._world.now)
                    await write_committed(client, write, is_written=self._read_status(node) == value)
                    self._world.commit_waits.pop(self.node.name, None)
                else:
                    await write()
                return True
        finally:
            await client.close()
        return False
