"""Fixtures of the simulation's tests."""

from __future__ import annotations

import pytest

from tests.simulation.scenario_files import build_scenario, read_script


@pytest.fixture
def replay(tmp_path):
    """Return a function that replays a script's text, and returns the finished run."""

    def run(text):
        path = tmp_path / "test.scenario"
        path.write_text(text)
        script = read_script(path)
        scenario = build_scenario(script.settings)
        scenario.replay(script.steps)
        return scenario

    return run
