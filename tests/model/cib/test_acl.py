"""ACL enforcement for CIB reads and changes."""

from __future__ import annotations

import pytest

from hashell.model.cib import acl
from hashell.model.cib.document import CallOption, Rc
from hashell.model.cib_requests.processing import CibRequest, RequestContext, perform, perform_query
from hashell.model.text.xml_format import compact, parse

ACLS = (
    '<acls><acl_role id="operator"><acl_permission id="p1" kind="read" xpath="/cib"/>'
    '<acl_permission id="p2" kind="write" object-type="nvpair" reference="a-role"/>'
    '<acl_permission id="p3" kind="deny" xpath="//nvpair[@name=\'password\']"/></acl_role>'
    '<acl_role id="editor"><acl_permission id="p4" kind="write" xpath="//resources"/></acl_role>'
    '<acl_role id="spy"><acl_permission id="p5" kind="read" reference="b"/></acl_role>'
    '<acl_target id="joe"><role id="operator"/></acl_target>'
    '<acl_target id="x" name="ann"><role id="editor"/></acl_target>'
    '<acl_group id="spies"><role id="spy"/></acl_group></acls>'
)
CIB = (
    '<cib crm_feature_set="3.20.0" validate-with="pacemaker-4.0" epoch="1" num_updates="0" admin_epoch="0">'
    '<configuration><crm_config><cluster_property_set id="o"><nvpair id="e" name="enable-acl" value="true"/>'
    '</cluster_property_set></crm_config><nodes/><resources><primitive id="a" class="ocf" type="D">'
    '<meta_attributes id="a-m"><nvpair id="a-role" name="target-role" value="Started"/>'
    '<nvpair id="a-pw" name="password" value="secret"/></meta_attributes></primitive>'
    '<primitive id="b" class="ocf" type="D"/></resources><constraints/>' + ACLS + "</configuration><status/></cib>"
)
AROUND = RequestContext(groups=lambda user: ("spies",) if user == "sid" else ())


def read(user: str) -> tuple[int, str]:
    outcome = perform_query(parse(CIB), CibRequest("cib_query", user=user), AROUND)
    return outcome.rc, compact(outcome.output) if outcome.output is not None else ""


def change(user: str, op: str, data: str | None, section: str | None = "resources", options: int = 0) -> int:
    request = CibRequest(op, section, CallOption(options), parse(data) if data else None, user=user)
    return perform(parse(CIB), request, AROUND).rc


def test_acls_do_not_apply_to_superusers_or_when_disabled():
    cib = parse(CIB)
    assert not acl.applies_to(cib, "root") and not acl.applies_to(cib, "hacluster") and not acl.applies_to(cib, None)
    assert acl.applies_to(cib, "joe") and not acl.applies_to(parse(CIB.replace('"true"', '"false"')), "joe")


def test_denied_parts_are_cut_out():
    rc, text = read("joe")
    assert rc == 0 and "target-role" in text and "secret" not in text


def test_only_readable_elements_and_their_ancestors_are_shown():
    rc, text = read("sid")
    assert (rc, text) == (
        0,
        '<cib><configuration><resources><primitive id="b" class="ocf" type="D"/></resources></configuration></cib>',
    )


def test_without_permissions_nothing_is_readable():
    assert read("bob") == (Rc.EACCES, "")


@pytest.mark.parametrize(
    ("user", "op", "data", "rc"),
    [
        ("joe", "cib_modify", '<nvpair id="a-role" value="Stopped"/>', 0),
        ("joe", "cib_modify", '<nvpair id="a-pw" value="known"/>', Rc.EACCES),
        ("joe", "cib_modify", '<primitive id="b" type="E"/>', Rc.EACCES),
        ("joe", "cib_delete", '<nvpair id="a-pw"/>', Rc.EACCES),
        ("joe", "cib_create", '<primitive id="c" class="ocf" type="D"/>', Rc.EACCES),
        ("ann", "cib_create", '<primitive id="c" class="ocf" type="D"/>', 0),
        ("ann", "cib_delete", '<primitive id="b"/>', 0),
        ("sid", "cib_modify", '<primitive id="b" type="E"/>', Rc.EACCES),
        ("bob", "cib_modify", '<primitive id="b" type="E"/>', Rc.EACCES),
        ("root", "cib_modify", '<primitive id="b" type="E"/>', 0),
    ],
)
def test_change_is_allowed_or_denied_by_the_acls(user, op, data, rc):
    assert change(user, op, data) == rc


