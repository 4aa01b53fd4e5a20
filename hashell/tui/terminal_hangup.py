"""Termination of the monitor when its terminal is closed."""

from __future__ import annotations

import os
import select
import signal
import threading

# Seconds allowed for a graceful exit.
_EXIT_TIMEOUT = 10.0


def exit_on_hangup(source: int) -> None:
    """Start a thread that makes this process exit gracefully when the other end of a file descriptor closes.

    The terminal normally notifies the monitor when the user has gone. The monitor can miss that
    notification while it is starting or is blocked in a write. Without this thread, it would then run in a busy loop
    forever.
    """
    threading.Thread(target=_watch, args=(source,), name="hashell-seen", daemon=True).start()


def _watch(source: int) -> None:
    closed = select.poll()
    closed.register(source, 0)  # POLLHUP is reported regardless of the mask
    closed.poll()
    os.kill(os.getpid(), signal.SIGHUP)
    threading.Event().wait(_EXIT_TIMEOUT)
    os._exit(1)
