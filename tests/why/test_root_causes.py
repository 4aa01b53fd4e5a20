"""`why` blames the real obstacle, and advises nothing futile."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.model.events import EventId
from hashell.model.values.dates import from_epoch
from hashell.why import build_explanation, explain, failure_summary
from hashell.why.explanation import INCIDENT, walk
from hashell.why.resources import explain_resource
from tests.stack.pengine.cibs import NOW, cib, clone, group, options, primitive, ran, state
from tests.why.situations import failcount, failed, location


def ask(xml: str, name: str) -> str:
    return "\n".join(explain(etree.XML(xml), name))


def test_promoted_max_zero_blames_no_rival() -> None:
    resources = clone("ms", primitive("db"), promotable="true", promoted_max="0")
    text = ask(cib(resources, states=state(1, ran("db"), attrs={"master-db": "10"}) + state(2)), "ms")
    assert "set promoted-max 1" in text and "higher" not in text


def test_a_failed_start_cites_its_own_fail_count() -> None:
    counts = failcount("web", "monitor", "1") | failcount("web", "start", "INFINITY")
    root = etree.XML(
        cib(primitive("web"), states=state(1, ran("web", more=failed("web", "start")), attrs=counts) + state(2))
    )
    (id,) = root.xpath("status//nvpair[@value='INFINITY']/@id")
    assert id in [cause.id for cause in walk(explain_resource(root, "web", "n1").answers[0].causes)]


@pytest.mark.parametrize("action", ["start", "stop"])
def test_only_a_failed_stop_is_blamed_on_missing_fencing(action: str) -> None:
    root = etree.XML(
        cib(primitive("web"), states=state(1, ran("web", more=failed("web", action, reason="db stopped"))) + state(2))
    )
    operation = f'<operations><op id="o" name="{action}" interval="0" on-fail="block"/></operations>'
    next(root.iter("primitive")).insert(0, etree.XML(operation))
    assert ("without fencing" in "".join(explain(root, "web"))) is (action == "stop")


def test_the_obstacle_on_the_groups_node_precedes_the_group() -> None:
    root = etree.XML(cib(group("web", primitive("ip") + primitive("server")), location("home", "web", 2, "100")))
    next(root.iter("cluster_property_set")).append(
        etree.XML('<nvpair id="s" name="placement-strategy" value="balanced"/>')
    )
    (server,) = root.findall(".//primitive[@id='server']")
    server.append(etree.XML('<utilization id="u"><nvpair id="ram" name="memory" value="4"/></utilization>'))
    assert explain_resource(root, "server").answers[0].causes[0].id == "ram"


def test_starting_an_excluded_node_is_not_advised() -> None:
    root = etree.XML(cib(primitive("web"), states=state(1)))
    assert "cluster start n2" in "".join(explain(root, "web", "n2"))
    assert "cluster start" not in "".join(explain(root, "web", "n2", excluded=["n2"]))


@pytest.mark.parametrize("has_rejoined", [False, True])
def test_fencing_goes_last_once_the_node_has_rejoined(has_rejoined: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    fenced = state(2) if has_rejoined else '<node_state id="2" uname="n2" in_ccm="false" crmd="offline"/>'
    root = etree.XML(cib(primitive("web"), states=state(1, ran("web")) + fenced))
    fencing = FencingEvent("n2", "reboot", "success", "", "n1", "crmd.1", NOW - 60)
    stop = EventId.OPERATION_FAILED.create(resource="web", action="stop")
    monkeypatch.setattr(failure_summary, "find_causes", lambda *_: [stop])
    monkeypatch.setattr(failure_summary, "describe_failure", lambda _: "stop of web failed on n2")
    answers = build_explanation(root, "web", now=from_epoch(NOW), fencing=[fencing]).answers
    assert [answer.question for answer in answers] == (["here", INCIDENT] if has_rejoined else [INCIDENT, "here"])


def test_group_gives_each_reason_once() -> None:
    root = etree.XML(cib(group("web", *map(primitive, "abc")), location("off", "web", 1, "-INFINITY"), nodes=1))
    answers = explain_resource(root, "web").answers
    causes = [cause for answer in answers for cause in walk(answer.causes)]
    assert len(answers) == 3 and [cause.id for cause in causes].count("off") == 1
    assert [cause.remedy for cause in causes].count("configure delete off") == 1


def test_a_shutdown_lock_is_given_once() -> None:
    locked = ran("web", "stop").replace("<lrm_resource ", '<lrm_resource shutdown-lock="1699999999" ')
    stopped = state(1, locked, online=False).replace('expected="member"', 'expected="down"')
    root = etree.XML(
        cib(primitive("web"), nodes=3, states=stopped + state(2) + state(3), config=options(shutdown_lock="true"))
    )
    causes = explain_resource(root, "web").answers[0].causes
    assert [cause.remedy for cause in causes] == ["cluster start n1", "resource refresh web n1"]
