"""Reverting a resource discards the user's changes to it and keeps their other changes."""

from __future__ import annotations

from lxml import etree

from hashell.authoring.workspace import revert_resources
from hashell.model.cib.merge import are_elements_equal, merge


def cib(resources: str) -> etree._Element:
    return etree.fromstring(f"<cib><configuration><resources>{resources}</resources></configuration></cib>")


def group(*members: str) -> str:
    return f'<group id="web">{"".join(map(alone, members))}</group>'


def alone(name: str, kind: str = "Dummy") -> str:
    return f'<primitive id="{name}" type="{kind}"/>'


def test_reverted_group_takes_the_other_sides_version_in_a_merge() -> None:
    base = cib(alone("d1") + alone("d2") + alone("d3") + group("vip", "srv"))
    mine = cib(alone("d1") + alone("d3") + group("d2", "vip", "srv"))
    theirs = cib(alone("d1") + alone("d2") + alone("d3") + group("vip", "srv", "nn"))
    yielded = revert_resources(["web"], base, mine)
    assert are_elements_equal(yielded, base)
    assert are_elements_equal(merge(base, yielded, theirs, {"web": False}).root, theirs)


def test_reverting_a_group_ungroups_new_members_and_restores_removed_ones() -> None:
    base = cib(group("vip", "srv"))
    mine = cib(group("new", "vip") + alone("srv", "Stateful"))
    assert are_elements_equal(
        revert_resources(["web", "unknown"], base, mine),
        cib(f'<group id="web">{alone("vip")}{alone("srv", "Stateful")}</group>{alone("new")}'),
    )


def test_reverting_a_primitive_restores_its_definition_only() -> None:
    base, mine = cib(group("vip", "srv")), cib(f'<group id="web">{alone("srv")}{alone("vip", "Stateful")}</group>')
    assert are_elements_equal(revert_resources(["vip"], base, mine), cib(group("srv", "vip")))
