"""Prepares an instance that was not shut down cleanly for its node's return to the cluster.

PAF reports a crashed primary as a failed promoted instance, and can neither demote nor stop it, so the node is fenced.
The node also keeps its promotion score, so the cluster may instead restart that primary beside its successor.
"""

from __future__ import annotations

import os

from hashell.client.diagnostics import failed
from hashell.deploy.paf.instance import Instance
from hashell.deploy.polling import attempts
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note, warn

WAIT_SECONDS = 60.0
#: The limit for a standby's start, and for its stop. The recipe's TimeoutStartSec must cover both and the wait.
_RECOVERY_SECONDS = 1500
_CLEAN = ("shut down", "shut down in recovery")


def guard_instance(progress: ProgressCallback, instance: Instance, seconds: float = WAIT_SECONDS) -> None:
    """Disable a crashed primary, or recover a crashed standby. Raises HashellError unless another primary answers.

    Without a primary, the crashed instance may have commits that no other node has, and its node must not give the
    others a quorum for an election.
    """
    if not _has_crashed(instance):
        return
    conninfo = instance.read_conninfo()
    note(progress, f"{instance.id} was not shut down cleanly; waiting for a primary on another node")
    for _ in attempts(seconds, 1.0):
        if not (obstacle := instance.check_primary(conninfo)):
            break
    else:
        raise failed(
            f"{instance.id} was not shut down cleanly, and no primary answers: {obstacle}",
            "if all nodes were down, start and stop PostgreSQL by hand on each, then run `cluster start --all`",
            reason="resource-not-running",
        )
    if not _has_crashed(instance):  # an administrator has recovered it meanwhile
        return
    mark_changed(progress)
    if (instance.datadir / "standby.signal").exists() and _recover_standby(instance):
        note(progress, f"{instance.id} has recovered as a standby")
        return
    instance.disable()
    warn(
        progress,
        f"{instance.id} is disabled on this node",
        f"once the node has joined: `resource rebuild {instance.id}`",
    )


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


def _recover_standby(instance: Instance) -> bool:
    """Start and stop a standby, and return whether that succeeded. PAF can stop it only if it is to restart at once."""
    common = ("-w", "-t", str(_RECOVERY_SECONDS), "-D", str(instance.pgdata))
    instance.run("pg_ctl", "start", *common, "-l", os.devnull, "-o", instance.start_options, seconds=None)
    instance.run("pg_ctl", "stop", *common, "-m", "fast", seconds=None)
    return _is_shut_down(instance)
