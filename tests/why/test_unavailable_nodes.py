"""Why a lost node is not fenced, and what is advised."""

from __future__ import annotations

import pytest

from hashell.model.text.xml_format import parse
from hashell.model.wait_reasons import Expiry, Wait, WaitReason
from hashell.status.membership.lease_view import LeaseView
from hashell.why import explain
from hashell.why.resources import CauseTracer
from hashell.why.unavailable_nodes import node_causes
from tests.stack.pengine.cibs import cib, options, primitive, ran, state

DEVICE = """<primitive id="power" class="stonith" type="fence_x"><instance_attributes id="p">
<nvpair id="p1" name="pcmk_host_list" value="{}"/></instance_attributes></primitive>"""


@pytest.mark.parametrize(
    ("listed", "quorum", "said", "remedy"),
    [
        ("n1", "1", "it is being fenced", ""),
        ("n2", "1", "no fencing device covers it (make sure the node is powered off", "node clearstate n1"),
        ("n1", "0", "the cluster does not fence it without quorum", "corosync status"),
    ],
)
def test_clearstate_is_advised_only_with_quorum(listed: str, quorum: str, said: str, remedy: str) -> None:
    text = cib(
        primitive("web") + DEVICE.format(listed),
        states=state(1, ran("web"), online=False) + state(2, ran("power")),
        config=options(stonith_enabled="true"),
    )
    root = parse(text)
    root.set("have-quorum", quorum)
    case = CauseTracer(root)
    (cause,) = node_causes(case, next(node for node in case.ws.nodes if node.name == "n1"))
    assert said in cause.text and cause.remedy == remedy


def explain_web(*, online: bool = False, **daemon_state: object) -> str:
    states = state(1, ran("web"), online=online) + state(2, ran("power"))
    text = cib(primitive("web") + DEVICE.format("n1"), states=states, config=options(stonith_enabled="true"))
    return "\n".join(explain(parse(text), "web", **daemon_state))


@pytest.mark.parametrize("reason", [WaitReason.REBOOT, WaitReason.FENCING_HOLD])
def test_postponed_fencing_is_not_reported_as_in_progress(reason: WaitReason) -> None:
    text = explain_web(waits=[Wait(reason, Expiry.FENCE, 2, 10, ("n1",), resources=("web",))])
    assert "fenced in 10 s unless it rejoins" in text and "node fence n1" in text and "being fenced" not in text
    assert "recovery of web is postponed" in text and "web will move from n1 to n2 if n1 is fenced" in text
    assert "being fenced" in explain_web(waits=[Wait(reason, Expiry.FENCE, 2, 10, ("n3",))])


@pytest.mark.parametrize("online", [True, False])
def test_the_loss_of_a_node_is_predicted_only_before_it_happens(online: bool) -> None:
    assert ("when its node is lost" in explain_web(online=online, lease=LeaseView("none", spare=False))) == online


def test_fencing_that_waits_for_a_retry_is_not_reported_as_in_progress() -> None:
    text = explain_web(waits=[Wait(WaitReason.FENCING_RETRY, Expiry.RETRY, 20, 40, ("n1",), "fencing")])
    assert "retries in 40 s" in text and "being fenced" not in text
