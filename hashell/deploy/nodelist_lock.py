"""The cluster-wide lock that serializes the procedures that change or save the node list, keys and nodes' files."""

from __future__ import annotations

import os
import select
import shlex
import subprocess
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from hashell.client.diagnostics import failed
from hashell.client.host import Host, local_hostname
from hashell.deploy.progress_events import ProgressCallback, note
from hashell.model.diagnostics import HashellError

_LOCK = "/run/hashell-nodes.lock"  # in a directory where only root can create files
_REACHED, _HELD = b"hashell-reached", b"held"
# Longer than the slowest join, so that a waiting caller gets the lock.
_LOCK_SECONDS = 1200
_TIMED_OUT = 75  # the default, 1, is also the exit code of a refusal by sudo
_NOTIFY_AFTER_SECONDS = 1.0


@contextmanager
def lock_node_list(
    progress: ProgressCallback,
    hosts: Sequence[Host],
    path: str = "",
    subject: str = "the cluster",
    *,
    may_nest: bool = False,
) -> Iterator[None]:
    """Hold the cluster-wide lock that serializes conflicting procedures during a `with` block.

    The lock is taken on the first reachable host and is released when the connection to it closes. Another `path`
    gives a separate lock for another `subject`. With `may_nest`, this thread may hold the default lock already.
    Raises HashellError.
    """
    command = _build_command(path, may_nest=may_nest)
    path = path or _LOCK
    holder = None
    for host in hosts:
        try:
            holder = host.open(command)
        except HashellError:  # Without an SSH client, the host is unreachable like any other.
            continue
        try:
            held = _is_held(progress, holder, subject)
        except BaseException:
            holder.kill()  # stop waiting for the lock
            raise
        if held:
            break
        holder.communicate()
        if holder.returncode == _TIMED_OUT:
            raise failed(
                f"timed out waiting for another change to {subject}",
                f"check which process holds {path} on {host.name}",
                reason="operation-in-progress",
            )
    try:
        yield
    finally:
        if holder is not None:
            holder.communicate()


def _build_command(path: str, *, may_nest: bool) -> str:
    """Return the command that holds a lock until its input ends. The default lock's file names its holder."""
    file, owner = shlex.quote(path or _LOCK), shlex.quote(f"{local_hostname()} {os.getpid()} {threading.get_ident()}")
    hold = f"echo {_HELD.decode()}; cat >/dev/null"
    nest = f'if ! flock -n {file} true && [ "$(cat {file})" = {owner} ]; then {hold}; exit; fi; ' if may_nest else ""
    own = hold if path else f"echo {owner} >{file}; {hold}; true >{file}"
    return (
        f"echo {_REACHED.decode()}; {nest}exec flock -w {_LOCK_SECONDS} -E {_TIMED_OUT} {file} sh -c {shlex.quote(own)}"
    )


def _is_held(progress: ProgressCallback, holder: subprocess.Popen[bytes], subject: str) -> bool:
    assert holder.stdout is not None
    # The login may print text of its own first.
    if not any(line.strip().endswith(_REACHED) for line in holder.stdout):
        return False
    if not select.select([holder.stdout], [], [], _NOTIFY_AFTER_SECONDS)[0]:
        note(progress, f"waiting for another change to {subject} to finish")
    return holder.stdout.readline().strip() == _HELD
