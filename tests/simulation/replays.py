"""Replays a script in two parts, so that tests can share the first."""

from __future__ import annotations

from tests.simulation.cluster_scenario import ClusterScenario
from tests.simulation.scenario_files import build_scenario, parse_text
from tests.simulation.script import Settings, Step
from tests.simulation.starts import shared_start


@shared_start
def start_cluster(settings: Settings) -> ClusterScenario:
    """Return a replay that has started its cluster, and has run no step."""
    scenario = build_scenario(settings)
    scenario.begin_replay()
    return scenario


@shared_start
def start_script(text: str) -> ClusterScenario:
    """Return a replay that has run the first part of a script, which includes the `set` line."""
    script = parse_text(text, "the test")
    scenario = start_cluster(script.settings)
    scenario.replay_steps(script.steps)
    return scenario


def parse_steps(scenario: ClusterScenario, text: str) -> list[Step]:
    """Parse further lines for a running scenario."""
    settings_line = str(scenario.script).splitlines()[0]
    return parse_text(f"{settings_line}\n{text}", "the test").steps


def finish_script(scenario: ClusterScenario, text: str) -> ClusterScenario:
    """Run the rest of a script and the final checks, and return the finished run."""
    scenario.finish_replay(parse_steps(scenario, text))
    return scenario
