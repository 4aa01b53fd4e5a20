"""Edits keep constraints meaningful, and ordering cycles are refused."""

from __future__ import annotations

import random
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest
from lxml import etree

from hashell.grammar.checks.order_cycles import find_order_cycles
from hashell.prediction.plan import schedule_cib
from tests.grammar.constraint_text.constraints import configured
from tests.support.hashellcommand import Hashell

PRIMITIVES = "".join(f"primitive {name} ocf:pacemaker:Dummy op monitor interval=10s\n" for name in "abcde")
PROMOTABLE = "primitive p ocf:pacemaker:Stateful\nclone db p meta promotable=true\n"


@pytest.mark.parametrize(
    ("text", "owners"),
    [
        ("order x a b\norder y b a", ["y"]),
        ("order x a b\norder y Optional: b a", ["y"]),
        ("order x a b\norder y a:stop b:stop", ["y"]),
        ("order x a b symmetrical=false\norder y a:stop b:stop symmetrical=false", []),
        ("order x a:stop b:start\norder y b:stop a:start", []),
        ("order x a b c\norder y c d\norder z d a", ["z"]),
        ("order x ( a b ) c\norder y b a", []),
        ("order x a b b", ["x"]),
        ("group g a b\norder x a c b", []),
        ("group g a b\norder x b a", ["x"]),
        ("group g a b\norder x g b", ["x"]),
        ("tag t a b\norder x t b", ["x"]),
        ("rsc_template t Dummy\nprimitive f @t\norder x t a\norder y a f", ["y"]),
        ("order x db:start a:start\norder y a:start db:promote", []),
        ("order x db:promote a:start\norder y a db", ["y"]),
    ],
)
def test_cycles_are_found(text: str, owners: list[str]) -> None:
    config = configured(PRIMITIVES + PROMOTABLE + text)
    assert [cycle.owner for cycle in find_order_cycles(config, config.objects())] == owners


@pytest.mark.parametrize(
    ("before", "edit", "after"),
    [
        ("order x Mandatory: a b c", "group g b c", "order x Mandatory: a g"),
        ("order x a b c d", "group g b c", "order x a g d"),
        ("order x ( a b ) c", "group g b c", "order x a g"),
        ("order x a ( b c ) d", "group g a b", "order x g ( c ) d"),
        ("order x a b c", "group g a b c", ""),
        ("order x db:promote a b", "group g a b", "order x db:promote g:start"),
        ("order x db:promote a b", "delete b", "order x db:promote a:start"),
        ("order x db:start db:promote", "group g a b", "order x db:start db:promote"),
        ("order x db:start db:promote", "delete a", "order x db:start db:promote"),
        ("colocation x inf: a b c", "group g b c", "colocation x inf: g a"),
        ("location x { a b c } 5: node1", "group g a c", "location x { g b } 5: node1"),
    ],
)
def test_edits_rewrite_constraints(hashell: Hashell, before: str, edit: str, after: str) -> None:
    result = hashell(stdin=f"configure\n{PRIMITIVES}{PROMOTABLE}{before}\ncommit\n{edit}\ncommit\n")
    assert result.code == 0, result.err
    assert hashell("configure", "show", "x").out.strip() == after


@pytest.mark.parametrize("edit", ["order y d e e", "group g a c"])
def test_a_self_order_cannot_be_forced(hashell: Hashell, cib_file: Path, edit: str) -> None:
    assert hashell(stdin=f"configure\n{PRIMITIVES}order x a b c\ncommit\n").code == 0
    before = cib_file.read_text()
    assert hashell("-F", "configure", *edit.split()).code == 1
    assert cib_file.read_text() == before


@pytest.mark.parametrize(("edit", "code"), [("order z c a", 0), ("group g a c", 1)])
def test_a_file_without_state_accepts_only_explicit_cycles(hashell: Hashell, edit: str, code: int) -> None:
    result = hashell(stdin=f"configure\n{PRIMITIVES}order x a b\norder y b c\n{edit}\ncommit\n")
    assert result.code == code and "cycle" in result.err


def test_a_stored_cycle_fails_verify_but_blocks_no_commit(hashell: Hashell, cib_file: Path) -> None:
    hashell(stdin=f"configure\n{PRIMITIVES}order x a b c\ncommit\n")
    cib_file.write_text(cib_file.read_text().replace('resource_ref id="c"', 'resource_ref id="b"'))
    assert hashell("configure", "verify").code != 0
    assert hashell("configure", "monitor", "b", "30s").code == 0
    assert hashell("configure", "delete", "x").code == 0
    assert hashell("configure", "verify").code == 0


def can_start(cib_file: Path) -> bool:
    """Return whether the scheduler's transition for a cold start can finish."""
    cib = etree.parse(cib_file).getroot()
    cib.set("have-quorum", "1")
    online = {"in_ccm": "true", "crmd": "online", "join": "member", "expected": "member"}
    for node in cib.findall("configuration/nodes/node"):
        etree.SubElement(cib.find("status"), "node_state", {**node.attrib, **online})
    inputs = {
        synapse.find("action_set/*").get("id"): synapse.xpath("inputs/trigger/*/@id")
        for synapse in schedule_cib(cib).graph
    }
    try:
        return set(TopologicalSorter(inputs).static_order()) == set(inputs)
    except CycleError:
        return False


def random_constraint(rng: random.Random, name: str) -> str:
    """Return a constraint that follows the alphabet, so that any number of them is free of cycles."""
    words = sorted(rng.sample("abcde", rng.randint(2, 4)))
    if len(words) > 2 and rng.random() < 0.5:
        at, (left, right) = rng.randrange(len(words) - 1), rng.choice(["()", "[]"])
        words[at : at + 2] = [left, *words[at : at + 2], right]
    head = rng.choice(["order {} Mandatory:", "order {} Optional:", "order {} Serialize:", "colocation {} inf:"])
    return f"{head.format(name)} {' '.join(words)}\n"


def random_edit(rng: random.Random, cib_file: Path, new: str) -> str:
    resources = etree.parse(cib_file).find("configuration/resources")
    free, tops = resources.xpath("primitive/@id"), resources.xpath("*/@id")
    names = [each.get("id") for each in resources.iter("primitive", "group", "clone")]
    edits = [f"clone {new} {rng.choice(tops)}", f"rename {rng.choice(names)} {new}", f"delete {rng.choice(names)}"]
    edits += [f"group {new} {' '.join(rng.sample(free, size))}" for size in (1, 2, 2, 3) if size <= len(free)]
    for group in resources.iter("group"):
        command, member = f"modgroup {group.get('id')}", rng.choice(group.xpath("primitive/@id"))
        edits.append(f"{command} remove {member}")
        edits += [f"{command} add {name} {rng.choice(['before', 'after'])} {member}" for name in free]
    return rng.choice(edits)


@pytest.mark.parametrize("seed", range(25))
def test_any_edit_is_refused_or_leaves_a_transition_that_finishes(hashell: Hashell, cib_file: Path, seed: int) -> None:
    rng = random.Random(seed)
    script = "".join(random_constraint(rng, f"k{number}") for number in range(rng.randint(1, 3)))
    assert hashell(stdin=f"configure\n{PRIMITIVES}{script}commit\n").code == 0
    for step in range(5):
        before, edit = cib_file.read_text(), random_edit(rng, cib_file, f"n{step}")
        if hashell("configure", *edit.split()).code:
            assert cib_file.read_text() == before
        else:
            script += f"{edit}\n"
            assert can_start(cib_file), script
