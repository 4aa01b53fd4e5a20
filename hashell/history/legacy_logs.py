"""Pattern-based recognition of events in the logs of Corosync, Pacemaker and hashell 1.0. Does no I/O.

These logs have no event ids. Only this module and `log_clues.py` parse log messages, and newly added events need no
pattern here.
"""

from __future__ import annotations

import re

from hashell.model.events import Event, EventId
from hashell.model.result_codes import (
    ExecStatus,
    OcfCode,
    describe_agent_result,
    describe_exec_status,
    describe_exit_code,
)

_IDS = r"\d+(?: \d+)*"
_INPUT = r"\b(?P<input>pe-(?:input|warn|error)-\d+)\b"
_FENCING = r"\b(?P<action>reboot|off|poweroff)'? (?:of|targeting) (?P<node>\S+)"
#: Before 1.1.8, `for` is followed by the requesting node and an id in brackets, which name no client.
_SUCCESS = r"for (?:\S+\[\S*\]|(?P<client>\S+))(?: succeeded|(?: .*)?: (?:OK|ok)\b)"
_TERMINATED = r"terminated \((?P<action>reboot|off|poweroff)\) by (?P<executor>.+?)"
_DETAILS = r"(?: \(ref=| \||$)"
#: Named groups become fields. The first match counts.
_PATTERNS = (
    (
        EventId.MEMBERSHIP_FORMED,
        re.compile(
            r"A new membership \((?P<ring>\S+)\) was formed"
            rf"(?:\. Members(?: joined: (?P<joined>{_IDS}))?(?: left: (?P<left>{_IDS}))?)?"
        ),
    ),
    (EventId.MEMBERS_FAILED, re.compile(rf"Failed to receive the leave message\. failed: (?P<node_ids>{_IDS})")),
    (
        EventId.TOKEN_LOST,
        re.compile(r"^(?=.*forming new configuration).*(?:received for |timed out \()(?P<elapsed_ms>\d+) ?ms"),
    ),
    (EventId.TOKEN_LOST, re.compile(r"forming new configuration")),
    (EventId.SYNCHRONIZED, re.compile(r"Completed service synchronization")),
    (EventId.LEASE_EXPIRED, re.compile(rf"Lost nodes are silent.*: (?P<node_ids>{_IDS})")),
    (EventId.QUORUM_LOST, re.compile(r"\b[Qq]uorum lost\b")),
    (EventId.QUORUM_GAINED, re.compile(r"\b[Qq]uorum (?:gained|acquired)\b")),
    (EventId.DC_ELECTED, re.compile(r"is now the DC\b|State transition S_ELECTION -> S_INTEGRATION")),
    (EventId.DC_IDLE, re.compile(r"S_TRANSITION_ENGINE -> S_IDLE")),
    (EventId.TRANSITION_STARTED, re.compile(rf"transition (?P<transition>\d+) with (?P<actions>\d+)(?:.*{_INPUT})?")),
    (EventId.TRANSITION_STARTED, re.compile(rf": Calculated transition(?:.*{_INPUT})?")),
    (EventId.TRANSITION_ENDED, re.compile(r"transition (?P<transition>\d+) (?:complete|stopped)")),
    (EventId.TRANSITION_ENDED, re.compile(rf"Source=.*{_INPUT}")),
    (EventId.TRANSITION_CALCULATED, re.compile(_INPUT)),
    (
        EventId.FENCING_REQUESTED,
        re.compile(r"equesting fencing \((?P<action>\w+)\) (?:of|targeting) (?:node )?(?P<node>\S+)"),
    ),
    (EventId.FENCING_REQUESTED, re.compile(r"Executing (?P<action>\w+) fencing operation \(\d+\) on (?P<node>\S+)")),
    (EventId.FENCING_CONFIRMED, re.compile(rf"{_FENCING} by a human {_SUCCESS}")),
    (EventId.FENCING_SUCCEEDED, re.compile(rf"{_FENCING} (?:by|on) (?P<executor>\S+) {_SUCCESS}")),
    (EventId.FENCING_CONFIRMED, re.compile(r"Peer (?P<node>\S+) was terminated \((?P<action>\w+)\) by a human")),
    (
        EventId.FENCING_SUCCEEDED,
        re.compile(rf"Peer (?P<node>\S+) was {_TERMINATED} (?:on behalf of (?P<client>\S+)|for \S+): OK"),
    ),
    (EventId.FENCING_CANCELLED, re.compile(r"fencing of (?P<node>\S+): it is back since")),
    (
        EventId.FENCING_FAILED,
        re.compile(rf"{_FENCING}(?: by (?P<executor>\S+))? for \S+ failed(?: \((?P<reason>.*)\))?"),
    ),
    (EventId.FENCING_FAILED, re.compile(rf"{_FENCING} .*\bfor \S+[@\[]\S+: (?!OK|ok)(?P<reason>[^|]*[^|\s])")),
    (
        EventId.FENCING_FAILED,
        re.compile(rf"Peer (?P<node>\S+) was not {_TERMINATED} (?:on behalf of|for) \S+: (?P<reason>.+?){_DETAILS}"),
    ),
)
_FAILOVER = re.compile(r"standing orders for the loss of (.+): \S+ starts (.+)")
_HASHELL_RESULT = re.compile(
    r"result of (\S+?)_(migrate_to|migrate_from|[a-z-]+)_(\d+) on (\S+): rc=(\d+)(?: status=(\d+))?(?: \((.*)\))?"
)
_KEY = r"(?P<resource>\S+?)_(?P<action>migrate_to|migrate_from|[a-z-]+)_(?P<interval>\d+)"
#: The results of operations since Pacemaker 1.1.15, since 1.1.12, and before. The oldest name no node.
_PACEMAKER_RESULTS = (
    re.compile(r"Result of (?P<action>[\w-]+) operation for (?P<resource>\S+) on (?P<node>\S+): (?P<result>.+)"),
    re.compile(rf"Operation {_KEY}: (?P<result>.+?) \(node=(?P<node>[^\s,]+),"),
    re.compile(rf"LRM operation {_KEY} \((?:call=[^)]*|\d+)\) (?P<result>.+)"),
)
#: Up to 2.0.3, the code comes first and its name is in parentheses.
_NUMBERED_RESULT = re.compile(r"(\d+) \((.*)\)")
_NAMED_RESULT = re.compile(r"((?i:master|promoted) \(failed\)|.*?)( after \S+)?(?: \((.*?)\)?)?")
#: The exit code and execution status for the name that any release gives to a result, in lower case.
_RESULT_CODES: dict[str, tuple[int, int]] = {
    **{describe_exec_status(status).lower(): (OcfCode.UNKNOWN_ERROR, status) for status in ExecStatus if status > 0},
    **{describe_exit_code(code).lower(): (code, ExecStatus.DONE) for code in (*range(10), 124, 190, 191, 193)},
    "error": (OcfCode.UNKNOWN_ERROR, ExecStatus.DONE),
    "unknown error": (OcfCode.UNKNOWN_ERROR, ExecStatus.DONE),
    "unimplemented feature": (OcfCode.UNIMPLEMENTED, ExecStatus.DONE),
    "master": (OcfCode.PROMOTED, ExecStatus.DONE),
    "master (failed)": (OcfCode.FAILED_PROMOTED, ExecStatus.DONE),
    "promoted (failed)": (OcfCode.FAILED_PROMOTED, ExecStatus.DONE),
    "ocf_degraded": (OcfCode.DEGRADED, ExecStatus.DONE),
    "ocf_degraded_master": (OcfCode.DEGRADED_PROMOTED, ExecStatus.DONE),
    "ocf_degraded_promoted": (OcfCode.DEGRADED_PROMOTED, ExecStatus.DONE),
    "ocf_timeout": (OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT),
    "not supported": (OcfCode.UNIMPLEMENTED, ExecStatus.NOT_SUPPORTED),
    "no executor connection": (OcfCode.UNKNOWN_ERROR, ExecStatus.NOT_CONNECTED),
}
_ACTIVE = (OcfCode.OK, OcfCode.PROMOTED, OcfCode.DEGRADED, OcfCode.DEGRADED_PROMOTED)
_AGENT_OUTPUT = re.compile(r"\S+ [A-Z]+: agent output of ")

