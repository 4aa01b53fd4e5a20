"""The names that the scheduler's package exports to the rest of hashell."""

from __future__ import annotations

import ast
import inspect
import subprocess
import sys

from hashell.stack import pengine


def test_every_exported_name_exists() -> None:
    imports = (node for node in ast.walk(ast.parse(inspect.getsource(pengine))) if isinstance(node, ast.alias))
    exported = [each.name for each in imports if each.asname == each.name]
    assert exported and [name for name in exported if not hasattr(pengine, name)] == []


def test_importing_a_name_loads_only_its_module() -> None:
    code = "import sys; from hashell.stack.pengine import Role; print(*sys.modules)"
    loaded = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout.split()
    assert [name for name in loaded if name.startswith("hashell.stack.pengine.")] == ["hashell.stack.pengine.enums"]
