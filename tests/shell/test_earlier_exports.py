"""An export or shadow CIB with values that the cluster misreads can be restored as it was, into an empty cluster."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from tests.support.hashellcommand import CIB, Hashell

TEXT = "primitive web ocf:pacemaker:Dummy meta target_role=Stopped op monitor interval=1m30s timeout=1month\n"
RESOURCES = """<resources><primitive id="web" class="ocf" provider="pacemaker" type="Dummy">
  <meta_attributes id="meta"><nvpair id="role" name="target_role" value="Stopped"/></meta_attributes>
  <operations><op id="check" name="monitor" interval="1m30s" timeout="1month"/></operations></primitive></resources>"""


@pytest.mark.parametrize(
    "command",
    [
        "{} configure load update export.crm",
        "-F configure load xml update shadow.export {}",
        "-y {} cib commit export",
        "-y {} apply export.crm",
    ],
)
def test_misread_values_are_restored_unchanged_only_if_accepted(hashell: Hashell, cib_file: Path, command: str) -> None:
    (cib_file.parent / "export.crm").write_text(TEXT)
    (cib_file.parent / "shadow.export").write_text(CIB.replace("<resources/>", RESOURCES))
    refusal = hashell(*command.format("").split())
    assert refusal.code and "web" not in cib_file.read_text()
    assert "misread-value" in refusal.out or "apply" in command
    result = hashell(*command.format("--accept-risk misread-value").split())
    assert result.code == 0, result
    stored = etree.parse(cib_file).xpath("//primitive//nvpair/@name | //op/@interval | //op/@timeout")
    assert sorted(stored) == ["1m30s", "1month", "target_role"]
