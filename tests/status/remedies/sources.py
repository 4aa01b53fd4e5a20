"""Finds the commands that the status can suggest, by reading the source of the modules that word its advice."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import hashell
from hashell.model.hints import commands_in

PACKAGE = Path(hashell.__file__).parent
#: Besides these, every module that imports `Problem` is read.
_SUPPLIERS = (
    "client/storage_errors.py",
    "model/faults.py",
    "model/rolling_markers.py",
    "status/dashboard/*.py",
    "status/membership/absent_nodes.py",
    "status/membership/lease_view.py",
    "status/node_health.py",
    "status/pending_nodes.py",
)
_BUILDS_PROBLEM = re.compile(r"(?<![\w.])Problem\(")
_LEVELS = "cluster|configure|corosync|maintenance|node|resource|site"
#: `*` stands for a placeholder.
_COMMAND = re.compile(rf"({_LEVELS}) ([a-z-]+|\*)( [^ ,;()]+){{0,4}}")


class Suggestion(NamedTuple):
    """A command in the source. `place` is `module.function`, or `module.CONSTANT`."""

    place: str
    command: str  #: its level and its name

    def __str__(self) -> str:
        return f"{self.place}: {self.command}"


def list_modules() -> list[Path]:
    texts = {path: path.read_text() for path in PACKAGE.rglob("*.py")}
    builders = (
        path for path, text in texts.items() if "dashboard.problem import" in text and _BUILDS_PROBLEM.search(text)
    )
    return sorted({*builders, *(path for pattern in _SUPPLIERS for path in PACKAGE.glob(pattern))})


def find_suggestions(module: str, source: str) -> Iterator[Suggestion]:
    """Yield each string that looks like a command, and each command that a string quotes, once per occurrence."""
    for name, node in _list_definitions(ast.parse(source)):
        for text in _list_strings(node):
            for command in commands_in(text) or [text]:
                if (found := _COMMAND.fullmatch(command)) and "**" not in command.split()[:3][-1][1:]:
                    yield Suggestion(f"{module}.{name}", f"{found[1]} {found[2]}")


def _list_definitions(parent: ast.Module | ast.ClassDef) -> Iterator[tuple[str, ast.AST]]:
    for node in parent.body:
        if isinstance(node, ast.ClassDef):
            yield from _list_definitions(node)
        elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            yield node.name, node
        elif isinstance(node, ast.Assign | ast.AnnAssign):
            yield ast.unparse(node.target if isinstance(node, ast.AnnAssign) else node.targets[0]), node


def _list_strings(node: ast.AST) -> Iterator[str]:
    match node:
        case ast.Expr(value=ast.Constant()):
            pass  # a docstring
        case ast.Constant(value=str(text)):
            yield re.sub(r"\{\w*\}", "*", text)
        case ast.JoinedStr(values=parts):
            yield "".join(part.value if isinstance(part, ast.Constant) else "*" for part in parts)
        case _:
            for child in ast.iter_child_nodes(node):
                yield from _list_strings(child)
