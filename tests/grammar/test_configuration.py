"""The working copy: ids, containers, side effects, and show -> load -> show as a fixed point."""

from __future__ import annotations

import copy

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from lxml import etree

from hashell.grammar.configuration import Configuration
from hashell.grammar.edit.objects import delete, erase, rename
from hashell.grammar.edit.operations import add_monitor
from hashell.grammar.edit.statements import Mode, apply_statements
from hashell.grammar.id_store import IdStore
from hashell.grammar.parse.parser import CrmParser
from hashell.grammar.selectors import select
from hashell.model.diagnostics import HashellError
from tests.conformance import crm_vectors
from tests.grammar.working_copies import PARSER, config, load, reloaded


def test_ids_follow_the_specification() -> None:
    made = config(
        "primitive p Dummy params a=1 params b=2 op monitor interval=10s op monitor interval=10s role=Promoted"
    )
    ids = [e.get("id") for e in made.get("p").iter() if e.get("id")]
    assert ids == [
        "p",
        "p-instance_attributes",
        "p-instance_attributes-a",
        "p-instance_attributes-0",
        "p-instance_attributes-0-b",
        "p-monitor-10s",
        "p-monitor-10s-0",
    ]


def test_update_keeps_ids_of_matching_elements() -> None:
    made = load(config("primitive p Dummy params $id=mine a=1"), "primitive p Dummy params a=2 c=3")
    assert [e.get("id") for e in made.get("p").iter("instance_attributes")] == ["mine"]


def test_id_store_generates_unique_valid_ids() -> None:
    store = IdStore(["x", "x-0"])
    assert store.new("x") == "x-1"
    assert store.new("a#b") == "a.b"


def test_member_removed_from_a_group_becomes_a_top_level_resource() -> None:
    made = load(config("primitive a Dummy\nprimitive b Dummy\ngroup g a b"), "group g a")
    assert [e.get("id") for e in made.section("resources")] == ["g", "b"]


def test_failed_load_changes_nothing() -> None:
    made = config("primitive a Dummy")
    before = etree.tostring(made.root)
    with pytest.raises(HashellError):
        load(made, "primitive b Dummy\ngroup g b nosuch")
    assert etree.tostring(made.root) == before


def test_new_container_takes_constraints_over() -> None:
    made = load(config("primitive a Dummy\nprimitive z Dummy\norder o a z\ncolocation c inf: a z"), "group g a z")
    assert made.find("o") is None and made.find("c") is None
    made = load(config("primitive a Dummy\nlocation l a 5: node1"), "clone k a")
    assert made.get("l").get("rsc") == "k"


def test_delete_removes_dangling_references() -> None:
    made = config(
        "primitive a Dummy\nprimitive b Dummy\nprimitive c Dummy\norder o a b c\nlocation l a 1: node1\ntag t a"
    )
    delete(made, ["a"])
    assert made.find("l") is None and made.find("t") is None
    assert (made.get("o").get("first"), made.get("o").get("then")) == ("b", "c")
    assert len(made.notes) == 3


@pytest.mark.parametrize("names", [["g"], ["k"], ["k", "g"], ["g", "k"]])
def test_constraints_of_a_deleted_container_move_to_its_member(names: list[str]) -> None:
    made = config(
        "primitive a Dummy\nprimitive b Dummy\nprimitive x Dummy\ngroup g a b\nclone k g\n"
        "location l k 100: node1\ncolocation c inf: x k\norder o k x\nrsc_ticket t tick: k\n"
        "order s [ k x ] b"
    )
    delete(made, names)
    heir = "g" if names == ["k"] else "a"
    assert [made.get(i).get(key) for i, key in (("l", "rsc"), ("c", "with-rsc"), ("o", "first"), ("t", "rsc"))] == [
        heir
    ] * 4
    assert [ref.get("id") for ref in made.get("s").iter("resource_ref")] == [heir, "x", "b"]


def test_deleting_the_last_member_deletes_its_group_and_clone() -> None:
    made = config("primitive a Dummy\ngroup g a\nclone k g\nlocation l k 100: node1")
    delete(made, ["a"])
    assert not len(made.section("resources")) and made.find("l") is None


