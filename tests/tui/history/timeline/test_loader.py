"""A report is loaded incrementally, its entries are explained, and two states are compared."""

from __future__ import annotations

import pytest

from hashell.tui.history.timeline.entries import Kind, TimelineEntry
from hashell.tui.history.timeline.loader import TimelineLoader, open_timeline
from hashell.tui.history.timeline.loader_process import compare_states, explain_entry, state_at
from tests.tui.pastfolder import AGO, past_folder

NOW = 1_700_000_000.0


@pytest.fixture(scope="module")
def past(tmp_path_factory: pytest.TempPathFactory) -> TimelineLoader:
    return open_timeline("folder", [str(past_folder(tmp_path_factory.mktemp("past"), NOW))], 0.0)


@pytest.fixture(scope="module")
def moments(past: TimelineLoader) -> list[TimelineEntry]:
    """Return the timeline entries, without log lines, after all batches are loaded."""
    known: dict[str, dict[str, TimelineEntry]] = {}
    portions = list(past.read())
    for portion in portions:
        part = known.setdefault(portion.part, {})
        if portion.anew:
            part.clear()
        part.update((one.key, one) for one in portion.moments)
    assert portions[-1].whole and [portion.part for portion in portions[:2]] == ["logs", "decisions"]
    return [one for part in known.values() for one in part.values() if one.kind is not Kind.LOG]


def the(moments: list[TimelineEntry], words: str) -> TimelineEntry:
    found = [one for one in moments if words in one.text]
    assert len(found) == 1, (words, [one.text for one in moments])
    return found[0]


def test_timeline_has_changes_decisions_and_node_and_resource_events(moments: list[TimelineEntry]) -> None:
    assert the(moments, "db FAILED on node2").bad
    assert the(moments, "stonith-enabled=true, by root").kind is Kind.CHANGE
    assert the(moments, "node3 was lost").kind is Kind.NODE
    decided = [one for one in moments if one.kind is Kind.DECISION]
    assert len(decided) == 3 and not any("pe-input" in one.text for one in decided), "each is told once, in words"


def test_timeline_entry_is_explained(past: TimelineLoader, moments: list[TimelineEntry]) -> None:
    change = "\n".join(explain_entry(past, the(moments, "stonith-enabled=true")))
    assert "Configuration changes" in change and "stonith-enabled=true" in change and "-" in change
    failure = "\n".join(explain_entry(past, the(moments, "db FAILED")))
    assert "Resulting actions" in failure and "db_monitor_10000" in failure
    loss = "\n".join(explain_entry(past, the(moments, "node3 was lost")))
    assert "confirmed by fencing" in loss


@pytest.mark.usefixtures("moments")
def test_state_at_a_time_includes_the_event_at_that_time(past: TimelineLoader) -> None:
    inputs = past.records.inputs()
    at_once = state_at(inputs, NOW - AGO - 1)
    assert at_once is not None and "pe-input-2" in at_once.words
    at_rest = state_at(inputs, NOW - AGO - 80_000)
    assert at_rest is not None and "expected outcome" in at_rest.words and "pe-input-1" in at_rest.words
    text = "\n".join(compare_states(at_rest, at_once))
    assert "db has a problem: FAILED" in text
    assert "+    stonith-enabled=true" in text or "stonith-enabled=true" in text.partition("Configuration")[2]
    assert state_at([], NOW) is None