@pytest.mark.parametrize(
    ("rules", "data", "rc"),
    [
        ({"//resources": "write", "//nvpair[@name='password']": "deny"}, '<nvpair id="a-pw" name="x"/>', Rc.EACCES),
        ({"//nvpair[@name='target-role']": "write"}, '<nvpair id="a-pw" name="target-role"/>', Rc.EACCES),
        ({"//nvpair[@name='target-role']": "write"}, '<nvpair id="e" name="target-role"/>', Rc.EACCES),
        ({"//nvpair[@name='target-role']": "write"}, '<nvpair id="a-role" value="Stopped"/>', 0),
    ],
)
def test_renaming_an_element_does_not_bypass_the_acls(rules: dict[str, str], data: str, rc: int):
    own = "".join(f'<acl_permission id="q{kind}" kind="{kind}" xpath="{path}"/>' for path, kind in rules.items())
    eve = f'<acl_role id="r">{own}</acl_role><acl_target id="eve"><role id="r"/></acl_target>'
    cib = parse(CIB.replace("<acls>", f"<acls>{eve}"))
    assert perform(cib, CibRequest("cib_modify", "configuration", data=parse(data), user="eve"), AROUND).rc == rc


def test_user_cannot_grant_themselves_a_role():
    grant = '<acl_target id="bob"><role id="editor"/></acl_target>'
    assert change("ann", "cib_create", grant, "acls") == Rc.EACCES


def test_a_broken_permission_grants_nothing():
    broken = CIB.replace('xpath="//resources"', 'xpath="//["')
    request = CibRequest("cib_delete", "resources", data=parse('<primitive id="b"/>'), user="ann")
    assert perform(parse(broken), request, AROUND).rc == Rc.EACCES


def test_self_referencing_role_is_read_once():
    """Such a role can be stored without validation, and would crash every CIB manager that checks its users."""
    cib = parse(
        '<cib validate-with="none"><configuration><acls><acl_target id="u"><role id="r"/></acl_target>'
        '<acl_role id="r"><role id="r"/><acl_permission id="p" kind="read" xpath="/cib"/></acl_role>'
        "</acls></configuration></cib>"
    )
    assert acl.permissions(cib, "u", ()) == [("read", "/cib")]


def test_replace_with_identical_content_needs_write_permission():
    """Even an identical replacement increases the CIB's version."""
    assert change("bob", "cib_replace", "<constraints/>", "constraints") == Rc.EACCES
    assert change("ann", "cib_replace", '<primitive id="b" class="ocf" type="D"/>') == 0


def read_with(*permissions: tuple[str, str]) -> str:
    entries = "".join(
        f'<acl_permission id="n{number}" kind="{kind}" xpath="{xpath}"/>'
        for number, (kind, xpath) in enumerate(permissions)
    )
    cib = parse(CIB.replace(ACLS, f'<acls><acl_target id="eve">{entries}</acl_target></acls>'))
    visible = acl.filter_readable(cib, "eve", ())
    return "" if visible is None else compact(visible)


@pytest.mark.parametrize("kind", ["read", "write"])
@pytest.mark.parametrize("denied", ["/cib", "//resources", "//primitive[@id='a']"])
def test_a_permission_inside_a_denied_element_shows_only_its_own_element(kind, denied):
    assert read_with(("deny", denied), (kind, "//*[@id='a-role']")) == (
        '<cib><configuration><resources><primitive id="a"><meta_attributes id="a-m">'
        '<nvpair id="a-role" name="target-role" value="Started"/></meta_attributes></primitive></resources>'
        "</configuration></cib>"
    )


@pytest.mark.parametrize("step", [1, -1])
def test_the_nearest_permission_decides_in_any_order(step):
    nested = [("read", "/cib"), ("deny", "//resources"), ("read", "//*[@id='a']"), ("deny", "//*[@id='a-pw']")]
    text = read_with(*nested[::step])
    assert "target-role" in text and "enable-acl" in text and "secret" not in text and 'id="b"' not in text


def test_deny_beats_read_on_the_same_element():
    assert read_with(("read", "/cib"), ("deny", "/cib")) == ""
