"""No request overwrites the records about data unless it names them, whichever tool sends it."""

from __future__ import annotations

from copy import deepcopy

import pytest
from lxml import etree

from hashell.model import election
from hashell.model.cib import patchset
from hashell.model.cib.document import CallOption, Rc
from hashell.model.cib.version import CibVersion
from hashell.model.data_records import RecordReader
from hashell.model.replica_list import DC_VERSION, read_lists
from hashell.model.text.xml_format import compact, parse
from hashell.stack.wire.cib import messages
from tests.stack.cib.network import SYNC, Network

XPATH, ALL_MATCHES = SYNC | CallOption.XPATH, SYNC | CallOption.XPATH | CallOption.MULTIPLE
BAN = """<rsc_location id="drbd-fence-by-handler-r0-db-clone" rsc="db-clone"><rule id="ban" role="Promoted"
  score="-INFINITY"><expression id="ban-node" attribute="#uname" operation="ne" value="{}"/></rule></rsc_location>"""
LIST = '<nvpair id="list" name="current-replicas-db" value="{}"/>'


def build_cib(listed="a", status="DISCONNECT", ban=BAN.format("a"), mark="new", resources=""):  # noqa: B008
    return parse(f"""<cib admin_epoch="0" epoch="5" num_updates="0" validate-with="pacemaker-3.9"
      crm_feature_set="3.19.0"><configuration><crm_config>
      <cluster_property_set id="options"><nvpair id="version" name="dc-version" value="{DC_VERSION}"/>
        <nvpair id="name" name="cluster-name" value="shop"/><nvpair id="acl" name="enable-acl" value="true"/>
        <nvpair id="mark" name="mark" value="{mark}"/></cluster_property_set>
      <cluster_property_set id="hashell-replicas">{LIST.format(listed)}</cluster_property_set></crm_config>
      <nodes><node id="1" uname="a"/><node id="2" uname="b"><instance_attributes id="nodes-2">
        <nvpair id="state" name="db-data-status" value="{status}"/><nvpair id="rack" name="rack" value="{mark}"/>
      </instance_attributes></node></nodes>
      <resources><clone id="db-clone"><meta_attributes id="meta"><nvpair id="p" name="promotable" value="true"/>
        </meta_attributes><primitive id="db" class="ocf" provider="heartbeat" type="pgsql"/></clone>{resources}
      </resources>
      <constraints><rsc_location id="home-{mark}" rsc="db-clone" node="a" score="1"/>{ban}</constraints>
      <acls><acl_role id="options-role"><acl_permission id="w" kind="write" xpath="//crm_config"/></acl_role>
        <acl_target id="anna"><role id="options-role"/></acl_target></acls>
      </configuration><status><node_state id="1" uname="a"/></status></cib>""")


def build_export():
    export = build_cib("a b", "STREAMING|SYNC", "", "old")
    export.find("status").clear()
    return export


def read_records(cib):
    return {key.name: record.value for key, record in RecordReader(cib).read(cib).items()}


@pytest.fixture
def net():
    network = Network("a", "b", documents={"a": build_cib(), "b": build_cib()})
    yield network
    assert len(network.digests()) == 1


def call(net, op, data=None, **more):
    text = data if data is None or isinstance(data, str) else compact(data)
    return net["b"].call(net["b"].client("cibadmin"), op, text, **more)[0]


@pytest.mark.parametrize(
    ("op", "part", "more"),
    [
        ("cib_replace", ".", {}),
        *(("cib_replace", ".", {"cib_section": each}) for each in ("configuration", "crm_config", "nodes")),
        ("cib_replace", ".//constraints", {"cib_section": "constraints"}),
        ("cib_replace", ".//node[@id='2']", {}),
        ("cib_replace", ".//*[@id='nodes-2']", {"cib_section": "//*[@id='nodes-2']", "options": XPATH}),
        ("cib_modify", "configuration", {}),
    ],
)
def test_an_older_export_is_applied_without_its_records(net, op, part, more):
    assert call(net, op, build_export().find(part), **more) == Rc.OK
    cib = net["a"].core.document
    assert cib.xpath("//*[@value='old' or @id='home-old']") and cib.find("status/node_state") is not None
    assert read_records(cib) == read_records(build_cib())
    assert CibVersion.of(cib) == (0, 6, 0) and cib.get("update-client") == "cibadmin"


