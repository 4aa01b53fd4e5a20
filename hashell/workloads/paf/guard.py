"""Prepares an instance that was not shut down cleanly for its node's return to the cluster.

PAF reports a crashed primary as a failed promoted instance, and can neither demote nor stop it, so the node is fenced.
The node also keeps its promotion score, so the cluster may instead restart that primary beside its successor.
"""

from __future__ import annotations

import os
import shlex
import subprocess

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
    if not _has_crashed(instance):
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
    if not _has_crashed(instance):  # an administrator has recovered it meanwhile
        instance.release()
    elif obstacle:
        mark_changed(progress)
        instance.hold()
        note(progress, f"{instance.id} is held on this node, because no primary answers: {obstacle}")
    else:
        release_beside_primary(progress, instance)


def release_beside_primary(progress: ProgressCallback, instance: Instance) -> None:
    """Recover a standby, or disable an instance that cannot follow the primary, and end its hold.

    Another node must run the primary. A primary that was fenced just after its demotion looks like a standby.
    """
    mark_changed(progress)
    if not instance.was_primary() and _recover(instance) and not instance.has_diverged(instance.read_conninfo()):
        note(progress, f"{instance.id} has recovered as a standby")
    else:
        instance.disable()
        hint = f"once the node has joined: `resource rebuild {instance.id}`"
        warn(progress, f"{instance.id} is disabled on this node", hint)
    instance.release()


def release_for_promotion(progress: ProgressCallback, instance: Instance) -> None:
    """Recover the only current replica, and end its hold. Raises HashellError, and keeps the hold, if that fails."""
    mark_changed(progress)
    if not _recover(instance):
        message = f"cannot recover {instance.id}, which is the only current replica"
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


def _has_crashed(instance: Instance) -> bool:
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


def _recover(instance: Instance) -> bool:
    """Start and stop a crashed instance, which PAF can do only if it is to restart at once. Return whether it is clean.

    A primary runs in single-user mode, so that it accepts no connection.
    """
    if not _has_crashed(instance):
        return not instance.is_running()
    if instance.was_primary():
        options = shlex.split(instance.start_options)
        instance.run("postgres", "--single", "-D", str(instance.pgdata), *options, "template1", seconds=None)
    else:
        common = ("-w", "-t", str(_RECOVERY_SECONDS), "-D", str(instance.pgdata))
        instance.run("pg_ctl", "start", *common, "-l", os.devnull, "-o", instance.start_options, seconds=None)
        instance.run("pg_ctl", "stop", *common, "-m", "fast", seconds=None)
    return _is_shut_down(instance)
