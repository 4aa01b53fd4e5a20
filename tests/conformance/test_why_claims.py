"""`why` agrees with the scheduler for every resource of every scheduler case."""

from __future__ import annotations

import pytest
from lxml import etree

from tests.conformance.scheduler_runner import cases_dir, load
from tests.why.agreement import find_contradictions


@pytest.mark.scheduler_cases
@pytest.mark.parametrize("name", load())
def test_why_agrees_with_the_scheduler(name: str) -> None:
    cib = etree.parse(str(cases_dir() / "xml" / f"{name}.xml")).getroot()
    assert list(find_contradictions(cib, with_advice=False)) == []
