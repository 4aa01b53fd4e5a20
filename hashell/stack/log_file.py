"""The node's log file, to which daemons of several users append without blocking.

A membership daemon blocked on disk would be considered dead, so a separate thread writes. Lines lost to a full or
stalled disk are counted and reported later. The cluster user owns the directory, so root must not follow links there.
"""

from __future__ import annotations

import contextlib
import errno
import logging
import os
import stat
import threading
import time
from collections import deque
from collections.abc import Callable
from pathlib import Path

from hashell.model.events import encode_line
from hashell.model.faults import Fault, FaultId
from hashell.stack.fault_reports import report_fault

MODE = 0o640
_WAITING_BYTES = 4 << 20
_HALF_LINE = 8 << 10  # characters kept at each end of an overlong line
# Per-process rate limit. Log lines contain user input, which could otherwise fill the disk.
_BURST_BYTES = 32 << 20
_BYTES_A_SECOND = 16 << 10
_FLUSH_SECONDS = 3.0
_STALL_SECONDS = 10.0
_STACK_BYTES = 256 << 10
_OPEN_ATTEMPTS = 5
_RETRY_SECONDS = 0.02
_FLAGS = os.O_WRONLY | os.O_APPEND | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_NOCTTY | os.O_CLOEXEC
# Escapes that keep user input from injecting terminal controls or forging log lines.
_HARMLESS = {**{code: f"\\x{code:02x}" for code in (*range(32), *range(127, 160))}, 9: "\t", 10: "\n  "}
_UNWRITABLE = Fault(FaultId.LOG_FILE, "log")  # one subject, because all daemons share the file


def open_log(path: Path) -> int:
    """Open `path` for appending, creating it if needed, and return the descriptor. Raises OSError.

    The file belongs to the directory's owner. Anything other than a regular file with that owner and a single link is
    renamed to `PATH.not-ours`.
    """
    folder = os.stat(path.parent)
    as_root = os.geteuid() == 0
    wanted = folder.st_uid if as_root else os.geteuid()
    for look in range(_OPEN_ATTEMPTS):
        with contextlib.suppress(FileNotFoundError):
            fd = _open_existing(path, wanted)
            if fd >= 0:
                return fd
            if look < _OPEN_ATTEMPTS - 1:
                time.sleep(_RETRY_SECONDS)  # another daemon may have just created it and be about to chown it
                continue
            os.rename(path, path.with_name(path.name + ".not-ours"))
        with contextlib.suppress(FileExistsError):
            return _make(path, (folder.st_uid, folder.st_gid) if as_root else None)
    raise FileExistsError(
        errno.EEXIST, "gave up opening the log file: another process keeps creating and removing the file", str(path)
    )


def _open_existing(path: Path, wanted: int) -> int:
    """Open an existing log file, or return -1 if it is unsafe or unwritable. Raises FileNotFoundError."""
    try:
        fd = os.open(path, _FLAGS)
    except FileNotFoundError:
        raise
    except OSError:
        return -1
    found = os.fstat(fd)
    if stat.S_ISREG(found.st_mode) and found.st_nlink == 1 and found.st_uid == wanted:
        return fd
    os.close(fd)
    return -1


def _make(path: Path, owner: tuple[int, int] | None) -> int:
    fd = os.open(path, _FLAGS | os.O_CREAT | os.O_EXCL, MODE)
    try:
        if owner is not None:
            os.fchown(fd, *owner)
        os.fchmod(fd, MODE)
    except OSError:
        os.close(fd)
        raise
    return fd


class LineFormatter(logging.Formatter):
    """Formats a record with control characters escaped and continuation lines indented."""

    def formatMessage(self, record: logging.LogRecord) -> str:
        return encode_line(super().formatMessage(record), getattr(record, "event", None)).translate(_HARMLESS)


