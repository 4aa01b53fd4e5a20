"""What each observed change of the configuration did, and who made it or requested a fencing."""

from __future__ import annotations

import math
import threading
import time
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from lxml.etree import _Element as Element

from hashell.client.undo.change import Change, change_between
from hashell.model.cib.version import CibVersion
from hashell.model.events import Event, EventId
from hashell.model.secrets import redact_configuration
from hashell.overview.live.event_log import MAX_EVENTS

# A commit's patch raises the epoch, and the CIB manager raises it again.
_EPOCHS_PER_COMMIT = 2
#: The action that a user requests to cause each fencing event.
_FENCING_VERBS = {
    EventId.FENCING_REQUESTED: "fence",
    EventId.FENCING_SUCCEEDED: "fence",
    EventId.FENCING_FAILED: "fence",
    EventId.FENCING_CONFIRMED: "confirm",
}
# Pacemaker's fencing history may have whole seconds.
_FENCING_TOLERANCE_SECONDS = 1.0


@dataclass
class _FencingRequest:
    verb: str
    node: str
    token: str
    began: float
    ended: float = math.inf


class Authors:
    """The names of the tokens that made this server's latest commits and fencing requests.

    The CIB and the fencing history record only the server itself.
    """

    def __init__(self) -> None:
        self._names: dict[tuple[int, int], str] = {}
        self._fencing: deque[_FencingRequest] = deque(maxlen=MAX_EVENTS)
        self._lock = threading.Lock()

    def add(self, base: Element, name: str) -> None:
        """Record the author of the commit that was based on the CIB `base`."""
        with self._lock:
            self._names[CibVersion.of(base)[:2]] = name
            if len(self._names) > MAX_EVENTS:
                del self._names[next(iter(self._names))]

    def find(self, base: CibVersion) -> str:
        """Return the author of the commit that was based on this version, or ""."""
        return self._names.get(base[:2], "")

    @contextmanager
    def record_fencing(self, name: str, verb: str, node: str) -> Iterator[None]:
        """Record that a token's action `fence` or `confirm` is in progress during the `with` block."""
        request = _FencingRequest(verb, node, name, time.time() - _FENCING_TOLERANCE_SECONDS)
        with self._lock:
            self._fencing.append(request)
        try:
            yield
        finally:
            request.ended = time.time() + _FENCING_TOLERANCE_SECONDS

    def find_requester(self, event: Event) -> str:
        """Return the token whose request was in progress at the time of a fencing event, or ""."""
        action = _FENCING_VERBS.get(event.id), event["node"]
        with self._lock:
            requests = [each for each in self._fencing if (each.verb, each.node) == action]
        when = event.original_time or event.when
        return next((each.token for each in requests if each.began <= when <= each.ended), "")


@dataclass(frozen=True)
class ObservedChange:
    """The difference between two observed configurations, which may span several commits."""

    summary: str
    old: CibVersion
    new: CibVersion
    writer: str  #: the user and node of the last commit, or ""
    change: Change | None = None  #: for a rollback; it holds secrets, and its id is the new version

    def describe(self, authors: Authors) -> str:
        """Return a sentence that says what changed and, as far as it is known, who changed it."""
        if (token := authors.find(self.old)) and self.new.epoch - self.old.epoch <= _EPOCHS_PER_COMMIT:
            return f"{self.summary}, by token {token}"
        return f"{self.summary}, last written by {self.writer}" if self.writer else self.summary


def observe_change(old: Element, new: Element) -> ObservedChange:
    """Summarize the difference between the configurations of two CIBs, with secrets masked."""
    change = change_between(old, new, str(CibVersion.of(new)), 0, "the change")
    summary = "no lasting difference" if change.is_empty else redact_configuration(change.words())
    user, node = new.get("update-user", ""), new.get("update-origin", "")
    writer = f"{user or 'a client'} on {node}" if node else user
    return ObservedChange(summary, CibVersion.of(old), CibVersion.of(new), writer, None if change.is_empty else change)
