"""Configurations written for Pacemaker 1.x load in their current form."""

import shlex
from pathlib import Path

import pytest
from lxml import etree

from tests.support.hashellcommand import CIB, Hashell

OLD = """\
primitive db ocf:pacemaker:Stateful op monitor interval=10s role=Master
monitor db:Slave 11s
primitive addr ocf:pacemaker:Dummy op monitor interval=10s
ms db-set db meta master-max="1" master-node-max="1" target-role="Master"
colocation together inf: addr db-set:Master
order in-turn inf: db-set:promote addr:start
property expected-quorum-votes=2 cluster-infrastructure="classic openais (with plugin)" no_quorum_policy=ignore
property default-resource-stickiness=100 is-managed-default=true default-action-timeout=60s stonith-enabled=false
"""


def read_pairs(cib_file: Path, parent: str) -> dict[str, str]:
    return {pair.get("name"): pair.get("value") for pair in etree.parse(cib_file).iterfind(f".//{parent}/*/nvpair")}


@pytest.mark.parametrize("route", ["update", "push", "replace", "script", "arguments"])
def test_an_old_configuration_is_converted(hashell: Hashell, cib_file: Path, route: str) -> None:
    if route == "arguments":
        results = [hashell("configure", *shlex.split(line)) for line in OLD.splitlines()]
    else:
        results = [hashell("configure", *([] if route == "script" else ["load", route, "-"]), stdin=OLD)]
    assert not any(result.code for result in results), results
    assert read_pairs(cib_file, "clone") == {
        "promotable": "true", "promoted-max": "1", "promoted-node-max": "1", "target-role": "Promoted",
    }  # fmt: skip
    assert read_pairs(cib_file, "crm_config") == {"stonith-enabled": "false", "no-quorum-policy": "ignore"}
    assert read_pairs(cib_file, "rsc_defaults") == {"resource-stickiness": "100", "is-managed": "true"}
    assert read_pairs(cib_file, "op_defaults") == {"timeout": "60s"}
    assert etree.parse(cib_file).xpath("//@role | //@with-rsc-role") == ["Promoted", "Unpromoted", "Promoted"]
    notes = "".join(result.out for result in results)
    assert (notes.count("converted"), notes.count("left out")) == (11, 2)


def test_check_reports_conversions_with_their_place(hashell: Hashell) -> None:
    result = hashell("check", "-", stdin=OLD)
    assert result.code == 0 and ":4:19: note" in result.out


def test_a_moved_property_keeps_other_defaults(hashell: Hashell, cib_file: Path) -> None:
    hashell("configure", "rsc_defaults", "priority=2", "resource-stickiness=1")
    hashell("configure", "filter", "sed 's/$/ default-resource-stickiness=7/'", "cib-bootstrap-options")
    assert read_pairs(cib_file, "rsc_defaults") == {"priority": "2", "resource-stickiness": "7"}


def test_the_current_name_takes_precedence(hashell: Hashell, cib_file: Path) -> None:
    text = "rsc_defaults resource-stickiness=1\nproperty default-resource-stickiness=7 batch-limit=3 batch_limit=4"
    assert hashell("configure", "load", "update", "-", stdin=text).out.count("left out") == 2
    assert read_pairs(cib_file, "rsc_defaults") == {"resource-stickiness": "1"}
    assert read_pairs(cib_file, "crm_config")["batch-limit"] == "3"


@pytest.mark.parametrize(
    "pair", ["cluster-infrastructure=openais", "notification-agent=/x", "default_action_timeout=5"]
)
def test_properties_that_schema_3_forbids_are_not_stored(hashell: Hashell, cib_file: Path, pair: str) -> None:
    cib_file.write_text(CIB.replace("pacemaker-4.0", "pacemaker-3.9"))
    result = hashell("configure", "load", "update", "-", stdin=f"property {pair}")
    assert result.code == 0 and pair.partition("=")[0] in result.out + result.err
    assert read_pairs(cib_file, "crm_config") == {"stonith-enabled": "false"}


def test_a_property_under_a_rule_does_not_become_unconditional(hashell: Hashell, cib_file: Path) -> None:
    result = hashell("configure", stdin="property p: rule date lt 2040-01-01 default-resource-stickiness=1")
    assert result.code == 1 and "rsc_defaults" in result.err and cib_file.read_text() == CIB


