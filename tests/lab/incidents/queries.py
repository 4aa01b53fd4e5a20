"""The nodes of the incidents' cluster, and waiting for a command's output."""

from __future__ import annotations

import re
from collections.abc import Callable

import pytest

from tests.lab.harness.peerlab import Host, LabError, wait_for

NODE1, NODE2 = Host(1), Host(2)


def ask(*words: str) -> str:
    return NODE1.run("sh", "-c", 'hashell "$@" 2>&1; echo "exit $?"', "sh", *words, timeout=200).stdout


def expect(pattern: str, read: Callable[[], str], seconds: float = 45) -> str:
    """Return the first output of `read` that matches; fail with the last one otherwise."""
    outputs: list[str] = []

    def matches() -> bool:
        outputs.append(read())
        return bool(re.search(pattern, outputs[-1]))

    try:
        wait_for(pattern, matches, seconds, 1)
    except LabError:
        pytest.fail(f"no match for {pattern!r} in:\n{outputs[-1]}", pytrace=False)
    print(outputs[-1])
    return outputs[-1]
