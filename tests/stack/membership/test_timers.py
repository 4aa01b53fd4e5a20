"""Restarted timers fire on time and cause little work. Runs in virtual time."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import dataclass

import pytest

from hashell.stack.membership.timers import LazyTimers


@dataclass
class Handle:
    due: float
    run: Callable[[], None]
    is_pending: bool = True

    def when(self) -> float:
        return self.due

    def cancel(self) -> None:
        self.is_pending = False


class VirtualLoop:
    """The timer interface of an event loop, with a count of wakeups."""

    def __init__(self) -> None:
        self.now = 0.0
        self.wakeups = 0
        self.handles: list[Handle] = []

    def time(self) -> float:
        return self.now

    def call_at(self, due: float, callback: Callable[[str], None], name: str) -> Handle:
        self.handles.append(Handle(due, lambda: callback(name)))
        return self.handles[-1]

    def advance(self, seconds: float) -> None:
        end = self.now + seconds
        while due := [handle for handle in self.handles if handle.is_pending and handle.due <= end]:
            first = min(due, key=Handle.when)
            self.now, first.is_pending = first.due, False
            self.wakeups += 1
            first.run()
        self.now = end


@pytest.fixture
def loop(monkeypatch: pytest.MonkeyPatch) -> VirtualLoop:
    virtual = VirtualLoop()
    monkeypatch.setattr(asyncio, "get_running_loop", lambda: virtual)
    return virtual


@pytest.mark.parametrize("interval", [0.001, 0.1, 0.45, 0.78])
def test_regular_restarts_cause_no_wakeup_and_few_loop_timers(loop: VirtualLoop, interval: float) -> None:
    timers = LazyTimers(pytest.fail)
    while loop.now < 3:
        timers.set("token", 1.0)
        loop.advance(interval)
    assert loop.wakeups == 0
    assert len(loop.handles) <= 16


@pytest.mark.parametrize("seconds", [0.0, 0.1, 0.55, 5.0])
def test_a_timer_fires_once_at_its_latest_setting(loop: VirtualLoop, seconds: float) -> None:
    fired: list[float] = []
    timers = LazyTimers(lambda _name: fired.append(loop.now))
    timers.set("token", 1.0)
    loop.advance(0.5)
    timers.set("token", seconds)
    loop.advance(10)
    assert fired == [0.5 + seconds]