def test_rename_follows_every_reference() -> None:
    made = config(
        "primitive a stonith:x\nprimitive b Dummy\norder o a b\ntag t a b\nfencing_topology node1: a\n"
        "rsc_template q Dummy\nprimitive u @q\nrole watch read ref:a write meta:a:target-role"
    )
    rename(made, "a", "n")
    assert "read ref:n" in made.show() and "write meta:n:target-role" in made.show()
    rename(made, "q", "r")
    assert made.get("o").get("first") == "n"
    assert "tag t n b" in made.show() and "fencing_topology n" in made.show() and "primitive u @r" in made.show()


def test_dangling_id_ref_is_refused() -> None:
    with pytest.raises(HashellError, match="reference not found: nosuch"):
        config("primitive a Dummy params $id-ref=nosuch")


def test_unknown_xml_is_kept_and_shown() -> None:
    made = config(
        'primitive p Dummy\nxml <rsc_location id="l" rsc="p"><rule id="r" score="1" boolean-op="or">'
        '<rule id="q" boolean-op="and" score="0"><expression id="e" attribute="a" operation="defined"/>'
        "</rule>"
        '<expression id="f" attribute="b" operation="defined"/></rule></rsc_location>'
    )
    assert 'xml <rsc_location id="l" rsc="p"> \\\n  <rule id="r"' in made.show()
    assert reloaded(made.show()) == made.show()


def test_comments_survive_even_with_dashes() -> None:
    made = config("# use --force, or -\n# twice\nprimitive a Dummy")
    assert made.show().splitlines()[1:3] == ["# use --force, or -", "# twice"]
    assert reloaded(made.show()) == "\n".join(made.show().splitlines())


def test_objects_are_selected_by_type_tag_relation_and_pattern() -> None:
    made = config("primitive a Dummy\nprimitive b Dummy\ngroup g a\nlocation l g 1: node1\ntag t a l")

    def names(*specs: str) -> list[str | None]:
        return [e.get("id") for e in select(made, list(specs)) or []]

    assert names("type:primitive") == ["b", "a"]
    assert names("tag:t") == ["a", "l"]
    assert names("related:a") == ["a", "g", "t"]
    assert names("type:primitive", "and", "b") == ["b"]
    assert sorted(map(str, names("?"))) == ["a", "b", "g", "l", "t"]
    with pytest.raises(HashellError, match="did you mean"):
        names("aa")


def test_show_is_a_fixed_point_for_every_recorded_cib() -> None:
    checked = 0
    for case in crm_vectors.load().values():
        made = Configuration(etree.fromstring(case["cib.xml"], etree.XMLParser(remove_blank_text=True)), parser=PARSER)
        if made.schema != "pacemaker-4.0" or b"id-ref" in etree.tostring(made.root):
            continue
        shown = made.show(reveal=True)
        again = Configuration(copy.deepcopy(made.root), parser=PARSER)
        erase(again)
        load(again, shown)
        assert again.show(reveal=True) == shown.replace("=Master", "=Promoted").replace("=Slave", "=Unpromoted")
        checked += 1
    assert checked > 300


NAMES = st.sampled_from(["a", "b", "c", "d"])
LETTERS = st.characters(blacklist_categories=("Cs", "Cc", "Zl", "Zp", "Zs"), blacklist_characters="\\")
VALUES = st.text(LETTERS, max_size=8)
PAIRS = st.dictionaries(st.sampled_from(["p1", "p2", "x-y"]), VALUES, max_size=3)


