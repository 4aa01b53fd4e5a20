"""Lets a returning node's virtual IPs transmit again without a restart, if they have not failed over.

An address that is tied to a database or file system moves only after fencing, but its node's exclusion blocks it like
any other. Restarting it would restart everything that is ordered after it. The node therefore asks for clearance
(`clearance.py`), first from all members and then from the DC. An address that gets none is marked as failed.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import replace

from lxml import etree

from hashell.model.events import EventId
from hashell.model.operation import Operation
from hashell.model.result_codes import OcfCode
from hashell.ra.virtual_ip.address_guard import SILENCED
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import ResumeVirtualIps
from hashell.stack.crmd.executor.local_executor import LocalExecutor
from hashell.stack.crmd.failover.clearance import Answer, build_request
from hashell.stack.crmd.join.dc_side import RESUMES
from hashell.stack.effects import SetTimer

MONITOR_TIMER, REPLY_TIMER = "blocked-monitors", "resume-reply"
BLOCKED_REASON = "traffic blocked since the node was excluded from the membership"
# Seconds after the delivery of a request by which its addresses must be unblocked. Otherwise they are marked as failed.
_REPLY_TIMEOUT = 10.0
# Seconds by which a monitor's result "blocked" may precede the lease report, or follow the unblocking.
_MONITOR_SKEW = 1.0


class Resumption:
    """Asks whether this node's blocked addresses may transmit again, and unblocks or fails them."""

    def __init__(self, context: Context, lrm: LocalExecutor) -> None:
        self._ctx = context
        self._lrm = lrm
        self.resumed: dict[str, float] = {}  #: when each address was unblocked, since the latest exclusion
        self._blocked: list[str] = []
        self._is_verified = True  # the unblocking is known to have worked
        self._findings: list[Operation] = []  # monitor results that came before the report of the exclusion
        self._is_offered = False  # the latest DC answers requests
        self._asked_at: dict[str, float] = {}  # by reference, the requests since the latest exclusion
        self._dc_request = ""
        self._answers: dict[str, Answer] = {}  # by member

    def begin(self, addresses: Iterable[str]) -> None:
        """Record the address resources that an exclusion has blocked, and ask all members about them."""
        self._blocked, self._dc_request, self._is_verified = list(addresses), "", True
        self.resumed, self._asked_at, self._answers = {}, {}, {}
        if self._is_offered and (asked := [id for id in self._blocked if id not in self._ctx.input_preparer.covered]):
            self._send("crmd", asked)

    def keep(self, addresses: Iterable[str]) -> None:
        """Limit the resumption to these addresses, once it is known which others must be stopped."""
        self._blocked = [id for id in addresses if id not in self.resumed]

    def discard(self, resources: Collection[str]) -> None:
        """Give up resuming the addresses that are being stopped or started."""
        self._blocked = [id for id in self._blocked if id not in resources]

    def prepare_join(self, answer: etree._Element) -> None:
        """Mark the blocked addresses as failed before a join, if the DC that sent `answer` cannot clear them."""
        self._is_offered = answer.get(RESUMES) == "1"
        if not self._is_offered:
            self._fail_blocked()

    def ask_dc(self) -> None:
        """Ask the DC about the addresses that are still blocked."""
        if not self._is_offered:
            self._fail_blocked()
        elif self._blocked:
            self._dc_request = self._send("dc", self._blocked)

    def _send(self, system: str, addresses: Iterable[str]) -> str:
        message = build_request(self._ctx, system, addresses)
        reference = message.get("reference", "")
        self._asked_at[reference] = self._ctx.now
        self._ctx.send(message)
        # No message is delivered while the membership waits for a silent node.
        self._ctx.emit(SetTimer(REPLY_TIMER, _REPLY_TIMEOUT + self._ctx.loss_detection))
        return reference

    def handle_reply(self, message: etree._Element) -> None:
        """Unblock the addresses that all members or the DC have cleared. The DC's answer is final."""
        answer = Answer.parse(message)
        if answer.request not in self._asked_at:
            return
        if answer.members:
            self._answers[message.get("src", "")] = answer
            answers = [self._answers.get(name) for name in answer.members - {self._ctx.name}]
            if all(each is not None and each.members == answer.members for each in answers):
                self._resume(answer.cleared.intersection(*(each.cleared for each in answers if each)), answer.request)
        elif answer.request == self._dc_request:
            self._resume(answer.cleared, answer.request)
            self._fail_blocked()

    def _is_running(self, id: str) -> bool:
        state = self._lrm.state
        is_stopping = any(op.action == "stop" for _, op in state.operations_of(id))
        return id in state.resources and state.resources[id].active and not is_stopping

    def _resume(self, cleared: Collection[str], request: str) -> None:
        addresses = [id for id in self._blocked if id in cleared and self._is_running(id)]
        if not addresses:
            return
        self.discard(addresses)
        self.resumed |= dict.fromkeys(addresses, self._ctx.now)
        self._is_verified = False
        self._ctx.log(
            "notice",
            f"unblocking {', '.join(addresses)}: no other node took over while this node was away",
            EventId.LEASE_RESUMED.create(node=self._ctx.name, resources=" ".join(addresses)),
        )
        self._ctx.emit(ResumeVirtualIps(tuple(addresses), self._ctx.now - self._asked_at[request]))
        self._ctx.emit(SetTimer(REPLY_TIMER, _REPLY_TIMEOUT))

    def _fail_blocked(self) -> None:
        blocked, self._blocked, self._dc_request = self._blocked, [], ""
        for id in filter(self._is_running, blocked):
            self._lrm.mark_failed(self._lrm.state.resources[id], BLOCKED_REASON)

    def check(self, *, is_blocked: bool | None) -> None:
        """Mark the addresses as failed if they have had no clearance in time, or unblocking them has had no effect.

        `is_blocked` is whether the lease still blocks one of them, or None if that cannot be known yet.
        """
        if self._ctx.have_quorum and self._blocked and (self._dc_request or is_blocked is not None):
            self._fail_blocked()
        elif self._ctx.have_quorum and is_blocked is not None and not self._is_verified:
            self._blocked, self._is_verified = list(self.resumed) if is_blocked else [], True
            self._fail_blocked()
        if self._blocked or not self._is_verified:
            self._ctx.emit(SetTimer(REPLY_TIMER, _REPLY_TIMEOUT))

    def intercept(self, done: Operation) -> bool:
        """Take over a recurring monitor's finding that an address is blocked, and return whether `done` is one.

        Reporting it as a failure would restart an address that is about to resume.
        """
        if done.action in ("start", "stop"):
            self.discard([done.resource])
            self.resumed.pop(done.resource, None)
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
        return id in self._blocked or (id in self.resumed and self._ctx.now <= self.resumed[id] + _MONITOR_SKEW)

    def _report(self, done: Operation) -> None:
        if self._is_expected(done.resource):
            done.result = replace(done.result, rc=OcfCode.OK, reason="")
        self._lrm.result(done)
