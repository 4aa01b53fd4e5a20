"""How much an ACL hides."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.model.cib import acl
from hashell.model.cib.hidden_parts import Hidden
from hashell.model.text.xml_format import parse

CIB = (Path(__file__).parents[2] / "agenttools/data/cib.xml").read_text()


def restrict(denied: str) -> str:
    """Return a CIB of which the user kim may read everything but the matches of an XPath."""
    acls = f"""<acls><acl_role id="most"><acl_permission id="all" kind="read" xpath="/cib"/>
      <acl_permission id="but" kind="deny" xpath="{denied}"/></acl_role>
      <acl_target id="kim"><role id="most"/></acl_target></acls></configuration>"""
    options = '<nvpair id="acl" name="enable-acl" value="true"/><nvpair id="secret" name="db_password" value="x"/>'
    return CIB.replace("</configuration>", acls).replace('<nvpair id="fencing"', f'{options}<nvpair id="fencing"')


@pytest.mark.parametrize(
    ("denied", "level"),
    [
        ("//absent", Hidden.NOTHING),
        ("//constraints", Hidden.NOTHING),
        ("//acls", Hidden.SECRETS),
        ("//*[@id='secret']", Hidden.SECRETS),
        ("//*[@id='fencing']", Hidden.SETTINGS),
        ("//meta_attributes", Hidden.SETTINGS),
        ("//*[@id='web']", Hidden.SETTINGS),
        ("//lrm_resource[@id='web']", Hidden.STATE),
        ("//lrm_rsc_op[@operation='promote']", Hidden.STATE),
        ("//node_state[@id='2']", Hidden.STATE),
        ("//node[@id='2']", Hidden.STATE),
        ("/cib/status", Hidden.STATE),
    ],
)
def test_the_level_follows_what_is_missing(denied: str, level: Hidden) -> None:
    cib = parse(restrict(denied))
    visible = acl.filter_readable(cib, "kim", ())
    assert acl.find_hidden(cib, visible, "kim", ()) is level
    assert acl.estimate_hidden(visible, "kim", ()) >= level
