"""Lets a returning node's virtual IPs transmit again without a restart, if they cannot have failed over.

An address that is tied to a database or file system moves only after fencing, but its node's exclusion blocks it like
any other. Restarting it would restart everything that is ordered after it. The node therefore asks the DC, which knows
every node's resources once the join is complete. An address that the DC does not clear is marked as failed.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import replace
from functools import partial

from lxml import etree

from hashell.model.agent_result_codes import OcfCode
from hashell.model.cluster_log_events import EventId
from hashell.model.fencing_lease_policy import find_covered
from hashell.model.fencing_lease_policy.resource_dependency_chains import Chains
from hashell.model.operation import Operation
from hashell.model.operation.history import may_be_promoted, was_active
from hashell.model.values.ids import base_name
from hashell.ra.virtual_ip.fencing_lease_registration import SILENCED
from hashell.stack.crmd.executor.local_resource_operations import LocalExecutor
from hashell.stack.crmd.join.dc_side import RESUMES
from hashell.stack.crmd.membership.peers import JoinPhase, Peer
from hashell.stack.crmd.shared_controller_state import Context
from hashell.stack.crmd.state_machine_outputs import ResumeVirtualIps
from hashell.stack.crmd.state_machine_tables import State
from hashell.stack.crmd.transition.in_flight_actions import InFlightTable
from hashell.stack.state_machine_outputs import SetTimer

REQUEST, REPLY = "resume_request", "resume_reply"
MONITOR_TIMER, REPLY_TIMER = "blocked-monitors", "resume-reply"
# Seconds after a request by which its addresses must be unblocked. Otherwise they are marked as failed.
_REPLY_TIMEOUT = 10.0
BLOCKED_REASON = "traffic blocked since the node was excluded from the membership"
# Seconds by which a monitor's result "blocked" may precede the lease report, or follow the unblocking.
_MONITOR_SKEW = 1.0
_SETTLED_STATES = (State.PE, State.TE, State.IDLE)


class Resumption:
    """The returning node's side: asks the DC about its blocked addresses, and unblocks or fails them."""

    def __init__(self, context: Context, lrm: LocalExecutor) -> None:
        self._ctx = context
        self._lrm = lrm
        self._blocked: list[str] = []
        self._resumed: dict[str, float] = {}  # when each address was unblocked
        self._findings: list[Operation] = []  # monitor results that came before the report of the exclusion
        self._is_offered = False  # the latest DC answers requests
        self._request = ""  # reference of the latest request
        self._asked_at = 0.0

    def begin(self, addresses: Iterable[str]) -> None:
        """Record which address resources are blocked. An answer to an earlier request no longer counts."""
        self._blocked, self._request, self._resumed = list(addresses), "", {}

    def discard(self, resources: Collection[str]) -> None:
        """Forget the addresses that are being stopped or started."""
        self._blocked = [id for id in self._blocked if id not in resources]
        self._resumed = {id: time for id, time in self._resumed.items() if id not in resources}

    def prepare_join(self, answer: etree._Element) -> None:
        """Mark the blocked addresses as failed before a join, if the DC that sent `answer` cannot clear them."""
        self._is_offered = answer.get(RESUMES) == "1"
        if not self._is_offered:
            self._finish(())

    def ask(self) -> None:
        """Ask the DC whether the blocked addresses may transmit again."""
        if not self._is_offered:
            self._finish(())
        elif self._blocked:
            message = self._ctx.request(REQUEST, "crmd", "dc", origin="resume", payload=_encode(self._blocked))
            self._request, self._asked_at = message.get("reference", ""), self._ctx.now
            self._ctx.send(message)
            self._ctx.emit(SetTimer(REPLY_TIMER, _REPLY_TIMEOUT))

    def check(self, *, is_blocked: bool | None) -> None:
        """Mark the addresses as failed if the DC has not answered, or if unblocking them has had no effect.

        `is_blocked` is whether the lease still blocks one of them, or None if that cannot be known yet.
        """
        if not self._ctx.have_quorum or (is_blocked is None and not self._request):
            if self._request or self._resumed:
                self._ctx.emit(SetTimer(REPLY_TIMER, _REPLY_TIMEOUT))
        elif self._request:
            self._finish(())
        elif not self._blocked:
            self._blocked = list(self._resumed) if is_blocked else []
            self._finish(())

    def handle_reply(self, message: etree._Element) -> None:
        """Unblock the addresses that the DC has cleared, and mark the others as failed."""
        if self._request and message.get("request") == self._request:
            self._finish(_decode(message))

    def _finish(self, cleared: Collection[str]) -> None:
        blocked, self._blocked, self._request = self._blocked, [], ""
        state, resumed = self._lrm.state, []
        for id in blocked:
            resource = state.resources.get(id)
            if resource is None or not resource.active or any(op.action == "stop" for _, op in state.operations_of(id)):
                continue
            if id in cleared:
                resumed.append(id)
            else:
                self._lrm.mark_failed(resource, BLOCKED_REASON)
        self._resumed = dict.fromkeys(resumed, self._ctx.now)
        if resumed:
            self._ctx.log(
                "notice",
                f"unblocking {', '.join(resumed)}: no other node took over while this node was away",
                EventId.LEASE_RESUMED.create(node=self._ctx.name, resources=" ".join(resumed)),
            )
            self._ctx.emit(ResumeVirtualIps(tuple(resumed), self._ctx.now - self._asked_at))

    def intercept(self, done: Operation) -> bool:
        """Take over a recurring monitor's finding that an address is blocked, and return whether `done` is one.

        Reporting it as a failure would restart an address that is about to resume.
        """
        if done.action in ("start", "stop"):
            self.discard([done.resource])
        if not done.interval_ms or done.result.reason != SILENCED:
            return False
        if self._is_expected(done.resource):
            self._report(done)
        else:
            self._findings.append(done)
            self._ctx.emit(SetTimer(MONITOR_TIMER, _MONITOR_SKEW))
        return True

    def report_findings(self) -> None:
        """Report the monitor results that have waited for the lease report."""
        findings, self._findings = self._findings, []
        for done in findings:
            self._report(done)

    def _is_expected(self, id: str) -> bool:
        return id in self._blocked or (id in self._resumed and self._ctx.now <= self._resumed[id] + _MONITOR_SKEW)

    def _report(self, done: Operation) -> None:
        if self._is_expected(done.resource):
            done.result = replace(done.result, rc=OcfCode.OK, reason="")
        self._lrm.result(done)


