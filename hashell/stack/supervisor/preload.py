"""What the supervisor imports before it forks: everything that its daemons run.

A fork shares the pages of its parent until it writes to them. Importing writes to many: a module that is imported after
the fork costs several times its size, in each daemon that does it, and the time to start.
"""

from __future__ import annotations

import ctypes
import gc
import importlib
from collections.abc import Iterable


def import_daemons(modules: Iterable[str]) -> None:
    """Import the modules of daemons. Raises ImportError."""
    for name in modules:
        importlib.import_module(name)


def settle() -> None:
    """Release unused memory and freeze all live objects, so that garbage collection leaves shared pages clean."""
    gc.collect()
    trim = getattr(ctypes.CDLL(None), "malloc_trim", None)
    if trim is not None:
        trim(0)
    gc.freeze()
