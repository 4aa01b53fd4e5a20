"""The monitor over a cluster that changes, freezes and is lost; sizes, themes, mouse, several clusters."""

from __future__ import annotations

import asyncio
import random
import threading
from pathlib import Path
from typing import Any

import pytest
from textual.app import ComposeResult
from textual.screen import Screen
from textual.widgets import Label, OptionList
from textual.worker import WorkerFailed

from hashell.client.sources import FileSource
from hashell.client.undo.history_file import Record
from hashell.model.text.xml_format import pretty
from hashell.tui.app import Monitor
from hashell.tui.data_sources.clusters import parse_target
from hashell.tui.key_handlers import view_actions
from hashell.tui.screens.dialogs import Confirm
from hashell.tui.screens.object_details import ObjectDetails
from hashell.tui.startup import build
from hashell.tui.widgets.grid import Grid
from hashell.tui.widgets.wrapped_text import WrappedText
from hashell.why.detail_report import DetailReport
from tests.status.clusters import cluster
from tests.support.patience import DEADLINE
from tests.tui.stage import Stage, drawn, header, key_event, press, rows, text_of, until


async def test_follows_the_cluster_and_keeps_the_cursor() -> None:
    stage = Stage()
    async with stage.open() as (app, pilot):
        assert "lab" in header(app) and "DC node1" in header(app) and "3/3 votes" in header(app)
        app.grid().go_to("db")
        stage.becomes(cluster(db_failed=True))
        await until(pilot, lambda: rows(app)["db"][2] == "FAILED")
        assert app.grid().row.key == "db"
        assert "resource db failed on node2" in text_of(app, "#problems-line")
        stage.becomes(cluster(lost=3))
        await until(pilot, lambda: rows(app)["(nodes)"][3] == "offline")
        await press(pilot, "3")
        events = [" ".join(cells) for cells in rows(app).values()]
        assert any("node3: online → offline" in event for event in events)
        assert any("monitor of db failed on node2" in event for event in events)


async def test_lost_and_restored_connection_is_shown_at_once() -> None:
    stage = Stage()
    async with stage.open() as (app, pilot):
        stage.answers.clear()
        stage.sources[-1].lost.set_result("the connection was lost")
        await until(pilot, lambda: "STALE" in header(app) and "connection was lost" in header(app))
        assert rows(app)["db"][2] == "run", "what was known stays"
        stage.answers.set()
        await until(pilot, lambda: "STALE" not in header(app))
        assert len(stage.sources) == 2


async def test_a_frozen_daemon_is_stale_until_it_answers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hashell.tui.data_sources.feed.SILENCE_SECONDS", DEADLINE)
    stage = Stage()
    async with stage.open() as (app, pilot):
        stage.frozen = True
        await until(pilot, lambda: "STALE" in header(app) and "does not answer" in header(app))
        await press(pilot, "down")
        assert app.grid().cursor == 1, "the monitor itself goes on"
        stage.frozen = False
        await until(pilot, lambda: "STALE" not in header(app))
        assert len(stage.sources) == 1, "the connection is the same one"


@pytest.mark.parametrize("size", [(80, 24), (200, 60)])
async def test_the_whole_width_is_used_and_nothing_is_cut(size: tuple[int, int]) -> None:
    stage = Stage(cluster(db_failed=True))
    async with stage.open(size) as (app, pilot):
        board = app.board_grid()
        lines = [board.render_line(y).text for y in range(8)]
        assert all(len(line) == board.size.width for line in lines)
        assert "node3" in lines[0] and "Resource" in lines[0]
        assert "FAILED" in next(
            board.render_line(y).text for y in range(board.size.height) if "db" in board.render_line(y).text
        )


async def test_screen_is_intact_after_many_resizes() -> None:
    stage = Stage()
    generator = random.Random(8)
    async with stage.open() as (app, pilot):
        for _ in range(25):
            await pilot.resize_terminal(generator.randint(1, 220), generator.randint(1, 70))
        await pilot.resize_terminal(100, 30)
        await until(pilot, lambda: app.size.width == 100)
        await press(pilot, "end", "home", "pagedown", "pageup")
        assert "node1" in app.board_grid().render_line(0).text