@settings(max_examples=60)
@given(st.dictionaries(NAMES, PAIRS, min_size=1), st.lists(st.tuples(NAMES, NAMES), max_size=3), PAIRS)
def test_text_survives_a_round_trip(
    params: dict[str, dict[str, str]], pairs: list[tuple[str, str]], meta: dict[str, str]
) -> None:
    from hashell.grammar.render.quoting import name_value

    lines = [
        " ".join([f"primitive {n} Dummy", *(["params"] if v else []), *(name_value(k, x) for k, x in v.items())])
        for n, v in params.items()
    ]
    lines += [
        f"order o{i} Mandatory: {a} {b}" for i, (a, b) in enumerate(pairs) if a in params and b in params and a != b
    ]
    if meta:
        lines.append(" ".join(["rsc_defaults", *(name_value(k, v) for k, v in meta.items())]))
    made = config("\n".join(lines))
    assert reloaded(made.show(reveal=True)) == made.show(reveal=True)
    for name, values in params.items():
        found = {p.get("name"): p.get("value") for p in made.get(name).iter("nvpair")}
        assert found == values


def test_comment_before_a_cluster_wide_fencing_topology_is_kept() -> None:
    from hashell.grammar.edit.statements import Mode, apply_statements

    config = Configuration(
        etree.fromstring(
            '<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes><node id="1" uname="n1"/></nodes>'
            "<resources/><constraints/></configuration></cib>"
        )
    )
    apply_statements(config, CrmParser().parse_text("# how to fence\nfencing_topology f1\n").check(), Mode.UPDATE)
    assert "# how to fence\nfencing_topology f1" in config.show()


def test_defaults_with_an_agent_rule_stay_in_their_section() -> None:
    """A rule on agents is valid in both defaults sections, so the shown XML must include the section."""
    made = config("primitive p Dummy")
    section = etree.SubElement(made.configuration, "op_defaults")
    section.append(
        etree.fromstring(
            '<meta_attributes id="d"><rule id="r" score="INFINITY"><rsc_expression id="e" class="ocf"/></rule>'
            '<nvpair id="n" name="timeout" value="6s"/></meta_attributes>'
        )
    )
    text = made.show()
    assert "xml <op_defaults>" in text
    again = config(text)
    assert again.show() == text
    assert again.root.xpath("configuration/op_defaults/meta_attributes/@id") == ["d"]
    assert not again.root.xpath("configuration/rsc_defaults")


def test_characters_invalid_in_xml_are_removed_from_a_comment() -> None:
    made = config("# a\x01b\nprimitive p Dummy")
    assert "# ab\n" in made.show()


REFERRING = """\
primitive p Dummy meta $id=shared priority=1 operations $id=often op monitor interval=10s timeout=20s
primitive q Dummy operations $id-ref=often
node node1 attributes $id-ref=shared
"""


def test_set_reference_gets_no_children() -> None:
    made = load(config(REFERRING.splitlines()[0]), "clone c p meta $id-ref=shared", Mode.CREATE)
    found = made.get("c").findall("meta_attributes")
    assert [(dict(e.items()), len(e)) for e in found] == [({"id-ref": "shared"}, 0)]
    assert "meta $id-ref=shared" in made.show([made.get("c")])


def test_adding_a_monitor_to_referenced_operations_is_refused() -> None:
    made = config("\n".join(REFERRING.splitlines()[:2]))
    before = made.show()
    with pytest.raises(HashellError, match="uses the shared list often"):
        add_monitor(made, "q", "30s")
    assert made.show() == before


def test_node_attribute_goes_into_a_new_set_beside_a_reference() -> None:
    made = config()
    node = made.get("node1")
    etree.SubElement(node, "instance_attributes", {"id-ref": "elsewhere"})
    load_node = PARSER.parse_text("node node1 attributes rack=7").check()
    etree.SubElement(etree.SubElement(made.section("crm_config"), "x"), "instance_attributes", id="elsewhere")
    apply_statements(made, load_node, Mode.CREATE)
    assert [len(e) for e in made.get("node1").findall("instance_attributes")] == [0, 1]


@pytest.mark.parametrize(("feature_set", "name"), [("3.20.0", "stonith-enabled"), ("3.20.5", "fencing-enabled")])
def test_option_is_stored_under_the_name_that_the_feature_set_uses(feature_set: str, name: str) -> None:
    made = config()
    made.root.set("crm_feature_set", feature_set)
    load(made, "property stonith-enabled=false")
    assert [pair.get("name") for pair in made.root.iter("nvpair")] == [name]
    assert made.query.options().get("stonith-enabled") == "false"
