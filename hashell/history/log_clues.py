"""Recognition of log messages that point to the cause of an incident. Does no I/O.

The patterns cover Pacemaker 1.1 to 3.0, Corosync 2 and 3, sbd, systemd and the kernel.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from enum import StrEnum
from typing import NamedTuple

from hashell.history.evidence import CHANGE, TROUBLE
from hashell.model.events import MARKER
from hashell.model.values.regular_expressions import compile_re2


class Sign(StrEnum):
    """What a log message is evidence of."""

    FENCING_REASON = "fencing-reason"  #: the scheduler's, with the fields node and reason
    FENCING_CLIENT = "fencing-client"  #: a request, with the fields client and node
    FENCING_ORDER = "fencing-order"  #: fencing is under way, for an unstated client; the default node is the logger
    SELF_FENCED = "self-fenced"
    NODE_GONE = "node-gone"  #: Pacemaker has noticed that a node left, cleanly or not
    NODE_JOINED = "node-joined"
    NODE_UNCLEAN = "node-unclean"  #: the DC did not expect a node to leave
    NODE_SHUTDOWN = "node-shutdown"  #: a node has asked to leave
    NODE_ID = "node-id"
    QUORUM_IGNORED = "quorum-ignored"
    REMOTE_FAILURE = "remote-failure"  #: the DC's account of an operation that failed on any node
    OLD_FAILURE = "old-failure"  #: the scheduler repeats it until it is cleaned up
    ACTIVE_TWICE = "active-twice"  #: the scheduler repeats it until the surplus copies have stopped
    AGENT_TIMEOUT = "agent-timeout"
    ATTRIBUTE = "attribute"
    RESCHEDULING = "rescheduling"  #: the DC's reason for a new transition, or the scheduler's for a restart
    STALL = "stall"
    TOKEN_WARNING = "token-warning"
    COROSYNC_EXIT = "corosync-exit"
    DAEMON_CRASH = "daemon-crash"
    OUT_OF_MEMORY = "out-of-memory"
    LOCKUP = "kernel-lockup"
    IO_ERROR = "io-error"
    LINK_DOWN = "link-down"
    RETRANSMISSION = "retransmission"
    HIGH_LOAD = "high-load"
    SBD = "sbd"
    BOOT = "boot"
    COROSYNC_START = "corosync-start"
    HOST_SHUTDOWN = "host-shutdown"
    CLUSTER_STOP = "cluster-stop"


class Reason(StrEnum):
    """Why the scheduler requires fencing. The values match its wording in any release."""

    REQUEST = "was requested"
    FAILURE = "failed there|resource failure"
    UNSEEN = "has not been seen"
    CONTROLLER = "process is no longer available|pending timed out"
    LOSS = "no longer part of|un-?expectedly down|is unclean|unrecoverable|thought to be active|unknown state|criteria"
    OTHER = ""


class Clue(NamedTuple):
    """A recognized message, with the named groups of its pattern."""

    sign: Sign
    fields: Mapping[str, str]


class ScheduledAction(NamedTuple):
    """An action on a resource, or the fencing of a node. Releases before 1.1.18 state no reason."""

    kind: str
    subject: str
    details: str = ""
    reason: str = ""
    is_blocked: bool = False


_KEY = r"(?P<resource>[\w.:-]+?)_(?P<action>migrate_to|migrate_from|[a-z]+)_(?P<interval>\d+)"
_KERNEL = r"^kernel\b.*"
#: Each pattern follows the strings of which a line must contain one. The first match counts.
_TABLE: tuple[tuple[Sign, tuple[str, ...], str], ...] = (
    (Sign.FENCING_REASON, ("will be fenced",),
     r"[Nn]ode (?P<node>\S+) will be fenced(?: \(.*?\))?(?::| because(?: of)?| to recover from) (?P<reason>.+)"),
    (Sign.FENCING_REASON, ("Fence (",), r"Fence \((?:reboot|off|poweroff)\) (?P<node>\S+) .*?'(?P<reason>.*)'"),
    (Sign.FENCING_CLIENT, ("wants to fence",),
     r"Client (?P<client>\S+) wants to fence \((?:reboot|off|poweroff)\) '?(?P<node>[^\s']+)"),
    (Sign.FENCING_ORDER, ("Scheduling ",), r"Scheduling [Nn]ode (?P<node>\S+) for (?:STONITH|fencing)"),
    (Sign.FENCING_ORDER, ("requesting that",), r"requesting that \S+ perform (?:reboot|off|poweroff) of (?P<node>\S+)"),
    (Sign.FENCING_ORDER, ("Received command",), r"^sbd\b.*Received command (?:reset|off|crashdump) from"),
    (Sign.SELF_FENCED, ("allegedly",), r"We were allegedly just fenced by"),
    (Sign.NODE_GONE, ("state is now lost",),
     r"Node (?P<node>[^\s\[(]+)(?:\[(?P<id>\d+)\] -)? state is now lost(?:.*nodeid=(?P<nodeid>\d+))?"),
    (Sign.NODE_JOINED, ("state is now member",), r"Node (?P<node>[^\s\[(]+)(?:\[\d+\] -)? state is now member"),
    (Sign.NODE_UNCLEAN, ("was not expected",), r"Stonith/shutdown of node (?P<node>\S+) was not expected"),
    (Sign.NODE_UNCLEAN, ("is unclean",),
     r"[Nn]ode (?P<node>\S+) is unclean(?::| because) .*(?:no longer part of|un-?expectedly down)"),
    (Sign.NODE_SHUTDOWN, ("shutdown request for", "shutdown of node", "do_shutdown of", "Setting shutdown["),
     r"(?:Creating shutdown request for |Scheduling shutdown of node |do_shutdown of (?:peer )?|"
     r"Setting shutdown\[(?=.*-> [1-9]))(?P<node>[^\s\]]+)"),
    (Sign.NODE_SHUTDOWN, ("for shutdown",), r"Scheduling Node (?P<node>\S+) for shutdown"),
    (Sign.QUORUM_IGNORED, ("uorum: Ignore",), r"On loss of (?:CCM )?[Qq]uorum: Ignore"),
    (Sign.NODE_ID, ("and/or uname",), r"with id=(?P<id>\d+) and/or uname=(?P<node>[^\s(]+) "),
    (Sign.REMOTE_FAILURE, ("but got",),
     rf"action \d+ \({_KEY} on (?P<node>\S+)\): expected '(?P<expected>.*?)' but got '(?P<result>.*?)'"),
    (Sign.REMOTE_FAILURE, ("vs. rc",),
     rf"Action \d+ \({_KEY}\) on (?P<node>\S+) failed \(target: (?P<expected>\d+) vs\. rc: (?P<rc>\d+)\)"),
    (Sign.REMOTE_FAILURE, ("Updating failcount",),
     r"Updating failcount for (?P<resource>\S+) on (?P<node>\S+) after failed (?P<action>\w+): rc=(?P<rc>\d+)"),
    (Sign.OLD_FAILURE, ("Processing failed",),
     r"Processing failed(?: op)? (?P<action>\w+) (?:for|of) (?P<resource>\S+) on (?P<node>[^\s:]+)"
     r"(?:: (?P<result>.+?)(?: \(\d+\))?(?: \|.*)?$)?"),
    (Sign.OLD_FAILURE, ("Processing failed",),
     r"Processing failed op (?P<resource>\S+?)_(?:last_failure|(?P<action>migrate_to|migrate_from|[a-z]+))_\d+ "
     r"on (?P<node>[^\s:]+): (?P<result>.+?)(?: \(-?\d+\))?$"),
    (Sign.OLD_FAILURE, ("was recorded for",),
     r"(?:Unexpected result \((?P<result>[^:]+?)(?:: (?P<reason>.*))?\) )?was recorded for (?P<action>\w+) of "
     r"(?P<resource>\S+) on (?P<node>[^\s:]+)(?: at (?P<time>[A-Z][a-z]{2} +\d+ \d\d:\d\d:\d\d))?"),
    (Sign.ACTIVE_TWICE, (" active on ",),  # up to 1.1.4, the agent precedes the id
     r"[Rr]esource (?:\w+::[^\s:]+:)?(?P<resource>\S+) (?:\(\S+\) )?(?:is|might be|may be|appears to be) "
     r"active on (?P<count>\d+) nodes"),
    (Sign.AGENT_TIMEOUT, ("timed out after",), rf"{_KEY}(?::\d+ -|\[\d+\]) timed out after (?P<ms>\d+) ?ms"),
    (Sign.STALL, ("not scheduled", "pause detected"),
     r"(?:main process was not scheduled(?: \(@\d+\))?|Process pause detected) for (?P<ms>\d+)"
     r"(?:.*threshold is (?P<threshold>\d+))?"),
    (Sign.TOKEN_WARNING, ("Token has not",), r"Token has not been received in"),
    (Sign.COROSYNC_EXIT, ("corosync.service",),
     r"(?<![\w-])corosync\.service: [Mm]ain process exited, code=(?:killed|dumped|exited, status=[1-9])"),
    (Sign.COROSYNC_EXIT, ("CPG API", "cluster layer", "orosync connection", "connection to Corosync"),
     r"Connection to the CPG API failed|Lost connection to (?:cluster layer|Corosync)|[Cc]orosync connection lost"),
    (Sign.DAEMON_CRASH, ("signal",),
     r"(?P<program>pacemaker-\w+|crmd|cib|lrmd|attrd|stonith-ng|pengine)(?:\[\d+\]| process \(\d+\)) "
     r"(?:was )?terminated with signal (?P<signal>\d+)"),
    (Sign.OUT_OF_MEMORY, ("ut of memory",), rf"{_KERNEL}ut of memory: Kill(?:ed)? process \d+ \((?P<program>.+?)\)"),
    (Sign.LOCKUP, ("lockup", "LOCKUP", "Kernel panic", "detected stall"),
     rf"{_KERNEL}(?:soft lockup - CPU|hard LOCKUP|Kernel panic - |detected stall)"),
    (Sign.IO_ERROR, ("I/O error", "blocked for more", "Failing path", "active paths: 0"),
     r"^(?:kernel|multipathd)\b.*(?:I/O error(?!, dev (?:fd|sr)\d)|"
     r"blocked for more than|Failing path|active paths: 0)"),
    (Sign.LINK_DOWN, ("ink is Down", "ink is down", "ink down", "ink Down", "any active interface"),
     rf"(?!.*\b(?:veth|vnet|virbr|docker|tap)\w){_KERNEL}(?:(?<!SATA )[Ll]ink (?:is )?[Dd]own|"
     r"without any active interface)"),
    (Sign.RETRANSMISSION, ("Retransmit List", "FAILED TO RECEIVE"), r"\[TOTEM *\] (?:Retransmit List|FAILED TO REC)"),
    (Sign.HIGH_LOAD, ("High CPU load",), r"High CPU load detected"),
    (Sign.SBD, ("sbd",),
     r"^sbd\b.*(?P<text>Rebooting system.*|No liveness for.*|Latency.*exceeded.*|Majority of devices lost.*)"),
    (Sign.BOOT, ("Linux version",), rf"{_KERNEL}Linux version \d"),
    (Sign.COROSYNC_START, ("Cluster Engine",),
     r"\[MAIN *\] Corosync Cluster Engine.*(?:starting up|started and ready)"),
    (Sign.HOST_SHUTDOWN, ("System is", "Power key"),
     r"^systemd-logind\b.*(?:System is (?:rebooting|powering down|halting)|Power key pressed)"),
    (Sign.CLUSTER_STOP, ("down Pacemaker", "Shutdown complete", "exiting normally", "Stopping Pace", "hut down by"),
     r"Shutt?ing down Pacemaker|"  # early releases of 1.1 misspell it
     r"^pacemakerd\b.*Shutdown complete|Engine exiting normally|Stopping Pacemaker High|"
     r"Node was shut down by a signal"),
    (Sign.ATTRIBUTE, ("Setting ",), r"Setting (?P<name>\w[\w.:-]*)\[(?P<node>\S+)\].*: \S+ -> (?P<value>\S+)"),
    (Sign.ATTRIBUTE, ("Sent update",), r"Sent update \d+: (?P<name>[\w.:-]+)=(?P<value>\S+)"),
    (Sign.RESCHEDULING, (" aborted", "new transition"),
     r"(?:Transition(?: \S+)? aborted(?: by|:)|a new transition:) (?P<text>.+?)(?: \| | \((?:\w+ )?cib=|$)"),
    (Sign.RESCHEDULING, ("Parameters to", "Forcing ", "migration threshold", "active orphan", " quorum"),
     r"(?P<text>Parameters to .+? changed|Forcing \S+ away from.*|\S+ cannot run on \S+ due to reaching .*|"
     r"active orphan \S+|We do not have quorum|lack of quorum|No quorum(?=: lost))"),
)  # fmt: skip
_PATTERNS = tuple((sign, words, re.compile(source)) for sign, words, source in _TABLE)
#: A line without any of these is neither a clue, nor a scheduled action, nor an event that an analysis uses.
_WORDS = (
    *(word for _, words, _ in _TABLE for word in words if word != "sbd"), " sbd[", " sbd:", MARKER, "peration ",
    "result of", "new membership", "leave message", "new configuration", "uorum lost",
    "uorum acquired", "uorum gained", "-> S_IDLE", "Calculated ", "fencing", "STONITH", "terminated (", "ctions:",
    "error output", "stderr", "ocf-exit-reason",
    "LogAction", " * ", "Start ", "Stop ", "Move ", "Migrate ", "Restart ", "Recover ", "Reload ", "omote ", "Demote ",
)  # fmt: skip
_VERBOSE = re.compile(r"\s(?:info|debug|trace): ")
_CLUSTER = ("pacemaker", "corosync", "crmd", "pengine", "stonith", "lrmd", "attrd", " cib", "sbd", "fence", "dlm_",
            "booth", "drbd", "[TOTEM", "[KNET", "[QUORUM", "[MAIN", ")[", "]: ERROR: ", "ocf:", "ocf-",
            MARKER)  # fmt: skip
_STACK = re.compile(r"(?:pacemaker|corosync|crmd|pengine|stonith|lrmd)")
_CALCULATED = re.compile(r"Calculated [Tt]ransition .*\b(pe-(?:input|warn|error)-\d+)")
_OPERATED = re.compile(r"Result of \w+ operation for \S+ on (\S+): |Operation \S+_\d+: .* \(node=([^\s,]+),")
_SCHEDULED = re.compile(
    r"^(?:pengine|pacemaker-schedul)\S*\s.*?(?:notice:|Actions?:|\*)\s+"
    r"(?:(?P<kind>Start|Stop|Move|Migrate|Restart|Recover|Reload|Promote|Demote|Re-promote) +"
    r"(?:resource )?(?P<id>[\w.:-]+)"
    r"(?:\s|#011)*\((?P<details>.*?)\)(?:.*?due to (?P<reason>.+?)(?: \(blocked\))?$)?|"
    r"Fence \((?:reboot|off|poweroff)\) (?P<node>\S+))"
)
_FENCING_SCHEDULED = re.compile(r"Scheduling [Nn]ode (\S+) for (?:STONITH|fencing)")


def build_relevance_test() -> Callable[[str], object]:
    """Return a test of whether a raw log line may matter to an analysis, which is much faster than parsing it."""
    words = "|".join(re.sub(r"([^\w ])", r"\\\1", word) for word in _WORDS)
    is_known = compile_re2(words).search
    is_suspect = compile_re2(f"{words}|(?i:{TROUBLE}|{CHANGE}|err|exception|warn|crit|emerg|alert|severe)").search

    def is_relevant(line: str) -> object:
        return is_known(line) if _VERBOSE.search(line, 0, 130) else is_suspect(line)

    return is_relevant


def recognize_clue(text: str) -> Clue | None:
    """Return the clue in a log message, if any."""
    for sign, words, pattern in _PATTERNS:
        for word in words:
            if word in text and (found := pattern.search(text)):
                return Clue(sign, found.groupdict(""))
    return None


def classify_reason(text: str) -> Reason:
    """Return the kind of reason that the scheduler gave for fencing."""
    return next(reason for reason in Reason if re.search(reason.value, text))


def mentions_cluster(text: str) -> bool:
    """Return whether a part of a log names any of the cluster's daemons, or has an agent's line."""
    return any(name in text for name in _CLUSTER)


def is_from_stack(text: str) -> bool:
    """Return whether Pacemaker or Corosync logged a message."""
    return _STACK.match(text) is not None


def read_calculated_input(line: str) -> str:
    """Return the name of the input if the line says that Pacemaker's scheduler calculated a transition, else ""."""
    return found[1] if "Calculated " in line and (found := _CALCULATED.search(line[:2000])) else ""


def read_operated_node(line: str) -> str:
    """Return the node on which an operation ran if the line reports its result, else ""."""
    return found[1] or found[2] if "peration " in line and (found := _OPERATED.search(line[:2000])) else ""


def read_scheduled_action(text: str) -> ScheduledAction | None:
    """Return the action that Pacemaker's scheduler logged in a message, if any."""
    if found := _SCHEDULED.match(text):
        if found["node"]:
            return ScheduledAction("Fence", found["node"])
        is_blocked = text.endswith(("(blocked)", "- blocked)"))
        return ScheduledAction(found["kind"], found["id"], found["details"], found["reason"] or "", is_blocked)
    return ScheduledAction("Fence", found[1]) if (found := _FENCING_SCHEDULED.search(text)) else None
