"""Finds, starts and ends the processes of one PostgreSQL instance, and reads its control file."""

from __future__ import annotations

import asyncio
import contextlib
import os
import re
import signal
from collections.abc import Callable, Sequence
from pathlib import Path

from hashell.model.workloads.postgresql_settings import LIMITS, MANAGED
from hashell.ra.orphans import read_start_time
from hashell.ra.postgresql.interfaces import StepError
from hashell.ra.postgresql.programs import Programs

#: The content of a history file that only keeps a promotion from taking a timeline that another node may have.
_RESERVED = "# reserved by hashell"
COPY_LABEL = "hashell-copy"
_POLL = 0.003
#: Seconds after the shutdown checkpoint for which a stop waits for the standbys, and for the archive.
_SENDER_SECONDS, _ARCHIVER_SECONDS = 0.5, 10.0
#: A killed process may have to finish a long write. The action's own timeout usually ends that wait first.
_QUIT_SECONDS, _KILL_SECONDS = 2.0, 120.0
# A switchover waits for this, so it uses the shell's own commands where it can.
_INSPECT = f"""
cd "$0" 2>/dev/null || {{ test ! -e "$0"; exit; }}
printf 'path: '; pwd -P
pid= status= options=
{{ read -r pid && for _ in 2 3 4 5 6 7 8; do read -r status || status=; done; }} 2>/dev/null <postmaster.pid || true
echo "pid: $pid"; echo "status: $status"
for name in standby.signal recovery.signal backup_label; do test ! -e $name || echo "$name: yes"; done
test ! -s postmaster.opts || read -r options <postmaster.opts || options=${{options:-unreadable}}
case $options in '' | *--config_file=*) ;; *) echo "has run elsewhere: yes" ;; esac
test ! -e backup_label || ! grep -qsx 'LABEL: {COPY_LABEL}' backup_label || echo "is a copy: yes"
for file in pg_wal/archive_status/*.ready; do test ! -e "$file" || echo "has files to archive: yes"; break; done
echo "free: $(stat -fc '%a %S' pg_wal/)"
pg_controldata . || true
"""
_STRIP = f"""
cd "$0"
pattern='^[[:space:]]*({MANAGED})[[:space:]=]'
! grep -Eqis "$pattern" postgresql.auto.conf || sed -Ei "/$pattern/Id" postgresql.auto.conf
"""
# A standby does not start if ALTER SYSTEM has lowered a limit, or if its newest history file is a reservation.
_PREPARE = f"""
pattern='^[[:space:]]*({"|".join(LIMITS)})[[:space:]=]'
! grep -Eqis "$pattern" postgresql.auto.conf || sed -Ei "/$pattern/Id" postgresql.auto.conf
for file in $(ls -r pg_wal | grep '[.]history$'); do
    if grep -qx '{_RESERVED}' pg_wal/$file || test ! -s pg_wal/$file; then rm pg_wal/$file; else break; fi
done
test -e standby.signal || {{ : >standby.signal; sync standby.signal .; }}
"""
# No process of the server is left, but a zombie or a process from after a reboot can have the postmaster's number.
_UNLOCK = """
if test "$(sed -n 2p "$1" 2>/dev/null)" = "$(sed -n 2p postmaster.pid 2>/dev/null)"; then rm -f "$1"; fi
rm -f postmaster.pid
"""
# A restore from the archive would stop at a timeline without a history file.
_RESERVE = f"""
cd "$0/pg_wal"
for name; do test -e $name || {{ echo '{_RESERVED}' >$name; : >archive_status/$name.ready; sync $name; }}; done
sync . archive_status
"""
_LAUNCH = """
log=$1; shift
umask 027
touch "$log" || log=/dev/null
setsid "$@" >>"$log" 2>&1 </dev/null &
echo $!
"""


