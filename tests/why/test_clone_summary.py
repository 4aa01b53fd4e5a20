"""Condensed explanations for a clone with many instances."""

from __future__ import annotations

from hashell.why.explanation import Answer, Cause
from hashell.why.resources import condense_clone_answers


def _here(node: str) -> Answer:
    cause = Cause(kind="score", text=f"{node} has the highest score")
    return Answer(question="here", text=f"web runs on {node} and stays there", causes=(cause,), node=node)


def _absent(node: str, why: str, kind: str = "location") -> Answer:
    cause = Cause(kind=kind, text=why, id="outside", node=node)
    return Answer(question="not-there", text=f"webs has no instance on {node}", causes=(cause,), node=node)


def test_each_reason_is_given_once() -> None:
    running = [_here(f"r{n}") for n in (10, 2, 1, 3)]
    absent = [
        _absent("n1", "a rule keeps it off n1"),
        _absent("n2", "a rule keeps it off n2"),
        _absent("n3", "n3 is off", "offline"),
    ]
    found = condense_clone_answers("webs", [*running, Answer(question="moves", text="web moves"), *absent])
    assert [answer.text for answer in found] == [
        "webs runs on 4 nodes: r1 r2 r3 r10",
        "web moves",
        "webs has no instance on n1, n2, for the same reason as on n1",
        "webs has no instance on n3",
    ]
    assert [cause.text for answer in found[2:] for cause in answer.causes] == ["a rule keeps it off n1", "n3 is off"]


def test_few_instances_are_explained_individually() -> None:
    answers = [_here("r1"), _here("r2"), _absent("n1", "no")]
    assert condense_clone_answers("webs", answers) == answers
