"""What every daemon process needs around its core: a loop, timers, a log and an orderly end."""

from __future__ import annotations

import asyncio
import contextlib
import gc
import logging
import os
import resource
import signal
import socket
import sys
import threading
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any

from hashell.model.commandcodes import ExitCode
from hashell.settings import NodeSettings
from hashell.stack import journal
from hashell.stack.faults import BLAMED, blames
from hashell.stack.logfile import LineFormatter, LogFile
from hashell.stack.repeats import RepeatFilter

NOTICE = 25
_FILES = 65536
_THREADS = 4
_THREADS_AGAIN_SECONDS = 1.0
#: asyncio's words for a failure that nobody asked for: of a connection that was given up, for instance. A core's own is
#: told by whoever guards the core. And for too many open files when somebody connects: it tries again by itself.
_HARMLESS = "never retrieved", "out of system resource"
_LEVELS = {
    "debug": logging.DEBUG,
    "info": logging.INFO,
    "notice": NOTICE,
    "warning": logging.WARNING,
    "error": logging.ERROR,
    "critical": logging.CRITICAL,
}


def log_level(name: str) -> int:
    """The logging level for a LogLine level word."""
    return _LEVELS.get(name, logging.INFO)


def setup_logging(settings: NodeSettings, daemon: str) -> logging.Logger:
    """A logger for this daemon that writes to LOG_DIR/hashell.log (one file a node, safe to rotate)."""
    logging.addLevelName(NOTICE, "NOTICE")
    if not settings.user:  # else the supervisor makes it, and gives it to the cluster's user
        settings.log_dir.mkdir(parents=True, exist_ok=True)
    is_service = "JOURNAL_STREAM" in os.environ and not settings.embedded
    mirror = partial(journal.send_record, journal.SOCKET, daemon) if is_service else None
    handler = LogFile(settings.log_dir / "hashell.log", mirror)
    node = settings.name or socket.gethostname()
    handler.setFormatter(LineFormatter(f"%(asctime)s {node} {daemon}[%(process)d] %(levelname)s: %(message)s"))
    handler.addFilter(RepeatFilter())
    root = logging.getLogger()
    root.handlers[:] = [handler]
    root.setLevel(logging.DEBUG if settings.env.get("HASHELL_DEBUG") else logging.INFO)
    # What Python would tell a terminal, which may stand still, and we with it.
    logging.captureWarnings(True)
    sys.unraisablehook = _log_unraisable
    return logging.getLogger(daemon)


def _log_unraisable(failure: sys.UnraisableHookArgs) -> None:
    logging.getLogger().error("ignored in %r: %r", failure.object, failure.exc_value)


def allow_many_files() -> None:
    """Let this process have as many files open as the system permits it, up to 65536: each client takes four to seven.

    The usual limit of 1024 is there for programs that use select(); children inherit what is set here.
    """
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = _FILES if hard == resource.RLIM_INFINITY else min(hard, _FILES)
    if soft != resource.RLIM_INFINITY and soft < wanted:
        with contextlib.suppress(OSError, ValueError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))


def started_threads(count: int = _THREADS) -> ThreadPoolExecutor:
    """Threads for work that would hold up a loop, all of them begun: later the system may have none to spare.

    Waits for as long as that is so now.
    """
    while True:
        pool, together = ThreadPoolExecutor(count, "worker"), threading.Barrier(count)
        try:
            for _ in range(count):  # each waits for the others, so that none does two of these
                pool.submit(together.wait)
            return pool
        except RuntimeError as error:
            together.abort()
            pool.shutdown(wait=False)
            logging.getLogger().error("waiting for threads to be had: %s", error)
            time.sleep(_THREADS_AGAIN_SECONDS)


def run_daemon(
    settings: NodeSettings,
    name: str,
    main: Callable[[NodeSettings, asyncio.Event], Awaitable[int]],
    on_blame: Callable[[str], None] = lambda _fingerprint: None,
) -> int:
    """Run `main(settings, stop)` until it returns its exit code; SIGTERM and SIGINT set `stop`.

    An internal error ends the process at once (`faults.py`); `on_blame` gets each name of the input that led to it, if
    that is known.
    """
    log = setup_logging(settings, name)

    def failed(_loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        error, text = context.get("exception"), context.get("message", "")
        if error is None or any(words in text for words in _HARMLESS):
            log.warning("%s", text, exc_info=error)
            return
        log.critical("internal error, the daemon ends to be started anew: %s", text, exc_info=error)
        if context.get(BLAMED) is not None:
            for name in blames(context[BLAMED]):
                on_blame(name)
        logging.shutdown()
        os._exit(int(ExitCode.SOFTWARE))

    async def runner() -> int:
        stop = asyncio.Event()
        loop = asyncio.get_running_loop()
        loop.set_exception_handler(failed)
        loop.set_default_executor(threads)
        for number in (signal.SIGTERM, signal.SIGINT):
            loop.add_signal_handler(number, stop.set)
        return await main(settings, stop)

    threads = started_threads()
    gc.freeze()
    try:
        return asyncio.run(runner())
    except Exception:
        log.exception("stopped by an internal error")
        with contextlib.suppress(Exception):
            logging.shutdown()
        return int(ExitCode.SOFTWARE)
