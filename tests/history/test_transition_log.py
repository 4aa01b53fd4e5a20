"""The start of a transition is read from its log lines."""

from __future__ import annotations

import pytest

from hashell.history.log_parser import LogLine
from hashell.history.transition_log import TransitionLog, find_start

NAME = "pe-input-8"
SAVED = 1000.0


def calculated(when: float, name: str = NAME) -> LogLine:
    return LogLine(when, "alpha", f"pacemaker-schedulerd[7] notice: Calculated transition 1, in /x/{name}.bz2")


def ended(when: float) -> LogLine:
    return LogLine(when, "alpha", f"pacemaker-controld[8] notice: Transition 1 (Source=/x/{NAME}.bz2): Complete")


@pytest.mark.parametrize(
    ("lines", "start"),
    [
        pytest.param([calculated(1000.9), calculated(1001.1), ended(1003)], 1001.1, id="first one discarded"),
        pytest.param([calculated(1000.2), ended(1000.5), calculated(1001.1)], 1000.2, id="repeated after the end"),
        pytest.param([calculated(1000.2), calculated(1001.1, "pe-input-9")], 1000.2, id="never ended"),
        pytest.param([calculated(999.8, "pe-input-7"), ended(1000.5)], SAVED, id="only the end logged"),
        pytest.param([calculated(100), ended(101)], SAVED, id="name reused"),
        pytest.param([], SAVED, id="no log"),
    ],
)
def test_transition_starts_with_the_calculation_that_ran(lines: list[LogLine], start: float) -> None:
    log, _ = TransitionLog(lines).of(NAME, SAVED)
    assert find_start(log, NAME, SAVED) == start
