"""The states of the ring protocol as docs/internals/membership.md draws them: a diagram and a table."""

from __future__ import annotations

import re

from hashell.stack.membership.totem.table import TRANSITIONS

_DRAWN = re.compile(r"^```mermaid\n.*?\n```\n\n(?:\|[^\n]*\n)+", re.MULTILINE | re.DOTALL)


def page(text: str) -> str:
    """The page with both made anew; all else is written by hand."""
    made = f"```mermaid\n{diagram()}\n```\n\n{as_markdown()}\n"
    return _DRAWN.sub(lambda _: made, text)


def diagram() -> str:
    """The table as a Mermaid state diagram."""
    lines = ["stateDiagram-v2", "    [*] --> GATHER: start"]
    for row in TRANSITIONS:
        if row.state is row.next and row.reason < 0:
            continue
        number = f" ({row.reason})" if row.reason >= 0 else ""
        lines.append(f"    {row.state.name} --> {row.next.name}: {row.event}{number}")
    return "\n".join(lines)


def as_markdown() -> str:
    """The table for the manual."""
    lines = ["| State | Event | Next state | Corosync reason | Action |", "| --- | --- | --- | --- | --- |"]
    for row in TRANSITIONS:
        number = str(row.reason) if row.reason >= 0 else ""
        lines.append(f"| {row.state.name} | {row.event} | {row.next.name} | {number} | {row.what} |")
    return "\n".join(lines)
