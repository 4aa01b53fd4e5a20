"""Keys are dealt with one after the other, however fast somebody types.

Textual gives a key to what has the focus when it arrives. While the one before it is still being worked on, that is the
wrong place: a password would go into the field above, and the first letters of a name would be commands.
"""

from __future__ import annotations

import asyncio
import time
from collections import deque
from typing import Any

from textual import events
from textual.app import App
from textual.message_pump import MessagePump
from textual.screen import Screen
from textual.widgets import Input, TextArea

#: The group of work that a key has begun and that leads to another place for the keys after it.
OPENING = "opening"
#: How long one key may hold up the next, in seconds: an agent that does not answer must not lock the keyboard.
PATIENCE_SECONDS = 10.0
#: Messages that may follow from each other before a key has had its effect.
_STEPS = 4
#: How long it takes to notice what nobody has waited for.
READING_SECONDS = 3.0
_TEXTS = (Input, TextArea)


class Asking:
    """A view whose keys change a cluster. What was typed before it was there does not answer what it asks.

    Only Esc does where a key has led there: it can but mean that this was a slip.
    """

    is_asked_for = True  #: by a key


class TypeAhead(App[int]):
    """What is typed ahead waits until the place where it belongs is there."""

    def __init__(self) -> None:
        super().__init__()
        self._typed: deque[events.Event] = deque()
        self._unread_until = 0.0
        self.is_dealing = False

    def tell_failure(self, text: str) -> None:
        """That something has failed which took its time: a key that is pressed just then says nothing of reading it."""
        self._unread_until = time.monotonic() + READING_SECONDS
        self.notify(text, severity="error", timeout=20)

    async def on_event(self, event: events.Event) -> None:
        is_typed = isinstance(event, (events.Key, events.Paste))
        if is_typed and not self.screen_stack:
            return  # it was on its way when the monitor ended
        if not is_typed or event.is_forwarded:
            await super().on_event(event)
        elif self.is_dealing:
            self._typed.append(event)
        else:
            place, before = self._place(), self.screen
            if time.monotonic() >= self._unread_until:
                self.clear_notifications()  # whoever goes on has read them, and wants to see what is below
            self.is_dealing = True
            await super().on_event(event)
            self.run_worker(self._deal(event, place, before), group="typed")

    def _place(self) -> MessagePump:
        return self.focused or self.screen

    async def _deal(self, event: events.Event, place: MessagePump, before: Screen[Any]) -> None:
        """See the last key through, and then those that were typed meanwhile. before: the view that got it."""
        try:
            while True:
                try:
                    async with asyncio.timeout(PATIENCE_SECONDS):
                        await (_turn(place) if _is_text(event, place) else self._settled(place))
                except TimeoutError:
                    self._typed.clear()  # the place where it belongs is not there
                if isinstance(self.screen, Asking) and self.screen is not before:
                    self._drop_answers(self.screen)
                if not self._typed:
                    return
                event, place, before = self._typed.popleft(), self._place(), self.screen
                await super().on_event(event)
        finally:
            self.is_dealing = False

    def _drop_answers(self, question: Asking) -> None:
        """What was typed before a question was there, but for the Esc that calls it off, and what follows that."""
        while self._typed and not (question.is_asked_for and _is_escape(self._typed[0])):
            self._typed.popleft()

    async def _settled(self, place: MessagePump) -> None:
        """Return when a key has had its effect: what it meant is done, and the focus is where it belongs."""
        for _ in range(_STEPS):
            here: MessagePump | None = place
            while here is not None:
                await _turn(here)
                here = here._parent
        await _turn(self._place())  # a view that has just come may begin with work of its own
        for worker in [worker for worker in self.workers if worker.group == OPENING]:
            while not worker.is_finished:
                await asyncio.sleep(0.01)
        await _turn(self)


def _is_text(event: events.Event, place: MessagePump) -> bool:
    """Whether this is a letter of a text, which leads nowhere else. A blank may open a list."""
    return isinstance(event, events.Key) and event.is_printable and event.key != "space" and isinstance(place, _TEXTS)


def _is_escape(event: events.Event) -> bool:
    return isinstance(event, events.Key) and event.key == "escape"


async def _turn(pump: MessagePump) -> None:
    """Wait until a pump has dealt with what it has got so far, or is gone."""
    reached = asyncio.Event()
    if pump.is_running and pump.call_later(reached.set):
        while not reached.is_set() and pump.is_running:
            try:
                async with asyncio.timeout(0.1):
                    await reached.wait()
            except TimeoutError:
                continue
