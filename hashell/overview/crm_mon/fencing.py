"""The fencing sections of a status report: pending, failed and successful actions."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from lxml import etree

from hashell.status.listing.failures import iso_time

if TYPE_CHECKING:
    from hashell.client.fencing.history import FencingEvent
    from hashell.overview.crm_mon.facts import Facts
    from hashell.status.listing.outline import Outline

_WORDS = {"reboot": "reboot", "off": "turning off", "on": "unfencing"}


def write_fencing(facts: Facts, out: Outline) -> None:
    """Write the fencing sections of a status report at the requested level of detail.

    Level 1 shows failed and pending actions, level 2 adds successful ones, and level 3 includes repeats.
    """
    level = facts.display.fencing_level
    if not level:
        return
    events = facts.beside.fencing if level > 2 else _newest(facts.beside.fencing)
    for heading, state in (
        ("Failed Fencing Actions", "failed"),
        ("Pending Fencing Actions", "pending"),
        ("Fencing History", "success"),
    ):
        chosen = [event for event in events if event.state == state]
        if not chosen or (state == "success" and level < 2):
            continue
        out.blank()
        out.begin(heading)
        for event in chosen:
            css = "successful" if state == "success" else state
            completed = iso_time(facts.ws, event.when, event.microseconds)
            out.item(describe_event(event, completed, last=level == 1), item_css=f"{css}-stonith-event")
        out.end()


def _newest(events: Sequence[FencingEvent]) -> list[FencingEvent]:
    """Drop the older repeats from a list of fencing events that is sorted newest first.

    A repeat has the same target, action, state, delegate and requester. Pending events are always kept.
    """
    seen: set[tuple[str, ...]] = set()
    kept = []
    for event in events:
        kind = (event.target, event.action, event.state, event.delegate, event.origin, event.client)
        if event.state == "pending" or kind not in seen:
            kept.append(event)
        seen.add(kind)
    return kept


def describe_event(event: FencingEvent, completed: str, *, last: bool) -> str:
    """Format a fencing action as one line of the status report, optionally labelled as the latest of its kind."""
    text = f"{_WORDS.get(event.action, event.action)} of {event.target}"
    if event.state == "pending":
        return f"{text} pending: client={event.client}, origin={event.origin}"
    by = f" by {event.delegate}" if event.delegate else ""
    text += f"{by} for {event.client}@{event.origin} {'last ' if last else ''}"
    text += "successful" if event.state == "success" else "failed"
    if event.reason:
        text += f" ({event.reason})"
    return f"{text} at {completed}"


def fence_event(event: FencingEvent, completed: str) -> etree._Element:
    """Return a fencing action as XML. The completion time is omitted if `completed` is ""."""
    element = etree.Element(
        "fence_event",
        action=event.action,
        target=event.target,
        client=event.client,
        origin=event.origin,
        status=event.state,
    )
    for name, value in (("exit-reason", event.reason), ("delegate", event.delegate), ("completed", completed)):
        if value:
            element.set(name, value)
    return element


def add_fencing(facts: Facts, root: etree._Element) -> None:
    """Add the `fence_history` section to the XML status report, unless the fencing history is empty."""
    if not facts.beside.fencing:
        return
    section = etree.SubElement(root, "fence_history")
    for event in facts.beside.fencing:
        completed = "" if event.state == "pending" else iso_time(facts.ws, event.when, event.microseconds)
        section.append(fence_event(event, completed))
