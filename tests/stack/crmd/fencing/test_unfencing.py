"""Unfencing is recorded, because the scheduler otherwise starts nothing on the node."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import AttrdUpdate, RequestFencing
from hashell.stack.crmd.fencing.requests import Fencing
from hashell.stack.crmd.graph.transition import unpack
from hashell.stack.crmd.transition.engine import TransitionEngine
from tests.stack.crmd.fencing.worlds import GRAPH


@pytest.mark.parametrize(
    ("action", "written"),
    [
        (
            "on",
            [
                ("#node-unfenced", "1700000000"),
                ("#digests-all", "u:fence_scsi:1,"),
                ("#digests-secure", "u:fence_scsi:2,"),
            ],
        ),
        ("reboot", []),
    ],
)
def test_only_unfencing_writes_the_node_attributes(action: str, written: list[tuple[str, str]]) -> None:
    context = Context(1, "n1")
    context.epoch = 1_700_000_000.5
    te = TransitionEngine(context, lambda message: None, lambda action: fencing.request(action))
    fencing = Fencing(context, te, list)
    te.take_over("uuid")
    te.start(unpack(etree.fromstring(GRAPH.format(action))))
    (asked,) = [effect for effect in context.out if isinstance(effect, RequestFencing)]
    assert (asked.target, asked.action) == ("n2", action)
    fencing.result(asked.token, True, True)
    updates = [effect for effect in context.out if isinstance(effect, AttrdUpdate)]
    assert [(update.host, *update.values) for update in updates] == ([("n2", *written)] if written else [])


def test_unfenced_node_is_covered_by_no_earlier_fencing() -> None:
    context = Context(1, "n1")
    context.peers.set_members([(2, "n2")], 1.0)
    (peer,) = context.peers.set_online([(2, "n2")], 1.0, 1.0)
    te = TransitionEngine(context, lambda message: None, lambda action: fencing.request(action))
    fencing = Fencing(context, te, list)
    te.take_over("uuid")
    te.fenced("n2")
    context.now = 9.0
    te.start(unpack(etree.fromstring(GRAPH.format("on"))))
    (asked,) = [effect for effect in context.out if isinstance(effect, RequestFencing)]
    assert fencing.is_wanted(asked.token) and not peer.boot.predates(5.0)
    fencing.result(asked.token, True, True)
    assert not te.expects_down(peer), "its next loss would not be fenced"
