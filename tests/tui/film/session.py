"""The animated session: the README's web cluster is built from scratch, and then a node fails."""

from __future__ import annotations

from pathlib import Path

from hashell.client.sources import LiveSource
from hashell.tui.app import Monitor
from hashell.tui.cluster_changes.executor import ClusterChangeExecutor
from hashell.tui.config_editor.add_dialog import AddDialog
from hashell.tui.config_editor.constraint_editor import ConstraintEditor
from hashell.tui.config_editor.form_view import FieldInput, FormView
from hashell.tui.config_editor.review import Review
from hashell.tui.config_editor.screen import Studio
from hashell.tui.data_sources.clusters import target_for_source
from hashell.tui.screens.object_details import ObjectDetails
from hashell.tui.screens.pick_list import PickList
from tests.tui.config_editor.desk import said, shown
from tests.tui.embedded_cluster import running
from tests.tui.film.frames import Camera, Frame
from tests.tui.stage import press, rows, until

SIZE = (100, 28)


async def play(folder: Path, address: str = "127.0.0.100") -> list[Frame]:
    """Start a cluster in a directory, run the session with the website at `address`, and return its frames."""
    async with running(folder, 3) as cluster:
        source = LiveSource(cluster.node_settings("node2"))
        await ClusterChangeExecutor(source).run("cluster wait_for_startup")
        app = Monitor([target_for_source(source)])
        async with app.run_test(size=SIZE) as pilot:
            await until(pilot, lambda: "3/3 online" in shown(app) and "Started" in rows(app).get("fencing", []))
            camera = Camera(app, pilot)
            await _build(app, camera, address)
            camera.title = "node1 loses power"
            await cluster.kill_node("node1")
            await _lose(app, camera)
    return camera.frames


async def _build(app: Monitor, camera: Camera, address: str) -> None:
    camera.title = "An empty three-node cluster"
    await camera.take(2.5)
    camera.title = "Add a virtual IP and a web server"
    await _add(app, camera, "floating address", id="web-ip", ip=address)
    await _add(app, camera, "webserver", id="web-server")
    await _add(app, camera, "group", id="web", members="web-ip web-server")
    camera.title = "Add a location constraint"
    await _rule(app, camera)
    camera.title = "Preview the effects, then commit"
    await camera.press("ctrl+s")
    await camera.see(lambda: isinstance(app.screen, Review) and "starts 2" in shown(app), 4.0)
    await until(camera.pilot, lambda: not app.is_dealing)
    await camera.press("y")
    await until(camera.pilot, lambda: isinstance(app.screen, Studio))
    await press(camera.pilot, "escape")
    camera.title = "The website is running"
    await camera.see(lambda: "run" in rows(app).get("web", ["", ""])[1], 2.5)


def _studio(app: Monitor) -> Studio:
    assert isinstance(app.screen, Studio)
    return app.screen


async def _add(app: Monitor, camera: Camera, wanted: str, **values: str) -> None:
    """Search for an object by its purpose, and fill in its form."""
    await camera.press("a")
    await camera.see(lambda: isinstance(app.screen, AddDialog), 0.5)
    await camera.press(*wanted, pace=0.06)
    await camera.take(0.9)
    await press(camera.pilot, "enter")
    await camera.see(lambda: isinstance(app.screen, Studio) and isinstance(app.screen.editor, FormView), 0.7)
    for name, value in values.items():
        await _fill(app, camera, name, value)
    await camera.see(lambda: "starts" in said(app.screen, "studio-plan"), 1.2)
    await press(camera.pilot, "enter")
    await camera.see(lambda: _studio(app).editor is None and values["id"] in shown(app), 1.0)


async def _fill(app: Monitor, camera: Camera, name: str, value: str) -> None:
    """Move to a field with the arrow keys, and type a value."""
    fields = [field.field.name for field in app.screen.query(FieldInput)]
    focused = app.screen.focused
    assert isinstance(focused, FieldInput)
    steps = fields.index(name) - fields.index(focused.field.name)
    await camera.press(*["up" if steps < 0 else "down"] * abs(steps), pace=0.15)
    await camera.press(*value, pace=0.05)
    if isinstance(app.screen, PickList):  # a blank has opened it
        await camera.press("enter", pace=0.5)


async def _rule(app: Monitor, camera: Camera) -> None:
    await camera.press("R")
    await camera.see(lambda: isinstance(_studio(app).editor, ConstraintEditor), 1.0)
    await camera.press(*"prefers", pace=0.06)
    await camera.press("enter", pace=0.6)
    await camera.press(*"node1", pace=0.06)
    await camera.press("enter", pace=0.6)
    await camera.press("down", "down", pace=0.4)
    await camera.press("enter", pace=1.2)
    await press(camera.pilot, "enter")
    await camera.see(lambda: _studio(app).editor is None and "prefers node1" in shown(app), 1.5)


async def _lose(app: Monitor, camera: Camera) -> None:
    await camera.see(lambda: any(word in shown(app) for word in ("lost", "UNCLEAN", "offline")), 2.0)
    await camera.see(lambda: any("run" in cell for cell in rows(app)["web"][2:4]), 3.0)
    camera.title = "Why was it fenced, and what became of the website?"
    await camera.press("4", pace=1.2)
    await until(camera.pilot, lambda: any(row[1:4] == ["node1", "reboot", "success"] for row in rows(app).values()))
    await press(camera.pilot, "enter")
    await camera.see(lambda: isinstance(app.screen, ObjectDetails), 6.0, still=True)
