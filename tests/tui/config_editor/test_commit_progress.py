"""The messages shown after a commit has taken effect."""

from __future__ import annotations

from pathlib import Path

from hashell.tui.config_editor.file_dialog import saved_message
from hashell.tui.config_editor.review import new_problems
from hashell.tui.config_editor.tree import ConfigurationTree
from tests.status.clusters import cluster
from tests.tui.config_editor.alone import alone


def test_remedies_are_given_as_keys() -> None:
    *problems, keys = new_problems(cluster(), cluster(db_failed=True))
    assert "key c on db" in " ".join(problems) and "hashell" not in " ".join(problems)
    assert "keys work in the main view" in keys
    assert not new_problems(cluster(), cluster())


def test_saved_text_file_comes_with_the_command_to_load_it(tmp_path: Path) -> None:
    assert "`hashell configure load update web.crm`" in saved_message(tmp_path / "web.crm")
    assert saved_message(tmp_path / "cib.xml") == f"saved: {tmp_path / 'cib.xml'}"


async def test_tree_shows_no_empty_sections_before_it_is_loaded() -> None:
    tree = ConfigurationTree("tree")
    async with alone(tree):
        assert not tree.rows
        tree.fill([], lambda entry: entry.title)
        assert len(tree.rows) == 4
