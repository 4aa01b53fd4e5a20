"""Every editor in the configuration view keeps its keys to itself and loses no input."""

from __future__ import annotations

import threading
from pathlib import Path

import pytest

from hashell.tui.config_editor.constraint_editor import ConstraintEditor
from hashell.tui.config_editor.form_view import FieldInput, Fold, FormView
from hashell.tui.config_editor.object_editor import Editor
from hashell.tui.config_editor.review import Review
from hashell.tui.config_editor.text_view import TextView
from hashell.tui.draft.draft import Draft
from tests.tui.config_editor.desk import cib_file, monitor, said, shown, studio, write
from tests.tui.stage import drawn, header, press, until


@pytest.fixture(autouse=True)
def at_home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))


@pytest.mark.parametrize(("key", "kind"), [("enter", FormView), ("R", ConstraintEditor), ("v", TextView)])
async def test_editor_keys_do_not_reach_the_tree(tmp_path: Path, key: str, kind: type) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("db")
        await press(pilot, key)
        await until(pilot, lambda: isinstance(screen.editor, kind))
        if kind is FormView:
            screen.query(Fold).first().focus()
        await press(pilot, "delete", "d", "a", "0", "q", "R", "ctrl+z", "ctrl+y", "delete")
        await pilot.click(screen.outline, offset=(6, 4))
        await drawn(pilot)
        await press(pilot, "delete", "d")
        for _ in range(12):
            await press(pilot, "tab", "delete")
            assert screen.focused is not screen.outline
        assert app.screen is screen and isinstance(screen.editor, kind) and not screen.desk.picture.changed


async def test_review_includes_the_open_editors_valid_input(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("ip")
        await press(pilot, "enter")
        await until(pilot, lambda: isinstance(screen.editor, FormView))
        await press(pilot, "down", *["backspace"] * 20, *"192.0.2", "ctrl+s")
        assert app.screen is screen and screen.editor is not None, "half an address is none"
        await press(pilot, *".77", "ctrl+s")
        await until(pilot, lambda: isinstance(app.screen, Review) and "192.0.2.77" in said(app.screen, "review-text"))


async def test_abandoned_input_can_be_restored(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("ip")
        await press(pilot, "enter")
        await until(pilot, lambda: isinstance(screen.editor, FormView))
        await press(pilot, "down", *["backspace"] * 20, *"192.0.2.77", "escape")
        await until(pilot, lambda: screen.editor is None)
        await press(pilot, "ctrl+z")
        await until(pilot, lambda: isinstance(screen.focused, FieldInput))
        assert isinstance(screen.editor, FormView) and screen.editor.values["ip"] == "192.0.2.77"
        await press(pilot, "escape", "ctrl+z", "enter")
        await until(pilot, lambda: "192.0.2.77" in said(screen, "studio-text"))
        await press(pilot, "ctrl+z")
        await until(pilot, lambda: not screen.desk.picture.changed)


async def test_invalid_input_clears_the_plan(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await press(pilot, "a", *"dummy", "enter")
        await until(pilot, lambda: "starts 1" in said(screen, "studio-plan"))
        await press(pilot, *["d", "b"])
        await until(pilot, lambda: "db already exists" in said(screen, "studio-about"))
        await until(pilot, lambda: not said(screen, "studio-plan"))


async def test_plan_of_the_draft_returns_when_an_edit_is_abandoned(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        await write(app, pilot, "primitive late Dummy op monitor interval=10s")
        await until(pilot, lambda: screen.editor is None and "starts 1" in said(screen, "studio-plan"))
        screen.on_editor_changed(Editor.Changed("primitive late Dummy"))  # the last letter is told of too late
        await until(pilot, lambda: all(one.is_finished for one in app.workers if one.group == "check"))
        assert "starts 1" in said(screen, "studio-plan")
        await press(pilot, "v", *" pa")
        await until(pilot, lambda: not said(screen, "studio-plan"))
        await press(pilot, "escape")
        await until(pilot, lambda: "starts 1" in said(screen, "studio-plan"))


async def test_unedited_form_adds_no_undo_step(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("ip")
        for key in ("enter", "ctrl+s"):
            await press(pilot, "enter")
            await until(pilot, lambda: isinstance(screen.editor, FormView))
            await press(pilot, key)
            await until(pilot, lambda: screen.editor is None)
        assert not await screen.desk.do(lambda draft: draft.undo())


async def test_plan_is_shown_without_waiting_for_node_checks(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    answered = threading.Event()
    monkeypatch.setattr(Draft, "findings", lambda draft: [] if answered.wait(60) else [])
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        try:
            await screen.change(lambda draft: draft.delete("db"))
            await until(pilot, lambda: "stop db" in said(screen, "studio-plan"))
        finally:
            answered.set()


async def test_saved_draft_is_indicated_at_start_and_in_every_view(tmp_path: Path) -> None:
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.put("primitive new ocf:pacemaker:Dummy op monitor interval=10s"))
        await press(pilot, "escape", "q", "y")
        await until(pilot, lambda: not app.is_running)
    async with monitor(path) as (app, pilot):
        await until(pilot, lambda: "DRAFT 1 changed" in header(app))
        for key in ("H", "C", "F"):
            await press(pilot, key)
            await until(pilot, lambda: len(app.screen_stack) > 1 and "DRAFT 1 changed" in shown(app))
            await press(pilot, "escape")
