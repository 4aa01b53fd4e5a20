"""Reading stored scenarios, and choosing the kind of run for a seed or a script."""

from __future__ import annotations

from pathlib import Path

from tests.simulation.cluster_scenario import ClusterScenario
from tests.simulation.combined_scenario import FIRST_COMBINED_SEED, CombinedScenario
from tests.simulation.script import Script, Settings, parse_script


def _choose_class(source: int | Settings) -> type[ClusterScenario]:
    is_combined = source.is_combined if isinstance(source, Settings) else source >= FIRST_COMBINED_SEED
    return CombinedScenario if is_combined else ClusterScenario


def build_scenario(source: int | Settings, *, verbose: bool = False) -> ClusterScenario:
    """Return the run of a seed, or the one that replays a script with these settings."""
    return _choose_class(source)(source, verbose=verbose)


def read_script(path: Path) -> Script:
    """Read a stored scenario, or raise ScriptError with the file and line."""
    return parse_text(path.read_text(encoding="utf-8-sig", errors="replace"), str(path))


def parse_text(text: str, source: str) -> Script:
    """Parse a scenario, or raise ScriptError with `source` and the line."""
    return parse_script(text, source, lambda settings: _choose_class(settings).signatures)
