"""Ranks the log lines around a failure or a node loss, for `why` and `analyze`. Does no I/O.

No cause is recognized here. A line ranks by how directly it concerns the resource, by its severity, and by whether it
also occurs in healthy periods.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections.abc import Collection, Iterable, Mapping
from enum import IntEnum
from typing import NamedTuple

from hashell.history.log_parser import LogLine
from hashell.model.events import EventId

LOOKBACK = 120.0  #: seconds before a window in which a line may still show the cause
_AFTERMATH = 300.0  # seconds around any failure that do not count as healthy
_COINCIDENCE = 5.0  # seconds from the best line within which a line that only just qualifies may be related
_NEAR_NODE = {"fence-agent": 4, "host": 2, "stack": 1}
_LEAST_SCORE, _WIDEST_GAP = 3, 5
#: The vocabulary of failures and of interventions, for lines without a level. Both are valid in RE2.
TROUBLE = (
    r"\b(?:errors?|fail(?:s|ed|ing|ures?)?|fatal|can ?not|can't|could ?n[o']t|unable|denied|refus\w+|reject\w+|invalid|"
    r"no (?:such|space|route|active|response|longer)|timed? ?out|expired|exceed\w+|exhausted|too (?:many|long|large)|"
    r"(?:is|was|are|does|did|has|will) ?n[o']t|not (?:found|permitted|running|responding|allowed)|missing|unknown|bad|"
    r"wrong|un(?:reachable|available|expected\w*|healthy)|corrupt\w*|killed|killing|segfault|segmentation|dumped|"
    r"crash\w*|abort\w*|panic|out of|read-only|busy|in use|is full|lost|(?:is|link) down|faulty|blocked|hung|stuck|"
    r"split.brain|mismatch\w*|conflict\w*|duplicate|retransmit|outdated|stale|broken|status=[1-9]\d*)\b"
)
CHANGE = (
    r"\b(?:stopping|shut(?:ting)? ?down|signal|sig(?:term|kill|int)|terminat\w+|reboot\w*|u?n?mounting|umount|"
    r"deactivated|removed|delet\w+|exit(?:ing|ed)|carrier|(?:time|clock) (?:\w+ )*(?:change|step|jump)\w*|command=)"
)
_TROUBLE = re.compile(rf"(?<![/_.-])(?i:{TROUBLE})(?![=/_-]|\.\w)|\w(?:Error|Exception)\b")
_CHANGE = re.compile(CHANGE, re.IGNORECASE)
_LEVELS = "emerg|alert|crit|critical|fatal|panic|severe|err|error|warn|warning|notice|note|info|debug|trace"
_LEVEL = re.compile(rf"(?<![\w/.-])(?:(?i:{_LEVELS})(?=[:\]>]| +\[[A-Z])|(?:{_LEVELS.upper()})\b)\W?\s*")
_PROGRAM = re.compile(r"(?:/(?:[^\s:\[(]*/)?)?([^\s:\[(]*)(?:\(([\w.:-]+)\))?:?\s*(?:\[\d+\])?:?\s*")
_KEY = r"([\w.:-]+?)_(?:migrate_to|migrate_from|[a-z]+)_\d+"
#: The prefixes with which executors, controllers and fencers relay an agent's output.
_RELAYED = re.compile(
    rf"agent output of {_KEY}: | {_KEY}(?::\d+(?::stderr)?|\[\d+\] error output|@\S+ output) \[ |"
    r"RA output: \((\S+):\w+:stderr\) |\b(fence_\w+)\[\d+\]:? (?:error output|stderr):? \[ "
)
#: These daemons mostly log their reaction to a failure.
_MANAGER = re.compile(r"pacemaker|crmd|pengine|schedulerd|tengine|cib|attrd|lrmd|stonith")
_STACK = re.compile(r"corosync|membership|hashell|sbd|booth|dlm|heartbeat|openais|crm[_-]|fenced|cman|qdisk|ccm")
_COROSYNC = re.compile(r"\[(?:TOTEM|KNET|QUORUM|VOTEQ|MAIN|CPG|QB) *\]")
_HASHELL = re.compile(r"[a-z-]+\[\d+\] (?:NOTICE|WARNING|ERROR|CRITICAL): ")
#: Older agents do not name their resource, and on standard error no agent names itself.
_OCF_LOG = re.compile(r"(?:[\w-]+\[\d+\]:\s+)?(?:ERROR|WARNING): \S")
_HOST = re.compile(r"kernel|multipath|iscsi|drbd|lvm|watchdog|NetworkManager|dhclient|systemd-(?:logind|networkd|oomd)")
_REACTION = re.compile(
    r"Failed with result|Failed to start |entered failed state|has no active links|[Tt]ransition \S* ?aborted|"
    r"NOTICE: \w+ of \S+ failed on |WARNING: Failure of \w+ of |\[\d+ lines omitted\]"
)
#: sudo logs the scripts with which hashell inspects a node, whose text mentions resources and failures.
_OWN_SCRIPT = re.compile(r"COMMAND=\S*sh -c '?cd; PATH=|: \(command continued\) ")
_VAGUE = ("", "ocf", "heartbeat", "pacemaker", "service", "systemd", "server", "rsc", "res", "true", "false", "yes")
#: The programs behind the agents that are named otherwise.
_PROGRAMS = {"pgsql": "postgres", "pgsqlms": "postgres", "mysql": "mariadb", "galera": "mariadb mysql",
             "apache": "httpd", "virtualdomain": "libvirt qemu", "nfsserver": "nfs rpc", "exportfs": "nfs"}  # fmt: skip


class Severity(IntEnum):
    ROUTINE = 0
    CHANGE = 1  #: something was stopped or removed
    WARNING = 2
    TROUBLE = 3  #: worded like an error, without that level
    ERROR = 4
    FATAL = 5


_SEVERITIES = {
    **dict.fromkeys(("emerg", "alert", "crit", "critical", "fatal", "panic"), Severity.FATAL),
    **dict.fromkeys(("severe", "err", "error"), Severity.ERROR),
    **dict.fromkeys(("warn", "warning"), Severity.WARNING),
}


class Message(NamedTuple):
    """The parts of a log line's text."""

    origin: str  #: agent, fence-agent, manager, stack (the cluster's other daemons), host or other
    resource: str  #: whose agent wrote it, if that is known
    severity: Severity
    body: str
    program: str

    @property
    def pattern(self) -> str:
        """The words that repeats of this message share, in any log."""
        body = re.sub(r"^\w+_\w+:\s", "", self.body.partition(" | ")[0])
        return " ".join(re.findall(r"\b(?![a-f]{1,2}\b)[^\W\d]+\b", body))[:120]