#: Verbose levels of Pacemaker and Corosync. hashell writes its levels in capitals.
_IDLE = re.compile(r"\S+\s*\[\d+\]:?\s+(?:\(\S+\)\s+)?(?:info|debug|trace)\b")
_OTHERS = re.compile(r"(?:systemd|sshd|dbus|cron)\b")
#: Messages that Pacemaker logs at every start, election, transition or monitor, whatever the outcome.
_ROUTINE = re.compile(
    "|".join(
        (
            r"State transition S_(?!ELECTION -> S_INTEGRATION)",
            r"Initiating monitor|Result of monitor operation.*: OK|Result of probe operation.*: (?:OK|Not running)",
            r"Transition \d+ \(.*Incomplete=0,|schedulerd.*(?:Calculated transition|Configuration errors|recorded for)",
            r"Blind faith|No fencing will be done|Fencer successfully connected|Additional logging",
            r"Versions did not change",
            r"pacemaker-(?:based|attrd|fenced) .*(?:state is now|Starting|started|cluster layer)",
        )
    )
)
_EVENT = re.compile(
    r"result of |transition \d+ with [1-9]|fenc|stonith|quorum|lost|joined|left|failed|error|became|elected|"
    r"Result of |Initiating|State transition|Forming new|shut",
    re.IGNORECASE,
)
#: Actions, their results and fencing. The scheduler repeats its configuration warnings at every transition.
_STEP = re.compile(r"(?!.*schedulerd).*(?:[Rr]esult of|Initiating|fenc|expected '.*' but got)")
_INITIATED = re.compile(r"\b([\w.:-]+)_(?:start|stop|promote|demote|migrate_to|migrate_from)_0\b")
_OF_NODES = re.compile(r"(?i)fenc|stonith|lost|joined|left|quorum|became|elected|member|shut|standby|state is now")


