"""Explanations of a few of the scheduler's cases; `python -m tests.conformance.why_claims` looks at all."""

from __future__ import annotations

import pytest

from tests.conformance.why_claims import check

_SAMPLE = (
    "bug-lf-2358",
    "cloned-group-stop",
    "coloc-group",
    "coloc-loop",
    "coloc-negative-group",
    "coloc-unpromoted-anti",
    "group3",
    "node-maintenance-2",
    "rsc_dep1",
    "template-coloc-2",
)


@pytest.mark.scheduler_cases
@pytest.mark.parametrize("name", _SAMPLE)
def test_explanations_do_not_lie(name: str) -> None:
    assert check(name) == []
