"""A few random clusters through both schedulers on every run; the module itself runs thousands."""

from __future__ import annotations

import pytest

from tests.lab.harness.fuzz_scheduler import generate, run

pytestmark = [pytest.mark.smoke]


def test_the_same_seed_makes_the_same_cluster() -> None:
    from lxml import etree

    first, second = generate(7), generate(7)
    assert etree.tostring(first[0]) == etree.tostring(second[0])
    assert first[1] == second[1]
    assert etree.tostring(generate(8)[0]) != etree.tostring(first[0])


def test_random_clusters_match_pacemakers_scheduler(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TZ", "UTC")
    monkeypatch.setenv("LC_ALL", "C")
    refused, reports, _faults = run(list(range(1, 21)))
    # The image has Pacemaker 3.0.0, which omits the unmanaged group of seed 6 from the summary. 3.0.1 fixed that.
    assert [report.split() for report in reports] == [["seed", "6:", "summary"]]
    assert refused < 10
