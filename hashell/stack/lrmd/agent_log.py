"""Prepares resource agent output for the log: truncates it, redacts secrets and drops repeats. No I/O.

This includes `ocf_log` messages, which go to standard error as long as HA_LOGFACILITY and HA_LOGFILE are unset.
"""

from __future__ import annotations

import logging
import re

from hashell.lightclass import dataclass, field
from hashell.model.operation import OperationResult
from hashell.model.secrets import redact_configuration
from hashell.ra.agent_types import AgentJob

MAX_LINES = 40  #: for one action, and for a recurring one in each period
MAX_LINE_LENGTH = 500
PERIOD = 3600.0  #: seconds after which a recurring operation may repeat a message

_TIMESTAMP = re.compile(r"^[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d ?")
_NUMBER = re.compile(r"\d+")
_PROBLEM = re.compile(r"(?i)(?:err|error|crit|warn|warning|ocf-exit-reason):")


@dataclass
class _Period:
    """The messages that a recurring operation has logged recently, kept to suppress repeats.

    Numbers in the messages are ignored in the comparison.
    """

    start: float
    outcome: tuple[int, int]
    messages: set[int] = field(default_factory=set)


class AgentLog:
    """Limits how much agent output is logged per action, and suppresses repeats from recurring operations."""

    def __init__(self) -> None:
        self._periods: dict[tuple[str, str, float], _Period] = {}

    def select(self, job: AgentJob, result: OperationResult, now: float) -> list[tuple[int, str]]:
        """Convert a resource agent's output into (log level, message) pairs for the executor's log.

        Long output is shortened and secrets are redacted. Lines that a recurring operation keeps repeating are
        suppressed. `now` is monotonic seconds.
        """
        lines = [_TIMESTAMP.sub("", line).rstrip() for line in result.output.splitlines() if line.strip()]
        if len(lines) > MAX_LINES:
            half = MAX_LINES // 2
            lines[half - 1 : -half] = [f"[{len(lines) - MAX_LINES + 1} lines omitted]"]
        if job.interval:
            lines = self._drop_repetitions(job, (result.rc, result.status), lines, now)
        elif job.action == "stop":
            self._periods = {key: period for key, period in self._periods.items() if key[0] != job.resource}
        prefix = f"agent output of {job.resource}_{job.action}_{round(job.interval * 1000)}"
        return [(_choose_level(line), f"{prefix}: {_shorten(redact_configuration(line))}") for line in lines]

    def _drop_repetitions(self, job: AgentJob, outcome: tuple[int, int], lines: list[str], now: float) -> list[str]:
        key = job.resource, job.action, job.interval
        period = self._periods.get(key)
        if period is None or period.outcome != outcome or now - period.start >= PERIOD:
            period = self._periods[key] = _Period(now, outcome)
        room = MAX_LINES - len(period.messages)
        new = [line for line in lines if _fingerprint(line) not in period.messages][:room]
        period.messages.update(map(_fingerprint, new))
        if new and len(period.messages) == MAX_LINES:
            new.append("[further output is omitted for up to an hour, or until the result changes]")
        return new


def _fingerprint(line: str) -> int:
    return hash(_NUMBER.sub("", line))


def _choose_level(line: str) -> int:
    """Return the log level for a line of agent output: WARNING if it reports a problem, otherwise INFO.

    ERROR is reserved for the daemon's own failures: agents also log errors when a probe finds nothing.
    """
    return logging.WARNING if _PROBLEM.match(line) else logging.INFO


def _shorten(line: str) -> str:
    return line if len(line) <= MAX_LINE_LENGTH else f"{line[:MAX_LINE_LENGTH]} [truncated]"
