"""The monitor's colour themes and semantic styles."""

from __future__ import annotations

from typing import Any

from rich.color import Color as RichColor
from rich.segment import Segment
from rich.style import Style
from textual.color import Color
from textual.filter import LineFilter, NoColor
from textual.theme import Theme

from hashell.lightclass import dataclass, replace

# The Okabe-Ito palette, which is distinguishable with colour blindness.
SAFE = Theme(
    name="safe",
    primary="#0072B2",
    secondary="#56B4E9",
    accent="#E69F00",
    warning="#E69F00",
    error="#D55E00",
    success="#56B4E9",
    background="#101418",
    surface="#161b21",
    panel="#20262e",
    foreground="#f0f0f0",
    dark=True,
)
NIGHT = Theme(
    name="night",
    primary="#3b6ea5",
    secondary="#6fa8dc",
    accent="#d7ba7d",
    warning="#d7ba7d",
    error="#f14c4c",
    success="#6cc26c",
    background="#0d1117",
    surface="#151b23",
    panel="#1c2430",
    foreground="#d7dde4",
    dark=True,
)
DAY = Theme(
    name="day",
    primary="#1f5fa8",
    secondary="#2f7fc8",
    accent="#8a5a00",
    warning="#8a5a00",
    error="#b3261e",
    success="#1b7a34",
    background="#fafafa",
    surface="#ffffff",
    panel="#e8ecf1",
    foreground="#1b1f24",
    dark=False,
)
MONO = Theme(
    name="mono",
    primary="#808080",
    secondary="#a0a0a0",
    accent="#ffffff",
    warning="#ffffff",
    error="#ffffff",
    success="#ffffff",
    background="#000000",
    surface="#101010",
    panel="#303030",
    foreground="#e0e0e0",
    dark=True,
)
THEMES = (NIGHT, DAY, SAFE, MONO)
# Overrides for 16-colour terminals, where soft yellow and green would be mapped to grey.
_16_COLOUR_OVERRIDES: dict[str, dict[str, Any]] = {
    NIGHT.name: {"accent": "#ffff55", "warning": "#ffff55"},
    DAY.name: {"success": "#00aa00"},
    SAFE.name: {"accent": "#ffff55", "warning": "#ffff55", "error": "#ff5555"},
}
# Distance from black (white in a light theme) above which a background is a highlight, and grey text is not dim.
_MARKS, _CLEAR = 0.25, 0.68
# Maximum spread of the RGB components for a colour to count as grey.
_GREY = 32


def themes_for(colours: str | None) -> tuple[Theme, ...]:
    """Return the themes adapted to a terminal. `colours` is Rich's name for its colour system."""
    if colours != "standard":
        return THEMES
    return tuple(replace(theme, **_16_COLOUR_OVERRIDES.get(theme.name, {})) for theme in THEMES)


def palette(theme: Theme) -> dict[str, Style]:
    """Return a theme's text styles by name, such as "ok", "warn" and "bad".

    "row" is the style of the selected table row, and "columns" that of the table header. "cursor" is the cursor in a
    focused widget, and "cursor-away" the cursor in an unfocused one.

    Errors are bold and cursors use reverse video, so that both are visible on a terminal without colour.
    """
    return {
        "cursor": Style(color=theme.primary, bgcolor="#ffffff", bold=True, reverse=True),
        "cursor-away": Style(color=theme.panel, bgcolor=theme.foreground, reverse=True),
        "row": Style(bgcolor=theme.panel),
        "columns": Style(bgcolor=theme.surface, bold=True),
        "": Style(),
        "ok": Style(color=theme.success),
        "warn": Style(color=theme.warning),
        "bad": Style(color=theme.error, bold=True),
        "loud": Style(color=theme.error, bold=True, reverse=True),
        "dim": Style(color="#6b7280" if theme.dark else "#6f7782"),
        "head": Style(bold=True),
        "mark": Style(color=theme.accent),
    }


def stale_palette(styles: dict[str, Style]) -> dict[str, Style]:
    """Return the palette for stale data, in which nothing is green."""
    return {**styles, "ok": styles.get("dim", Style())}


@dataclass(frozen=True)
class NoColourFilter(LineFilter):
    """The NO_COLOR filter. It uses the terminal's default colours, reverse video for highlights, and dim for grey."""

    dark: bool
    enabled = True

    def apply(self, segments: list[Segment], background: Color) -> list[Segment]:
        return [Segment(text, style and self._plain(style), control) for text, style, control in segments]

    def _plain(self, style: Style) -> Style:
        marked = style.reverse or self._strength(style.bgcolor, 0) > _MARKS
        parts = style.color.get_truecolor() if style.color is not None else (0,)
        grey = max(parts) - min(parts) <= _GREY and self._strength(style.color, 1) < _CLEAR
        faint = grey and not (marked or style.bold)
        return style + NoColor.DEFAULT_COLORS + Style(reverse=marked, dim=faint or None)

    def _strength(self, color: RichColor | None, usual: float) -> float:
        if color is None or color.is_default:
            return usual
        brightness = Color.from_rich_color(color).brightness
        return brightness if self.dark else 1 - brightness
