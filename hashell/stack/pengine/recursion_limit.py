"""The scheduler's recursion limit. Assignment and propagation recurse as deep as the longest constraint chain."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager

_BASE = 10_000
_PER_RESOURCE = 60  #: frames that one link of a chain of orderings or colocations can take


@contextmanager
def raised_recursion_limit(resources: int) -> Iterator[None]:
    """Raise the recursion limit inside the block to fit a constraint chain through this many resources.

    This is safe because Python frames live on the heap; the limit only guards against infinite recursion.
    """
    before = sys.getrecursionlimit()
    sys.setrecursionlimit(max(before, _BASE + _PER_RESOURCE * resources))
    try:
        yield
    finally:
        sys.setrecursionlimit(before)
