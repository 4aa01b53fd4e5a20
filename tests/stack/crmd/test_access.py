"""The controller answers unauthorised requests and does nothing else."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.crmd.effects import AttrdUpdate
from tests.stack.crmd.controllers import attribute, cluster, envelope, rsc_op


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
def test_shutdown_attribute_set_by_another_client_is_reverted(count: int, value: str) -> None:
    """A later shutdown request by the node itself still works."""
    world = cluster(count, "a")
    host = world.hosts[1]
    host._attributes(AttrdUpdate("n1", (("shutdown", value),)))
    world.run(10)
    assert host.alive and world.holders("a") == [1] and "a_stop_0" not in host.operations
    assert not attribute(world, "n1", "shutdown")
    host.do(lambda core: core.shutdown(world.now))
    world.run_until(lambda: not host.alive, 30)
    assert host.exit_code == 0 and 1 not in world.holders("a")


def test_unrequested_shutdown_order_is_ignored() -> None:
    """A Pacemaker DC sends it when the attribute was set manually."""
    world = cluster(3, "a")
    order = envelope("do_shutdown", "crmd", host="n1").replace("9_tool", "tengine")
    world.hosts[1].do(lambda core: core.peer_message("n3", etree.fromstring(order), world.now))
    world.run(5)
    assert world.hosts[1].alive and world.holders("a") == [1]
