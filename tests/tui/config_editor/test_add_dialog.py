"""The dialog for adding an object."""

from __future__ import annotations

from textual.app import App

from hashell.tui.config_editor.add_dialog import AddDialog
from tests.authoring.forms.desk import configured
from tests.tui.stage import press, until


class Nodes:
    """Fake nodes with an agent that is not in the catalogue."""

    def names(self) -> list[str]:
        return ["ocf:ours:billing", "ocf:hashell:webserver"]

    def may_inspect_hosts(self) -> bool:
        return True


async def test_dialog_finds_entries_by_purpose_and_agents_that_only_nodes_have() -> None:
    app: App[None] = App()
    chosen: list[str | None] = []
    async with app.run_test(size=(80, 24)) as pilot:
        for typed in ("postgres", "billing"):
            await app.push_screen(AddDialog(configured(), Nodes()), chosen.append)
            await press(pilot, *typed)
            await until(pilot, lambda: bool(app.screen.items))  # the nodes' agents arrive later
            await press(pilot, "enter")
        await app.push_screen(AddDialog(configured(), Nodes()), chosen.append)
        await press(pilot, "down", "down", "up", "enter")
        await app.push_screen(AddDialog(configured(), Nodes()), chosen.append)
        await press(pilot, "escape")
    assert chosen[1:] == ["ocf:ours:billing", chosen[2], None]
    assert chosen[0] in ("wizard:postgresql", "ocf:heartbeat:pgsql") and chosen[2] is not None
