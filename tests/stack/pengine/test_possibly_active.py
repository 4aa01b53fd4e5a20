"""The scheduler probes or fences a node before it starts a resource that a record says may be active there."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.fencing_lease_policy.chains import find_reachable
from hashell.model.fencing_lease_policy.unsafe_states import find_active_without_lease
from hashell.stack.crmd.graph.transition import unpack
from tests.simulation.policy import decide

AGENT = 'class="ocf" provider="heartbeat" type="Dummy"'
PRIMITIVE = f'<primitive id="r" {AGENT}/>'
UNIQUE = '<meta_attributes id="m"><nvpair id="u" name="globally-unique" value="true"/></meta_attributes>'
KINDS = {
    "group": (f'<group id="top">{PRIMITIVE}</group>', "r"),
    "clone": (f'<clone id="top">{PRIMITIVE}</clone>', "r"),
    "cloned group": (f'<clone id="top"><group id="g">{PRIMITIVE}</group></clone>', "r"),
    "unique clone": (f'<clone id="top">{UNIQUE}{PRIMITIVE}</clone>', "r:0"),
    "bundle": ('<bundle id="top"><podman image="i"/></bundle>', "top-podman-0"),
}
RECORDS = {
    "erased": f'<lrm><lrm_resources><lrm_resource id="{{}}" {AGENT} possibly-active="true"/></lrm_resources></lrm>',
    "unreported": '<possibly_active id="{}"/>',
}
ONLINE = 'in_ccm="true" crmd="online" join="member" expected="member"'
OFFLINE = 'in_ccm="false" crmd="offline" join="down" expected="down"'


def build_cib(resources, state, record):
    return etree.fromstring(f"""
        <cib validate-with="pacemaker-3.9" have-quorum="1" dc-uuid="1"><configuration><crm_config/>
          <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
          <resources><primitive id="power" class="stonith" type="fence_dummy"/>{resources}</resources>
          <constraints>
            <rsc_location id="l" rsc="top" node="n2" score="-INFINITY" resource-discovery="never"/>
          </constraints></configuration>
          <status><node_state id="1" uname="n1" {ONLINE}/><node_state id="2" uname="n2" {state}>{record}</node_state>
        </status></cib>""")


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("record", RECORDS)
@pytest.mark.parametrize(("state", "task"), [(ONLINE, "monitor"), (OFFLINE, "stonith")], ids=["online", "offline"])
def test_the_start_follows_a_probe_or_the_fencing(kind, record, state, task):
    resources, id = KINDS[kind]
    graph = unpack(decide(build_cib(resources, state, RECORDS[record].format(id)), 1))
    actions = graph.actions.values()
    (first,) = [a.id for a in actions if (a.task, a.node) == (task, "n2") and a.resource_id in (id, "")]
    (start,) = [a.id for a in actions if (a.task, a.resource_id) == ("start", id)]
    assert start in find_reachable([first], graph.followers())


@pytest.mark.parametrize("record", RECORDS)
def test_the_record_of_a_deleted_resource_gets_no_node_fenced(record):
    graph = unpack(decide(build_cib(KINDS["group"][0], OFFLINE, RECORDS[record].format("gone")), 1))
    assert not any(action.removes_node for action in graph.actions.values())


@pytest.mark.parametrize("record", RECORDS)
def test_another_nodes_lease_does_not_cover_a_recorded_resource(record):
    cib = build_cib(KINDS["group"][0], OFFLINE, RECORDS[record].format("r"))
    assert find_active_without_lease(cib, {"3"}) == {"r": "n2"}


@pytest.mark.parametrize("record", RECORDS)
def test_a_resource_stays_on_an_offline_node_in_maintenance(record):
    cib = build_cib(KINDS["group"][0], OFFLINE, RECORDS[record].format("r"))
    attributes = etree.SubElement(cib.find(".//node[@id='2']"), "instance_attributes", id="a")
    etree.SubElement(attributes, "nvpair", id="p", name="maintenance", value="true")
    assert not any(
        action.removes_node or action.key == "r_start_0" for action in unpack(decide(cib, 1)).actions.values()
    )


@pytest.mark.parametrize("record", RECORDS)
def test_a_guest_node_counts_as_fenced_only_after_the_probe_of_its_vm(record):
    meta = '<meta_attributes id="m"><nvpair id="g" name="remote-node" value="guest"/></meta_attributes>'
    cib = build_cib(f'<primitive id="top" {AGENT}>{meta}</primitive>{PRIMITIVE}', ONLINE, RECORDS[record].format("top"))
    state = etree.SubElement(cib.find("status"), "node_state", id="guest", uname="guest", remote_node="true")
    state.append(etree.fromstring(RECORDS["erased"].format("r")))
    start = {"operation": "start", "rc-code": "0", "op-status": "0", "call-id": "1", "transition-key": "1:1:0:x"}
    etree.SubElement(state.find(".//lrm_resource"), "lrm_rsc_op", start, id="r_last_0")
    graph = unpack(decide(cib, 1))
    (probe,) = [a.id for a in graph.actions.values() if (a.key, a.node) == ("top_monitor_0", "n2")]
    (fencing,) = [a.id for a in graph.actions.values() if a.removes_node]
    assert fencing in find_reachable([probe], graph.followers())


def build_history(task, call_id, rc=0, status=0):
    key = f"1:1:0:{'0' * 36}"
    entry = (
        f'<lrm_rsc_op id="r_last_0" operation="{task}" operation_key="r_{task}_0" interval="0" call-id="{call_id}" '
        f'rc-code="{rc}" op-status="{status}" transition-key="{key}" transition-magic="{status}:{rc};{key}"/>'
    )
    return f'<lrm><lrm_resources><lrm_resource id="r" {AGENT}>{entry}</lrm_resource></lrm_resources></lrm>'


def list_fenced(cib):
    return sorted(action.node for action in unpack(decide(cib, 1)).actions.values() if action.removes_node)


@pytest.mark.parametrize(
    ("attribute", "history", "fenced"),
    [
        ('call-id="9"', build_history("stop", 10), []),
        ('call-id="9"', build_history("stop", 9), ["n2"]),
        ('call-id="9"', build_history("stop", 10, rc=1), ["n2"]),
        ('call-id="9"', build_history("stop", -1, rc=193, status=-1), ["n2"]),
        ('call-id="9"', "", ["n2"]),
        ('call-id=""', build_history("stop", 10), ["n2"]),
        ("", build_history("stop", 10), ["n2"]),
    ],
    ids=["later stop", "earlier stop", "failed stop", "pending stop", "no history", "no call id", "from 1.4.0"],
)
def test_only_a_later_successful_stop_ends_the_record_of_a_migration(attribute, history, fenced):
    cib = build_cib(KINDS["group"][0], OFFLINE, f'{history}<possibly_active id="r" {attribute}/>')
    assert list_fenced(cib) == fenced


@pytest.mark.parametrize(
    ("join", "history", "is_ended"),
    [
        ("member", build_history("start", 3), True),
        ("down", build_history("start", 3), False),
        ("member", build_history("migrate_to", -1, rc=193, status=-1), False),
        ("member", build_history("start", 3).replace("interval=", 'under-way="migrate_to" interval='), False),
        ("member", RECORDS["erased"].format("r"), False),
    ],
    ids=["idle", "not joined", "pending", "running at its join", "restarted controller"],
)
def test_a_stop_ends_no_record_while_the_source_can_deliver_the_guest(join, history, is_ended):
    cib = build_cib(KINDS["group"][0], OFFLINE, build_history("stop", 10) + '<possibly_active id="r" call-id="9"/>')
    source = cib.find("status/node_state[@id='1']")
    source.set("join", join)
    source.append(etree.fromstring(history))
    assert ("n2" not in list_fenced(cib)) == is_ended
