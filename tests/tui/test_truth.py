"""The monitor is accurate: urgent flags stay on the screen, and a partial view is marked."""

from __future__ import annotations

from pathlib import Path

import pytest
from lxml import etree

from hashell.client.sources import FileSource
from hashell.overview.live.snapshot_reader import Reader
from hashell.status.dashboard.pending_starts import GRACE, group_pending_starts
from hashell.status.dashboard.snapshot import Snapshot
from hashell.tui.app import Monitor
from hashell.tui.data_sources.clusters import target_for_source
from hashell.tui.panes.detail_pane import Beside
from hashell.tui.panes.header import problems_text
from tests.stack.pengine.cibs import cib as made
from tests.stack.pengine.cibs import primitive
from tests.status.clusters import cluster
from tests.status.dashboard.cibs import NOW as JUST_NOW
from tests.status.dashboard.cibs import committed, dead, without
from tests.tui.screen import lines
from tests.tui.stage import Stage, header, press, text_of, until

SIZES = [(60, 15), (80, 24), (200, 60)]


def with_options(cib: etree._Element, **options: str) -> etree._Element:
    place = cib.find(".//cluster_property_set")
    for name, value in options.items():
        etree.SubElement(place, "nvpair", id=name, name=name.replace("_", "-"), value=value)
    return cib


def many_nodes(count: int) -> etree._Element:
    cib = cluster()
    words = {"in_ccm": "true", "crmd": "online", "join": "member", "expected": "member"}
    for number in range(4, count + 1):
        name = {"id": str(number), "uname": f"node{number}"}
        etree.SubElement(cib.find("configuration/nodes"), "node", name)
        etree.SubElement(cib.find("status"), "node_state", {**name, **words})
    return cib


@pytest.mark.parametrize("size", SIZES)
async def test_urgent_marks_never_leave_the_screen(size: tuple[int, int]) -> None:
    cib = with_options(cluster(), maintenance_mode="true")
    name = cib.find(".//nvpair[@name='cluster-name']")
    name.set("value", "a cluster whose name alone is longer than the screen is wide " * 4)
    stage = Stage(cib)
    async with stage.open(size) as (app, pilot):
        stage.unreachable = True
        stage.sources[-1].lost.set_result("the connection was lost")
        await until(pilot, lambda: bool(app.views[0].trouble))
        await until(pilot, lambda: all(w in " ".join(lines(app)) for w in ("STALE", "MAINTENANCE", "NO FENCING")))
        app.grid().go_to("db")
        await press(pilot, "enter")
        await until(pilot, lambda: len(app.screen_stack) > 1)
        await until(pilot, lambda: "STALE" in " ".join(lines(app)))


async def test_nothing_is_green_after_the_connection_is_lost() -> None:
    stage = Stage()
    async with stage.open() as (app, pilot):
        green = app.styles_by_word["ok"].color

        def greens() -> int:
            strips = [app.board_grid().render_line(y) for y in range(8)]
            return sum(s.style is not None and s.style.color == green for strip in strips for s in strip)

        await until(pilot, lambda: greens() > 0)
        stage.unreachable = True
        stage.sources[-1].lost.set_result("the connection was lost")
        await until(pilot, lambda: bool(app.views[0].trouble))
        await until(pilot, lambda: greens() == 0)


async def test_outage_is_the_first_line_below_the_header() -> None:
    async with Stage(without(cluster())).open((80, 24)) as (app, _pilot):
        assert text_of(app, "#problems-line").startswith(
            "! nothing is running, but 3 resources should be: web disk-clone db"
        )


async def test_problems_that_do_not_fit_are_counted() -> None:
    async with Stage(dead(cluster(db_failed=True, standby=3), "node1")).open((80, 24)) as (app, _pilot):
        told = text_of(app, "#problems-line").splitlines()
        count = len(app.view.findings())
        shown = sum(line.startswith("!") for line in told)
        assert told[-1] == f"… and {count - shown} more (press 2 to see all)"
        assert all(len(line) <= 78 for line in told)


async def test_resource_on_an_unclean_node_is_shown_as_lost() -> None:
    async with Stage(dead(cluster(), "node2")).open() as (app, _pilot):
        line = next(line for line in lines(app) if line.startswith("   db "))  # the pane below may tell of it, too
        assert "lost" in line and "run" not in line


async def test_active_filter_is_indicated_and_escape_clears_it() -> None:
    async with Stage(cluster(db_failed=True)).open() as (app, pilot):
        await press(pilot, "exclamation_mark", "slash", *"db", "enter")
        await until(pilot, lambda: "FILTER: only rows with “db” and with problems" in " ".join(lines(app)))
        await press(pilot, "2", "slash", *"nothing of the kind", "enter")
        await until(pilot, lambda: "no row with “nothing of the kind”" in " ".join(lines(app)))
        await press(pilot, "escape")
        await until(pilot, lambda: "FILTER" not in " ".join(lines(app)))
        assert not app.only_problems and not app.wanted


