"""The manual: every command with an example, and every example run at its level."""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_table import Command, iter_unique_levels
from hashell.shell.programs import PROGRAMS
from tests.lab.harness.examples import WALK, machine_examples
from tests.shell.manual_examples import _before, name_of
from tests.shell.walk import prepare
from tests.support.hashellcommand import CIB, Hashell
from tools.pages.man import man_pages
from tools.pages.manual import page

EXAMPLES = [
    (path, command)
    for path, level in iter_unique_levels(root_level())
    for command in level.commands
    if not command.hidden
]
ON_FILES = [(path, command) for path, command in EXAMPLES if not command.needs]


def test_every_command_has_an_example_that_uses_it() -> None:
    without = [
        name_of(path, command)
        for path, command in EXAMPLES
        if not any(line.split(" ")[0] == command.name for line in command.example.split("\n"))
    ]
    assert not without


def test_lab_walk_covers_every_example_that_needs_a_host() -> None:
    """The lab runs them as root in Linux namespaces. This test checks only that none is missing."""
    assert sorted(name for name, _ in WALK) == sorted(machine_examples())


def test_every_level_is_in_the_manual_and_the_man_page() -> None:
    text, pages = page(root_level()), man_pages(root_level())
    for path, level in iter_unique_levels(root_level()):
        assert f"## {' '.join(path) or 'The root level'}\n" in text
        of_level = pages[f"man1/{'-'.join(('hashell', *path))}.1"].replace("\\-", "-")
        assert all(f".SS {c.name}\n" in of_level for c in level.commands if not c.hidden and c.name not in PROGRAMS)


def test_a_usage_ends_before_the_example_begins() -> None:
    usages = {
        line for _, command in EXAMPLES for line in (command.help or command.usage()).partition("\n\n")[0].split("\n")
    }
    assert not [line for line in usages if re.search(r"]\S*[\"']", line)]


def test_cluster_start_is_not_documented_as_needing_a_cluster() -> None:
    about = page(root_level()).partition("### cluster start\n")[2].partition("\n### ")[0]
    assert "start --embedded 3" in about and "Needs" not in about


@pytest.fixture(scope="module")
def prepared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """Provide a directory with the CIB file and all files that the examples name."""
    folder = tmp_path_factory.mktemp("walk")
    (folder / "cib.xml").write_text(CIB)
    before = {name: os.environ.get(name) for name in ("CIB_file", "CIB_shadow_dir", "HOME")}
    os.environ.update({"CIB_file": str(folder / "cib.xml"), "CIB_shadow_dir": str(folder), "HOME": str(folder)})
    prepare(folder, folder / "cib.xml")
    yield folder
    for name, value in before.items():
        os.environ.pop(name, None)
        if value is not None:
            os.environ[name] = value


@pytest.mark.parametrize(("path", "command"), ON_FILES, ids=[name_of(*e) for e in ON_FILES])
def test_example_succeeds_on_a_cib_file(
    path: tuple[str, ...], command: Command, prepared: Path, hashell: Hashell, cib_file: Path
) -> None:
    """The example is piped to the shell at its level, and its changes are committed on exit."""
    shutil.copytree(prepared, cib_file.parent, dirs_exist_ok=True)
    for words in _before(path, command):
        assert hashell(*words).code == 0
    result = hashell(*path, stdin=command.example + "\n")
    assert result.code == 0, result.err
    assert "error" not in result.err