class ResumptionCheck:
    """The DC's side: answers each request from the CIB, once all members have reported their resources."""

    def __init__(self, context: Context, in_flight: InFlightTable) -> None:
        self._ctx = context
        self._in_flight = in_flight
        self._requests: dict[str, etree._Element] = {}  # the latest of each node

    def handle_request(self, message: etree._Element) -> None:
        self._requests[message.get("src", "")] = message
        self.proceed()

    def proceed(self) -> None:
        """Read the CIB for the waiting requests, unless a join is in progress or quorum is missing."""
        if self._requests and self._is_settled():
            self._ctx.cib("cib_query", None, None, 0, partial(self._answer, dict(self._requests)))

    def _is_settled(self) -> bool:
        members = (peer for peer in self._ctx.peers.all() if peer.member)
        return self._ctx.state in _SETTLED_STATES and self._ctx.have_quorum and all(map(_has_reported, members))

    def _answer(self, requests: dict[str, etree._Element], rc: int, cib: etree._Element | None) -> None:
        if not self._is_settled():
            return
        ctx = self._ctx
        starting = self._in_flight.find_conflicting_starts(ctx.peers.active_names(), ctx.now)
        for name, request in requests.items():
            peer = ctx.peers.get(name)
            if self._requests.get(name) is not request:
                continue
            del self._requests[name]
            if peer is None or not peer.active:
                continue
            asked = [id for id in _decode(request) if (peer.name, id) not in starting]
            cleared = find_resumable(cib, peer.node_id, asked) if not rc and cib is not None else []
            extra = {"request": request.get("reference", "")}
            reply = ctx.request(REPLY, "dc", "crmd", to=name, origin="resume", payload=_encode(cleared), extra=extra)
            ctx.send(reply, to=name)


def _has_reported(peer: Peer) -> bool:
    """Return whether a member has sent its operation history, in a completed or a deferred join."""
    has_deferred = peer.phase is JoinPhase.NONE and peer.expected == "pending"
    return peer.active and (peer.phase is JoinPhase.CONFIRMED or has_deferred)


def find_resumable(cib: etree._Element, node_id: int, addresses: Collection[str]) -> list[str]:
    """Return those of a node's address resources that cannot have failed over, nor anything that they are tied to.

    An address that the lease covers is never included, because a failover plan starts it without the DC.
    """
    configuration = cib.find("configuration")
    if configuration is None:
        return []
    chains, covered = Chains(configuration), find_covered(cib)
    here, elsewhere = set[str](), set[str]()
    for state in cib.iterfind("status/node_state"):
        for history in filter(was_active, state.iterfind("lrm/lrm_resources/lrm_resource")):
            name = base_name(history.get("id", ""))
            clone = chains.cloned.get(name)
            if clone is None or (chains.query.is_promotable(clone) and may_be_promoted(history)):
                (here if state.get("id") == str(node_id) else elsewhere).add(name)
    # A bundle's history does not show which of its replicas the address belongs to.
    doubtful = (here & elsewhere) | {id for id, element in chains.primitives.items() if element.tag == "bundle"}
    own = (id for id in addresses if id in chains.primitives and id in here and id not in covered)
    return [id for id in own if doubtful.isdisjoint(chains.find_connected([id]))]


def _encode(resources: Iterable[str]) -> etree._Element:
    element = etree.Element("addresses")
    element.extend(etree.Element("resource", id=id) for id in resources)
    return element


def _decode(message: etree._Element) -> list[str]:
    return [element.get("id", "") for element in message.iter("resource")]
