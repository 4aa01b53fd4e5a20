"""The directories and files of IPC connections: their location, permissions and cleanup.

See docs/protocols/ipc.md 1.1, 1.3.
"""

from __future__ import annotations

import contextlib
import errno
import os
import struct
from pathlib import Path
from typing import ClassVar

from hashell.model.diagnostics import Diagnostic
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack.wire.ipc import frame as qbframe
from hashell.stack.wire.ipc.frame import Credentials

_KIND_VARIABLE = "PCMK_ipc_type"
_CHANNELS = ("control", "request", "response", "event")
# The kernel's POSIX ACL format (acl(5)): a version, then entries of tag, permissions and id.
_ACL = "system.posix_acl_access"
_ACL_VERSION = struct.pack("<I", 2)
_ACL_ENTRY = struct.Struct("<HHI")
_ACL_OWNER, _ACL_USER, _ACL_GROUP, _ACL_MASK, _ACL_OTHERS = 0x01, 0x02, 0x04, 0x10, 0x20
_NO_ID = 0xFFFFFFFF


class IpcNameInUse(Diagnostic):
    code: ClassVar[str] = "H530"
    exit_code: ClassVar[ExitCode] = ExitCode.UNAVAILABLE

    name: str = ""
    holder: str = ""  #: process and user
    helps = "a node is already running on this host: stop it first, or give this one its own IPC prefix"

    def text(self) -> str:
        return f"the IPC service {self.name} is already served by {self.holder or 'another process'}"


def shared_ipc_dir() -> str:
    """Return the default directory for the files of libqb IPC connections: /dev/shm if writable, else /tmp.

    Callers cannot rely on free space there, because any user can fill it.
    """
    return "/dev/shm" if os.access("/dev/shm", os.W_OK) else "/tmp"


def fallback_ipc_dir(settings: NodeSettings, *, root: bool | None = None) -> Path:
    """Return the directory for IPC connection files when the default one is full.

    Root and the cluster user have separate directories.
    """
    return settings.run_dir if (os.geteuid() == 0 if root is None else root) else settings.run_dir / "ipc"


def make_connection_dir(parent: str, fd: int, client_pid: int) -> str:
    """Create a directory in `parent` for the files of one IPC connection, and return its path. Raises OSError.

    The name follows libqb's pattern and has a random part. The connection's datagram sockets are named after the
    directory. If the name were predictable, another process could bind those sockets first.
    """
    while True:
        folder = f"{parent}/qb-{os.getpid()}-{client_pid}-{fd}-{os.urandom(6).hex()}"
        with contextlib.suppress(FileExistsError):
            os.mkdir(folder, 0o700)
            # Clients may traverse the directory, but only the server may change it.
            os.chmod(folder, 0o711)
            return folder


def grant_file_access(fd: int, client: Credentials, share_gid: int) -> None:
    """Grant only the client and the server read and write access to a connection file.

    Any user who can write to the file can impersonate the client. A non-root daemon cannot change the owner, so it sets
    a POSIX ACL. The whole group `share_gid` gets access only if the file system lacks ACLs.
    """
    if client.uid in (0, os.geteuid()):
        return
    if os.geteuid() == 0:
        with contextlib.suppress(OSError):
            os.fchown(fd, client.uid, client.gid)
            return
    entries = (_ACL_OWNER, 6, _NO_ID), (_ACL_USER, 6, client.uid), (_ACL_GROUP, 0, _NO_ID)
    masks = (_ACL_MASK, 6, _NO_ID), (_ACL_OTHERS, 0, _NO_ID)
    try:
        os.setxattr(fd, _ACL, _ACL_VERSION + b"".join(_ACL_ENTRY.pack(*entry) for entry in entries + masks))
    except OSError:
        with contextlib.suppress(OSError):
            os.fchown(fd, -1, share_gid)
            os.fchmod(fd, 0o660)


def offered_kind(settings: NodeSettings) -> int:
    """Return the connection type to offer: SOCKET if `PCMK_ipc_type=socket` is set, otherwise SHM."""
    wanted = settings.env.get(_KIND_VARIABLE) or os.environ.get(_KIND_VARIABLE, "")
    return qbframe.SOCKET if wanted.lower() == "socket" else qbframe.SHM


def remove_stale_dirs(settings: NodeSettings) -> None:
    """Remove the IPC connection directories that this node's daemons left behind when they were killed.

    Call this only while none of the node's daemons is running. If `settings.ipc_prefix` is empty, the node's
    directories look like those of any other libqb server. In that case, a directory is removed only if the process that
    created it has exited.
    """
    ipc_prefix = settings.ipc_prefix
    places = Path("/dev/shm"), fallback_ipc_dir(settings, root=True), fallback_ipc_dir(settings, root=False)
    for folder in sorted(found for place in places for found in place.glob("qb-*-*-*-*")):
        with contextlib.suppress(OSError, ValueError):
            if ipc_prefix or not _is_process_alive(int(folder.name.split("-")[1])):
                _remove_files(folder, ipc_prefix)
                folder.rmdir()


def _remove_files(folder: Path, ipc_prefix: str) -> None:
    """Delete the files in an IPC connection directory if all have this node's name prefix. Raises OSError.

    The directory's owner could replace it with a symlink at any time, so all operations use one open descriptor.
    """
    handle = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW | os.O_CLOEXEC)
    try:
        files = sorted(os.listdir(handle))
        ours = os.getuid() in (0, os.fstat(handle).st_uid)
        # An empty directory may belong to another server that is about to create its files.
        if not ours or not files or not all(_has_ipc_prefix(file, ipc_prefix) for file in files):
            raise PermissionError(errno.EPERM, "not removing an IPC socket directory that may belong to another server")
        for file in files:
            os.unlink(file, dir_fd=handle)
    finally:
        os.close(handle)


def _has_ipc_prefix(file: str, ipc_prefix: str) -> bool:
    return any(file.startswith(f"qb-{channel}-{ipc_prefix}") for channel in _CHANNELS)


def _is_process_alive(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    except OSError:
        return True
    return True
