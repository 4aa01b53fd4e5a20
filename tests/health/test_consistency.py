"""Detection of hosts whose corosync.conf differs."""

from __future__ import annotations

from pathlib import Path

from hashell.client.host import Host
from hashell.health.consistency import compare_corosync_conf
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.template import generate_corosync_conf

TWO = {"node1": "192.0.2.11", "node2": "192.0.2.12"}


def _machine(folder: Path, name: str, text: str) -> Host:
    path = folder / name
    path.write_text(text)
    return Host(name, NodeSettings(corosync_conf=path), local=True)


def test_only_settings_that_must_be_equal_count_as_drift(tmp_path: Path) -> None:
    text = generate_corosync_conf("office", TWO)
    own = _machine(tmp_path, "node1", text)
    same = _machine(tmp_path, "node2", f"# of node2\n{text}logging {{\n    debug: on\n}}\n")
    assert not list(compare_corosync_conf([own, same]))
    other = _machine(tmp_path, "node3", generate_corosync_conf("office", {**TWO, "node3": "192.0.2.13"}))
    (found,) = compare_corosync_conf([own, same, other])
    assert found.message == "corosync.conf on node3 differs from the local one"
    assert "corosync diff" in found.text
