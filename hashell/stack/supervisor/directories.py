"""Creates a node's directories with the correct owners and modes.

This happens at startup, and again if the directories are deleted while the node runs. The unprivileged cluster user
could replace some directories with symlinks. Root therefore follows a symlink only if root owns it.
"""

from __future__ import annotations

import grp
import os
import pwd
import stat
from pathlib import Path
from typing import ClassVar

from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.wire.ipc.connection_files import fallback_ipc_dir
from hashell.system.atomicfile import make_files_private

_FOR_OTHERS_TO_WRITE = stat.S_IWGRP | stat.S_IWOTH


class FolderUnusable(Diagnostic):
    code: ClassVar[str] = "H514"
    exit_code: ClassVar[ExitCode] = ExitCode.CANTCREAT

    path: str = ""
    reason: str = ""
    says = "cannot use directory {path}: {reason}"
    helps = "make it writable for the user that runs the node, or remove it"


def make_node_directories(settings: NodeSettings) -> None:
    """Create the node's missing directories and set their owners. Raises HashellError.

    Only the owner may write to them, so that other users cannot replace files that the daemons open.
    """
    owner = (-1, -1)
    if settings.user and os.getuid() == 0:
        owner = (pwd.getpwnam(settings.user).pw_uid, grp.getgrnam(settings.group).gr_gid)
    for path, shared, mode in (
        (settings.run_dir, False, 0o755),
        (fallback_ipc_dir(settings, root=False), True, 0o711),
        (settings.ring_dir, False, 0o755),
        (settings.agent_dir, False, 0o755),
        (settings.state_dir, False, 0o755),
        (settings.cib_dir, True, 0o750),
        (settings.pengine_dir, True, 0o750),
        (settings.log_dir, True, 0o750),
    ):
        _make_usable(path, mode, owner if shared else (-1, -1))
    # An administrator or Pacemaker's crm_shadow may have left copies of the CIB that the cluster's group can read.
    make_files_private(settings.cib_dir, "cib.xml*", "cib*.raw", "cib.auto.*", reader=owner[0])
    make_files_private(settings.cib_dir, "shadow.*")


def make_remote_directories(settings: NodeSettings) -> None:
    """Create the directories of a remote node, which needs no cluster user or CIB. Raises HashellError."""
    for path, mode in (
        (settings.run_dir, 0o755),
        (settings.agent_dir, 0o755),
        (settings.state_dir, 0o755),
        (settings.log_dir, 0o750),
    ):
        _make_usable(path, mode, (-1, -1))


def _make_usable(path: Path, mode: int, owner: tuple[int, int]) -> None:
    try:
        _make(path, mode, owner)
    except OSError as error:
        no_folder = isinstance(error, FileExistsError | NotADirectoryError)
        reason = "it is not a directory" if no_folder else error.strerror or str(error)
        raise HashellError(FolderUnusable(path=str(path), reason=reason)) from None


def _make(path: Path, mode: int, owner: tuple[int, int]) -> None:
    made = not path.exists()
    path.mkdir(parents=True, exist_ok=True)
    follow = 0 if _is_trusted_link(path) else os.O_NOFOLLOW
    folder = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC | follow)
    try:
        found = os.fstat(folder)
        if made:
            os.fchmod(folder, mode)
        elif found.st_mode & _FOR_OTHERS_TO_WRITE and os.geteuid() in (0, found.st_uid):
            os.fchmod(folder, stat.S_IMODE(found.st_mode) & ~_FOR_OTHERS_TO_WRITE)
        if owner[0] >= 0 and (found.st_uid, found.st_gid) != owner:
            os.fchown(folder, *owner)
    finally:
        os.close(folder)
    if not os.access(path, os.W_OK | os.X_OK):
        raise PermissionError(13, "the directory is not writable")


def _is_trusted_link(path: Path) -> bool:
    """Return whether a path is owned by root or the current user.

    For a symlink, the owner of the link is checked, not the owner of its target.
    """
    return os.lstat(path).st_uid in (0, os.geteuid())
