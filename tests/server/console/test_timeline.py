"""The grouping of events into episodes."""

import pytest

from hashell.model.events import EventId
from hashell.server.console.timeline import QUIET_SECONDS, build_timeline


def test_a_failover_is_one_episode_named_after_its_cause():
    events = [
        EventId.RESOURCE_CHANGED.create("started", when=1),
        EventId.DC_LOST.create("no DC", when=2, bad=True),
        EventId.NODE_CHANGED.create("node lost", when=2, bad=True),
        EventId.RESOURCE_CHANGED.create("recovered", when=5),
        EventId.CONFIGURATION_CHANGED.create("edited", when=6 + QUIET_SECONDS),
    ]
    episodes = [(each["title"], each["bad"], len(each["events"])) for each in build_timeline(events, {})["episodes"]]
    assert episodes == [("edited", False, 1), ("node lost", True, 3), ("started", False, 1)]


def test_each_loss_of_a_node_begins_an_episode_that_includes_its_fencing():
    def lose_node(when):
        yield EventId.DC_ELECTED.create("new DC", when=when, node="b")
        yield EventId.NODE_CHANGED.create("unclean", when=when, bad=True, node="a")
        yield EventId.FENCING_SUCCEEDED.create("fenced", when=when + 9, node="a")
        yield EventId.NODE_CHANGED.create("offline", when=when + 10, bad=True, node="a")
        yield EventId.NODE_CHANGED.create("online", when=when + 15, node="a")

    events = [EventId.OPERATION_FAILED.create("unrelated", when=1, bad=True), *lose_node(10), *lose_node(30)]
    episodes = [(each["title"], len(each["events"])) for each in build_timeline(events, {})["episodes"]]
    assert episodes == [("unclean", 5), ("unclean", 5), ("unrelated", 1)]


def summarize(*events):
    return [(each["title"], len(each["events"])) for each in build_timeline(events, {})["episodes"]]


@pytest.mark.parametrize("symptom", [EventId.DC_LOST, EventId.QUORUM_LOST, EventId.RESOURCE_CHANGED])
def test_a_symptom_that_is_reported_before_the_node_loss_belongs_to_its_episode(symptom):
    unrelated = EventId.OPERATION_FAILED.create("unrelated", when=1, bad=True)
    loss = (
        symptom.create("symptom", when=20, bad=True),
        EventId.DC_ELECTED.create("new DC", when=20.2, node="b"),
        EventId.NODE_CHANGED.create("unclean", when=20.4, bad=True, node="a"),
    )
    assert summarize(*loss) == [("unclean", 3)]
    assert summarize(unrelated, *loss) == [("unclean", 3), ("unrelated", 1)]


def test_a_node_that_is_fenced_for_a_failed_stop_stays_in_the_episode_of_the_failure():
    assert summarize(
        EventId.OPERATION_FAILED.create("monitor failed", when=1, bad=True),
        EventId.OPERATION_FAILED.create("stop failed", when=21, bad=True),
        EventId.RESOURCE_CHANGED.create("blocked", when=21.5, bad=True),
        EventId.NODE_CHANGED.create("unclean", when=22, bad=True, node="a"),
    ) == [("monitor failed", 4)]


def test_no_events_give_no_episode():
    assert summarize() == []


def test_many_new_resources_share_a_row_under_the_change_that_added_them():
    new = [EventId.RESOURCE_CHANGED.create(f"vm{n} is new", when=1, resource=f"vm{n}") for n in range(140)]
    failed = [EventId.RESOURCE_CHANGED.create(f"vm{n} failed", when=2, bad=True, resource=f"vm{n}") for n in range(9)]
    loaded = EventId.CONFIGURATION_CHANGED.create("loaded", when=1)
    assert summarize(loaded, *new, *failed) == [("vm0 failed", 9), ("loaded", 2)]
