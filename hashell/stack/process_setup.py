"""Process setup for every daemon: event loop, worker threads, logging and signal handling."""

from __future__ import annotations

import asyncio
import contextlib
import gc
import hashlib
import logging
import os
import resource
import signal
import socket
import sys
import threading
import time
from collections.abc import Awaitable, Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any

from hashell.model.events import Event, encode_line
from hashell.model.exit_codes import ExitCode
from hashell.model.faults import RECURRING
from hashell.model.text.control_characters import strip_controls
from hashell.model.values.scalars import is_true
from hashell.settings import NodeSettings
from hashell.stack.fault_reports import FaultSender
from hashell.stack.internal_errors import BLAMED, blocklist_keys
from hashell.stack.log_file import LineFormatter, LogFile
from hashell.stack.memory_trimming import IdleTrimmer

NOTICE = 25
_FILES = 65536
# Daemons that parse whole CIBs. The others stay small, and the membership daemon must not pause for a collection.
_TRIMMED = ("cib", "crmd", "schedulerd", "stonithd")
_THREADS = 4
_THREADS_AGAIN_SECONDS = 1.0
# asyncio messages that are not fatal. Unretrieved exceptions come from abandoned connections, for instance; a core's
# errors are reported by its guard. asyncio retries an accept that ran out of descriptors.
_HARMLESS = "never retrieved", "out of system resource"
# The names that select a daemon in PCMK_debug, besides the one in its log lines.
_OTHER_NAMES = {
    "attrd": ("pacemaker-attrd",),
    "cib": ("pacemaker-based",),
    "crmd": ("pacemaker-controld",),
    "hashelld": ("pacemakerd",),
    "lrmd": ("pacemaker-execd",),
    "remoted": ("hashell-remoted", "pacemaker-remoted", "pacemaker_remote"),
    "schedulerd": ("pacemaker-schedulerd",),
    "stonithd": ("pacemaker-fenced",),
}
_LEVELS = {
    "debug": logging.DEBUG,
    "info": logging.INFO,
    "notice": NOTICE,
    "warning": logging.WARNING,
    "error": logging.ERROR,
    "critical": logging.CRITICAL,
}
WINDOW_SECONDS = 60.0
_REMEMBERED = 500
_JOURNAL_SOCKET = "/run/systemd/journal/socket"
_MESSAGE_LENGTH = 4096
#: The lowest logging level of each syslog priority.
_PRIORITIES = ((logging.CRITICAL, 2), (logging.ERROR, 3), (logging.WARNING, 4), (logging.INFO + 1, 5), (0, 6))


class RepeatFilter(logging.Filter):
    """A log filter that lets each distinct warning or error through at most once a minute.

    A flood of bad input must not push everything else out of the log. A problem that recurs after a recovery, such as a
    link going down again, is logged again.

    When a message passes again, the number of suppressed repeats is appended to it. A record at NOTICE level indicates
    a state change, so it resets the suppression for its logger. Records with a structured cluster event or a traceback
    always pass. `clock` returns the current time in seconds.
    """

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        super().__init__()
        self._clock = clock
        self._seen: dict[tuple[str, int, str], list[float]] = {}  # message -> [last logged, repeats since]

    def filter(self, record: logging.LogRecord) -> bool:
        # Handlers may share a filter. The same record reaching a second handler is not a repeat.
        verdicts: dict[int, bool] = vars(record).setdefault("repeat_verdicts", {})
        if id(self) not in verdicts:
            verdicts[id(self)] = self._admit(record)
        return verdicts[id(self)]

    def _admit(self, record: logging.LogRecord) -> bool:
        if logging.INFO < record.levelno < logging.WARNING:
            for told_cause in [cause for cause in self._seen if cause[0] == record.name]:
                del self._seen[told_cause]
        if record.levelno < logging.WARNING or record.exc_info or getattr(record, "event", None):
            return True
        text = record.getMessage()
        cause = (record.name, record.levelno, text)
        now = self._clock()
        told = self._seen.get(cause)
        if told is not None and now - told[0] < WINDOW_SECONDS:
            told[1] += 1
            return False
        self._seen.pop(cause, None)
        if told is not None and told[1]:
            record.msg, record.args = f"{text} ({told[1]:.0f} more in the last {now - told[0]:.0f} s)", ()
        if len(self._seen) >= _REMEMBERED:
            del self._seen[next(iter(self._seen))]
        self._seen[cause] = [now, 0]
        return True


def log_level(name: str) -> int:
    """Convert the level name in a state machine's log request (`LogLine`) to a `logging` level."""
    return _LEVELS.get(name, logging.INFO)


def is_debug_enabled(environment: Mapping[str, str], daemon: str) -> bool:
    """Return whether PCMK_debug, a boolean or a comma-separated list of daemons, selects a daemon."""
    value = environment.get("PCMK_debug", "")
    listed = {name.strip() for name in value.split(",")}
    return is_true(value) or not listed.isdisjoint((daemon, *_OTHER_NAMES.get(daemon, ())))


