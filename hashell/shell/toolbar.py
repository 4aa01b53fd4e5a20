"""The toolbar below the prompt, which shows a cluster summary or the first error in the input."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from prompt_toolkit.formatted_text import StyleAndTextTuples

    from hashell.authoring.completion_cache import Snapshot

_GOOD, _BAD, _NOTE, _PLAIN = (f"class:bottom-toolbar{kind}" for kind in (".good", ".bad", ".note", ""))


def render_toolbar(
    seen: Snapshot, pending: int, fault: str, columns: int, *, searching: bool = False, top: bool = True
) -> StyleAndTextTuples:
    """Render the prompt's status toolbar, dropping the least important parts to fit the terminal width.

    `top` means that `status` works at the user's level.
    """
    if searching:
        return [(_NOTE, _truncate(" history: type to search, Enter selects, Esc cancels", columns))]
    if fault:
        return [(_BAD, _truncate(f" ✗ {fault}", columns))]
    parts = _parts(seen, pending, top)
    while len(parts) > 1 and sum(len(text) + 3 for _, text, _ in parts) > columns:
        parts.remove(max(parts, key=lambda part: part[2]))
    out: StyleAndTextTuples = []
    for style, text, _ in parts:
        out += [(_PLAIN, " │ " if out else " "), (style, text)]
    return [(style, text) for style, text, *_ in out]


def _truncate(text: str, columns: int) -> str:
    return text if len(text) <= columns else text[: max(1, columns - 1)] + "…"


def _parts(seen: Snapshot, pending: int, top: bool) -> list[tuple[str, str, int]]:
    """Return the parts of the prompt's toolbar as (style, text, rank).

    If the terminal is too narrow for all parts, those with the largest rank number are omitted first.
    """
    parts: list[tuple[str, str, int]] = []
    if seen.problem:
        parts.append((_BAD, seen.problem, 0))
    elif seen.config is None:
        parts.append((_PLAIN, "reading cluster status …", 1))
    elif seen.live:
        quorum = (_GOOD, "quorum", 3) if seen.quorum else (_BAD, "NO quorum", 0)
        parts += [
            (_PLAIN, seen.cluster or "cluster", 5),
            (_PLAIN, f"DC {seen.dc}", 4) if seen.dc else (_BAD, "no DC", 1),
            quorum,
            *([(_BAD, f"{seen.unseen} may be serving", 1)] if seen.unseen else []),
        ]
    else:
        parts.append((_PLAIN, "CIB file", 3))
    if seen.nodes:
        good = seen.online == seen.nodes
        if seen.live:
            parts.append((_GOOD if good else _BAD, f"{seen.online}/{seen.nodes} nodes online", 2))
        else:
            parts.append((_PLAIN, f"{seen.nodes} nodes", 4))
    if seen.live and seen.problems:
        parts.append((_NOTE, f"{seen.problems} problem{'s' * (seen.problems != 1)}{': status' * top}", 2))
    elif seen.live and seen.notices:
        parts.append((_NOTE, f"{seen.notices} notice{'s' * (seen.notices != 1)}{': status' * top}", 3))
    if pending:
        parts.append((_NOTE, f"{pending} pending: commit, diff", 1))
    return parts
