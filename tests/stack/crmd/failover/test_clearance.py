"""The DC clears a returning node's blocked address only if nothing that it is tied to has been taken over."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.crmd.failover.clearance import find_resumable
from tests.simulation.sites import DATABASE

RUNNING = 'operation="start" op-status="0" rc-code="0"'
STATES = {
    "started": RUNNING,
    "starting": 'operation="start" op-status="-1" rc-code="193"',
    "stopped": 'operation="stop" op-status="0" rc-code="0"',
    "promoted": 'operation="promote" op-status="0" rc-code="0"',
    "promoting": 'operation="promote" op-status="-1" rc-code="193"',
}


def build_state(node_id, **resources):
    histories = "".join(
        f'<lrm_resource id="{id}"><lrm_rsc_op id="{id}_last_0" call-id="1" {STATES[state]}/></lrm_resource>'
        for id, state in resources.items()
    )
    return f'<node_state id="{node_id}"><lrm><lrm_resources>{histories}</lrm_resources></lrm></node_state>'


def find(here, elsewhere, addresses=("b",)):
    sections = (
        f"<crm_config/><resources>{DATABASE.resources}</resources><constraints>{DATABASE.constraints}</constraints>"
    )
    status = build_state(1, **here) + build_state(2, **elsewhere)
    cib = etree.fromstring(f"<cib><configuration>{sections}</configuration><status>{status}</status></cib>")
    return find_resumable(cib, 1, addresses)


@pytest.mark.parametrize(
    ("elsewhere", "cleared"),
    [
        ({"replica": "started", "b": "stopped"}, ["b"]),
        ({"a": "started"}, ["b"]),
        ({"b": "started"}, []),
        ({"b": "starting"}, []),
        ({"replica": "promoted"}, []),
        ({"replica": "promoting"}, []),
    ],
    ids=str,
)
def test_the_address_of_a_primary_resumes_unless_another_node_took_over(elsewhere, cleared):
    assert find({"b": "started", "replica": "promoted", "a": "started"}, elsewhere) == cleared


def test_the_address_of_a_replica_resumes_beside_a_primary_elsewhere():
    assert find({"b": "started", "replica": "started"}, {"replica": "promoted"}) == ["b"]


def test_covered_stopped_and_deleted_addresses_never_resume():
    assert find({"vip": "started", "b": "stopped", "old": "started"}, {}, ["vip", "b", "old"]) == []