def test_a_section_that_differs_only_in_records_changes_nothing(net):
    assert call(net, "cib_replace", build_cib(listed="b"), cib_section="crm_config") == Rc.OK
    assert CibVersion.of(net["a"].core.document) == (0, 5, 0)


def test_an_empty_section_keeps_the_list_in_force_and_the_cluster_name(net):
    assert call(net, "cib_replace", "<crm_config/>", cib_section="crm_config") == Rc.OK
    cib = net["a"].core.document
    assert read_lists(cib) == {"db": "a"} and cib.xpath("//*[@value='shop']") and not cib.xpath("//*[@id='mark']")


def test_erasing_and_restoring_keeps_the_records(net):
    assert call(net, "cib_erase") == Rc.OK
    assert net["a"].core.document.find(".//primitive") is None and net["a"].core.document.get("admin_epoch") == "1"
    assert call(net, "cib_replace", build_export(), cib_section="configuration") == Rc.OK
    assert read_records(net["a"].core.document) == {"current-replicas-db": "a", "db-data-status": "DISCONNECT"}


def test_a_patch_without_a_version_keeps_the_records(net):
    patch = patchset.create(build_cib(), build_export())
    patch.remove(patch.find("version"))
    assert call(net, "cib_apply_diff", patch) == Rc.OK
    assert read_records(net["a"].core.document) == read_records(build_cib())


def test_a_transaction_keeps_the_records(net):
    part = messages.command("cib_replace", section="nodes", data=build_export(), options=CallOption.TRANSACTION)
    assert call(net, "cib_commit_transact", messages.transaction([part])) == Rc.OK
    assert net["a"].core.document.xpath("//*[@id='rack' or @id='state']/@value") == ["DISCONNECT", "old"]


@pytest.mark.parametrize(
    ("data", "more", "rc"),
    [
        (None, {"cib_section": "//rsc_location", "options": ALL_MATCHES}, Rc.OK),
        ('<instance_attributes id="nodes-2"/>', {}, Rc.OK),
        ('<cluster_property_set id="hashell-replicas"/>', {}, Rc.EPERM),
    ],
)
def test_a_deletion_spares_the_records_that_it_does_not_name(net, data, more, rc):
    assert call(net, "cib_delete", data, **more) == rc
    assert read_records(net["a"].core.document) == read_records(build_cib())
    assert (CibVersion.of(net["a"].core.document).epoch == 6) == (rc == Rc.OK)


def build_handler_patch():
    """Return what crm-fence-peer.9.sh sends."""
    changed = build_cib(ban=BAN.format("b"))
    changed.set("epoch", "6")
    return patchset.create(build_cib(), changed)


@pytest.mark.parametrize(
    ("op", "data", "more"),
    [
        ("cib_modify", '<nvpair id="state" value="LATEST"/>', {"cib_section": "nodes"}),
        ("cib_modify", f'<cluster_property_set id="hashell-replicas">{LIST.format("b")}</cluster_property_set>', {}),
        ("cib_replace", LIST.format("b"), {"cib_section": "crm_config"}),
        ("cib_replace", BAN.format("b"), {"cib_section": "constraints"}),
        ("cib_apply_diff", build_handler_patch(), {}),
        ("cib_delete", '<rsc_location rsc="db-clone" id="drbd-fence-by-handler-r0-db-clone"/>', {}),
        ("cib_delete", f"<constraints>{BAN.format('a')}</constraints>", {"cib_section": "constraints"}),
        ("cib_delete", None, {"cib_section": "//nvpair[@name='db-data-status']", "options": XPATH}),
        ("cib_delete", None, {"cib_section": "//*[starts-with(@id, 'drbd-fence')]", "options": ALL_MATCHES}),
        ("cib_delete", '<node id="2"/>', {"cib_section": "nodes"}),
    ],
)
def test_a_request_that_names_a_record_changes_it(net, op, data, more):
    assert call(net, op, deepcopy(data), **more) == Rc.OK
    assert read_records(net["a"].core.document) != read_records(build_cib())