async def test_failure_is_readable_without_colours(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NO_COLOR", "1")
    stage = Stage(cluster(db_failed=True))
    async with stage.open() as (app, pilot):
        screen = app.export_screenshot()
        assert "FAILED" in screen
        assert "#6cc26c" not in screen, "no green"


async def test_click_selects_a_row_and_double_click_opens_details() -> None:
    stage = Stage()
    async with stage.open() as (app, pilot):
        line = next(y for y, row in enumerate(app.grid().rows, start=1) if row.key == "db")
        while app.grid().row.key != "db":  # what needs attention is still taking its place above
            await pilot.click("#board-0", offset=(2, line))
        await pilot.click("#board-0", offset=(2, line), times=2)
        await until(pilot, lambda: isinstance(app.screen, ObjectDetails) and bool(app.screen.query("#text")))


async def test_enter_on_the_nodes_row_opens_details() -> None:
    async with Stage().open() as (app, pilot):
        app.grid().go_to("(nodes)")
        await press(pilot, "home", "enter")
        await until(pilot, lambda: isinstance(app.screen, ObjectDetails) and bool(app.screen.query("#text")))


async def test_details_of_the_first_row_suggest_remedies_for_the_problems() -> None:
    async with Stage(cluster(lost=3)).open() as (app, pilot):
        await press(pilot, "home", "enter")
        await until(pilot, lambda: isinstance(app.screen, ObjectDetails) and bool(app.screen.query("#text")))
        assert isinstance(app.screen, ObjectDetails)
        assert "cluster start node3" in app.screen.story.commands
        assert "node3 is offline" in app.screen.story.text()


async def test_late_details_do_not_open_over_another_view(monkeypatch: pytest.MonkeyPatch) -> None:
    go_on, read = threading.Event(), view_actions.explain_row

    def slow(*about: Any) -> DetailReport:
        go_on.wait(30)
        return read(*about)

    monkeypatch.setattr(view_actions, "explain_row", slow)
    async with Stage().open() as (app, pilot):
        for away in ("escape", "2"):
            go_on.clear()
            app.action_tab("board")
            app.grid().go_to("db")
            await press(pilot, "enter")
            await until(pilot, lambda: "loading details" in header(app))
            await press(pilot, away)
            go_on.set()
            await until(pilot, lambda: "loading details" not in header(app))
            await pilot.pause()
            assert not isinstance(app.screen, ObjectDetails)
        app.action_tab("board")
        await press(pilot, "enter")
        await until(pilot, lambda: isinstance(app.screen, ObjectDetails))


async def test_open_details_follow_the_cluster() -> None:
    """The selected command stays selected or none is, so Enter never runs one that has just taken its place."""
    stage = Stage(cluster(db_failed=True))
    async with stage.open() as (app, pilot):
        app.grid().go_to("db")
        await press(pilot, "enter")
        await until(pilot, lambda: isinstance(app.screen, ObjectDetails) and bool(app.screen.query("#text")))
        story = app.screen
        assert isinstance(story, ObjectDetails) and "Failures" in story.story.text()
        offered = story.query_one(OptionList)
        offered.highlighted = story.story.commands.index("resource cleanup db")
        stage.becomes(cluster(db_failed=True, standby=2))
        await until(pilot, lambda: "in standby" in str(story.query_one(WrappedText).render()))
        here = offered.highlighted_option
        assert here is not None and here.prompt == "resource cleanup db"
        stage.becomes(cluster())
        await until(pilot, lambda: "Failures" not in str(story.query_one(WrappedText).render()))
        assert offered.highlighted is None


async def test_footer_shows_only_available_keys() -> None:
    for read_only in (False, True):
        async with Stage().open(read_only=read_only) as (app, _pilot):
            assert ("Standby" in text_of(app, "#footer")) != read_only
            assert "Why" in text_of(app, "#footer")


async def test_several_clusters_are_shown_side_by_side() -> None:
    one, two = Stage(name="one"), Stage(cluster(lost=3), name="two")
    app = Monitor([one.watched, two.watched])
    async with app.run_test(size=(160, 40)) as pilot:
        await until(pilot, lambda: all(not view.trouble for view in app.views))
        await until(pilot, lambda: all(len(grid.rows) > 1 for grid in app.query("#boards Grid").results(Grid)))
        assert "▶ lab" in text_of(app, "#card-0") and "problem" in text_of(app, "#card-1")
        await press(pilot, "o")
        assert app.current == 1 and "nodes 2/3" in header(app)
        app.board_grid(1).go_to("db")
        await press(pilot, "T", "y")
        await until(pilot, lambda: bool(two.operator.actions))
        assert not one.operator.actions


async def test_markup_in_names_is_shown_as_it_is() -> None:
    cib = cluster()
    for element in cib.iter("nvpair"):
        if element.get("name") == "cluster-name":
            element.set("value", "[red]lab[/red]")
    async with Stage(cib).open() as (app, _pilot):
        assert "[red]lab[/red]" in header(app)


async def test_a_file_is_followed_and_changed(tmp_path: Path) -> None:
    path = tmp_path / "cib.xml"
    path.write_text(pretty(cluster()))
    app = Monitor([parse_target(str(path))])
    async with app.run_test(size=(120, 34)) as pilot:
        await until(pilot, lambda: not app.views[0].trouble and "db" in rows(app))
        app.grid().go_to("db")
        await press(pilot, "T", "y")
        await until(pilot, lambda: 'value="Stopped"' in path.read_text())
        await until(pilot, lambda: "disabled" in rows(app)["db"][-2])
        await press(pilot, "z", "y")
        await until(pilot, lambda: 'value="Stopped"' not in path.read_text())


async def test_undo_waits_until_a_visible_change_is_recorded(tmp_path, monkeypatch):
    path = tmp_path / "cib.xml"
    path.write_text(pretty(cluster()))
    may_record, note = threading.Event(), Record.note
    monkeypatch.setattr(Record, "note", lambda *arguments: may_record.wait(DEADLINE) and note(*arguments))
    app = Monitor([parse_target(str(path))])
    async with app.run_test(size=(120, 34)) as pilot:
        await until(pilot, lambda: not app.views[0].trouble and "db" in rows(app))
        app.grid().go_to("db")
        await press(pilot, "T", "y")
        await until(pilot, lambda: "disabled" in rows(app)["db"][-2])
        app.post_message(key_event("z"))
        await drawn(pilot)
        may_record.set()
        await until(pilot, lambda: isinstance(app.screen, Confirm))
        await press(pilot, "y")
        await until(pilot, lambda: 'value="Stopped"' not in path.read_text())


async def test_directory_of_scheduler_inputs_is_read_only(tmp_path: Path) -> None:
    (tmp_path / "pe-input-4").write_text(pretty(cluster()))
    app = Monitor([parse_target(str(tmp_path))])
    async with app.run_test(size=(120, 34)) as pilot:
        await until(pilot, lambda: not app.views[0].trouble)
        app.grid().go_to("db")
        await press(pilot, "T")
        assert len(app.screen_stack) == 1 and "read-only" in header(app)


def test_target_that_cannot_be_opened_fails_at_start(tmp_path: Path) -> None:
    from hashell.model.diagnostics import HashellError
    from hashell.tui.main import build_parser

    nothing = FileSource(tmp_path / "none.xml")
    for words in ([], ["-p", str(tmp_path)]):
        with pytest.raises(HashellError):
            build(build_parser().parse_args(words), nothing)


async def test_slow_computations_do_not_block_the_screen(monkeypatch: pytest.MonkeyPatch) -> None:
    stage = Stage()
    gate = asyncio.Event()
    loop = asyncio.get_running_loop()

    def slowly(*_: object) -> None:
        asyncio.run_coroutine_threadsafe(gate.wait(), loop).result()

    monkeypatch.setattr("hashell.tui.key_handlers.view_actions.lose_node", slowly)
    async with stage.open() as (app, pilot):
        app.grid().go_to("(nodes)", "node1")
        await press(pilot, "w", "down")
        assert app.grid().cursor == 1
        assert "computing" in header(app)
        gate.set()
        await until(pilot, lambda: "computing" not in header(app))


class Busy(Screen[None]):
    """A screen whose worker keeps querying one of its widgets."""

    def __init__(self, wanted: str) -> None:
        super().__init__()
        self._wanted = wanted

    def compose(self) -> ComposeResult:
        yield Label(id="part")

    def on_mount(self) -> None:
        self.run_worker(self._look())

    async def _look(self) -> None:
        while self.query_one(self._wanted):
            await asyncio.sleep(0)


async def test_view_can_be_closed_while_its_worker_runs() -> None:
    async with Stage().open() as (app, pilot):
        await app.push_screen(Busy("#part"))
        await app.pop_screen()
        await until(pilot, lambda: len(app.screen_stack) == 1)


async def test_worker_that_queries_a_missing_widget_of_an_open_view_fails() -> None:
    with pytest.raises(WorkerFailed):
        async with Stage().open() as (app, pilot):
            app.push_screen(Busy("#other"))
            await until(pilot, lambda: False)
