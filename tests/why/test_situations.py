"""Explanations of common situations, compared with `golden.txt`.

The file also has the output of `crm_resource --why` for each CIB. That says whether the resource runs, and names a
cause in three situations (target-role, also of a group, and unmanaged). hashell names the cause and its CIB id in all
of them.
"""

from __future__ import annotations

import json

import pytest

from hashell.model.diagnostics import HashellError
from hashell.model.text.xml_format import parse
from hashell.model.values.dates import from_epoch
from hashell.shell.command_definitions.root import root_level
from hashell.why.explanation import Cause
from hashell.why.resources import explain_resource
from tests.stack.pengine.cibs import NOW, cib, options, primitive, ran, state
from tests.why.golden import explained, read_golden
from tests.why.situations import FENCE, Situation, situations

SITUATIONS = {situation.name: situation for situation in situations()}


@pytest.mark.parametrize("situation", SITUATIONS.values(), ids=SITUATIONS.keys())
def test_explanation_matches_the_golden_file(situation: Situation) -> None:
    ours, _ = read_golden()[situation.name]
    assert explained(situation) == ours


def causes_of(situation: Situation) -> list[Cause]:
    name, _, node = situation.ask.partition("@")
    waiting = [
        cause
        for answer in explain_resource(parse(situation.xml), name, node, from_epoch(NOW, 0)).answers
        for cause in answer.causes
    ]
    found = []
    while waiting:
        cause = waiting.pop()
        found.append(cause)
        waiting += cause.because
    return found


@pytest.mark.parametrize("situation", SITUATIONS.values(), ids=SITUATIONS.keys())
def test_every_cited_id_exists_in_the_cib(situation: Situation) -> None:
    ids = {element.get("id") for element in parse(situation.xml).iter("*")}
    assert {cause.id for cause in causes_of(situation) if cause.id} <= ids


@pytest.mark.parametrize("situation", SITUATIONS.values(), ids=SITUATIONS.keys())
def test_every_remedy_is_a_command(situation: Situation) -> None:
    root = root_level()
    for cause in causes_of(situation):
        words = cause.remedy.split()
        if not words:
            continue
        level = root
        for below in root.levels:
            if below.name == words[0]:
                level, words = below, words[1:]
                break
        command = level.command(words[0])
        assert command is not None, cause.remedy
        most = command.max_arguments()
        assert len(words) - 1 >= command.min_arguments(), cause.remedy
        assert most is None or len(words) - 1 <= most, cause.remedy


#: What a remedy does to the CIB, by situation: (element id, attribute, new value); None deletes the element.
LIFTED = {
    "ban": ("ban-web", None, None),
    "rule-ban": ("not-small", None, None),
    "target-role": ("web-m-target_role", "value", "Started"),
    "group-target-role": ("g-m-target_role", "value", "Started"),
    "colocation-stopped": ("db-m-target_role", "value", "Started"),
    "ordering-stopped": ("db-m-target_role", "value", "Started"),
    "anti-colocation": ("apart", None, None),
    "health": ("t1-instance_attributes-#health-disk", None, None),
    "standby": ("nodes-1-standby", None, None),
    "threshold": ("t1-instance_attributes-fail-count-web#monitor_0", None, None),
    "clone-max": ("cl-m-clone_max", "value", "2"),
    "maintenance-mode": ("o-maintenance-mode", None, None),
    "stop-all": ("o-stop-all-resources", None, None),
}


@pytest.mark.parametrize("name", LIFTED)
def test_changing_the_cited_element_removes_the_cause(name: str) -> None:
    """The scheduler's decision changes as well."""
    id, attribute, value = LIFTED[name]
    situation = SITUATIONS[name]
    before = [cause.id for cause in causes_of(situation)]
    assert id in before
    tree = parse(situation.xml)
    element = next(each for each in tree.iter("*") if each.get("id") == id)
    parent = element.getparent()
    assert parent is not None
    if attribute is None:
        parent.remove(element)
    else:
        element.set(attribute, str(value))
    from lxml import etree

    lifted = Situation(name, etree.tostring(tree, encoding="unicode"), situation.ask)
    assert id not in [cause.id for cause in causes_of(lifted)]
    assert explained(lifted)[0] != explained(situation)[0]


def test_json_has_the_same_causes() -> None:
    data = json.loads("\n".join(explained(SITUATIONS["colocation-stopped"], "json")))
    cause = data["answers"][0]["causes"][0]
    assert (data["resource"], cause["kind"], cause["id"]) == ("web", "colocation", "web-with-db")
    assert cause["because"][0]["remedy"] == "resource start db"


def test_xml_has_the_same_causes() -> None:
    root = parse("\n".join(explained(SITUATIONS["colocation-stopped"], "xml")))
    assert root.tag == "explanation" and root.get("resource") == "web"
    cause = root.find("answers/answer/causes/cause")
    assert cause is not None and (cause.get("kind"), cause.get("id")) == ("colocation", "web-with-db")
    assert root.xpath("answers/answer/causes/cause/because/cause/@remedy") == ["resource start db"]


@pytest.mark.parametrize(("ask", "said"), [("wob", "there is no resource 'wob'"), ("web@n9", "there is no node 'n9'")])
def test_unknown_resource_or_node_is_refused(ask: str, said: str) -> None:
    with pytest.raises(HashellError) as caught:
        explained(Situation("unknown", cib(primitive("web")), ask))
    assert said in str(caught.value.diagnostics[0])


@pytest.mark.parametrize("name", ["addresss", "zzz"])
def test_hint_for_an_unknown_resource_includes_group_members(name: str) -> None:
    with pytest.raises(HashellError) as caught:
        explained(Situation("unknown", cib(f'<group id="web">{primitive("address")}</group>'), name))
    assert "address" in caught.value.diagnostics[0].hint


def test_resource_taken_over_before_fencing_is_reported_as_running() -> None:
    both = state(1, ran("web"), online=False) + state(2, ran("web"))
    text = cib(primitive("web") + FENCE, states=both, config=options(stonith_enabled="true"))
    assert explain_resource(parse(text), "web", now=from_epoch(NOW)).lines()[0] == "web already runs on n2."
