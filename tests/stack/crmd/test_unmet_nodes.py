"""Nodes that no running controller has seen: known only from the node list, the CIB or a fencing request.

The tests use the real scheduler, which fences nodes that it considers never seen.
"""

from __future__ import annotations

from collections.abc import Callable

import pytest
from lxml import etree

from hashell.stack.crmd.membership.peers import PeerTable
from tests.simulation.perfect import PerfectWorld
from tests.stack.crmd.unmet_nodes import RESOURCES, fenced, world_of


def change_something(world: PerfectWorld, number: int) -> None:
    """Change the configuration, so that a transition is computed."""
    pair = f'<nvpair id="y{number}" name="y{number}" value="1"/>'
    text = f'<crm_config><cluster_property_set id="x">{pair}</cluster_property_set></crm_config>'
    world.configure("crm_config", text)


def states(world: PerfectWorld, name: str) -> list[dict[str, str]]:
    """Return the parts of a node's state that decide whether it is fenced."""
    wanted = ("in_ccm", "crmd", "join", "expected")
    found = world.cib.xpath(f"status/node_state[@uname='{name}']")
    return [{key: state.get(key) for key in wanted} for state in found]


DOWN = [{"in_ccm": "0", "crmd": "0", "join": "down", "expected": "down"}]


@pytest.mark.parametrize(("count", "absent"), [(3, ["n3"]), (5, ["n4", "n5"])])
def test_a_listed_node_that_never_came_is_named_and_fenced_once(count: int, absent: list[str]) -> None:
    world = world_of(count, len(absent))
    named = [node.get("uname") for node in world.cib.iterfind("configuration/nodes/node")]
    assert named == [f"n{number}" for number in range(1, count + 1)]
    assert fenced(world) == [] and not any(states(world, name) for name in absent)
    world.configure("resources", RESOURCES)
    world.run_until(lambda: world.holders("a") != [], 60)
    for number in range(5):
        change_something(world, number)
        world.run(5)
    assert sorted(fenced(world)) == absent
    assert all(states(world, name) == DOWN for name in absent)


def test_rejected_fencing_record_is_rewritten_without_fencing_again() -> None:
    world = world_of()
    apply, refused = world._apply, []

    def refuse(node_id, asked, text) -> None:  # type: ignore[no-untyped-def]
        if b"send_stonith_update" in (text or b"") and len(refused) < 3:
            refused.append(world.now)
            world.at(0.2, lambda: change_something(world, len(refused)))
            world.hosts[node_id].do(lambda core: core.cib_reply(asked.call_id, -110, None, world.now))
        else:
            apply(node_id, asked, text)

    world._apply = refuse  # type: ignore[method-assign]
    world.configure("resources", RESOURCES)
    world.run_until(lambda: world.holders("a") != [], 60)
    world.run(30)
    assert len(refused) == 3 and refused[-1] - refused[0] >= 2
    assert fenced(world) == ["n3"] and states(world, "n3") == DOWN


def test_the_state_of_a_node_that_came_back_meanwhile_is_left_alone() -> None:
    world = world_of()
    apply = world._apply

    def refuse(node_id, asked, text) -> None:  # type: ignore[no-untyped-def]
        if b"send_stonith_update" in (text or b"") and not world.hosts.get(3):
            world.hosts[node_id].do(lambda core: core.cib_reply(asked.call_id, -110, None, world.now))
            world.at(0.5, lambda: world.start(3))
        else:
            apply(node_id, asked, text)

    world._apply = refuse  # type: ignore[method-assign]
    world.configure("resources", RESOURCES)
    world.run_until(lambda: 3 in world.hosts, 60)
    world.run_until(lambda: world.settled() and world.holders("a") != [], 60)
    world.run(15)
    assert fenced(world) == ["n3"] and states(world, "n3")[0]["join"] == "member"
    assert world.cib.xpath("status/node_state[@uname='n3']/lrm")


@pytest.mark.parametrize("deleted", [False, True])
def test_a_node_that_only_the_cib_names_is_fenced_once(deleted: bool) -> None:
    """Its state is written even when its entry is deleted while it is being fenced."""
    world = world_of(listed=False)
    world.configure("nodes", '<nodes><node id="9" uname="old"/></nodes>')

    def fence(by: int, target: str, action: str, done: Callable[[bool], None]) -> None:
        for entry in world.cib.xpath("configuration/nodes/node[@id='9']") if deleted else ():
            entry.getparent().remove(entry)
        world.at(1.0, lambda: done(True))

    world.fence = fence  # type: ignore[method-assign]
    world.configure("resources", RESOURCES)
    world.run_until(lambda: world.holders("a") != [], 60)
    world.run(30)
    assert fenced(world) == ["old"] and states(world, "old") == DOWN


def _hangs(*_: object) -> None:
    """Never answer."""


