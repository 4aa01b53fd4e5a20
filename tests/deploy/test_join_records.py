"""A reinstalled node does not count as a current replica, and a new voter can vote with a node whose peer is down."""

from __future__ import annotations

import shlex
import subprocess
from types import SimpleNamespace

import pytest
from lxml import etree

from hashell.client.host import Host
from hashell.deploy.join_records import plan_first_term, plan_unlisting
from hashell.model.data_records import find_holders
from hashell.model.replica_list import DC_VERSION, build_list
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.corosyncconf.template import generate_corosync_conf
from hashell.stack.membership.state_files import RingStorage
from tests.deploy.hosts import NODES

CIB = f"""<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="4"><configuration><crm_config>
<cluster_property_set id="options"><nvpair id="version" name="dc-version" value="{DC_VERSION}"/></cluster_property_set>
</crm_config><nodes/><resources><clone id="clone"><meta_attributes id="meta">
<nvpair id="promotable" name="promotable" value="true"/></meta_attributes>
<primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/></clone></resources><constraints/>
</configuration><status/></cib>"""


@pytest.mark.parametrize(("listed", "holders"), [("node1 node2", ["node1"]), ("node2", []), ("node1", ["node1"])])
def test_a_joining_node_leaves_the_list(hashell, tmp_path, monkeypatch, listed, holders):
    cib, path = etree.fromstring(CIB), tmp_path / "cib.xml"
    cib.find("configuration/crm_config").extend(build_list("db", listed))
    path.write_bytes(etree.tostring(cib))
    monkeypatch.setenv("CIB_file", str(path))

    def run(command):
        result = hashell(*shlex.split(command)[1:])
        return subprocess.CompletedProcess(command, result.code, b"", result.err.encode())

    for step in plan_unlisting(SimpleNamespace(name="node1", run=run), cib, "node2"):
        step.do(print)
    changed = etree.parse(path).getroot()
    assert find_holders(changed, "db") == holders and changed.xpath("//nvpair[@name='current-replicas-db']")


@pytest.mark.parametrize(("has_quorum", "term"), [("1", 4), ("0", None)])
def test_a_joining_voter_takes_the_term_of_a_quorate_cluster(tmp_path, has_quorum, term):
    cib = etree.fromstring(CIB)
    cib.set("have-quorum", has_quorum)
    here = Host("node3", NodeSettings(ring_dir=tmp_path))
    for step in plan_first_term(here, cib, CorosyncText(generate_corosync_conf("office", NODES))):
        step.do(print)
    assert RingStorage(tmp_path, 3).witness_term() == term
