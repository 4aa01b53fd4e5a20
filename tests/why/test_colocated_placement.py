"""Explanations of colocated resources, which call a node the only possible one only if it is."""

from __future__ import annotations

from hashell.model.text.xml_format import parse
from hashell.model.values.dates import from_epoch
from hashell.why.resources import explain_resource
from tests.stack.pengine.cibs import NOW, cib, clone, group, primitive, ran, state
from tests.why.situations import colocation, location

SITE = group("site", primitive("ip", resource_stickiness="1"), primitive("fs"), primitive("web"))
ON_N2 = state(1) + state(2, *(ran(name) for name in ("ip", "fs", "web"))) + state(3)


def why(text: str, name: str, node: str = "") -> list[str]:
    return [line.strip() for line in explain_resource(parse(text), name, node, from_epoch(NOW, 0)).lines()]


def test_group_member_is_explained_by_the_first_members_node() -> None:
    lost = ON_N2.replace(state(1), state(1, online=False))
    for states in (ON_N2, lost):
        said = why(cib(SITE, nodes=3, states=states), "web")
        assert said[:2] == [
            "web runs on n2 and stays there:",
            "- as a member of site it must run with ip, which is on n2  [site]:",
        ]
        assert "only node" not in " ".join(said) and "n2 has the highest score" in said[2]


def test_node_is_the_only_one_if_all_others_are_banned() -> None:
    bans = location("a", "site", 1) + location("b", "site", 3)
    said = why(cib(SITE, bans, nodes=3, states=ON_N2), "ip")
    assert said[1] == "- n2 is the only node that can run it now:" and "keeps it off n1" in said[2]
    assert said[1] in why(cib(SITE, bans, nodes=3, states=ON_N2), "web")


def test_node_is_not_called_impossible_if_the_group_could_move_there() -> None:
    text = cib(SITE, nodes=3, states=ON_N2)
    assert why(text, "web", "n1")[0] == "web does not run on n1:"
    banned = cib(SITE, location("a", "ip", 1), nodes=3, states=ON_N2)
    assert why(banned, "web", "n1")[0] == "web cannot run on n1:"


def test_ban_of_a_colocated_resource_is_given_as_the_reason() -> None:
    bans = location("a", "web", 1) + location("b", "web", 3)
    said = why(cib(SITE, bans, nodes=3, states=ON_N2), "ip")
    assert said[1] == "- n2 is the only node that can run it and its colocated resources now:"
    assert said[2:4] == [
        "- web has to run with ip and cannot run on n1:",
        "- a location constraint keeps it off n1  [a]",
    ]


def test_stickiness_of_a_colocated_resource_is_not_called_a_preference() -> None:
    site = group("site", primitive("ip"), primitive("fs"), primitive("web", resource_stickiness="1"))
    said = why(cib(site, nodes=3, states=ON_N2), "ip")
    assert said[2] == "- +1 because fs, which runs with it, is on n2 already (resource-stickiness)  [site]"
    said = why(cib(site, location("home", "web", 2, "100"), nodes=3, states=ON_N2), "ip")
    assert said[2] == "- +101 because fs, which runs with it, prefers n2  [site]"


def test_negative_score_is_explained() -> None:
    wish = location("a", "web", 1, "-100")
    said = why(cib(primitive("web"), wish, states=state(1) + state(2, ran("web"))), "web")
    assert said[1] == "- n2 has the highest score, 0; n1 has -100, and a negative score excludes a node:"


def test_stopped_member_of_a_colocated_group_is_named() -> None:
    parts = group("parts", primitive("lock"), primitive("disk", target_role="Stopped"))
    text = cib(clone("all", parts, interleave="true") + clone("fs", primitive("mount"), interleave="true"),
               colocation("c", "fs", "all"))  # fmt: skip
    said = " ".join(why(text, "fs"))
    assert "whose member disk is stopped" in said and "its target-role is Stopped" in said