@pytest.mark.parametrize("start", ['rsc_order first="a" then="b"', 'rsc_colocation rsc="a" with-rsc="b" score="1"'])
def test_a_lifetime_does_not_block_commits(hashell: Hashell, cib_file: Path, start: str) -> None:
    hashell("configure", stdin="primitive a ocf:pacemaker:Dummy\nprimitive b ocf:pacemaker:Dummy")
    rule = '<rule id="r" score="0"><date_expression id="d" operation="lt" end="2040-01-01"/></rule>'
    section = f'<constraints><{start} id="c"><lifetime>{rule}</lifetime></{start.split()[0]}></constraints>'
    cib_file.write_text(cib_file.read_text().replace("-4.0", "-3.9").replace("<constraints/>", section))
    assert hashell("-F", "configure", "property", "maintenance-mode=true").code == 0
    assert read_pairs(cib_file, "crm_config")["maintenance-mode"] == "true" and "<lifetime>" in cib_file.read_text()


def test_stored_old_forms_are_schema_faults_only_in_new_schemas(hashell: Hashell, cib_file: Path) -> None:
    cib_file.write_text(CIB.replace("-4.0", "-3.0"))
    assert hashell("-F", "configure", "load", "update", "-", stdin=OLD).code == 0
    cib_file.write_text(cib_file.read_text().replace("-3.0", "-4.0"))
    errors = hashell("configure", "verify").err
    assert "<master> in <resources> is not part" in errors


DUMMY = "primitive a ocf:pacemaker:Dummy"
TWO_RULES = "rule 5: #uname eq node1 rule -inf: not_defined pingd"


@pytest.mark.parametrize(
    ("old", "current"),
    [
        ("node node1:normal", "node node1"),
        ("primitive a ocf::pacemaker:Dummy", DUMMY),
        (f"{DUMMY} op monitor depth=0 interval=10", f"{DUMMY} op monitor interval=10 depth=0"),
        (f"{DUMMY} op start requires=quorum timeout=30", f"{DUMMY} meta requires=quorum op start timeout=30"),
        (f"{DUMMY} op stop requires=nothing", f"{DUMMY} op stop"),
        (f"{DUMMY} meta requires=quorum op start requires=nothing", f"{DUMMY} meta requires=quorum op start"),
        ("order o advisory: b c", "order o Optional: b c"),
        (
            f"location l {{ b c }} {TWO_RULES}",
            "location l { b c } rule 5: #uname eq node1\nlocation l-part2 { b c } rule -inf: not_defined pingd",
        ),
    ],
)
def test_an_old_form_equals_the_current_one_even_if_reloaded(
    hashell: Hashell, cib_file: Path, old: str, current: str
) -> None:
    def load(text: str, method: str) -> str:
        others = "property stonith-enabled=false\nprimitive b ocf:pacemaker:Dummy\nprimitive c ocf:pacemaker:Dummy\n"
        result = hashell("configure", "load", method, "-", stdin=others + text)
        assert result.code == 0, result
        return hashell("configure", "show").out

    expected = load(current, "push")
    cib_file.write_text(CIB)
    assert load(old, "push") == load(old, "update") == expected


def test_splitting_a_location_replaces_no_other_constraint(hashell: Hashell) -> None:
    other, split = "location l-part2 /b/ 1: node1\n", f"{DUMMY}\nlocation l a {TWO_RULES}"
    assert "l-part2 is in use" in hashell("configure", "load", "update", "-", stdin=other + split).err
    assert hashell("configure", stdin=other).code == 0
    assert "l-part2 is in use" in hashell("configure", "load", "update", "-", stdin=split).err


def test_reloading_does_not_activate_a_stored_requires(hashell: Hashell, cib_file: Path) -> None:
    hashell("configure", stdin=f"{DUMMY} op start fake=nothing")
    cib_file.write_text(cib_file.read_text().replace("fake", "requires"))
    shown = hashell("configure", "show").out
    assert "requires=nothing" in shown and hashell("configure", "load", "push", "-", stdin=shown).code == 0
    assert hashell("configure", "show").out == shown


def test_resource_meta_accepts_former_names(hashell: Hashell, cib_file: Path) -> None:
    hashell("configure", stdin=OLD)
    hashell("resource", "meta", "db-set", "set", "master-max", "2")
    assert read_pairs(cib_file, "clone")["promoted-max"] == "2" and "master-max" not in cib_file.read_text()
    assert hashell("resource", "meta", "db-set", "show", "master-max").out == "2\n"