@pytest.mark.parametrize(("listed", "target"), [(True, "n3"), (False, "old"), (True, "N3")])
def test_a_node_that_is_confirmed_by_hand_holds_nothing_up(listed: bool, target: str) -> None:
    world = world_of(listed=listed)
    if not listed:
        world.configure("nodes", '<nodes><node id="9" uname="old"/></nodes>')
    world.fence = _hangs  # type: ignore[method-assign]
    world.configure("resources", RESOURCES)
    world.run(30)
    assert world.holders("a") == []
    for host in world.hosts.values():
        host.do(lambda core: core.fencing_notice(target, "off", "n1", True, world.now))
    world.run_until(lambda: world.holders("a") != [], 60)
    world.run(5)
    assert states(world, "n3" if listed else "old") == DOWN and len(fenced(world)) == 1


@pytest.mark.parametrize(
    ("section", "text"),
    [
        ("nodes", '<nodes><node id="far" uname="far" type="remote"/></nodes>'),
        ("resources", '<resources><primitive id="far" class="ocf" provider="pacemaker" type="remote"/></resources>'),
    ],
)
def test_fencing_time_of_a_remote_node_is_recorded(section: str, text: str) -> None:
    world = world_of()
    world.configure(section, text)
    for host in world.hosts.values():
        host.do(lambda core: core.fencing_notice("far", "off", "n1", True, world.now))
    world.run(5)
    state = world.cib.xpath("status/node_state[@uname='far']")[0]
    assert (state.get("remote_node"), state.get("in_ccm")) == ("true", "0")
    assert int(state.get("node_fenced")) >= world.now - 10


def test_confirming_an_unknown_node_changes_nothing() -> None:
    world = world_of()
    world.configure("resources", RESOURCES)
    world.run_until(lambda: world.holders("a") != [], 60)
    world.run(5)
    before = etree.tostring(world.cib.find("status"))
    for name in ("nobody", "x' or 'a'='a", """both ' and " or '1'='1"""):
        for host in world.hosts.values():
            host.do(lambda core: core.fencing_notice(name, "off", "n1", True, world.now))  # noqa: B023
        world.run(5)
    assert etree.tostring(world.cib.find("status")) == before


def test_a_node_that_comes_after_it_was_fenced_joins() -> None:
    world = world_of()
    world.configure("resources", RESOURCES)
    world.run_until(lambda: fenced(world) == ["n3"] and world.holders("a") != [], 60)
    world.start(3)
    world.run_until(world.settled, 60)
    assert states(world, "n3")[0]["join"] == "member" and fenced(world) == ["n3"]


def test_a_node_that_left_the_list_before_it_came_is_forgotten() -> None:
    world = world_of()
    for host in world.hosts.values():
        host.do(lambda core: core.node_list([(1, "n1"), (2, "n2")], world.now))
        assert host.core.ctx.peers.get("n3") is None
        host.do(lambda core: core.node_list([(1, "n1"), (2, "n2"), (4, "n4")], world.now))
        assert host.core.ctx.peers.get("n4") is not None


def test_a_node_that_was_forgotten_but_stands_in_the_list_comes_back_with_the_next_join() -> None:
    world = world_of()
    message = '<message t="crmd" subt="request" crm_sys_to="crmd" crm_task="rm_node_cache" uname="n3"/>'
    world.hosts[1].do(lambda core: core.client_request("c", etree.fromstring(message), world.now))
    world.run(1)
    for entry in world.cib.xpath("configuration/nodes/node[@uname='n3']"):
        entry.getparent().remove(entry)
    world.crash(1, machine=False)
    world.run(0.5)
    world.start(1)
    world.run_until(world.settled, 60)
    assert world.cib.xpath("configuration/nodes/node/@uname")[-1] == "n3"


def test_node_list_gives_no_state_for_a_node_that_was_never_seen() -> None:
    world = world_of()
    message = '<message t="crmd" subt="request" reference="r" crm_sys_to="crmd" crm_task="list-nodes"/>'
    host = world.hosts[1]
    host.do(lambda core: core.client_request("c", etree.fromstring(message), world.now))
    told = [(node.get("uname"), node.get("in_ccm")) for node in host.client_replies[0].iter("node")]
    assert told == [("n1", "member"), ("n2", "member"), ("n3", None)]


def test_unnamed_listed_node_is_awaited_without_inventing_a_name() -> None:
    """It reports its name when it joins. A DC elected earlier would fence it while it boots."""
    peers = PeerTable()
    peers.set_node_list([(1, "n1"), (2, "")])
    peers.set_members([(1, "n1")], 1)
    peers.set_online([(1, "n1")], 1, 1)
    assert [peer.name for peer in peers.all()] == ["n1"] and not peers.all_here()
    peers.set_members([(1, "n1"), (2, "n2")], 2)
    peers.set_online([(1, "n1"), (2, "n2")], 2, 2)
    assert peers.all_here()


def test_a_node_of_which_the_cib_has_only_attributes_is_not_taken_for_down() -> None:
    """Its history went with the CIB managers of the others, and the attribute manager has written all that it knows."""
    world = world_of()
    world.cib.find("status").append(etree.fromstring('<node_state id="3"><transient_attributes id="3"/></node_state>'))
    dc = int(world.dc()[1:])
    world.crash(dc, machine=False)
    world.start(dc)
    world.run(30)
    world.configure("resources", RESOURCES)
    world.run_until(lambda: world.holders("a") != [], 60)
    assert "n3" in fenced(world)
