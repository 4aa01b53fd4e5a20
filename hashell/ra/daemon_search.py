"""Finding the daemons of a resource in /proc, without knowledge of its agent and without changing how they run.

A daemon is the top process of a tree that has been orphaned, so workers and sessions never count. No inherited mark
survives every way to start one: nginx overwrites its environment, PAM resets limits and control groups, and libvirt
starts a guest from another tree. A daemon therefore belongs to a resource if it was created while the resource's agent
ran. Concurrent starts can claim each other's daemons, which costs only a needless monitor.

Reading /proc can block on a process that hangs in the kernel, so call these functions from a thread.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import logging
import os
import re
import time
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path, PurePosixPath
from urllib.parse import quote

from hashell.lightclass import dataclass
from hashell.model.values.ids import base_name
from hashell.ra.agent_types import AgentJob
from hashell.ra.systemd_shutdown_order import CLUSTER_UNITS
from hashell.system.atomicfile import write_atomically

#: The most daemons of one resource.
MAX_DAEMONS = 32
_READ_LIMIT = 64 * 1024
_WORD = re.compile(r"[\w./-]+")
_SERVICE = re.compile(r"[^/\n]+\.service\b")

log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Process:
    """A running process. `started` is in ticks since boot, and distinguishes it from a later one with its PID."""

    pid: int
    parent: int
    started: int
    name: str


@dataclass(frozen=True)
class Daemon:
    """The top process of an orphaned tree."""

    process: Process
    command: str  #: a digest of its command line, which may contain secrets
    words: frozenset[str]  #: its name, and the words of its command line
    resource: str  #: the resource that its environment names, if it has kept that


def read_ticks() -> int:
    """Return the current time in the unit of `Process.started`."""
    return int(time.clock_gettime(time.CLOCK_BOOTTIME) * os.sysconf("SC_CLK_TCK"))


def read_process(pid: int) -> Process | None:
    """Return a process, or None if it has exited or is a zombie."""
    name, _, rest = _read(pid, "stat").partition("(")[2].rpartition(")")
    fields = rest.split()
    if not fields or fields[0] in ("Z", "X"):
        return None
    return Process(pid, int(fields[1]), int(fields[19]), name)


def list_daemons() -> list[Daemon]:
    """Return the daemons on this host that an agent may have started.

    The processes of other systemd services are omitted, because systemd restarts them in ways that are not visible
    here. So are those that a recurring monitor has left behind, because each exit would start the next of them.
    """
    processes = {process.pid: process for process in _list_processes()}
    # An orphan is adopted by init or by a subreaper, which is an ancestor of the agent.
    adopters, pid = {1}, os.getppid()
    while pid in processes and pid not in adopters:
        adopters.add(pid)
        pid = processes[pid].parent
    own_services = {*CLUSTER_UNITS, *_read_services(os.getpid())}
    daemons = []
    for pid, process in processes.items():
        if process.parent not in adopters or pid in adopters or pid == os.getpid():
            continue
        if not _read_services(pid) <= own_services:
            continue
        environment = dict(entry.partition("=")[::2] for entry in _read(pid, "environ").split("\0"))
        if environment.get("OCF_RESKEY_CRM_meta_interval", "0") == "0":
            command = _read(pid, "cmdline")
            words = frozenset({process.name, *_WORD.findall(command)})
            daemons.append(Daemon(process, _digest(command), words, environment.get("OCF_RESOURCE_INSTANCE", "")))
    return daemons


def is_restarted(daemon: Daemon, since: int) -> bool:
    """Return whether a process with the daemon's command line has been created since the tick `since`."""
    newer = (process for process in _list_processes() if process.started >= since)
    return any(_digest(_read(process.pid, "cmdline")) == daemon.command for process in newer)


class DaemonRecords:
    """The daemons of each resource, in one file per resource, so that a restarted executor finds them again.

    The directory must be cleared at boot.
    """

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    def find(self, job: AgentJob, daemons: Sequence[Daemon], actions: Collection[range]) -> list[Daemon]:
        """Return and record those of `daemons` that belong to the job's resource.

        `actions` holds the ticks in which the resource's agent has run actions that can start a daemon. A recorded
        daemon that has exited is replaced by newer ones with the same command line, as after a binary upgrade.

        If that finds nothing, the resource may have been started by hand, by Pacemaker or by a migration. The result is
        then the daemons whose command line mentions the resource, its agent or one of its files.
        """
        candidates = [daemon for daemon in daemons if daemon.resource in ("", job.resource)]
        recorded = self._load(job.resource)
        running = {(daemon.process.pid, daemon.process.started) for daemon in candidates}
        exited = {command: started for pid, started, command in recorded if (pid, started) not in running}
        known = {(pid, started) for pid, started, _command in recorded}

        def is_own(daemon: Daemon) -> bool:
            process = daemon.process
            is_successor = daemon.command in exited and process.started >= exited[daemon.command]
            is_new = any(process.started in ticks for ticks in actions)
            return bool(daemon.resource) or is_new or is_successor or (process.pid, process.started) in known

        clues = _list_clues(job)
        found = list(filter(is_own, candidates)) or [daemon for daemon in candidates if daemon.words & clues]
        found.sort(key=lambda daemon: not (daemon.resource or daemon.words & clues))
        del found[MAX_DAEMONS:]
        if found:
            self._store(job.resource, found)
        return found

    def _path(self, resource: str) -> Path:
        return self._directory / f"{quote(resource, safe='')}.json"

    def _load(self, resource: str) -> list[tuple[int, int, str]]:
        try:
            entries = json.loads(self._path(resource).read_bytes())
            return [(int(pid), int(started), str(command)) for pid, started, command in entries]
        except (OSError, ValueError, TypeError):
            return []

    def _store(self, resource: str, daemons: Sequence[Daemon]) -> None:
        entries = [(daemon.process.pid, daemon.process.started, daemon.command) for daemon in daemons]
        try:
            self._directory.mkdir(parents=True, exist_ok=True)
            write_atomically(self._path(resource), json.dumps(entries), durable=False)
        except OSError as error:
            log.info("cannot record the daemons of %s in %s: %s", resource, self._directory, error.strerror)


def _list_clues(job: AgentJob) -> set[str]:
    """Return the words that suggest that a command line belongs to the job's resource.

    These include the stem of a configuration file, which is usually the name of a guest.
    """
    paths = [PurePosixPath(value) for value in job.params.values() if value.startswith("/")]
    stems = [path.stem for path in paths if path.suffix]
    return {base_name(job.resource), job.agent.type, *map(str, paths), *stems}


def _list_processes() -> Iterator[Process]:
    return filter(None, (read_process(int(name)) for name in os.listdir("/proc") if name.isdecimal()))


def _read_services(pid: int) -> set[str]:
    """Return the systemd services whose control groups contain a process."""
    return set(_SERVICE.findall(_read(pid, "cgroup")))


def _read(pid: int, name: str) -> str:
    """Return the beginning of a process's file in /proc, or "" if it cannot be read."""
    with contextlib.suppress(OSError), open(f"/proc/{pid}/{name}", "rb", buffering=0) as file:
        return file.read(_READ_LIMIT).decode(errors="replace")
    return ""


def _digest(command: str) -> str:
    return hashlib.sha256(command.rstrip("\0 ").encode()).hexdigest()[:16]
