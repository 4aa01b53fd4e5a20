"""Status stream frames are decoded in any chunk size, and invalid data is refused with its first bytes."""

from __future__ import annotations

import json
import time

import pytest
from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.hints import Advice
from hashell.model.quorum.survivor_record import SurvivorRecord, SurvivorState
from hashell.model.text.xml_format import parse
from hashell.overview.live.frames import KEEPALIVE_FRAME, Frames, cib_frame, decode_state, fencing_of, state_frame
from hashell.overview.live.snapshot_reader import Reader
from hashell.stack.wire.cib.storage_report import StorageReport
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.snapshot import snapshot_of
from hashell.status.membership.absent_nodes import Membership
from hashell.status.membership.ring_status import RingView
from tests.status.clusters import cluster, ring_with_voter

RING = ring_with_voter(1, 2)
EVENTS = (
    FencingEvent("node2", "reboot", "success", "node1", "node3", "crmd.7", 1_700_000_090, "", 123456),
    FencingEvent("node3", "off", "failed", "", "node1", "admin", 1_700_000_000, "no <device>"),
)


@pytest.mark.parametrize("size", [1, 7, 100_000])
def test_frames_decode_in_chunks_of_any_size(size: int) -> None:
    data = cib_frame(cluster()) + KEEPALIVE_FRAME + state_frame(snapshot_of(cluster(), EVENTS)) + b"\n\0"
    frames = Frames("db1")
    found = [frame for i in range(0, len(data), size) for frame in frames.feed(data[i : i + size])]
    assert [None if f is None else f.tag for f in found] == ["cib", None, "fence_history", None]
    assert found[0] is not None
    assert etree.tostring(found[0]) == etree.tostring(parse(etree.tostring(cluster())))
    assert found[2] is not None and decode_state(found[2]).fencing == EVENTS


def test_pacemakers_fence_history_is_parsed() -> None:
    root = etree.fromstring(
        '<pacemaker-result><fence_history><fence_event status="success" action="off" target="node2" client="c"'
        ' origin="node1" delegate="node3" completed="2023-11-14 23:14:50.5 +01:00"/>'
        '<fence_event status="pending" action="off" target="node1" client="c" origin="node1" extended-status="sent"/>'
        "</fence_history></pacemaker-result>"
    )
    done, pending = fencing_of(root)
    assert (done.when, done.microseconds, done.delegate) == (1_700_000_090, 500_000, "node3")
    assert (pending.state, pending.when) == ("pending", 0)


def test_invalid_frame_is_refused_with_its_first_bytes() -> None:
    with pytest.raises(HashellError, match="db1 was refused: not a valid cluster status: Welcome to db1"):
        list(Frames("db1").feed(b"Welcome to db1!\n<cib/>\0"))


def send(state: DaemonState) -> etree._Element:
    (frame,) = Frames("db1").feed(state_frame(Reader().read(cluster(), state)))
    assert frame is not None
    return frame


@pytest.mark.parametrize("ring", [RING, replace(RING, votes=replace(RING.votes, tie_breaker="highest")), None])
def test_frame_has_the_fencing_history_the_hung_controller_and_the_votes(ring: RingView | None) -> None:
    state = DaemonState(EVENTS, unresponsive_controller="node1", unresponsive_since=7).with_ring(ring)
    assert decode_state(send(state)) == state


@pytest.mark.parametrize("text", ["", "[]", '{"faults": 1}', '{"storage": [{"error": "x"}]}', '{"voters": {"a": "b"}}'])
def test_state_of_an_incompatible_release_is_not_used(text: str) -> None:
    frame = send(DaemonState())
    frame.find("daemons").text = text
    assert decode_state(frame) is None


def test_fields_of_a_newer_release_are_ignored() -> None:
    frame = send(DaemonState())
    frame.find("daemons").text = '{"novelty": 1, "storage": [{"node": "a", "error": "full", "novelty": 2}]}'
    assert decode_state(frame) == DaemonState(storage=(StorageReport("a", "full"),))


def test_start_alone_countdown_does_not_depend_on_the_senders_uptime() -> None:
    survivor = SurvivorState(1, 2, SurvivorRecord(), began=100.0)
    frame = send(DaemonState(membership=Membership(survivor=("node1", survivor))))
    frame.find("daemons").set("clock", "130")
    before, state, after = time.monotonic(), decode_state(frame), time.monotonic()
    assert before - 30.001 <= state.membership.survivor[1].began <= after - 29.999


def test_failed_check_has_the_form_that_release_1_5_reads_and_writes() -> None:
    state = DaemonState(failed_checks=(Problem("the clocks differ", Advice("`cluster health` checks again")),))
    frame = send(state)
    (fields,) = json.loads(frame.findtext("daemons"))["failed_checks"]
    assert (fields["remedy"], fields["advice"]) == ("cluster health", "; {} checks again")
    assert decode_state(frame) == state
