"""How much an ACL hides."""

from __future__ import annotations

import pytest

from hashell.model.cib import acl
from hashell.model.cib.hidden_parts import Hidden
from hashell.model.text.xml_format import parse
from tests.model.cib.acls import restrict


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
