"""Each known fault still occurs. After its fix, move its scenarios to `regressions/` and delete its `KnownFault`."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.simulation.judge import ExpectedFailure, KnownFault

SCENARIOS = sorted(Path(__file__).with_name("known_faults").glob("*.scenario"))


def name_fault(path):
    return KnownFault(path.name.partition(".")[0])


def test_every_known_fault_has_a_scenario():
    assert set(map(name_fault, SCENARIOS)) == set(KnownFault)


@pytest.mark.parametrize("path", SCENARIOS, ids=lambda path: path.name)
def test_the_scenario_shows_its_fault_and_no_other(path, replay):
    with pytest.raises(ExpectedFailure, match=f"^{name_fault(path)}: [^;]*$"):
        replay(path.read_text())


def test_a_refresh_on_all_nodes_keeps_a_migrated_guest_running(replay):
    """The manual gives this as the workaround."""
    text = next(path for path in SCENARIOS if name_fault(path) is KnownFault.CLEANUP_AFTER_MIGRATION).read_text()
    scenario = replay(text.replace(" node=n1", ""))
    assert "operation:refresh" in scenario.labels and not scenario.cluster.judge.known_faults
