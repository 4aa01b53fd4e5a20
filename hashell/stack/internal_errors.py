"""Handling of internal errors: the daemon exits immediately and is restarted.

After an unexpected exception, the daemon's state is unknown, so nothing more may reach the cluster or the disk. The
next process rebuilds its state from the disk, its peers and the agents.

An input that crashes a daemon twice is refused for a while. Repeating it could otherwise keep a daemon, or with a
broadcast the whole cluster, out of service. An unprivileged user who causes two crashes is refused too, because the
input could simply be varied.

The scheduler does not exit, since it keeps no state between inputs. On an error, it saves the input and replies without
a transition.
"""

from __future__ import annotations

import asyncio
import hashlib
import re
import time
from collections.abc import Callable
from typing import Any, TypeVar, cast

from lxml import etree

from hashell.model.cib.acl import SUPERUSERS
from hashell.model.text.xml_format import compact
from hashell.settings import NodeSettings

# Key of the offending input in the context passed to the loop's exception handler.
BLAMED = "blamed"
# Request attribute with the sending user, set for unprivileged clients before any processing.
SENDER = "acl_target"
REFUSED_SECONDS = 600.0
_DEATHS = 2
# Call IDs and sender attributes, which differ between repeats of the same request.
_VOLATILE_ATTRIBUTES = re.compile(
    rb"\s[\w-]*(?:call_?id|call-id|client_?id|client-id|clientname|reference|remote_op|sys_from|host_from"
    rb"|delegated_from|ping_id|src|acl_target|(?:cib|attr|crm)_user)=(?:\"[^\"]*\"|'[^']*')"
)

Input = etree._Element | bytes
T = TypeVar("T")


def internal_error(error: BaseException, doing: str, blamed: Input | None = None) -> None:
    """Pass an unexpected exception to asyncio's exception handler. In a daemon, this call does not return.

    `doing` describes the activity that failed. `blamed` identifies the input that caused the exception, if known.
    """
    context = {"message": doing, "exception": error, BLAMED: blamed}
    asyncio.get_running_loop().call_exception_handler(context)


def report_task_failure(task: asyncio.Task[Any]) -> None:
    """Report the exception of a finished essential task, if any, as an internal error."""
    error = None if task.cancelled() else task.exception()
    if error is not None:
        internal_error(error, f"internal error in {task.get_coro()}")


def guard_core(core: T) -> T:
    """Wrap a daemon's state machine so that any exception from its methods is a fatal internal error.

    This applies even if a caller would catch the exception.
    """
    return cast(T, _Guard(core))


class _Guard:
    def __init__(self, core: object) -> None:
        self._core = core

    def __getattr__(self, name: str) -> Any:
        found = getattr(self._core, name)
        return _guard_method(found, name) if callable(found) else found


def _guard_method(call: Callable[..., Any], name: str) -> Callable[..., Any]:
    def watched(*args: Any, **options: Any) -> Any:
        try:
            return call(*args, **options)
        except Exception as error:
            blamed = next((arg for arg in args if isinstance(arg, Input)), None)
            internal_error(error, f"internal error in the daemon's {name} handler", blamed)
            raise

    return watched


def fingerprint(given: Input) -> str:
    """Return a hash of a request or message, used to recognize one that crashed the daemon before.

    Call IDs and sender names are ignored.
    """
    data = given if isinstance(given, bytes) else compact(given).encode()
    return hashlib.sha256(_VOLATILE_ATTRIBUTES.sub(b"", data)).hexdigest()[:32]


def user_blocklist_key(user: str) -> str:
    """Return the key under which a user is blocklisted when their requests crash a daemon."""
    return f"user {user}"


def blocklist_keys(given: Input) -> list[str]:
    """Return the keys under which a request or message that crashed a daemon is put on the blocklist.

    The first key is a hash of the input. If an unprivileged user sent the input, a second key identifies that user.
    """
    sender = None if isinstance(given, bytes) else given.get(SENDER)
    return [fingerprint(given), *([user_blocklist_key(sender)] if sender and sender not in SUPERUSERS else [])]


def is_refused(settings: NodeSettings, given: Input) -> bool:
    """Return whether a request or message is blocklisted because it recently crashed the daemon repeatedly."""
    return bool(settings.refused) and settings.refused.get(fingerprint(given), 0.0) > time.monotonic()


def is_user_refused(settings: NodeSettings, user: str) -> bool:
    """Return whether this user is blocked because their inputs recently crashed the daemon repeatedly."""
    return settings.refused.get(user_blocklist_key(user), 0.0) > time.monotonic()


class CrashingInputs:
    """Tracks which requests or users crashed a daemon, so that repeated causes are refused after its restart.

    The supervisor keeps one such record per daemon. Times are monotonic seconds.
    """

    def __init__(self) -> None:
        self._deaths: dict[str, list[float]] = {}

    def died(self, blamed: str, now: float) -> None:
        """Record that the request or user identified by `blamed` crashed a daemon.

        After repeated crashes, the restarted daemon temporarily refuses that request or user.
        """
        self._deaths = {name: times for name, times in self._deaths.items() if now - times[-1] < REFUSED_SECONDS}
        self._deaths[blamed] = [*self._deaths.get(blamed, []), now]

    def refused(self, now: float) -> dict[str, float]:
        """Return the messages that repeatedly crashed a daemon, and that it must therefore refuse after a restart.

        The result maps each message's identifying key to the time at which the refusal ends.
        """
        ends = {name: times[-1] + REFUSED_SECONDS for name, times in self._deaths.items() if len(times) >= _DEATHS}
        return {name: end for name, end in ends.items() if end > now}
