"""Colours by meaning, also where a terminal has few of them."""

from __future__ import annotations

import pytest
from rich.color import ColorSystem
from rich.style import Style
from textual.theme import Theme
from textual.widgets import OptionList

from hashell.tui.app import Monitor
from hashell.tui.main import build_parser
from hashell.tui.themes import MONO, THEMES, palette, themes_for
from tests.tui.screen import lines
from tests.tui.stage import Stage, press, until


@pytest.mark.parametrize("theme", [one for one in themes_for("standard") if one.name != MONO.name], ids=str)
def test_with_sixteen_colours_good_and_bad_still_differ(theme: Theme) -> None:
    styles = palette(theme)
    shown = [styles[word].color for word in ("ok", "warn", "bad", "dim")]
    numbers = {color.downgrade(ColorSystem.STANDARD).number for color in shown if color is not None}
    grey = {0, 7, 8, 15}
    assert len(numbers) == 4 and len(numbers - grey) == 3


def test_themes_are_unchanged_with_256_or_more_colours() -> None:
    assert themes_for("256") == themes_for("truecolor") == THEMES


async def test_themes_are_listed_in_the_help_and_an_unknown_one_is_reported() -> None:
    assert all(theme.name in build_parser().format_help() for theme in THEMES)
    app = Monitor([Stage().watched], theme="light")
    async with app.run_test(size=(200, 30), notifications=True) as pilot:
        await until(pilot, lambda: any("unknown theme light" in line for line in lines(app)))


def style_of(app: Monitor, text: str) -> Style:
    row, line = next((row, line) for row, line in enumerate(lines(app)) if text in line)
    return app.screen.get_style_at(line.index(text), row)


@pytest.mark.parametrize("theme", ["night", "day"])
async def test_no_color_uses_no_colours_but_still_marks_the_selection(
    theme: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("NO_COLOR", "1")
    app = Monitor([Stage().watched], theme=theme)
    async with app.run_test() as pilot:
        await until(pilot, lambda: any("Started" in line for line in lines(app)))
        for text in ("1 Board", "2 Problems", "Started", "Quit"):
            style = style_of(app, text)
            assert all(color is None or color.is_default for color in (style.color, style.bgcolor))
            assert bool(style.reverse) == (text == "1 Board")
        assert style_of(app, "2 Problems").dim and not style_of(app, "Started").dim
        await press(pilot, "colon")
        await until(pilot, lambda: any(each.option_count for each in app.screen.query(OptionList)))
        assert app.screen.query_one(OptionList).get_component_rich_style("option-list--option-highlighted").reverse
