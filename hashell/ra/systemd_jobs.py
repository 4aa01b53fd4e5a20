"""Starting, stopping and monitoring systemd units over D-Bus (docs/protocols/daemons.md 6.4).

systemd jobs are asynchronous. Completion is detected by the JobRemoved signal and also by polling, because signals are
lost while the bus is down.
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import json
import os
import signal
import time
from collections import deque
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

from hashell.lightclass import dataclass, replace
from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.model.values.durations import readable_interval
from hashell.ra.agent_types import AgentJob
from hashell.ra.dbus_client import BusError, BusLost, Call, LibraryBroken, SystemBus
from hashell.ra.subprocess_runner import RunningProcess
from hashell.ra.systemd_shutdown_order import CLUSTER_UNITS, extend_ordering, reload_drop_ins, waits_only_for_cluster
from hashell.system.atomicfile import write_atomically
from hashell.system.timeouts import running_timeout

_OVERRIDE = "50-pacemaker.conf"
_SERVICE = "org.freedesktop.systemd1"
_PATH = "/org/freedesktop/systemd1"
_MANAGER = "org.freedesktop.systemd1.Manager"
_UNIT = "org.freedesktop.systemd1.Unit"
_PROPERTIES = "org.freedesktop.DBus.Properties"
_JOB_REMOVED = f"type='signal',sender='{_SERVICE}',interface='{_MANAGER}',member='JobRemoved'"
_UNIT_CHANGED = f"type='signal',sender='{_SERVICE}',interface='{_PROPERTIES}',member='PropertiesChanged',arg0='{_UNIT}'"

_RUNNING = ("active", "reloading", "refreshing")
_CHANGING = ("activating", "deactivating")
_REFUSED = ("org.freedesktop.DBus.Error.AccessDenied", "org.freedesktop.DBus.Error.InteractiveAuthorizationRequired")
_NO_UNIT = (f"{_SERVICE}.NoSuchUnit", f"{_SERVICE}.LoadFailed", f"{_SERVICE}.UnitMasked")
_NO_METHOD = "org.freedesktop.DBus.Error.UnknownMethod"
_PATH_CONDITIONS = (
    "ConditionPathExists",
    "ConditionPathIsDirectory",
    "ConditionFileNotEmpty",
    "ConditionFileIsExecutable",
)
_MAX_POLL_SECONDS = 2.0
_JOBS_REMEMBERED = 256
_DIAGNOSIS_TIMEOUT = 3.0
#: Seconds before the previous monitor from which a unit's messages may explain its failure.
_MONITOR_MARGIN = 5.0
_OUTPUT_LIMIT = 4096
#: Recovery waits for the journal, so both limits are short. Seconds.
_SYNC_TIMEOUT, _READ_TIMEOUT = 0.5, 1.5
_JOURNAL_ENTRIES = 100
_JOURNAL_LIMIT = 1 << 20
_JOURNAL_FIELDS = "MESSAGE,PRIORITY,_PID,COMMAND,EXIT_STATUS,JOB_TYPE,UNIT_RESULT"
_ERROR_PRIORITIES = ("0", "1", "2", "3")


@dataclass
class _UnitWatch:
    """The signals that have arrived for a watched unit."""

    path: str
    name: str
    changed: asyncio.Event
    has_job_ended: bool = False


@dataclass(frozen=True)
class UnitJournal:
    """A systemd unit's journal messages, with details of the unit's first failed command.

    `setting` is the unit file setting that defines the command, such as `ExecStart`. `status` is the command's exit
    status.
    """

    output: str = ""
    setting: str = ""  #: such as ExecStartPre
    status: int = 0  #: the exit status or signal number of that command


class UnitJobs:
    """Executes resource actions on systemd units over the bus at `bus_address` (None: the system bus)."""

    def __init__(
        self,
        bus_address: str | None,
        override_folder: Path,
        journalctl: str = "journalctl",
        systemctl: str = "systemctl",
    ) -> None:
        self._journalctl = journalctl
        self._systemctl = systemctl
        self._bus = SystemBus(
            matches=(_JOB_REMOVED,), on_signal=self._signal, greet=self._subscribe, address=bus_address
        )
        self._override_folder = override_folder
        self._jobs: dict[str, asyncio.Future[str]] = {}
        self._ended: deque[tuple[str, str]] = deque(maxlen=_JOBS_REMEMBERED)
        self._has_adopted = False
        self._survivors: dict[str, str] = {}  #: by unit, the processes for which its stop is waiting
        self._watches: list[_UnitWatch] = []

    async def close(self) -> None:
        """Close the D-Bus connection to systemd."""
        await self._bus.close()

    async def run(self, unit: str, job: AgentJob) -> OperationResult:
        """Execute an action on a unit. A failure result includes the failed command and the unit's journal."""
        since = time.time() - (job.interval + _MONITOR_MARGIN if job.interval else 0)
        result = await self._perform(unit, job)
        is_probe = job.action in ("monitor", "status") and not job.interval
        if result.rc != OcfCode.OK and result.status in (ExecStatus.DONE, ExecStatus.TIMEOUT) and not is_probe:
            with contextlib.suppress(TimeoutError, BusError, BusLost):
                async with asyncio.timeout(_DIAGNOSIS_TIMEOUT):
                    return await self._add_evidence(unit, result, since)
        return result

    async def wait_for_failure(self, unit: str) -> str:
        """Wait until a unit has stopped, and describe its failure. Raises BusError and BusLost.

        Return "" if a job has stopped it. Such a job comes from an administrator, a package upgrade or a shutdown, and
        a start may follow after any time. The exception is the job that follows the death of a `BindsTo=` dependency.
        """
        changed = asyncio.Event()
        paths = await self._list_bound(await self._load(unit))
        watches = [_UnitWatch(path, await self._property(path, "Id"), changed) for path in paths]
        own, *dependencies = watches
        self._watches += watches
        try:
            for path in paths:
                await self._bus.add_match(f"{_UNIT_CHANGED},path='{path}'")
            cause = ""
            while True:
                changed.clear()
                state = await self._read_state_without_job(own)
                if state in _RUNNING:
                    cause = ""
                # The cause is kept, because systemd may restart the dependency before the unit has stopped.
                for dependency in dependencies:
                    is_down = await self._read_state_without_job(dependency) not in ("", *_RUNNING)
                    if is_down and not dependency.has_job_ended:
                        cause = f"unit {unit} is bound to {dependency.name}, which has stopped"
                if state not in ("", *_RUNNING, *_CHANGING):
                    return cause if own.has_job_ended else f"unit {unit} is {state}"
                await changed.wait()
        finally:
            for watch in watches:
                self._watches.remove(watch)

    async def _list_bound(self, path: str) -> list[str]:
        """Return a unit's object path, followed by those of its direct and indirect `BindsTo=` dependencies."""
        paths = [path]
        for dependent in paths:
            bound = [await self._load(name) for name in await self._property(dependent, "BindsTo")]
            paths += [each for each in bound if each not in paths]
        return paths

    async def _read_state_without_job(self, watch: _UnitWatch) -> str:
        """Return a watched unit's ActiveState, or "" while it has a job. Forget the jobs that have left it running."""
        state = str(await self._property(watch.path, "ActiveState"))
        if state in _RUNNING:
            watch.has_job_ended &= watch.changed.is_set()  # a signal may have overtaken the reply
        if await self._has_job(watch.path):
            return ""
        # The state may be one from the middle of a restart whose job has ended since.
        return state if state == await self._property(watch.path, "ActiveState") else ""

    async def is_up(self, unit: str) -> bool:
        """Return whether a unit is running or still changing its state. Raises BusError and BusLost."""
        path = await self._load(unit)
        return await self._has_job(path) or await self._property(path, "ActiveState") in (*_RUNNING, *_CHANGING)

    async def _has_job(self, path: str) -> bool:
        number, _job_path = await self._property(path, "Job")
        return bool(number)

    async def _add_evidence(self, unit: str, result: OperationResult, since: float) -> OperationResult:
        journal = await read_journal(self._journalctl, unit, since)
        if result.status == ExecStatus.TIMEOUT:
            return replace(result, output=journal.output)
        path, reason = await self._load(unit), result.reason
        if journal.setting and unit.endswith(".service"):
            outcome = await self._property(path, "Result", f"{_SERVICE}.Service")
            if outcome in ("exit-code", "signal", "core-dump"):
                reason = (
                    f"failed: {_describe_exit(outcome, journal.status)} in "
                    f"{await self._name_command(path, journal.setting)}"
                )
        elif dependency := await self._find_failed_dependency(path, journal):
            reason = f"{unit} requires {dependency}, which has failed"
            journal = await read_journal(self._journalctl, dependency, since)
        elif errors := await self._inspect_required_paths(path, unit):
            return replace(result, output="\n".join([*errors, journal.output]).rstrip())
        return replace(result, reason=reason, output=journal.output)

    async def _name_command(self, path: str, setting: str) -> str:
        """Describe a systemd unit's failed command, in a form such as `ExecStart=/usr/sbin/nginx`.

        The arguments are omitted because they may contain secrets. A setting can list several programs, and after a
        reload systemd no longer knows which one failed. In that case only the setting's name is returned.
        """
        commands = await self._property(path, setting, f"{_SERVICE}.Service")
        binding = [(program, status) for program, _argv, may_fail, *_, status in commands if not may_fail]
        programs = {program for program, status in binding if status} or {program for program, _ in binding}
        return f"{setting}={programs.pop()}" if len(programs) == 1 else setting

    async def _find_failed_dependency(self, path: str, journal: UnitJournal) -> str:
        """Return the failed direct or indirect dependency that kept a systemd unit from starting, or "".

        No dependency is blamed if the unit itself ran. A `failed` unit without new journal messages counts as not
        having run, because that state may remain from an earlier crash.
        """
        state = await self._property(path, "ActiveState")
        paths = [path] if state == "inactive" or (state == "failed" and not journal.output) else []
        for dependent in paths:
            for relation in ("Requires", "Requisite", "BindsTo"):
                for name in await self._property(dependent, relation):
                    required = await self._load(name)
                    state = await self._property(required, "ActiveState")
                    if state == "failed":
                        return str(name)
                    if state == "inactive" and required not in paths:
                        paths.append(required)
        return ""

    async def _inspect_required_paths(self, path: str, unit: str) -> list[str]:
        """Return an error line for each missing or inaccessible file that a systemd unit needs.

        systemd's own messages omit either the path or the cause.
        """
        needed: dict[str, bool] = {}
        with contextlib.suppress(BusError):
            for name, triggers, negated, value, _ in await self._property(path, "Conditions"):
                if name in _PATH_CONDITIONS and not (triggers or negated):
                    needed[value] = name == "ConditionFileIsExecutable"
            if unit.endswith(".service") and await self._property(path, "Result", f"{_SERVICE}.Service") == "resources":
                files = await self._property(path, "EnvironmentFiles", f"{_SERVICE}.Service")
                needed |= {file: False for file, is_optional in files if not (is_optional or {*file} & {*"*?["})}
        errors = {file: await asyncio.to_thread(_check_path, file, is_program) for file, is_program in needed.items()}
        return [f"ERROR: {file}: {error}" for file, error in errors.items() if error]

    async def _perform(self, unit: str, job: AgentJob) -> OperationResult:
        actions = {
            "start": self._start,
            "stop": self._stop,
            "monitor": self._monitor,
            "status": self._monitor,
            "reload": self._reload,
            "restart": self._restart,
        }
        action = actions.get(job.action)
        if action is None:
            reason = f"systemd units have no action {job.action}"
            return OperationResult(OcfCode.UNIMPLEMENTED, ExecStatus.NOT_SUPPORTED, reason)
        look = min(_MAX_POLL_SECONDS, job.timeout / 10) if job.timeout else _MAX_POLL_SECONDS
        try:
            async with running_timeout(job.timeout or None):
                await self._adopt_overrides()
                return await action(unit, job.agent.type, look)
        except TimeoutError:
            limit = readable_interval(round(job.timeout * 1000))
            reason = f"systemd did not finish the {job.action} of {unit} within {limit}"
            if cause := self._survivors.pop(unit, "") or self._bus.outage:
                reason += f": {cause}"
            return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT, reason)
        except BusLost as error:
            reason = f"No connection to the system bus: {error}"
            return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, reason)
        except LibraryBroken as error:
            return await run_without_bus(self._systemctl, unit, job, str(error))
        except BusError as error:
            return _bus_error_result(job.action, unit, error)
        except OSError as error:
            reason = f"The override of {unit} cannot be written: {error.strerror}: {error.filename}"
            return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, reason)

    async def _monitor(self, unit: str, _agent: str, look: float) -> OperationResult:
        path = await self._load(unit)
        state = await self._wait_for_stable_state(path, look)
        if state in _RUNNING:
            return OperationResult(OcfCode.OK, ExecStatus.DONE)
        if survivors := await self._describe_survivors(path, unit):
            return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.DONE, f"{state}, but {survivors}")
        said = await self._explain_failure(path, unit, state, "") if state == "failed" else state
        return OperationResult(OcfCode.NOT_RUNNING, ExecStatus.DONE, said)

    async def _start(self, unit: str, agent: str, look: float) -> OperationResult:
        path = await self._load(unit)
        if await self._property(path, "LoadState") == "not-found":
            return _missing(unit)
        if await self._property(path, "NeedDaemonReload"):
            await reload_drop_ins(self._bus)  # otherwise it would start with outdated unit files

        async def take_control() -> None:
            # Reload only after the start has begun, because a reload is slow and would prolong the outage.
            self._write_override(unit, agent)
            await self._property(path, "ActiveState")  # the reply shows that systemd has begun the job
            await reload_drop_ins(self._bus)

        return await self._run_and_verify("StartUnit", path, unit, look, take_control)

    async def _stop(self, unit: str, _agent: str, look: float) -> OperationResult:
        path = await self._load(unit)
        self._remove_override(unit)
        await reload_drop_ins(self._bus)
        try:
            await self._job("StopUnit", unit, look)
        except BusError as error:
            if error.name not in _NO_UNIT:
                raise
        while await self._wait_for_stable_state(path, look) in _RUNNING:
            await asyncio.sleep(look)
        while survivors := await self._describe_survivors(path, unit):
            self._survivors[unit] = survivors
            await asyncio.sleep(look)
        self._survivors.pop(unit, None)
        return OperationResult(OcfCode.OK, ExecStatus.DONE)

    async def _describe_survivors(self, path: str, unit: str) -> str:
        """Return a message naming a process that still runs after its systemd service has stopped, or "".

        systemd completes a stop even if it cannot kill a process, for example one in uninterruptible I/O. Such a
        process could still write data.
        """
        if not unit.endswith(".service"):
            return ""
        try:
            (processes,) = await self._manager("GetUnitProcesses", "s", unit)
        except BusError as error:
            if error.name not in (*_NO_UNIT, _NO_METHOD):
                raise
            return ""  # systemd unloads a unit only when its control group is empty
        pids = {pid for _cgroup, pid, _command in processes}
        if pids and await self._property(path, "KillMode", f"{_SERVICE}.Service") in ("process", "none"):
            # Such a service leaves its children on purpose, as sshd does its sessions.
            pids &= {await self._property(path, "ExecMainPID", f"{_SERVICE}.Service")}
        return f"process {min(pids)} is still running; see: systemctl status {unit}" if pids else ""

    async def _restart(self, unit: str, _agent: str, look: float) -> OperationResult:
        path = await self._load(unit)
        return await self._run_and_verify("RestartUnit", path, unit, look)

    async def _reload(self, unit: str, _agent: str, look: float) -> OperationResult:
        path = await self._load(unit)
        if not await self._property(path, "CanReload"):
            reason = f"{unit} cannot be reloaded"
            return OperationResult(OcfCode.UNIMPLEMENTED, ExecStatus.NOT_SUPPORTED, reason)
        return await self._run_and_verify("ReloadUnit", path, unit, look)

    async def _run_and_verify(
        self, member: str, path: str, unit: str, look: float, meanwhile: Callable[[], Awaitable[None]] | None = None
    ) -> OperationResult:
        """Run a systemd job, and report success only if the unit is active afterwards.

        For a reload, the job's result is checked too, because a failed reload leaves the unit active.
        """
        result = await self._job(member, unit, look, meanwhile)
        state = await self._wait_for_stable_state(path, look)
        if state in _RUNNING and (member != "ReloadUnit" or result in ("done", "")):
            return OperationResult(OcfCode.OK, ExecStatus.DONE)
        return OperationResult(
            OcfCode.UNKNOWN_ERROR, ExecStatus.DONE, await self._explain_failure(path, unit, state, result)
        )

    async def _wait_for_stable_state(self, path: str, look: float) -> str:
        """Return the unit's ActiveState once it is no longer activating or deactivating."""
        while (state := str(await self._property(path, "ActiveState"))) in _CHANGING:
            await asyncio.sleep(look)
        return state

    async def _explain_failure(self, path: str, unit: str, state: str, result: str) -> str:
        """Return systemd's reason why a unit is not running after its job."""
        with contextlib.suppress(BusError):
            if await self._property(path, "LoadState") == "masked":
                return f"{unit} is masked"
        if result == "dependency":
            return f"{state}: a unit that {unit} needs could not be started"
        # A skipped start leaves the state and the result of an earlier failure in place.
        if result == "assert":
            assertions = " and ".join(await self._find_unmet_conditions(path, "Assert")) or "its assertions hold"
            return f"assertion failed: systemd starts {unit} only if {assertions}"
        if result == "done" and (conditions := await self._find_unmet_conditions(path)):
            return f"skipped: systemd starts {unit} only if {' and '.join(conditions)}"
        with contextlib.suppress(BusError):
            outcome = str(await self._property(path, "Result", f"{_SERVICE}.Service"))
            if outcome not in ("", "success"):
                code = int(await self._property(path, "ExecMainStatus", f"{_SERVICE}.Service"))
                return f"{state}: {_describe_exit(outcome, code)}; see: journalctl -u {unit}"
        return state

    async def _find_unmet_conditions(self, path: str, kind: str = "Condition") -> list[str]:
        """Return the `Condition…=` or `Assert…=` settings that kept a systemd unit from starting.

        `kind` is "Condition" or "Assert", and selects which settings to check. After a reload, systemd no longer knows
        which of them failed, so all are returned.
        """
        with contextlib.suppress(BusError):
            if not await self._property(path, f"{kind}Result"):
                results = {
                    f"{name}={'|' * triggers}{'!' * negated}{value}": result
                    for name, triggers, negated, value, result in await self._property(path, f"{kind}s")
                }
                return [condition for condition, result in results.items() if result < 0] or list(results)
        return []

    # -- Pacemaker-compatible unit overrides ---------------------------------------------------------------------

    def _override(self, unit: str) -> Path:
        return self._override_folder / f"{unit}.d" / _OVERRIDE

    async def _adopt_overrides(self) -> None:
        """Keep systemd from stopping cluster-managed units at shutdown before hashell has stopped them.

        This extends the `Before=` lines in drop-in files left by Pacemaker or an earlier hashell release. Only the
        first call has an effect.
        """
        if not self._has_adopted:
            self._has_adopted = True
            if extend_ordering(self._override_folder.glob(f"*.d/{_OVERRIDE}")):
                await reload_drop_ins(self._bus)

    def _write_override(self, unit: str, agent: str) -> None:
        """Write the drop-in that keeps systemd from restarting the unit, or stopping it early at shutdown."""
        path = self._override(unit)
        path.parent.mkdir(parents=True, exist_ok=True)
        lines = ["[Unit]", f"Description=Cluster Controlled {agent}", f"Before={' '.join(CLUSTER_UNITS)}", ""]
        if unit.endswith(".service"):
            lines += ["[Service]", "Restart=no", ""]
        write_atomically(path, "\n".join(lines).encode() + b"\n", mode=0o644)

    def _remove_override(self, unit: str) -> None:
        path = self._override(unit)
        path.unlink(missing_ok=True)
        with contextlib.suppress(OSError):
            path.parent.rmdir()

    # -- the bus -------------------------------------------------------------------------------------------------------

    @staticmethod
    async def _subscribe(call: Call) -> None:
        """Subscribe to systemd's signals, which it emits only while it has subscribers."""
        try:
            await call(_SERVICE, _PATH, _MANAGER, "Subscribe")
        except BusError as error:
            if error.name != f"{_SERVICE}.AlreadySubscribed":  # subscriptions survive daemon-reexec
                raise

    def _signal(self, path: str, member: str, body: list[Any]) -> None:
        has_job_ended = member == "JobRemoved" and len(body) >= 4
        for watch in self._watches:
            if watch.path == path or (has_job_ended and watch.name == body[2]):
                watch.has_job_ended |= has_job_ended
                watch.changed.set()
        if not has_job_ended:
            return
        job, result = str(body[1]), str(body[3])
        self._ended.append((job, result))
        waiting = self._jobs.get(job)
        if waiting is not None and not waiting.done():
            waiting.set_result(result)

    async def _manager(self, member: str, signature: str = "", *body: Any) -> list[Any]:
        return await self._bus.call(_SERVICE, _PATH, _MANAGER, member, signature, *body)

    async def _load(self, unit: str) -> str:
        """Return the unit's D-Bus object path. Nonexistent units have one too."""
        return str((await self._manager("LoadUnit", "s", unit))[0])

    async def _property(self, path: str, name: str, interface: str = _UNIT) -> Any:
        (value,) = await self._bus.call(_SERVICE, path, _PROPERTIES, "Get", "ss", interface, name)
        return value.value

    async def _job(
        self, member: str, unit: str, look: float, meanwhile: Callable[[], Awaitable[None]] | None = None
    ) -> str:
        """Queue a systemd job, wait for it, and return its result, or '' if the completion signal was missed."""
        (job,) = await self._manager(member, "ss", unit, "replace")
        waiting: asyncio.Future[str] = asyncio.get_running_loop().create_future()
        self._jobs[job] = waiting
        try:
            if meanwhile:
                await meanwhile()
            for ended, result in self._ended:
                if ended == job:
                    return result
            while not waiting.done():
                await asyncio.wait([waiting], timeout=look)
                if not waiting.done() and not await self._exists(job):
                    return ""
                if member == "StopUnit" and not waiting.done() and await waits_only_for_cluster(self._bus, job):
                    await self._manager(member, "ss", unit, "ignore-dependencies")  # merged into the waiting job
            return waiting.result()
        finally:
            self._jobs.pop(job, None)

    async def _exists(self, job: str) -> bool:
        try:
            await self._bus.call(_SERVICE, job, _PROPERTIES, "Get", "ss", f"{_SERVICE}.Job", "State")
        except BusError:
            return False
        return True


