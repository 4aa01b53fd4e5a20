"""The executor's running agents, each in a cancellable task, and the logging of their output."""

from __future__ import annotations

import asyncio
import logging
import os
import re
import time
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any

from hashell.lightclass import dataclass, field, replace
from hashell.model.events import EventId
from hashell.model.faults import Fault, FaultId
from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus
from hashell.model.secrets import redact_configuration
from hashell.ra.agent_types import AgentJob
from hashell.ra.exit_status import exit_reason, process_outcome
from hashell.ra.redaction import redact_values
from hashell.ra.registry import AGENT_WORKING_DIRECTORY, AgentRegistry
from hashell.ra.subprocess_runner import RunningProcess
from hashell.settings import NodeSettings
from hashell.stack.effects import KillRun, RunAgent
from hashell.stack.fault_reports import report_fault
from hashell.stack.internal_errors import report_task_failure
from hashell.stack.lrmd.effects import RunAlert
from hashell.stack.lrmd.failure_watch import FailureWatch

MAX_LINES = 40  #: for one action, and for a recurring one in each period
MAX_LINE_LENGTH = 500
PERIOD = 3600.0  #: seconds after which a recurring operation may repeat a message

_TIMESTAMP = re.compile(r"^[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d ?")
_NUMBER = re.compile(r"\d+")
_PROBLEM = re.compile(r"(?i)(?:err|error|crit|warn|warning|ocf-exit-reason):")


log = logging.getLogger(__name__)


class AgentRuns:
    """Runs resource and alert agents for the executor, and passes each result to a callback exactly once."""

    def __init__(
        self,
        settings: NodeSettings,
        registry: AgentRegistry,
        watch: FailureWatch,
        run_job: Callable[[AgentJob], Awaitable[OperationResult]],
        on_end: Callable[[int, OperationResult], None],
    ) -> None:
        self._settings = settings
        self._registry = registry
        self._watch = watch
        self._run_job = run_job
        self._on_end = on_end
        self._agent_log = AgentLog()
        # For each alert and recipient, the newest run that has ended and whether it failed.
        self._alert_results: dict[Fault, tuple[int, bool]] = {}
        self._tasks: dict[int, asyncio.Task[None]] = {}

    def start(self, asked: RunAgent) -> None:
        self._begin(asked.run, self._operation(asked))

    def start_alert(self, asked: RunAlert) -> None:
        self._begin(asked.run, self._alert(asked))

    def kill(self, asked: KillRun) -> None:
        if (task := self._tasks.get(asked.run)) is not None:
            task.cancel()

    async def close(self) -> None:
        """Kill the running agents. Services that they started keep running, as on an executor restart."""
        tasks = list(self._tasks.values())
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _begin(self, run: int, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks[run] = task
        task.add_done_callback(lambda done: self._ended(run, done))

    def _ended(self, run: int, task: asyncio.Task[None]) -> None:
        """Handle an agent task that ended without a result, by reporting its cancellation or its exception."""
        if self._tasks.get(run) is task:
            if task.cancelled():
                self._finish(run, OperationResult(0, ExecStatus.CANCELLED))
            else:
                del self._tasks[run]
                report_task_failure(task)

    def _finish(self, run: int, result: OperationResult) -> None:
        self._tasks.pop(run, None)
        self._on_end(run, result)

    async def _operation(self, asked: RunAgent) -> None:
        job = asked.job
        secrets = self._registry.read_secrets(job)  # now, because they may change while the agent runs
        try:
            with self._watch.running(job):
                result = await self._run_job(job)
        except Exception as error:
            log.exception("internal error in the executor during the %s operation of %s", job.action, job.resource)
            result = OperationResult(1, ExecStatus.ERROR, f"Internal error of the executor: {error}")
        self._watch.note_result(job, result)
        if job.action != "meta-data":
            result = self._log_output(job, result, secrets)
        if result.status != ExecStatus.DONE or result.rc not in (0, 8) or (result.rc and not job.interval):
            log.info(
                "%s of %s: rc %d, status %s%s",
                job.action,
                job.resource,
                result.rc,
                ExecStatus(result.status).name.lower(),
                f" ({result.reason})" if result.reason else "",
            )
        self._finish(asked.run, result)

    def _log_output(self, job: AgentJob, result: OperationResult, secrets: list[str]) -> OperationResult:
        """Log what the agent printed, and return the result with its output and exit reason redacted."""
        output = result.output and redact_values(result.output, job.params, secrets)
        event = EventId.AGENT_OUTPUT.create(resource=job.resource, action=job.action)
        for level, text in self._agent_log.select(job, replace(result, output=output), time.monotonic()):
            log.log(level, "%s", text, extra={"event": event})
        if result.reason and result.reason == exit_reason(result.output):
            # Extracted again, because its length limit may have cut a secret in two.
            return replace(result, reason=redact_configuration(exit_reason(output)), output=output)
        return replace(result, output=output)

    async def _alert(self, asked: RunAlert) -> None:
        given = {k: v.replace("\0", "") for k, v in asked.env.items() if "=" not in k and "\0" not in k}
        # Alert agents run as the unprivileged cluster user. Without root, there is nothing to drop.
        user = self._settings.user if os.geteuid() == 0 else None
        try:
            process = await RunningProcess.begin(
                [asked.path], env={**os.environ, **given}, cwd=AGENT_WORKING_DIRECTORY, user=user or None
            )
            ended = await process.wait(asked.timeout)
            result = process_outcome(ended, asked.timeout)
            # The result maps the exit status to an OCF code, which alert agents do not use.
            cause = f"exit status {ended.returncode}" if result.status == ExecStatus.DONE else result.reason
        except (OSError, KeyError, ValueError) as error:
            result = OperationResult(1, ExecStatus.ERROR, f"{asked.path} cannot be started: {error}")
            cause = result.reason
        self._report_alert(asked, result, cause)
        self._finish(asked.run, result)

    def _report_alert(self, asked: RunAlert, result: OperationResult, cause: str) -> None:
        """Report a failed alert as a fault, or the end of that fault if the alert has succeeded."""
        fault = Fault(FaultId.ALERT, asked.name, f"to {asked.env.get('CRM_alert_recipient', '')}")
        has_failed = bool(result.rc) or result.status != ExecStatus.DONE
        newest, had_failed = self._alert_results.get(fault, (0, False))
        if asked.run < newest and not had_failed:
            return  # it hung during an outage, and a later run has already succeeded
        self._alert_results[fault] = max(newest, asked.run), has_failed
        if has_failed:
            last_line = redact_values(result.output, asked.env, ()).strip().rpartition("\n")[2]
            report_fault(fault, cause + f" ({redact_configuration(last_line)})" * bool(last_line))
        elif had_failed:
            report_fault(fault.end())


@dataclass
class _Period:
    """The messages that a recurring operation has logged recently, kept to suppress repeats.

    Numbers in the messages are ignored in the comparison.
    """

    start: float
    outcome: tuple[int, int]
    messages: set[int] = field(default_factory=set)


class AgentLog:
    """Limits how much agent output is logged per action, and suppresses repeats from recurring operations.

    The output includes `ocf_log` messages, which go to standard error unless HA_LOGFACILITY or HA_LOGFILE is set.
    """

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
