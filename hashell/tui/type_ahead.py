"""Type-ahead buffering, so that each key is handled only after the previous one has taken effect.

Textual sends a key to the widget that has focus when it arrives. If the previous key is still moving the focus, a
password could land in the field above, or the first letters of a name could run as commands.
"""

from __future__ import annotations

import asyncio
import math
import time
from collections import deque
from typing import Any

from rich.console import RenderableType
from textual import events
from textual.app import App
from textual.message_pump import MessagePump
from textual.screen import Screen
from textual.widgets import Input, TextArea

# Worker group for tasks that move the focus. Buffered keys wait for these workers.
OPENING = "opening"
# Seconds that one key may delay the next, so that a hung agent cannot lock the keyboard.
KEY_TIMEOUT_SECONDS = 10.0
# Maximum length of the message chain that one key triggers.
_STEPS = 4
# Time allowed for noticing an unexpected error before a key press dismisses it.
READING_SECONDS = 3.0
_TEXTS = (Input, TextArea)


class ConfirmationMixin:
    """A mixin for screens that ask the user to confirm a cluster change.

    Keys that were typed before the screen appeared are discarded, so that they cannot confirm the change by accident.
    There is one exception. If the user opened the screen with a key and then pressed Esc, the Esc is delivered and
    cancels the change. Keys that were typed later are always delivered, however long they have been queued.
    """

    is_asked_for = True  # whether the screen is opened by a key press

    def note_frame(self, now: float) -> None:
        """Handle the drawing of the screen's current content at the monotonic time `now`."""


class TypeAhead(App[int]):
    """An application that buffers input until the widget that should receive it has focus."""

    def __init__(self) -> None:
        super().__init__()
        self._typed: deque[events.Event] = deque()
        self._unread_until = 0.0
        self._visible: Screen[Any] | None = None  # the screen that was drawn last
        self._visible_since = math.inf
        self.is_dealing = False

    def _display(self, screen: Screen[Any], renderable: RenderableType | None) -> None:
        """Record when a screen becomes visible, and draw it.

        Textual's public callbacks run after the frame is written, when the answer may already have been typed.
        """
        if renderable is not None and not self._batch_count:
            now = time.monotonic()
            if screen is not self._visible:
                self._visible, self._visible_since = screen, now
            if isinstance(screen, ConfirmationMixin):
                screen.note_frame(now)
        super()._display(screen, renderable)

    def notify_failure(self, text: str) -> None:
        """Show the error of a slow operation, and briefly protect it from being dismissed by an unrelated key press."""
        self._unread_until = time.monotonic() + READING_SECONDS
        self.notify(text, severity="error", timeout=20)

    async def on_event(self, event: events.Event) -> None:
        is_typed = isinstance(event, (events.Key, events.Paste))
        if is_typed and not self.screen_stack:
            return  # the monitor exited while the key was in flight
        if not is_typed or event.is_forwarded:
            await super().on_event(event)
        elif self.is_dealing:
            self._typed.append(event)
        elif not self._is_premature(event):
            place, before = self._place(), self.screen
            if time.monotonic() >= self._unread_until:
                self.clear_notifications()  # further typing implies that the user has read them
            self.is_dealing = True
            await super().on_event(event)
            self.run_worker(self._dispatch_buffered_keys(event, place, before), group="typed")

    def _place(self) -> MessagePump:
        return self.focused or self.screen

    async def _dispatch_buffered_keys(self, event: events.Event, place: MessagePump, before: Screen[Any]) -> None:
        """Deliver buffered key presses one at a time, each after the previous one has taken effect.

        `event` is the key press that was just delivered, to the widget `place` on the screen `before`.
        """
        try:
            while True:
                try:
                    async with asyncio.timeout(KEY_TIMEOUT_SECONDS):
                        await (_drain_messages(place) if _is_text(event, place) else self._wait_for_key_effect(place))
                except TimeoutError:
                    if self.screen is before or not isinstance(self.screen, ConfirmationMixin):
                        self._typed.clear()  # their intended widget never appeared
                while self._typed and self._is_premature(self._typed[0]):
                    self._typed.popleft()
                if not self._typed:
                    return
                event, place, before = self._typed.popleft(), self._place(), self.screen
                await super().on_event(event)
        finally:
            self.is_dealing = False

    def _is_premature(self, event: events.Event) -> bool:
        """Return whether a key would answer a confirmation that was not visible when the key was typed."""
        screen = self.screen
        if not isinstance(screen, ConfirmationMixin):
            return False
        if screen.is_asked_for and _is_escape(event):
            return False
        return screen is not self._visible or event.time < self._visible_since

    async def _wait_for_key_effect(self, place: MessagePump) -> None:
        """Wait until a key's messages and workers have finished and the focus has moved."""
        for _ in range(_STEPS):
            here: MessagePump | None = place
            while here is not None:
                await _drain_messages(here)
                here = here._parent
        await _drain_messages(self._place())  # a new screen may start its own workers
        for worker in [worker for worker in self.workers if worker.group == OPENING]:
            while not worker.is_finished:
                await asyncio.sleep(0.01)
        await _drain_messages(self)


def _is_text(event: events.Event, place: MessagePump) -> bool:
    """Return whether a key is plain text input, which cannot move the focus. Space is not: it may open a list."""
    return isinstance(event, events.Key) and event.is_printable and event.key != "space" and isinstance(place, _TEXTS)


def _is_escape(event: events.Event) -> bool:
    return isinstance(event, events.Key) and event.key == "escape"


async def _drain_messages(pump: MessagePump) -> None:
    """Wait until a Textual app or widget has handled the messages now in its queue, or has stopped."""
    reached = asyncio.Event()
    if pump.is_running and pump.call_later(reached.set):
        while not reached.is_set() and pump.is_running:
            try:
                async with asyncio.timeout(0.1):
                    await reached.wait()
            except TimeoutError:
                continue
