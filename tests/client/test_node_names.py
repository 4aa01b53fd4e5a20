"""Nodes that corosync.conf lists only by address are known by their names in the CIB."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.client import host
from hashell.settings import NodeSettings

ENTRIES = ("ring0_addr: 192.0.2.1\nnodeid: 2", "ring0_addr: 192.0.2.2", "ring0_addr: 2001:db8::3\nnodeid: 3",
           "ring0_addr: delta\nnodeid: 4", "ring0_addr: 192.0.2.5\nname: echo\nnodeid: 5")  # fmt: skip
NODES = {2: "alpha", 1073742338: "beta", 4: "other", 5: "other"}


@pytest.fixture
def settings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> NodeSettings:
    made = NodeSettings(corosync_conf=tmp_path / "corosync.conf", state_dir=tmp_path)
    made.corosync_conf.write_text("nodelist {\n" + "".join(f"node {{\n{each}\n}}\n" for each in ENTRIES) + "}\n")
    made.cib_dir.mkdir()
    nodes = "".join(f'<node id="{ident}" uname="{name}"/>' for ident, name in NODES.items())
    (made.cib_dir / "cib.xml").write_text(f"<cib><configuration><nodes>{nodes}</nodes></configuration></cib>")
    monkeypatch.setattr(host, "NodeSettings", lambda: made)
    monkeypatch.setattr(host, "is_local_address", lambda address: address == "192.0.2.2")
    return made


def test_hosts_are_named_by_node_id_and_reached_by_address(settings: NodeSettings) -> None:
    hosts = host.all_hosts({"HOME": str(settings.state_dir)})
    assert [each.name for each in hosts] == ["alpha", "beta", "2001:db8::3", "delta", "echo"]
    assert [each.login.destination for each in hosts] == ["192.0.2.1", "192.0.2.2", "2001:db8::3", "delta", "echo"]
    assert [each.name for each in hosts if each.local] == [host.read_local_node_name(settings)] == ["beta"]


@pytest.mark.parametrize("word", ["alpha", "192.0.2.1"])
def test_a_node_is_chosen_by_name_or_address(settings: NodeSettings, word: str) -> None:
    assert [each.name for each in host.chosen_hosts({"HOME": str(settings.state_dir)}, [word])] == ["alpha"]


def test_addresses_stay_without_a_cib(settings: NodeSettings) -> None:
    (settings.cib_dir / "cib.xml").write_text("<cib")
    assert host.all_hosts({"HOME": str(settings.state_dir)})[0].name == "192.0.2.1"
