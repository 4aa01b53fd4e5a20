"""The interactive mode of `crm_mon`: a status report that refreshes itself."""

from __future__ import annotations

import argparse
import contextlib
import curses
import os
from collections.abc import Callable

from hashell.agenttools.errors import EXPECTED_ERRORS, ToolError, explain_error
from hashell.model.exit_codes import ExitCode

#: The option that each key toggles.
_KEYS = {
    "n": "group_by_node", "r": "inactive", "f": "failcounts", "o": "operations", "t": "timing_details", "c": "tickets",
    "A": "show_node_attributes", "D": "hide_headers", "R": "show_detail", "b": "brief",
}  # fmt: skip
_FOOTER = "q quit   ? keys   Up/Down scroll   (`hashell monitor` can also make changes)"


def watch(given: argparse.Namespace, render: Callable[[], str], seconds: float) -> None:
    """Show the result of `render` every `seconds` until the user quits. Keys toggle the options in `given`."""
    try:
        curses.wrapper(_loop, given, render, seconds)
    except curses.error as error:
        raise ToolError(f"cannot use this terminal: {error}; add --one-shot", ExitCode.ERROR) from None


def _loop(screen: curses.window, given: argparse.Namespace, render: Callable[[], str], seconds: float) -> None:
    with contextlib.suppress(curses.error):  # a monochrome terminal
        curses.use_default_colors()
    screen.timeout(round(seconds * 1000))
    top, shows_keys = 0, False
    lines = _read_lines(render)
    while os.isatty(0):  # after a hangup, getch would no longer wait
        top = _draw(screen, _list_keys(given) if shows_keys else lines, top)
        key = screen.getch()
        page = screen.getmaxyx()[0] - 1
        steps = {curses.KEY_UP: -1, curses.KEY_DOWN: 1, curses.KEY_PPAGE: -page, curses.KEY_NPAGE: page}
        if key == ord("q"):
            return
        if key in steps:
            top += steps[key]
            continue
        if key >= 0:
            shows_keys = key == ord("?") and not shows_keys
            if option := _KEYS.get(chr(key)):
                setattr(given, option, not getattr(given, option))
        lines = _read_lines(render)


def _read_lines(render: Callable[[], str]) -> list[str]:
    try:
        return render().expandtabs().splitlines()
    except EXPECTED_ERRORS as error:
        return ["Cannot read the status; retrying.", *explain_error(error)[0].splitlines()]


def _list_keys(given: argparse.Namespace) -> list[str]:
    return [f"{'*' if getattr(given, name) else ' '} {key}  {name.replace('_', ' ')}" for key, name in _KEYS.items()]


def _draw(screen: curses.window, lines: list[str], top: int) -> int:
    """Draw wrapped lines from the row `top` on, and return `top` limited to what can be scrolled."""
    height, width = screen.getmaxyx()
    rows = [line[start : start + width] for line in lines for start in range(0, len(line) or 1, width)]
    top = max(0, min(top, len(rows) - height + 1))
    screen.erase()
    with contextlib.suppress(curses.error):  # the window has just shrunk
        for number, row in enumerate(rows[top : top + height - 1]):
            screen.addstr(number, 0, row)
        screen.addnstr(height - 1, 0, _FOOTER, width - 1, curses.A_REVERSE)
    return top
