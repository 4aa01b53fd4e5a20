"""Brackets in what agents and people write are brackets, and no markup."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest
from textual.widgets import OptionList

import hashell.tui
from hashell.client.diagnostics import failed
from hashell.operations.actions import Action
from hashell.tui.cluster_changes.executor import ProgressCallback
from hashell.tui.screens.dialogs import Choose
from hashell.tui.screens.object_details import ObjectDetails
from hashell.why.detail_report import DetailReport
from tests.status.clusters import cluster
from tests.tui.config_editor.desk import shown
from tests.tui.stage import Stage, press, until

SAID = "Couldn't mount device [/dev/sdb1] as [/srv]"
#: Widgets of Textual that take a text for markup if they are not told otherwise.
WIDGETS = ("Static", "Label", "OptionList", "SelectionList", "Link")


async def test_what_an_agent_says_is_shown_as_it_is(monkeypatch: pytest.MonkeyPatch) -> None:
    stage = Stage()

    async def carry_out(action: Action, tell: ProgressCallback, accepted=()) -> bool:
        raise failed(SAID)

    monkeypatch.setattr(stage.operator, "carry_out", carry_out)
    async with stage.open() as (app, pilot):
        app.grid().go_to("db")
        await press(pilot, "T", "y")
        await until(pilot, lambda: "[/dev/sdb1]" in shown(app))


async def test_nothing_that_the_cluster_says_steers_the_terminal() -> None:
    cib = cluster(db_failed=True)
    cib.find(".//lrm_rsc_op[@exit-reason]").set("exit-reason", "gone\x9b2J \u202ebackwards")
    async with Stage(cib).open() as (app, pilot):
        await until(pilot, lambda: "gone2J backwards" in shown(app))
        app.push_screen(ObjectDetails(DetailReport("db", [("Log", ["\x1b[31mred\x1b[0m \x1b]0;title\x07"])], []), True))
        await until(pilot, lambda: "red ]0;title" in shown(app))
        assert not set(shown(app)) & set("\x1b\x07\x9b\u202e")


@pytest.mark.parametrize(
    "screen", [Choose("Which?", [("a", SAID)]), ObjectDetails(DetailReport("db", [], [f"help {SAID}"]), True)], ids=type
)
async def test_a_list_shows_names_as_they_are(screen: Choose | ObjectDetails) -> None:
    async with Stage().open() as (app, pilot):
        app.push_screen(screen)
        await until(pilot, lambda: app.screen is screen and bool(screen.query(OptionList)))
        await until(pilot, lambda: "[/dev/sdb1]" in shown(app))


def test_no_widget_takes_text_for_markup() -> None:
    assert list(_trusting()) == []


def _trusting() -> Iterator[str]:
    for path in Path(hashell.tui.__path__[0]).rglob("*.py"):
        for call in ast.walk(ast.parse(path.read_text())):
            if isinstance(call, ast.Call) and isinstance(call.func, ast.Name) and call.func.id in WIDGETS:
                given = {word.arg: ast.unparse(word.value) for word in call.keywords}
                if given.get("markup") != "False":
                    yield f"{path.name}:{call.lineno}"
