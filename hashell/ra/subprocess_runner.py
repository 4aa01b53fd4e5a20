"""Non-blocking execution of a program in its own process group, with an output limit and a timeout.

Completion means process exit, not end of output, because an agent may leave a server holding the pipes. On timeout, the
whole group gets SIGKILL (docs/protocols/daemons.md 6.1).
"""

from __future__ import annotations

import asyncio
import contextlib
import errno
import os
import pwd
import signal
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from hashell.ra.orphans import AgentRecord
from hashell.system.linuxcalls import open_process
from hashell.system.timeouts import running_timeout

OUTPUT_LIMIT = 64 * 1024
_CHUNK = 65536
_POLL = 0.02
# Seconds between SIGINT and SIGKILL.
_INTERRUPT_GRACE = 3.0
_SCARCE = (errno.EAGAIN, errno.ENOMEM, errno.EMFILE, errno.ENFILE)
_SCARCE_SECONDS = 5.0
_SCARCE_PAUSE = 0.1


class LimitedText:
    """A stream buffer that keeps the first and last `limit` / 2 bytes and counts those dropped in between."""

    def __init__(self, limit: int) -> None:
        self._half = limit // 2
        self._head = bytearray()
        self._tail = bytearray()
        self.dropped = 0

    def feed(self, data: bytes) -> None:
        room = self._half - len(self._head)
        if room > 0:
            self._head += data[:room]
            data = data[room:]
        if not data:
            return
        self._tail += data
        excess = len(self._tail) - self._half
        if excess > 0:
            self.dropped += excess
            del self._tail[:excess]

    def text(self) -> str:
        """Return the captured output, with a marker where it was truncated. Undecodable bytes become U+FFFD."""
        note = f"\n[output truncated: {self.dropped} bytes left out]\n".encode() if self.dropped else b""
        return (bytes(self._head) + note + bytes(self._tail)).decode("utf-8", "replace").replace("\0", "\ufffd")


@dataclass(frozen=True)
class ProcessResult:
    """The exit status and truncated output of a process. `returncode` is None on timeout, negative for a signal."""

    returncode: int | None
    stdout: str
    stderr: str
    timed_out: bool = False


@contextlib.contextmanager
def _usual_priority() -> Iterator[None]:
    """Keep processes started in the `with` block from inheriting the daemon's raised scheduling priority.

    Otherwise the services that agents start would run at that priority permanently.
    """
    if os.getpriority(os.PRIO_PROCESS, 0) >= 0:
        yield
        return
    ours = os.sched_param(0)
    os.sched_setscheduler(0, os.SCHED_OTHER | os.SCHED_RESET_ON_FORK, ours)
    try:
        yield
    finally:
        with contextlib.suppress(PermissionError):  # only root can clear the flag; harmless for other users
            os.sched_setscheduler(0, os.SCHED_OTHER, ours)