async def read_journal(journalctl: str, unit: str, since: float) -> UnitJournal:
    """Read a unit's entries from `since` (epoch seconds) on. The result is empty if the journal is unavailable."""
    query = [
        "--quiet",
        "--all",
        "--output=json",
        f"--output-fields={_JOURNAL_FIELDS}",
        f"--lines={_JOURNAL_ENTRIES}",
        "--reverse",
    ]
    # Unlike --unit, this also finds the errors that systemd logs between fork and exec.
    matches = [f"_SYSTEMD_UNIT={unit}", "+", f"UNIT={unit}", "_UID=0"]
    try:
        await _read_output([journalctl, "--sync"], _SYNC_TIMEOUT)  # the last lines may still be queued
        argv = [journalctl, *query, f"--since=@{since:.3f}", *matches]
        newest_first = await _read_output(argv, _READ_TIMEOUT, _JOURNAL_LIMIT)
    except (OSError, ValueError):
        return UnitJournal()
    return _summarize_journal([_parse_journal_entry(line) for line in reversed(newest_first.split("\n"))])


def _parse_journal_entry(line: str) -> dict[str, str]:
    """Parse one line of journalctl's JSON output into its fields; a truncated line yields none.

    Unprintable values arrive as arrays of bytes, and are decoded.
    """
    try:
        return {
            name: value if isinstance(value, str) else bytes(value or ()).decode(errors="replace")
            for name, value in json.loads(line).items()
        }
    except (ValueError, TypeError, AttributeError):
        return {}


