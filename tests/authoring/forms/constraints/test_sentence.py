"""Editing constraints as sentences: the choices in each slot, their effects and the resulting statement."""

from __future__ import annotations

import pytest

from hashell.authoring.forms.constraints.sentence import MORE, Sentence, load_sentence, new_sentence
from hashell.grammar.configuration import Configuration
from hashell.grammar.constraint_text.descriptions import sentence
from hashell.model.diagnostics import HashellError
from tests.grammar.constraint_text.constraints import configured, recorded

TEXT = """\
node 1: node1 attributes site=berlin
node 2: node2 attributes site=paris
primitive web Dummy
primitive app Dummy
primitive db ocf:pacemaker:Stateful
clone db-clone db meta promotable=true
# the web needs its data
colocation web-with-db inf: web db-clone:Promoted
order web-after-db db-clone:promote web:start
location web-here web 100: node1
location web-by-day web rule 50: site eq berlin and date spec hours=9-16
xml <rsc_colocation id="app-with-web" rsc="app" with-rsc="web" score="INFINITY" influence="false"/>
"""


@pytest.fixture
def config() -> Configuration:
    return configured(TEXT)


def told(rule: Sentence) -> list[str]:
    """Return the pieces of the sentence, with slots in brackets."""
    return [f"[{piece.text}]" if piece.slot else piece.text for piece in rule.pieces]


def test_constraint_is_shown_as_a_sentence_with_slots(config: Configuration) -> None:
    rule = load_sentence(config, "web-with-db")
    assert rule is not None
    assert told(rule) == ["[web]", "[runs with]", "[db-clone]", "[where it is promoted]", "[always]", "[+]"]
    assert rule.about == "web runs with db-clone where it is promoted"


def test_unedited_sentence_gives_the_original_statement(config: Configuration) -> None:
    rule = load_sentence(config, "web-with-db")
    assert rule is not None
    assert rule.statement() == "# the web needs its data\ncolocation web-with-db inf: web db-clone:Promoted"


def test_object_that_a_sentence_cannot_represent_has_no_form(config: Configuration) -> None:
    assert load_sentence(config, "app-with-web") is None
    assert sentence(config.get("app-with-web")) == "app runs with web (influence=false)"
    assert load_sentence(config, "web") is None


def test_score_help_names_the_resource_stickiness() -> None:
    group = "primitive own Dummy meta resource-stickiness=200\ngroup all app own\n"
    config = configured(f"{TEXT}rsc_defaults resource-stickiness=1\n{group}")
    for name, points in (("web", "1"), ("own", "200"), ("all", "201"), ("/w.*/", "1")):
        rule = new_sentence(config, name).with_value("relation", "prefers")
        assert f"moves for more than {points}, its resource-stickiness" in rule.slot("points").about


def test_incomplete_sentence_reports_the_missing_slot(config: Configuration) -> None:
    rule = new_sentence(config, "app")
    assert rule.faults() == {"2.resources": "with resource is missing"}
    with pytest.raises(HashellError, match="is missing"):
        rule.statement()
    assert rule.with_value("2.resources", "web").statement() == "colocation app-with-web-2 inf: app web"


def test_id_is_derived_from_the_resources_until_the_user_sets_one(config: Configuration) -> None:
    rule = new_sentence(config, "app").with_value("2.resources", "db-clone")
    assert rule.values["id"] == "app-with-db-clone"
    named = rule.with_value("id", "mine").with_value("2.resources", "web")
    assert named.statement() == "colocation mine inf: app web"


@pytest.mark.parametrize(
    ("relation", "statement"),
    [("apart", "colocation web-with-db -inf: web db-clone:Promoted"), ("after", "order web-with-db db-clone web")],
)
def test_changing_the_relation_keeps_the_resources(config: Configuration, relation: str, statement: str) -> None:
    rule = load_sentence(config, "web-with-db")
    assert rule is not None
    assert rule.with_value("relation", relation).statement().splitlines()[-1] == statement


def test_changing_the_first_action_keeps_the_then_action(config: Configuration) -> None:
    rule = new_sentence(config, "web", "after").with_value("1.resources", "db-clone").with_value("id", "o")
    promoted = rule.with_value("1.action", "promote")
    assert told(rule)[:2] == told(promoted)[:2] == ["[web]", "[starts]"]
    assert promoted.statement() == "order o db-clone:promote web:start"
    as_it_was = configured(TEXT + "order both db-clone:promote app\n")
    both = load_sentence(as_it_was, "both")
    assert both is not None and told(both)[:2] == ["[app]", "[is promoted]"]
    assert both.with_value("1.action", "stop").statement() == "order both db-clone:stop app:promote"
    longer = both.with_value(MORE, "others").with_value("3.resources", "web")
    assert longer.statement() == "order both db-clone:promote app:promote web"


