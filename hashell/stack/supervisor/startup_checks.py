"""Checks before a node starts: users, configuration, sbd and unused IPC names."""

from __future__ import annotations

import grp
import os
import pwd
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path
from typing import ClassVar

from hashell.model.diagnostics import Diagnostic, HashellError, Severity
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.supervisor.node_lock import SUPERVISOR, AlreadyRunning, lock_holder, process_facts
from hashell.stack.supervisor.systemd_notify import ServiceManager
from hashell.stack.watchdog import sbd
from hashell.stack.wire.ipc import service_names
from hashell.stack.wire.ipc.connection_files import IpcNameInUse
from hashell.stack.wire.ipc.frame import Credentials
from hashell.system.limited_reads import read_file

_FIRST = ("pacemakerd", "cmap")  # served by the supervisor's children; a membership-only node has just cmap

# Exists with disk-based SBD, and makes the node require sbd.
WITH_SBD = Path("/etc/systemd/system/hashelld.service.d/sbd.conf")
# Created by `systemctl enable sbd`. Both then start in parallel, because diskless sbd waits for membership.
BESIDE_SBD = Path("/etc/systemd/system/hashelld.service.requires/sbd.service")
_SBD_SECONDS, _SBD_POLL_SECONDS = 30.0, 0.1
_START_SECONDS = 90.0  # TimeoutStartSec of hashelld.service, which the rest of the start keeps
_SBD_STATE = ("systemctl", "show", "-p", "ActiveState", "-p", "Job", "sbd.service")


class NoConfiguration(Diagnostic):
    code: ClassVar[str] = "H511"
    exit_code: ClassVar[ExitCode] = ExitCode.NOT_CONFIGURED

    path: str = ""
    reason: str = ""
    says = "{path} cannot be read: {reason}"
    helps = "hashell cluster init and hashell cluster join write it; --corosync-conf names another one"


class NotRoot(Diagnostic):
    code: ClassVar[str] = "H512"
    exit_code: ClassVar[ExitCode] = ExitCode.INSUFFICIENT_PRIV
    says = "a production node needs root"
    helps = "run it as root, or try a cluster without root: hashell demo"


class NoUser(Diagnostic):
    code: ClassVar[str] = "H513"
    exit_code: ClassVar[ExitCode] = ExitCode.NOUSER

    user: str = ""
    group: str = ""
    says = "there is no user {user} or no group {group}"
    helps = "groupadd -r {group}; useradd -r -g {group} -s /usr/sbin/nologin {user}"


class NoSbd(Diagnostic):
    code: ClassVar[str] = "H533"
    exit_code: ClassVar[ExitCode] = ExitCode.UNAVAILABLE
    says = "sbd is not running, so other nodes could consider this node fenced while it is still active"
    helps = "start both: systemctl start hashelld; or stop using sbd: hashell sbd purge on a running node"


class KeyRotationUnfinished(Diagnostic):
    code: ClassVar[str] = "H536"
    severity: ClassVar[Severity] = Severity.WARNING
    says = "a rotation of the cluster key has not finished, so this node may be unable to join the others"
    helps = "if it stays alone, stop it; then run on a running node: hashell cluster rotate-key"


def find_unfinished_rotation(settings: NodeSettings) -> list[Diagnostic]:
    """Return a warning if a key rotation was interrupted on this host.

    The node starts anyway. With another key it is merely partitioned, which quorum and fencing make safe, whereas
    refusing would keep the whole cluster down after a power failure.
    """
    return [KeyRotationUnfinished()] if os.path.exists(settings.rotation_marker) else []


def check_sbd(settings: NodeSettings, needed: Path = WITH_SBD, pid_file: Path = sbd.PID_FILE) -> None:
    """Raise HashellError if disk-based SBD is configured but sbd is not running.

    See docs/protocols/sbd.md 3.1.
    """
    if not settings.embedded and needed.exists() and not sbd.process(pid_file):
        raise HashellError(NoSbd())


def await_sbd(
    settings: NodeSettings,
    beside: Path = BESIDE_SBD,
    seconds: float = _SBD_SECONDS,
    start: Sequence[str] = ("systemctl", "start", "--no-block", "sbd.service"),
    show: Sequence[str] = _SBD_STATE,
) -> None:
    """Start sbd and wait for it, if it is enabled. Raises HashellError on timeout.

    sbd sleeps for SBD_DELAY_START before it writes its PID file. The wait is therefore renewed for as long as systemd
    is starting sbd, which the timeout of sbd's unit limits.
    """
    if settings.embedded or not beside.is_symlink() or sbd.process():
        return
    subprocess.run(start, check=False)  # on a restart, systemd does not start it, because it was running
    manager = ServiceManager(dict(os.environ), os.getpid())  # a copy, because the supervisor needs the variables too
    deadline = time.monotonic() + seconds
    while not sbd.process():
        if time.monotonic() > deadline:
            if not _is_starting(show) and not sbd.process():
                raise HashellError(NoSbd())
            manager.extend_timeout(seconds + _START_SECONDS, "waiting for sbd to start")
            deadline = time.monotonic() + seconds
        time.sleep(_SBD_POLL_SECONDS)


