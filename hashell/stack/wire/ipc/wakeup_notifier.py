"""Wakes an IPC peer when a message has been written to a shared-memory ring buffer.

One byte per message is sent on the socket that was used for the handshake (docs/protocols/ipc.md 1.5).
"""

from __future__ import annotations

import asyncio
import contextlib
import socket

_AT_ONCE = 4096


class WakeBytes:
    """Notifies the IPC peer of each message in shared memory by writing one byte to a socket.

    It retries later if the socket is full. With `together`, the bytes of one event loop iteration are batched into a
    single write.
    """

    def __init__(self, setup: socket.socket, together: bool = False) -> None:
        self._setup = setup
        self._together = together
        self._owed = 0
        self._writing = False
        self._due = False

    def announce(self) -> None:
        """Wake the IPC peer to read one more message from the shared-memory ring buffer."""
        self._owed += 1
        if not self._together:
            self._write()
        elif not self._due and not self._writing:
            self._due = True
            asyncio.get_running_loop().call_soon(self._write)

    def close(self) -> None:
        """Stop notifying the IPC peer, after a last non-blocking attempt to send the pending wake-up bytes.

        The socket stays open.
        """
        if self._due and self._setup.fileno() >= 0:
            self._write()
        self._owed = 0
        self._follow()

    def _write(self) -> None:
        self._due = False
        # The socket's reader detects a broken connection.
        with contextlib.suppress(OSError):
            while self._owed:
                self._owed -= self._setup.send(bytes(min(self._owed, _AT_ONCE)), socket.MSG_NOSIGNAL)
        self._follow()

    def _follow(self) -> None:
        wanted = bool(self._owed)
        if wanted == self._writing:
            return
        self._writing = wanted
        loop = asyncio.get_running_loop()
        if wanted:
            loop.add_writer(self._setup, self._write)
        else:
            loop.remove_writer(self._setup)
