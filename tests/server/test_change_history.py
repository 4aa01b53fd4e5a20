"""The attribution of configuration changes and fencing."""

import time
from dataclasses import replace

from hashell.client.fencing.history import FencingEvent
from hashell.model.events import EventId
from hashell.overview.live.event_log import ObservedEvents
from hashell.server.change_history import Authors, observe_change
from hashell.status.dashboard.snapshot import snapshot_of
from tests.status.clusters import cluster
from tests.status.dashboard.cibs import with_meta


def stamp(cib, epoch):
    cib.attrib.update({"epoch": str(epoch), "update-user": "alice", "update-origin": "node2"})
    return cib


def test_a_change_names_its_object_and_only_a_known_author():
    old, authors = stamp(cluster(), 5), Authors()
    one, several = (observe_change(old, stamp(with_meta(cluster(), "db", "priority", "7"), n)) for n in (7, 9))
    assert "db" in one.describe(authors) and "by alice on node2" in one.describe(authors)
    authors.add(old, "ci")
    assert "by token ci" in one.describe(authors)
    assert "by alice" in several.describe(authors) and "token" not in several.describe(authors)


def test_only_a_fencing_during_a_request_for_it_names_the_token():
    authors = Authors()
    with authors.record_fencing("oncall", "fence", "node2"):
        now = time.time()
        assert authors.find_requester(EventId.FENCING_REQUESTED.create("", when=now, node="node2")) == "oncall"
    assert authors.find_requester(EventId.FENCING_SUCCEEDED.create("", when=now, node="node2")) == "oncall"
    for other in (
        EventId.FENCING_SUCCEEDED.create("", when=now, node="node3"),
        EventId.FENCING_SUCCEEDED.create("", when=now - 600, node="node2"),
        EventId.FENCING_SUCCEEDED.create("", when=now + 600, node="node2"),
        EventId.FENCING_CONFIRMED.create("", when=now, node="node2"),
        EventId.NODE_CHANGED.create("", when=now, node="node2"),
    ):
        assert authors.find_requester(other) == ""


def test_a_fencing_keeps_its_token_if_a_slow_query_reports_it_as_pending_after_its_end(monkeypatch) -> None:
    authors, log, ended = Authors(), ObservedEvents(), 1_700_000_100
    monkeypatch.setattr(time, "time", lambda: ended)
    with authors.record_fencing("oncall", "fence", "node2"):
        done = FencingEvent("node2", "reboot", "success", "node1", "node1", "hashell.7", ended)
    log.take(snapshot_of(cluster(), when=ended - 5))
    log.take(snapshot_of(cluster(), (replace(done, state="pending", when=0),), when=ended + 1.5))
    log.take(snapshot_of(cluster(), (done,), when=ended + 4))
    assert [authors.find_requester(event) for event in log if event.id is EventId.FENCING_SUCCEEDED] == ["oncall"]
