"""Suggested commands and manual repairs, extracted from a resource's explanation."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping

from hashell.model.command_rewriting_in_hints import commands_in
from hashell.status.why.explanation_model import Cause, Explanation, walk

# The kinds of answer that may indicate a problem.
_PROBLEM_QUESTIONS = ("stopped", "unmanaged", "waits", "failures", "changes")
_CLEANUP = re.compile(r"resource cleanup \S+")


def suggest_commands(explanation: Explanation, places: Mapping[str, bool]) -> list[str]:
    """Return the hashell commands that may fix a resource's problems, most helpful first, or [] if it has none.

    `places` maps each node on which the resource is active to whether it is promoted there.

    A configured ban is no problem while the resource runs elsewhere. Nor is an unpromoted instance while another is
    promoted. No command is suggested for these cases, because it could interrupt the resource.
    """
    amiss = [*_PROBLEM_QUESTIONS] if places else [*_PROBLEM_QUESTIONS, "not-there"]
    if not any(places.values()):
        amiss.append("role")
    found = _remedies(
        cause
        for each in explanation.answers
        for cause in each.causes
        if each.question in amiss or _is_failure_ban(cause)
    )
    return _merge_cleanups(dict.fromkeys(command for command in found if "…" not in command))


def list_manual_repairs(explanation: Explanation) -> list[str]:
    """Return the manual repairs needed before any suggested command can help, such as installing a package."""
    causes = [cause for each in explanation.answers for cause in walk(each.causes)]
    return list(dict.fromkeys(cause.first for cause in causes if cause.first and not commands_in(cause.first)))


def _merge_cleanups(commands: Iterable[str]) -> list[str]:
    """Merge per-node cleanups of the same resource into one command."""
    kept = [(command, _CLEANUP.match(command)) for command in commands]
    names = Counter(cleanup[0] for _, cleanup in kept if cleanup)
    return list(
        dict.fromkeys(cleanup[0] if cleanup and names[cleanup[0]] > 1 else command for command, cleanup in kept)
    )


def _is_failure_ban(cause: Cause) -> bool:
    """Return whether the resource is banned from a node because it failed there.

    Such a ban needs a remedy even if the resource can run elsewhere.
    """
    return cause.kind == "failure-ban"


def _remedies(causes: Iterable[Cause]) -> Iterator[str]:
    for cause in causes:
        yield from commands_in(cause.first)
        if cause.remedy:
            yield cause.remedy
        yield from _remedies(cause.because)
