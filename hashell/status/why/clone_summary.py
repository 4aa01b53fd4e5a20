"""Condensed explanations for clones with many instances."""

from __future__ import annotations

import re
from collections.abc import Sequence

from hashell.lightclass import replace
from hashell.model.text.node_names import natural_sort_key
from hashell.status.why.explanation_model import Answer, Cause

# The number of nodes above which answers are merged, and the maximum number of nodes named.
_SINGLE, _NAMED = 3, 12


def condense_clone_answers(clone: str, answers: Sequence[Answer]) -> list[Answer]:
    """Shorten the explanation of a large clone's placement by merging its per-node entries.

    Instances that stay in place become one "CLONE runs on NODES" entry. Nodes without an instance get one entry per
    reason.
    """
    here = [answer for answer in answers if answer.question == "here" and answer.node]
    nodes = list(dict.fromkeys(answer.node for answer in here))  # a cloned group has one answer per member
    if len(nodes) <= _SINGLE:
        return list(answers)
    together = Answer(question="here", text=f"{clone} runs on {_format_nodes(nodes)}")
    missing: dict[tuple[Cause, ...], list[Answer]] = {}
    others = []
    for answer in answers:
        if answer.question == "not-there" and answer.node:
            causes = tuple(_pluralize_cause(cause, answer.node) for cause in answer.causes)
            missing.setdefault(causes, []).append(answer)
        elif answer not in here:
            others.append(answer)
    absent = [
        alike[0]
        if len(alike) == 1
        else Answer(
            question="not-there",
            text=f"{clone} has no instance on {_format_nodes([answer.node for answer in alike])}",
            causes=causes,
        )
        for causes, alike in missing.items()
    ]
    return [together, *others, *absent]


def _pluralize_cause(cause: Cause, node: str) -> Cause:
    """Generalize the explanation for one node to several, by replacing the node's name with "each of them".

    That phrase is singular, so the verbs still agree.
    """
    return replace(cause, node="", text=re.sub(rf"(?<![\w-]){re.escape(node)}(?![\w-])", "each of them", cause.text))


def _format_nodes(nodes: list[str]) -> str:
    names = sorted(nodes, key=natural_sort_key)
    more = f" and {len(names) - _NAMED} more" if len(names) > _NAMED else ""
    return f"{len(names)} nodes: {' '.join(names[:_NAMED])}{more}" if len(names) > _SINGLE else ", ".join(names)
