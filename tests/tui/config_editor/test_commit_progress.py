"""What is said when a committed draft has had its effect."""

from __future__ import annotations

from pathlib import Path

from hashell.tui.config_editor.commit_progress import new_problems
from hashell.tui.config_editor.config_tree_widget import ConfigurationTree
from hashell.tui.config_editor.file_dialog import saved_message
from tests.status.clusters import cluster
from tests.tui.config_editor.alone import alone


def test_what_helps_is_a_key() -> None:
    *problems, keys = new_problems(cluster(), cluster(db_failed=True))
    assert "key c on db" in " ".join(problems) and "hashell" not in " ".join(problems)
    assert "keys work in the main view" in keys
    assert not new_problems(cluster(), cluster())


def test_a_drawing_is_said_to_be_in_no_cluster_yet(tmp_path: Path) -> None:
    assert "`hashell configure load update web.crm`" in saved_message(tmp_path / "web.crm")
    assert saved_message(tmp_path / "cib.xml") == f"saved: {tmp_path / 'cib.xml'}"


async def test_what_is_not_read_yet_does_not_look_empty() -> None:
    tree = ConfigurationTree("tree")
    async with alone(tree):
        assert not tree.rows
        tree.fill([], lambda entry: entry.title)
        assert len(tree.rows) == 4