def test_location_converts_between_a_node_and_a_rule(config: Configuration) -> None:
    rule = load_sentence(config, "web-here")
    assert rule is not None
    by_site = (
        rule.with_value("where", "nodes where").with_value("if1.attribute", "site").with_value("if1.value", "paris")
    )
    assert by_site.statement() == "location web-here web rule 100: site eq paris"
    assert by_site.with_value("where", "node2").statement() == "location web-here web 100: node2"
    assert rule.with_value(MORE, "times").statement() == (
        "location web-here web rule 100: #uname eq node1 and date spec hours=9-16"
    )


def test_conditions_can_be_added_and_removed(config: Configuration) -> None:
    rule = load_sentence(config, "web-by-day")
    assert rule is not None
    more = rule.with_value(MORE, "or").with_value("if3.attribute", "standby").with_value("if3.test", "not_defined")
    assert more.statement().endswith("site eq berlin or date spec hours=9-16 or not_defined standby")
    assert rule.with_value("if1.attribute", "").statement().endswith("rule 50: date spec hours=9-16")


def test_additional_resources_create_resource_sets(config: Configuration) -> None:
    rule = new_sentence(config, "web", "after").with_value("1.resources", "db-clone")
    longer = rule.with_value(MORE, "others").with_value("3.resources", "app")
    assert longer.with_value("id", "o").statement() == "order o db-clone web app"
    assert longer.with_value("3.resources", "").with_value("id", "o").statement() == "order o db-clone web"
    both = (
        new_sentence(config, "web app")
        .with_value("2.resources", "db-clone")
        .with_value("1.how", "any")
        .with_value("id", "c")
    )
    assert both.statement() == "colocation c inf: ( web app ) db-clone"


@pytest.mark.parametrize(
    ("slot", "value", "fault"),
    [
        ("1.resources", "nobody", "cannot be 'nobody'"),
        ("1.resources", "db-clone", "cannot depend on itself"),
        ("points", "1oo", "cannot be '1oo'"),
        ("id", "1st", "cannot be '1st'"),
    ],
)
def test_invalid_slot_value_is_refused(config: Configuration, slot: str, value: str, fault: str) -> None:
    rule = load_sentence(config, "web-with-db")
    assert rule is not None
    with pytest.raises(HashellError, match=fault):
        rule.with_value(slot, value).statement()


def test_slots_offer_the_configured_nodes_attributes_and_values(config: Configuration) -> None:
    rule = load_sentence(config, "web-by-day")
    assert rule is not None
    assert [choice.value for choice in rule.slot("if1.value").choices] == ["berlin", "paris"]
    assert "site" in [choice.value for choice in rule.slot("if1.attribute").choices]
    assert [choice.value for choice in rule.slot("where").choices] == ["node1", "node2", "nodes where"]


def test_every_recorded_constraint_is_editable_unless_shown_as_xml() -> None:
    for name, config in recorded():
        for element in config.section("constraints"):
            ident = element.get("id", "")
            rule = load_sentence(config, ident)
            shown = config.text_of(element, config.style(reveal=True))
            assert (rule is None) == shown.startswith("xml "), name
            if rule is not None:
                assert not rule.faults(), name
                assert [rule.slot(piece.slot) for piece in rule.pieces if piece.slot], name
                assert all(rule.slot(piece.slot).about for piece in rule.pieces if piece.slot), name


def test_node_preference_defaults_to_a_score_of_100(config: Configuration) -> None:
    assert new_sentence(config, "app").with_value("relation", "prefers").values["points"] == "100"


def test_resource_slot_offers_the_other_resources_with_fence_devices_last() -> None:
    config = configured("primitive power stonith:fence_ipmilan\nprimitive web Dummy\nprimitive vip Dummy")
    rule = new_sentence(config, "web")
    assert [choice.value for choice in rule.offered("2.resources")] == ["vip", "power"]


def test_group_and_its_members_are_not_offered_for_each_other() -> None:
    config = configured("primitive a Dummy\nprimitive b Dummy\nprimitive c Dummy\ngroup g a b")
    assert [choice.value for choice in new_sentence(config, "g").offered("2.resources")] == ["c"]
    assert {choice.value for choice in new_sentence(config, "a").offered("2.resources")} == {"b", "c"}
    assert new_sentence(config, "web", "after").values["id"] == "web-after"
