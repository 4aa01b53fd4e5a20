"""The log of observed events, across lost connections."""

from __future__ import annotations

from dataclasses import replace

import pytest
from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.model.events import EventId
from hashell.overview.live.event_log import ObservedEvents
from hashell.stack.wire.stonithd.operation import A_HUMAN
from hashell.status.dashboard.snapshot import Snapshot, snapshot_of
from tests.status.clusters import cluster

NOW = 1_700_000_100.0
FENCED = FencingEvent("node3", "off", "success", "node1", "node1", "crmd.5", int(NOW) - 90)


def look(cib: etree._Element, after: float = 0.0, *fencing: FencingEvent) -> Snapshot:
    return snapshot_of(cib, fencing, when=NOW + after)


def just_started() -> etree._Element:
    """Return the CIB of a node that has just started and has no status from the DC yet."""
    cib = cluster()
    status = cib.find("status")
    assert status is not None
    status.clear()
    return cib


def test_old_events_are_not_repeated_after_a_reconnect() -> None:
    chronicle = ObservedEvents()
    chronicle.take(look(cluster(db_failed=True), 0, FENCED))
    before = list(chronicle)
    assert any("fencing" in event.text for event in before)
    chronicle.take(look(just_started(), 10), reconnected=True)
    chronicle.take(look(cluster(db_failed=True), 11))
    assert list(chronicle) == before, "a node that has just started knows nothing, so nothing has happened"
    chronicle.take(look(cluster(db_failed=True), 12, replace(FENCED, when=FENCED.when + 1)))
    assert list(chronicle) == before, "another fencer noted the end a second later"


def test_events_during_a_disconnection_keep_their_recorded_time() -> None:
    chronicle = ObservedEvents()
    chronicle.take(look(cluster()))
    chronicle.take(look(cluster(db_failed=True, lost=3), 500, FENCED), reconnected=True)
    when = {event.text.partition(" (")[0]: event.when for event in chronicle}
    assert any(event.kind == "fencing" and event.when == FENCED.when for event in chronicle)
    assert when["monitor of db failed on node2"] == 1_700_000_020
    assert when["node3: online → offline"] == NOW + 500
    assert [event.when for event in chronicle] == sorted(event.when for event in chronicle)


def test_a_fencing_ends_after_it_began() -> None:
    chronicle = ObservedEvents()
    chronicle.take(look(cluster()))
    chronicle.take(look(cluster(), 0.8, replace(FENCED, state="pending", when=0)))
    chronicle.take(look(cluster(), 1.2, replace(FENCED, when=int(NOW))))
    assert ["began" in event.text for event in chronicle if event.kind == "fencing"] == [True, False]


def list_fencing_events(*histories: list[FencingEvent]) -> list[EventId]:
    """Return the fencing events that are logged for a quick series of snapshots with these histories."""
    log = ObservedEvents()
    for index, history in enumerate([[], *histories]):
        log.take(look(cluster(), index / 10, *history))
    return [event.id for event in log if event.kind == "fencing"]


@pytest.mark.parametrize("seconds", [0, 1])
@pytest.mark.parametrize("first", [FENCED, replace(FENCED, state="failed"), replace(FENCED, delegate=A_HUMAN)])
def test_equal_fencings_in_quick_succession_are_both_logged(first: FencingEvent, seconds: int) -> None:
    second = replace(first, when=first.when + seconds, microseconds=500_000)
    assert len(list_fencing_events([first], [second, first])) == 2


@pytest.mark.parametrize("difference", [{"action": "on"}, {"delegate": A_HUMAN}, {"origin": "node2"}])
def test_different_fencings_with_one_timestamp_are_both_logged(difference: dict[str, str]) -> None:
    assert len(list_fencing_events([FENCED], [replace(FENCED, **difference), FENCED])) == 2


def test_a_prompt_retry_is_logged_as_a_new_request() -> None:
    pending, failed = replace(FENCED, state="pending", when=0), replace(FENCED, state="failed", when=int(NOW))
    events = list_fencing_events([pending], [failed], [pending, failed])
    assert events == [EventId.FENCING_REQUESTED, EventId.FENCING_FAILED, EventId.FENCING_REQUESTED]


@pytest.mark.parametrize("skew", [-2, -1, 0, 1])
def test_another_fencers_history_adds_only_the_fencing_that_was_missed(skew: int) -> None:
    local = [replace(FENCED, when=FENCED.when + seconds) for seconds in (2, 1, 0)]
    other = [replace(each, when=each.when + skew, microseconds=300) for each in local]
    assert len(list_fencing_events(local[1:], [], other[1:])) == 2
    assert len(list_fencing_events(local[1:], [], other, [], local)) == 3


def test_requests_that_the_fencer_merged_are_one_fencing() -> None:
    assert len(list_fencing_events([FENCED], [replace(FENCED, client="stonith_admin.7"), FENCED])) == 1
