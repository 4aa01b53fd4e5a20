"""Comparison of resource placement and configuration at two points in time."""

from __future__ import annotations

import difflib
from collections.abc import Sequence
from copy import deepcopy

from lxml import etree

from hashell.grammar.configuration import Configuration
from hashell.history.history_files import PeInput, read_input
from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import HashellError
from hashell.model.secrets import redact_diff
from hashell.model.values.dates import format_local_time
from hashell.overview.live.event_detection import events_between
from hashell.prediction.simulator import simulate_transition
from hashell.status.dashboard.board_builder import build_board
from hashell.status.time_formats import host_now

# Maximum seconds between an event and the transition that it triggers.
_REACTION_SECONDS = 5.0


@dataclass(frozen=True)
class State:
    """A cluster's CIB at one point in time, with a description of its origin."""

    cib: etree._Element
    words: str


def state_at(inputs: Sequence[PeInput], when: float) -> State | None:
    """Reconstruct the cluster state just after the time `when` from saved scheduler inputs.

    If the scheduler ran right after that time, its input is returned. Otherwise the last earlier transition is
    simulated, and its outcome is returned. If there was no earlier transition, the oldest input is used. Return None if
    there are no inputs.
    """
    after = next((one for one in inputs if one.when >= when - 0.5), None)
    before = next((one for one in reversed(inputs) if one.when < when - 0.5), None)
    if after is not None and (after.when <= when + _REACTION_SECONDS or before is None):
        return State(
            read_input(after.path), f"input of the transition at {format_local_time(after.when)} ({after.name})"
        )
    if before is None:
        return None
    words = f"expected outcome of the transition at {format_local_time(before.when)} ({before.name})"
    return State(outcome_of(read_input(before.path)), words)


def outcome_of(cib: etree._Element) -> etree._Element:
    """Return the CIB after simulating its transition, or the original if the simulation fails."""
    try:
        return simulate_transition(deepcopy(cib), host_now()).cib
    except HashellError:
        return cib


def compare_states(old: State, new: State) -> list[str]:
    """Describe how the cluster changed between two points in time: status changes, then a configuration diff."""
    before, after = (replace(build_board(state.cib), version=(0, 0, 0)) for state in (old, new))
    lines = ["Before", f"  {old.words}", "After", f"  {new.words}", "", "Status changes"]
    lines += [f"  {event.text}" for event in events_between(before, after, 0.0)] or ["  none"]
    return [*lines, "", "Configuration", *(diff_configurations(old.cib, new.cib) or ["  unchanged"])]


def diff_configurations(old: etree._Element, new: etree._Element) -> list[str]:
    """Return a unified diff of two configurations in crm syntax, with secrets masked."""
    texts = [_configuration(cib).show_both() for cib in (old, new)]
    before, after = (plain.splitlines() for plain, _ in texts)
    lines = redact_diff(difflib.unified_diff(before, after, lineterm="", n=1), *texts)[2:]
    return [line.replace("\t", "    ") for line in lines if not line.startswith("@@")]


def _configuration(cib: etree._Element) -> Configuration:
    """Return a copy of a CIB's configuration for comparison, omitting the potentially large status section."""
    root = etree.Element("cib")
    root.extend(deepcopy(section) for section in cib.iterfind("configuration"))
    return Configuration(root)
