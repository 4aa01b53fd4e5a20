"""The local sbd daemon: whether it runs, how it protects the node, and stopping it."""

from __future__ import annotations

import contextlib
import os
import shlex
import signal
import time
from dataclasses import dataclass
from pathlib import Path

from hashell.stack.watchdog.device import is_watchdog, read_attribute
from hashell.stack.watchdog.sbd_config import Variables
from hashell.stack.watchdog.sbd_options import SbdOptions, parse_options
from hashell.system.limited_reads import read_text
from hashell.system.sysconfig_files import find_settings

PID_FILE = Path("/run/sbd.pid")
PROGRAM = Path("/usr/sbin/sbd")
#: sbd's Pacemaker watcher aborts without the CIB schemas, and Debian's sbd package does not depend on them.
SCHEMAS = Path("/usr/share/pacemaker")
_STABLE_SECONDS = 2.0  #: a younger watcher may be in a crash loop
_PROC = Path("/proc")
_TITLE, _WATCHER = "sbd: ", "sbd: watcher: "


@dataclass(frozen=True)
class SbdState:
    """Describes how the local sbd daemon protects this node. Exactly one field is set.

    `resets_in` is the time in milliseconds after which a diskless sbd resets the node. `has_disk` is true if sbd uses a
    shared disk. `problem` explains why sbd cannot be relied on.
    """

    resets_in: int = 0  #: milliseconds until diskless sbd resets a node that hangs or has lost quorum
    has_disk: bool = False  #: such a node is then not reset while it can read the disk
    problem: str = ""  #: why no reset can be relied on


def process(pid_file: Path | None = None, name: str = "sbd") -> int:
    """Return the PID of the running sbd daemon according to its PID file, or 0 if it is not running.

    To look up another daemon, pass its `pid_file` and its process `name`.
    """
    try:
        pid = int((pid_file or PID_FILE).read_text().split()[0])
        return pid if (_PROC / f"{pid}/comm").read_text().startswith(name) else 0
    except (OSError, ValueError, IndexError):
        return 0


def resets_in() -> int:
    """Return the time in milliseconds after which sbd resets this node if it hangs or loses quorum.

    Return 0 if such a reset is not guaranteed.
    """
    return read_state().resets_in


def read_variables() -> dict[str, str]:
    """Return the variables in sbd's settings file; none if it is missing or unreadable."""
    try:
        return Variables(read_text(find_settings("sbd"))).to_dict()
    except OSError:
        return {}


def read_state() -> SbdState:
    """Return sbd's state on this node: whether it uses a disk, its watchdog timeout, or a problem with it.

    The running sbd process is inspected if there is one. Otherwise the result is based on sbd's settings file.
    """
    variables, pid = read_variables(), process()
    command = _read_strings(pid, "cmdline")
    if command and command[0].startswith(_TITLE):
        return _observe(pid, variables)
    variables |= dict(entry.partition("=")[::2] for entry in _read_strings(pid, "environ") if entry.startswith("SBD_"))
    if not variables:
        return SbdState(problem=f"cannot read its settings from {find_settings('sbd')}")
    if command[1:]:
        variables["SBD_OPTS"] = shlex.join(command[1:])
    options = parse_options(variables, os.uname().machine)
    if options.has_disk:
        return SbdState(has_disk=True)
    return SbdState(problem=options.problem) if options.problem else SbdState(options.timeout_ms)


