"""How each front end treats a CIB that violates its schema. A lab test compares the table with Pacemaker's."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.schema import is_valid
from hashell.model.schema.tolerance import simulate_refuses, sort_violations, tools_refuse, verify_refuses

_CIB = """<cib validate-with="{schema}" epoch="1" admin_epoch="0" num_updates="0"><configuration><crm_config/>
<nodes>{nodes}</nodes><resources><primitive id="d" class="ocf" provider="pacemaker" type="Dummy"/>
<primitive id="e" class="lsb" type="x"/>{resources}</resources><constraints>{constraints}</constraints>{other}
</configuration></cib>"""
_RULE = '<rsc_location id="l" rsc="d"><rule id="r" score="5">{}</rule></rsc_location>'
_PRIMITIVE = '<primitive id="q" class="lsb" type="x">{}</primitive>'
_OP = _PRIMITIVE.format('<operations><op id="o" name="start" {}/></operations>')
_DEFINED = '<expression id="x" attribute="a" operation="defined"/>'
_FRONT_ENDS = {"simulate": simulate_refuses, "verify": verify_refuses, "tools": tools_refuse}


def build(schema: str, part: str) -> etree._Element:
    """Return a CIB with `part` in the section to which it belongs."""
    sections = dict.fromkeys(("nodes", "resources", "constraints", "other"), "")
    tag = etree.fromstring(part).tag
    if tag in ("primitive", "master", "bundle"):
        sections["resources"] = part
    elif tag in ("rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket"):
        sections["constraints"] = part
    else:
        sections["nodes" if tag == "node" else "other"] = part
    return etree.fromstring(_CIB.format(schema=f"pacemaker-{schema}", **sections))


def list_refusing(cib: etree._Element) -> set[str]:
    """Return the front ends that refuse a CIB, after checking that the CIB manager accepts it and the others warn."""
    assert is_valid(cib)
    verdicts = {name: sort_violations(cib, refuses) for name, refuses in _FRONT_ENDS.items()}
    assert all(refused or tolerated for refused, tolerated in verdicts.values())
    return {name for name, (refused, _) in verdicts.items() if refused}


@pytest.mark.parametrize(
    "part",
    [
        '<rsc_order id="l" first="d" then="e" kind="Whatever"/>',
        '<rsc_order id="l" first="d" then="e" first-action="dance"/>',
        '<rsc_order id="l" first="d" then="e" symmetrical="perhaps"/>',
        '<rsc_order id="l" first="d"/>',
        '<rsc_order id="l"><resource_set id="s"/></rsc_order>',
        '<rsc_order id="l" first="d"><resource_set id="s"><resource_ref id="d"/></resource_set></rsc_order>',
        '<rsc_colocation id="l" rsc="d" with-rsc="e" score="5" rsc-role="Boss"/>',
        '<rsc_ticket id="l" rsc="d" ticket="t" loss-policy="cry"/>',
        '<rsc_location id="l" rsc="d" node="n"/>',
        '<rsc_location id="l" node="n" score="1"/>',
        '<rsc_location id="l" rsc="d" rsc-pattern="e" node="n" score="1"/>',
        _RULE.format('<expression id="x" operation="eq" value="b"/>'),
        _RULE.format('<date_expression id="x" operation="gt"/>'),
        '<primitive id="q" class="ocf" type="Dummy"/>',
        '<primitive id="q" class="weird" type="Dummy"/>',
        _OP.format(""),
        _OP.format('interval="0" on-fail="explode"'),
        '<node id="1" uname="n" type="normal"/>',
    ],
)
def test_every_front_end_refuses_unless_validation_is_off(part: str) -> None:
    cib = build("3.10", part)
    assert list_refusing(cib) == set(_FRONT_ENDS)
    cib.set("validate-with", "none")
    assert sort_violations(cib, simulate_refuses) == ([], [])


@pytest.mark.parametrize(
    ("schema", "part", "refusing"),
    [
        ("3.9", '<rsc_colocation id="c" rsc="d" with-rsc="e" score="1" with-rsc-rol="Promoted"/>', "verify tools"),
        ("2.10", '<rsc_order id="l" first="d" then="e" kind="Whatever"/>', "verify tools"),
        ("4.0", '<primitive id="q" class="upstart" type="x"/>', "verify tools"),
        ("4.0", f'<master id="m">{_PRIMITIVE.format("")}</master>', "verify"),
        ("4.0", _PRIMITIVE.format('<meta_attributes id="m"><nvpair id="n" name="a"/></meta_attributes>'), "verify"),
        ("3.3", _OP.format('interval="0" on-fail="demote"'), "tools"),
        ("3.9", _OP.format('interval="0" requires="quorum"'), ""),
        ("3.8", f'<rsc_location id="l" rsc="d"><rule id="r">{_DEFINED}</rule></rsc_location>', ""),
        ("4.0", '<node id="1" uname="n" type="ping"/>', ""),
        ("4.0", '<op_defaults><instance_attributes id="i"/></op_defaults>', ""),
        ("4.0", '<op_defaults><meta_attributes id="m"><nvpair id="n" name="can_fail" value="1"/></meta_attributes>'
         "</op_defaults>", ""),
    ],
)  # fmt: skip
def test_front_end_that_has_accepted_a_violation_only_warns(schema: str, part: str, refusing: str) -> None:
    assert list_refusing(build(schema, part)) == set(refusing.split())


@pytest.mark.parametrize(
    ("schema", "part"),
    [
        ("3.9", f'<rsc_location id="l" rsc="d"><rule id="r" score="1" role="started">{_DEFINED}</rule></rsc_location>'),
        ("4.0", '<rsc_location id="m" rsc="d" node="n" score="1" role="Master"/>'),
        ("3.10", '<rsc_order id="l" first="d" then="e" kind="Serialize" then-action="promote"/>'),
        ("3.10", '<rsc_colocation id="c" rsc="d" with-rsc="e" score="1" influence="perhaps"/>'),
        ("3.10", '<fencing-topology><fencing-level id="f" target="n" index="10" devices="d"/></fencing-topology>'),
        ("2.10", '<node id="1" uname="n" type="normal"/>'),
    ],
)
def test_valid_cib_has_no_violation(schema: str, part: str) -> None:
    assert sort_violations(build(schema, part), tools_refuse) == ([], [])


@pytest.mark.parametrize(
    "part",
    [
        '<node id="1" uname="n"><meta_attributes id="m"/><description/></node>',
        '<bundle id="b"><docker><anything/></docker><utilization id="u"/></bundle>',
        '<rsc_ticket id="t" ticket="t"><lifetime/></rsc_ticket>',
        _RULE.format('<date_expression operation="neq"/>'),
        _PRIMITIVE.format('<operations><op id-ref="d"/></operations>'),
        "<master/>",
    ],
)
def test_cib_manager_accepts_what_older_nodes_accept_although_no_schema_does(part: str) -> None:
    assert is_valid(build("4.0", part))
