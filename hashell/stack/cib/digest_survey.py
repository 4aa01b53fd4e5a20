"""Collects the CIB digests of all members for a local client, such as a DC that completes a join. No I/O.

The request to the members is a broadcast ping. Each receives it after the same sequence of changes, so equal CIBs give
equal digests even while updates continue. Pacemaker answers it too.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, field

from lxml import etree

from hashell.stack.effects import CancelTimer, Effect, SendPeer, SetTimer
from hashell.stack.wire.cib import messages

SURVEY_TIMER = "digest-survey"
_PREFIX = "survey-"
# Seconds after which the client gets the digests that have arrived, so that a stalled member cannot block a join.
_TIMEOUT = 3.0


@dataclass(slots=True)
class _Survey:
    request: etree._Element
    awaited: list[str]
    replies: dict[str, etree._Element] = field(default_factory=dict)  #: each `<ping_response>` by node


class DigestSurvey:
    """Runs one survey at a time. `answer(request, output)` returns the effects that reply to the client."""

    def __init__(self, answer: Callable[[etree._Element, etree._Element], list[Effect]]) -> None:
        self._answer = answer
        self._number = 0
        self._current: _Survey | None = None

    def begin(self, request: etree._Element, members: Collection[str]) -> list[Effect]:
        """Ask the members for their digests. An unfinished survey is answered with the digests that it has."""
        effects = self.finish()
        self._number += 1
        self._current = _Survey(request, [name for name in members if name])
        ping = messages.ping(0)
        ping.set("cib_ping_id", f"{_PREFIX}{self._number}")
        return [*effects, SendPeer(ping, None), SetTimer(SURVEY_TIMER, _TIMEOUT)]

    def expects(self, response: etree._Element) -> bool:
        """Return whether a `<ping_response>` belongs to the running survey."""
        return self._current is not None and response.get("cib_ping_id") == f"{_PREFIX}{self._number}"

    def record(self, sender: str, response: etree._Element) -> list[Effect]:
        """Record an expected `<ping_response>`, and reply to the client if it was the last one."""
        assert self._current is not None
        self._current.replies[sender] = response
        return self.retain_members(self._current.awaited)

    def retain_members(self, members: Collection[str]) -> list[Effect]:
        """Stop waiting for the nodes that are not in `members`."""
        survey = self._current
        if survey is None:
            return []
        survey.awaited = [name for name in survey.awaited if name in members and name not in survey.replies]
        return [] if survey.awaited else self.finish()

    def finish(self) -> list[Effect]:
        """Reply to the client with the digests that have arrived."""
        survey, self._current = self._current, None
        if survey is None:
            return []
        return [CancelTimer(SURVEY_TIMER), *self._answer(survey.request, messages.survey_result(survey.replies))]
