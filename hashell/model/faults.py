"""Faults: lasting failures of a node's daemons that the CIB does not record, and that `status` shows while they last.

A daemon attaches a `Fault` to the warning that it logs. The supervisor counts those reports, and the node publishes the
active faults in a private node attribute.
"""

from __future__ import annotations

import json
from collections.abc import Iterable
from enum import StrEnum

from hashell.lightclass import dataclass
from hashell.model.text.control_characters import strip_controls

#: Private, so a change neither writes to the CIB, nor aborts a transition, nor triggers an alert.
ATTRIBUTE = "#faults"
#: The same for DRBD's fence-peer handler, which the kernel starts and which has no supervisor.
HANDLER_ATTRIBUTE = "#handler-faults"
_FOREVER = float("inf")


@dataclass(frozen=True)
class Threshold:
    """The rule that decides when a fault is shown. Times are in seconds."""

    count: int = 1  #: how many reports it takes
    spacing: float = 0.0  #: reports that follow a counted one sooner than this are part of the same incident
    delay: float = 0.0  #: from the first report
    expiry: float = _FOREVER  #: a fault that is not reported for this long is over


class FaultId(StrEnum):
    """The type of a fault, with its threshold and its wording in `status`.

    `summary` and `command` have the placeholders {node} and {subject}. `advice` has {} for the command.
    """

    threshold: Threshold
    summary: str
    command: str
    advice: str

    def __new__(
        cls,
        value: str,
        threshold: Threshold | None = None,
        summary: str = "",
        command: str = "history log {node}",
        advice: str = "{} shows details",
    ) -> FaultId:
        member = str.__new__(cls, value)
        member._value_ = value
        member.threshold, member.summary = threshold or Threshold(), summary
        member.command, member.advice = command, advice
        return member

    # Alerts can be rare, so a long pause is no sign of a repair.
    ALERT = (
        "alert",
        Threshold(count=2, expiry=24 * 3600),
        "alert {subject} keeps failing on {node}",
        "configure show {subject}",
        "repair the agent that {} names; this clears when the alert next succeeds there, or is changed",
    )
    RESTARTS = "restarts", Threshold(count=3, expiry=300), "{subject} keeps exiting on {node}"
    # The peers count a node's exclusions and report this, because a frozen node may not notice them.
    FLAPPING = (
        "flapping",
        Threshold(expiry=900),
        "{subject} keeps dropping out of the cluster",
        "history log {subject}",
        "check its network link and its host for stalls ({} shows details); it may be fenced if this continues",
    )
    QUORUM_LOSSES = (
        "quorum-losses",
        Threshold(count=3, spacing=2, expiry=900),
        "{node} keeps losing quorum",
        "corosync status",
        "check the network between the nodes; {} shows the links",
    )
    # Restarts and failovers cause bursts of these errors, which end within seconds.
    RECURRING = "recurring", Threshold(count=5, spacing=8, expiry=30), "{subject} keeps failing on {node}"
    # An idle DC saves an input every 15 minutes, by default.
    SCHEDULER_INPUT = (
        "scheduler-input",
        Threshold(count=2, expiry=1200),
        "{node} cannot record transitions for the history",
        "history log {node}",
        "free space or repair that directory ({} shows details); this clears when the next input is saved",
    )
    LOG_FILE = (
        "log-file",
        Threshold(count=3, expiry=1200),
        "{node} cannot write its log",
        "status",
        "free space or repair that directory, then check with {}",
    )
    RELOAD = (
        "reload",
        Threshold(),
        "{node} does not run with its corosync.conf",
        "corosync reload",
        "fix the cause, then run {} on that node",
    )
    RESTART_NEEDED = (
        "restart-needed",
        Threshold(),
        "{node} needs a restart",
        "cluster restart {node}",
        "run {}, unless the transport or IP version changed: those need all nodes restarted together",
    )
    STALE_CONFIGURATION = (
        "stale-configuration",
        Threshold(delay=10),
        "{subject} on {node} uses an outdated configuration",
        "cluster restart {node}",
        "fix the cause; if this stays, run {}",
    )
    QUORUM_SERVER = (
        "quorum-server",
        Threshold(delay=30),
        "{node} lacks the vote of the quorum device",
        "corosync status quorum",
        "check corosync-qnetd and the network path to it; {} shows the votes",
    )
    HEURISTICS = (
        "heuristics",
        Threshold(),
        "{node} always fails the quorum device's heuristics",
        "corosync show",
        "install that program, or correct the command that {} shows",
    )
    NO_QUORUM_PROVIDER = (
        "no-quorum-provider",
        Threshold(),
        "{node} keeps its resources running when it is cut off",
        "help Quorum",
        "see {}",
    )
    WATCHDOG = (
        "watchdog",
        Threshold(delay=10),
        "the watchdog of {node} is not armed",
        "help Fencing",
        "{} explains how to set it up",
    )
    BROKEN_MODULE = (
        "broken-module",
        Threshold(),
        "the installation on {node} is incomplete",
        "cluster restart {node}",
        "reinstall hashell with its dependencies there, then run {}",
    )
    # Every fencer that knows of the reboot reports this.
    POWER_ON = (
        "power-on",
        Threshold(),
        "{subject} was fenced and may still be off",
        "node clearstate {subject}",
        "check its power supply and switch it on; to keep the cluster from switching it on, run {}",
    )
    LEFT_OFF = (
        "left-off",
        Threshold(),
        "{subject} was fenced, and the cluster does not switch it on again",
        "node clearstate {subject}",
        "never resume or reconnect it: discard any saved state, or power it off if it is running, and then boot it; "
        "to leave it off, run {}",
    )
    DRBD_PEER = (
        "drbd-peer",
        Threshold(),
        "DRBD resource {subject} on {node} cannot write without its peer",
        "help node clearstate",
        "repair the replication link or the fencing; if the peer is certainly off, see {}",
    )
    REPLICA_LIST = (
        "replica-list",
        Threshold(),
        "{subject} is not promoted, because the cluster cannot store which replicas are current",
        "cluster health",
        "repair the disks of the nodes and of the voter; {} shows which has failed",
    )
    SERVER_CRASH = "server-crash", Threshold(expiry=3600), "{subject} has crashed on {node}"
    ARCHIVE_GAP = (
        "archive-gap",
        Threshold(expiry=86400),
        "the WAL archive of {subject} may have a gap from the failover to {node}",
        "history log {node}",
        "take a new backup, because a restore of an earlier one may end there; {} names the files",
    )

    @property
    def is_notice(self) -> bool:
        """Whether the fault can be deliberate or may be cured already, and so does not fail the health check."""
        return self in (FaultId.RESTART_NEEDED, FaultId.NO_QUORUM_PROVIDER, FaultId.SERVER_CRASH, FaultId.ARCHIVE_GAP)


