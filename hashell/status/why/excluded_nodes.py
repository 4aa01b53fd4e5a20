"""Corrects explanations for nodes that the CIB lists as offline although their cluster service is running."""

from __future__ import annotations

from collections.abc import Collection

from hashell.lightclass import replace
from hashell.status.why.explanation_model import Cause, Explanation


def mark_excluded_nodes(explanation: Explanation, excluded: Collection[str]) -> Explanation:
    """Return the explanation without the advice to start the `excluded` nodes, which run but cannot join."""
    futile = {f"cluster start {node}" for node in excluded}

    def correct(cause: Cause) -> Cause:
        if cause.kind == "offline" and cause.node in excluded:
            cause = replace(cause, text=f"{cause.node} is running but outside the membership")
        remedy = "corosync status" if cause.remedy in futile else cause.remedy
        return replace(cause, remedy=remedy, because=tuple(map(correct, cause.because)))

    answers = (replace(answer, causes=tuple(map(correct, answer.causes))) for answer in explanation.answers)
    return replace(explanation, answers=tuple(answers))
