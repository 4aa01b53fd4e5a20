"""PID 1 of a container: starts the daemon, reaps orphans and forwards signals.

It lives as long as the container, so it imports very little.
"""

from __future__ import annotations

import os
import signal
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, MutableMapping

# Container settings, one NAME=value per line. Existing environment variables take precedence.
SETTINGS = "/etc/pacemaker/pcmk-init.env"
_PASSED_ON = (signal.SIGTERM, signal.SIGINT, signal.SIGQUIT)
_HANDLED_SIGNALS = (signal.SIGCHLD, *_PASSED_ON)


def prepare(environment: MutableMapping[str, str], pid: int, path: str = SETTINGS) -> bool:
    """Load a container's settings if needed, and return whether this process should act as its init process.

    The process acts as init if the variable PCMK_remote_pid1 is `full`, or by default if `pid` is 1. The settings file
    at `path` is loaded into `environment` in those cases, and also if the variable is `vars`.
    """
    wish = environment.get("PCMK_remote_pid1", "default")
    first = wish == "full" or (wish == "default" and pid == 1)
    if first or wish == "vars":
        for name, value in _read_settings(path):
            environment.setdefault(name, value)
    return first


def _read_settings(path: str) -> list[tuple[str, str]]:
    try:
        with open(path, encoding="utf-8", errors="surrogateescape") as file:
            assignments = [_unquote(line).partition("=") for line in file]
    except OSError:
        return []
    return [(name, value) for name, sign, value in assignments if sign and name.isidentifier()]


def _unquote(line: str) -> str:
    """Remove a line's quotes, escapes and trailing comment as a shell does. Return "" if a quote is not closed."""
    import shlex

    words = shlex.shlex(line, posix=True)
    words.whitespace_split = True
    try:
        words.commenters = ""  # within a word, `#` starts no comment
        assignment = next(words, "")
        words.commenters = "#"
        return " ".join([assignment, *words])
    except ValueError:
        return ""


def run_as_init(run: Callable[[], int]) -> int:
    """Run `run()` in a child while acting as init. Return its exit code, or 128 plus the fatal signal."""
    signal.pthread_sigmask(signal.SIG_BLOCK, _HANDLED_SIGNALS)
    child = os.fork()
    if child == 0:
        signal.pthread_sigmask(signal.SIG_UNBLOCK, _HANDLED_SIGNALS)
        os.setsid()
        code = 1
        try:
            code = run()
            sys.stderr.flush()
        finally:
            os._exit(code & 0xFF)
    while True:
        heard = signal.sigwait(_HANDLED_SIGNALS)
        if heard in _PASSED_ON:
            os.kill(child, heard)
            continue
        while (ended := _reap_child())[0]:
            if ended[0] == child:
                code = os.waitstatus_to_exitcode(ended[1])
                return code if code >= 0 else 128 - code


def _reap_child() -> tuple[int, int]:
    try:
        return os.waitpid(-1, os.WNOHANG)
    except ChildProcessError:
        return 0, 0
