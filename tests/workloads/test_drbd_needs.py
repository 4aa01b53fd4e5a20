"""The checks for a fence-peer handler that is missing, or would ban promotion on every node."""

from __future__ import annotations

import os
import subprocess

import pytest
from lxml import etree

from hashell.health.requirements import Requirements
from hashell.model.query import CibQuery
from hashell.ra import tool_wrappers
from hashell.settings import NodeSettings
from hashell.workloads.drbd import build_quorum_test

CIB = """<cib><configuration><resources><primitive id="r" class="ocf" provider="linbit" type="drbd"/></resources>
</configuration></cib>"""
HANDLER = "/usr/lib/drbd/crm-fence-peer.sh"


@pytest.mark.parametrize(
    ("hostname", "handler", "attribute", "is_met"),
    [
        ("Alpha", HANDLER, "#uname", True),
        ("alpha.example.com", HANDLER, "#uname", False),
        ("alpha.example.com", HANDLER, "site", False),
        ("alpha.example.com", f'"{HANDLER} --fencing-attribute  site"', "site", True),
        ("alpha.example.com", f'"{HANDLER} --fencing-attribute=site -t 60"', "site", True),
        ("alpha.example.com", f'"{HANDLER} -a site-name"', "site", False),
        ("alpha.example.com", "/usr/local/bin/other", "#uname", True),
        ("alpha.example.com", "SBIN/drbd_fence_peer", "#uname", True),
        ("alpha.example.com", '"SBIN/drbd_fence_peer --unfence"', "#uname", True),
        ("alpha", '"SBIN/missing/drbd_fence_peer --unfence"', "#uname", False),
    ],
)
def test_handler_must_exist_and_identify_its_node(tmp_path, hostname, handler, attribute, is_met):
    tool_wrappers.install("python3", tmp_path)
    handler = handler.replace("SBIN", str(tmp_path))
    for program, output in {"uname": hostname, "drbdadm": f"fence-peer {handler};"}.items():
        (tmp_path / program).write_text(f"#!/bin/sh\necho '{output}'\n")
        (tmp_path / program).chmod(0o755)
    query = CibQuery(etree.XML(CIB))
    requirements = Requirements(query, NodeSettings(), "alpha", {attribute: "a"}, tmp_path)
    tests = [each.test for each in requirements.list_for(next(query.primitives())) if each.failure.id == "tools"]
    codes = [subprocess.call(["sh", "-c", test], env={"PATH": f"{tmp_path}:{os.defpath}"}) for test in tests]
    assert any(codes) != is_met


@pytest.mark.parametrize(
    ("peers", "options", "is_met"),
    [(0, "", True), (1, "", True), (2, "", False), (2, "--quorum=1", False), (2, "--quorum=majority", True)],
)
def test_third_drbd_host_needs_quorum(tmp_path, peers, options, is_met):
    commands = f"drbdsetup new-resource r0 0 {options}\n" + "drbdsetup new-peer r0 1\n" * peers
    (tmp_path / "drbdadm").write_text(f"#!/bin/sh\necho '{commands}'\n")
    (tmp_path / "drbdadm").chmod(0o755)
    test = build_quorum_test("/etc/drbd.conf", "r0")
    assert (subprocess.call(["sh", "-c", test], env={"PATH": f"{tmp_path}:{os.defpath}"}) == 0) == is_met
