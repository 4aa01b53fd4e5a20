"""Fencing during a command is reported with the failure that caused it."""

from __future__ import annotations

import time
from dataclasses import replace

import pytest
from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.client.sources import LiveSource
from hashell.operations.fencing import FencingReasons, FencingWatch
from hashell.settings import NodeSettings
from tests.status.clusters import cluster
from tests.tui.data_sources.failing_fencer import FailingFencer

STOP = '<lrm_rsc_op operation="stop" operation_key="www_stop_0" rc-code="1" op-status="0" exit-reason="will not die"/>'


def fenced(node: str, state: str = "success", ago: float = 0) -> FencingEvent:
    when = 0 if state == "pending" else int(time.time() - ago)
    return FencingEvent(node, "reboot", state, "node1", "node1", "pacemaker-controld.7", when)


def fencer(*events: FencingEvent, lost: int = 0) -> FailingFencer:
    root = cluster(lost=lost)
    root.find("configuration/crm_config//nvpair[@name='stonith-enabled']").set("value", "true")
    return FailingFencer(LiveSource(NodeSettings()), root, *events)


async def test_new_fencing_is_reported_with_the_failure_that_caused_it() -> None:
    asked = fencer(fenced("node3", ago=5))
    watch = await FencingWatch.begin(asked)
    asked.failures["node2", "www"] = time.time(), etree.fromstring(STOP)
    asked.events.append(fenced("node2"))
    [found] = await watch.found("stop www")
    said = "stop www: stop of www failed on node2 (Error occurred): will not die, and node2 was fenced as a result"
    assert found.text() == said
    assert "`why node2`" in found.remedy()


async def test_old_failed_and_manually_confirmed_fencing_is_not_reported() -> None:
    asked = fencer()
    watch = await FencingWatch.begin(asked)
    asked.events += [fenced("node3", ago=1000), fenced("node1", "failed"), replace(fenced("node1"), delegate="a human")]
    assert await watch.found("commit") == []


async def test_a_reason_stays_when_the_fencing_ends_late_and_something_else_fails_then() -> None:
    asked = fencer()
    reasons = FencingReasons(asked)
    asked.failures["node2", "www"] = time.time(), etree.fromstring(STOP)
    (begun,) = await reasons.told([fenced("node2", "pending")])
    asked.failures = {("node2", "db"): (time.time(), etree.fromstring(STOP.replace("www", "db")))}
    (ended,) = await reasons.told([fenced("node2")])
    assert begun.reason == ended.reason and "stop of www failed" in ended.reason


async def test_fencing_of_an_already_unclean_node_is_not_reported() -> None:
    asked = fencer(lost=3)
    asked.root.find("status/node_state[@id='3']").set("expected", "member")
    watch = await FencingWatch.begin(asked)
    asked.events.append(fenced("node3"))
    assert await watch.found("commit") == []


@pytest.mark.parametrize(("operation", "client"), [("monitor", "pacemaker-controld.7"), ("stop", "stonith_admin.9")])
async def test_no_failure_is_the_reason_where_the_cluster_did_not_have_its_node_fenced_for_it(
    operation: str, client: str
) -> None:
    asked = fencer()
    asked.failures["node2", "www"] = time.time(), etree.fromstring(STOP.replace("stop", operation))
    (event,) = await FencingReasons(asked).told([replace(fenced("node2"), client=client)])
    assert not event.reason


@pytest.mark.parametrize("state", ["pending", "success"])
@pytest.mark.parametrize(("failed_ago", "seen_ago", "is_blamed"), [(47, 47, False), (47, 1, False), (3, 1, True)])
async def test_a_failure_from_before_the_previous_fencing_is_not_the_reason(
    state: str, failed_ago: int, seen_ago: int, is_blamed: bool
) -> None:
    asked, entry = fencer(), etree.fromstring(STOP)
    entry.set("last-rc-change", str(int(time.time()) - failed_ago))
    asked.failures["node2", "www"] = time.time() - seen_ago, entry
    _, latest = await FencingReasons(asked).told([fenced("node2", ago=40), fenced("node2", state)])
    assert bool(latest.reason) == is_blamed
