"""The cluster option by which nodes fence themselves: how long the others wait for a lost one.

A watchdog resets each node that hangs or is without a majority. See docs/reference/sbd.md 5.2.
"""

from __future__ import annotations

from collections.abc import Iterable

from lxml import etree

from hashell.model.durations import milliseconds

#: The name of newer releases first: it wins where both are given.
OPTIONS = ("fencing-watchdog-timeout", "stonith-watchdog-timeout")
#: What a node says of itself that is not reset although the option is set.
ATTRIBUTE, MISSING = "#watchdog", "none"
#: The timeout of sbd's watchdog where nothing says another one.
USUAL_WATCHDOG_MS = 5000


def waiting_ms(pairs: Iterable[etree._Element], watchdog_ms: int = 0) -> int:
    """What the options among these name-value pairs say, in milliseconds; 0 = nobody fences himself.

    A negative value means twice the timeout of the watchdog.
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
