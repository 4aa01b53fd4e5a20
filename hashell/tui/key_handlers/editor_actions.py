"""The terminal UI's handlers for opening the configuration editor and preserving uncommitted edits."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Awaitable, Callable
from contextlib import suppress

from textual import events, on
from textual.widgets import Static

from hashell.client.connection import Connection
from hashell.client.sources import Source
from hashell.model.diagnostics import HashellError
from hashell.tui.cluster_view import ClusterView
from hashell.tui.config_editor.draft_worker import DraftWorker, StaticConnection
from hashell.tui.config_editor.screen import Studio
from hashell.tui.draft.store import DraftStore
from hashell.tui.key_handlers.view_actions import ViewActions
from hashell.tui.screens.dialogs import Confirm, if_answered

_NO_FENCING = "NO FENCING"


class EditorActions(ViewActions):
    """Key handlers that open the configuration editor. Each cluster has one draft, kept until it is committed."""

    def __init__(self) -> None:
        super().__init__()
        self._desks: dict[ClusterView, DraftWorker] = {}
        self._looked: set[ClusterView] = set()  # clusters already checked for a saved draft

    def on_mount(self) -> None:
        with suppress(NotImplementedError, RuntimeError, ValueError):  # signal handlers may be unavailable
            asyncio.get_running_loop().add_signal_handler(signal.SIGHUP, self._exit_on_hangup)

    def _exit_on_hangup(self) -> None:
        """Save all drafts and exit after a terminal hangup, such as a dropped SSH session."""
        for desk in self._desks.values():
            desk.close()
        self.exit()

    def look_for_draft(self, view: ClusterView) -> None:
        """Check once for uncommitted configuration changes saved by an earlier session, to flag them in the header."""
        cib, source = view.live.cib, view.watched.source
        if view in self._looked or cib is None or source is None or self.read_only:
            return
        self._looked.add(view)

        async def look() -> None:
            waiting = await asyncio.to_thread(DraftStore(source).waiting, cib)
            if view not in self._desks:
                view.drafted = waiting
                self.draw()

        self.run_worker(look(), group="draft", exit_on_error=False)

    def action_configuration(self) -> None:
        self._open("")

    def action_edit(self) -> None:
        if self.may_change():
            self._open("edit")

    def do_proposed(self, command: str) -> None:
        """Run a hashell command that the monitor suggested and the user selected.

        `configure edit NAME` opens the object in the monitor's own configuration editor instead. The shell command
        would need a terminal and a text editor, which may not be available.
        """
        match command.split():
            case ["configure", "edit", name]:
                self._open("edit", name.partition(":")[0])
            case _:
                super().do_proposed(command)

    def action_add(self) -> None:
        if self.may_change():
            self._open("add")

    def action_review(self) -> None:
        """Open the review screen, which previews and commits the draft."""
        if self.may_change():
            self._open("review")

    def action_fencing(self) -> None:
        """Open the page that lists each node's fence devices."""
        self._open("fencing")

    @on(events.Click, "#header")
    def _follow_mark(self, event: events.Click) -> None:
        """Open the fencing page when NO FENCING is clicked in the header."""
        lines = self.query_one("#header", Static).render_line(event.y).text if event.y >= 0 else ""
        start = lines.find(_NO_FENCING)
        if 0 <= start <= event.x < start + len(_NO_FENCING):
            self.action_fencing()

    def _open(self, begin: str, about: str = "") -> None:
        """Open the configuration editor on the given object, by default the one under the cursor.

        `begin` names an editor action to run once it is open.
        """
        view, source = self.view, self.view.watched.source
        shown, wanted = view.shown.cib, (about,) if about else self._selected_names()
        if self.can_change and source is not None:
            desk = self._desks.get(view)
            if desk is None:
                desk = self._desks[view] = DraftWorker(lambda: _connection(view, source), lasting=True)
            self.push_screen(Studio(desk, view, wanted=wanted, begin=begin), lambda _: self.draw())
        elif shown is not None:
            still = DraftWorker(lambda: StaticConnection(shown))
            studio = Studio(still, view, can_edit=False, can_save=not self.read_only, wanted=wanted, begin=begin)
            self.push_screen(studio, lambda _: still.close())
        else:
            self.warn("no cluster data yet; try again once the cluster is connected")

    def _selected_names(self) -> tuple[str, ...]:
        """Return the ids under the cursor: the row's resource or constraint, and the column's node."""
        row, node = self.under_cursor(), self.selected_node()
        about = row.subject.partition(":")[0] if row is not None else ""
        return tuple(filter(None, (about, node.name if node is not None else "")))

    async def action_quit(self) -> None:
        """Exit. If a draft is uncommitted, ask first and save it for the next session."""
        leave = super().action_quit
        count = sum(view.drafted for view in self._desks)
        if not count:
            await leave()
            return
        what = "1 object is" if count == 1 else f"{count} objects are"
        effect = f"{what} changed and not committed. The draft is saved for next time (0 opens it)."
        save = if_answered(lambda _: self.run_worker(self._save_drafts_and_exit(leave)))
        self.push_screen(Confirm("Quit without committing?", effect), save)

    async def _save_drafts_and_exit(self, leave: Callable[[], Awaitable[None]]) -> None:
        """Save all drafts and exit. Stay open if one cannot be saved."""
        try:
            for desk in self._desks.values():
                await desk.keep()
        except HashellError as error:
            self.warn(f"{error}\npress 0 to open the draft, then W to save it to another file or X to discard it")
        else:
            await leave()

    def on_unmount(self) -> None:
        for desk in self._desks.values():
            desk.close()


def _connection(view: ClusterView, usual: Source) -> Connection:
    """Return the configuration editor's connection to the cluster.

    The editor uses the same node as the status display. If the display has fallen back to read-only SSH access, the
    editor tries the originally selected node, `usual`, instead. If that node is still unavailable, the connection error
    shows the user why.
    """

    def place() -> Source:
        return view.watched.source or usual

    return Connection(place=place)
