"""The CIB manager in virtual time. Its version never decreases, except in a stale copy awaiting a sync."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.cib.document import copy_tree, empty_cib
from hashell.model.cib.version import CibVersion
from hashell.stack.cib.disk_writer import RETRY_SECONDS, SNAPSHOT_SECONDS
from hashell.stack.cib.effects import KeepDiscarded, NotifyClients, ReportCaughtUp, ReportTerm, SaveTickets, WriteDisk
from hashell.stack.cib.state_machine import CibCore
from hashell.stack.effects import Effect, ReplyClient
from hashell.stack.wire.peers.peer_cache import GroupChange
from tests.simulation.daemons.peers import PeerLink
from tests.simulation.daemons.process import Connection, Process

if TYPE_CHECKING:
    from tests.simulation.node import Node

_WRITTEN = "Wed Dec 23 12:00:00 2026"  #: on all nodes, else their copies would differ in that for ever


class CibManager(Process):
    name = "cib"
    core: CibCore

    def __init__(self, node: Node) -> None:
        super().__init__(node)
        if not node.supervisor.resumes(self.name):
            node.machine.disk.unwritten = None

    def start(self) -> None:
        disk = self.node.machine.disk
        copies = self.world.copies
        document = copies.common(_without_status(disk.document) if disk.document is not None else empty_cib())
        self.core = CibCore(
            self.node.name,
            document,
            clock_text=lambda _now: _WRITTEN,
            carry_out=copies.carry_out,
            is_provisional=disk.is_provisional,
            revocations=disk.revocations,
        )
        supervisor, tickets = disk.tickets
        unwritten = None if disk.unwritten is None else copies.common(_without_status(disk.unwritten))
        resumed = self.core.resume(unwritten, tickets if supervisor is self.node.supervisor else None, self.now())
        self.actions[SaveTickets] = self._save_tickets
        self._queued: WriteDisk | None = None
        self._is_writing = self._is_quorate = False
        self._reachable = 0
        self._discarded: list[etree._Element] = []
        self.version = CibVersion.of(self.core.document)
        self.link = PeerLink(
            self,
            lambda sender, element: self.perform(self.core.peer_message(sender, element, self.now())),
            self._peers,
            self._quorum,
            peers_follow_quorum=False,
        )
        self.actions |= {NotifyClients: self._notify, ReplyClient: self._reply, WriteDisk: self._write}
        self.world.heard.append((f"{self.node.name}#{self.number}", self.link.heard))
        self.actions[KeepDiscarded] = lambda asked: self._discarded.append(asked.document)
        witness = self.node.processes["membership"].witness
        self.actions[ReportTerm] = witness.report
        self.actions[ReportCaughtUp] = lambda _asked: witness.report_cib(has_caught_up=True)
        witness.report_cib(has_caught_up=False)
        self.perform(resumed)
        self.link.follow_quorum()
        self.link.join()
        self.ready = True
        if self.world.voters:
            witness.notify()

    def _peers(self, change: GroupChange) -> None:
        fallen = [peer.nodeid for peer in change.left if peer.nodeid in self.link.fallen]
        self.perform(self.core.peers([peer.name for peer in change.members], self.now(), fallen))

    def _quorum(self, quorate: bool, _ring: int, members: tuple[int, ...]) -> None:
        self._reachable, self._is_quorate = len(members), quorate
        self.perform(self.core.quorum(len(members), len(self.world.nodes), is_quorate=quorate))

    def node_list_changed(self) -> None:
        super().node_list_changed()
        if self.ready:
            self.perform(self.core.quorum(self._reachable, len(self.world.nodes), is_quorate=self._is_quorate))

    def end(self, code: int) -> None:
        if self.ready and not code and self._queued is not None:  # a clean exit waits for the disk
            self._store(self._queued)
        super().end(code)

    def opened(self, client: Connection) -> None:
        self.perform(self.core.client_opened(client.id))

    def shutdown(self) -> None:
        if self.ready:
            self.perform(self.core.shutdown(self.now()))
        else:
            self.end(0)

    def perform(self, effects: Iterable[Effect]) -> None:
        before, self.version = self.version, CibVersion.of(self.core.document)
        if self.version < before and not self.core.peer_versions.behind:
            self.world.violated(f"the CIB of {self.node.name} went back from {before} to {self.version}")
        self.world.quorum_log.record_copy(self, self.core.document, is_quorate=self._is_quorate)
        super().perform(effects)

    def _reply(self, asked: ReplyClient) -> None:
        self._give(asked.client_id, asked.element)

    def _notify(self, asked: NotifyClients) -> None:
        for client_id in asked.client_ids:
            self._give(client_id, asked.element)

    def _give(self, client_id: str, element: etree._Element) -> None:
        """Deliver without copying, because a reply has one recipient and notifications are only read."""
        if client_id in self.clients:
            self.clients[client_id].answer(element)

    def _save_tickets(self, asked: SaveTickets) -> None:
        self.node.machine.disk.tickets = (self.node.supervisor, asked.records)

    def _write(self, asked: WriteDisk) -> None:
        self._queued = asked
        self._start_write()
        self.node.after(SNAPSHOT_SECONDS, lambda: self.take(lambda: self._queued and self._update_snapshot()))

    def _update_snapshot(self) -> None:
        saved = self.node.machine.disk.unwritten = self._queued and self._queued.document
        self.perform(self.core.snapshot_saved(None if saved is None else CibVersion.of(saved).admin_epoch))

    def _start_write(self) -> None:
        if (asked := self._queued) is not None and not self._is_writing:
            self._is_writing = True
            disk = self.node.machine.disk
            self.node.after(disk.seconds, lambda: disk.complete(lambda: self.take(lambda: self._finish_write(asked))))

    def _finish_write(self, asked: WriteDisk) -> None:
        self._is_writing = False
        error = self._store(asked)
        if self._queued is not asked:
            self._start_write()
        elif error:
            self.node.after(RETRY_SECONDS, lambda: self.take(self._start_write))
        else:
            self._queued = None
        self.perform(self.core.disk_written(asked.serial, error))
        if not error and self.node.machine.disk.unwritten is not None:
            self._update_snapshot()

    def _store(self, asked: WriteDisk) -> str:
        disk = self.node.machine.disk
        if not disk.error:
            disk.document, disk.is_provisional = asked.document, asked.is_provisional  # never changed in place
            disk.revocations = asked.revocations
            disk.discarded += self._discarded
            self._discarded.clear()
        return disk.error


def _without_status(document: etree._Element) -> etree._Element:
    saved = copy_tree(document)
    for status in saved.iterfind("status"):
        status[:] = []
    saved.set("num_updates", "0")
    saved.attrib.pop("dc-uuid", None)
    return saved
