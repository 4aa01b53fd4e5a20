"""The layout of the monitor's screen: the table has priority over the details below it."""

from __future__ import annotations

import threading

import pytest

from hashell.model.events import EventId
from hashell.tui.app import Monitor
from hashell.tui.panes.detail_pane import Beside, DetailRequest, truncate_lines
from hashell.tui.panes.tabs import COLUMNS
from hashell.tui.widgets.wrapped_text import render_lines
from tests.status.clusters import cluster
from tests.tui.screen import lines
from tests.tui.stage import Stage, drawn, header, press, rows, until


@pytest.mark.parametrize("size", [(80, 24), (120, 40)])
async def test_dashboard_keeps_its_table_after_a_long_event_list(
    size: tuple[int, int], monkeypatch: pytest.MonkeyPatch
) -> None:
    stage = Stage()
    async with stage.open(size) as (app, pilot):
        many = [
            EventId.NODE_CHANGED.create(f"event {number}", when=1_700_000_000.0 + number, node="node3")
            for number in range(99)
        ]
        monkeypatch.setattr(app.view, "events", lambda: many)
        await press(pilot, "3")
        await until(pilot, lambda: any("event 90" in line for line in lines(app)))
        await press(pilot, "end", "1")
        await until(pilot, lambda: any("disk-clone" in line for line in lines(app)))
        for _ in range(3):
            app.draw()
            await drawn(pilot)
        assert any("disk-clone" in line for line in lines(app)), lines(app)
        assert "DC node1" in lines(app)[0] and "? Help" in lines(app)[-1], lines(app)


async def test_column_widths_follow_the_current_contents() -> None:
    stage = Stage()
    async with stage.open((80, 24)) as (app, pilot):
        await press(pilot, "1")
        before = app.grid().render_line(0).text
        away = cluster(standby=3)
        away.find("status/node_state[@id='3']").set("join", "pending")
        stage.becomes(away)
        await until(pilot, lambda: "standby" in app.grid().render_line(1).text)
        assert app.grid().render_line(0).text != before
        stage.becomes(cluster())
        await until(pilot, lambda: "standby" not in app.grid().render_line(1).text)
        assert app.grid().render_line(0).text == before


async def test_one_long_name_leaves_room_for_the_nodes() -> None:
    long = cluster()
    name = "customer-portal-production-postgresql-replica-exporter"
    for element in long.iter():
        for key, value in element.attrib.items():
            element.set(key, name if value == "db" else value)
    async with Stage(long).open((80, 24)) as (app, pilot):
        await until(pilot, lambda: name in rows(app))
        head, *shown = (app.grid().render_line(number).text for number in range(len(app.grid().rows) + 1))
        assert all(word in head for word in ("node1", "node2", "node3", "State"))
        assert any("customer-p…lica-exporter" in line for line in shown), "\n".join(shown)


async def test_problem_row_and_its_details_disappear_when_it_is_resolved() -> None:
    stage = Stage(cluster(lost=3))
    async with stage.open((80, 24)) as (app, pilot):
        await press(pilot, "2")
        await until(pilot, lambda: any(line.startswith(" node ") and "is offline" in line for line in lines(app)))
        told = app.query_one("#beside-story")
        await until(pilot, lambda: "node3" in str(told.render()))
        stage.becomes(cluster())
        await until(pilot, lambda: "node3" not in str(told.render()))
        assert app.query_one(Beside).display


async def test_detail_pane_is_updated_even_if_its_row_is_unchanged() -> None:
    stage = Stage(cluster(lost=3))
    async with stage.open((120, 40)) as (app, pilot):
        app.grid().go_to("ip", "node3")
        told, row = app.query_one("#beside-story"), rows(app)["ip"]
        await until(pilot, lambda: str(told.render()).startswith("ip") and "offline" in str(told.render()))
        stage.becomes(cluster())
        await until(pilot, lambda: str(told.render()).startswith("ip") and "offline" not in str(told.render()))
        assert rows(app)["ip"] == row


async def test_outdated_details_are_marked(monkeypatch: pytest.MonkeyPatch) -> None:
    stage, known, answer = Stage(), threading.Event(), DetailRequest.answer
    monkeypatch.setattr("hashell.tui.panes.detail_pane._OUTDATED_SECONDS", 0.01)

    def late(question: DetailRequest) -> list[str]:
        if question.row.subject == "db":
            known.wait(30)
        return answer(question)

    monkeypatch.setattr(DetailRequest, "answer", late)
    async with stage.open((120, 40)) as (app, pilot):
        told = app.query_one("#beside-story")
        app.grid().go_to("web")
        await until(pilot, lambda: str(told.render()).startswith("web"))
        app.grid().go_to("db")
        await until(pilot, lambda: str(told.render()).startswith("(outdated"))
        known.set()
        await until(pilot, lambda: str(told.render()).startswith("db"))


async def test_no_problem_is_shown_before_the_cluster_is_read() -> None:
    stage = Stage()
    stage.unreachable = True
    app = Monitor([stage.watched])
    async with app.run_test(size=(80, 24)) as pilot:
        await until(pilot, lambda: "nobody is there" in header(app))
        await until(pilot, lambda: app.query_one(Beside).display)
        for _ in range(30):  # longer than the pane waits before it tells something
            await pilot.pause(0.01)
        assert not any("quorum" in line or "DC elected" in line for line in lines(app)), lines(app)


def test_truncated_details_do_not_end_with_a_heading() -> None:
    shown = render_lines(["db", "  runs", "", "Last operations", "  start", "  monitor"], 40)
    assert [line.plain for line in truncate_lines(shown, 5)] == ["db", "  runs", "… 4 more lines: Enter shows all"]
    assert truncate_lines(shown, 6) == shown


async def test_help_is_visible_to_its_end() -> None:
    async with Stage().open((80, 24)) as (app, pilot):
        await press(pilot, "question_mark")
        await until(pilot, lambda: "marked STALE." in " ".join(" ".join(lines(app)).replace("│", " ").split()))


def test_empty_tab_texts_fit_a_small_terminal() -> None:
    assert [said for _, said in COLUMNS.values() if len(f"  {said}") > 80] == []
