"""Lower the frame rate of monitors under test, and let them share their parsed CSS.

They are drawn when a test inspects them (stage.py). Drawing at 60 Hz would take a third of the tests' CPU time.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from textual.css.stylesheet import Stylesheet

from tests.support.patience import DEADLINE


@pytest.fixture(scope="package", autouse=True)
def seldom_drawn() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("textual.screen.UPDATE_PERIOD", 1.0)
        patch.setattr("textual.constants.TEXTUAL_ANIMATIONS", "none")  # what glides would pass under a click
        patch.setattr("textual.app.App.NOTIFICATION_TIMEOUT", DEADLINE)
        yield


@pytest.fixture(scope="package", autouse=True)
def shared_css() -> Iterator[None]:
    """Parse each piece of CSS once per theme. Textual does it for every app, and again when the app sets its theme."""
    parse, parsed = Stylesheet._parse_rules, {}

    def parse_once(sheet: Stylesheet, *arguments: object, **options: object) -> object:
        key = arguments, tuple(options.items()), tuple(sheet._variables.items())
        if key not in parsed:
            parsed[key] = parse(sheet, *arguments, **options)
        return parsed[key]

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Stylesheet, "_parse_rules", parse_once)
        yield
