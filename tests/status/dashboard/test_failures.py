"""A failure is shown with the parameters and limits that it concerns, and with a safe way to repeat it."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.hints import commands_in
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from hashell.why import explain
from tests.stack.pengine.cibs import cib, primitive, ran, state, table
from tests.why.situations import failcount, failed

PARAMETERS = {"ip": "192.0.2.9", "port": "8085", "nic": "svc0", "statusurl": "http://me:hush@web/", "password": "hush"}


def fail_start(reason: str, elsewhere: str = "") -> etree._Element:
    """Return a cluster in which the start of web has failed on n1. `elsewhere` is the history of n2."""
    history = ran("web", more=failed("web", "start", reason=reason))
    states = state(1, history, attrs=failcount("web", "start", "INFINITY")) + (elsewhere and state(2, elsewhere))
    root = etree.XML(cib(primitive("web"), states=states, nodes=2 if elsewhere else 1))
    (web,) = root.iter("primitive")
    web.append(etree.XML(table("instance_attributes", "web-params", PARAMETERS)))
    web.append(etree.XML('<operations><op id="web-start" name="start" interval="0" timeout="12s"/></operations>'))
    return root


@pytest.mark.parametrize(
    ("reason", "expected"),
    [
        ("another program listens on 192.0.2.9 port 8085 already", "port"),
        ("no answer at 192.0.2.9.", "ip"),
        ("cannot add 192.0.2.9: no such interface", "ip or nic=svc0"),
        ("the status page is not available", "statusurl=http://me:******@web/"),
        ("wrong password", "password=******"),
        ("it hangs", ""),
    ],
)
def test_parameters_that_the_reason_mentions_are_blamed(reason: str, expected: str) -> None:
    assert [each.parameter for each in build_board(fail_start(reason)).failures] == [expected]


def test_why_lists_the_parameters_without_secrets() -> None:
    text = "\n".join(explain(fail_start("it hangs"), "web"))
    assert "nic=svc0" in text and "hush" not in text


def test_timeout_is_named_with_its_configured_value() -> None:
    root = fail_start("")
    (entry,) = root.iterfind(".//lrm_rsc_op[@id='web_last_failure_0']")
    entry.attrib.update({"op-status": "2", "transition-magic": "2" + entry.get("transition-magic", "")[1:]})
    for text in ("\n".join(explain(root, "web")), problems_of(build_board(root))[0].text):
        assert "start timeout is 12s" in text and "configure edit web" in commands_in(text)


def test_manual_start_is_suggested_only_while_the_resource_runs_nowhere() -> None:
    root = fail_start("it hangs")
    stop = etree.XML(failed("web", "stop", rc=0, call=9).replace("_last_failure_0", "_last_0"))
    (last,) = root.iterfind(".//lrm_rsc_op[@id='web_last_0']")
    last.attrib.update(stop.attrib)
    assert "maintenance action web start" in "".join(explain(root, "web"))
    root.set("have-quorum", "0")
    assert "maintenance action" not in "".join(explain(root, "web"))
    assert "maintenance action" not in "".join(explain(fail_start("it hangs", ran("web")), "web"))