class LogFile(logging.Handler):
    """Appends to a log that may be rotated, removed or unwritable at any time. `emit` never blocks or raises."""

    def __init__(self, path: Path, mirror: Callable[[logging.LogRecord], None] | None = None) -> None:
        """Create a handler for the log file. The optional `mirror` callback also receives each record it accepts."""
        super().__init__()
        self._mirror = mirror
        self.path = path
        self._fd = -1
        self._begin()

    def _begin(self) -> None:
        """Initialize the log handler's queue, lock and writer state for the current process.

        This is repeated after a fork, when the writer thread is gone and the lock may be held.
        """
        self._process = os.getpid()
        # Reentrant, because a finalizer may log while a line is being queued.
        self._change = threading.Condition(threading.RLock())
        self._lines: deque[bytes] = deque()
        self._waiting = 0
        self._lost = self._left_out = 0
        self._used, self._since = 0.0, time.monotonic()
        self._writing = False
        self._write_began = 0.0
        self._writer: threading.Thread | None = None

    def emit(self, record: logging.LogRecord) -> None:
        try:
            line = self.format(record)
            if self._mirror:
                self._mirror(record)
        except Exception as error:
            line = f"cannot format log message ({error!r}): {record.msg!r}"
        if len(line) > 2 * _HALF_LINE:
            line = f"{line[:_HALF_LINE]} ({len(line) - 2 * _HALF_LINE} characters left out) {line[-_HALF_LINE:]}"
        self._put(line.encode("utf-8", "backslashreplace") + b"\n")

    def reopen(self) -> None:
        """Reopen the file now if it was rotated. Every write checks this too."""
        self._put(b"")

    def _put(self, line: bytes) -> None:
        if self._process != os.getpid():
            self._begin()
        with self._change:
            if self._is_stalled():
                report_fault(_UNWRITABLE, f"{self.path}: the disk does not respond")
            if self._waiting + len(line) > _WAITING_BYTES:
                self._lost += 1
                return
            if not self._take_quota(len(line)):
                self._left_out += 1
                return
            self._lines.append(line)
            self._waiting += len(line)
            self._change.notify_all()
            if self._writer is None:
                self._start_writer()

    def _is_stalled(self) -> bool:
        return self._writing and time.monotonic() - self._write_began >= _STALL_SECONDS

    def _take_quota(self, size: int) -> bool:
        now = time.monotonic()
        self._used = max(0.0, self._used - (now - self._since) * _BYTES_A_SECOND)
        self._since = now
        if self._used + size > _BURST_BYTES:
            return False
        self._used += size
        return True

    def _start_writer(self) -> None:
        writer = threading.Thread(target=self._write_all, name="log", daemon=True)
        before = threading.stack_size(_STACK_BYTES)  # the membership daemon locks all its memory
        try:
            writer.start()
        except RuntimeError:
            return  # cannot start a thread now; the next line retries
        finally:
            threading.stack_size(before)
        self._writer = writer

    def flush(self) -> None:
        """Wait for queued lines to be written, with a timeout in case the disk is stalled."""
        if self._process != os.getpid():
            return
        with self._change:
            self._change.wait_for(lambda: not (self._lines or self._writing) or self._writer is None, _FLUSH_SECONDS)

    # -- in the writer's thread ---------------------------------------------------------------------------

    def _write_all(self) -> None:
        missing, reason = 0, ""
        while True:
            with self._change:
                self._writing = False
                self._change.notify_all()
                self._change.wait_for(lambda: self._lines)
                self._write_began = time.monotonic()
                lines = list(self._lines)
                self._lines.clear()
                dropped, self._lost, self._waiting, self._writing = self._lost, 0, 0, True
                left_out, self._left_out = self._left_out, 0
            text = _gap(missing, reason) + _gap(left_out, "the rate limit was exceeded")
            text += b"".join(lines) + _gap(dropped, "the disk was too slow")
            try:
                self._write(text)
            except Exception as error:  # the next write may succeed
                reason = getattr(error, "strerror", None) or repr(error)
                missing += len(lines) + dropped + left_out
                report_fault(_UNWRITABLE, f"{self.path}: {reason}")
            else:
                if reason or self._is_stalled():
                    report_fault(_UNWRITABLE.end())
                missing, reason = 0, ""

    def _write(self, data: bytes) -> None:
        if not self._is_current():
            if self._fd >= 0:
                os.close(self._fd)
                self._fd = -1
            self._fd = open_log(self.path)
        while data:
            data = data[os.write(self._fd, data) :]

    def _is_current(self) -> bool:
        if self._fd < 0:
            return False
        try:
            return os.path.samestat(os.lstat(self.path), os.fstat(self._fd))
        except OSError:
            return False


def _gap(missing: int, reason: str) -> bytes:
    """Return a log line stating how many lines could not be written and why, or b"" if `missing` is 0."""
    return f"({missing} lines are missing here: {reason})\n".encode() if missing else b""
