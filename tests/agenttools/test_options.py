"""Abbreviated long options keep working in the tools that were released with them."""

from __future__ import annotations

import subprocess
import sys

import pytest

from hashell.agenttools.options import Options, duration


def test_abbreviations_are_accepted_by_crm_attribute_but_not_cibadmin():
    assert Options("crm_attribute", "").parse(["--verb"]).verbose
    with pytest.raises(SystemExit, match="64"):
        Options("cibadmin", "").parse(["--verb"])


@pytest.mark.parametrize(("text", "warns"), [("60", False), ("1min", False), ("1m30s", True)])
def test_duration_that_is_read_in_part_gives_a_warning(text: str, warns: bool, capsys: pytest.CaptureFixture[str]):
    assert duration(text) == 60
    assert (text in capsys.readouterr().err) is warns


@pytest.mark.parametrize(("date", "warns"), [("2027-03-06T22:00:00-08:00", False), ("2027-03-06T22:00:00PST", True)])
@pytest.mark.parametrize("words", [["iso8601"], ["crm_rule", "-c", "-r", "r", "-X", "<cib/>"]], ids=lambda w: w[0])
def test_date_that_is_read_in_part_gives_a_warning(words: list[str], date: str, warns: bool):
    command = [sys.executable, "-m", "hashell.agenttools", *words, "--date", date]
    assert (date in subprocess.run(command, capture_output=True, text=True).stderr) is warns
