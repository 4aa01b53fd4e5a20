"""Compares another host's clock with the local one."""

from __future__ import annotations

import time

from hashell.client.host import Host, last_line

CLOCK_REMEDY = "synchronize the clocks with NTP"
_MAX_SKEW = 10.0


def describe_skew(host: Host, node: str) -> str | None:
    """Describe a node's clock skew, allowing for ssh latency. Raises HashellError.

    Return "" if the clock is in sync, and None if it cannot be read.
    """
    before, answer, after = time.time(), last_line(host.run("date +%s").stdout), time.time()
    if not answer.isdecimal():
        return None
    skew = max(before - int(answer), int(answer) - after)
    direction = "behind" if int(answer) < before else "ahead of"
    return f"the clock of {node} is {skew:.0f} s {direction} this node's" if skew > _MAX_SKEW else ""