def _summarize_journal(entries: list[dict[str, str]]) -> UnitJournal:
    lines, setting, status = [], "", 0
    for entry in entries:
        message, code = entry.get("MESSAGE", ""), entry.get("EXIT_STATUS", "")
        if entry.get("_PID") != "1":
            lines.append(f"ERROR: {message}" if entry.get("PRIORITY") in _ERROR_PRIORITIES else message)
        elif code.isdecimal():
            if not status and int(code):
                setting, status = entry.get("COMMAND", ""), int(code)
        elif "JOB_TYPE" not in entry and "UNIT_RESULT" not in entry:  # those only repeat the exit reason
            lines.append(f"INFO: {message}" if entry.get("PRIORITY", "") > "4" else message)
    return UnitJournal("\n".join(filter(None, lines)), setting, status)


def _check_path(path: str, is_program: bool) -> str:
    """Return an error message if a path is inaccessible or a program is not executable, else ""."""
    try:
        mode = Path(path).stat().st_mode & 0o777
    except OSError as error:
        return error.strerror or str(error)
    return f"{os.strerror(errno.EACCES)} (mode {mode:04o})" if is_program and not mode & 0o111 else ""


def _describe_exit(outcome: str, code: int) -> str:
    """Format a service's Result together with its exit code or signal name."""
    if outcome in ("signal", "core-dump") and code in {*signal.Signals}:
        return f"{outcome} {signal.Signals(code).name}"
    return f"{outcome} {code}" if outcome == "exit-code" and code else outcome


