"""Colours by meaning, also where a terminal has few of them."""

from __future__ import annotations

import pytest
from rich.color import ColorSystem
from textual.theme import Theme

from hashell.tui.app import Monitor
from hashell.tui.main import build_parser
from hashell.tui.themes import MONO, THEMES, palette, themes_for
from tests.tui.screen import lines
from tests.tui.stage import Stage, until


@pytest.mark.parametrize("theme", [one for one in themes_for("standard") if one.name != MONO.name], ids=str)
def test_with_sixteen_colours_good_and_bad_still_differ(theme: Theme) -> None:
    styles = palette(theme)
    shown = [styles[word].color for word in ("ok", "warn", "bad", "dim")]
    numbers = {color.downgrade(ColorSystem.STANDARD).number for color in shown if color is not None}
    grey = {0, 7, 8, 15}
    assert len(numbers) == 4 and len(numbers - grey) == 3


def test_with_more_colours_the_themes_are_as_they_are() -> None:
    assert themes_for("256") == themes_for("truecolor") == THEMES


async def test_the_themes_are_named_in_the_help_and_to_who_guesses_one() -> None:
    assert all(theme.name in build_parser().format_help() for theme in THEMES)
    app = Monitor([Stage().watched], theme="light")
    async with app.run_test(size=(200, 30), notifications=True) as pilot:
        await until(pilot, lambda: any("there is no theme light" in line for line in lines(app)))
