"""Atomic file replacement: readers see either the old or the new content, even after a crash.

The CIB manager must update several related files in order, and uses `hashell.stack.cib.storage` instead.
"""

from __future__ import annotations

import contextlib
import errno
import os
import stat
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path


def write_atomically(path: Path, content: str | bytes, *, mode: int | None = None, durable: bool = True) -> None:
    """Replace a file atomically, by writing a temporary file in the same directory and renaming it.

    Text is encoded as UTF-8. `mode` sets the file's permissions. If it is None, an existing file keeps its permissions
    and owner, and a new file gets mode 0600. Unless `durable` is false, the call waits for the disk.

    Symbolic links are normally followed. However, another user's file or link in a world-writable directory is not
    trusted, and is replaced with a new file. Raises OSError.
    """
    strange = _is_untrusted(path)
    target = path.parent.resolve() / path.name if strange else path.resolve()
    # Importing `tempfile` would take longer than the write.
    temporary = target.with_name(f".{target.name}.{os.urandom(4).hex()}")
    handle = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, 0o600)
    try:
        with os.fdopen(handle, "wb") as file:
            file.write(content.encode() if isinstance(content, str) else content)
            file.flush()
            if mode is not None:
                os.fchmod(handle, mode)
            elif not strange:
                _copy_permissions(target, handle)
            if durable:
                os.fsync(handle)
        os.replace(temporary, target)
    except BaseException:
        with contextlib.suppress(OSError):
            os.unlink(temporary)
        raise
    if durable:
        sync_directory(target.parent)


def write_keeping_inode(path: Path, content: str | bytes) -> None:
    """Replace a file's content so that a process that holds the file open also sees the change. Raises OSError.

    pcs reads the results of Pacemaker's tools in that way. While the original file is rewritten under a second name, a
    complete copy takes its place. Only on a file system without hard links is the write not atomic.
    """
    if not path.is_file() or _is_untrusted(path) or not os.access(path, os.W_OK):
        write_atomically(path, content)
        return
    data = content.encode() if isinstance(content, str) else content
    target = path.resolve()
    original = target.with_name(f".{target.name}.{os.urandom(4).hex()}")
    try:
        os.link(target, original)
    except OSError as error:
        if error.errno not in (errno.EPERM, errno.EOPNOTSUPP):
            raise
        _overwrite(target, data)
        return
    try:
        write_atomically(target, data)
        _overwrite(original, data)
        os.replace(original, target)
    finally:
        original.unlink(missing_ok=True)


def _overwrite(path: Path, data: bytes) -> None:
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_NOFOLLOW | os.O_CLOEXEC), "wb") as file:
        file.write(data)
        file.truncate()
        os.fsync(file.fileno())


def make_files_private(directory: Path, *patterns: str, reader: int = -1) -> None:
    """Give mode 0600 to the matching files of a directory that others can read, as far as the caller is permitted to.

    The user with the id `reader` must still be able to read them, and so becomes their owner. No link is followed or
    given away, because the directory may belong to that user.
    """
    for path in (each for pattern in patterns for each in directory.glob(pattern)):
        with contextlib.suppress(OSError):
            handle = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC)
            try:
                found = os.fstat(handle)
                if not stat.S_ISREG(found.st_mode) or not found.st_mode & (stat.S_IRWXG | stat.S_IRWXO):
                    continue
                if reader not in (-1, found.st_uid):
                    if found.st_nlink > 1:
                        continue
                    os.fchown(handle, reader, -1)
                os.fchmod(handle, found.st_mode & (stat.S_IRUSR | stat.S_IWUSR))
            finally:
                os.close(handle)


def sync_directory(path: Path) -> None:
    """Wait until the entries of a directory are on the disk. Raises OSError."""
    folder = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        os.fsync(folder)
    finally:
        os.close(folder)


def _is_untrusted(path: Path) -> bool:
    """Return whether the path is another user's file or link in a world-writable directory such as /tmp."""
    folder = os.stat(path.parent)
    if not folder.st_mode & stat.S_IWOTH:
        return False
    try:
        return os.lstat(path).st_uid not in (os.geteuid(), folder.st_uid)
    except FileNotFoundError:
        return False


def _copy_permissions(target: Path, handle: int) -> None:
    """Copy the mode and, if permitted, the owner of the replaced file to the new one."""
    with contextlib.suppress(FileNotFoundError, PermissionError):
        state = target.stat()
        os.fchmod(handle, state.st_mode & 0o7777)
        os.fchown(handle, state.st_uid, state.st_gid)
