"""A move leaves no constraint, unless the resource would go back without it."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from hashell.client.cib_file import CibFile
from hashell.client.sources import FileSource
from hashell.grammar.edit.meta_attributes import set_meta
from hashell.grammar.edit.relocation import ban, prefer, remove_constraints
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.hints import commands_in
from hashell.model.text.xml_format import parse, pretty
from hashell.operations.move import Move
from hashell.operations.wait import build_completion_check
from hashell.prediction.plan import plan_of
from hashell.status.dashboard.board_builder import build_board
from tests.stack.pengine.cibs import cib, primitive, ran, state, under_way
from tests.status.clusters import cluster


@pytest.fixture
def place(tmp_path: Path) -> CibFile:
    """db runs on node2; an earlier move holds it on node3, as if node2 had been lost and come back."""
    path = tmp_path / "cib.xml"
    path.write_text(pretty(cluster()).replace('rsc="db" node="node2"', 'rsc="db" node="node3"'))
    return CibFile(FileSource(path))


def constraints(place: CibFile) -> list[tuple[str, str]]:
    """What moves have made, with the node."""
    return re.findall(r'id="(cli-[^"]*)".*node="(\w+)"', place.path.read_text())


def to(place: CibFile, name: str, node: str) -> Move:
    return Move(place, name, lambda cib: prefer(cib, name, node), node)


async def test_the_constraint_goes_when_the_resource_is_there(place: CibFile) -> None:
    move = to(place, "db", "node2")
    await move.begin()
    assert constraints(place) == [("cli-prefer-db", "node2")]
    told = [str(each) for each in await move.end(settled=True)]
    assert (
        len(told) == 1 and "db runs on node2" in told[0] and "removed the temporary constraint cli-prefer-db" in told[0]
    )
    assert constraints(place) == [] and not move.holds


async def test_several_constraints_are_told_as_several(place: CibFile) -> None:
    def edit(cib: Cib) -> None:
        prefer(cib, "db", "node2")
        ban(cib, "db", "node1")

    move = Move(place, "db", edit, "node2")
    await move.begin()
    told = str((await move.end(settled=True))[0])
    assert "removed the temporary constraints cli-prefer-db and cli-ban-db-on-node1" in told


async def test_it_stays_when_the_resource_would_go_back(place: CibFile) -> None:
    home = '<rsc_location id="home" rsc="db" node="node1" score="1000"/></constraints>'
    place.path.write_text(place.path.read_text().replace("</constraints>", home))
    move = to(place, "db", "node2")
    await move.begin()
    assert "would move again" in str((await move.end(settled=True))[1])
    assert constraints(place) == [("cli-prefer-db", "node2")] and move.holds


@pytest.mark.parametrize(("score", "can_stay"), [("50", True), ("5000", True), ("INFINITY", False)])
async def test_the_advised_stickiness_replaces_the_constraint(place: CibFile, score: str, can_stay: bool) -> None:
    home = f'<rsc_location id="home" rsc="db" node="node1" score="{score}"/></constraints>'
    place.path.write_text(place.path.read_text().replace("</constraints>", home))
    await place.change(lambda cib: set_meta(cib, "db", "resource-stickiness", "0"))
    move = to(place, "db", "node2")
    await move.begin()
    *settings, clear = commands_in((await move.end(settled=True))[1].remedy())
    assert clear == "resource clear db" and bool(settings) is can_stay
    cib = Cib(await place.cib())
    held = plan_of(cib.root)
    for command in settings:
        _, _, name, _, attribute, value = command.split()
        set_meta(cib, name, attribute, value)
    remove_constraints(cib, [id for id, _ in constraints(place)])
    assert (plan_of(cib.root) == held) is can_stay


async def test_a_copy_that_is_not_promoted_there_has_not_arrived(place: CibFile) -> None:
    move = to(place, "disk-clone", "node2")
    await move.begin()
    with pytest.raises(HashellError, match="did not move there: it is promoted on node1;"):
        await move.end(settled=True)


async def test_what_did_not_arrive_is_taken_back(place: CibFile) -> None:
    move = to(place, "db", "node1")
    await move.begin()
    with pytest.raises(HashellError, match="did not move there: it is on node2"):
        await move.end(settled=True)
    await move.roll_back()
    assert constraints(place) == [("cli-prefer-db", "node3")]


async def test_who_does_not_wait_leaves_the_constraint_until_the_resource_is_there(place: CibFile) -> None:
    move = to(place, "db", "node1")
    await move.begin()
    told = [str(each) for each in await move.leave()]
    assert "db is still moving to node1, so cli-prefer-db stays" in told[0] and "resource clear db" in told[0]
    await move.roll_back()
    assert constraints(place) == [("cli-prefer-db", "node1")]


@pytest.mark.parametrize(
    ("db", "ip", "is_finished"),
    [
        (ran("db"), ran("ip"), True),
        (ran("db"), ran("ip", "stop"), False),
        (ran("db"), under_way("ip", "start"), False),
        (under_way("db", "start"), ran("ip", "stop"), False),
        (ran("db", "stop"), ran("ip", "stop"), False),
    ],
    ids=["finished", "dependent-planned", "dependent-pending", "pending", "planned"],
)
@pytest.mark.parametrize(
    "link",
    [
        '<rsc_order id="link" first="db" then="ip"/>',
        '<rsc_colocation id="link" rsc="ip" with-rsc="db" score="INFINITY"/>',
        '<rsc_colocation id="link" rsc="ip" with-rsc="db" score="1000"/>',
    ],
    ids=["order", "colocation", "optional-colocation"],
)
async def test_a_move_finishes_with_its_dependents_while_another_resource_keeps_failing(
    place: CibFile, link: str, db: str, ip: str, is_finished: bool
) -> None:
    resources = "".join(primitive(name, resource_stickiness="100") for name in ("db", "ip", "loop"))
    failing = ran("loop", "start", 1)
    origin = parse(cib(resources, link, nodes=2, states=state(1, ran("db"), ran("ip"), failing) + state(2)))
    place.path.write_text(pretty(origin))
    board = build_board(origin)
    before = replace(board, failures=tuple(replace(each, when=each.when - 10) for each in board.failures))
    move = to(place, "db", "n2")
    await move.begin()

    now = parse(place.path.read_text())
    states = state(1, ran("db", "stop"), ran("ip", "stop"), failing) + state(2, db, ip)
    now.replace(now.findall("status")[0], parse(f"<status>{states}</status>"))
    place.path.write_text(pretty(now))
    assert build_completion_check(before, move.related, move.has_arrived)(now) is is_finished
    await move.leave()
    assert constraints(place) == ([] if is_finished else [("cli-prefer-db", "n2")])


async def test_a_slow_stop_does_not_throw_the_move_away(place: CibFile) -> None:
    move = to(place, "db", "node1")
    await move.begin()
    with pytest.raises(HashellError, match="still moving"):
        await move.end(settled=False)
    await move.roll_back()
    assert constraints(place) == [("cli-prefer-db", "node1")]


async def test_a_move_that_never_began_has_nothing_to_roll_back(place: CibFile) -> None:
    await to(place, "db", "node1").roll_back()
    assert await to(place, "db", "node1").leave() == []
    assert constraints(place) == [("cli-prefer-db", "node3")]