class Postmaster:
    def __init__(self, programs: Programs, resource: str, logfile: str) -> None:
        self._programs, self.resource, self._logfile = programs, resource, logfile
        self._pid, self._started = 0, ""
        self._command = ""  # of a postmaster that this process has not started
        self._path = programs.datadir  # without links
        self.control: dict[str, str] = {}  #: the output of pg_controldata at the last inspection, and some more

    @property
    def is_running(self) -> bool:
        return bool(self._started) and read_start_time(self._pid) == self._started

    def has_option(self, option: str) -> bool:
        """Return whether the postmaster was started with an option. An exiting process has lost its command line."""
        return not self._command or option in self._command.split("\0")

    async def inspect(self) -> None:
        """Read the data directory, and find a postmaster that this process has not started."""
        control = dict(re.findall(r"(.+?): +(.*)", await self._programs.run_script(_INSPECT)))
        self.control = self.control | control if self.is_running else control
        self._path = self.control.get("path", self._path)
        pid = self.control.get("pid", "").strip()
        if not self.is_running and pid.isdecimal() and self._is_own(int(pid)):
            self._pid, self._started, self._command = int(pid), read_start_time(int(pid)), _read_command(int(pid))

    async def launch(self, options: Sequence[str], *, as_standby: bool) -> None:
        await self._end_survivors()  # the sessions of a killed postmaster keep its shared memory
        await self._programs.create_directory(self._programs.sockets, 0o755)
        lock = f"{self._programs.sockets}/.s.PGSQL.{self._programs.port}.lock"
        await self._programs.run_script(_STRIP + _UNLOCK + (_PREPARE if as_standby else ""), lock)
        # The executor's failure watch recognizes the server by this variable.
        words = ("sh", "-c", _LAUNCH, "sh", self._logfile, f"{self._programs.bindir}/postgres", *options)

        async def run() -> None:
            self._pid = int(await self._programs.run(*words, env={"OCF_RESOURCE_INSTANCE": self.resource}))
            self._started, self._command = read_start_time(self._pid), ""

        launching = asyncio.create_task(run())
        try:
            await asyncio.shield(launching)
        finally:
            await asyncio.wait([launching])  # a stop that has interrupted this must find the process

    async def accepts_settings(self) -> bool:
        """Wait until a new postmaster has loaded its libraries and rules and taken its memory, or has exited."""
        while self.is_running:
            await self.inspect()
            if self.control.get("status", "").strip():
                return self.is_running
            await asyncio.sleep(0.01)
        return False

    async def strip_overrides(self) -> None:
        """Delete what ALTER SYSTEM or a restore has set for the agent's own settings."""
        await self._programs.run_script(_STRIP)

    async def reserve_timelines(self, numbers: range) -> None:
        if numbers:
            await self._programs.run_script(_RESERVE, *(f"{number:08X}.history" for number in numbers))

    async def read_last_error(self) -> str:
        with contextlib.suppress(StepError):
            lines = await self._programs.run("tail", "-n", "30", self._logfile)
            errors = re.findall(r"(?:FATAL|PANIC): +(?!the database system|terminating)(.*)", lines)
            return f"{errors[-1][:200]}; see {self._logfile}" if errors else f"see {self._logfile}"
        return f"{self._logfile} cannot be read"

    def reload(self) -> None:
        self._signal(signal.SIGHUP)

    async def hasten_shutdown(self) -> None:
        """Turn a smart shutdown, which refuses new clients for as long as any old one stays, into a fast one."""
        await self.inspect()
        if self.control.get("status", "").strip() == "stopping":
            self._signal(signal.SIGINT)

    def terminate(self, pid: int) -> None:
        """End one of the server's processes, such as the WAL receiver, which SQL cannot."""
        if self._is_own(pid):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)

    async def stop(self, seconds: float) -> None:
        """End all processes, cleanly if that takes no longer than `seconds`. Raises StepError if one survives."""
        if seconds and self._signal(signal.SIGINT):
            await self._await_shutdown(asyncio.get_running_loop().time() + seconds)
        if self._signal(signal.SIGQUIT):
            await _wait(lambda: not self.is_running, _QUIT_SECONDS)
        self._signal(signal.SIGKILL)
        await self._end_survivors()

    async def _await_shutdown(self, deadline: float) -> None:
        """Wait for the end of the server, but not for a standby or an archive that does not answer."""
        while not await _wait(lambda: not self.is_running, 0.25) and asyncio.get_running_loop().time() < deadline:
            with contextlib.suppress(StepError):
                await self.inspect()
            if self.control.get("Database cluster state", "").startswith("shut down"):
                break
        await _wait(lambda: not self.is_running, _SENDER_SECONDS)
        archivers = (
            [pid for pid in self._list_processes() if " archiver" in _read_command(pid)] if self.is_running else []
        )
        await _wait(lambda: not any(map(self._is_own, archivers)), _ARCHIVER_SECONDS)

    async def _end_survivors(self) -> None:
        def kill_all() -> bool:
            survivors = self._list_processes()
            for pid in survivors:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            return not survivors and not self.is_running

        if not await _wait(kill_all, _KILL_SECONDS, 0.02):
            raise StepError("a process of the server has survived SIGKILL, as on a hung disk")

    def _signal(self, number: signal.Signals) -> bool:
        with contextlib.suppress(ProcessLookupError):
            if self.is_running:
                os.kill(self._pid, number)
                return True
        return False

    def _list_processes(self) -> list[int]:
        return [int(name) for name in os.listdir("/proc") if name.isdecimal() and self._is_own(int(name))]

    def _is_own(self, pid: int) -> bool:
        """Return whether a process is PostgreSQL's, and works in this data directory, and not in a container's."""
        with contextlib.suppress(OSError):
            if os.readlink(f"/proc/{pid}/cwd").removesuffix(" (deleted)") == self._path:
                is_server = os.readlink(f"/proc/{pid}/exe").removesuffix(" (deleted)").endswith("/postgres")
                return is_server and os.readlink(f"/proc/{pid}/ns/pid") == os.readlink("/proc/self/ns/pid")
        return False


def _read_command(pid: int) -> str:
    with contextlib.suppress(OSError):
        return Path(f"/proc/{pid}/cmdline").read_text(errors="replace")
    return ""


async def _wait(is_done: Callable[[], bool], seconds: float, pause: float = _POLL) -> bool:
    """Return whether a condition becomes true in time. A pause of the host does not count."""
    for _ in range(int(seconds / pause)):
        if is_done():
            return True
        await asyncio.sleep(pause)
    return is_done()
