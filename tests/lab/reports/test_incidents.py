"""Every recorded report gives the injected cause. This needs no hosts, but is too slow for the other tiers."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.analysis.reports import EXPECTED, RELEASES, check_healthy_run, check_incident

pytestmark = [pytest.mark.smoke, pytest.mark.full]


@pytest.mark.parametrize("release", RELEASES)
@pytest.mark.parametrize("name", EXPECTED)
def test_injected_cause_comes_first(name: str, release: str, tmp_path: Path) -> None:
    check_incident(name, release, tmp_path)


@pytest.mark.parametrize("release", RELEASES)
def test_planned_moves_are_no_incident(release: str) -> None:
    check_healthy_run(release)