def _observe(pid: int, variables: dict[str, str]) -> SbdState:
    """Infer how a running sbd protects the node when sbd's command line and environment cannot be read.

    sbd overwrites both with its process title. `variables` comes from the settings file, which may have changed since
    sbd started. The settings are therefore checked against sbd's watcher processes and the watchdog device.
    """
    options, watchers = parse_options(variables, os.uname().machine), _list_watchers(pid)
    is_current = bool(variables) and _started_with_settings()
    if watchers.keys() - {"Pacemaker", "Cluster"} or (options.has_disk and is_current):
        return SbdState(has_disk=True)
    if options.has_disk:  # either added since, or its watcher is being restarted
        return SbdState(problem="it does not watch the disk that its settings name")
    if options.problem:
        return SbdState(problem=options.problem)
    if not any(SCHEMAS.glob("*.rng")):
        return SbdState(problem=f"it ignores quorum: {SCHEMAS} has no CIB schemas (install pacemaker-common)")
    if "Pacemaker" not in watchers or _read_age(watchers["Pacemaker"]) < _STABLE_SECONDS:
        return SbdState(problem="it ignores quorum: no Pacemaker watcher runs")
    device = _find_open_watchdog(pid, options)
    if device is None:
        return SbdState(problem="it has not opened a watchdog")
    configured = options.timeout_ms if is_current else 0
    if actual := read_attribute(device, "timeout"):
        return SbdState(max(actual * 1000, configured))
    if configured and (options.sets_timeout or device.is_fifo()):  # a FIFO is an emulated watchdog, which needs -T
        return SbdState(configured)
    return SbdState(problem=f"its timeout is unknown: {find_settings('sbd')} is unreadable, newer than sbd, or has -T")


def _started_with_settings() -> bool:
    """Return whether the running sbd can be assumed to have started with the current settings file.

    The file must predate sbd's start and must not be UTF-16, which systemd does not decode.
    """
    path = find_settings("sbd")
    try:
        return path.stat().st_ctime_ns <= PID_FILE.stat().st_mtime_ns and b"\0" not in path.read_bytes()
    except OSError:
        return False


def _read_strings(pid: int | str, name: str) -> list[str]:
    """Return the NUL-separated strings in a file of /proc/PID; none if it cannot be read."""
    try:
        return [os.fsdecode(part) for part in (_PROC / f"{pid}/{name}").read_bytes().split(b"\0") if part]
    except OSError:
        return []


def _read_age(pid: str) -> float:
    """Return the seconds since a process started; 0 if it is gone."""
    started = "".join(_read_strings(pid, "stat")).rpartition(")")[2].split()[19:20]
    return time.clock_gettime(time.CLOCK_BOOTTIME) - int(started[0]) / os.sysconf("SC_CLK_TCK") if started else 0.0


def _list_watchers(pid: int) -> dict[str, str]:
    """Return a mapping from each thing that sbd monitors to the PID of the child process that monitors it.

    The keys come from the process titles: "Pacemaker", "Cluster", and one for each shared disk.
    """
    try:
        children = (_PROC / f"{pid}/task/{pid}/children").read_text().split()
    except OSError:  # a kernel without CONFIG_PROC_CHILDREN
        stats = {name: "".join(_read_strings(name, "stat")) for name in os.listdir(_PROC) if name.isdigit()}
        children = [name for name, text in stats.items() if text.rpartition(")")[2].split()[1:2] == [str(pid)]]
    titles = ((title, child) for child in children for title in _read_strings(child, "cmdline")[:1])
    return {title.removeprefix(_WATCHER).strip(): child for title, child in titles if title.startswith(_WATCHER)}


def _find_open_watchdog(pid: int, options: SbdOptions) -> Path | None:
    """Return the watchdog that sbd holds open. Only root can see that; other users get the configured one."""
    configured = Path(os.path.realpath(options.watchdog))
    try:
        opened = [Path(os.path.realpath(link)) for link in (_PROC / f"{pid}/fd").iterdir()]
    except PermissionError:
        return configured
    except OSError:
        return None
    return next((path for path in opened if path == configured or is_watchdog(path)), None)


def stop_if_diskless() -> None:
    """Stop a diskless sbd gracefully, which disarms the watchdog."""
    pid = process()
    if pid and not read_state().has_disk:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGTERM)


def reset_machine() -> None:
    """Kill sbd's main process, which makes sbd reset this host immediately."""
    if pid := process():
        with contextlib.suppress(OSError):
            os.kill(pid, signal.SIGKILL)
