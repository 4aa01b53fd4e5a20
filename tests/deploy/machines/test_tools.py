"""The health check for tools that resources call by absolute path."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest
from lxml import etree

from hashell.client.hosts import Host
from hashell.deploy.machines.tools import find_missing_tools
from hashell.model.query import CibQuery
from hashell.ra import systemtools
from hashell.settings import NodeSettings

DRBD = 'class="ocf" provider="linbit" type="drbd"'


@pytest.mark.parametrize(
    ("resources", "missing"),
    [
        (f'<clone id="c"><primitive id="r" {DRBD}/></clone>', ["cibadmin"]),
        (f'<template id="t" {DRBD}/><primitive id="r" template="t"/>', ["cibadmin"]),
        ('<primitive id="r" class="stonith" type="fence_scsi"/>', ["corosync-cmapctl"]),
        ('<primitive id="r" class="systemd" type="nginx"/>', []),
    ],
)
def test_missing_tool_is_reported_until_it_is_installed(tmp_path: Path, resources: str, missing: list[str]) -> None:
    query = CibQuery(etree.XML(f"<cib><configuration><resources>{resources}</resources></configuration></cib>"))
    hosts = [Host("alpha", NodeSettings(), local=True)]
    for problem, tool in zip(find_missing_tools(query, hosts, tmp_path), missing, strict=True):
        assert "alpha" in problem and tool in problem
    systemtools.install(sys.executable, tmp_path)
    assert find_missing_tools(query, hosts, tmp_path) == []
