"""Explains an incident. A cause is confirmed only if a log line or a scheduler input states it."""

from __future__ import annotations

import math
import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import StrEnum

from hashell.analysis.incidents import Incident, Kind, Trigger
from hashell.analysis.remedies import translate_advice, translate_remedy
from hashell.analysis.replay import compare_input, load_input
from hashell.analysis.timeline import Evidence, Observation, Operation, Timeline
from hashell.history.evidence import Severity, Window, read_message
from hashell.history.log_clues import Reason, Sign, classify_reason
from hashell.history.log_parser import LogLine
from hashell.history.membership_changes import name_requester, read_fenced, read_joined
from hashell.model.diagnostics import HashellError
from hashell.model.events import EventId
from hashell.model.hints import Remedy
from hashell.model.quorum.survivor_record import START_ALONE_CLIENT
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.prediction.impact import format_name_list
from hashell.why import build_explanation
from hashell.why.explanation import LAST_RESORT, walk

_SLACK = 3.0  # seconds by which the order of two nodes' lines is uncertain
_UNKNOWN_TIMEOUT = 60.0  # assumed for the token or an operation, if the report does not reveal it
_BEFORE_RESTART = 900.0  # seconds before a boot in which a log's last words are evidence
_FASTEST_BOOT = 15.0  # seconds
#: The remedies that neither fence, delete nor overrule anything, and so are safe long after the incident.
_SAFE_REMEDIES = ("resource cleanup", "resource refresh", "resource clear", "node online", "cluster start", "why")
_REGAIN_QUORUM = "bring the missing nodes back; a quorum device would let fewer nodes keep quorum"
_MOST_EXPLAINED = 20  # resources in one incident
#: Host evidence, the most specific first: what it means for a node, and what to check.
_HOST_FAULTS = {
    Sign.OUT_OF_MEMORY: ("{node} ran out of memory and killed {program}", "find what used {node}'s memory"),
    Sign.LOCKUP: ("the kernel on {node} hung or panicked", "check {node}'s console log, crash dump and hypervisor"),
    Sign.COROSYNC_EXIT: ("Corosync on {node} exited unexpectedly", "look for a core dump, or for what killed it"),
    Sign.DAEMON_CRASH: ("{program} on {node} was killed by signal {signal}", "look for a core dump on {node}"),
    Sign.STALL: ("{node} stalled for {seconds} s", "look for a snapshot, live migration or overload of {node}"),
    Sign.HOST_SHUTDOWN: ("{node} was shut down while the cluster ran on it", "find who or what shut {node} down"),
    Sign.LINK_DOWN: ("a network link of {node} went down", "check {node}'s cable, interface and switch port"),
    Sign.SBD: ("sbd on {node} reported: {text}", "check {node}'s access to the sbd disks, and its quorum"),
    Sign.IO_ERROR: ("storage on {node} failed or hung", "check {node}'s disks and storage paths"),
    Sign.RETRANSMISSION: ("Corosync on {node} had to retransmit messages", ""),
    Sign.HIGH_LOAD: ("{node} was under high load", ""),
}  # fmt: skip
#: Fencing has these effects too, for example if the device only presses the power button.
_EFFECTS_OF_FENCING = (Sign.SBD, Sign.HOST_SHUTDOWN, Sign.COROSYNC_EXIT, Sign.LINK_DOWN)
_DEFAULT_TOKEN = 3.0  # seconds; the longest default of Corosync 2 and 3
_STALL_THRESHOLD = 0.8  # the part of the token timeout above which Corosync reports a stall
_CLUSTER_PROGRAM = re.compile(r"corosync|pacemaker(?:d|-.*)|crmd")
#: Pacemaker gives the state of a systemd unit as the exit reason.
_UNIT_STATES = ("inactive", "failed", "activating", "deactivating")
#: An agent that finds its service gone may report only that, which is the effect and not the cause.
_ONLY_GONE = re.compile(r"(?i)[^:;,]*(?:not running|is (?:down|stopped|dead)|died)\W*")
#: The kinds of reason from `why` that are the resource's own failure, rather than an obstacle to its recovery.
_OWN_FAILURES = (
    "failures",
    "failed",
    "failure-ban",
    "fatal-failure",
    "failed-stop",
    "consequence",
    "next",
    LAST_RESORT,
)
_INTENDED = ("target-role", "stopped", "stop-all", "orphan")
_NODE_STATES = ("unclean", "offline", "fencing", "joining", "shutdown")


