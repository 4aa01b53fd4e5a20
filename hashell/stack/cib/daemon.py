"""The CIB manager daemon: connects `CibCore` to three IPC endpoints, the process group `cib` and the disk."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import logging
import os
import time
from collections.abc import Awaitable, Sequence
from pathlib import Path

from lxml import etree

from hashell.model.cib import acl
from hashell.model.cib.document import CallOption, Rc
from hashell.model.cib.sections import HIGHEST_SCHEMA
from hashell.model.cib.version import CibVersion, counter
from hashell.model.diagnostics import quote_for_log
from hashell.model.quorum.witness import CAUGHT_UP_KEY, CHANGING_KEY, KEPT_TERM_KEY, TERM_KEY, WITNESS_KEY, WitnessState
from hashell.model.schema import schema_names
from hashell.model.text.xml_format import compact, parse
from hashell.settings import NodeSettings
from hashell.stack.cib import xpath_limits
from hashell.stack.cib.disk_writer import DiskWriter, report
from hashell.stack.cib.effects import KeepDiscarded, NotifyClients, ReportCaughtUp, ReportTerm, SaveTickets, WriteDisk
from hashell.stack.cib.snapshot import Snapshot
from hashell.stack.cib.state_machine import CibCore
from hashell.stack.cib.storage import CibDirectory, CibStorage
from hashell.stack.cib.ticket_records import TicketRecords
from hashell.stack.core_inbox import Started
from hashell.stack.daemon_base import Daemon
from hashell.stack.effects import ReplyClient
from hashell.stack.process_setup import log_level
from hashell.stack.watchdog import self_fencing
from hashell.stack.wire.access.gate import Gate
from hashell.stack.wire.access.permission_rules import Verdict
from hashell.stack.wire.cib import messages
from hashell.stack.wire.corosync.key_link import KeyLink
from hashell.stack.wire.pacemaker.ipc_server import Client, Request
from hashell.stack.wire.pacemaker.unix_accounts import cluster_ids, unix_groups
from hashell.stack.wire.peers.peer_cache import Peer
from hashell.system.atomicfile import write_atomically

SERVICES = ("cib_rw", "cib_ro", "cib_shm")
# Directory of the schemas that Pacemaker's tools support.
_SCHEMAS = Path("/usr/share/pacemaker")
log = logging.getLogger("cib")


class TicketFile:
    """The ticket records in the run directory, which let a restarted CIB manager keep its tickets.

    They are valid only under the supervisor that was running when they were saved. While a node's cluster services are
    stopped, another site can take a ticket over without that node's knowledge.
    """

    def __init__(self, path: Path, supervisor_id: str) -> None:
        self._path = path
        self._supervisor_id = supervisor_id

    def load(self) -> TicketRecords | None:
        """Return the records that were saved since the cluster services started, or None."""
        try:
            saved = parse(self._path.read_bytes())
        except (OSError, etree.XMLSyntaxError):
            return None
        is_current = bool(self._supervisor_id) and saved.get("supervisor") == self._supervisor_id
        return TicketRecords.from_xml(saved) if is_current else None

    def save(self, records: TicketRecords) -> None:
        saved = records.to_xml()
        saved.set("supervisor", self._supervisor_id)
        try:
            write_atomically(self._path, etree.tostring(saved), mode=0o600, durable=False)
        except OSError as error:
            log.debug("cannot save the tickets in %s: %s", self._path, error)
            with contextlib.suppress(OSError):
                self._path.unlink()  # The old file may have a grant that is now revoked.


async def main(settings: NodeSettings, stop: asyncio.Event) -> int:
    """Run the CIB manager until `stop` is set and the peers are notified, and return the exit code.

    Raises HashellError if the node list or an endpoint is unusable.
    """
    return await CibDaemon(settings, stop).run()


class CibDaemon(Daemon[CibCore]):
    def __init__(self, settings: NodeSettings, stop: asyncio.Event) -> None:
        super().__init__(settings, stop, "cib")
        storage = CibStorage(CibDirectory(settings.cib_dir, _owner(settings)), str(settings.cib_dir))
        self._loaded = storage.load(HIGHEST_SCHEMA if settings.embedded else schema_of_tools(_SCHEMAS))
        snapshot = Snapshot(settings.cib_snapshot)
        self._unwritten = snapshot.load() if settings.resumes else None
        self._writer = DiskWriter(
            storage, on_result=self._disk_written, snapshot=snapshot, on_snapshot=self._snapshot_saved
        )
        self._tickets = TicketFile(settings.ticket_records, settings.supervisor_id)
        self._reachable = 0
        self.link = self.join("cib", on_quorum=self._quorum_changed, peers_follow_quorum=False)
        self.own(self._writer)
        self._witness = self.own(KeyLink(settings, WITNESS_KEY, self._handle_witness, self.log))
        self._witness.set(CAUGHT_UP_KEY, 0)
        self.serve(*SERVICES, gate=Gate("cib", self._permit))
        self.actions |= {
            NotifyClients: self._notify,
            WriteDisk: self._write,
            SaveTickets: lambda effect: self._tickets.save(effect.records),
            ReportCaughtUp: lambda _effect: self._witness.set(CAUGHT_UP_KEY, 1),
            ReportTerm: self._report_term,
            KeepDiscarded: lambda effect: self._writer.keep_discarded(effect.document),
        }

    async def start_core(self) -> Started[CibCore]:
        loaded, unwritten = self._loaded, self._unwritten
        report(loaded.notes)
        await self.link.connect()
        self._witness.start()
        core = CibCore(
            self.link.name,
            loaded.document,
            status=loaded.status,
            clock_text=time.ctime,
            groups=unix_groups,
            unguarded=lambda: "" if self.settings.embedded else self_fencing.find_watchdog_problem(self.settings),
            is_provisional=(unwritten or loaded).is_provisional,
            revocations=loaded.revocations,
            list_discarded=self._writer.list_discarded,
            measure_stall=self._writer.measure_stall,
        )
        return core, core.resume(unwritten.document if unwritten else None, self._tickets.load(), self.now())

    async def start_serving(self) -> None:
        await self.listen()
        version = CibVersion.of((self._unwritten or self._loaded).document)
        self.log.log(log_level("notice"), "serving version %s of the CIB", version)

    def shutdown(self) -> None:
        for server in self.servers:
            server.refusal = errno.ECONNREFUSED
        self.deliver(lambda core: core.shutdown(self.now()))

    # -- input -----------------------------------------------------------------------------------------------

    def _handle_witness(self, text: str | None) -> None:
        """Pass on the voter's state, which does not exist without a voter or on Corosync."""
        state = None if text is None else WitnessState.decode(text)
        self.deliver(lambda core: core.witness(state))

    def opened(self, client: Client) -> None:
        read_only = client.service == "cib_ro"
        self.deliver(
            lambda core: core.client_opened(
                client.id, user=client.acl_user, privileged=client.privileged, read_only=read_only
            )
        )

    async def _permit(self, user: str, places: Sequence[acl.Place]) -> bool:
        if self.core is None:
            return False
        cib = self.core.document
        if not acl.applies_to(cib, user):
            return True
        groups = unix_groups(user)
        return all(acl.may_write(cib, user, groups, place) for place in places)

    def request(self, client: Client, request: Request) -> Awaitable[None] | None:
        if request.element.get("cib_op") == "register":
            client.name = request.element.get("cib_clientname") or client.name
        doubtful = [] if client.privileged else xpath_limits.find_complex_expressions(request.element)
        if doubtful:
            client.account.begin()
            client.keep()
            return self._run_if_affordable(client, request, doubtful)
        return super().request(client, request)

    async def _run_if_affordable(self, client: Client, request: Request, expressions: list[str]) -> None:
        """Execute a request unless its XPath expressions are slow enough to block other clients."""
        try:
            try:
                core = self.core
                affordable = core is not None and await xpath_limits.is_affordable(core.document, expressions)
            finally:
                client.account.end()
            if affordable:
                super().request(client, request)
                return
            self.log.warning(
                "%r: refused an XPath expression from user %s because evaluating it takes too long: %s",
                client,
                client.user,
                quote_for_log(expressions[0]),
            )
            self._answer(client, request, Rc.EINVAL)
        finally:
            client.let_go()

    def refused(self, client: Client, request: Request, verdict: Verdict) -> None:
        self._answer(client, request, Rc.EACCES if verdict is Verdict.DENIED else Rc.EOPNOTSUPP)

    def _answer(self, client: Client, request: Request, rc: int) -> None:
        element = request.element
        element.set("cib_clientid", client.id)
        sync = bool(counter(element, "cib_callopt") & CallOption.SYNC_CALL)
        self.perform([ReplyClient(client.id, request.id, messages.reply(element, rc, None), sync)])

    def peers(self, members: list[Peer], joined: list[Peer], left: list[Peer]) -> None:
        fallen = [peer.nodeid for peer in left if peer.nodeid in self.link.fallen]
        names = [peer.name for peer in members]
        self.deliver(lambda core: core.peers(names, self.now(), fallen))
        self._report_quorum()  # the node list may have changed

    def _quorum_changed(self, _quorate: bool, _ring_id: int, members: list[int]) -> None:
        self._reachable = len(members)
        self._report_quorum()

    def _report_quorum(self) -> None:
        reachable, configured, is_quorate = self._reachable, len(self.link.nodes), self.link.quorate
        self.deliver(lambda core: core.quorum(reachable, configured, is_quorate=is_quorate))

    def _write(self, effect: WriteDisk) -> None:
        self._writer.write(
            effect.document, effect.serial, is_provisional=effect.is_provisional, revocations=effect.revocations
        )

    def _disk_written(self, serial: int, error: str) -> None:
        self.deliver(lambda core: core.disk_written(serial, error))

    def _snapshot_saved(self, term: int | None) -> None:
        self.deliver(lambda core: core.snapshot_saved(term))

    def _report_term(self, effect: ReportTerm) -> None:
        self._witness.set(KEPT_TERM_KEY, effect.kept_term)
        self._witness.set(CHANGING_KEY, int(effect.is_changing))
        self._witness.set(TERM_KEY, effect.term)

    def _notify(self, effect: NotifyClients) -> None:
        text = compact(effect.element)
        for client_id in effect.client_ids:
            client = self.clients.get(client_id)
            if client is not None:
                client.event(text, notification=True)


def schema_of_tools(folder: Path) -> str:
    """Return the newest schema that the installed Pacemaker tools support. They refuse a CIB with a newer one."""
    known = {path.stem for path in folder.glob("pacemaker-*.rng")}
    return next((name for name in reversed(schema_names()) if name in known), HIGHEST_SCHEMA)


def _owner(settings: NodeSettings) -> tuple[int, int] | None:
    user, group = cluster_ids(settings)
    return (user, group) if os.geteuid() == 0 and user is not None and group is not None else None
