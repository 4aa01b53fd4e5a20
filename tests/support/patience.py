"""Polling for a state in tests, with a deadline that is generous because the host may be busy."""

from __future__ import annotations

import asyncio
import inspect
import time
from collections.abc import Callable, Coroutine, Iterator
from typing import TypeVar

#: Seconds. A wait fails with its own message shortly before pytest's timeout would end the test.
DEADLINE = 240.0
_SHORTEST_PAUSE = 0.005
_LONGEST_PAUSE = 0.05
_DEFAULT_DESCRIPTION = "the expected state"
T = TypeVar("T")


class WaitTimeout(AssertionError):
    """A condition did not hold before its deadline."""

    def __init__(self, what: str, timeout: float) -> None:
        super().__init__(f"not reached in {timeout:.0f} s: {what}")


def wait_until(
    condition: Callable[[], T | None],
    what: str = _DEFAULT_DESCRIPTION,
    interval: float | None = None,
    timeout: float = DEADLINE,
) -> T:
    """Return the first true result of `condition`, or raise WaitTimeout. Exceptions of the condition propagate.

    The pause between checks grows from 5 to 50 ms. Set `interval` if a check is expensive or the wait is measured.
    """
    deadline = time.monotonic() + timeout
    pauses = _generate_pauses(interval)
    while not (result := condition()):
        if time.monotonic() >= deadline:
            raise WaitTimeout(what, timeout)
        time.sleep(next(pauses))
    return result


async def until(
    condition: Callable[[], Coroutine[object, object, T | None] | T | None],
    what: str = _DEFAULT_DESCRIPTION,
    interval: float | None = None,
    timeout: float = DEADLINE,
) -> T:
    """Poll like `wait_until` while the event loop runs. The condition may be a coroutine function."""
    deadline = time.monotonic() + timeout
    pauses = _generate_pauses(interval)
    while True:
        result = condition()
        if inspect.iscoroutine(result):
            result = await result
        if result:
            return result
        if time.monotonic() >= deadline:
            raise WaitTimeout(what, timeout)
        await asyncio.sleep(next(pauses))


def _generate_pauses(interval: float | None) -> Iterator[float]:
    pause = _SHORTEST_PAUSE
    while True:
        yield pause if interval is None else interval
        pause = min(1.2 * pause, _LONGEST_PAUSE)
