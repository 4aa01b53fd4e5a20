"""Fixtures of the simulation's tests."""

from __future__ import annotations

import pytest

from tests.simulation.replays import start_cluster
from tests.simulation.scenario_files import read_script
from tests.simulation.starts import pytest_runtest_call

__all__ = ["pytest_runtest_call"]


@pytest.fixture
def replay(tmp_path):
    """Return a function that replays a script's text, and returns the finished run."""

    def run(text):
        path = tmp_path / "test.scenario"
        path.write_text(text)
        script = read_script(path)
        scenario = start_cluster(script.settings)
        scenario.finish_replay(script.steps)
        return scenario

    return run
