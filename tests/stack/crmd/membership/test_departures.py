"""What a new DC concludes about an absent node from the way it left and from the CIB."""

import pytest
from lxml import etree

from hashell.stack.crmd.membership.departures import derive_expected
from hashell.stack.crmd.membership.peers import Peer
from tests.stack.crmd.unmet_nodes import RESOURCES, fenced, world_of


def build_history(task):
    entry = f'<lrm_rsc_op id="a_last_0" operation="{task}" interval="0" call-id="2" rc-code="0" op-status="0"/>'
    resource = f'<lrm_resource id="a" class="ocf" provider="heartbeat" type="Dummy">{entry}</lrm_resource>'
    return f"<lrm><lrm_resources>{resource}</lrm_resources></lrm>"


STOPPED, ACTIVE = build_history("stop"), build_history("start")
JOINED, RELEASED, FENCED = 'join="member" expected="member"', 'expected="down"', 'join="down" expected="down"'
LOST, LOST_ON_REQUEST = {}, {"leaving": True}
EXITED, EXITED_ON_REQUEST = {"has_exited": True}, {"has_exited": True, "leaving": True}
CASES = {
    "completed shutdown": (EXITED_ON_REQUEST, JOINED, STOPPED, "down"),
    "exit with an active resource": (EXITED_ON_REQUEST, JOINED, ACTIVE, "member"),
    "exit during a migration towards it": (EXITED_ON_REQUEST, JOINED, STOPPED + '<possibly_active id="a"/>', "member"),
    "exit without history": (EXITED_ON_REQUEST, JOINED, "", "member"),
    "exit with a part of the history": (EXITED_ON_REQUEST, "", STOPPED, "member"),
    "crash without a request": (EXITED, JOINED, STOPPED, "member"),
    "cut off after the request": (LOST_ON_REQUEST, JOINED, STOPPED, "member"),
    "cut off after Pacemaker recorded the request": (LOST_ON_REQUEST, RELEASED, "", "member"),
    "the same, with a part of the history": (LOST_ON_REQUEST, RELEASED, STOPPED, "member"),
    "DC that recorded its own exit": (EXITED, RELEASED, "", "down"),
    "recorded exit with an unmanaged resource": (EXITED_ON_REQUEST, FENCED, ACTIVE, "down"),
    "recorded as down with an active resource": (LOST, FENCED, ACTIVE, "member"),
    "fenced by another partition": (LOST, FENCED, "", "down"),
}


@pytest.mark.parametrize("case", CASES)
def test_a_node_is_down_only_with_evidence(case):
    departure, attributes, history, result = CASES[case]
    state = etree.fromstring(f"<node_state {attributes}>{history}</node_state>")
    assert derive_expected(Peer("n1", 1, expected="member", **departure), state) == result


@pytest.mark.parametrize(("history", "result"), [(STOPPED, "down"), (ACTIVE, "member"), ("", "member")])
def test_a_down_node_that_the_cib_calls_a_member_stays_down_only_with_stopped_resources(history, result):
    state = etree.fromstring(f"<node_state {JOINED}>{history}</node_state>")
    assert derive_expected(Peer("n1", 1, expected="down"), state) == result


@pytest.mark.parametrize(("startup_fencing", "targets"), [("true", ["n3"]), ("false", [])])
def test_a_member_whose_controller_never_appeared_is_unseen_again_once_it_is_lost(startup_fencing, targets):
    world = world_of()
    option = f'<nvpair id="s" name="startup-fencing" value="{startup_fencing}"/>'
    world.configure("crm_config", f'<cluster_property_set id="x">{option}</cluster_property_set>')
    world._views(machine_stays=(3,))
    world.hosts[int(world.dc()[1:])].do(lambda core: core.timer("finalization", world.now))  # starts a join round
    world.run(5)
    assert world.cib.xpath("//node_state[@id=3][@in_ccm!='0'][not(@expected)]")
    world._views()
    world.configure("resources", RESOURCES)
    world.run_until(lambda: world.holders("a") != [], 60)
    assert fenced(world) == targets


def test_a_node_is_fenced_if_its_dc_was_lost_before_it_recorded_the_join():
    world = world_of()
    world.configure(
        "status", '<node_state id="3" uname="n3" in_ccm="0" crmd="0" join="down"><lrm id="3"/></node_state>'
    )
    world.configure("resources", RESOURCES)
    world.run_until(lambda: world.holders("a") != [], 60)
    assert fenced(world) == ["n3"]
