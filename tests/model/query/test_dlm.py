"""Whether a configuration relies on DLM."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.query import CibQuery
from hashell.model.query.dlm import uses_dlm

CONTROLD = 'class="ocf" provider="pacemaker" type="controld"'
MOUNT = (
    '<primitive id="p" class="ocf" provider="heartbeat" type="Filesystem">'
    '<instance_attributes id="i"><nvpair id="n" name="fstype" value="{}"/></instance_attributes></primitive>'
)


@pytest.mark.parametrize(
    ("resources", "expected"),
    [
        ("", False),
        (f'<clone id="c"><group id="g"><primitive id="p" {CONTROLD}/></group></clone>', True),
        (f'<template id="t" {CONTROLD}/><primitive id="p" template="t"/>', True),
        (f'<template id="t" {CONTROLD}/>', False),
        ('<primitive id="p" class="systemd" type="dlm.service"/>', True),
        (MOUNT.format("gfs2"), True),
        (MOUNT.format("ext4"), False),
    ],
)
def test_resources_that_run_or_need_dlm_are_recognized(resources: str, expected: bool) -> None:
    cib = etree.fromstring(f"<cib><configuration><resources>{resources}</resources></configuration></cib>")
    assert uses_dlm(CibQuery(cib)) is expected
