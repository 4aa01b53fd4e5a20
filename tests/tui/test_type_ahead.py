"""Keys that are typed before the monitor has opened their target."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest
from textual import events
from textual.pilot import Pilot

from hashell.tui import type_ahead
from hashell.tui.app import Monitor
from hashell.tui.config_editor.conflict_dialog import ConflictDialog
from hashell.tui.config_editor.form_view import FormView
from hashell.tui.config_editor.review import Review
from hashell.tui.config_editor.screen import Studio
from hashell.tui.draft.changes import DraftConflict
from hashell.tui.screens.dialogs import Confirm, TypeName
from tests.tui.config_editor.desk import cib_file, monitor, shown, studio
from tests.tui.stage import Stage, key_event, press, until


@pytest.fixture(autouse=True)
def at_home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))


def type_at_once(app: Monitor, *keys: str) -> None:
    """Queue all keys before the first one is handled."""
    for key in keys:
        app.post_message(events.Key(key, key if len(key) == 1 else None))


async def test_each_value_goes_into_its_own_field(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        type_at_once(app, "a", *"ipaddr2", "enter", *"vip", "down", *"dd0", "down", *"e", "f10")
        await until(pilot, lambda: isinstance(screen.editor, FormView) and len(screen.editor.values) > 2)
        assert isinstance(screen.editor, FormView)
        view = screen.editor
        await until(pilot, lambda: "e" in view.values.values())
        assert "dd0" in view.values.values() and not screen.desk.picture.changed, "no letter was a command"


async def test_keys_typed_ahead_for_a_form_do_not_reach_the_tree(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        app.grid().go_to("db")
        type_at_once(app, "e", "delete", *"db0")
        await until(pilot, lambda: isinstance(app.screen, Studio) and isinstance(app.screen.editor, FormView))
        assert isinstance(app.screen, Studio) and isinstance(app.screen.editor, FormView)
        view = app.screen.editor
        await until(pilot, lambda: any("db0" in value for value in view.values.values()))
        assert not app.screen.desk.picture.changed
        type_at_once(app, "escape", "enter", "d", "b", "1")
        await until(pilot, lambda: isinstance(app.screen, Studio) and app.screen.editor not in (None, view))
        again = app.screen.editor
        assert isinstance(again, FormView)
        await until(pilot, lambda: any("db1" in value for value in again.values.values()))
        assert not app.screen.desk.picture.changed


async def test_keys_for_a_target_that_never_opens_are_dropped(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(type_ahead, "KEY_TIMEOUT_SECONDS", 0.3)
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        screen.outline.go_to("db")
        never = app.run_worker(asyncio.Event().wait(), group=type_ahead.OPENING)
        type_at_once(app, "down", "up", "d")
        while not app.is_dealing:  # which lasts for a moment only
            await asyncio.sleep(0)
        await until(pilot, lambda: not app.is_dealing)
        never.cancel()
        screen.outline.go_to("db")
        type_at_once(app, "v")
        await until(pilot, lambda: screen.editor is not None)
        assert not screen.desk.picture.changed


async def test_keys_typed_ahead_do_not_answer_a_confirmation(tmp_path: Path) -> None:
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        before = path.read_text()
        app.grid().go_to("db")
        type_at_once(app, "T", "y")
        await until(pilot, lambda: isinstance(app.screen, Confirm) and not app.is_dealing)
        await press(pilot, "n")
        screen = await studio(app, pilot)
        screen.outline.go_to("db")
        type_at_once(app, "d", "ctrl+s", "y")
        await until(pilot, lambda: isinstance(app.screen, Review) and "y Save" in shown(app) and not app.is_dealing)
        assert path.read_text() == before
        await press(pilot, "y")
        await until(pilot, lambda: app.screen is screen)
        assert path.read_text() != before


def delay_next_key(app: Monitor) -> asyncio.Event:
    """Keep the next key's effect unfinished, as on a busy host, until the returned event is set."""
    finished = asyncio.Event()
    app.run_worker(finished.wait(), group=type_ahead.OPENING)
    return finished


