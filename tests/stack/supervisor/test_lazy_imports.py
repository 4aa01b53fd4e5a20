"""The start-up check covers every module that a daemon imports on first use."""

from __future__ import annotations

import ast
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

import hashell
from hashell.stack.supervisor.lazy_imports import LAZY_MODULES, find_broken_modules
from tests.stack.supervisor.loaded_modules import modules_after

ROOT = Path(hashell.__file__).parent.parent
#: For each program, code that imports what it has loaded by the end of its start.
STARTS = {
    "hashelld": """
from hashell.stack import hashelld
from hashell.stack.supervisor import node_process
hashelld.load_daemons((*hashelld.DAEMONS, hashelld.QDEVICE, hashelld.TICKLE))""",
    "hashell-remoted": "import hashell.stack.remoted.startup, hashell.ra.systemd_jobs, hashell.ra.systemd_agent_stops",
}


def locate(module: str) -> Path:
    path = ROOT / module.replace(".", "/")
    return path / "__init__.py" if path.is_dir() else path.with_suffix(".py")


def list_lazy_imports(node: ast.AST, in_function: bool = False) -> Iterator[str]:
    """Yield the modules that the functions in a syntax tree import."""
    if isinstance(node, ast.Import) and in_function:
        yield from (alias.name for alias in node.names)
    elif isinstance(node, ast.ImportFrom) and in_function:
        submodules = (f"{node.module}.{alias.name}" for alias in node.names)
        yield from (node.module, *(name for name in submodules if locate(name).exists()))
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.expr):
            yield from list_lazy_imports(child, in_function or isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef))


@pytest.mark.parametrize("program", STARTS)
def test_every_lazy_import_of_the_daemons_is_checked(program: str) -> None:
    loaded = modules_after(f"{STARTS[program]}\nimport {', '.join(LAZY_MODULES)}")
    # The entry point's own imports run during the start, or for options that start no daemon.
    sources = {name for name in loaded if name.startswith("hashell.")} - {"hashell.stack.hashelld"}
    lazy = {name for source in sources for name in list_lazy_imports(ast.parse(locate(source).read_text()))}
    assert "hashell.ra.dbus_library" in lazy
    assert lazy - loaded == set()


def test_lazy_modules_can_be_imported_on_this_python() -> None:
    assert find_broken_modules() == []


@pytest.mark.parametrize("source", ["import no_such_module", "raise AttributeError", "import os; os._exit(1)"])
def test_broken_module_is_reported_and_a_sound_one_is_not_loaded(
    source: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "broken_library.py").write_text(source)
    (tmp_path / "sound_library.py").write_text("")
    monkeypatch.syspath_prepend(tmp_path)
    assert [each.module for each in find_broken_modules(["broken_library", "sound_library"])] == ["broken_library"]
    assert "sound_library" not in sys.modules
