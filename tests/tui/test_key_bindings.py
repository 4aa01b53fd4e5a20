"""Every key of the command table, pressed: what it shows or asks for, and what the cluster is told after a yes."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from unittest.mock import patch

import pytest
from textual.pilot import Pilot
from textual.widgets import Label

from hashell.history.history_files import stored_records
from hashell.history.replay import Replay
from hashell.model.text.xml_format import pretty
from hashell.operations.actions import Action
from hashell.tui.app import Monitor
from hashell.tui.cluster_changes.executor import ProgressCallback
from hashell.tui.config_editor.fencing_page import FencingScreen
from hashell.tui.config_editor.screen import Studio
from hashell.tui.history.screen import HistoryScreen
from hashell.tui.key_bindings import COMMANDS, TABS, help_lines, replace_commands_with_keys, with_key
from hashell.tui.screens.cluster_list import ClusterList
from hashell.tui.screens.dialogs import Choose, Confirm, TypeName
from hashell.tui.screens.object_details import ObjectDetails
from hashell.tui.screens.pages import Help, Page
from hashell.tui.search.dialog import SearchDialog
from tests.status.clusters import cluster
from tests.tui.stage import Stage, drawn, header, press, rows, until

Scene = Callable[[Stage, Monitor, "Pilot[int]"], Awaitable[None]]
SCENES: dict[str, Scene] = {}


def scene(*actions: str) -> Callable[[Scene], Scene]:
    def register(play: Scene) -> Scene:
        SCENES.update(dict.fromkeys(actions, play))
        return play

    return register


def key_of(action: str) -> str:
    return next(c.key for c in COMMANDS if c.action == action)


async def perform(play: Scene, tmp_path: Path) -> None:
    """All actions of a scene, one after the other in one monitor."""
    for number, cib in enumerate((cluster(), cluster(db_failed=True)), start=1):
        (tmp_path / f"pe-input-{number}").write_text(pretty(cib))
    stage = Stage(cluster(db_failed=True), Replay(stored_records(tmp_path)))
    async with stage.open() as (app, pilot):
        for action in [action for action, one in SCENES.items() if one is play]:
            app.scene_action = action
            stage.operator.actions.clear()
            stage.operator.changes.clear()
            await play(stage, app, pilot)


def test_there_is_a_scene_for_every_command_and_no_key_is_used_twice() -> None:
    assert set(SCENES) == {c.action for c in COMMANDS}
    keys = [c.key for c in COMMANDS]
    assert len(set(keys)) == len(keys)


def test_the_help_page_names_every_command() -> None:
    text = "\n".join(help_lines())
    tabs = [c for c in COMMANDS if c.action.startswith("tab(")]
    assert all(c.help in text and c.label in text for c in COMMANDS if c not in tabs)
    assert "1-9" in text and all(c.title in text for c in tabs)


async def go(app: Monitor, pilot: Pilot[int], key: str, column: str = "") -> None:
    assert app.grid().go_to(key, column)
    await drawn(pilot)


@scene("configuration", "edit", "add", "review")
async def _configuration(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await go(app, pilot, "db")
    await press(pilot, key_of(app.scene_action))
    await until(pilot, lambda: isinstance(app.screen, Studio) and bool(app.screen.desk.picture.entries))
    await press(pilot, "escape")
    await until(pilot, lambda: len(app.screen_stack) == 1)


@scene("fencing")
async def _fencing(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await press(pilot, key_of("fencing"))
    await until(pilot, lambda: isinstance(app.screen, FencingScreen))
    await press(pilot, "escape", "escape")
    await until(pilot, lambda: len(app.screen_stack) == 1)


@scene(*(f"tab('{name}')" for name, _ in TABS))
async def _tabs(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await press(pilot, key_of(app.scene_action))
    name = app.scene_action.partition("'")[2].partition("'")[0]
    assert app.tab == name
    await until(pilot, lambda: bool(app.grid().rows))
    expected = {
        "board": "db",
        "problems": "resource db failed",
        "events": "start of ip on node1",
        "fencing": "node3",
        "attributes": "master-disk",
        "tickets": "paris",
        "constraints": "web-with-disk",
        "ring": "210",
        "operations": "ocf:heartbeat:IPaddr2",
    }
    shown = " ".join(" ".join(cells) for cells in rows(app).values())
    assert expected[name].replace("210", "0.21 ms") in shown


@scene("story")
async def _story(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await go(app, pilot, "db")
    await press(pilot, "enter")
    await until(pilot, lambda: isinstance(app.screen, ObjectDetails))
    story = app.screen.story
    assert "the database is gone" in story.text()
    assert any(command.startswith("resource cleanup db") for command in story.commands)
    await press(pilot, "pagedown", "enter")
    await until(pilot, lambda: isinstance(app.screen, Confirm) and not app.is_dealing)
    await press(pilot, "y")
    await until(pilot, lambda: stage.operator.commands == [story.commands[0]])


@scene("fold", "fold_all(True)", "fold_all(False)")
async def _fold(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await press(pilot, "plus")
    assert "ip" in rows(app)
    if app.scene_action == "fold":
        await go(app, pilot, "web")
        await press(pilot, "space")
        assert "ip" not in rows(app) and "disk:0" in rows(app)
    else:
        await press(pilot, "minus")
        assert list(rows(app)) == ["(nodes)", "web", "disk-clone", "db"]
        assert rows(app)["web"][1] == "run 2"
    await press(pilot, "plus")
    assert "ip" in rows(app)


@scene("next_problem")
async def _next_problem(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await press(pilot, "p")
    assert app.grid().row.key == "db"


@scene("only_problems")
async def _only_problems(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await press(pilot, "exclamation_mark")
    assert list(rows(app)) == ["(nodes)", "db"]


@scene("search", "clear_search")
async def _search(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await press(pilot, "slash", "w", "w", "w", "enter")
    assert list(rows(app)) == ["(nodes)", "web", "www"]
    await press(pilot, "escape")
    assert "db" in rows(app)


@scene("next_cluster")
async def _next_cluster(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await press(pilot, "o")
    assert app.current == 0


@scene("what_if")
async def _what_if(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await go(app, pilot, "(nodes)", "node1")
    await press(pilot, "w")
    await until(pilot, lambda: isinstance(app.screen, Page))
    await press(pilot, "enter")
    await until(pilot, lambda: "WHAT IF after the loss of node1" in header(app))
    assert rows(app)["(nodes)"][1] == "offline DC"
    await press(pilot, "m")
    assert not stage.operator.actions and not isinstance(app.screen, Choose)


@scene("step(-1)", "step(1)", "live")
async def _time_travel(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await press(pilot, "left_square_bracket")
    await until(pilot, lambda: "PAST 2/2" in header(app))
    await press(pilot, "left_square_bracket")
    await until(pilot, lambda: "PAST 1/2" in header(app))
    assert rows(app)["db"][2] == "run"
    if app.scene_action == "live":
        await press(pilot, "l")
    else:
        await press(pilot, "right_square_bracket")
        await until(pilot, lambda: "PAST 2/2" in header(app))
        await press(pilot, "right_square_bracket")
    await until(pilot, lambda: "INPUT" not in header(app))
    assert app.view.is_present


@scene("move", "ban")
async def _move(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await go(app, pilot, "ip")
    await press(pilot, key_of(app.scene_action))
    assert isinstance(app.screen, Choose)
    await press(pilot, "down", "enter")
    assert isinstance(app.screen, Confirm)
    await press(pilot, "y")
    await until(pilot, lambda: bool(stage.operator.actions))
    action = stage.operator.actions[0]
    assert (action.verb, action.subject) == (app.scene_action, "web")
    assert action.argument in ("node2", "node3")


@scene("clear", "start", "stop", "restart", "promote", "demote", "cleanup", "refresh")
async def _plain(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    name = "disk-clone" if app.scene_action in ("promote", "demote") else "db"  # which cannot be promoted
    await go(app, pilot, name)
    await press(pilot, key_of(app.scene_action))
    assert isinstance(app.screen, Confirm)
    await press(pilot, "n")
    assert not stage.operator.actions
    await press(pilot, key_of(app.scene_action), "y")
    await until(pilot, lambda: stage.operator.actions == [Action(app.scene_action, name)])


@scene("standby", "maintenance")
async def _node(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await go(app, pilot, "(nodes)", "node2")
    await press(pilot, key_of(app.scene_action), "y")
    verb = "standby" if app.scene_action == "standby" else "node-maintenance"
    await until(pilot, lambda: stage.operator.actions == [Action(verb, "node2")])


@scene("fence")
async def _fence(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await go(app, pilot, "(nodes)", "node2")
    await press(pilot, "f")
    assert isinstance(app.screen, TypeName)
    await press(pilot, *"node1", "enter")
    assert isinstance(app.screen, TypeName) and not stage.operator.actions
    await press(pilot, *["backspace"] * 5, *"node2", "enter")
    await until(pilot, lambda: stage.operator.actions == [Action("fence", "node2")])


@scene("undo")
async def _undo(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await go(app, pilot, "db")
    await press(pilot, "T", "y")
    await until(pilot, lambda: len(stage.operator.changes) == 1)
    await press(pilot, "z")
    assert any("Moved resources may stay" in str(label.render()) for label in app.screen.query(Label))
    await press(pilot, "y")
    await until(pilot, lambda: stage.operator.taken_back == ["stop db"])
    await press(pilot, "z")
    assert any("nothing to undo" in n.message for n in app._notifications)


@scene("next_theme")
async def _theme(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    seen = []
    for _ in range(4):
        await press(pilot, "t")
        seen.append(app.theme)
    assert sorted(seen) == ["day", "mono", "night", "safe"]


@scene("find", "clusters", "history", "log")
async def _views(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    opened = {"find": SearchDialog, "clusters": ClusterList, "history": HistoryScreen, "log": Page}[app.scene_action]
    await press(pilot, key_of(app.scene_action))
    await until(pilot, lambda: isinstance(app.screen, opened))
    await press(pilot, "escape")
    await until(pilot, lambda: len(app.screen_stack) == 1)


@scene("help")
async def _help(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await press(pilot, "question_mark")
    assert isinstance(app.screen, Help)
    await press(pilot, "escape")
    assert len(app.screen_stack) == 1


@scene("quit")
async def _quit(stage: Stage, app: Monitor, pilot: Pilot[int]) -> None:
    await press(pilot, "q")
    await until(pilot, lambda: not app.is_running)


@pytest.mark.parametrize("play", dict.fromkeys(SCENES.values()), ids=lambda play: play.__name__)
async def test_every_command_does_its_work(play: Scene, tmp_path: Path) -> None:
    await perform(play, tmp_path)


async def test_a_refused_action_says_why_and_cannot_be_taken_back() -> None:
    stage = Stage()
    stage.operator.refuse = True
    async with stage.open() as (app, pilot):
        await go(app, pilot, "db")
        await press(pilot, "T", "y")
        await until(pilot, lambda: any("the cluster says no" in n.message for n in app._notifications))
        assert not any("undoes it" in n.message for n in app._notifications)


async def test_a_problem_is_shown_whole_and_ended_by_the_key_that_it_names() -> None:
    stage = Stage(cluster(db_failed=True))
    async with stage.open(size=(170, 34)) as (app, pilot):
        await press(pilot, "2")
        grid = app.grid()
        assert "the database is gone); fix the cause, then use key c on db" in grid.render_line(1).text
        assert "db prefers node2 (cli-prefer-db): key u on db removes the constraint" in grid.render_line(2).text
        await press(pilot, "c", "y", "down", "u", "y")
        await until(pilot, lambda: stage.operator.actions == [Action("cleanup", "db"), Action("clear", "db")])
    async with stage.open(size=(170, 34), read_only=True) as (app, pilot):
        await press(pilot, "2")
        assert "`resource cleanup db`" in app.grid().render_line(1).text


async def test_who_leaves_during_a_move_is_told_what_becomes_of_it(monkeypatch: pytest.MonkeyPatch) -> None:
    stage = Stage()
    began, ending, done = asyncio.Event(), asyncio.Event(), asyncio.Event()

    async def carry_out(action: Action, tell: ProgressCallback, accepted=()) -> bool:
        try:
            began.set()
            return await asyncio.Event().wait()
        finally:
            ending.set()
            await done.wait()
            tell("the constraint stays")

    monkeypatch.setattr(stage.operator, "carry_out", carry_out)
    async with stage.open() as (app, pilot):
        await go(app, pilot, "db")
        await press(pilot, "m", "enter", "y")
        await began.wait()
        leaving = asyncio.create_task(app.action_quit())
        await ending.wait()
        assert app.is_running and not leaving.done()
        with patch.object(app, "exit", wraps=app.exit) as leave:
            done.set()
            await until(pilot, lambda: not app.is_running)
    assert "in progress: move db node1: the constraint stays" in leave.call_args.kwargs["message"]


async def test_a_read_only_monitor_changes_nothing() -> None:
    stage = Stage()
    async with stage.open(read_only=True) as (app, pilot):
        await go(app, pilot, "db", "node2")
        for command in COMMANDS:
            if command.changes:
                await press(pilot, command.key)
                assert len(app.screen_stack) == 1, command
        assert not stage.operator.actions
        assert "read-only" in header(app)


def test_what_a_message_advises_is_said_in_keys() -> None:
    for command in ("resource cleanup web", "hashell resource cleanup web node1"):
        assert (
            replace_commands_with_keys(f"it failed; `{command}` once the cause is gone")
            == "it failed; key c on web once the cause is gone"
        )
    assert replace_commands_with_keys("`corosync status` shows it") == "`corosync status` shows it"
    assert with_key("resource move vip node1") == "key m on vip  (resource move vip node1)"
    assert with_key("cluster start node1") == "cluster start node1"
