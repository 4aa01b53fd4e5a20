"""Node statements identify a node by its name, whichever command applies them."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from tests.api.site import settle
from tests.support.hashellcommand import Hashell

RENAME = ("filter", "sed s/node1/stage1/")


@pytest.mark.parametrize(
    "words",
    [
        ("load", "update", "other.crm"),
        ("load", "replace", "other.crm"),
        ("load", "push", "other.crm"),
        ("load", "xml", "update", "other.xml"),
        ("node", "1:", "stage1", "attributes", "rack=1"),
        ("node", "1"),
        RENAME,
    ],
    ids=" ".join,
)
def test_a_members_id_is_not_given_to_another_name(hashell: Hashell, cib_file: Path, words: tuple[str, ...]) -> None:
    settle(cib_file)
    before = cib_file.read_text()
    Path("other.crm").write_text("node 1: stage1\n")
    Path("other.xml").write_text(before.replace("node1", "stage1"))
    assert hashell("-F", "configure", *words).code != 0
    assert cib_file.read_text() == before


def test_a_node_without_status_can_be_renamed_by_editing(hashell: Hashell, cib_file: Path) -> None:
    assert hashell("-F", "configure", *RENAME).code == 0
    assert 'uname="stage1"' in cib_file.read_text() and 'uname="node1"' not in cib_file.read_text()


def read_nodes(cib_file: Path) -> dict[str, tuple[str, list[str]]]:
    nodes = etree.parse(cib_file).iterfind("configuration/nodes/node")
    return {node.get("uname"): (node.get("id"), node.xpath(".//nvpair/@value")) for node in nodes}


@pytest.mark.parametrize("ids", ["143", "231", "789"])
@pytest.mark.parametrize("command", ["apply", "-f", *(f"configure load {m}" for m in ("update", "replace", "push"))])
def test_a_backup_with_other_ids_is_restored_by_name(hashell: Hashell, cib_file: Path, ids: str, command: str) -> None:
    settle(cib_file)
    lines = [f"node {ident}: node{number} attributes rack=r{number}\n" for number, ident in enumerate(ids, 1)]
    lines.append("property stonith-enabled=false\n")
    Path("backup.crm").write_text("".join(["configure\n", *lines, "commit\n"] if command == "-f" else lines))
    assert hashell(*command.split(), "backup.crm").code == 0
    assert read_nodes(cib_file) == {f"node{number}": (number, [f"r{number}"]) for number in "123"}


def test_attribute_ids_of_an_xml_backup_follow_the_node(hashell: Hashell, cib_file: Path) -> None:
    attributes = '<instance_attributes id="nodes-2"><nvpair id="nodes-2-rack" name="rack" value="a"/>'
    node = f'<node id="2" uname="node1">{attributes}</instance_attributes></node>'
    Path("backup.xml").write_text(f"<cib><configuration><nodes>{node}</nodes></configuration></cib>")
    assert hashell("node", "attribute", "node2", "set", "rack", "b").code == 0
    assert hashell("configure", "load", "xml", "update", "backup.xml").code == 0
    assert read_nodes(cib_file) == {"node1": ("1", ["a"]), "node2": ("2", ["b"]), "node3": ("3", [])}


def test_an_absent_node_whose_id_was_reused_does_not_block_a_restore(hashell: Hashell, cib_file: Path) -> None:
    result = hashell("apply", "-", stdin="node 2: gone\nnode 4: node2 attributes rack=b\n")
    assert result.code == 0 and "gone" in result.err + result.out
    assert read_nodes(cib_file) == {"node1": ("1", []), "node2": ("2", ["b"]), "node3": ("3", [])}


def test_a_name_in_another_case_does_not_create_a_second_node(hashell: Hashell, cib_file: Path) -> None:
    assert hashell("apply", "--force", "-", stdin="node NODE1\n").code == 65
    assert len(read_nodes(cib_file)) == 3