@pytest.mark.parametrize(
    ("cell", "key", "answer"), [(["db"], "T", ["y"]), (["(nodes)", "node2"], "f", [*"node2", "enter"])]
)
async def test_visible_dialog_accepts_its_answer_while_it_opens(cell: list[str], key: str, answer: list[str]) -> None:
    stage = Stage()
    async with stage.open() as (app, pilot):
        app.grid().go_to(*cell)
        opened = delay_next_key(app)
        type_at_once(app, key, "n")
        await until(pilot, lambda: isinstance(app.screen, (Confirm, TypeName)))
        dialog = app.screen
        type_at_once(app, *answer)
        opened.set()
        await until(pilot, lambda: not app.is_dealing)
        assert app.screen is not dialog
        await until(pilot, lambda: bool(stage.operator.actions))


async def test_visible_review_accepts_its_answer_while_it_opens(tmp_path: Path) -> None:
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        before = path.read_text()
        opened = delay_next_key(app)
        type_at_once(app, "ctrl+s")
        await until(pilot, lambda: "y Save" in shown(app))
        type_at_once(app, "y")
        opened.set()
        await wait_for_keys_and_commit(app, pilot)
        assert path.read_text() != before


async def wait_for_keys_and_commit(app: Monitor, pilot: Pilot[int]) -> None:
    await until(pilot, lambda: not app.is_dealing and all(worker.group != "commit" for worker in app.workers))


async def test_key_typed_before_a_preview_is_drawn_does_not_commit_it(tmp_path: Path) -> None:
    path = cib_file(tmp_path)
    async with monitor(path) as (app, pilot):
        screen = await studio(app, pilot)
        await screen.change(lambda draft: draft.delete("db"))
        before = path.read_text()
        await press(pilot, "ctrl+s")
        await until(pilot, lambda: "y Save" in shown(app))
        early = key_event("y")
        await screen.change(lambda draft: draft.put("primitive unseen ocf:pacemaker:Dummy"))
        await until(pilot, lambda: "unseen" in shown(app))
        app.post_message(early)
        await wait_for_keys_and_commit(app, pilot)
        assert path.read_text() == before
        await press(pilot, "y")
        await until(pilot, lambda: "unseen" in path.read_text())


async def test_key_typed_before_an_unexpected_dialog_does_not_answer_it() -> None:
    async with Stage().open() as (app, pilot):
        early, dialog = key_event("t"), ConflictDialog(DraftConflict("db", ()), {})
        await app.push_screen(dialog)
        app.post_message(early)
        await until(pilot, lambda: not app.is_dealing)
        assert app.screen is dialog


async def test_escape_cancels_a_confirmation_that_is_still_opening() -> None:
    stage = Stage()
    async with stage.open() as (app, pilot):
        app.grid().go_to("db")
        type_at_once(app, "T", "escape", "c")
        await until(pilot, lambda: isinstance(app.screen, Confirm) and not app.is_dealing)
        await press(pilot, "y")
        await until(pilot, lambda: bool(stage.operator.actions))
        assert [action.verb for action in stage.operator.actions] == ["cleanup"]


async def test_second_enter_does_not_submit_the_form_that_opens(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, pilot):
        screen = await studio(app, pilot)
        type_at_once(app, "a", "enter", "enter")
        await until(pilot, lambda: isinstance(screen.editor, FormView) and not app.is_dealing)
        assert app.screen is screen


async def test_no_name_that_was_typed_ahead_fences_a_node() -> None:
    stage = Stage()
    async with stage.open() as (app, pilot):
        app.grid().go_to("(nodes)", "node2")
        type_at_once(app, "f", *"node2", "enter")
        await until(pilot, lambda: isinstance(app.screen, TypeName) and not app.is_dealing)
        assert not stage.operator.actions


async def test_key_pressed_just_after_a_failure_does_not_dismiss_it(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(type_ahead, "READING_SECONDS", 3600.0)
    stage = Stage()
    stage.operator.refuse = True
    async with stage.open() as (app, pilot):
        app.go_to("db")
        await press(pilot, "T", "y")
        await until(pilot, lambda: any("the cluster says no" in one.message for one in app._notifications))
        await press(pilot, "down")
        assert any("the cluster says no" in one.message for one in app._notifications)


async def test_key_that_arrives_after_the_monitor_ends_is_ignored(tmp_path: Path) -> None:
    async with monitor(cib_file(tmp_path)) as (app, _):
        pass
    await app.on_event(events.Key("down", None))
    assert not app.is_dealing and not app._typed
