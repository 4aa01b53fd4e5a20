"""A part of the scheduler cases on every run; `python -m tests.conformance.standing_orders` runs all of them."""

from __future__ import annotations

import pytest

from tests.conformance.scheduler_runner import load
from tests.conformance.standing_orders import judge

_EVERY = 8
_SAMPLE = list(load())[::_EVERY]


@pytest.mark.scheduler_cases
def test_orders_are_what_the_dc_would_do() -> None:
    verdicts = [judge(name) for name in _SAMPLE]
    assert sum(verdict.orders for verdict in verdicts) > 10
    assert not [(verdict.name, verdict.faults) for verdict in verdicts if verdict.faults]
