"""Progress events: notes, warnings and host changes that setup operations report to their caller."""

from __future__ import annotations

from collections.abc import Callable

from hashell.client.diagnostics import HostChanged, Note, Warned
from hashell.model.diagnostics import Diagnostic

ProgressCallback = Callable[[Diagnostic], object]


def note(tell: ProgressCallback, message: str) -> None:
    tell(Note(message=message))


def mark_changed(tell: ProgressCallback) -> None:
    """Notify the progress callback `tell` that a host was modified, so that the command reports `changed`."""
    tell(HostChanged())


def warn(tell: ProgressCallback, message: str, hint: str = "") -> None:
    tell(Warned(message=message, hint=hint))
