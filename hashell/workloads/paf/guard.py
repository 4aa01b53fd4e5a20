"""Prepares an instance that was not shut down cleanly for its node's return to the cluster.

PAF reports a crashed primary as a failed promoted instance, and can neither demote nor stop it, so the node is fenced.
The node also keeps its promotion score, so the cluster may instead restart that primary beside its successor.
"""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import tempfile

from hashell.client.diagnostics import failed
from hashell.deploy.polling import attempts
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note, warn
from hashell.workloads.paf.instance import Instance, describe_error

WAIT_SECONDS = 60.0
#: The wait before a hold. It lets a failover finish that began with the fencing of this node.
_FAILOVER_SECONDS = 10.0
_WATCHER = "hashell-guard.service"
#: The limit for a standby's start, and for its stop. The recipe's TimeoutStartSec must cover both and the wait.
_RECOVERY_SECONDS = 1500
_CLEAN = ("shut down", "shut down in recovery")
#: The free space that a standby needs to return. With less, it would soon crash again.
_FREE_MIB = 64
#: The server's messages that prove its data damaged or diverged. Any other failure may be the host's.
_DAMAGE = re.compile(
    r"could not locate (a valid|required) checkpoint record|WAL contains references to invalid pages"
    r"|invalid page in block|incorrect checksum in control file"
    r"|is not a child of this server's history|does not contain minimum recovery point"
)
_FATAL = re.compile(r"\b(?:FATAL|PANIC): +(.*)")
#: These send the server's log to pg_ctl's file, in English.
_LOG_OPTIONS = "-c logging_collector=off -c log_destination=stderr -c lc_messages=C -c log_min_messages=fatal"


def guard_instance(
    progress: ProgressCallback, instance: Instance, seconds: float | None = None, *, may_hold: bool = False
) -> None:
    """Disable a crashed primary, or recover a crashed standby, if another primary answers.

    Without a primary, the crashed instance may have commits that no other node has. With `may_hold`, the DC then
    promotes no standby, so the instance is only held. Otherwise its node must not give the others a quorum for an
    election, and HashellError is raised.
    """
    if may_hold and instance.is_held():
        return
    if not has_crashed(instance):
        instance.release()
        return
    conninfo = instance.read_conninfo()
    note(progress, f"{instance.id} was not shut down cleanly; waiting for a primary on another node")
    if seconds is None:
        seconds = _FAILOVER_SECONDS if may_hold else WAIT_SECONDS
    for _ in attempts(seconds, 1.0):
        if not (obstacle := instance.check_primary(conninfo)):
            break
    if obstacle and not may_hold:
        raise failed(
            f"{instance.id} was not shut down cleanly, and no primary answers: {obstacle}",
            "if all nodes were down, start and stop PostgreSQL by hand on each, then run `cluster start --all`",
            reason="resource-not-running",
        )
    if not has_crashed(instance):  # an administrator has recovered it meanwhile
        instance.release()
    elif obstacle:
        mark_changed(progress)
        instance.hold()
        note(progress, f"{instance.id} is held on this node, because no primary answers: {obstacle}")
    else:
        release_beside_primary(progress, instance)


def release_beside_primary(progress: ProgressCallback, instance: Instance) -> bool:
    """Recover a standby, or disable an instance that cannot follow the primary, and return whether its hold has ended.

    A standby that fails to recover for another cause, such as a full disk, keeps its data and is held. Another node
    must run the primary. A primary that was fenced just after its demotion looks like a standby.
    """
    mark_changed(progress)
    is_usable, obstacle = not instance.was_primary() and instance.control_file.exists(), ""
    if is_usable:
        if full := instance.find_full_directory(_FREE_MIB << 20):
            obstacle = f"{full} has less than {_FREE_MIB} MiB free"
        else:
            obstacle = _recover(instance)
        if _DAMAGE.search(obstacle):
            is_usable = False
        elif instance.read_state():  # the comparison needs a readable control file
            is_usable = not instance.has_diverged(instance.read_conninfo())
    if not is_usable:
        instance.disable()
        hint = f"once the node has joined: `resource rebuild {instance.id}`"
        warn(progress, f"{instance.id} is disabled on this node", hint)
    elif obstacle:
        instance.hold()
        hint = f"correct that, and it returns by itself; if its data is damaged: `resource rebuild {instance.id}`"
        warn(progress, f"{instance.id} is held on this node, because it cannot recover: {obstacle}", hint)
        return False
    else:
        note(progress, f"{instance.id} has recovered as a standby")
    instance.release()
    return True