def _missing(unit: str, what: str = "not found") -> OperationResult:
    return OperationResult(OcfCode.NOT_INSTALLED, ExecStatus.NOT_INSTALLED, f"systemd unit {unit} {what}")


def _bus_error_result(action: str, unit: str, error: BusError) -> OperationResult:
    """Convert a D-Bus error from systemd into an operation result."""
    if error.name in _NO_UNIT:
        return _missing(unit, "is masked" if error.name.endswith("Masked") else "not found")
    if error.name in _REFUSED:
        reason = f"systemd does not let this user {action} {unit}"
        return OperationResult(OcfCode.INSUFFICIENT_PRIV, ExecStatus.ERROR, reason)
    return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, f"systemd refused the {action} of {unit}: {error}")


async def run_without_bus(systemctl: str, unit: str, job: AgentJob, reason: str) -> OperationResult:
    """Perform a stop with `systemctl`, and fail any other action with `reason`.

    Such a node cannot run a unit, but it can stop one and confirm that it is stopped. The cluster then starts the
    resource elsewhere, whereas a failed stop would get the node fenced.

    The result is "not installed", which the cluster takes as stopped, only if systemd confirms that.
    """
    is_stopped = False
    with contextlib.suppress(OSError, ValueError):
        if job.action == "stop":
            await _read_output([systemctl, "stop", "--", unit], job.timeout)
        show = [systemctl, "show", "--property=ActiveState,Job,TasksCurrent", "--", unit]
        is_stopped = _shows_stopped(await _read_output(show, job.timeout))
    if not is_stopped:
        return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, reason)
    if job.action == "stop":
        return OperationResult(OcfCode.OK, ExecStatus.DONE)
    return OperationResult(OcfCode.NOT_INSTALLED, ExecStatus.NOT_INSTALLED, reason)


async def _read_output(argv: list[str], timeout: float, limit: int = _OUTPUT_LIMIT) -> str:
    process = RunningProcess.start(argv, env={"PATH": os.defpath}, cwd=Path("/"), limit=limit)
    return (await process.wait(timeout)).stdout


def _shows_stopped(output: str) -> bool:
    """Return whether the output of `systemctl show` describes a stopped unit without a job or processes."""
    values = dict(line.partition("=")[::2] for line in output.splitlines())
    has_processes = values.get("TasksCurrent", "0") not in ("0", "[not set]")
    return values.get("ActiveState") in ("inactive", "failed") and not values.get("Job") and not has_processes
