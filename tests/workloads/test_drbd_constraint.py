"""The nodes that DRBD's fence-peer handler must wait for."""

import pytest
from lxml import etree

from hashell.workloads.drbd_constraint import classify_peers

AGENT = 'class="ocf" provider="linbit" type="drbd"'
UNMANAGED = '<meta_attributes id="m"><nvpair id="p" name="is-managed" value="false"/></meta_attributes>'


@pytest.mark.parametrize(
    ("task", "meta", "lost"),
    [("stop", "", []), ("promote", "", ["n2"]), ("promote", UNMANAGED, [])],
    ids=["completed shutdown", "request that Pacemaker recorded", "unmanaged"],
)
def test_a_down_node_is_lost_if_it_must_be_fenced_for_its_replica(task, meta, lost):
    cib = etree.fromstring(f"""
        <cib><configuration><crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
          <resources><clone id="c">{meta}<primitive id="d" {AGENT}/></clone></resources></configuration>
          <status><node_state id="2" uname="n2" in_ccm="0" crmd="0" join="down" expected="down">
            <lrm><lrm_resources><lrm_resource id="d" {AGENT}>
              <lrm_rsc_op id="d_last_0" operation="{task}" interval="0" call-id="2" rc-code="0" op-status="0"/>
            </lrm_resource></lrm_resources></lrm>
        </node_state></status></cib>""")
    assert classify_peers(cib, "n1") == ([], lost)


def test_a_node_whose_join_has_not_finished_is_asked_like_a_member():
    cib = etree.fromstring("""
        <cib><configuration><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes></configuration>
          <status><node_state id="2" uname="n2" in_ccm="0" crmd="1700000000" join="down" expected="down"/></status>
        </cib>""")
    assert classify_peers(cib, "n1") == (["n2"], [])