class RunningProcess:
    """A running child process. start() raises OSError if the program cannot be executed."""

    def __init__(self, popen: subprocess.Popen[bytes], limit: int, record: AgentRecord | None = None) -> None:
        self._popen = popen
        self._record = record
        self.stdout = LimitedText(limit)
        self.stderr = LimitedText(limit)
        self._loop = asyncio.get_running_loop()
        self._exited: asyncio.Future[int] = self._loop.create_future()
        self._pidfd = -1
        self._readers: dict[int, LimitedText] = {}
        self._watch()

    @classmethod
    def start(
        cls,
        argv: Sequence[str],
        *,
        env: Mapping[str, str],
        cwd: Path,
        stdin: bytes | int | None = None,
        limit: int = OUTPUT_LIMIT,
        user: str | None = None,
        record: AgentRecord | None = None,
    ) -> RunningProcess:
        """Start the command `argv` in a new process group.

        With `user`, it runs as that user and with that user's groups, which requires root. `stdin` is input data or a
        file descriptor. The PID is registered in `record`, so that a restarted daemon can kill leftover agents.
        """
        account = pwd.getpwnam(user) if user else None
        with _usual_priority():
            popen = subprocess.Popen(
                list(argv),
                env=dict(env),
                cwd=cwd,
                stdin=subprocess.PIPE if isinstance(stdin, bytes) else subprocess.DEVNULL if stdin is None else stdin,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                close_fds=True,
                process_group=0,
                user=account.pw_uid if account else None,
                group=account.pw_gid if account else None,
                extra_groups=os.getgrouplist(account.pw_name, account.pw_gid) if account else None,
            )
        if record:
            record.record_start(popen.pid)
        try:
            running = cls(popen, limit, record)
        except OSError as error:
            # Its exit could not be detected, and a retry must not create a second instance.
            with contextlib.suppress(ProcessLookupError):
                os.killpg(popen.pid, signal.SIGKILL)
            raise OSError(errno.EIO, f"cannot monitor the agent's process: {error.strerror}") from error
        if isinstance(stdin, bytes):
            running._feed(stdin)
        return running

    @classmethod
    async def begin(cls, argv: Sequence[str], **options: Any) -> RunningProcess:
        """Start a process, retrying for a few seconds while the system is out of PIDs, memory or descriptors.

        Otherwise a healthy resource would appear failed, and a failed stop gets the node fenced.
        """
        loop = asyncio.get_running_loop()
        end = loop.time() + _SCARCE_SECONDS
        while True:
            try:
                return cls.start(argv, **options)
            except OSError as error:
                if error.errno not in _SCARCE or loop.time() >= end:
                    raise
            await asyncio.sleep(_SCARCE_PAUSE)

    @property
    def pid(self) -> int:
        return self._popen.pid

    def _watch(self) -> None:
        for stream, sink in ((self._popen.stdout, self.stdout), (self._popen.stderr, self.stderr)):
            assert stream is not None
            fd = stream.fileno()
            os.set_blocking(fd, False)
            self._readers[fd] = sink
            self._loop.add_reader(fd, self._readable, fd)
        try:
            self._pidfd = open_process(self._popen.pid)
            self._loop.add_reader(self._pidfd, self._reap)
        except OSError:
            self._loop.call_later(_POLL, self._reap)

    def _feed(self, data: bytes) -> None:
        """Write to stdin without blocking, so that an agent that never reads cannot stall the daemon."""
        stream = self._popen.stdin
        assert stream is not None
        fd = stream.fileno()
        os.set_blocking(fd, False)
        rest = memoryview(data)

        def writable() -> None:
            nonlocal rest
            try:
                rest = rest[os.write(fd, rest) :] if rest else rest
            except BlockingIOError:
                return
            except OSError:
                rest = rest[:0]
            if not rest:
                self._loop.remove_writer(fd)
                with contextlib.suppress(OSError):
                    stream.close()

        self._loop.add_writer(fd, writable)

    def _readable(self, fd: int) -> None:
        try:
            data = os.read(fd, _CHUNK)
        except BlockingIOError:
            return
        except OSError:
            data = b""
        if data:
            self._readers[fd].feed(data)
        else:
            self._loop.remove_reader(fd)
            self._readers.pop(fd, None)

    def _reap(self) -> None:
        code = self._popen.poll()
        if code is None:
            if self._pidfd < 0:
                self._loop.call_later(_POLL, self._reap)
            return
        if self._pidfd >= 0:
            self._loop.remove_reader(self._pidfd)
            os.close(self._pidfd)
            self._pidfd = -1
        if self._record:
            self._record.ended(self._popen.pid)
        if not self._exited.done():
            self._exited.set_result(code)

    def kill_group(self) -> None:
        """Send SIGKILL to the process group, if it still exists."""
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self._popen.pid, signal.SIGKILL)

    def _close(self) -> None:
        """Drain and close the pipes, even if a child of the agent still holds the other end."""
        for fd, sink in list(self._readers.items()):
            self._loop.remove_reader(fd)
            with contextlib.suppress(OSError):
                for _ in range(64):
                    data = os.read(fd, _CHUNK)
                    if not data:
                        break
                    sink.feed(data)
        self._readers.clear()
        for stream in (self._popen.stdout, self._popen.stderr, self._popen.stdin):
            if stream is not None and not stream.closed:
                self._loop.remove_writer(stream.fileno())
                with contextlib.suppress(OSError):
                    stream.close()

    async def wait(self, timeout: float = 0.0, *, interrupt: bool = False) -> ProcessResult:
        """Wait up to `timeout` seconds (0: no limit) for the exit. Kill the group on timeout or cancellation.

        With `interrupt`, the group first gets SIGINT and a few seconds to exit.
        """
        try:
            async with running_timeout(timeout or None):
                code = await asyncio.shield(self._exited)
        except TimeoutError:
            await self._end(interrupt)
            return ProcessResult(None, self.stdout.text(), self.stderr.text(), timed_out=True)
        except asyncio.CancelledError:
            await self._end(interrupt)
            raise
        self._close()
        return ProcessResult(code, self.stdout.text(), self.stderr.text())

    async def _end(self, interrupt: bool) -> None:
        try:
            if interrupt:
                await self._interrupt_group()
        finally:
            self.kill_group()
            await self._wait_after_kill()
            self._close()

    async def _interrupt_group(self) -> None:
        """Send SIGINT to the process group, and wait briefly until it is empty. Children may outlive the agent."""
        with contextlib.suppress(ProcessLookupError, PermissionError, TimeoutError):
            os.killpg(self._popen.pid, signal.SIGINT)
            async with running_timeout(_INTERRUPT_GRACE):
                while True:
                    await asyncio.sleep(_POLL)
                    os.killpg(self._popen.pid, 0)

    async def _wait_after_kill(self) -> None:
        """Wait up to 5 s for a killed process, which may survive SIGKILL in uninterruptible sleep."""
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(asyncio.shield(self._exited), 5.0)
