"""Who can fence whom, where location constraints keep devices off nodes."""

from __future__ import annotations

from copy import deepcopy

import pytest
from lxml import etree

from hashell.stack.stonithd.cibdevices import read_configuration
from hashell.status.board.build import build_board
from hashell.status.board.problems import problems_of
from hashell.status.fencereach import Lack, device_users, lacks
from hashell.status.simulation.effects import unfenced
from hashell.status.simulation.plans import plan_of
from hashell.status.simulation.record import as_if_down
from hashell.status.simulation.survive import Loss, Survival
from hashell.status.times import host_now
from hashell.status.why.ofnode import explain_node
from tests.grammar.sentences.constraints import configured

NODES = ("node1", "node2", "node3")
BASE = """\
node 1: node1 attributes rack=a
node 2: node2 attributes rack=a
node 3: node3 attributes rack=b
primitive web Dummy
primitive rest stonith:fence_x params pcmk_host_list="node2 node3"
primitive f stonith:fence_x params pcmk_host_list=node1
"""
SPARE = "primitive spare stonith:fence_x params pcmk_host_list=node1\n"
OFF_2, OFF_3 = "location off2 f -inf: node2\n", "location off3 f -inf: node3\n"
BARRED = {"node1": Lack("f", barred=True)}


def running(text: str, *lost: str) -> etree._Element:
    root = configured(BASE + text).root
    root.attrib.update({"have-quorum": "1", "dc-uuid": "2"})
    for number, name in enumerate(NODES, 1):
        here = {"in_ccm": "true", "crmd": "online", "join": "member"}
        if name in lost:
            here = {"in_ccm": "false", "crmd": "offline", "join": "down"}
        etree.SubElement(root.find("status"), "node_state", here, id=str(number), uname=name, expected="member")
    return root


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param("location own f -inf: node1\n" + OFF_2, {}, id="the third may"),
        pytest.param(OFF_2 + OFF_3, BARRED, id="only its target may"),
        pytest.param(OFF_2 + "location less f -5: node3\n", BARRED, id="any negative score"),
        pytest.param(OFF_2 + "location less f -5: node3\nlocation more f 9: node3\n", {}, id="scores add up"),
        pytest.param("location r f rule -inf: #uname ne node1\n", BARRED, id="a rule"),
        pytest.param("location r { web f } rule -inf: #uname ne node1\n", BARRED, id="a set"),
        pytest.param("tag t web f\nlocation r t rule -inf: #uname ne node1\n", BARRED, id="a tag"),
        pytest.param("location r /^f$/ rule -inf: #uname ne node1\n", BARRED, id="a pattern"),
        pytest.param("clone c f\nlocation r c rule -inf: #uname ne node1\n", BARRED, id="its clone"),
        pytest.param("location r web rule -inf: #uname ne node1\n", {}, id="of a service"),
        pytest.param(OFF_2 + OFF_3 + SPARE, {}, id="a spare device"),
        pytest.param(OFF_2 + OFF_3 + SPARE + "fencing_topology node1: f spare\n", {}, id="a second level"),
        pytest.param(OFF_2 + OFF_3 + SPARE + "fencing_topology node1: f,spare\n", BARRED, id="a level needs both"),
        pytest.param(OFF_2 + OFF_3 + "property stonith-watchdog-timeout=10s\n", {}, id="a watchdog"),
        pytest.param(
            "property symmetric-cluster=false\nlocation r rest rule 0: defined #uname\n", BARRED, id="wished nowhere"
        ),
    ],
)
def test_a_device_is_of_use_where_the_fencers_say(text: str, expected: dict[str, Lack]) -> None:
    root = running(text)
    assert lacks(root) == expected
    theirs = {name for name in NODES if any(spec.id == "f" for spec in read_configuration(root, name, 0).devices)}
    assert device_users(root, 0)["f"] == theirs


def test_it_depends_on_who_is_up() -> None:
    root = running(OFF_2)
    assert not lacks(root)
    assert lacks(as_if_down(root, ["node3"])) == BARRED
    assert not lacks(as_if_down(root, ["node1", "node3"])), "nobody wants to fence what has stopped"
    assert not lacks(as_if_down(root, ["node2", "node3"])), "nobody is there who could miss it"


def test_the_board_tells_it_before_and_after_the_loss() -> None:
    (told,) = (p for p in problems_of(build_board(running(OFF_2 + OFF_3))) if "nobody can fence" in p.text)
    assert told.what.startswith("nobody can fence node1, as no other node that is up may use f")
    lost = running(OFF_2 + OFF_3, "node1")
    (told,) = (p for p in problems_of(build_board(lost)) if "nobody can fence" in p.text)
    assert told.node == "node1" and told.remedy == "resource constraints f" and "node clearstate node1" in told.text
    assert "no other node that is up may use f" in str(explain_node(lost, "node1"))


def test_forecasts_count_on_no_fencing_that_nobody_can_do() -> None:
    assert not plan_of(running(OFF_2 + OFF_3, "node1")).fencing and "node1" in plan_of(running(OFF_2, "node1")).fencing
    assert unfenced(running(OFF_2), running(OFF_2 + OFF_3))[0].startswith("nothing fences node1 any more")
    survival = Survival(deepcopy(running(OFF_2)), 2, host_now())
    assert survival.outcome(Loss(nodes=("node1",))).unfenced == []
    assert survival.outcome(Loss(nodes=("node1", "node3"))).unfenced == ["node1"]