def release_for_promotion(progress: ProgressCallback, instance: Instance) -> None:
    """Recover the only current replica, and end its hold. Raises HashellError, and keeps the hold, if that fails."""
    mark_changed(progress)
    if obstacle := _recover(instance):
        message = f"cannot recover {instance.id}, which is the only current replica: {obstacle}"
        raise failed(message, "start PostgreSQL by hand to see the cause, and stop it again", reason="program-failed")
    instance.release()
    note(progress, f"{instance.id} has recovered, and can be promoted")


def start_watcher() -> None:
    """Have systemd run `resource guard --watch` once hashelld has started. Raises HashellError."""
    settings = ("After=hashelld.service", "PartOf=hashelld.service", "Restart=on-failure", "RestartSec=5")
    create = ["systemd-run", "--no-block", "--collect", f"--unit={_WATCHER}", *(f"-p{each}" for each in settings)]
    for words in (["systemctl", "start", "--no-block", _WATCHER], [*create, "hashell", "resource", "guard", "--watch"]):
        result = subprocess.run(words, capture_output=True, text=True, errors="replace", timeout=60)
        if not result.returncode:
            return
    raise failed(f"cannot start {_WATCHER}: {describe_error(result)}", "repeat the command", reason="program-failed")


def has_crashed(instance: Instance) -> bool:
    """Return whether the server has ended without a shutdown. A base backup that never ran has not."""
    if not instance.control_file.exists() or (instance.datadir / "backup_label").exists():
        return False
    return not instance.is_running() and not _is_shut_down(instance)


def _is_shut_down(instance: Instance) -> bool:
    """Return whether the server has completed a shutdown.

    An isolated primary records its shutdown in the control file, and is fenced while it waits for the standbys to
    receive that record. Only the PID file then shows that its WAL has diverged.
    """
    return instance.read_state() in _CLEAN and not (instance.datadir / "postmaster.pid").exists()


def _recover(instance: Instance) -> str:
    """Start and stop a crashed instance, and return "" if it is clean, or else the cause.

    PAF can do that only if the instance is to restart at once. A primary runs in single-user mode, so that it accepts
    no connection.
    """
    if not has_crashed(instance):
        return "the server is running" if instance.is_running() else ""
    if instance.was_primary():
        options = shlex.split(instance.start_options)
        words = ("--single", "-D", str(instance.pgdata), *options, "template1")
        log = instance.run("postgres", *words, seconds=None).stderr
    else:
        log = _cycle_standby(instance)
    if _is_shut_down(instance):
        return ""
    # Clients that connect too early also cause fatal errors.
    causes = [cause for cause in _FATAL.findall(log) if not cause.startswith("the database system is")]
    return next(filter(_DAMAGE.search, causes), causes[-1] if causes else "the server did not shut down cleanly")


def _cycle_standby(instance: Instance) -> str:
    """Start and stop a standby, and return its log. That is kept in memory, because the disk may be full."""
    common = ("-w", "-t", str(_RECOVERY_SECONDS), "-D", str(instance.pgdata))
    options = f"{instance.start_options} {_LOG_OPTIONS}"
    with tempfile.TemporaryFile("w+", errors="replace", dir="/dev/shm") as log:
        os.fchown(log.fileno(), instance.account.pw_uid, -1)
        os.set_inheritable(log.fileno(), True)
        instance.run("pg_ctl", "start", *common, "-l", f"/proc/self/fd/{log.fileno()}", "-o", options, seconds=None)
        instance.run("pg_ctl", "stop", *common, "-m", "fast", seconds=None)
        return log.read()
