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
        EventId.OPERATION_FAILED.create("monitor failed", when=1, bad=True, resource="db"),
        EventId.OPERATION_FAILED.create("stop failed", when=21, bad=True, resource="db"),
        EventId.RESOURCE_CHANGED.create("blocked", when=21.5, bad=True, resource="db"),
        EventId.NODE_CHANGED.create("unclean", when=22, bad=True, node="a"),
    ) == [("monitor failed", 4)]


def test_no_events_give_no_episode():
    assert summarize() == []


def test_many_new_resources_share_a_row_under_the_change_that_added_them():
    new = [EventId.RESOURCE_CHANGED.create(f"vm{n} is new", when=1, resource=f"vm{n}") for n in range(140)]
    failed = [EventId.RESOURCE_CHANGED.create(f"vm{n} failed", when=2, bad=True, resource=f"vm{n}") for n in range(9)]
    loaded = EventId.CONFIGURATION_CHANGED.create("loaded", when=1)
    assert summarize(loaded, *new, *failed) == [("vm0 failed", 9), ("loaded", 2)]


def fail(name, when):
    return EventId.OPERATION_FAILED.create(f"{name} failed", when=when, bad=True, resource=name)


def change(name, when):
    return EventId.RESOURCE_CHANGED.create(f"{name} changed", when=when, resource=name)


def edit(when):
    return EventId.CONFIGURATION_CHANGED.create("edited", when=when)


def test_a_later_change_and_its_effects_are_not_filed_under_a_failure():
    events = fail("web", 1), change("web", 2), edit(20), change("db", 21), edit(40)
    assert summarize(*events) == [("edited", 3), ("web failed", 2)]


def test_a_change_that_is_part_of_a_recovery_stays_in_its_episode():
    assert summarize(fail("db", 1), change("db", 9), edit(9.5), change("web", 11)) == [("db failed", 4)]


def test_a_later_failure_begins_an_episode_unless_its_resource_is_involved():
    assert summarize(fail("web", 1), fail("db", 20)) == [("db failed", 1), ("web failed", 1)]
    assert summarize(fail("web", 1), change("db", 2), fail("db", 20), fail("web", 30)) == [("web failed", 4)]


def test_a_change_before_the_fencing_does_not_split_a_failover():
    assert summarize(
        EventId.NODE_CHANGED.create("unclean", when=1, bad=True, node="a", state="UNCLEAN"),
        edit(10),
        EventId.FENCING_SUCCEEDED.create("fenced", when=20, node="a"),
        EventId.NODE_CHANGED.create("offline", when=21, bad=True, node="a", state="offline"),
        change("web", 22),
    ) == [("edited", 1), ("unclean", 4)]


@pytest.mark.parametrize("delay", [0.5, 5])
def test_a_fencing_that_precedes_the_report_of_the_loss_belongs_to_its_episode(delay):
    assert summarize(
        EventId.CONFIGURATION_CHANGED.create("edited", when=1),
        EventId.FENCING_SUCCEEDED.create("fenced", when=4, node="a"),
        EventId.NODE_CHANGED.create("offline", when=4 + delay, bad=True, node="a", state="OFFLINE"),
    ) == [("offline", 2), ("edited", 1)]
