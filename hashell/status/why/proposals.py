"""The commands that would help a resource, out of the explanation of its state. What is well is left alone."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping

from hashell.model.advice import commands_in
from hashell.status.why.answer import Cause, Explanation, walk

#: Answers that tell of something that may not be as it should.
_AMISS = ("stopped", "unmanaged", "waits", "failures", "changes")
_CLEANUP = re.compile(r"resource cleanup \S+")


def proposals(explanation: Explanation, places: Mapping[str, bool]) -> list[str]:
    """Commands of the shell, the most helpful first; none for a resource that runs as it should.

    places: the nodes where it is active, and whether it is promoted there. What keeps it off another node or from a
    second promotion is no fault, and to change that would interrupt it.
    """
    amiss = [*_AMISS] if places else [*_AMISS, "not-there"]
    if not any(places.values()):
        amiss.append("role")
    found = _remedies(
        cause for each in explanation.answers for cause in each.causes if each.question in amiss or _failed(cause)
    )
    return _together(dict.fromkeys(command for command in found if "…" not in command))


def by_hand(explanation: Explanation) -> list[str]:
    """What somebody has to do on the machines before any of these commands helps, such as to install something."""
    causes = [cause for each in explanation.answers for cause in walk(each.causes)]
    return list(dict.fromkeys(cause.first for cause in causes if cause.first and not commands_in(cause.first)))


def _together(commands: Iterable[str]) -> list[str]:
    """What would be done on one node after the other is done at once."""
    kept = [(command, _CLEANUP.match(command)) for command in commands]
    names = Counter(cleanup[0] for _, cleanup in kept if cleanup)
    return list(
        dict.fromkeys(cleanup[0] if cleanup and names[cleanup[0]] > 1 else command for command, cleanup in kept)
    )


def _failed(cause: Cause) -> bool:
    """Whether it failed there. That is amiss also when it is about to move, which is none by itself."""
    return cause.kind == "failure-ban"


def _remedies(causes: Iterable[Cause]) -> Iterator[str]:
    for cause in causes:
        yield from commands_in(cause.first)
        if cause.remedy:
            yield cause.remedy
        yield from _remedies(cause.because)
