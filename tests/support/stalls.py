"""A pytest plugin that provokes races by stalling event loops and delaying threads (`make stalls`).

A busy host does the same, but rarely. The stalls use no CPU time, so many workers can run in parallel.
"""

from __future__ import annotations

import asyncio
import os
import random
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

import pytest

#: Stalls for each second that a process computes, and for each step of a loop besides.
_PER_SECOND, _PER_STEP = 4.0, 0.0005
#: How long they last, in seconds; one of six takes up to `_LONGEST`.
_SHORT, _LONGEST = (0.02, 0.05, 0.1, 0.3, 0.3), 3.0
_LATE = (0.0,) * 9 + (0.01, 0.05, 0.2, 0.5)  #: seconds after which the work of a thread begins


@pytest.fixture(scope="session", autouse=True)
def stalls() -> Iterator[None]:
    """Inject stalls into this process, but not into the daemons that a test forks."""
    chance, process, computed = random.Random(), os.getpid(), time.process_time()
    step, submit = asyncio.Handle._run, ThreadPoolExecutor.submit

    def stalling(handle: asyncio.Handle) -> None:
        nonlocal computed
        before, computed = computed, time.process_time()
        if os.getpid() == process and chance.random() < (computed - before) * _PER_SECOND + _PER_STEP:
            time.sleep(chance.choice((*_SHORT, chance.uniform(0.0, _LONGEST))))
        step(handle)

    def late(pool: ThreadPoolExecutor, work: Callable[..., Any], /, *given: Any, **named: Any) -> Future[Any]:
        def begin() -> Any:
            time.sleep(chance.choice(_LATE))
            return work(*given, **named)

        return submit(pool, begin)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(asyncio.Handle, "_run", stalling)
        patch.setattr(ThreadPoolExecutor, "submit", late)
        yield
