"""The CIB manager of one node, without any I/O.

Design (docs/protocols/daemons.md 2):

- A modifying request is broadcast as it is and applied by every node, the sender too, when it comes back in the
  group's total order. So all copies stay equal down to attribute order, and no diff ever travels between nodes.
- The client's own node replies from its own processing of the broadcast. The reply to a change of the
  configuration or of a ticket waits until the change is safe (`commits.py`).
- The primary (set by the local controller) requests all digests five seconds after the last change and sends
  its whole CIB to a node that differs. It does not order the writes: the group does.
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
    timer(name, now)                        a timer has expired
    shutdown(now)                           stop gracefully; ends with Exit

Effects specific to this core: KeepDiscarded, NotifyClients, ReportCaughtUp, ReportTerm, WriteDisk.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from lxml import etree

from hashell.model.cib import acl
from hashell.model.cib.digest import digest_v2
from hashell.model.cib.document import CallOption, Rc, copy_tree, rc_text
from hashell.model.cib.feature_set import newest_schema
from hashell.model.cib.limits import find_message_violation
from hashell.model.cib.patchset import affects_digest
from hashell.model.cib.version import CibVersion, counter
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
from hashell.model.schema import upgrade_target
from hashell.model.values.scalars import integer
from hashell.model.witness import WitnessState
from hashell.stack.cib import admin_epoch, modify_epoch, patchset_checks, receipts, transactions
from hashell.stack.cib.commits import SETTLE_TIMER, TICK_TIMER, Commits, HeldChange
from hashell.stack.cib.digest_survey import SURVEY_TIMER, DigestSurvey
from hashell.stack.cib.effects import KeepDiscarded, NotifyClients, ReportCaughtUp, WriteDisk
from hashell.stack.cib.legacy_copies import REPEAT_TIMER, LegacyCopies, is_chosen_by_dc
from hashell.stack.cib.legacy_resyncs import LegacyResyncs
from hashell.stack.cib.peer_versions import PeerVersions
from hashell.stack.cib.restarts import Restart, find_lost_tickets, must_yield
from hashell.stack.cib.subscribers import LocalClient, group_subscribers
from hashell.stack.cib.term_reports import TermReports
from hashell.stack.cib.transfers import Transfers, read_copy_number
from hashell.stack.effects import AckClient, CancelTimer, Effect, Exit, LogLine, ReplyClient, SendPeer, SetTimer
from hashell.stack.wire.cib import messages, storage_report
from hashell.stack.wire.cib.history_filter import SKIP_HISTORY, HistoryFilter
from hashell.stack.wire.crmd.client_names import CONTROLLER_NAMES

DIGEST_TIMER, EXIT_TIMER = "digest", "exit"
_DIGEST_SECONDS = 5.0
_EXIT_SECONDS = 10.0
_PATCH_DIGEST_SECONDS = 60.0
_IGNORED_DIFFS = 5
_ADOPTION_PING = 2_000_000_000  # the ping id that asks whether the peers have adopted this node's CIB
#: Clients that write during a failover, which must not depend on a disk. Agents call crm_attribute when they promote.
_FAILOVER_CLIENTS = (*CONTROLLER_NAMES, "crm_attribute")
_NOTIFY_TYPES = ("cib_post_notify", "cib_pre_notify", "cib_update_confirmation", "cib_diff_notify", messages.LEFT)


def enables_watchdog_fencing(request: etree._Element, cib: etree._Element) -> bool:
    """Return whether a request enables watchdog self-fencing."""
    return read_watchdog_option_ms(request.iter("nvpair")) > 0 and not has_watchdog_fencing(CibQuery(cib))


def _no_groups(_user: str) -> tuple[str, ...]:
    return ()


class CibCore:
    """The CIB manager's state machine.

    If the CIB is unusable, `status` is a nonzero error code with which requests are answered. `is_provisional` means
    that the CIB loaded from disk has changes that a partition merge may still discard, and `has_changed_tickets` that
    this node may have revoked a ticket without a majority.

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
        groups: Callable[[str], tuple[str, ...]] = _no_groups,
        carry_out: Callable[[etree._Element, CibRequest, RequestContext], CibOutcome] = execute_request,
        unguarded: Callable[[], str] = str,
        is_provisional: bool = False,
        has_changed_tickets: bool = False,
        list_discarded: Callable[[], Sequence[str]] = tuple,
        measure_stall: Callable[[], int] = int,
    ) -> None:
        self.node = node
        self.document = document
        self.status = status
        self.primary = False
        self.clients: dict[str, LocalClient] = {}
        self.members: list[str] = []
        self.peer_versions = PeerVersions()
        self._restart = Restart(CibVersion.of(document))
        self._legacy_resyncs = LegacyResyncs()
        self._legacy_copies = LegacyCopies(node)
        self._history_filter = HistoryFilter()
        self._transfers = Transfers(node)
        self._survey = DigestSurvey(lambda request, output: self._answer(request, Rc.OK, output))
        self._commits = Commits(node, self._release, lambda: self.document)
        self._issuer = receipts.ReceiptIssuer()
        self._term_reports = TermReports(document)
        self._is_provisional = is_provisional
        self._has_changed_tickets = has_changed_tickets
        self._adoption_digests: dict[str, str | None] | None = None  #: by member, while that ping is unanswered
        self._list_discarded = list_discarded
        self._measure_stall = measure_stall
        self._knows_terms = {node}  #: members that raise terms themselves
        self._user_admin_epoch = 0
        self.stopping = False
        self._clock_text = clock_text
        self._groups = groups
        self._carry_out = carry_out
        self._unguarded = unguarded
        self._ping_number = 0
        self._ping_valid = False
        self._patch_digest_at: float | None = None
        self._diffs_to_ignore = 0
        self._digest_of: etree._Element | None = None
        self._digest = ""

    # -- clients ---------------------------------------------------------------------------------------------

    def client_opened(
        self, client_id: str, *, user: str = "root", privileged: bool = True, read_only: bool = False
    ) -> list[Effect]:
        """Register a new IPC client of the CIB manager.

        `privileged` allows the client to make requests on behalf of other users. `read_only` is true for clients of the
        `cib_ro` endpoint.
        """
        self.clients[client_id] = LocalClient(user, privileged, read_only)
        return []

    def client_closed(self, client_id: str, now: float) -> list[Effect]:
        """Forget a disconnected client. Its pending replies will be dropped."""
        self.clients.pop(client_id, None)
        return []

    def client_request(self, client_id: str, request_id: int, element: etree._Element, now: float) -> list[Effect]:
        """Handle a local client's request, taking ownership of `element`."""
        client = self.clients.get(client_id)
        if client is None:
            return [LogLine("warning", f"ignored a CIB request from unknown client {client_id}")]
        op = element.get("cib_op", "")
        if op == "register":
            client.name = element.get("cib_clientname") or client.name
            return [ReplyClient(client_id, request_id, messages.registration_reply(client_id))]
        if op == "cib_notify":
            return self._subscribe(client_id, client, request_id, element)
        kind = operation_kind(op)
        options = _options(element)
        if options & CallOption.SYNC_CALL:
            client.waiting[element.get("cib_callid", "")] = request_id
        self._add_client_identity(client_id, client, element)
        if kind is None or options & CallOption.TRANSACTION:
            why = "is not known" if kind is None else "may not be sent with the transaction option"
            log = LogLine(
                "warning", f"refused a CIB request from {client.name or client_id}: operation {quote_for_log(op)} {why}"
            )
            rc = Rc.EOPNOTSUPP if kind is None else Rc.EINVAL
            return [log, *self._answer(element, rc, None)]
        if reason := find_message_violation(element):
            log = LogLine("warning", f"refused {op} from {client.name or client_id} ({client.user}): {reason}")
            return [log, *self._answer(element, Rc.SCHEMA_VALIDATION, None)]
        if CibRequest.of(element).has_unsafe_xpath(self.document):
            log = LogLine("warning", f"refused {op} from {client.name or client_id}: it selects an attribute or /cib")
            return [log, *self._answer(element, Rc.EINVAL, None)]
        if kind.modifies and enables_watchdog_fencing(element, self.document) and (reason := self._unguarded()):
            log = LogLine("error", f"refused {op} from {client.name or client_id}: {reason}")
            return [log, *self._answer(element, Rc.EOPNOTSUPP, None)]
        if transactions.needs_splitting(self.document, element):
            return self._commit_split_transaction(element)
        host = element.get("cib_host")
        if not kind.local and (kind.modifies or (host and not self._is_us(host))):
            element.set("cib_delegated_from", self.node)
            modify_epoch.wrap_in_section(self.document, element)
            admin_epoch.update_saved_term(element, CibVersion.of(self.document), self._user_admin_epoch)
            return self._legacy_copies.forward(element, host)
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
            return self._answer(element, rc, None)
        for part in parts:
            part.set("cib_delegated_from", self.node)
        return [effect for part in parts for effect in self._legacy_copies.forward(part, None)]

    def _subscribe(self, client_id: str, client: LocalClient, request_id: int, element: etree._Element) -> list[Effect]:
        wanted = element.get("cib_notify_type", "")
        if wanted not in _NOTIFY_TYPES:
            return [AckClient(client_id, request_id, ExitCode.INVALID_PARAM)]
        client.notify[wanted] = element.get("cib_notify_activate", "0") not in ("0", "false")
        if wanted == "cib_diff_notify":
            client.skips_history = element.get(SKIP_HISTORY) == "true"
        return [AckClient(client_id, request_id, ExitCode.OK)]

    def _add_client_identity(self, client_id: str, client: LocalClient, element: etree._Element) -> None:
        """Add the client's identity to a request. Only a privileged client may name another user."""
        element.set("cib_clientid", client_id)
        element.set("cib_clientname", client.name or client_id)
        element.set("acl_target", client.user)
        if not (client.privileged and element.get("cib_user")):
            element.set("cib_user", client.user)
        element.set("src", self.node)

    def _process_local(
        self, client: LocalClient, kind: OperationKind, element: etree._Element, now: float
    ) -> list[Effect]:
        op = element.get("cib_op", "")
        if kind.privileged and client.read_only:
            return self._answer(element, Rc.EACCES, None)
        if op in ("cib_sync", "cib_sync_one"):
            return [self._transfers.begin(element, self.node, None if op == "cib_sync" else self.node)]
        if op == "ping" and element.get("cib_section") == messages.ALL_DIGESTS:
            if not client.privileged:  # a new survey would end that of the controller
                return self._answer(element, Rc.EACCES, None)
            return self._survey.begin(element, self.members)
        if op == "ping" and element.get("cib_section") == messages.COMMIT:
            if not client.privileged:  # it can raise the term
                return self._answer(element, Rc.EACCES, None)
            term = CibVersion.of(self.document).admin_epoch
            return self._commits.hold(HeldChange(messages.reply(element, Rc.OK, None), None, term))
        rc, output, effects = self._read(element, now)
        return effects + self._answer(element, rc, output)

    # -- peers -----------------------------------------------------------------------------------------------

    def peers(self, names: Sequence[str], now: float, fallen: Sequence[int] = ()) -> list[Effect]:
        """Handle CIB managers joining or leaving their process group, and announce the CIB version to new ones.

        `names` lists the current members. `fallen` has the ids of the nodes that left the cluster, which are reported
        to subscribed clients together with the CIB version. That version is the same on every remaining node, because
        all of them receive this event after the same CIB changes.
        """
        may_lead_alone = self._may_lead_alone()
        self._knows_terms &= {self.node, *names}
        self.members = list(names)
        self._adoption_digests = None
        self._issuer.answered.clear()
        self._transfers.retain_senders(() if fallen else names)  # a node that left may already be back
        if self.stopping and len(self.members) < 2:
            return [CancelTimer(EXIT_TIMER), Exit(ExitCode.OK)]
        version = CibVersion.of(self.document)
        new = self.peer_versions.members([name for name in names if name and not self._is_us(name)], version)
        for name in new:
            self._legacy_resyncs.forget(name)
        effects: list[Effect] = [SendPeer(self._build_greeting(version), name) for name in new]
        effects += self._survey.retain_members(names)
        effects += self._legacy_copies.handle_members(names, has_node_left=bool(fallen))
        curious = tuple(name for name, client in self.clients.items() if client.notify.get(messages.LEFT))
        if fallen and curious:
            effects.append(NotifyClients(curious, messages.nodes_left_notification(fallen, version)))
        return effects + self._commits.set_members(names, version.admin_epoch, now, may_lead_alone=may_lead_alone)

    def _may_lead_alone(self) -> bool:
        """Return whether a partition without a majority may raise `admin_epoch` so that its CIB wins a later merge.

        This is done only to protect the state of geo cluster tickets, which a restarted node's CIB lacks. The local CIB
        must be up to date. No member may run Pacemaker or an older hashell release, because such a member could never
        catch up with the new value.
        """
        has_tickets = self.document.find("status/tickets/*") is not None
        return has_tickets and not self.peer_versions.behind and self._knows_terms.issuperset(self.members)

    def quorum(self, reachable: int, configured: int, *, is_quorate: bool) -> list[Effect]:
        """Record whether this partition has quorum, and how many nodes it has.

        `reachable` is the number of nodes in the current membership, and `configured` is the number in corosync.conf.
        Both exclude voting-only nodes.
        """
        return self._commits.set_quorum(reachable, configured, is_quorate=is_quorate)

    def witness(self, state: WitnessState | None) -> list[Effect]:
        """Record which term the voter has stored. The state is None in a cluster without a voter."""
        current_term = CibVersion.of(self.document).admin_epoch
        return self._term_reports.handle_witness(state) + self._commits.set_witness(state, current_term)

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
        for_us = answered is not None and self._is_us(answered)
        if (label := messages.read_repeat_label(element)) and self._is_us(element.get("cib_delegated_from", "")):
            return self._repeat_message(label, element, now)
        if op == "cib_replace":
            return self._process_peer(sender, kind, element, answered or element.get("cib_delegated_from"), now)
        if op == "noop" and element.get(messages.COPY_NUMBER) is not None:
            return self._transfers.handle_announcement(sender, element, self.document, self.peer_versions.behind)
        if op == "ping" and "cib_clientid" not in element.attrib and (label := receipts.read_label(element)):
            return self._receipt_message(sender, label, element)
        if op == "ping" and for_us:
            return self._ping_reply(sender, element)
        if op == "ping" and element.get("cib_ping_id") == messages.GREETING:
            return self._handle_greeting(sender, element)
        if op == "cib_upgrade":
            return self._upgrade_message(sender, kind, element, for_us, now)
        if element.get("cib_update") == "true":
            return self._request_resync()
        if op == "cib_shutdown_req":
            return self._shutdown_message(sender, for_us, answered)
        if for_us:
            return [] if kind.modifies else self._deliver(element)
        if answered is not None:
            return []
        return self._process_peer(sender, kind, element, element.get("cib_delegated_from"), now)

    def _process_peer(
        self, sender: str, kind: OperationKind, element: etree._Element, delegated: str | None, now: float
    ) -> list[Effect]:
        """Execute a CIB request received over the cluster network, and reply to its client or peer if needed."""
        host = element.get("cib_host")
        op = element.get("cib_op", "")
        if host is not None and not self._is_us(host):
            return []
        ours = delegated is not None and self._is_us(delegated)
        if op in ("cib_sync", "cib_sync_one"):
            if self._is_us(sender) and host is None:
                return []
            to = None if op == "cib_sync" else delegated or sender
            return [self._transfers.begin(element, delegated or sender, to)]
        if kind.modifies:
            return self._modify(element, ours, now)
        rc, output, effects = self._read(element, now)
        if ours:
            return effects + self._answer(element, rc, output)
        if host is not None or op == "ping":
            answer = messages.reply(element, rc, output)
            answer.set("cib_isreplyto", delegated or sender)
            effects.append(SendPeer(answer, delegated or sender))
        return effects

    def _repeat_message(self, label: str, element: etree._Element, now: float) -> list[Effect]:
        """Handle the delivery of this node's request to repeat a copy, or of the copy that answers it."""
        if element.get("cib_op") == "cib_replace":  # Pacemaker leaves its own name in `cib_host`
            return self._modify(element, False, now) + self._legacy_copies.handle_answer(label)
        if self._is_us(element.get("src", "")) and not self.peer_versions.behind:
            version = CibVersion.of(self.document)
            least = version._replace(num_updates=0) if self._legacy_copies.is_binding(label) else version
            self._transfers.expect(element.get("cib_host", ""), label, least)
        return []

    def _deliver(self, element: etree._Element) -> list[Effect]:
        """Pass a reply on to the local client that made the request."""
        return self._to_client(element, element)

    def _upgrade_message(
        self, sender: str, kind: OperationKind, element: etree._Element, for_us: bool, now: float
    ) -> list[Effect]:
        if element.get("cib_upgrade_rc") is not None:
            return self._answer(element, -abs(integer(element.get("cib_upgrade_rc"))), None) if for_us else []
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

    def _read(self, element: etree._Element, now: float) -> tuple[int, etree._Element | None, list[Effect]]:
        """Execute a request that does not modify the CIB, such as a query or a ping.

        Return the result code, any XML output, and the follow-up actions for the daemon to perform.
        """
        op = element.get("cib_op", "")
        if self.status and op != "cib_schemas":
            return self.status, None, []
        if op == "cib_query" and element.get("cib_section") == storage_report.XPATH:
            report = storage_report.StorageReport(
                self.node,
                self._issuer.error,
                tuple(self._list_discarded()),
                self._commits.partition.is_quorate,
                self._measure_stall(),
            )
            return Rc.OK, report.to_xml(), []
        if op == "cib_query":
            outcome = perform_query(self.document, CibRequest.of(element), RequestContext(groups=self._groups))
            return outcome.rc, outcome.output, []
        if op == "ping":
            return Rc.OK, messages.ping_response(element.get("cib_ping_id"), self.digest(), self.document), []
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
        self._ping_valid = False
        word = "now" if primary else "no longer"
        return [LogLine("info", f"{self.node} is {word} the primary CIB manager"), *self._outrank_departed()]

    def _modify(self, element: etree._Element, ours: bool, now: float) -> list[Effect]:
        request = self._transfers.heard(element, RequestContext(self._clock_text(now), groups=self._groups))
        if self.status and not _replaces_whole_cib(request):
            return self._answer(element, self.status, None) if ours else []
        if request.op == "cib_apply_diff" and self._diffs_to_ignore and not self.primary:
            self._diffs_to_ignore -= 1
            return self._answer(element, Rc.DIFF_RESYNC, None) if ours else []
        if (
            request.op == "cib_apply_diff" and self.peer_versions.behind
        ):  # nodes with a newer CIB would reject the patch
            return [*self._request_resync(), *(self._answer(element, Rc.DIFF_RESYNC, None) if ours else [])]
        label = element.get(admin_epoch.ALLOWED_BY)
        if admin_epoch.is_increment(element) and label and (request.source, label) not in self._issuer.answered:
            return []
        if admin_epoch.is_for_other_copy(element, self.document):
            return []
        # A clock that was set back must not suppress digests until it catches up.
        stale = self._patch_digest_at is None or not 0 <= now - self._patch_digest_at < _PATCH_DIGEST_SECONDS
        with_digest, behind = stale and request.section != "status", self.peer_versions.behind
        around = RequestContext(self._clock_text(now), self.primary, with_digest, self._groups, behind)
        self._ping_valid = False
        effects = self._yield_to_copy(element, request)
        before = CibVersion.of(self.document)
        outcome = self._carry_out(self.document, request, around)
        if outcome.patch is not None and outcome.patch.get("digest") is not None:
            self._patch_digest_at = now
        if outcome.rc == Rc.OK and not request.options & CallOption.DRYRUN:
            if request.is_update and outcome.patch is not None and affects_digest(outcome.patch.findall("change")):
                versions = f"{CibVersion.of(self.document)} -> {CibVersion.of(outcome.document)}"
                effects.append(LogLine("info", f"replaced the local CIB with that of {request.source}: {versions}"))
            if request.is_update and request.is_full_replace:
                self.peer_versions.taken(CibVersion.of(outcome.document), CibVersion.of(self.document))
                effects += self._repeat_unannounced(element, request, is_binding=False)
            effects += self._activate(element, request, outcome)
        elif outcome.rc:
            text = f"{request.op} of {element.get('cib_clientname', 'a peer')} at {request.source} failed"
            level, why = ("warning", outcome.reason) if outcome.reason else ("info", rc_text(outcome.rc))
            effects.append(LogLine(level, f"{text}: {why} ({outcome.rc})"))
            if request.has_digest_mismatch:
                text = f"rejected CIB data from {request.source}: digest mismatch"
                effects.append(LogLine("warning", text))
        quiet = CallOption.DRYRUN | CallOption.INHIBIT_NOTIFY | CallOption.TRANSACTION
        if outcome.patch is not None and not request.options & quiet:
            effects += self._notify(element, outcome.rc, outcome.patch)
        # A user who may not request a resync must not trigger one with a patch. The primary's next ping finds
        # differences.
        if outcome.rc == Rc.DIFF_RESYNC and not acl.applies_to(self.document, request.user):
            effects += self._request_resync()
        if request.source == self.node:
            effects += self._legacy_resyncs.handle_epoch_raised(
                element.get(messages.LIFTED_FOR, ""), outcome.rc, self.document
            )
        if outcome.rc == Rc.OLD_DATA:
            effects += self._correct_stale_sender(request)
            if request.is_update and request.is_full_replace and is_chosen_by_dc(request, self.document):
                effects += self._repeat_unannounced(element, request, is_binding=True)
        if ours:
            effects += self._answer_change(element, request, outcome, before)
        return effects

    def _yield_to_copy(self, element: etree._Element, request: CibRequest) -> list[Effect]:
        """Set `num_updates` back if a higher value is all that would make this node reject a binding copy."""
        if self.primary or request.data is None or not self._legacy_copies.is_binding(read_copy_number(element)):
            return []
        theirs, ours = CibVersion.of(request.data), CibVersion.of(self.document)
        if theirs[:2] != ours[:2] or theirs >= ours or request.has_digest_mismatch:
            return []
        return self._set_version_back(element, theirs)

    def _set_version_back(self, cause: etree._Element, version: CibVersion) -> list[Effect]:
        former = CibVersion.of(self.document)
        self.document = messages.with_version(self.snapshot(), version)
        return self._notify(cause, Rc.OK, messages.reload_patch(former))

    def _repeat_unannounced(self, element: etree._Element, request: CibRequest, *, is_binding: bool) -> list[Effect]:
        """Request a peer's CIB again if its copy differs from the local CIB, and may lack changes.

        A hashell DC compares all digests after a join instead. A node that knows of a newer CIB waits for that one.
        """
        if read_copy_number(element) is not None or self.primary or self.peer_versions.behind:
            return []
        if request.source not in self.members or request.digest == self.digest():
            return []
        return self._legacy_copies.request(request.source, is_binding=is_binding)

    def _activate(self, element: etree._Element, request: CibRequest, outcome: CibOutcome) -> list[Effect]:
        kind = operation_kind(request.op)
        if _replaces_whole_cib(request):
            self._diffs_to_ignore = 0
            self.status = 0
        # Even without a local change: Pacemaker 2.1.5 counts some no-op changes, which puts its copy ahead.
        compare = SetTimer(DIGEST_TIMER, _DIGEST_SECONDS)
        previous, markers = self.document, (self._is_provisional, self._has_changed_tickets)
        if outcome.patch is not None:
            self.document, self._digest_of = outcome.document, None
        before, after = CibVersion.of(previous), CibVersion.of(self.document)
        effects = self._follow_term(element, before, after)
        if request.is_update and request.is_full_replace:
            effects += self._finish_merge(previous, request.source or "", is_replaced=outcome.config_changed)
        elif outcome.config_changed and element.get("cib_clientname") not in CONTROLLER_NAMES:
            self._is_provisional |= not self._commits.partition.has_majority
        if outcome.patch is not None and not request.is_update and not self._commits.partition.has_majority:
            self._has_changed_tickets |= patchset_checks.may_revoke_ticket(outcome.patch)
        writes = outcome.patch is not None and (outcome.config_changed or (kind is not None and kind.writes))
        if writes or before[:2] != after[:2] or markers != (self._is_provisional, self._has_changed_tickets):
            effects.append(self._write())
        return [*effects, compare]

    def _notify(self, element: etree._Element, rc: int, patch: etree._Element) -> list[Effect]:
        """Notify subscribed clients of a CIB change.

        Clients restricted by ACLs get only the version numbers, and must query the CIB for the content.
        """
        fully, partly = group_subscribers(self.clients, self.document, self._groups)
        notification = messages.notification(element, rc, patch)
        if rc == Rc.OK and not self._history_filter.admit(notification, patch):
            fully = tuple(name for name in fully if not self.clients[name].skips_history)
        effects: list[Effect] = [NotifyClients(fully, notification)] if fully else []
        if partly:
            effects.append(
                NotifyClients(partly, messages.notification(element, rc, messages.version_only_patch(patch)))
            )
        return effects

    def _answer(self, request: etree._Element, rc: int, output: etree._Element | None) -> list[Effect]:
        return self._to_client(request, messages.reply(request, rc, output))

    def _to_client(self, request: etree._Element, answer: etree._Element) -> list[Effect]:
        client_id = request.get("cib_clientid", "")
        client = self.clients.get(client_id)
        options = _options(request)
        if client is None or options & CallOption.DISCARD_REPLY:
            if client is not None:
                client.waiting.pop(request.get("cib_callid", ""), None)
            return []
        sync = bool(options & CallOption.SYNC_CALL)
        request_id = client.waiting.pop(request.get("cib_callid", ""), 0) if sync else 0
        return [ReplyClient(client_id, request_id, answer, sync)]

    # -- durability ------------------------------------------------------------------------------------------

    def disk_written(self, serial: int, error: str = "") -> list[Effect]:
        """Handle the completion of a CIB disk write, which also covers all writes with lower serial numbers."""
        return self._issuer.finish_write(serial, error) + ([] if error else self._term_reports.finish_write(serial))

    def restore_unwritten(self, document: etree._Element) -> list[Effect]:
        """Start with a CIB that an earlier process had not yet stored, in place of the one from the disk."""
        self.document, self.status = document, 0
        self._restart = Restart(CibVersion.of(document))
        return [self._write()]

    def _write(self) -> WriteDisk:
        # A revocation may have been applied before this node noticed that it was cut off.
        self._has_changed_tickets |= self._commits.holds_revocation and not self._commits.partition.has_majority
        serial = self._issuer.start_write()
        self._term_reports.start_write(serial, self.document)
        return WriteDisk(self.document, serial, self._is_provisional, self._has_changed_tickets)

    def _answer_change(
        self, element: etree._Element, request: CibRequest, outcome: CibOutcome, before: CibVersion
    ) -> list[Effect]:
        """Reply to a local client's CIB change.

        For a user's change to the configuration or a ticket, the reply waits until the change is safely replicated.
        """
        reply = messages.reply(element, outcome.rc, outcome.output)
        is_exempt = request.is_update or element.get("cib_host") or element.get("cib_clientname") in _FAILOVER_CLIENTS
        if outcome.patch is not None and not (is_exempt or outcome.rc or request.options & CallOption.DRYRUN):
            version = CibVersion.of(self.document)
            needs_disk = outcome.config_changed or version[:2] != before[:2]
            has_tickets = patchset_checks.touches_tickets(outcome.patch)
            if needs_disk or has_tickets:
                change = HeldChange(reply, outcome.patch, version.admin_epoch, needs_disk, has_tickets)
                return self._commits.hold(change)
        return self._to_client(element, reply)

    def _release(self, change: HeldChange) -> list[Effect]:
        effects: list[Effect] = []
        if change.patch is None:
            return self._deliver(change.reply)
        if caveat := change.reply.get(messages.CAVEAT):
            effects.append(LogLine("warning", f"a CIB change is in effect but may be lost: {caveat}"))
        if change.needs_disk and not self._is_provisional and not self._commits.partition.has_majority:
            self._is_provisional = True  # it was applied before this node noticed that it was cut off
            effects.append(self._write())
        return effects + self._deliver(change.reply)

    def _receipt_message(self, sender: str, label: str, element: etree._Element) -> list[Effect]:
        requester = element.get("cib_isreplyto")
        if requester is None:
            return [self._issuer.issue(sender, label, self.document, self._commits.partition.base_term)]
        return self._commits.receive(sender, label, receipts.read_receipt(element)) if self._is_us(requester) else []

    def _outrank_departed(self) -> list[Effect]:
        return self._commits.outrank_departed(self.document) if self.primary and not self.stopping else []

    def _follow_term(self, element: etree._Element, before: CibVersion, after: CibVersion) -> list[Effect]:
        """Track a change of `admin_epoch`, which hashell raises automatically to make a CIB win partition merges.

        An automatic increment triggers a recheck of which peers have a newer CIB. Any other change sets the baseline
        for later increments. A value set by a user also becomes the minimum for uploaded CIBs.
        """
        if after.admin_epoch == before.admin_epoch:
            return []
        self._restart.finish()
        if admin_epoch.is_increment(element):
            self.peer_versions.taken(after, before)  # otherwise a late greeting would set the version back
            return [
                LogLine(
                    "info",
                    f"the CIB's admin_epoch was automatically raised to {after.admin_epoch}, "
                    f"so that this partition's CIB takes precedence when partitions merge",
                )
            ]
        self._commits.partition.base_term = after.admin_epoch
        if element.get("cib_update") != "true":
            self._user_admin_epoch = after.admin_epoch
        return []

    def _finish_merge(self, previous: etree._Element, sender: str, *, is_replaced: bool) -> list[Effect]:
        """After a full CIB sync, check whether the client changes that still await a reply have survived.

        If the sync overwrote configuration changes made in a partition without a majority, also back up the old CIB,
        `previous`.
        """
        if not self.peer_versions.behind and (self._commits.partition.is_quorate or not self._is_us(sender)):
            self._restart.finish()
            self._has_changed_tickets &= self._is_us(sender)
        effects: list[Effect] = [KeepDiscarded(previous)] if is_replaced and self._is_provisional else []
        is_marked = self._is_provisional or self._has_changed_tickets
        if is_marked and not is_replaced and self._is_us(sender):  # the peers may have rejected it
            self._adoption_digests = {}
            effects.append(SendPeer(messages.ping(_ADOPTION_PING), None))
        elif is_replaced or self._commits.partition.has_majority:
            self._is_provisional = False
        if previous is not self.document and receipts.compute_fingerprint(previous) != receipts.compute_fingerprint(
            self.document
        ):
            self._commits.partition.base_term = CibVersion.of(self.document).admin_epoch
            effects += self._commits.recheck(self.document)
        return effects

    def _confirm_adoption(self, sender: str, digest: str | None) -> list[Effect]:
        """Record a member's CIB digest, to confirm that all members have adopted the CIB that this node sent.

        Adoption is confirmed when all digests match and the partition has a majority. The local CIB is then saved
        without the markers of changes that a partition merge could undo.
        """
        digests = self._adoption_digests
        if digests is None:
            return []
        digests[sender] = digest
        if not self._commits.partition.has_majority or any(digests.get(name, "") != digest for name in self.members):
            return []
        self._is_provisional = self._has_changed_tickets = False
        self._adoption_digests = None
        return [self._write()]

    def _correct_stale_sender(self, request: CibRequest) -> list[Effect]:
        """Send the local CIB to a peer whose rejected copy has a lower `admin_epoch`, before a DC acts on that copy."""
        sender = request.source
        if (
            request.data is None
            or not (request.is_update and request.is_full_replace)
            or not sender
            or self._is_us(sender)
        ):
            return []
        if CibVersion.of(request.data).admin_epoch >= CibVersion.of(self.document).admin_epoch:
            return []
        return [self._transfers.begin(messages.resync_request(sender), sender, sender)]

    # -- consistency -----------------------------------------------------------------------------------------

    def digest(self) -> str:
        """Return the version 2 digest of the current document, cached until it changes."""
        if self._digest_of is not self.document:
            self._digest_of, self._digest = self.document, digest_v2(self.document)
        return self._digest

    def _request_resync(self) -> list[Effect]:
        if self.primary:
            return []
        self._diffs_to_ignore = _IGNORED_DIFFS
        return [
            LogLine("notice", "the local CIB is out of sync; requesting a full copy from the peers"),
            SendPeer(messages.resync_request(self.node), None),
        ]

    def _handle_greeting(self, sender: str, greeting: etree._Element) -> list[Effect]:
        """Rank the local CIB against that of a new peer."""
        if greeting.get(messages.KNOWS_TERMS):
            self._knows_terms.add(sender)
        theirs, ours = CibVersion.of(greeting), self.peer_versions.get_version_at_join(sender)
        if ours is None:
            return []
        own_greeting = self._build_greeting(ours)
        is_peer_yielding = must_yield(greeting, own_greeting)
        self.peer_versions.await_version(sender, ours if is_peer_yielding else theirs)
        if is_peer_yielding:
            return []
        if must_yield(own_greeting, greeting):
            ours = min(ours, theirs._replace(epoch=theirs.epoch - 1))
        elif not self._has_changed_tickets and (tickets := find_lost_tickets(own_greeting, greeting)) is not None:
            return self._adopt_tickets(greeting, tickets)
        return self._compare(sender, greeting, theirs, ours)

    def _build_greeting(self, version: CibVersion) -> etree._Element:
        return self._restart.build_greeting(version, self.document, self._commits.partition.configured)

    def _adopt_tickets(self, greeting: etree._Element, tickets: etree._Element) -> list[Effect]:
        """Add a peer's tickets to the local CIB, which is newer and will replace the peer's, unless it has its own."""
        document = self.snapshot()
        status = document.find("status")
        if status is None or status.find("tickets") is not None:
            return []
        status.append(copy_tree(tickets))
        self.document = document
        return self._notify(greeting, Rc.OK, messages.reload_patch(CibVersion.of(document)))

    def _compare(
        self, sender: str, message: etree._Element, theirs: CibVersion, ours: CibVersion | None
    ) -> list[Effect]:
        """Mark the local CIB as outdated if a peer's configuration was newer at the time the peer joined."""
        if ours is None or theirs[:2] <= ours[:2]:
            return []
        self.peer_versions.mark_newer(sender, theirs)
        self._transfers.record_newer_version(theirs)
        effects: list[Effect] = [
            LogLine("info", f"the CIB of {sender} is newer (version {theirs}) than the local CIB (version {ours})")
        ]
        if CibVersion.of(self.document)[:2] >= theirs[:2]:  # by changes before this message, or after a restart
            effects += self._set_version_back(message, ours)
        return effects

    def _ping_reply(self, sender: str, element: etree._Element) -> list[Effect]:
        holder = element.find("cib_calldata")
        answer = holder.find("ping_response") if holder is not None else None
        if answer is not None and answer.get("cib_ping_id") == str(_ADOPTION_PING):
            return self._confirm_adoption(sender, answer.get("digest"))
        if answer is not None and self._survey.expects(answer):
            return self._survey.record(sender, answer)
        if answer is None or self._is_us(sender):
            return []
        root = answer.find("cib_calldata/cib")
        if root is not None and answer.get("cib_ping_id") == messages.GREETING:
            return self._answered(sender, element, root, answer.get("digest") == self.digest())
        current = self.primary and self._ping_valid and answer.get("cib_ping_id") == str(self._ping_number)
        if not current or answer.get("digest") == self.digest():
            return []
        version = CibVersion.of(root) if root is not None else None
        text = f"the CIB of {sender} differs: {version or 'unknown'} there, {CibVersion.of(self.document)} here"
        if version is not None and version > CibVersion.of(self.document):
            # Ours would be rejected as older, so distribute the peer's (a change overtook the copy sent in a join).
            spread = etree.Element("cib_command", t="cib", cib_op="cib_sync", cib_host=sender)
            spread.set("cib_delegated_from", self.node)
            return [LogLine("notice", f"{text}; requesting its CIB"), SendPeer(spread, sender)]
        ours = self._transfers.begin(messages.resync_request(sender), sender, sender)
        return [LogLine("notice", f"{text}; sending it the local CIB"), ours]

    def _answered(self, sender: str, answer: etree._Element, root: etree._Element, equal: bool) -> list[Effect]:
        """Start any CIB synchronization that a newly joined peer needs, based on the version in its ping reply.

        This is for peers that run Pacemaker or an older hashell release. They report their current CIB version, which
        may have advanced since they joined.
        """
        theirs, ours, then = (
            CibVersion.of(root),
            CibVersion.of(self.document),
            self.peer_versions.get_version_at_join(sender),
        )
        self.peer_versions.await_version(sender, theirs)
        if sender in self._legacy_resyncs:
            return self._legacy_resyncs.handle_version_reply(sender, theirs, self.document)
        peer_has_dc, has_dc = "dc-uuid" in root.attrib, "dc-uuid" in self.document.attrib
        if peer_has_dc and not has_dc:  # this node has just started, and requests may since have raised a stale epoch
            return self._compare(sender, answer, theirs, then)
        if peer_has_dc or not has_dc:
            return self._compare(sender, answer, theirs, ours)
        # The peer has just started and had no DC yet. One with its own DC would trust our status section.
        older = then is not None and theirs[:2] <= then[:2] and not equal
        return self._legacy_resyncs.begin(sender, self.document) if older and self.primary else []

    def timer(self, name: str, now: float) -> list[Effect]:
        """Handle the expiry of timer `name`."""
        if name == EXIT_TIMER and self.stopping:
            return [
                LogLine("warning", "no peer acknowledged this CIB manager's shutdown; exiting anyway"),
                Exit(ExitCode.OK),
            ]
        if name == SURVEY_TIMER:
            return self._survey.finish()
        if name == REPEAT_TIMER:
            return self._legacy_copies.expire()
        if name == TICK_TIMER:
            return self._commits.tick()
        if name == SETTLE_TIMER:
            self._commits.settle()
            return self._outrank_departed()
        if name != DIGEST_TIMER or not self.primary or self.status:
            return []
        self._ping_number += 1
        self._ping_valid = True
        return [SendPeer(messages.ping(self._ping_number), None)]

    # -- shutdown --------------------------------------------------------------------------------------------

    def shutdown(self, now: float) -> list[Effect]:
        """Begin a graceful exit of the CIB manager by notifying its peers.

        The daemon exits when the first peer replies, or after ten seconds. If it has no peers, it exits at once.
        """
        if self.stopping:
            return []
        self.stopping = True
        if len(self.members) < 2:
            return [Exit(ExitCode.OK)]
        return [SendPeer(messages.exit_notification(), None), SetTimer(EXIT_TIMER, _EXIT_SECONDS)]

    def _shutdown_message(self, sender: str, for_us: bool, answered: str | None) -> list[Effect]:
        if answered is not None:
            return [CancelTimer(EXIT_TIMER), Exit(ExitCode.OK)] if for_us and self.stopping else []
        answer = etree.Element("cib-reply", t="cib", cib_op="cib_shutdown_req", cib_callopt="0", cib_rc="0")
        answer.set("cib_isreplyto", sender)
        return [LogLine("info", f"the CIB manager of {sender} is shutting down"), SendPeer(answer, sender)]

    def _is_us(self, name: str) -> bool:
        return name.lower() == self.node.lower()

    def snapshot(self) -> etree._Element:
        """Return a copy of the CIB that the caller may modify."""
        return copy_tree(self.document)

    def check_invariants(self) -> None:
        """Raise AssertionError if the CIB manager's state is inconsistent."""
        assert self.document.tag == "cib" and self.document.getparent() is None
        assert all(self.document.get(name, "0").isdigit() for name in ("admin_epoch", "epoch", "num_updates"))
        self._transfers.check_invariants()
        assert 0 <= self._diffs_to_ignore <= _IGNORED_DIFFS
        assert not (self._ping_valid and not self._ping_number)
        assert self._digest_of is not self.document or self._digest == digest_v2(self.document)


def _replaces_whole_cib(request: CibRequest) -> bool:
    """Return whether the request replaces or erases the whole CIB."""
    return request.op == "cib_erase" or request.is_full_replace


def _options(element: etree._Element) -> CallOption:
    return CallOption(counter(element, "cib_callopt") & 0x7FFFFFFF)
