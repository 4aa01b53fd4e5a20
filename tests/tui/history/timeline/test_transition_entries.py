"""Changes found in saved scheduler inputs: local ones are shown with their command, and others separately."""

from __future__ import annotations

from pathlib import Path

from lxml import etree

from hashell.client.undo.change import Change, change_between
from hashell.history.history_files import PeInput
from hashell.model.text.xml_format import pretty
from hashell.tui.history.timeline.entries import Kind
from hashell.tui.history.timeline.loader import decisions
from tests.status.clusters import cluster


def with_option(cib: etree._Element, epoch: int, name: str, value: str) -> etree._Element:
    found = cib.find(f"configuration/crm_config/cluster_property_set/nvpair[@name='{name}']")
    assert found is not None
    found.set("value", value)
    cib.set("epoch", str(epoch))
    return cib


def changes(folder: Path, newer: etree._Element, *own: Change) -> list[str]:
    inputs = []
    for number, cib in enumerate((cluster(), newer), start=1):
        path = folder / f"pe-input-{number}"
        path.write_text(pretty(cib))
        inputs.append(PeInput(path, "node1", "input", number, 100.0 * number))
    return [one.text for one in decisions(inputs, own) if one.kind is Kind.CHANGE]


def test_local_change_is_shown_once_with_its_command(tmp_path: Path) -> None:
    middle = with_option(cluster(), 8, "stonith-enabled", "true")
    own = change_between(cluster(), middle, "a", 150.0, "configure property stonith-enabled=true")
    told = "stonith-enabled=true, by `configure property stonith-enabled=true`"
    assert changes(tmp_path, middle, own) == [told]
    newer = with_option(with_option(cluster(), 8, "stonith-enabled", "true"), 9, "cluster-name", "new")
    newer.set("update-user", "kim")
    assert changes(tmp_path, newer, own) == [told, "cluster-name=new, by kim"]
