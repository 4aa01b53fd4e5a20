"""The CIB manager of one node, without any I/O.

Design (docs/protocols/daemons.md 2):

- A modifying request is broadcast as it is and applied by every node, the sender too, when it comes back in the
  group's total order. So all copies stay equal down to attribute order. Only a request that could overwrite the
  records about data is converted into a patch first (`record_guard.py`).
- The client's own node replies from its own processing of the broadcast. The reply to a change of the
  configuration or of a ticket waits until the change is safe (`durability.py`).
- The primary (set by the local controller) requests all digests five seconds after the last change and sends
  its whole CIB to a node that differs (`sync.py`). It does not order the writes: the group does.
- `self.document` belongs to the core, which changes its status section in place: take a `snapshot()` to keep it.
  The configuration of a document is never changed; a new configuration is a new document.

Input methods, all returning effects in the order in which they are to be carried out; `now` is seconds since 1970:

    client_opened(client_id, user=..., privileged=..., read_only=...)   a local client, `client_id` unique
    client_request(client_id, request_id, element, now)                 `register`, `cib_notify` or an operation
    client_closed(client_id, now)
    peer_message(sender, element, now)      from the group in total order, our own messages included
    peers(names, now, fallen)               active members of the group, including us; nodes that left the cluster
    quorum(reachable, configured, is_quorate=...)   the quorum service's view
    witness(state)                          the voter's view
    disk_written(serial, error)             a WriteDisk has ended
    snapshot_saved(term)                    the unwritten CIB in the run directory has changed
    timer(name, now)                        a timer has expired
    shutdown(now)                           stop gracefully; ends with Exit

Effects specific to this core: KeepDiscarded, NotifyClients, ReportCaughtUp, ReportTerm, SaveTickets, WriteDisk.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from lxml import etree

from hashell.model.cib import acl
from hashell.model.cib.document import CallOption, Rc, copy_tree, rc_text
from hashell.model.cib.feature_set import newest_schema
from hashell.model.cib.limits import find_message_violation
from hashell.model.cib.patchset import affects_digest
from hashell.model.cib.version import CibVersion
from hashell.model.cib_requests.processing import (
    CibOutcome,
    CibRequest,
    OperationKind,
    RequestContext,
    operation_kind,
    perform,
    perform_query,
)
from hashell.model.cib_requests.status_updates import execute_request
from hashell.model.diagnostics import quote_for_log
from hashell.model.exit_codes import ExitCode
from hashell.model.options.self_fencing import read_watchdog_option_ms
from hashell.model.query import CibQuery
from hashell.model.query.fencing import has_watchdog_fencing
from hashell.model.quorum.witness import WitnessState
from hashell.model.schema import upgrade_target
from hashell.model.values.scalars import integer
from hashell.stack.cib import admin_epoch, modify_epoch, receipts, ticket_records, transactions
from hashell.stack.cib.clients import Clients, LocalClient, read_options
from hashell.stack.cib.commits import SETTLE_TIMER, TICK_TIMER, HeldChange
from hashell.stack.cib.digest_survey import SURVEY_TIMER
from hashell.stack.cib.durability import Durability
from hashell.stack.cib.effects import ReportCaughtUp
from hashell.stack.cib.local_cib import LocalCib
from hashell.stack.cib.pacemaker_copies import REPEAT_TIMER, is_chosen_by_dc
from hashell.stack.cib.record_guard import RecordGuard
from hashell.stack.cib.sync import DIGEST_TIMER, Sync
from hashell.stack.cib.ticket_records import TicketRecords
from hashell.stack.effects import CancelTimer, Effect, Exit, LogLine, ReplyClient, SendPeer, SetTimer
from hashell.stack.wire.cib import messages, storage_report

EXIT_TIMER = "exit"
_EXIT_SECONDS = 10.0
_PATCH_DIGEST_SECONDS = 60.0


def enables_watchdog_fencing(request: etree._Element, cib: etree._Element) -> bool:
    """Return whether a request enables watchdog self-fencing."""
    return read_watchdog_option_ms(request.iter("nvpair")) > 0 and not has_watchdog_fencing(CibQuery(cib))


class CibCore:
    """The CIB manager's state machine.

    If the CIB is unusable, `status` is a nonzero error code with which requests are answered. `is_provisional` means
    that the CIB loaded from disk has changes that a partition merge may still discard, and `revocations` are the
    ticket revocations that were stored with it.

    Callbacks supply information about the host. `clock_text(now)` formats the time for `cib-last-written`.
    `groups(user)` returns a user's UNIX groups. `unguarded()` returns the reason why watchdog fencing must not be
    enabled from this node, or ''. `list_discarded()` returns the backup files of configurations that a peer's CIB
    replaced. `measure_stall()` returns the age in seconds of a stalled disk write, or 0.
    """

    def __init__(
        self,
        node: str,
        document: etree._Element,
        *,
        status: int = 0,
        clock_text: Callable[[float], str] = lambda now: f"{now:.0f}",
        groups: Callable[[str], tuple[str, ...]] = lambda user: (),
        carry_out: Callable[[etree._Element, CibRequest, RequestContext], CibOutcome] = execute_request,
        unguarded: Callable[[], str] = str,
        is_provisional: bool = False,
        revocations: TicketRecords | None = None,
        list_discarded: Callable[[], Sequence[str]] = tuple,
        measure_stall: Callable[[], int] = int,
    ) -> None:
        self.node = node
        self._cib = LocalCib(node, document, status)
        self.peer_versions = self._cib.peer_versions
        self._clients = Clients(self._cib, groups)
        self._durability = Durability(self._cib, self._clients, is_provisional=is_provisional, revocations=revocations)
        self._sync = Sync(self._cib, self._clients, self._durability)
        self._record_guard = RecordGuard(
            self._cib, self._clients, self._durability, self._sync.pacemaker_copies, groups
        )
        self._list_discarded = list_discarded
        self._measure_stall = measure_stall
        self._clock_text = clock_text
        self._groups = groups
        self._carry_out = carry_out
        self._unguarded = unguarded
        self._patch_digest_at: float | None = None

    @property
    def document(self) -> etree._Element:
        return self._cib.document

    @document.setter
    def document(self, document: etree._Element) -> None:
        self._cib.activate(document)

    @property
    def primary(self) -> bool:
        return self._cib.primary

    @primary.setter
    def primary(self, primary: bool) -> None:
        self._cib.primary = primary

    def digest(self) -> str:
        """Return the version 2 digest of the CIB."""
        return self._cib.digest()

    def snapshot(self) -> etree._Element:
        """Return a copy of the CIB that the caller may modify."""
        return self._cib.snapshot()

    # -- clients ---------------------------------------------------------------------------------------------

    def client_opened(
        self, client_id: str, *, user: str = "root", privileged: bool = True, read_only: bool = False
    ) -> list[Effect]:
        """Register a new IPC client of the CIB manager.

        `privileged` allows the client to make requests on behalf of other users. `read_only` is true for clients of the
        `cib_ro` endpoint.
        """
        self._clients.connected[client_id] = LocalClient(user, privileged, read_only)
        return []

    def client_closed(self, client_id: str, now: float) -> list[Effect]:
        """Forget a disconnected client. Its pending replies will be dropped."""
        self._clients.connected.pop(client_id, None)
        return []

    def client_request(self, client_id: str, request_id: int, element: etree._Element, now: float) -> list[Effect]:
        """Handle a local client's request, taking ownership of `element`."""
        client = self._clients.connected.get(client_id)
        if client is None:
            return [LogLine("warning", f"ignored a CIB request from unknown client {client_id}")]
        op = element.get("cib_op", "")
        if op == "register":
            client.name = element.get("cib_clientname") or client.name
            return [ReplyClient(client_id, request_id, messages.registration_reply(client_id))]
        if op == "cib_notify":
            return self._clients.subscribe(client_id, client, request_id, element)
        kind = operation_kind(op)
        options = read_options(element)
        if options & CallOption.SYNC_CALL:
            client.waiting[element.get("cib_callid", "")] = request_id
        self._clients.add_identity(client_id, client, element)
        if kind is None or options & CallOption.TRANSACTION:
            why = "is not known" if kind is None else "may not be sent with the transaction option"
            log = LogLine(
                "warning", f"refused a CIB request from {client.name or client_id}: operation {quote_for_log(op)} {why}"
            )
            rc = Rc.EOPNOTSUPP if kind is None else Rc.EINVAL
            return [log, *self._clients.answer(element, rc, None)]
        if reason := find_message_violation(element):
            log = LogLine("warning", f"refused {op} from {client.name or client_id} ({client.user}): {reason}")
            return [log, *self._clients.answer(element, Rc.SCHEMA_VALIDATION, None)]
        if CibRequest.of(element).has_unsafe_xpath(self.document):
            log = LogLine("warning", f"refused {op} from {client.name or client_id}: it selects an attribute or /cib")
            return [log, *self._clients.answer(element, Rc.EINVAL, None)]
        if kind.modifies and enables_watchdog_fencing(element, self.document) and (reason := self._unguarded()):
            log = LogLine("error", f"refused {op} from {client.name or client_id}: {reason}")
            return [log, *self._clients.answer(element, Rc.EOPNOTSUPP, None)]
        if kind.modifies and self._record_guard.applies_to(CibRequest.of(element)):
            return self._record_guard.send(element)
        if transactions.needs_splitting(self.document, element):
            return self._commit_split_transaction(element)
        host = element.get("cib_host")
        if not kind.local and (kind.modifies or (host and not self._cib.is_us(host))):
            element.set("cib_delegated_from", self.node)
            modify_epoch.wrap_in_section(self.document, element)
            admin_epoch.update_saved_term(element, CibVersion.of(self.document), self._durability.user_admin_epoch)
            return self._sync.pacemaker_copies.forward(element, host)
        return self._process_local(client, kind, element, now)

    def _commit_split_transaction(self, element: etree._Element) -> list[Effect]:
        """Broadcast a transaction as separate commands, for nodes that do not support transactions.

        Nothing is sent unless the whole transaction succeeds on a copy of the CIB. A concurrent change can still make
        a single command fail.
        """
        request, context = CibRequest.of(element), RequestContext(primary=self.primary, groups=self._groups)
        rc = execute_request(copy_tree(self.document), request, context).rc
        parts = transactions.extract_commands(element)
        if rc or not parts or request.options & CallOption.DRYRUN:
            return self._clients.answer(element, rc, None)
        for part in parts:
            part.set("cib_delegated_from", self.node)
        return [effect for part in parts for effect in self._sync.pacemaker_copies.forward(part, None)]

    def _process_local(
        self, client: LocalClient, kind: OperationKind, element: etree._Element, now: float
    ) -> list[Effect]:
        op = element.get("cib_op", "")
        if kind.privileged and client.read_only:
            return self._clients.answer(element, Rc.EACCES, None)
        if op in ("cib_sync", "cib_sync_one"):
            return [self._sync.transfers.begin(element, self.node, None if op == "cib_sync" else self.node)]
        if op == "ping" and element.get("cib_section") == messages.ALL_DIGESTS:
            if not client.privileged:  # a new survey would end that of the controller
                return self._clients.answer(element, Rc.EACCES, None)
            return self._sync.survey.begin(element, self._cib.members)
        if op == "ping" and element.get("cib_section") == messages.COMMIT:
            if not client.privileged:  # it can raise the term
                return self._clients.answer(element, Rc.EACCES, None)
            term = CibVersion.of(self.document).admin_epoch
            return self._durability.commits.hold(HeldChange(messages.reply(element, Rc.OK, None), None, term))
        rc, output, effects = self._read(element)
        return effects + self._clients.answer(element, rc, output)

    # -- peers -----------------------------------------------------------------------------------------------

    def peers(self, names: Sequence[str], now: float, fallen: Sequence[int] = ()) -> list[Effect]:
        """Handle CIB managers joining or leaving their process group, and announce the CIB version to new ones.

        `names` lists the current members. `fallen` has the ids of the nodes that left the cluster, which are reported
        to subscribed clients together with the CIB version. That version is the same on every remaining node, because
        all of them receive this event after the same CIB changes.
        """
        may_lead_alone = self._durability.may_lead_alone()
        self._durability.void_receipts(names)
        self._durability.tickets.handle_members(names, now)
        self._cib.members = list(names)
        self._sync.transfers.retain_senders(() if fallen else names)  # a node that left may already be back
        if self._cib.stopping and len(self._cib.members) < 2:
            return [CancelTimer(EXIT_TIMER), Exit(ExitCode.OK)]
        effects = self._sync.greet(names, has_node_left=bool(fallen)) + self._clients.notify_departure(fallen)
        term = CibVersion.of(self.document).admin_epoch
        effects += self._durability.commits.set_members(names, term, now, may_lead_alone=may_lead_alone)
        return self._durability.store_tickets() + effects

    def quorum(self, reachable: int, configured: int, *, is_quorate: bool) -> list[Effect]:
        """Record whether this partition has quorum, and how many nodes it has.

        `reachable` is the number of nodes in the current membership, and `configured` is the number in corosync.conf.
        Both exclude voting-only nodes.
        """
        effects = self._durability.commits.set_quorum(reachable, configured, is_quorate=is_quorate)
        self._durability.tickets.confirm_provisional()
        return self._durability.store_tickets() + effects

    def witness(self, state: WitnessState | None) -> list[Effect]:
        """Record which term the voter has stored. The state is None in a cluster without a voter."""
        return self._durability.commits.set_witness(state, CibVersion.of(self.document).admin_epoch)

    def peer_message(self, sender: str, element: etree._Element, now: float) -> list[Effect]:
        """Handle a message from a CIB manager in the cluster, taking ownership of the XML element."""
        effects = self._dispatch_peer_message(sender, element, now)
        return [*effects, ReportCaughtUp()] if self.peer_versions.check_caught_up(self.document) else effects

    def _dispatch_peer_message(self, sender: str, element: etree._Element, now: float) -> list[Effect]:
        """Dispatch a message by the rules in docs/protocols/daemons.md 2.3."""
        element.set("src", sender)
        op = element.get("cib_op", "")
        kind = operation_kind(op)
        if kind is None:
            return [
                LogLine("warning", f"ignored a CIB message from {sender}: operation {quote_for_log(op)} is not known")
            ]
        answered = element.get("cib_isreplyto")
        for_us = answered is not None and self._cib.is_us(answered)
        if (label := messages.read_repeat_label(element)) and self._cib.is_us(element.get("cib_delegated_from", "")):
            return self._repeat_message(label, element, now)
        if op == "cib_replace":
            return self._process_peer(sender, kind, element, answered or element.get("cib_delegated_from"), now)
        if op == "noop" and element.get(messages.COPY_NUMBER) is not None:
            return self._sync.transfers.handle_announcement(sender, element, self.document, self.peer_versions.behind)
        if op == "ping" and "cib_clientid" not in element.attrib and (label := receipts.read_label(element)):
            return self._durability.handle_receipt(sender, label, element)
        if op == "ping" and for_us:
            return self._sync.handle_ping_reply(sender, element)
        if op == "ping" and element.get("cib_ping_id") == messages.GREETING:
            return self._durability.merge_tickets(sender, element) + self._sync.handle_greeting(sender, element)
        if op == "noop" and element.find(ticket_records.TAG) is not None:
            return self._durability.merge_tickets(sender, element)
        if op == "cib_upgrade":
            return self._upgrade_message(sender, kind, element, for_us, now)
        if element.get("cib_update") == "true":
            return self._sync.request_resync()
        if op == "cib_shutdown_req":
            return self._shutdown_message(sender, for_us, answered)
        if for_us:
            return [] if kind.modifies else self._clients.deliver(element)
        if answered is not None:
            return []
        return self._process_peer(sender, kind, element, element.get("cib_delegated_from"), now)

    def _process_peer(
        self, sender: str, kind: OperationKind, element: etree._Element, delegated: str | None, now: float
    ) -> list[Effect]:
        """Execute a CIB request received over the cluster network, and reply to its client or peer if needed."""
        host = element.get("cib_host")
        op = element.get("cib_op", "")
        if host is not None and not self._cib.is_us(host):
            return []
        ours = delegated is not None and self._cib.is_us(delegated)
        if op in ("cib_sync", "cib_sync_one"):
            if self._cib.is_us(sender) and host is None:
                return []
            to = None if op == "cib_sync" else delegated or sender
            return [self._sync.transfers.begin(element, delegated or sender, to)]
        if kind.modifies:
            return self._modify(element, ours, now)
        rc, output, effects = self._read(element)
        if ours:
            return effects + self._clients.answer(element, rc, output)
        if host is not None or op == "ping":
            answer = messages.reply(element, rc, output)
            answer.set("cib_isreplyto", delegated or sender)
            effects.append(SendPeer(answer, delegated or sender))
        return effects

    def _repeat_message(self, label: str, element: etree._Element, now: float) -> list[Effect]:
        """Handle the delivery of this node's request to repeat a copy, or of the copy that answers it."""
        if element.get("cib_op") == "cib_replace":  # Pacemaker leaves its own name in `cib_host`
            return self._modify(element, False, now) + self._sync.pacemaker_copies.handle_answer(label)
        if self._cib.is_us(element.get("src", "")) and not self.peer_versions.behind:
            version = CibVersion.of(self.document)
            least = version._replace(num_updates=0) if self._sync.pacemaker_copies.is_binding(label) else version
            self._sync.transfers.expect(element.get("cib_host", ""), label, least)
        return []

    def _upgrade_message(
        self, sender: str, kind: OperationKind, element: etree._Element, for_us: bool, now: float
    ) -> list[Effect]:
        if element.get("cib_upgrade_rc") is not None:
            return self._clients.answer(element, -abs(integer(element.get("cib_upgrade_rc"))), None) if for_us else []
        if element.get("cib_schema_max") is not None:
            return self._process_peer(sender, kind, element, element.get("cib_delegated_from"), now)
        if not self.primary:
            return []
        order = messages.upgrade_command(element, element.get("cib_delegated_from") or sender)
        newest = newest_schema(self.document)
        trial = replace(CibRequest.of(element), options=CallOption.DRYRUN, schema_max=newest)
        rc = perform(self.document, trial, RequestContext(primary=True, groups=self._groups)).rc
        if rc:
            order.set("cib_isreplyto", order.get("cib_delegated_from", ""))
            order.set("cib_upgrade_rc", str(int(rc)))
            return [SendPeer(order, order.get("cib_delegated_from"))]
        order.set("cib_schema_max", upgrade_target(self.document.get("validate-with"), newest) or "")
        return [SendPeer(order, None)]

    # -- operations ------------------------------------------------------------------------------------------

    def _read(self, element: etree._Element) -> tuple[int, etree._Element | None, list[Effect]]:
        """Execute a request that does not modify the CIB, such as a query or a ping.

        Return the result code, any XML output, and the follow-up actions for the daemon to perform.
        """
        op = element.get("cib_op", "")
        if self._cib.status and op != "cib_schemas":
            return self._cib.status, None, []
        if op == "cib_query" and element.get("cib_section") == storage_report.XPATH:
            report = storage_report.StorageReport(
                self.node,
                self._durability.issuer.error,
                tuple(self._list_discarded()),
                self._durability.commits.partition.is_quorate,
                self._measure_stall(),
            )
            return Rc.OK, report.to_xml(), []
        if op == "cib_query":
            outcome = perform_query(self.document, CibRequest.of(element), RequestContext(groups=self._groups))
            if outcome.hidden is not None:
                element.set(messages.HIDDEN, outcome.hidden.name.lower())  # the reply repeats it
            return outcome.rc, outcome.output, []
        if op == "ping":
            return Rc.OK, messages.ping_response(element.get("cib_ping_id"), self._cib.digest(), self.document), []
        if op == "cib_schemas":
            known = next(element.iter("schema"), None)  # the requester's newest; we have none newer
            return (Rc.EPROTO if known is None else Rc.OK), etree.Element("schemas"), []
        if op == "cib_ismaster":
            return (Rc.OK if self.primary else Rc.EPERM), None, []
        if op in ("cib_master", "cib_slave"):
            return Rc.OK, None, self._set_primary(op == "cib_master")
        return Rc.OK, None, []

    def _set_primary(self, primary: bool) -> list[Effect]:
        if primary == self.primary:
            return []
        self.primary = primary
        self._sync.void_comparison()
        word = "now" if primary else "no longer"
        return [LogLine("info", f"{self.node} is {word} the primary CIB manager"), *self._durability.outrank_departed()]

    def _modify(self, element: etree._Element, ours: bool, now: float) -> list[Effect]:
        request = self._sync.transfers.heard(element, RequestContext(self._clock_text(now), groups=self._groups))
        if ours and (repetition := self._record_guard.handle_delivery(element)) is not None:
            return repetition
        if self._cib.status and not _replaces_whole_cib(request):
            return self._clients.answer(element, self._cib.status, None) if ours else []
        if request.op == "cib_apply_diff" and self._sync.skip_diff():
            return self._clients.answer(element, Rc.DIFF_RESYNC, None) if ours else []
        if request.op == "cib_apply_diff" and self.peer_versions.behind:  # nodes with a newer CIB would reject it
            refusal = self._clients.answer(element, Rc.DIFF_RESYNC, None) if ours else []
            return self._sync.request_resync() + refusal
        if self._durability.is_void_increment(element, request.source):
            return []
        # A clock that was set back must not suppress digests until it catches up.
        stale = self._patch_digest_at is None or not 0 <= now - self._patch_digest_at < _PATCH_DIGEST_SECONDS
        with_digest, behind = stale and request.section != "status", self.peer_versions.behind
        around = RequestContext(self._clock_text(now), self.primary, with_digest, self._groups, behind)
        self._sync.void_comparison()
        effects = self._sync.yield_to_copy(element, request)
        if is_copy := request.is_update and request.is_full_replace:
            request, report = self._durability.tickets.correct_copy(request)
            effects += report
        before = CibVersion.of(self.document)
        tickets: tuple[str, ...] = ()
        outcome = self._carry_out(self.document, request, around)
        if outcome.patch is not None and outcome.patch.get("digest") is not None:
            self._patch_digest_at = now
        if outcome.rc == Rc.OK and not request.options & CallOption.DRYRUN:
            if request.is_update and outcome.patch is not None and affects_digest(outcome.patch.findall("change")):
                versions = f"{CibVersion.of(self.document)} -> {CibVersion.of(outcome.document)}"
                effects.append(LogLine("info", f"replaced the local CIB with that of {request.source}: {versions}"))
            if is_copy:
                self.peer_versions.taken(CibVersion.of(outcome.document), CibVersion.of(self.document))
                effects += self._sync.repeat_unannounced(element, request, is_binding=False)
            tickets, stored = self._activate(element, request, outcome)
            effects += stored
        elif outcome.rc:
            text = f"{request.op} of {element.get('cib_clientname', 'a peer')} at {request.source} failed"
            level, why = ("warning", outcome.reason) if outcome.reason else ("info", rc_text(outcome.rc))
            effects.append(LogLine(level, f"{text}: {why} ({outcome.rc})"))
            if request.has_digest_mismatch:
                text = f"rejected CIB data from {request.source}: digest mismatch"
                effects.append(LogLine("warning", text))
        quiet = CallOption.DRYRUN | CallOption.INHIBIT_NOTIFY | CallOption.TRANSACTION
        if outcome.patch is not None and not request.options & quiet:
            effects += self._clients.notify(element, outcome.rc, outcome.patch)
        # A user who may not request a resync must not trigger one with a patch. The primary's next ping finds
        # differences.
        if outcome.rc == Rc.DIFF_RESYNC and not acl.applies_to(self.document, request.user):
            effects += self._sync.request_resync()
        if request.source == self.node:
            effects += self._sync.pacemaker_resyncs.handle_epoch_raised(
                element.get(messages.LIFTED_FOR, ""), outcome.rc, self.document
            )
        if outcome.rc == Rc.OLD_DATA:
            effects += self._sync.correct_stale_sender(request)
            if is_copy and is_chosen_by_dc(request, self.document):
                effects += self._sync.repeat_unannounced(element, request, is_binding=True)
        if ours:
            effects += self._durability.answer_change(element, request, outcome, before, tickets)
        return effects

    def _activate(
        self, element: etree._Element, request: CibRequest, outcome: CibOutcome
    ) -> tuple[tuple[str, ...], list[Effect]]:
        """Make a request's result the local CIB. Return the tickets that the request concerns, and the effects."""
        if is_replaced := _replaces_whole_cib(request):
            self._cib.status = 0
        previous = self.document
        if outcome.patch is not None:
            self._cib.activate(outcome.document)
        tickets: tuple[str, ...]
        if request.is_update and request.is_full_replace:
            tickets, effects = (), self._durability.tickets.record_copy(request.source)
        else:
            tickets, effects = self._durability.tickets.record_request(request), []
        effects += self._durability.record_change(element, request, outcome, previous)
        effects += self._durability.store_tickets()
        # Even without a local change: Pacemaker 2.1.5 counts some no-op changes, which puts its copy ahead.
        return tickets, [*effects, self._sync.schedule_comparison(is_replaced=is_replaced)]

    # -- durability ------------------------------------------------------------------------------------------

    def disk_written(self, serial: int, error: str = "") -> list[Effect]:
        """Handle the completion of a CIB disk write, which also covers all writes with lower serial numbers."""
        return self._durability.finish_write(serial, error)

    def snapshot_saved(self, term: int | None) -> list[Effect]:
        """Record the term of the unwritten CIB in the run directory, or None if there is none."""
        return self._durability.commits.term_reports.handle_snapshot(term)

    def resume(self, unwritten: etree._Element | None, tickets: TicketRecords | None, now: float) -> list[Effect]:
        """Start with what an earlier process on this running node left: a CIB that it had not stored, and tickets."""
        if unwritten is not None:
            self.document, self._cib.status = unwritten, 0
        if tickets is not None:
            self._durability.tickets.restore(tickets, now)
        if unwritten is None:
            return []
        return [self._durability.write(), *self.snapshot_saved(CibVersion.of(unwritten).admin_epoch)]

    # -- timers ----------------------------------------------------------------------------------------------

    def timer(self, name: str, now: float) -> list[Effect]:
        """Handle the expiry of timer `name`."""
        if name == EXIT_TIMER and self._cib.stopping:
            return [
                LogLine("warning", "no peer acknowledged this CIB manager's shutdown; exiting anyway"),
                Exit(ExitCode.OK),
            ]
        if name == SURVEY_TIMER:
            return self._sync.survey.finish()
        if name == REPEAT_TIMER:
            return self._sync.pacemaker_copies.expire()
        if name == TICK_TIMER:
            return self._durability.commits.tick()
        if name == SETTLE_TIMER:
            return self._durability.commits.settle() + self._durability.outrank_departed()
        return self._sync.request_digests() if name == DIGEST_TIMER else []

    # -- shutdown --------------------------------------------------------------------------------------------

    def shutdown(self, now: float) -> list[Effect]:
        """Begin a graceful exit of the CIB manager by notifying its peers.

        The daemon exits when the first peer replies, or after ten seconds. If it has no peers, it exits at once.
        """
        if self._cib.stopping:
            return []
        self._cib.stopping = True
        if len(self._cib.members) < 2:
            return [Exit(ExitCode.OK)]
        return [SendPeer(messages.exit_notification(), None), SetTimer(EXIT_TIMER, _EXIT_SECONDS)]

    def _shutdown_message(self, sender: str, for_us: bool, answered: str | None) -> list[Effect]:
        if answered is not None:
            return [CancelTimer(EXIT_TIMER), Exit(ExitCode.OK)] if for_us and self._cib.stopping else []
        answer = etree.Element("cib-reply", t="cib", cib_op="cib_shutdown_req", cib_callopt="0", cib_rc="0")
        answer.set("cib_isreplyto", sender)
        return [LogLine("info", f"the CIB manager of {sender} is shutting down"), SendPeer(answer, sender)]

    def check_invariants(self) -> None:
        """Raise AssertionError if the CIB manager's state is inconsistent."""
        self._cib.check_invariants()
        self._sync.check_invariants()


def _replaces_whole_cib(request: CibRequest) -> bool:
    """Return whether the request replaces or erases the whole CIB."""
    return request.op == "cib_erase" or request.is_full_replace
