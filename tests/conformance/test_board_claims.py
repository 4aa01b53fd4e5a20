"""The boards of a part of the scheduler cases on every run; `python -m tests.conformance.board_claims` looks at all."""

from __future__ import annotations

import pytest

from tests.conformance.board_claims import check
from tests.conformance.scheduler_runner import load

_EVERY = 8
_SAMPLE = list(load())[::_EVERY]


@pytest.mark.scheduler_cases
@pytest.mark.parametrize("name", _SAMPLE)
def test_the_board_does_not_lie(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TZ", "UTC")
    assert check(name) == []
