"""The stonith-watchdog-timeout property: how long the cluster waits for a lost node to fence itself.

A watchdog resets a node that hangs or loses quorum. See docs/protocols/sbd.md 5.2.
"""

from __future__ import annotations

from collections.abc import Iterable

from lxml import etree

from hashell.model.values.durations import milliseconds

# The newer name comes first, because it wins if both are set.
OPTIONS = ("fencing-watchdog-timeout", "stonith-watchdog-timeout")
# The attribute and value with which a node reports that it has no watchdog although the option is set.
ATTRIBUTE, MISSING = "#watchdog", "none"
# The reason with which the fencer refuses to rely on a watchdog or on sbd after a clean stop has ended them.
LEFT_RUNNING = "it may have been stopped with resources still running, and neither sbd nor a watchdog resets it"
# Default watchdog timeout of sbd.
USUAL_WATCHDOG_MS = 5000


def read_watchdog_option_ms(pairs: Iterable[etree._Element], watchdog_ms: int = 0) -> int:
    """Read stonith-watchdog-timeout from the given nvpairs and return it in milliseconds.

    A result of 0 means that watchdog self-fencing is disabled. If the option is negative, the result is twice
    `watchdog_ms`, the timeout of the watchdog device.
    """
    found: dict[str, str] = {}
    for pair in pairs:
        found.setdefault(pair.get("name") or "", pair.get("value") or "")
    return parse_option(next((found[name] for name in OPTIONS if name in found), ""), watchdog_ms)


def parse_option(value: str, watchdog_ms: int = 0) -> int:
    """Return `stonith-watchdog-timeout` in milliseconds. A negative value means twice the watchdog timeout."""
    text = value.strip()
    if text.startswith("-") and text.strip("-0"):
        return 2 * (watchdog_ms or USUAL_WATCHDOG_MS)
    return milliseconds(text) or 0
