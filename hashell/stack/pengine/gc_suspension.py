"""Suspension of the garbage collector during a scheduler run.

A run creates hundreds of thousands of interlinked objects that all live until it ends, so collections free nothing and
each takes longer than the last.
"""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def collector_paused() -> Iterator[None]:
    """Disable cyclic garbage collection inside the block."""
    before = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        if before:
            gc.enable()
