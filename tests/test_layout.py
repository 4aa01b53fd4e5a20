"""Every directory of the tests is documented, and CI runs something of every part of the labs."""

from __future__ import annotations

import ast
import re
from pathlib import Path

from tests.support.labrun import find_parts

TESTS = Path(__file__).parent
PAGE = TESTS.parent / "docs/internals/testing.md"


def has_smoke_test(path: Path) -> bool:
    """Return whether a test file, or one in a directory, uses the marker `smoke`. Collecting them would be slow."""
    if path.is_dir():
        return any(map(has_smoke_test, path.rglob("test_*.py")))
    source = path.read_text()
    if "smoke" not in source:
        return False
    attributes = (node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Attribute))
    return "pytest.mark.smoke" in map(ast.unparse, attributes)


def find_parts_without_smoke_test(suite: Path) -> set[str]:
    return {part.name for part in find_parts(suite, results=Path()) if not has_smoke_test(part.path)}


def test_every_part_of_the_labs_has_a_smoke_test() -> None:
    assert find_parts_without_smoke_test(TESTS / "lab") == set(), "give one short test the markers smoke and full"
    assert find_parts_without_smoke_test(TESTS / "vm") == set()


def test_marker_in_a_comment_is_no_smoke_test(tmp_path: Path) -> None:
    for part, prefix in (("covered", ""), ("forgotten", "# ")):
        (tmp_path / part).mkdir()
        (tmp_path / part / "test_one.py").write_text(f"{prefix}@pytest.mark.smoke\ndef test_one(): pass\n")
    assert find_parts_without_smoke_test(tmp_path) == {"forgotten"}


def test_manual_lists_exactly_the_existing_directories() -> None:
    section = PAGE.read_text().partition("\n## Directories\n")[2].partition("\n## ")[0]
    first_column = " ".join(re.findall(r"^\|([^|]*)\|", section, flags=re.MULTILINE))
    # Git leaves the bytecode of a deleted directory behind.
    existing = [
        directory.name
        for directory in TESTS.iterdir()
        if any(file.is_file() and file.parent.name != "__pycache__" for file in directory.rglob("*"))
    ]
    assert sorted(re.findall(r"`([\w-]+)/`", first_column)) == sorted(existing)