@dataclass(frozen=True)
class Fault:
    """A daemon's report that a fault has occurred, or is over."""

    id: FaultId
    subject: str = ""  #: the object concerned; by default the reporting daemon
    part: str = ""  #: distinguishes faults of one subject, and is not published; an end without it ends them all
    is_over: bool = False

    @property
    def extra(self) -> dict[str, object]:
        """The `extra` argument that attaches this report to a log record."""
        return {"fault": self}

    def end(self) -> Fault:
        """Return the report that this fault is over."""
        return Fault(self.id, self.subject, self.part, is_over=True)


#: For an error that is harmless once, but serious if it goes on, such as that of a step which is retried.
RECURRING = Fault(FaultId.RECURRING)


@dataclass(frozen=True)
class ActiveFault:
    """A fault that has reached its threshold. Its id is a string, because a newer release may have published it."""

    id: str
    subject: str
    since: int  #: epoch seconds of the first report
    message: str  #: of the latest report
    node: str = ""


def format_faults(faults: Iterable[ActiveFault]) -> str | None:
    """Encode a node's active faults as a node attribute value, or return None if there are none."""
    rows = [[fault.id, fault.subject, fault.since, fault.message] for fault in faults]
    return json.dumps(rows) if rows else None


def parse_faults(node: str, value: str) -> list[ActiveFault]:
    """Parse a node's fault attribute. Entries that are malformed are skipped, and further fields are ignored."""
    try:
        rows = json.loads(value)
    except (ValueError, RecursionError):
        return []
    faults = []
    for row in rows if isinstance(rows, list) else ():
        match row:
            case [str(id), str(subject), int(since), str(message), *_] if 0 <= since < 2**33:
                faults.append(ActiveFault(_clean(id), _clean(subject), since, _clean(message), node))
    return faults


def _clean(text: str) -> str:
    return strip_controls(" ".join(text.encode(errors="replace").decode().split()))
