"""A fault to plant: one change in one function of the running program, so that no file is touched."""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from types import CodeType
from typing import Any

import hashell


@dataclass(frozen=True)
class Fault:
    """`function` (with its class, if it is in one) of a module below `hashell` has `old` once, which becomes `new`.

    `story` is the trouble that should show it in a cluster (`stories.py` or `races.py`), `troubles` those of leases
    alone (`lease_scenario.py`): the search begins with them.
    """

    name: str
    module: str
    function: str
    old: str
    new: str
    story: str = ""
    troubles: tuple[str, ...] = ()

    @property
    def _full_name(self) -> str:
        return f"hashell.{self.module}"

    def source(self) -> tuple[str, str]:
        """The module's file, and its text with the fault. Raises ValueError where it does not fit any more."""
        path = Path(hashell.__file__).parent.joinpath(*self.module.split(".")).with_suffix(".py")
        if not path.exists():
            raise ValueError(f"{self.name}: there is no {self._full_name}")
        text = path.read_text(encoding="utf-8")
        lines = text.splitlines(keepends=True)
        first, last = self._place(ast.parse(text))
        body = "".join(lines[first:last])
        if body.count(self.old) != 1:
            raise ValueError(f"{self.name}: {self.function} has the text {body.count(self.old)} times")
        return str(path), "".join([*lines[:first], body.replace(self.old, self.new), *lines[last:]])

    def _place(self, tree: ast.Module) -> tuple[int, int]:
        """The lines of the function."""
        nodes: list[ast.stmt] = tree.body
        found: ast.stmt | None = None
        for part in self.function.split("."):
            found = next((n for n in nodes if isinstance(n, ast.FunctionDef | ast.ClassDef) and n.name == part), None)
            if found is None:
                raise ValueError(f"{self.name}: {self._full_name} has no {self.function}")
            nodes = found.body  # type: ignore[attr-defined]
        assert found is not None and found.end_lineno is not None
        return found.lineno - 1, found.end_lineno

    def _code(self) -> CodeType:
        """What the function does with the fault."""
        origin, text = self.source()
        return next(code for code in _within(compile(text, origin, "exec")) if code.co_qualname == self.function)

    def plant(self) -> Callable[[], None]:
        """From now on the function has the fault, for whoever knows it already, too. Returns what mends it."""
        found: Any = import_module(self._full_name)
        for part in self.function.split("."):
            found = getattr(found, part)
        function, sound = found, found.__code__
        function.__code__ = self._code()

        def mend() -> None:
            function.__code__ = sound

        return mend


def _within(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _within(constant)
