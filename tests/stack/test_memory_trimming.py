"""When a daemon releases unused memory."""

from __future__ import annotations

from hashell.stack.memory_trimming import IdleTrimmer


def test_memory_is_released_once_after_each_burst_even_if_that_is_slow() -> None:
    used = 0.0
    released_at = []

    def release() -> None:
        nonlocal used
        used += 1.0
        released_at.append(check)

    trimmer = IdleTrimmer(lambda: used, release)
    for check, work in enumerate([0.01, 2.0, 2.0, 0.01, 0.01, 0.01, 0.5, 0.01]):  # noqa: B007
        used += work
        trimmer.check()
    assert released_at == [3, 7]
