"""The generated reference tables are complete."""

from __future__ import annotations

import re

from tests.model.diagnostic_classes import every_diagnostic
from tests.promises import today
from tools.pages import errorcodes, metrics
from tools.pages.markdown import table


def test_every_error_code_is_listed_once() -> None:
    declared = sorted(cls.code for cls in every_diagnostic() if "code" in vars(cls))
    assert re.findall(r"^\| (H\d+) ", errorcodes.page(), re.MULTILINE) == declared


def test_every_metric_is_listed_with_its_labels() -> None:
    rows = re.findall(r"^\| `\w+` \|[^|]*", metrics.page(), re.MULTILINE)
    assert {" ".join(re.findall(r"\w+", row)) for row in rows} == today.metrics()


def test_a_separator_in_a_cell_is_escaped() -> None:
    assert table(["Value"], [["on|off"]]).splitlines()[-1] == r"| on\|off |"
