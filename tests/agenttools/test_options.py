"""The options and values that the bundled tools accept."""

from __future__ import annotations

import argparse
import subprocess
import sys

import pytest

from hashell.agenttools.errors import ToolError
from hashell.agenttools.options import Options, duration
from hashell.agenttools.value_guard import guard_dampening


def test_an_abbreviated_option_is_refused():
    assert Options("crm_attribute", "").parse(["--verbose"]).verbose
    with pytest.raises(SystemExit, match="64"):
        Options("crm_attribute", "").parse(["--verb"])


def test_duration_means_what_it_says_or_is_refused():
    assert [duration(text) for text in ("60", "1min", "1m30s", "0.5s")] == [60, 60, 90, 0.5]
    with pytest.raises(argparse.ArgumentTypeError):
        duration("1month")


def test_dampening_means_what_it_says_or_is_refused():
    assert [guard_dampening(text) for text in (None, "0", "5s", "1m30s")] == [None, "0", "5s", "90s"]
    with pytest.raises(ToolError):
        guard_dampening("1month")


@pytest.mark.parametrize(("date", "warns"), [("2027-03-06T22:00:00-08:00", False), ("2027-03-06T22:00:00PST", True)])
@pytest.mark.parametrize("words", [["iso8601"], ["crm_rule", "-c", "-r", "r", "-X", "<cib/>"]], ids=lambda w: w[0])
def test_date_that_is_read_in_part_is_reported(words: list[str], date: str, warns: bool):
    command = [sys.executable, "-m", "hashell.agenttools", *words, "--date", date]
    assert (date in subprocess.run(command, capture_output=True, text=True).stderr) is warns
