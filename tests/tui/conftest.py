"""Lower the frame rate of monitors under test.

They are drawn when a test inspects them (stage.py). Drawing at 60 Hz would take a third of the tests' CPU time.
"""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.support.patience import DEADLINE


@pytest.fixture(scope="package", autouse=True)
def seldom_drawn() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("textual.screen.UPDATE_PERIOD", 1.0)
        patch.setattr("textual.constants.TEXTUAL_ANIMATIONS", "none")  # what glides would pass under a click
        patch.setattr("textual.app.App.NOTIFICATION_TIMEOUT", DEADLINE)
        yield