def _is_starting(show: Sequence[str]) -> bool:
    """Return whether the `systemctl show` command reports its unit as activating, with a pending job."""
    try:
        values = subprocess.run(show, capture_output=True, text=True, check=False).stdout.split()
    except OSError:
        return False
    # Without a job, an activating unit is only waiting to be restarted after a failure.
    return "ActiveState=activating" in values and "Job=" not in values


def check_users(settings: NodeSettings) -> None:
    """Raise HashellError if a production node lacks root privileges or the cluster user or group."""
    if not settings.user:
        return
    if os.getuid() != 0:
        raise HashellError(NotRoot())
    try:
        pwd.getpwnam(settings.user)
        grp.getgrnam(settings.group)
    except KeyError:
        raise HashellError(NoUser(user=settings.user, group=settings.group)) from None


def check_not_running(settings: NodeSettings) -> None:
    """Raise HashellError if a running supervisor has locked this node's PID file.

    A supervisor whose PID file was removed is detected by `check_names` instead.
    """
    pid = lock_holder(settings)
    if pid:
        raise HashellError(AlreadyRunning(pid=pid))


def check_configuration(settings: NodeSettings) -> None:
    """Raise HashellError if corosync.conf is unreadable. The membership daemon validates its contents."""
    try:
        read_file(settings.corosync_conf)
    except OSError as error:
        raise HashellError(
            NoConfiguration(path=str(settings.corosync_conf), reason=error.strerror or str(error))
        ) from None


def name_taken(settings: NodeSettings, service: str, who: Credentials | None) -> Diagnostic:
    """Build the error for an IPC socket name that another cluster stack or an untrusted user has bound."""
    name = settings.ipc_name(service)
    if who is not None and who.uid not in service_names.trusted_servers(settings, service):
        return service_names.diagnose_untrusted_server(name, who)
    return IpcNameInUse(name=name, holder=service_names.describe(who) if who else "")


def check_names(settings: NodeSettings, *, with_membership: bool, with_manager: bool = True) -> None:
    """Raise HashellError if an IPC socket that this node's daemons need is already bound, as by Pacemaker."""
    for service in service_names.SERVICES:
        if with_membership if service in service_names.RING else with_manager:
            who = service_names.holder_of(settings.ipc_name(service))
            if who is not None:
                raise HashellError(name_taken(settings, service, who))


def foreign_server(settings: NodeSettings, service: str) -> int:
    """Return the PID of a non-hashell daemon that serves `service`, or 0."""
    who = service_names.holder_of(settings.ipc_name(service))
    name = process_facts(who.pid)[0] if who is not None else ""
    return who.pid if who is not None and name and not name.startswith(SUPERVISOR) else 0


def corosync_pid(settings: NodeSettings) -> int:
    """Return the PID of the Corosync process that serves cmap on this host, or 0 if there is none.

    Raises HashellError if an untrusted user has bound one of Corosync's IPC socket names. That user could impersonate
    Corosync and so control the cluster daemons.
    """
    found = 0
    for service in service_names.RING:
        who = service_names.holder_of(settings.ipc_name(service))
        if who is None:
            continue
        if who.uid not in service_names.trusted_servers(settings, service):
            raise HashellError(name_taken(settings, service, who))
        if service == "cmap":
            found = foreign_server(settings, service)
    return found


def running_pid(settings: NodeSettings) -> int:
    """Return the PID of the node's supervisor, or 0 if the node is not running.

    If the lock file was removed, the supervisor is found through the IPC sockets.
    """
    return lock_holder(settings) or next(filter(None, (_supervisor_behind(settings, name) for name in _FIRST)), 0)


def _supervisor_behind(settings: NodeSettings, service: str) -> int:
    """Return the PID of the hashell supervisor that provides an IPC service, or 0 if there is none.

    The service's socket may belong to the supervisor itself or to one of its child daemons.
    """
    who = service_names.holder_of(settings.ipc_name(service))
    if who is None or who.uid not in service_names.trusted_servers(settings, service):
        return 0
    name, parent = process_facts(who.pid)
    if name == SUPERVISOR:
        return who.pid
    return parent if name.startswith(f"{SUPERVISOR}-") and process_facts(parent)[0] == SUPERVISOR else 0
