"""Discovery of all diagnostic classes."""

from __future__ import annotations

import importlib
import pkgutil

import hashell
from hashell.model.diagnostics import Diagnostic


def every_diagnostic() -> list[type[Diagnostic]]:
    for module in pkgutil.walk_packages(hashell.__path__, "hashell."):
        if not module.name.endswith("__main__"):
            importlib.import_module(module.name)
    found: list[type[Diagnostic]] = []
    waiting = [Diagnostic]
    while waiting:
        for kind in waiting.pop().__subclasses__():
            if kind.__module__.startswith("hashell."):
                found.append(kind)
            waiting.append(kind)
    return found
