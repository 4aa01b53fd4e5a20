"""The terminal UI's keyboard commands that leave the cluster unchanged, such as filters and simulations."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, TypeVar

from textual.widgets import Input, TabbedContent

from hashell.model.diagnostics import HashellError
from hashell.prediction.what_if import WhatIfResult, fail_resource, lose_node
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.snapshot import Snapshot
from hashell.status.membership.lease_view import expected_lease
from hashell.tui.cluster_view import ClusterView
from hashell.tui.key_bindings import GLOSSARY, help_lines, with_key
from hashell.tui.key_handlers.cluster_actions import ClusterActions
from hashell.tui.screens.dialogs import Choose, if_answered
from hashell.tui.screens.object_details import ObjectDetails
from hashell.tui.screens.pages import Help, Page
from hashell.tui.table_rows.details import explain_row, failed_since_change, is_all_nodes_row
from hashell.tui.widgets.grid import Row
from hashell.why.detail_report import DetailReport

if TYPE_CHECKING:
    from lxml import etree

T = TypeVar("T")
# Worker groups that compute something to display. Esc cancels them.
_READING = ("story", "what-if", "travel")


def _row_shows_problem(problem: Problem, row: Row, said: str) -> bool:
    """Return whether a table row represents the given cluster problem.

    A row matches if it shows the problem's current message, `said`. A row with the same problem kind and cluster object
    matches too, because the message changes when a failure repeats.
    """
    return said == row.cells[-1][0] or (
        bool(row.subject) and (problem.kind, problem.subject) == (row.kind, row.subject)
    )


class ViewActions(ClusterActions):
    """Key handlers that do not change the cluster."""

    only_problems: bool = False
    wanted: str = ""

    def action_help(self) -> None:
        note = "Every change asks first. When the connection is lost the last known state stays, marked STALE."
        self.push_screen(Help("Monitor keys", [*help_lines(), "", *GLOSSARY], note))

    def action_tab(self, tab: str) -> None:
        self.query_one(TabbedContent).active = tab
        self.grid().focus()
        self.draw()

    # -- details ------------------------------------------------------------------------------------------------

    def action_story(self) -> None:
        row = self.under_cursor()
        if row is not None:
            self.run_worker(self._show_details(row), group="story", exclusive=True)

    async def _show_details(self, row: Row) -> None:
        view, tab, column = self.view, self.tab, self.selected_node()
        if view.shown.cib is None:
            self.warn("no cluster data yet; try again once the cluster is connected")
            return
        work = partial(self._details_loader, view, row, column.name if column is not None else "", tab)
        asked_at = self._cursor_context()
        story = await self._compute_in_thread(work(), "loading details")
        if story is None or self._cursor_context() != asked_at:
            return
        page = ObjectDetails(story, self.can_change, work if view.is_present else None)
        self.push_screen(page, if_answered(self.do_proposed))

    def do_proposed(self, command: str) -> None:
        """Run a command suggested on the details page."""
        self.ask_and_run(command)

    def _details_loader(self, view: ClusterView, row: Row, node: str, tab: str) -> Callable[[], DetailReport]:
        """Return a function that builds the details page for a table row from the displayed cluster state.

        `node` is the node in the selected column.
        """
        shot, replay = view.shown, view.watched.replay
        operator = view.watched.operator if view.is_present else None
        of_all = tab == "board" and is_all_nodes_row(row, node)
        problems = [problem.render_message(self.format_command) for problem in view.findings()]
        remedies = [
            problem.remedy
            for problem in view.findings()
            if of_all
            or (tab == "problems" and _row_shows_problem(problem, row, problem.render_message(self.format_command)))
            if problem.remedy.words != ("why", row.subject)  # the page already shows this
        ]
        called = with_key if self.can_change else str

        def tell() -> DetailReport:
            assert shot.cib is not None
            story = explain_row(shot, row, node, tab, replay, problems, called)
            last = operator.last(shot.cib) if operator is not None else None
            undo = (
                ["configure rollback"]
                if last is not None and failed_since_change(last, row.subject, shot.board)
                else []
            )
            story.commands[:] = dict.fromkeys([*remedies, *undo, *story.commands])
            return story

        return tell

    def _cursor_context(self) -> tuple[object, ...]:
        """Return the current screen, cluster, tab and row, for detecting whether the user has navigated away.

        This keeps a slow background result from stealing the focus.
        """
        row = self.under_cursor()
        return self.screen, self.current, self.tab, row.key if row is not None else ""

    async def _compute_in_thread(self, work: Callable[[], T], what: str) -> T | None:
        """Run slow work in a thread and return its result. On failure, show the error and return None."""
        self.busy = what
        self.draw_header()
        try:
            return await asyncio.to_thread(work)
        except HashellError as error:
            self.notify(str(error), severity="error", timeout=10)
            return None
        finally:
            self.busy = ""
            self.draw_header()

    # -- what if ------------------------------------------------------------------------------------------------

    def action_what_if(self) -> None:
        node, resource, shot = self.selected_node(), self.selected_resource(), self.view.shown
        if shot.cib is None:
            self.warn("no cluster data yet; try again once the cluster is connected")
            return
        cib = shot.cib
        choices: list[tuple[str, str]] = []
        if resource is not None and resource.kind == "primitive":
            choices += [(f"fail {resource.id} {at}", f"{resource.id} fails on {at}") for at in resource.nodes]
        if node is not None and node.state == "offline":
            self.warn(f"cannot simulate a node failure: {node.name} is already offline")
            return
        nodes = [node] if node is not None else shot.board.nodes
        names = [n.name for n in nodes if n is node or (n.kind != "guest" and n.state != "offline")]
        choices += [(f"lose {name}", f"{name} is lost") for name in names]

        def chosen(word: str) -> None:
            verb, *rest = word.split(" ")
            question = self._fail(cib, *rest) if verb == "fail" else self._lose(cib, *rest)
            self.run_worker(question, group="what-if", exclusive=True)

        if len(choices) == 1:
            chosen(choices[0][0])
        else:
            self.push_screen(Choose("What would happen if", choices), if_answered(chosen))

    async def _fail(self, cib: etree._Element, resource: str, node: str) -> None:
        await self._show_simulation(partial(fail_resource, cib, resource, node))

    async def _lose(self, cib: etree._Element, node: str) -> None:
        lease = await expected_lease(self.view.watched.source)
        await self._show_simulation(partial(lose_node, cib, node, lease, self.view.shown.ring))

    async def _show_simulation(self, work: Callable[[], WhatIfResult]) -> None:
        asked_at = self._cursor_context()
        prospect = await self._compute_in_thread(work, "computing what would happen")
        if prospect is None or self._cursor_context() != asked_at:
            return

        def read(go_on: bool | None) -> None:
            if go_on:
                self.view.show(prospect.after)
                self.draw()

        self.push_screen(
            Page(
                f"What would happen: {prospect.question}",
                [f"• {line}" for line in prospect.lines],
                "Enter Show the result  Esc Close",
            ),
            read,
        )

    # -- time ---------------------------------------------------------------------------------------------------

    def action_step(self, step: int) -> None:
        view = self.view
        if view.watched.replay is None:
            self.warn("cannot show past states: this cluster or file has no saved scheduler inputs")
            return
        view.watched.replay.refresh()
        count = len(view.watched.replay.inputs)
        position = count if view.position is None else view.position
        if not count or (step > 0 and position + step >= count):
            if count and view.position is not None:
                self.action_live()
            else:
                self.warn("there is no later state" if count else "no earlier states are saved here")
            return
        if position + step < 0:
            self.warn("there is no earlier state: this is the oldest saved scheduler input")
            return
        self.run_worker(self._show_saved_input(position + step), group="travel", exclusive=True)

    async def _show_saved_input(self, position: int) -> None:
        view = self.view
        replay = view.watched.replay
        assert replay is not None
        shot: Snapshot | None = await self._compute_in_thread(lambda: replay.load(position), "reading the input")
        if shot is not None:
            view.show(shot, position)
            self.draw()

    def action_live(self) -> None:
        self.view.show(None)
        self.draw()

    # -- folds and filters --------------------------------------------------------------------------------------

    def action_fold(self) -> None:
        row = self.under_cursor()
        if self.tab == "board" and row is not None:
            self.view.folds.toggle(row.key)
            self.draw()

    def action_fold_all(self, folded: bool) -> None:
        self.view.folds.all(folded)
        self.draw()

    def action_only_problems(self) -> None:
        self.only_problems = not self.only_problems
        self.draw()

    def action_next_problem(self) -> None:
        self.action_tab("board")
        grid = self.board_grid()
        troubled = [r.key for r in self.view.shown.board.resources if r.problem]
        bad = [
            i
            for i, row in enumerate(grid.rows)
            if row.key in troubled or any(word in ("bad", "loud") for _, word in row.cells[1:])
        ]
        later = [i for i in bad if i > grid.cursor] or bad
        if not later:
            self.notify("the cluster has no problems")
            return
        grid.go_to(grid.rows[later[0]].key)

    def action_search(self) -> None:
        box = self.query_one("#search", Input)
        box.display = True
        box.focus()

    def action_clear_search(self) -> None:
        """Cancel the monitor's pending background queries or, if there are none, reset the table's row filters.

        The filters are the search text and the option to show only problems.
        """
        if [worker for group in _READING for worker in self.workers.cancel_group(self, group)]:
            return
        box = self.query_one("#search", Input)
        box.value = self.wanted = ""
        self.only_problems = False
        box.display = False
        self.grid().focus()
        self.draw()

    def on_input_changed(self, event: Input.Changed) -> None:
        if event.input.id == "search":
            self.wanted = event.value
            self.draw()

    def on_input_submitted(self, event: Input.Submitted) -> None:
        if event.input.id == "search":
            self.grid().focus()

    def action_next_cluster(self) -> None:
        if len(self.views) == 1:
            self.warn("only one cluster is monitored; add more with --cluster")
            return
        self.current = (self.current + 1) % len(self.views)
        self.draw()
        self.grid().focus()