def setup_logging(settings: NodeSettings, daemon: str, faults: socket.socket | None = None) -> logging.Logger:
    """Configure logging to LOG_DIR/hashell.log (one per node, safe to rotate) and return the daemon's logger.

    `faults` is the socket on which the supervisor receives reports of faults.
    """
    logging.addLevelName(NOTICE, "NOTICE")
    if not settings.user:  # otherwise the supervisor creates it for the cluster user
        settings.log_dir.mkdir(parents=True, exist_ok=True)
    is_service = "JOURNAL_STREAM" in os.environ and not settings.embedded
    mirror = partial(send_to_journal, _JOURNAL_SOCKET, daemon) if is_service else None
    handler = LogFile(settings.log_dir / "hashell.log", mirror)
    node = settings.name or socket.gethostname()
    handler.setFormatter(LineFormatter(f"%(asctime)s {node} {daemon}[%(process)d] %(levelname)s: %(message)s"))
    handler.addFilter(RepeatFilter())
    root = logging.getLogger()
    root.handlers[:] = [handler, FaultSender(faults, daemon)] if faults else [handler]
    is_debugging = settings.env.get("HASHELL_DEBUG") or is_debug_enabled({**os.environ, **settings.env}, daemon)
    root.setLevel(logging.DEBUG if is_debugging else logging.INFO)
    # Keep warnings off stderr, where a stalled terminal would block the daemon.
    logging.captureWarnings(True)
    sys.unraisablehook = _log_unraisable
    return logging.getLogger(daemon)


def _log_unraisable(failure: sys.UnraisableHookArgs) -> None:
    logging.getLogger().error(
        "internal error in the finalizer or callback %r, continuing: %r", failure.object, failure.exc_value
    )


def allow_many_files() -> None:
    """Raise this process's limit on open files as far as allowed, up to 65536.

    Each IPC client needs four to seven file descriptors. The usual limit of 1024 exists only to protect programs that
    use select(). Child processes inherit the new limit.
    """
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = _FILES if hard == resource.RLIM_INFINITY else min(hard, _FILES)
    if soft != resource.RLIM_INFINITY and soft < wanted:
        with contextlib.suppress(OSError, ValueError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))


def start_worker_pool(count: int = _THREADS) -> ThreadPoolExecutor:
    """Return a thread pool with all threads already started, because starting them later might fail.

    Retries until the threads can be started.
    """
    while True:
        pool, together = ThreadPoolExecutor(count, "worker"), threading.Barrier(count)
        try:
            for _ in range(count):  # the barrier forces one thread per task
                pool.submit(together.wait)
            return pool
        except RuntimeError as error:
            together.abort()
            pool.shutdown(wait=False)
            logging.getLogger().error("cannot start worker threads, retrying: %s", error, extra=RECURRING.extra)
            time.sleep(_THREADS_AGAIN_SECONDS)


def run_daemon(
    settings: NodeSettings,
    name: str,
    main: Callable[[NodeSettings, asyncio.Event], Awaitable[int]],
    on_blame: Callable[[str], None] = lambda _fingerprint: None,
    faults: socket.socket | None = None,
) -> int:
    """Run a daemon's main coroutine, `main(settings, stop)`, and return its exit code.

    SIGTERM and SIGINT set the `stop` event. An internal error terminates the process immediately. If the message that
    caused the error is known, `on_blame` is first called with a hash of that message, and again with a key for its
    sender if that is an unprivileged user. This allows input that keeps crashing the daemon to be refused.
    """
    log = setup_logging(settings, name, faults)

    def failed(_loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        error, text = context.get("exception"), context.get("message", "")
        if error is None or any(words in text for words in _HARMLESS):
            log.warning("%s", text, exc_info=error)
            return
        log.critical("internal error, exiting so that the daemon is restarted: %s", text, exc_info=error)
        if context.get(BLAMED) is not None:
            for name in blocklist_keys(context[BLAMED]):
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
        if name in _TRIMMED:
            IdleTrimmer().run_periodically()
        return await main(settings, stop)

    threads = start_worker_pool()
    gc.freeze()
    try:
        return asyncio.run(runner())
    except Exception:
        log.exception("the daemon stopped because of an internal error")
        with contextlib.suppress(Exception):
            logging.shutdown()
        return int(ExitCode.SOFTWARE)


def send_to_journal(address: str, daemon: str, record: logging.LogRecord) -> None:
    """Send a log record to journald if it is a structured cluster event, or has level WARNING or higher.

    It is dropped if journald is absent or busy.
    """
    event: Event | None = getattr(record, "event", None)
    if event is None and record.levelno < logging.WARNING:
        return
    message = strip_controls(record.getMessage().partition("\n")[0][:_MESSAGE_LENGTH])
    fields = {
        # The same text as in the log file, so that `history` can use either, and merge the two.
        "MESSAGE": encode_line(f"{record.levelname}: {message}", event),
        "PRIORITY": str(next(priority for level, priority in _PRIORITIES if record.levelno >= level)),
        "SYSLOG_IDENTIFIER": "hashelld",
        "HASHELL_SOURCE": daemon,
    }
    if event is not None:
        fields["MESSAGE_ID"] = hashlib.sha256(f"hashell.{event.id}".encode()).hexdigest()[:32]
        fields["HASHELL_EVENT"] = event.id
        fields |= {f"HASHELL_{name.upper()}": value for name, value in event.fields.items()}
    with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
        sender.sendto(b"".join(_encode_field(*pair) for pair in fields.items()), socket.MSG_DONTWAIT, address)


def _encode_field(name: str, value: str) -> bytes:
    data = value.encode("utf-8", "backslashreplace")
    return b"%s\n%s%s\n" % (name.encode(), len(data).to_bytes(8, "little"), data)
