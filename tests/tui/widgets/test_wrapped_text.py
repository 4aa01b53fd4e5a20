"""Texts to read, at any width."""

from __future__ import annotations

from hashell.tui.widgets.wrapped_text import render_lines


def test_long_lines_go_on_below_their_beginning_and_headings_stand_out() -> None:
    lines = ["Why", "  it failed on the node", "  Esc      go back to where one was", "a plain line"]
    shown = render_lines(lines, 22)
    assert [text.plain for text in shown] == [
        "Why",
        "  it failed on the",
        "    node",
        "  Esc      go back to",
        "           where one",
        "           was",
        "a plain line",
    ]
    assert [bool(text.style) for text in shown] == [True, *[False] * 6]
