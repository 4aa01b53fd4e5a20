"""An edit of a container warns about each constraint whose effect it removes, and about no other."""

import pytest

from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.objects import delete, modgroup
from tests.grammar.working_copies import config, load

PRIMITIVES = "".join(f"primitive p{number} Dummy\n" for number in (1, 2, 3))
GROUP = PRIMITIVES + "group g p1 p2\n"
BAN = "location x g -inf: node1"


def list_affected(made: Configuration) -> list[str]:
    """Return the primitives named in warnings, all of which must be about constraint x."""
    texts = [note.text() for note in made.notes if note.severity == "warning"]
    assert all(text.startswith("x: ") for text in texts)
    return [name for text in texts for name in ("p1", "p2", "p3") if name in text]


@pytest.mark.parametrize(
    ("statements", "deleted", "affected"),
    [
        (BAN, "g", ["p2"]),
        ("order x Mandatory: g p3", "g", ["p2"]),
        ("rsc_ticket x site: g", "g", ["p2"]),
        ("tag t g p3\nlocation x t -inf: node1", "g", ["p1", "p2"]),
        ("clone c g\nlocation x c -inf: node1", "g", ["p2"]),
        ("clone c g\nlocation x c -inf: node1", "c", []),
        ("location x p2 -inf: node1", "g", []),
        (BAN, "g x", []),
        (BAN, "g p2", []),
        (BAN, "g p1", ["p2"]),
    ],
)
def test_deleting_a_container_warns_about_members_that_lose_a_constraint(
    statements: str, deleted: str, affected: list[str]
) -> None:
    made = config(GROUP + statements)
    delete(made, deleted.split())
    assert list_affected(made) == affected


def test_removing_a_member_warns_that_it_loses_a_constraint() -> None:
    made = config(GROUP + BAN)
    modgroup(made, "g", "remove", "p1")
    assert list_affected(made) == ["p1"]


@pytest.mark.parametrize(("members", "affected"), [("p1 p3", ["p2"]), ("p2 p1 p3", [])])
def test_redefining_a_group_warns_only_about_removed_members(members: str, affected: list[str]) -> None:
    assert list_affected(load(config(GROUP + BAN), f"group g {members}")) == affected


@pytest.mark.parametrize(
    ("constraint", "conflicts"),
    [
        ("colocation x -inf: p1 p2", True),
        ("colocation x -50: p1 p3 p2", True),
        ("colocation x -inf: ( p1 p2 ) p3", False),
        ("colocation x inf: p2 p1", False),
        ("order x Mandatory: p2 p1", True),
        ("order x Mandatory: p3 p2 p1", True),
        ("order x Mandatory: p1:stop p2:start", True),
        ("order x Mandatory: p2:stop p1:stop", False),
        ("order x Mandatory: p1 p2 p3", False),
        ("order x Mandatory: ( p2 p1 ) p3", False),
        ("order x Serialize: p2 p1", False),
    ],
)
def test_grouping_resources_warns_about_a_conflicting_constraint(constraint: str, conflicts: bool) -> None:
    made = load(config(PRIMITIVES + constraint), "group g p1 p2")
    assert list_affected(made) == (["p1", "p2"] if conflicts else [])


@pytest.mark.parametrize("setting", ["target-role=Stopped", "is-managed=false", "maintenance=true"])
def test_losing_an_inherited_restriction_gives_a_warning(setting: str) -> None:
    made = config(f"{PRIMITIVES}primitive own Dummy meta {setting}\ngroup g p1 own meta {setting}")
    delete(made, ["g"])
    (warning,) = made.notes
    assert warning.text().startswith(f"p1: {setting}")
