"""The nodes on which a clean stop leaves resources running."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.stack.stonithd.clean_stop import survey_stop

AGENT, DEVICE = 'class="ocf" provider="heartbeat" type="Dummy"', 'class="stonith" type="fence_test"'


def build_cib(runs_on, *, agent=AGENT, operation="start", **settings):
    """Return a CIB with the online nodes n1 and n2, and one resource. `settings` holds a name=value for each place."""

    def pairs(tag, place):
        name, _, value = settings.get(place, "").partition("=")
        return name and f'<{tag} id="{place}"><nvpair id="{place}-0" name="{name}" value="{value}"/></{tag}>'

    history = f"""<lrm_resource id="a" {agent}><lrm_rsc_op id="a_last_0" operation="{operation}" call-id="1"
        operation_key="a_{operation}_0" rc-code="0" op-status="0" interval="0"/></lrm_resource>"""
    states = "".join(
        f"""<node_state id="{n}" uname="n{n}" in_ccm="true" crmd="online" join="member" expected="member">
        <lrm id="{n}"><lrm_resources>{history * (runs_on == f"n{n}")}</lrm_resources></lrm></node_state>"""
        for n in (1, 2)
    )
    return etree.fromstring(
        f"""<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1"><configuration>
        <crm_config>{pairs("cluster_property_set", "cluster")}</crm_config>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2">{pairs("instance_attributes", "node")}</node></nodes>
        <resources><primitive id="a" {agent}>{pairs("meta_attributes", "meta")}</primitive></resources><constraints/>
        </configuration><status>{states}</status></cib>"""
    )


@pytest.mark.parametrize(
    ("cib", "nodes"),
    [
        pytest.param(build_cib("n1"), ["n1"], id="active here, although the maintenance has just ended"),
        pytest.param(build_cib("n1", operation="stop", cluster="maintenance-mode=true"), [], id="stopped here"),
        pytest.param(build_cib("n1", agent=DEVICE, cluster="maintenance-mode=true"), [], id="fence device here"),
        pytest.param(build_cib("n2"), [], id="managed on a peer"),
        pytest.param(build_cib("n2", cluster="maintenance-mode=true"), ["n2"], id="maintenance mode"),
        pytest.param(build_cib("n2", node="maintenance=true"), ["n2"], id="peer in maintenance"),
        pytest.param(build_cib("n2", meta="is-managed=false"), ["n2"], id="unmanaged on a peer"),
        pytest.param(build_cib("n2", agent=DEVICE, cluster="maintenance-mode=true"), [], id="fence device on a peer"),
    ],
)
def test_only_resources_that_outlive_a_stop_count(cib, nodes):
    assert list(survey_stop(cib, "n1", 1_700_000_000).left_running) == nodes


@pytest.mark.parametrize(
    ("operation", "expected", "nodes"),
    [("start", "down", ["n2"]), ("stop", "down", []), ("start", "member", [])],
    ids=["stopped with a resource running", "stopped empty", "lost with its watchdog armed"],
)
def test_absent_peer_counts_only_if_its_clean_stop_left_a_resource_running(operation, expected, nodes):
    cib = build_cib("n2", operation=operation, cluster="maintenance-mode=true")
    state = cib.find("status/node_state[@id='2']")
    state.attrib.update({"in_ccm": "false", "crmd": "offline", "join": "down", "expected": expected})
    assert list(survey_stop(cib, "n1", 1_700_000_000).left_running) == nodes