@pytest.mark.parametrize(
    ("section", "update", "status"),
    [
        ("nodes", '<nvpair id="state" value="LATEST"/>', "LATEST"),
        ("status", '<node_state id="1" join="member"/>', "DISCONNECT"),
    ],
)
def test_a_change_that_overtakes_the_replacement_is_kept(net, section, update, status):
    net["a"].ask(net["a"].client("crm_attribute"), "cib_modify", update, cib_section=section)
    assert call(net, "cib_replace", build_cib(mark="old"), cib_section="configuration") == Rc.OK
    assert net["a"].core.document.xpath("//*[@id='rack' or @id='state']/@value") == [status, "old"]


def test_an_outdated_cib_is_still_refused(net):
    export = build_export()
    export.set("epoch", "4")
    assert call(net, "cib_replace", export) == Rc.OLD_DATA


def test_a_whole_cib_sets_the_attributes_of_its_root(net):
    export = build_export()
    export.attrib.update({"admin_epoch": "3", "epoch": "9", "no-quorum-panic": "1"})
    assert call(net, "cib_replace", export) == Rc.OK
    assert CibVersion.of(net["a"].core.document) == (3, 10, 0) and net["a"].core.document.get("no-quorum-panic")


def test_siblings_without_an_id_are_replaced_exactly(net):
    for second in ("rack", "name"):
        shared = f"""<primitive id="web" class="ocf" provider="pacemaker" type="Dummy"><instance_attributes id="web-1">
          <nvpair id-ref="mark"/><nvpair id-ref="{second}"/></instance_attributes></primitive>"""
        assert call(net, "cib_replace", build_cib(resources=shared), cib_section="configuration") == Rc.OK
        assert net["a"].core.document.xpath("//@id-ref") == ["mark", second]


@pytest.mark.parametrize(("section", "rc"), [("crm_config", Rc.OK), ("nodes", Rc.EACCES)])
def test_the_acls_of_the_user_apply(net, section, rc):
    assert call(net, "cib_replace", build_export(), cib_section=section, cib_user="anna") == rc
    assert read_records(net["a"].core.document) == read_records(build_cib())


def test_a_cluster_without_replicas_gets_the_request_as_it_is():
    network = Network("a", "b")
    assert call(network, "cib_replace", etree.Element("constraints"), cib_section="constraints") == Rc.OK
    assert [parse(text).get("cib_op") for _, text, _ in network.sent_besides_pings()] == ["cib_replace"]


@pytest.mark.parametrize(
    ("data", "more"),
    [
        ('<clone id="pg"/>', {}),
        ('<clone id="pg"/>', {"cib_section": "resources"}),
        (None, {"cib_section": "//clone[@id='pg']", "options": XPATH}),
    ],
)
def test_an_election_record_is_deleted_with_its_resource(data, more):
    clone = '<clone id="pg"><primitive id="server" class="ocf" provider="hashell" type="postgresql"/></clone>'
    cib = build_cib(resources=clone)
    block = etree.SubElement(cib.find("*/crm_config"), "cluster_property_set", id=election.SET_ID)
    etree.SubElement(block, "nvpair", id="election", name=f"{election.PREFIX}server", value="primary=a")
    network = Network("a", "b", documents={"a": cib, "b": deepcopy(cib)})
    assert call(network, "cib_delete", data, **more) == Rc.OK
    result = network["a"].core.document
    assert result.find(".//clone[@id='pg']") is None and not election.list_recorded(result)
    assert read_lists(result) == {"db": "a"}
