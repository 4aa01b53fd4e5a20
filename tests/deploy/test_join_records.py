"""A reinstalled node does not count as a current replica, and a new voter can vote with a node whose peer is down."""

from __future__ import annotations

import shlex
import subprocess
from dataclasses import replace
from types import SimpleNamespace

import pytest
from lxml import etree

from hashell.client.host import Host
from hashell.deploy.join_records import plan_first_term, plan_unlisting
from hashell.model import election
from hashell.model.data_records import find_holders
from hashell.model.replica_list import DC_VERSION, PREFIX, build_section, read_lists
from hashell.settings import NodeSettings
from hashell.shell.commands.cluster.backup import _with_current_records
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.corosyncconf.template import generate_corosync_conf
from hashell.stack.membership.state_files import RingStorage
from tests.deploy.archive.saved_node import Saved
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
    cib.find("configuration/crm_config").extend(build_section(f"{PREFIX}db", listed))
    path.write_bytes(etree.tostring(cib))
    monkeypatch.setenv("CIB_file", str(path))
    planned = etree.fromstring(CIB)  # before a failover shortened the list
    planned.find("configuration/crm_config").extend(build_section(f"{PREFIX}db", "node1 node2 node3"))

    def run(command):
        if command.startswith("cibadmin"):
            return subprocess.CompletedProcess(command, 0, path.read_bytes(), b"")
        result = hashell(*shlex.split(command)[1:])
        return subprocess.CompletedProcess(command, result.code, b"", result.err.encode())

    for step in plan_unlisting(SimpleNamespace(name="node1", settings=NodeSettings(), run=run), planned, "node2"):
        step.do(print)
    changed = etree.parse(path).getroot()
    assert find_holders(changed, "db") == holders and changed.xpath("//nvpair[@name='current-replicas-db']")


@pytest.mark.parametrize(("has_quorum", "term"), [(b"Yes", 4), (b"No", None)])
def test_a_joining_voter_takes_the_term_of_a_quorate_cluster(tmp_path, has_quorum, term):
    cib = etree.fromstring(CIB)
    cib.set("have-quorum", "1")  # as saved before a power loss
    member = SimpleNamespace(run=lambda command: subprocess.CompletedProcess(command, 0, b"Quorate:  " + has_quorum))
    RingStorage(tmp_path, 3).store_witness_term(1)  # from an earlier membership
    here = Host("node3", NodeSettings(ring_dir=tmp_path))
    for step in plan_first_term(here, member, cib, CorosyncText(generate_corosync_conf("office", NODES))):
        step.do(print)
    assert RingStorage(tmp_path, 3).witness_term() == term


@pytest.mark.parametrize(("kept", "listed"), [(3, "node3 node1 node2"), (2, "node1 node2"), (1, "-")])
def test_a_rebuild_trusts_no_list_that_reinstalled_nodes_may_have_shortened(tmp_path, kept, listed):
    old, cib, told = Saved(tmp_path), etree.fromstring(CIB), []
    cib.find("configuration/crm_config").extend(build_section(f"{PREFIX}db", "node3 node1 node2"))
    session = SimpleNamespace(tell=lambda *diagnostics: told.extend(diagnostics), confirm_risks=lambda risks: None)

    def store(host, document):
        host.place(host.settings.cib_dir).mkdir(parents=True, exist_ok=True)
        host.place(host.settings.cib_dir / "cib.xml").write_bytes(etree.tostring(document))

    for host in old.hosts[:kept]:
        store(host, cib)
    result = _with_current_records(session, replace(old.backup, cib=cib), old.hosts).cib
    assert read_lists(result) == {"db": listed}
    assert any("force-promote" in each.remedy() for each in told) is (listed == "-")
    for host in old.hosts[kept:]:  # an interrupted restore has reached only these
        store(host, result)
    assert read_lists(_with_current_records(session, replace(old.backup, cib=cib), old.hosts).cib) == {"db": listed}


def build_electing_cib():
    cib = etree.fromstring(CIB.replace('provider="pacemaker" type="Stateful"', 'provider="hashell" type="postgresql"'))
    block = etree.SubElement(cib.find("configuration/crm_config"), "cluster_property_set", id=election.SET_ID)
    etree.SubElement(block, "nvpair", id="record", name=f"{election.PREFIX}db", value="primary=node1 standbys=node2")
    return cib


def test_a_joining_node_stays_in_the_record_of_an_election():
    assert plan_unlisting(SimpleNamespace(), build_electing_cib(), "node2") == []


@pytest.mark.parametrize("kept", [0, 3])
def test_a_rebuild_drops_the_record_of_an_election(tmp_path, kept):
    old, cib, told = Saved(tmp_path), build_electing_cib(), []
    session = SimpleNamespace(tell=lambda *diagnostics: told.extend(diagnostics), confirm_risks=lambda risks: None)
    for host in old.hosts[:kept]:
        host.place(host.settings.cib_dir).mkdir(parents=True, exist_ok=True)
        host.place(host.settings.cib_dir / "cib.xml").write_bytes(etree.tostring(cib))
    result = _with_current_records(session, replace(old.backup, cib=cib), old.hosts).cib
    assert election.read_record(result, "db") is None
    assert sum("force-promote" in each.remedy() for each in told) == 1