class Certainty(StrEnum):
    CONFIRMED = "confirmed"  #: a scheduler input or log line states the cause
    LIKELY = "likely"  #: host evidence on the affected node, within the timeout that expired
    UNKNOWN = "unknown"


@dataclass(frozen=True)
class Cause:
    """One finding about an incident. `kind` is a stable identifier."""

    certainty: Certainty
    kind: str
    text: str
    evidence: tuple[Evidence, ...]
    advice: str = ""
    candidates: tuple[str, ...] = ()  #: if the cause is unknown


class Investigation:
    """The search for one incident's causes. `shell` selects the syntax of suggested commands."""

    def __init__(self, timeline: Timeline, incident: Incident, shell: str) -> None:
        self._timeline, self._incident, self._shell = timeline, incident, shell
        conf = next(filter(None, (place.conf for place in timeline.report.places)), None)
        # Corosync's default depends on its release, so only a configured token timeout is quoted.
        self._token = (conf.compute_token() or 0) / 1000 if conf and conf.value("totem.token") else 0.0
        self._exclusion = conf.compute_exclusion_time() / 1000 if conf else 0.0
        self.is_stranded = False  #: the scheduler found no way to recover a resource

    def find_causes(self) -> list[Cause]:
        """Return the causes: first what prevented recovery, then the others in order of time."""
        incident = self._incident
        of_nodes = [(incident.select(*Kind, node=node)[0].when, self._explain_node(node)) for node in incident.victims]
        cited = {each for _, cause in of_nodes for each in cause.evidence}
        of_resources: dict[tuple[str, str], tuple[float, Cause]] = {}
        for failure in incident.failures:
            key = (failure.resource, failure.action)
            if failure.evidence not in cited and key not in of_resources:
                of_resources[key] = (failure.when, self._explain_failure(failure))
        others = [cause for _, cause in sorted((*of_nodes, *of_resources.values()), key=lambda each: each[0])]
        obstacles = [*self._explain_failed_fencing(), *self._explain_quorum()]
        stranded = [*self._explain_stranded(has_obstacle=bool(obstacles))] or [*self._quote_scheduler()]
        found = [*map(self._explain_surplus_copy, incident.select(Kind.ACTIVE_TWICE)), *obstacles, *stranded, *others]
        return list({cause.text: cause for cause in found}.values())

    def _advise(self, advice: str) -> str:
        return translate_advice(advice, self._shell)

    # -- nodes ---------------------------------------------------------------------------------------------

    def _explain_node(self, node: str) -> Cause:
        incident = self._incident
        lost, scheduled = incident.first(Kind.LOST, node=node), incident.first(Kind.SCHEDULED, node=node)
        if request := self._find_outside_request(node, lost, scheduled):
            client = name_requester(request.detail)
            host = request.detail.partition("@")[2].partition(".")[0] or request.evidence.node
            text = f"{client} on {host} requested the fencing of {node}; the scheduler did not"
            advice = f"find who or what ran {client} on {host}: a user, a script, DLM or DRBD"
            if client == START_ALONE_CLIENT:
                advice = f"find why {node} was absent when {host} started; the option start-alone then fences it"
            return Cause(Certainty.CONFIRMED, "requested-fencing", text, (request.evidence,), advice)
        stop = next((each for each in incident.failures if each.node == node and each.action == "stop"), None)
        reason = classify_reason(scheduled.detail) if scheduled else None
        if scheduled and reason is Reason.REQUEST:
            text = f"the fencing of {node} was requested through its node attribute terminate"
            advice = "look in the shell histories and sudo logs for who requested it"
            return Cause(Certainty.CONFIRMED, "requested-fencing", text, (scheduled.evidence,), advice)
        if scheduled and reason is Reason.UNSEEN:
            text = f"{node} had not joined when the cluster started, so its state was unknown (startup-fencing)"
            advice = "start all nodes together, or enable wait_for_all in corosync.conf"
            return Cause(Certainty.CONFIRMED, "startup-fencing", text, (scheduled.evidence,), advice)
        if scheduled and reason is Reason.FAILURE:
            named = [each for each in incident.failures if each.node == node and each.when <= scheduled.when + _SLACK]
            named = [each for each in named if each.resource in scheduled.detail] or named
            failure = next((each for each in named if each.action == "stop"), named[-1] if named else None)
            if failure is None:
                text = f"a resource failed on {node} in a way that requires fencing ({scheduled.detail})"
                advice = f"look in {node}'s log for the failed operation, usually a stop"
                return Cause(Certainty.CONFIRMED, "failed-operation", text, (scheduled.evidence,), advice)
            return self._blame(failure, Certainty.CONFIRMED, scheduled.evidence)
        if scheduled and reason is Reason.OTHER:
            text = f"the scheduler required the fencing of {node}: {scheduled.detail}"
            return Cause(Certainty.CONFIRMED, "required-fencing", text, (scheduled.evidence,))
        if stop and not scheduled and (not lost or stop.when < lost.noticed):
            return self._blame(stop, Certainty.LIKELY, incident.select(*Kind, node=node)[-1].evidence)
        return self._explain_loss(node, lost, scheduled)

    def _find_outside_request(self, node: str, lost: Trigger | None, scheduled: Trigger | None) -> Trigger | None:
        """Return a fencing request by another client than the controller, if it came before any sign of trouble.

        DLM, DRBD and administrators also request fencing in response to a loss, which it then does not explain.
        """
        requests = self._incident.select(Kind.REQUESTED, Kind.FENCED, node=node)
        request = next((each for each in requests if each.detail), None)
        if request is None or not name_requester(request.detail):
            return None
        request = replace(request, when=requests[0].when)  # hashell names the client only in the result
        recent = self._timeline.lines_between(request.when - _UNKNOWN_TIMEOUT, request.when - _SLACK)
        start = max((line.when for line in recent if read_fenced(line)), default=request.when - _UNKNOWN_TIMEOUT)
        gone = self._timeline.find(start, request.when + 1, Sign.NODE_GONE)
        earlier = self._timeline.lines_between(start, request.when)
        is_late = (
            any(each.fields["node"] == node for each in gone)
            or any(line.match(EventId.TOKEN_LOST, EventId.MEMBERS_FAILED) for line in earlier)
            # An idle ring holds its token for a part of the timeout, so the node may have been alive a little longer.
            or (lost and min(lost.noticed, lost.since + _SLACK + (lost.noticed - lost.since) / 3) <= request.when)
            # The scheduler cannot have noticed the effect of the request yet.
            or (scheduled and scheduled.when <= request.when + (0 if lost else _SLACK))
        )
        return None if is_late else request

    def _blame(self, failure: Operation, certainty: Certainty, evidence: Evidence) -> Cause:
        """Return the cause of a fencing that a failed operation required."""
        cause = self._explain_failure(failure)
        kind = "failed-stop" if failure.action == "stop" else "failed-operation"
        text = f"{self._describe(failure)}; the cluster then has to fence the node"
        return Cause(certainty, kind, text, (*cause.evidence, evidence), cause.advice)

    def _explain_loss(self, node: str, lost: Trigger | None, scheduled: Trigger | None) -> Cause:
        anchor = lost or self._incident.select(*Kind, node=node)[0]
        anchor = anchor if anchor.operation is None else scheduled or self._incident.select(*Kind, node=node)[-1]
        if anchor.kind is Kind.RESTARTED:
            start, end = max(anchor.since - _UNKNOWN_TIMEOUT, anchor.when - _BEFORE_RESTART), anchor.when - 1
        elif lost and lost.noticed - lost.since > 0.5:
            start, end = lost.since - _SLACK, lost.when
        else:
            start, end = anchor.when - (self._exclusion + _SLACK if self._exclusion else _UNKNOWN_TIMEOUT), anchor.when
        reported = tuple(dict.fromkeys(each.evidence for each in (anchor, scheduled) if each))
        faults = self._timeline.find(start, end, *(set(_HOST_FAULTS) - {Sign.STALL}), node=node)
        # A node that stalls also finds that the others have left.
        faults += [each for each in self._find_stalls(start, end) if each.line.node in (node, anchor.evidence.node)]
        decisive = [each for each in faults if self._can_end_membership(each, is_member=not lost)]
        began = self._find_fencing_start(node, lost)
        decisive = [each for each in decisive if each.sign not in _EFFECTS_OF_FENCING or each.line.when < began]
        if decisive:
            return self._cite_host(min(decisive, key=lambda each: [*_HOST_FAULTS].index(each.sign)), reported)
        answers = self._timeline.lines_between(start, end) if lost and began == math.inf else []
        if answer := next((line for line in answers if line.field(EventId.FOUND_OFF, "node") == node), None):
            text = f"{node} lost its power or was switched off: its fence device reported it as off before the fencing"
            advice = f"check {node}'s BMC or hypervisor log for that time"
            return Cause(Certainty.LIKELY, "powered-off", text, (Evidence.of(answer), *reported), advice)
        if lost and began == math.inf and (view := self._find_opposite_view(node, lost)):
            text = f"the network between {node} and {lost.evidence.node} failed: both kept running and lost each other"
            advice = "check the cluster network and firewalls at that time; a second Corosync link would bridge this"
            return Cause(Certainty.LIKELY, "partition", text, (view, *reported), advice)
        lines = self._timeline.search({node, anchor.evidence.node}, Window(start, min(end, abs(began))))
        hints = {each.sign: each for each in faults}.values()
        candidates = [_describe_fault(each)[0] for each in hints]
        clients = {name_requester(one.detail) for one in self._incident.select(Kind.FENCED, Kind.REQUESTED, node=node)}
        candidates += [f"fencing that {client} requested" for client in sorted(clients) if client]
        reason = classify_reason(scheduled.detail) if scheduled else None
        if reason is Reason.CONTROLLER and not lost:
            text = f"Pacemaker on {node} stopped responding"
            candidates += ["a crash of Pacemaker", "Corosync was stopped before Pacemaker"]
        elif lost and (back := self._find_return(lost)):
            text = f"{node} lost contact and was back after {back.when - lost.when:.0f} s"
            text += ", but was fenced anyway" if self._incident.first(Kind.FENCED, node=node) else ""
            candidates += ["a brief network failure", "a stall of either host"]
            advice = "check the network and the hosts' load at that time; a longer token timeout would bridge this"
            evidence = (*map(Evidence.of, (*lines, back)), *reported)
            return Cause(Certainty.UNKNOWN, "node-loss", text, evidence, advice, tuple(candidates))
        else:
            text = {
                Kind.RESTARTED: f"{node} restarted without a shutdown",
                Kind.LOST: f"{node} stopped responding",
            }.get(Kind.LOST if scheduled else anchor.kind, f"{node} had to be fenced")
            candidates += ["power loss or reset", "a hang", "a network failure", "a crash of Corosync"]
            candidates += [] if lost or scheduled else ["a failed stop", "fencing on request"]
        if anchor.kind is Kind.RESTARTED or not (lost or scheduled):
            advice = f"add the other nodes' logs, which show whether and why they fenced {node}"
        elif self._timeline.covers(node, start):
            advice = f"a reset discards a log's last lines: check {node}'s BMC or hypervisor log, and its crash dumps"
        else:
            advice = f"add {node}'s system log for that time"
        evidence = (*map(Evidence.of, lines), *reported, *(Evidence.of(each.line) for each in hints))
        return Cause(Certainty.UNKNOWN, "node-loss", text, evidence, advice, tuple(candidates))

    def _find_return(self, lost: Trigger) -> LogLine | None:
        """Return the line in which a lost node rejoined before its fencing, and too soon to have rebooted."""
        fenced = self._incident.first(Kind.FENCED, node=lost.node)
        lines = self._timeline.lines_between(
            lost.when, min(lost.when + _FASTEST_BOOT, fenced.when if fenced else math.inf)
        )
        own = (line for line in lines if line.node == lost.evidence.node)
        return next((line for line in own if lost.node in self._timeline.names.of_ids(read_joined(line))), None)

    def _find_fencing_start(self, node: str, lost: Trigger | None) -> float:
        """Return the time from which a node's troubles may result from its fencing: never, if it was lost first."""
        first = self._incident.first(Kind.SCHEDULED, Kind.REQUESTED, Kind.FENCED, Kind.NOT_FENCED, node=node)
        if first is None or (lost and lost.noticed <= first.when):
            return math.inf
        return first.when if first.kind in (Kind.SCHEDULED, Kind.REQUESTED) else -math.inf

    def _find_token(self, stall: Observation) -> float:
        """Return the token timeout in seconds during a stall, or 0. It may have been raised before the report."""
        return int(stall.fields["threshold"] or 0) / 1000 / _STALL_THRESHOLD or self._token

    def _find_stalls(self, start: float, end: float, node: str = "") -> list[Observation]:
        """Return the stalls that overlap a period. Corosync logs each one when it is over."""
        stalls = self._timeline.find(start, end + _BEFORE_RESTART, Sign.STALL, node=node)
        return [each for each in stalls if each.line.when - int(each.fields["ms"]) / 1000 <= end]

    def _can_end_membership(self, fault: Observation, *, is_member: bool) -> bool:
        if fault.sign is Sign.STALL:
            return int(fault.fields["ms"]) / 1000 >= (self._find_token(fault) or _DEFAULT_TOKEN)
        if fault.sign is Sign.OUT_OF_MEMORY:
            return _CLUSTER_PROGRAM.fullmatch(fault.fields["program"]) is not None
        if fault.sign is Sign.DAEMON_CRASH:
            return is_member
        return fault.sign not in (Sign.IO_ERROR, Sign.RETRANSMISSION, Sign.HIGH_LOAD)

    def _cite_host(self, fault: Observation, reported: tuple[Evidence, ...], effect: str = "") -> Cause:
        text, advice = _describe_fault(fault)
        if fault.sign is Sign.STALL and (token := self._find_token(fault)) and not effect:
            text += f", longer than the {token:g} s token timeout"
        text = f"{effect}; at that time, {text}" if effect else text
        return Cause(Certainty.LIKELY, fault.sign.value, text, (Evidence.of(fault.line), *reported), advice)

    def _find_opposite_view(self, node: str, lost: Trigger) -> Evidence | None:
        """Return the line in which the lost node, still running, missed the token at the same time as the others."""
        for line in self._timeline.lines_between(lost.since, lost.when + _SLACK):
            if line.node == node != lost.evidence.node and line.match(EventId.TOKEN_LOST):
                return Evidence.of(line)
        return None

    def _explain_failed_fencing(self) -> Iterator[Cause]:
        for node in self._incident.victims:
            failed = self._incident.first(Kind.NOT_FENCED, node=node)
            fenced = self._incident.first(Kind.FENCED, node=node)
            # A node that was itself cut off and reset may only have lost the fence race.
            if (
                failed is None
                or failed.evidence.node in self._incident.victims
                or (fenced and fenced.when < failed.when)
            ):
                continue
            window = Window(failed.when - _UNKNOWN_TIMEOUT, failed.when + 1)
            errors = self._timeline.search(self._timeline.periods.keys() - {node}, window, 4)
            errors = [line for line in errors if read_message(line.text).origin != "stack"]  # those concern the loss
            messages = (read_message(line.text) for line in errors)
            reason = next((each.body for each in messages if each.origin == "fence-agent"), failed.detail)
            text = f"the fencing of {node} failed{' at first' if fenced else ''} ({reason or 'no reason was logged'})"
            text += "" if fenced else ", so its resources could not be recovered"
            advice = "repair the fence device"
            advice += (
                "" if fenced else f"; if {node} is still unclean, power it off and then confirm its fencing manually"
            )
            evidence = (*map(Evidence.of, errors), failed.evidence)
            yield Cause(Certainty.CONFIRMED, "failed-fencing", text, evidence, self._advise(advice))

    def _explain_quorum(self) -> Iterator[Cause]:
        incident = self._incident
        lost = [each for each in incident.select(Kind.NO_QUORUM) if each.node not in incident.victims]
        if lost:
            nodes = " and ".join(dict.fromkeys(each.node for each in lost))
            without = f" without {' and '.join(incident.victims)}" if incident.victims else " when other nodes left"
            text = f"{nodes} lost quorum{without}"
            yield Cause(Certainty.CONFIRMED, "quorum", text, (lost[0].evidence,), _REGAIN_QUORUM)

    # -- resources -----------------------------------------------------------------------------------------

    def _explain_surplus_copy(self, trigger: Trigger) -> Cause:
        name = trigger.detail
        text = f"the scheduler found {name} active on {trigger.places} at once, which can damage its data"
        advice = f"check {name}'s data; find what started it outside the cluster, such as a unit enabled at boot"
        for failure in self._incident.failures:
            if failure.resource == name and failure.action.startswith(("probe", "migrate")):
                text = (
                    f"the scheduler assumed that {name} was active on {trigger.places} after a failed {failure.action}"
                )
                advice = f"find whether {name} really ran twice; if so, check its data"
        return Cause(Certainty.CONFIRMED, "active-twice", text, (trigger.evidence,), advice)

    def _quote_scheduler(self) -> Iterator[Cause]:
        """Yield the reasons that the scheduler logged for blocking actions, and for stops without quorum."""
        stated: dict[tuple[str, str], list[Trigger]] = defaultdict(list)
        for trigger in self._incident.triggers:
            if (action := trigger.action) and (action.is_blocked or "quorum" in action.reason):
                deed = f"{'blocked' if action.is_blocked else 'ordered'} the {action.kind.lower()}"
                stated[deed, action.reason].append(trigger)
        for (deed, reason), same in stated.items():
            self.is_stranded = True
            names = format_name_list(list(dict.fromkeys(each.detail for each in same)))
            text = f"the scheduler {deed} of {names}" + f" due to {reason}" * bool(reason)
            near = self._timeline.find(same[0].when - 1, same[0].when + 1, Sign.RESCHEDULING)
            warnings = [Evidence.of(each.line) for each in near if "quorum" in each.fields["text"]][:1]
            kind, advice = ("quorum", _REGAIN_QUORUM) if warnings or "quorum" in reason else ("blocked", "")
            yield Cause(Certainty.CONFIRMED, kind, text, (*warnings, same[0].evidence), advice)

    def _find_window(self, failure: Operation) -> Window:
        """Return the time of an operation, or that since the previous run of a monitor."""
        is_timed = failure.seconds and failure.action != "monitor"
        start = failure.when - failure.seconds - (_SLACK if is_timed else _UNKNOWN_TIMEOUT)
        own = [each for each in self._incident.failures if each.resource == failure.resource]
        start = max((start, *(each.when for each in own if each.when < failure.when)))
        results = self._timeline.lines_between(start, failure.when - _SLACK)
        results = [line for line in results if line.field(EventId.OPERATION_RESULT, "resource") == failure.resource]
        starts = (line for line in results if line.field(EventId.OPERATION_RESULT, "action") == "start")
        start = max((start, *(line.when for line in starts)))
        end = min((failure.when + 1, *(failure.when for each in own if 0 < each.when - failure.when <= 1)))
        return self._timeline.build_window(start, end, failure.resource)

    def _describe(self, failure: Operation) -> str:
        what = f"the {failure.action} of {failure.resource}"
        if failure.status == ExecStatus.TIMEOUT:
            return f"{what} timed out on {failure.node}" + (f" after {failure.seconds:.0f} s" * bool(failure.seconds))
        return f"{what} on {failure.node} returned '{failure.result}'" + f" ({failure.reason})" * bool(failure.reason)

    def _explain_failure(self, failure: Operation) -> Cause:
        node, resource, text = failure.node, failure.resource, self._describe(failure)
        reasons = {each.reason for each in self._incident.failures} - {""}  # each is quoted with its own operation
        window = self._find_window(failure)
        lines = [
            line for line in self._timeline.search([node], window, 4) if read_message(line.text).body not in reasons
        ]
        evidence = (*map(Evidence.of, lines), failure.evidence)
        cleanup = f"then run `resource cleanup {resource}`"
        kills = self._timeline.find(window.start, failure.when, Sign.OUT_OF_MEMORY, node=node)
        own_kills = [each for each in kills if window.is_named_in(each.fields["program"])]
        if failure.status == ExecStatus.TIMEOUT:
            start = failure.when - (failure.seconds + _SLACK if failure.seconds else _UNKNOWN_TIMEOUT)
            faults = self._timeline.find(start, failure.when, Sign.IO_ERROR, Sign.LOCKUP, node=node) + own_kills
            if faults := faults or self._find_stalls(start, failure.when, node):
                return self._cite_host(faults[0], evidence, text)
            load = self._timeline.find(start - _UNKNOWN_TIMEOUT, failure.when, Sign.HIGH_LOAD, node=node)
            evidence += tuple(Evidence.of(each.line) for each in load[-1:])
            advice = f"find why {resource} or {node} was slow at that time; raise the timeout if such delays are normal"
            return Cause(Certainty.CONFIRMED, "timeout", text, evidence, advice)
        if failure.rc == OcfCode.NOT_INSTALLED or failure.status == ExecStatus.NOT_INSTALLED:
            advice = self._advise(f"install what {resource}'s agent needs on {node}; {cleanup}")
            return Cause(Certainty.CONFIRMED, "not-installed", text, evidence, advice)
        advice = self._advise(f"read {resource}'s own log on {node} for that time; {cleanup}")
        is_gone = failure.rc == OcfCode.NOT_RUNNING and failure.action == "monitor"
        has_reason = failure.reason not in ("", *_UNIT_STATES)
        if has_reason and not is_gone:
            advice = self._advise(f"correct that on {node}; {cleanup}")
            return Cause(Certainty.CONFIRMED, "agent-error", text, evidence, advice)
        if own_kills:
            return self._cite_host(own_kills[-1], evidence, text)
        if has_reason:
            return Cause(Certainty.LIKELY, "agent-error", text, evidence, advice)
        for line in lines:
            message = read_message(line.text, node)
            is_own = message.resource == resource or line.file in window.files or window.is_named_in(message.program)
            if is_own and message.severity >= Severity.TROUBLE and not _ONLY_GONE.fullmatch(message.body):
                author = "its agent" if message.origin.endswith("agent") else "it"
                text += f"; {author} logged: {message.body}"
                return Cause(Certainty.LIKELY, "agent-error", text, evidence, advice)
        candidates = ["it crashed", "it was stopped outside the cluster"] if is_gone else []
        return Cause(Certainty.UNKNOWN, "resource-failure", text, evidence, advice, tuple(candidates))

    def _explain_stranded(self, *, has_obstacle: bool) -> Iterator[Cause]:
        """Yield what kept resources from running elsewhere, according to the incident's last scheduler input."""
        incident = self._incident
        down = [each.resource for each in incident.outages if each.end is None or each.end > incident.end]
        inputs = [each for each in self._timeline.inputs if incident.start - 1 <= each.when <= incident.end]
        inputs = [each for each in inputs if each.node not in incident.victims and self._timeline.has_one_clock]
        # Without a node's log, the resources may have run in its partition.
        self.is_stranded = has_obstacle and all(node in self._timeline.periods for node in incident.victims)
        if not down or not inputs or (cib := load_input(saved := inputs[-1])) is None:
            return
        comparison = compare_input(self._timeline, saved)
        if comparison.differs:
            actions = "; ".join(sorted(map(str, comparison.logged or ()))) or "nothing"
            text = "hashell's scheduler does not reproduce Pacemaker's decision, so it cannot explain it"
            evidence = Evidence.about(saved, f"Pacemaker scheduled: {actions}")
            yield Cause(
                Certainty.UNKNOWN, "replay-differs", text, (evidence,), f"run crm_simulate -sx {saved.path.name}"
            )
            return
        found: dict[str, Cause] = {}
        is_planned = incident.is_planned
        ignored = (*_OWN_FAILURES, *_NODE_STATES, *(_INTENDED if is_planned else ()))
        for resource in () if has_obstacle else down[:_MOST_EXPLAINED]:
            try:
                answers = build_explanation(cib, resource).answers
            except HashellError:  # it was deleted
                continue
            stopped = [answer for answer in answers if answer.question == "stopped"]
            self.is_stranded = self.is_stranded or bool(stopped)
            for reason in walk(cause for answer in stopped for cause in answer.causes):
                if reason.because or reason.kind in ignored or reason.text in found:
                    continue
                is_ban = reason.id.startswith(("cli-ban-", "cli-prefer-"))
                text = (
                    f"{resource} could not {'run' if is_planned else 'be recovered'}: {reason.text}"
                    + f" [{reason.id}]" * bool(reason.id)
                )
                remedy = Remedy(reason.remedy)
                command = translate_remedy(remedy, self._shell) if remedy.is_any(*_SAFE_REMEDIES) else ""
                advice = f"run `{command}`" if command else f"review {reason.id}" * bool(reason.id)
                evidence = Evidence.about(saved, f"the scheduler finds no node for {resource}")
                kind = "ban" if is_ban else reason.kind
                found[reason.text] = Cause(Certainty.CONFIRMED, kind, text, (evidence,), advice)
        yield from found.values()


def _describe_fault(fault: Observation) -> tuple[str, str]:
    """Return what host evidence means, and what to check."""
    fields = {**fault.fields, "node": fault.line.node, "seconds": f"{int(fault.fields.get('ms', 0)) / 1000:.3g}"}
    text, advice = _HOST_FAULTS[fault.sign]
    return text.format(**fields), advice.format(**fields)