def recognize_event(text: str) -> Event | None:
    """Return the event that a log message describes, if any."""
    if is_agent_output(text):
        return EventId.AGENT_OUTPUT.create()
    if result := _recognize_result(text):  # first, because an exit reason may look like any other message
        return result
    if found := _FAILOVER.search(text):
        return EventId.FAILOVER_STARTED.create(node=found[1], resources=found[2].replace(",", ""))
    for event_id, pattern in _PATTERNS:
        if found := pattern.search(text):
            return Event(event_id, {name: value for name, value in found.groupdict().items() if value})
    return None


def _recognize_result(text: str) -> Event | None:
    if found := _HASHELL_RESULT.search(text):
        resource, action, interval, node, rc, status, reason = found.groups("")
        result = describe_agent_result(int(rc), int(status or 0))
    elif "peration " in text and (found := next(filter(None, (p.search(text) for p in _PACEMAKER_RESULTS)), None)):
        resource, action, node = found["resource"], found["action"], found.groupdict().get("node", "")
        interval = found.groupdict().get("interval", "" if action == "monitor" else "0")
        action = "monitor" if action == "probe" else action
        result, rc, status, reason = read_result(found["result"].partition(" | ")[0].strip())
    else:
        return None
    return EventId.OPERATION_RESULT.create(
        resource=resource,
        action=action,
        interval_ms=interval,
        node=node,
        outcome=judge_result(int(rc), int(status or 0), is_probe=(action, interval) == ("monitor", "0"))
        if rc
        else "unknown",
        result=result,
        rc=rc,
        status=status,
        reason=reason,
    )


def read_result(text: str) -> tuple[str, str, str, str]:
    """Split Pacemaker's wording of a result into name, exit code, status and exit reason. Unknown codes are ""."""
    if numbered := _NUMBERED_RESULT.fullmatch(text):
        return numbered[2], numbered[1], "", ""
    named = _NAMED_RESULT.fullmatch(text)
    if named is None or named[1].lower() not in _RESULT_CODES:
        return text, "", "", ""
    name, timeout, reason = named.groups("")
    rc, status = _RESULT_CODES[name.lower()]
    return name + timeout, str(int(rc)), str(int(status) or ""), reason


def judge_result(rc: int, status: int, *, is_probe: bool) -> str:
    """Return the outcome of a finished operation: ok, cancelled or failed."""
    if status == ExecStatus.CANCELLED:
        return "cancelled"
    return "ok" if not status and (rc in _ACTIVE or (is_probe and rc == OcfCode.NOT_RUNNING)) else "failed"


def is_agent_output(text: str) -> bool:
    """Return whether a log line contains output from an agent."""
    return _AGENT_OUTPUT.match(text) is not None


def is_verbose(text: str) -> bool:
    """Check whether Pacemaker or Corosync logged a line below the level notice."""
    return _IDLE.match(text) is not None


def is_notable(text: str) -> bool:
    """Check whether a line reports a change or a failure, as opposed to routine work."""
    return bool(_EVENT.search(text)) and not (is_verbose(text) or _OTHERS.match(text) or _ROUTINE.search(text))


def is_step(text: str) -> bool:
    """Return whether a log line reports one of the actions executed in a scheduler transition."""
    return _STEP.match(text) is not None


def is_about_nodes(text: str) -> bool:
    """Check whether a line concerns membership, quorum or fencing."""
    return _OF_NODES.search(text) is not None


def find_changed_resources(text: str) -> list[str]:
    """Return the ids of the resources for which a log line initiates a change, such as a start or stop."""
    return _INITIATED.findall(text) if is_step(text) else []