class Window(NamedTuple):
    """The period in which a failure arose. Without `resource`, it is that of a node's loss or fencing."""

    start: float
    end: float
    resource: str = ""
    words: Collection[str] = ()  #: from `list_words`
    files: Collection[str] = ()  #: the logs that only this service writes

    def is_named_in(self, text: str) -> bool:
        """Return whether a text mentions the resource, its program or its files."""
        escaped = (re.escape(word) + ("" if len(word) > 3 else "d?(?![a-z0-9])") for word in self.words)
        return bool(self.words) and re.search(rf"(?<![a-z])(?:{'|'.join(escaped)})", text, re.IGNORECASE) is not None


def read_message(text: str, node: str = "") -> Message:
    """Determine the origin and the severity of a log line. Older controllers put `node` before a resource's id."""
    text = text.replace("ocf-exit-reason:", "ERROR: ")
    head = _PROGRAM.match(text)
    assert head is not None  # every part is optional
    program, resource, body = head[1], head[2] or "", text[head.end() :]
    if program.lower() in _LEVELS.split("|"):  # the line names no program
        body = text
    origin = "other"
    if _MANAGER.match(program) or (program == "hashelld" and _RELAYED.search(text)):
        origin = "manager"
        if relayed := _RELAYED.search(text.replace("\t", " ")):
            origin = "fence-agent" if relayed[4] else "agent"
            program, resource = relayed[4] or "", relayed[1] or relayed[2] or relayed[3] or ""
            resource = resource.removeprefix(f"{node}-") if re.search(r":\d+ \[ $", relayed[0]) else resource
            body = text[relayed.end() :].removesuffix("]").strip().removesuffix("\\n")
    elif program.startswith(("fence_", "external/")):
        origin = "fence-agent"
    elif _STACK.match(program) or _COROSYNC.search(text) or _HASHELL.match(text):
        origin = "stack"
    elif (program and resource) or _OCF_LOG.match(text):
        origin = "agent"
    elif _HOST.match(program):
        origin = "host"
    level = ""
    if label := _LEVEL.search(body, 0, 80):
        level = label[0].rstrip(":]> \t").lower()
        if origin != "host" and body[label.end() :]:
            body = body[label.end() :]
    severity = _SEVERITIES.get(level, Severity.ROUTINE)
    is_verbose = level in ("debug", "trace") or (level == "info" and origin == "manager")
    if not is_verbose and _TROUBLE.search(body.partition(" | ")[0]):
        severity = max(severity, Severity.WARNING if level in ("info", "note") else Severity.TROUBLE)
    elif not is_verbose and _CHANGE.search(body):
        severity = max(severity, Severity.CHANGE)
    return Message(origin, resource.partition(":")[0], severity, body, program)


