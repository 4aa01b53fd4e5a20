"""Termination of the monitor when its terminal or browser tab is closed."""

from __future__ import annotations

import os
import select
import signal
import threading

# Seconds allowed for a graceful exit.
_EXIT_TIMEOUT = 10.0


def exit_on_hangup(source: int, word: signal.Signals) -> None:
    """Start a thread that signals this process to exit gracefully when the given file descriptor hangs up.

    The web server's or terminal's own notification can be missed during startup or a blocked write. The monitor would
    then spin on a CPU forever.
    """
    threading.Thread(target=_watch, args=(source, word), name="hashell-seen", daemon=True).start()


def _watch(source: int, word: signal.Signals) -> None:
    closed = select.poll()
    closed.register(source, 0)  # POLLHUP is reported regardless of the mask
    closed.poll()
    os.kill(os.getpid(), word)
    threading.Event().wait(_EXIT_TIMEOUT)
    os._exit(1)
