"""Key actions available on every screen: the find box, history, cluster list and command log."""

from __future__ import annotations

from hashell.model.diagnostics import HashellError
from hashell.tui.config_editor.screen import Studio
from hashell.tui.draft.command_log import LoggedCommand
from hashell.tui.history.screen import HistoryScreen
from hashell.tui.key_handlers.editor_actions import EditorActions
from hashell.tui.screens.cluster_list import ClusterList
from hashell.tui.screens.pages import Page
from hashell.tui.screens.pick_list import Item
from hashell.tui.search.completion import CommandCompletions
from hashell.tui.search.dialog import SearchDialog
from hashell.tui.search.results import action_items, board_items, draft_items


class NavigationActions(EditorActions):
    """Key handlers that switch between screens."""

    def action_history(self) -> None:
        self.push_screen(HistoryScreen(self.view, self.styles_by_word))

    def action_clusters(self) -> None:
        def chosen(number: int | None) -> None:
            if number is not None:
                self._open_cluster(number)

        self.push_screen(ClusterList(self.views, self.feeds, self.current, self.styles_by_word), chosen)

    def _open_cluster(self, number: int) -> None:
        self.go_home()
        self.current = number
        self.draw()
        self.grid().focus()

    def action_log(self) -> None:
        self.run_worker(self._show_command_log(), group="log", exclusive=True)

    async def _show_command_log(self) -> None:
        """Show this session's changes to the cluster and its draft as shell commands."""
        view, drafted = self.view, tuple[LoggedCommand, ...]()
        if (desk := self._desks.get(view)) is not None:
            drafted = await desk.do(lambda draft: draft.done)
        try:
            lines = view.script(drafted)
        except HashellError as error:
            self.notify(str(error), severity="error", timeout=10)
            return
        if view.drafted:
            lines += ["", "# The draft is not committed yet: its last commands have not been applied."]
        self.push_screen(Page("Changes in this session, as shell commands", lines or ["nothing yet"]))

    # -- find box -----------------------------------------------------------------------------------------------

    def action_find(self) -> None:
        studio, view = self._studio(), self.view
        things: list[Item] = []
        if studio is not None:
            entries = studio.desk.picture.entries
            things = draft_items(entries, map(studio.title_of, entries))
        else:
            things = board_items(view.shown.board, view.shown.cib)
        clusters = [
            (f"cluster {number}", one.name, "another cluster")
            for number, one in enumerate(self.views)
            if one is not view
        ]
        able = self.can_change if studio is None else studio.can_edit
        words = CommandCompletions(view.watched.source if view.watched.operator is not None else None)
        self.push_screen(
            SearchDialog([*action_items(studio is not None, able), *things, *clusters], words), self._open_search_result
        )

    def _studio(self) -> Studio | None:
        return self.screen if isinstance(self.screen, Studio) else None

    def _open_search_result(self, value: str | None) -> None:
        """Go to the object, or run the action, that was selected in the find box."""
        what, _, about = (value or "").partition(" ")
        studio = self._studio()
        match what:
            case "show":
                self.go_home()
                self.go_to(about)
            case "open" if studio is not None:
                studio.outline.go_to(about)
            case "open":
                self._open("", about)
            case "draw" if studio is not None:
                self.run_worker(studio.run_action(about))
            case "draw":
                self._open(about)
            case "key":
                self.go_home()
                self.run_worker(self.run_action(about))
            case "cluster":
                self._open_cluster(int(about))
            case "run":
                self.ask_and_run(about)

    def go_home(self) -> None:
        """Close all dialogs and secondary screens, returning to the monitor's main screen."""
        while len(self.screen_stack) > 1:
            self.screen.dismiss(None)

    def go_to(self, name: str) -> None:
        """Move the cursor to the named node or resource in the status table, or constraint on the Graph tab."""
        board = self.view.shown.board
        if name in (node.name for node in board.nodes):
            self.action_tab("board")
            self.grid().go_to("(nodes)", name)
            return
        row = next((view.key for view in board.resources if view.id.partition(":")[0] == name), "")
        self.action_tab("board" if row else "constraints")
        if not row:
            row = next((each.key for each in self.grid().rows if each.subject == name), "")
        elif not self.grid().go_to(row):
            self.view.folds.all(False)
            self.draw()
        self.grid().go_to(row)