async def test_only_failed_cells_are_red_in_the_selected_row() -> None:
    async with Stage(cluster(db_failed=True)).open() as (app, _pilot):
        red = app.styles_by_word["bad"].color
        grid = app.board_grid()

        def is_red(column: str) -> bool:
            grid.go_to("db", column)
            y = 1 + grid.cursor - int(grid.scroll_offset.y)
            cell = next(s for i, s in enumerate(grid.render_line(y)) if i == grid.columns.index(column))
            assert cell.style is not None and cell.style.reverse
            return cell.style.color == red

        assert (is_red("node1"), is_red("node2")) == (False, True)


async def test_nodes_that_do_not_fit_are_counted() -> None:
    async with Stage(many_nodes(23)).open((80, 24)) as (app, pilot):
        head = next(line for line in lines(app) if line.startswith(" Resource"))
        assert "18 ▸" in head
        await press(pilot, *["right"] * 12)
        await until(pilot, lambda: "◂" in next(line for line in lines(app) if line.startswith(" Resource")))


async def test_remedy_for_a_lost_connection_is_shown_in_full() -> None:
    async with Stage().open((80, 24)) as (app, _):
        app.view.trouble = "no cluster is running on node node1 (start one with: hashell cluster start --embedded 3)"
        app.draw_header()
        assert "hashell cluster start --embedded 3)" in " ".join(header(app).split())


async def test_large_screen_shows_details_of_the_selection() -> None:
    async with Stage(cluster(db_failed=True)).open((200, 60)) as (app, pilot):
        app.grid().go_to("db", "node2")
        await until(pilot, lambda: "Events for db" in " ".join(lines(app)))
        await until(pilot, lambda: "its monitor on node2 failed" in " ".join(lines(app)))
        await pilot.resize_terminal(80, 27)
        await until(pilot, lambda: "db" in str(app.query_one("#beside-story").render()).partition("more lines")[0])
        await pilot.resize_terminal(80, 18)
        await until(pilot, lambda: not app.query_one(Beside).display)


async def test_clusters_that_do_not_fit_are_listed_with_their_state() -> None:
    stages = [Stage(name=name) for name in ("one", "two", "three")]
    app = Monitor([stage.watched for stage in stages])
    async with app.run_test(size=(80, 24)) as pilot:
        await until(pilot, lambda: all(not view.trouble for view in app.views))
        assert [app.query_one(f"#cluster-{index}").display for index in range(3)] == [True, False, False]
        stages[2].unreachable = True
        stages[2].sources[-1].lost.set_result("the connection was lost")
        await until(pilot, lambda: "STALE" in text_of(app, "#elsewhere"))
        await press(pilot, "o")
        await until(pilot, lambda: bool(app.query_one("#cluster-1").display) and app.board_grid().has_focus)


async def test_overdue_start_becomes_a_problem_without_a_cib_change(monkeypatch: pytest.MonkeyPatch) -> None:
    """The cluster sends no update, so the monitor must read the status again."""
    cib, reader, moments = committed(made(primitive("vip"))), Reader(), [JUST_NOW, JUST_NOW + GRACE + 2]
    seen = []

    async def look(_source: object) -> Snapshot:
        shot = reader.read(cib, when=moments.pop(0) if len(moments) > 1 else moments[0])
        seen.append(group_pending_starts(shot.board))
        return shot

    monkeypatch.setattr("tests.tui.stage.Source.snapshot", look)
    monkeypatch.setattr("hashell.tui.data_sources.feed.GRACE", -1)
    stage = Stage(cib)
    async with stage.open() as (app, pilot):
        await until(pilot, lambda: "vip is not running" in text_of(app, "#problems-line"))
    assert seen[0] == {"starting": ["vip"]}


def test_starting_resources_are_shown_in_the_problems_line() -> None:
    under_way = {"starting": ["site", "vip"], "being probed": ["web"]}
    text = problems_text([], 0, 4, {}, str, 80, under_way).plain
    assert text == "no problems   starting: site vip   being probed: web"


async def test_no_problems_is_qualified_while_the_cluster_does_not_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hashell.tui.cluster_view.problems_of", lambda board: [])
    stage = Stage()
    async with stage.open() as (app, pilot):
        assert text_of(app, "#problems-line") == "no problems"
        stage.frozen = True
        await until(pilot, lambda: text_of(app, "#problems-line") == "no problems when it last answered")


@pytest.mark.parametrize("text", ["", "node n1\nprimitive web Dummy\nproperty stonith-enabled=false\n"])
async def test_offline_configuration_shows_no_alarms(tmp_path: Path, text: str) -> None:
    """This holds for an empty one, and for one with nodes and resources that no cluster runs."""
    drawn = tmp_path / "cluster.crm"
    drawn.write_text(text)
    app = Monitor([target_for_source(FileSource(drawn))])
    async with app.run_test(size=(120, 40)) as pilot:
        await until(pilot, lambda: "no problems" in text_of(app, "#problems-line"))
        assert "offline configuration" in header(app)
        assert not any(word in line for line in lines(app) for word in ("NONE", "quorum", "UNCLEAN", "SHOULD RUN"))
