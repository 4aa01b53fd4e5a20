"""No module imports from a test module. Shared fixtures and builders belong in a module of their own."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.conftest import MODULES_WITH_ASSERTIONS

REPO = Path(__file__).parents[1]
_IMPORT = re.compile(r"^ *(?:from (?:tests|\.)[\w.]* import (?:\([^)]*\)|[^#\n]*)|import tests\.[^#\n]*)", re.MULTILINE)


def find_test_imports(source: str) -> list[str]:
    """Return the statements that import a test module, a name from one, or a test."""
    return [statement for statement in _IMPORT.findall(source) if re.search(r"\btest_", statement)]


def test_no_module_imports_from_a_test_module() -> None:
    paths = [path for directory in ("tests", "tools") for path in (REPO / directory).rglob("*.py")]
    found = {str(path): imports for path in paths if (imports := find_test_imports(path.read_text()))}
    assert found == {}, "move the shared names to a module beside the test"


@pytest.mark.parametrize(
    ("source", "is_found"),
    [
        ("from tests.a.test_b import c", True),
        ("from tests.a import (\n    b,\n    test_c,\n)", True),
        ("def a():\n    import tests.test_b", True),
        ("from .test_a import b", True),
        ("from tests.a import latest_b  # for test_c", False),
        ("from aiohttp.test_utils import TestClient", False),
    ],
)
def test_scan_finds_each_form_of_import(source: str, is_found: bool) -> None:
    assert bool(find_test_imports(source)) is is_found


def test_modules_registered_for_assertion_rewriting_exist() -> None:
    assert [name for name in MODULES_WITH_ASSERTIONS if not (REPO / f"{name.replace('.', '/')}.py").exists()] == []
