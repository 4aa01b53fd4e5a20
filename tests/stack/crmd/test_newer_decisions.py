"""Pending actions that do not delay a new transition."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.crmd.context import Context
from hashell.stack.crmd.graph.transition import unpack
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.engine import TransitionEngine

_SYNAPSE = "<synapse id='{0}'><action_set>{1}</action_set><inputs/></synapse>"
_FENCE = """<crm_event id="1" operation="stonith" operation_key="stonith-n2-reboot" on_node="n2" on_node_uuid="2">
<attributes CRM_meta_stonith_action="reboot"/></crm_event>"""
_START = """<rsc_op id="2" operation="start" operation_key="f_start_0" on_node="n1" on_node_uuid="1">
<primitive id="f" class="{}" type="x"/><attributes CRM_meta_timeout="20000"/></rsc_op>"""


@pytest.mark.parametrize(
    ("actions", "waits"),
    [
        ([_FENCE], False),
        ([_FENCE, _START.format("stonith")], False),
        ([_FENCE, _START.format("systemd")], True),
        ([_START.format("stonith")], True),
    ],
)
def test_neither_fencing_nor_a_device_that_is_busy_with_it_is_waited_for(actions: list[str], waits: bool) -> None:
    context = Context(1, "n1")
    te = TransitionEngine(context, lambda message: None, lambda action: None)
    te.take_over("uuid")
    context.state = State.TE
    synapses = "".join(_SYNAPSE.format(number, action) for number, action in enumerate(actions))
    te.start(unpack(etree.fromstring(f"<transition_graph transition_id='3'>{synapses}</transition_graph>")))
    assert not te.graph.complete
    te.restart("a service has failed")
    assert te.graph.complete is not waits
