"""What the controller does for those who may not have something done: it answers, and nothing else happens."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.crmd.state_machine_outputs import AttrdUpdate
from tests.stack.crmd.test_controller import attribute, cluster, envelope, rsc_op


@pytest.mark.parametrize("task", ["lrm_fail", "lrm_invoke", "probe_again", "lrm_delete"])
def test_a_refused_request_is_answered_and_does_nothing(task: str) -> None:
    world = cluster(3, "a")
    host = world.hosts[1]
    before, cib = list(host.operations), etree.tostring(world.cib)
    host.client_replies.clear()
    text = envelope(task, "crmd", host="n1", data=rsc_op("a", "n1")).replace("9_tool", "client-uuid")
    host.do(lambda core: core.refuse("n1", etree.fromstring(text), world.now))
    world.run(2)
    (answer,) = host.client_replies
    if task == "lrm_delete":
        (record,) = answer.iter("lrm_rsc_op")
        assert (record.get("operation"), record.get("rc-code")) == ("delete", "4")
    else:
        assert (answer.get("crm_task"), answer.get("status"), answer.get("reference")) == (task, "4", None)
    assert (host.operations, etree.tostring(world.cib)) == (before, cib)


@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.parametrize("value", ["1", "99999999999", "true", ""])
def test_a_node_that_does_not_want_to_stop_is_not_stopped(count: int, value: str) -> None:
    """Whoever sets the attribute `shutdown`, it is undone; the node's own wish is followed afterwards as ever."""
    world = cluster(count, "a")
    host = world.hosts[1]
    host._attributes(AttrdUpdate("n1", (("shutdown", value),)))
    world.run(10)
    assert host.alive and world.holders("a") == [1] and "a_stop_0" not in host.operations
    assert not attribute(world, "n1", "shutdown")
    host.do(lambda core: core.shutdown(world.now))
    world.run_until(lambda: not host.alive, 30)
    assert host.exit_code == 0 and 1 not in world.holders("a")


def test_an_order_to_stop_that_nobody_wished_for_is_not_followed() -> None:
    """The original's DC gives it when somebody has set the attribute by hand."""
    world = cluster(3, "a")
    order = envelope("do_shutdown", "crmd", host="n1").replace("9_tool", "tengine")
    world.hosts[1].do(lambda core: core.peer_message("n3", etree.fromstring(order), world.now))
    world.run(5)
    assert world.hosts[1].alive and world.holders("a") == [1]
