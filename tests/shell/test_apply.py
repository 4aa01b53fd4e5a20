"""The exit codes and output of `apply`."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from lxml import etree

from tests.api.site import WEB, settle
from tests.support.hashellcommand import Hashell


def test_every_outcome_has_one_document(hashell: Hashell, cib_file: Path) -> None:
    new = WEB.replace("fake=1", "fake=2")
    for options, text, outcome in [
        ("--check", WEB, (10, True, False)),
        ("", WEB, (0, True, True)),
        ("--check", WEB, (0, False, False)),
        ("--check", new, (10, True, False)),
        ("--check --allow move", new, (11, False, False)),
        ("-F", new, (11, False, False)),
        ("--allow restart --expect 0", new, (11, False, False)),
        ("--allow reboot", new, (64, False, False)),
        ("--expect=", new, (64, False, False)),
        ("--timeout soon", new, (64, False, False)),
        ("", "primitive", (65, False, False)),
        ("nosuch.crm", new, (66, False, False)),
        ("--secrets nosuch", new, (66, False, False)),
        ("-w --allow move,restart", new, (0, True, True)),
    ]:
        before = cib_file.read_bytes()
        result = hashell("--output-as=json", "apply", "-", *options.split(), stdin=text)
        document = json.loads(result.out)
        assert (document["code"], document["changed"], document["committed"]) == outcome, options
        assert result.code == document["code"] and (cib_file.read_bytes() != before) == document["committed"]
        assert "hunter2" not in result.out + result.err
        settle(cib_file)


def test_check_prints_a_masked_diff_and_the_plan(hashell: Hashell) -> None:
    out = hashell("apply", "--check", "-", stdin=WEB).out
    assert "+group web disk www" in out and "start www" in out and "hunter2" not in out
    document = etree.fromstring(hashell("apply", "--check", "--output-as=xml", "-", stdin=WEB).out)
    assert document.get("plan_id") in out


@pytest.mark.parametrize("line", ["primitive x", "primitive x ocf:pacemaker:Dummy params nosuch=1"])
def test_errors_name_the_file_and_line(hashell: Hashell, line: str) -> None:
    Path("bad.crm").write_text(f"\n{line}\n")
    assert hashell("apply", "bad.crm").err.startswith("bad.crm:2:")