def list_words(resource: str, agent: str = "", params: Mapping[str, str] | None = None) -> frozenset[str]:
    """Return the words by which logs may refer to a resource: its id, agent, program, paths and addresses."""
    name = agent.rpartition(":")[2].lower()
    words = {*re.split(r"[_-]", resource), *re.split(r"[@.-]", name), *_PROGRAMS.get(name, "").split()}
    for key, value in (params or {}).items():
        if re.fullmatch(r"/\S+|[\d.]{7,}", value) or key in ("nic", "vgname", "drbd_resource"):
            words.add(value.rpartition("/")[2] if value.startswith("/dev/") or "bin" in key else value)
    return frozenset(word.lower() for word in (resource, *(w for w in words if len(w) > 2 and w not in _VAGUE)))


def find_usual(lines: Iterable[LogLine], failures: Iterable[float]) -> set[str]:
    """Return the patterns of the messages that were also logged far from the time of any failure."""
    times = sorted(failures)
    healthy = set()
    for line in lines:
        if bisect_left(times, line.when - _AFTERMATH) == bisect_left(times, line.when + _AFTERMATH):
            healthy.add(line.text)
    return {read_message(text).pattern for text in healthy}


def select_evidence(
    lines: Iterable[LogLine], window: Window, usual: Collection[str] = (), most: int = 4
) -> list[LogLine]:
    """Return the lines that best explain a failure, the best first, and each message once.

    Of equally ranked lines the earliest wins, because later errors are usually its effects.
    """
    ranked = []
    for line in lines:
        if window.start - LOOKBACK <= line.when <= window.end:
            message = read_message(line.text, line.node)
            score = _score(line, message, window)
            score -= 3 * (message.pattern in usual) + 2 * (line.when < window.start)
            ranked.append((score, line, message.pattern))
    ranked.sort(key=lambda each: (-each[0], abs(each[1].when - window.start)))
    best, latest = max(((score, line.when) for score, line, _ in ranked), default=(0, 0.0))
    chosen: dict[str, LogLine] = {}
    for score, line, pattern in ranked:
        if len(chosen) == most or score < max(_LEAST_SCORE, best - _WIDEST_GAP):
            break
        if score == _LEAST_SCORE < best and abs(line.when - latest) > _COINCIDENCE:
            continue
        if pattern and not any(other.endswith(pattern) or pattern.endswith(other) for other in chosen):
            chosen[pattern] = line
    return list(chosen.values())


def _score(line: LogLine, message: Message, window: Window) -> int:
    """Return a line's severity, adjusted by how directly it concerns the resource or node."""
    origin, severity = message.origin, message.severity
    if _OWN_SCRIPT.search(line.text):
        return 0
    if _REACTION.search(line.text) or (origin == "stack" and line.match(EventId.TOKEN_LOST, EventId.MEMBERS_FAILED)):
        return 0
    if not window.resource and line.match(EventId.FENCE_AGENT_FAILED):
        return Severity.FATAL
    if origin == "manager" and line.event:
        return Severity.FATAL if line.match(EventId.DAEMON_EXITED) else 0
    if origin == "manager":
        return severity if severity >= Severity.ERROR else 0
    if not window.resource:
        return severity + _NEAR_NODE.get(origin, 2 if window.is_named_in(line.text) else -1) if severity else 0
    if message.resource not in ("", window.resource) or (origin == "fence-agent" and not window.is_named_in(line.text)):
        return 0
    if origin == "stack":
        return severity - 1
    if message.resource or line.file in window.files:
        # The tools that an agent calls print their errors without a level.
        return 4 + (severity or (-2 if _LEVEL.search(line.text.partition(" output")[2] or line.text) else 0))
    if severity and window.is_named_in(line.text):
        return severity + 4
    return severity + 2 if origin in ("host", "agent") and severity else severity
