"""The details page for one cluster object, with suggested commands. It updates while it is open."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Callable

from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import Vertical, VerticalScroll
from textual.screen import ModalScreen
from textual.widgets import Label, OptionList
from textual.widgets.option_list import Option

from hashell.model.diagnostics import HashellError
from hashell.tui.screens.pages import PAGE_CSS
from hashell.tui.widgets.key_hints import KeyHints
from hashell.tui.widgets.wrapped_text import WrappedText
from hashell.why.detail_report import DetailReport

# Pause between updates: a multiple of the CPU time used, and a minimum in seconds.
_REST, _LEAST = 4.0, 0.5
# Maximum number of manual steps repeated above the commands. The text lists all of them.
_STEPS = 2


class ObjectDetails(ModalScreen[str]):
    """The page that shows the details of a cluster object, with a list of suggested commands.

    The page's result is the command that the user selected, or ''.

    The optional callback `refresher` keeps the details current. It is called after a cluster change, and returns a
    function that builds the new details in a worker thread. Omit it for a past cluster state.
    """

    DEFAULT_CSS = PAGE_CSS.format(name="ObjectDetails")
    AUTO_FOCUS = "#text"
    BINDINGS = [
        Binding("escape,q", "dismiss('')", "Close"),
        Binding("pageup", "scroll_text(-1)", "Scroll the text up", priority=True),
        Binding("pagedown", "scroll_text(1)", "Scroll the text down", priority=True),
    ]

    def __init__(
        self, story: DetailReport, can_run: bool, refresher: Callable[[], Callable[[], DetailReport]] | None = None
    ) -> None:
        super().__init__()
        self.story = story
        self._can_run, self._refresher = can_run, refresher
        self._changed = asyncio.Event()

    def compose(self) -> ComposeResult:
        with Vertical():
            yield Label(self.story.title, classes="title", markup=False)
            with VerticalScroll(id="text"):
                yield WrappedText(self.story.text().splitlines())
            with Vertical(classes="foot"):
                yield Label(classes="helps", markup=False)
                yield OptionList(markup=False)
                yield KeyHints()

    def on_mount(self) -> None:
        self._update_suggestions()
        if self._can_run and self.story.commands:
            self.query_one(OptionList).focus()
        if self._refresher is not None:
            self.run_worker(self._follow(self._refresher), group="story")

    def request_refresh(self) -> None:
        """Request a refresh of the details page because the cluster state has changed."""
        self._changed.set()

    async def _follow(self, refresher: Callable[[], Callable[[], DetailReport]]) -> None:
        while True:
            await self._changed.wait()
            self._changed.clear()
            began = time.process_time()
            with contextlib.suppress(HashellError):  # keep showing the previous details
                story = await asyncio.to_thread(refresher())
                if story != self.story:
                    self.story = story
                    self.query_one(WrappedText).tell(story.text().splitlines())
                    self._update_suggestions()
            await asyncio.sleep(max((time.process_time() - began) * _REST, _LEAST))

    def _update_suggestions(self) -> None:
        """Refresh the details page's list of suggested commands, keeping the selected one if it is still listed."""
        commands, options = self.story.commands, self.query_one(OptionList)
        shown = [str(option.prompt) for option in options.options]
        if commands != shown:
            here = shown[options.highlighted] if options.highlighted is not None else ""
            options.set_options(Option(command) for command in commands)
            options.highlighted = commands.index(here) if here in commands else None if shown else 0
        helps = self.query_one(".helps", Label)
        helps.update("\n".join([*(f"First {step}" for step in self.story.by_hand[:_STEPS]), "What would help"]))
        helps.display = options.display = bool(commands)
        runs = "Enter Run it  " if self._can_run and commands else ""
        self.query_one(KeyHints).tell(f"{runs}PgUp/PgDn Scroll  Esc Close")

    def on_option_list_option_selected(self, event: OptionList.OptionSelected) -> None:
        self.dismiss(str(event.option.prompt) if self._can_run else "")

    def action_scroll_text(self, pages: int) -> None:
        text = self.query_one("#text")
        text.scroll_relative(y=pages * text.size.height, animate=False)
