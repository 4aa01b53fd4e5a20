"""Layout and drawing of the configuration editor, kept in step with the draft, the cluster and the user's input."""

from __future__ import annotations

import asyncio
import textwrap
from collections.abc import Callable, Iterator, Sequence

from lxml import etree
from rich.style import Style
from rich.text import Text
from textual.app import ComposeResult
from textual.containers import Horizontal, Vertical, VerticalScroll
from textual.screen import Screen
from textual.widgets import Static

from hashell.authoring.completion_cache import CompletionCache
from hashell.authoring.object_diff import changed_lines, statement_lines
from hashell.client.cib_commands import is_acl_filtered
from hashell.grammar.editable_cib import Cib
from hashell.model.diagnostics import HashellError
from hashell.prediction.forecast import Forecast
from hashell.status.dashboard.problem import abbreviate_names
from hashell.status.membership.lease_view import read_expired_leases
from hashell.tui.cluster_view import ClusterView
from hashell.tui.config_editor.colours import difference_text, word_styles
from hashell.tui.config_editor.draft_worker import DraftWorker
from hashell.tui.config_editor.key_bindings import COMMANDS, with_editor_keys
from hashell.tui.config_editor.object_context import describe_fencing, object_status_lines
from hashell.tui.config_editor.object_editor import Editor
from hashell.tui.config_editor.scheduler_preview import ACL_RESTRICTED_FORECAST, Forecaster
from hashell.tui.config_editor.text_view import TextView, highlight_statement
from hashell.tui.config_editor.tree import ConfigurationTree
from hashell.tui.draft.draft import Draft, Finding
from hashell.tui.draft.reader import DraftReader
from hashell.tui.draft.tree import CLUSTER, FENCING, RULES, SERVICES, Entry
from hashell.tui.draft.unstartable_resources import find_unstartable
from hashell.tui.panes.header import HeaderItem, footer_text, heading_text
from hashell.tui.themes import palette
from hashell.tui.widgets.key_hints import key_text
from hashell.tui.widgets.wrapped_text import render_lines

# Seconds between checks for cluster changes.
FOLLOW_SECONDS = 0.5
# Seconds without typing before the input is validated.
_PAUSE_SECONDS = 0.15
_SECTIONS = {
    SERVICES: "What the cluster runs, and keeps running when a node is lost.\n\n"
    "a adds a service, an address, a file system …",
    FENCING: "How a lost node is switched off, so that its services can start elsewhere without doing harm.\n\n"
    "a adds a device.",
    RULES: "What runs where, what runs together, and what comes first.\n\nR adds a rule.",
    CLUSTER: "Nodes, options, defaults, tags, alerts and ACLs.\n\na adds one of them.",
}
_MARKS = {"+": "new", "~": "changed", "-": "deleted; ^Z restores it"}
# Number of lines available. Each is a text with a palette style name.
_MAX_LINES = 4
Lines = list[tuple[str, str]]


class StudioBase(Screen[None]):
    """Base class of the editor screen, with its state and drawing. Subclasses add the key actions."""

    DEFAULT_CSS = """
    #studio-header, #studio-findings, #studio-plan, #studio-about, #studio-keys, #studio-title {
        text-wrap: nowrap; text-overflow: ellipsis;
    }
    #studio-header { height: auto; padding: 0 1; background: $panel; }
    #studio-body { height: 1fr; }
    #studio-tree { width: 1fr; min-width: 30; max-width: 60; }
    #studio-work { width: 2fr; padding: 0 1; border-left: solid $panel; }
    #studio-title { height: 1; text-style: bold; background: $surface; }
    #studio-look { height: 1fr; }
    #studio-findings { height: auto; max-height: 4; padding: 0 1; }
    #studio-plan, #studio-about { height: 1; padding: 0 1; }
    #studio-keys { height: auto; padding: 0 1; background: $panel; link-style: none; link-style-hover: bold; }
    """

    def __init__(self, desk: DraftWorker, view: ClusterView, *, can_edit: bool = True) -> None:
        super().__init__()
        self.desk, self.view, self.can_edit = desk, view, can_edit
        self.words: dict[str, Style] = {}
        self.styles_by_word: dict[str, Style] = {}
        self.findings: Sequence[Finding] = ()
        self.forecast: Forecast | None = None
        self.only_passed = False  # opened only to reach another page; closing that returns to the board
        self.edited = ""  # id of the object being edited; '' for a new one
        self.written = desk.picture.config  #: the draft for which the editor was opened
        self.forecaster = Forecaster(self._handle_forecast)
        self.knowledge = CompletionCache(
            lambda: DraftReader(desk.connect), lambda: desk.picture.config, self._handle_cache_update
        )
        self._written: dict[str, Text | str] = {}
        self._typed: object = None  # token that identifies the latest validation request
        self._ahead: etree._Element | None = None  # the CIB being previewed
        self._followed: etree._Element | None = None
        self._drawn: tuple[etree._Element | None, bool] = None, False  # the CIB last drawn, and its staleness

    def compose(self) -> ComposeResult:
        yield Static(id="studio-header", markup=False)
        with Horizontal(id="studio-body"):
            yield ConfigurationTree("studio-tree")
            with Vertical(id="studio-work"):
                yield Static(id="studio-title", markup=False)
                with VerticalScroll(id="studio-look", can_focus=False):
                    yield Static(id="studio-text", markup=False)
        yield Static(id="studio-findings", markup=False)
        yield Static(id="studio-plan", markup=False)
        yield Static(id="studio-about", markup=False)
        yield Static(id="studio-keys", markup=False)

    async def on_mount(self) -> None:
        theme = self.app.current_theme
        self.styles_by_word, self.words = palette(theme), word_styles(theme)
        self.outline.restyle(self.styles_by_word)
        self.outline.focus()
        self.knowledge.start()
        self.run_worker(self.forecaster.run(), group="forecast")
        self.draw()

    def on_resize(self) -> None:
        self.call_after_refresh(self.draw)

    def on_unmount(self) -> None:
        self.knowledge.stop()

    @property
    def outline(self) -> ConfigurationTree:
        return self.query_one(ConfigurationTree)

    @property
    def editor(self) -> Editor | None:
        return next(iter(self.query(Editor)), None)

    # -- the draft ----------------------------------------------------------------------------------------------

    async def change(self, work: Callable[[Draft], object]) -> bool:
        """Apply an edit function to the draft configuration. On failure, show the error and return False."""
        try:
            await self.desk.do(work)
        except HashellError as error:
            self.show_error(error)
            if not len(self.desk.picture.config.root):
                self.write("title", "the configuration cannot be read")
            return False
        self.came()
        return True

    def show_error(self, error: HashellError) -> None:
        self.notify(
            "\n".join(with_editor_keys(str(one)) for one in error.diagnostics),
            severity="error",
            timeout=10,
            markup=False,
        )

    def came(self) -> None:
        """Redraw the editor after the draft configuration changed, then validate it and preview its effects."""
        if self.can_edit:
            self.view.drafted = self.desk.picture.changed
        self.draw()
        if self.editor is None:
            self.run_worker(self._check(), group="check", exclusive=True)

    async def _check(self) -> None:
        """Validate the draft configuration and preview its effects on the cluster."""
        mark = self._typed = object()
        if not self.desk.picture.changed:
            self.findings = ()
            await self._request_preview(None)
            return
        await self._request_preview(self.desk.picture.config.root)  # first, because validation may wait for lost nodes
        found = await self.desk.do(lambda draft: draft.findings() if self._typed is mark else None)
        if found is not None:
            self.findings = found
            self.draw_findings_and_preview()

    async def look_ahead(self, text: str) -> None:
        """Validate the crm statement that the user is typing, and preview its effects on the cluster.

        Syntax errors are not reported here, because the input widget already shows them.
        """
        mark, edited, written = object(), self.edited, self.written.root
        self._typed = mark
        await asyncio.sleep(_PAUSE_SECONDS)  # the next key cancels this
        try:
            found = await self.desk.do(
                lambda draft: draft.look_ahead(text, edited, written) if self._typed is mark else None
            )
        except HashellError:
            await self.clear_preview()
            return
        if found is not None:
            root, self.findings = found
            await self._request_preview(root)

    async def clear_preview(self) -> None:
        """Clear the preview of cluster actions when the user's input is no longer a complete crm statement."""
        self._typed = object()
        await self._request_preview(None)

    async def _request_preview(self, cib: etree._Element | None) -> None:
        """Request a scheduler preview of `cib`, or clear the preview if it is None."""
        self._ahead = cib
        if cib is None:
            self.forecast = None
        elif self.is_restricted_by_acls():
            self.forecast = ACL_RESTRICTED_FORECAST
        else:
            self.forecast = self.forecaster.known(cib) or self.forecast  # a repeated request gets no callback
            silent = await read_expired_leases(self.view.watched.source, cib)
            self.forecaster.ask(cib, silent, self.desk.picture.original.root)
        self.draw_findings_and_preview()

    def is_restricted_by_acls(self) -> bool:
        """Return whether ACLs hide part of the configuration, which would make a preview wrong."""
        return self.view.has_live_source and is_acl_filtered(self.desk.picture.original.root)

    def _handle_forecast(self, forecast: Forecast, newest: bool) -> None:
        if newest and self._ahead is not None:
            self.forecast = forecast
            self.draw_findings_and_preview()

    async def follow(self) -> None:
        """Merge the cluster's latest CIB into the draft configuration, and redraw the editor."""
        cib = self.view.live.cib
        if cib is not None and cib is not self._followed and self.can_edit:
            self._followed = cib
            await self.desk.follow(cib)
            self.came()
        elif self._drawn != (cib, bool(self.view.trouble)):
            self.draw()
        self.write("header", self._header())

    def _handle_cache_update(self, asked: bool) -> None:
        """Refresh syntax highlighting when requested agent metadata arrives. Called from a background thread."""
        if asked and self.is_running:
            self.app.call_from_thread(self._recolour)

    def _recolour(self) -> None:
        editor = self.editor
        if isinstance(editor, TextView):
            editor.renew()
        elif editor is None and self.is_mounted:
            self.show_object()

    # -- drawing ------------------------------------------------------------------------------------------------

    def write(self, part: str, text: Text | str) -> None:
        """Update a text widget. Does nothing if a late result arrives after the screen has closed."""
        if self._written.get(part) != text:
            self._written[part] = text
            for line in self.query(f"#studio-{part}").results(Static):
                line.update(text, layout=part in ("header", "findings", "text", "keys"))  # the others have one line

    def draw(self) -> None:
        if not self.query(ConfigurationTree):
            return
        if not len(self.desk.picture.config.root):
            self.write("title", "reading the configuration …")
            return
        self._drawn = self.view.live.cib, bool(self.view.trouble)
        self.outline.fill(self.desk.picture.entries, self.title_of)
        self.write("header", self._header())
        self.write("keys", self._keys())
        self.draw_findings_and_preview()
        if self.editor is None:
            self.show_object()

    def title_of(self, entry: Entry) -> str:
        """Return an object's label in the tree, with the state appended for an offline or unclean node."""
        state = self._lost_nodes().get(entry.title)
        return f"{entry.title}  {state.upper()}" if state else entry.title

    def _lost_nodes(self) -> dict[str, str]:
        """Return the state of each offline or unclean node."""
        return {node.name: node.state for node in self.view.live.board.nodes if node.state in ("offline", "UNCLEAN")}

    def _header(self) -> Text:
        name, lost = self.view.shown.board.cluster_name or self.view.watched.name, self._lost_nodes()
        pieces = [HeaderItem(name, "title", 3), HeaderItem("configuration", rank=2)]
        if trouble := self.desk.trouble or self._concurrent_edit_warning():
            pieces.append(HeaderItem(trouble, "bad"))
        for state in dict.fromkeys(lost.values()):
            pieces.append(
                HeaderItem(f"{abbreviate_names([node for node in lost if lost[node] == state])} {state}", "bad")
            )
        if not self.can_edit:
            pieces.append(HeaderItem("read-only", "dim"))
        return heading_text(self.view, pieces, self.app.size.width - 2, self.styles_by_word, draft=self.can_edit)

    def _concurrent_edit_warning(self) -> str:
        """Return a short warning if another user has changed the object being edited, else ''."""
        config = self.desk.picture.config
        if self.editor is None or not self.edited or config.root is self.written.root:
            return ""
        now = statement_lines(config, self.edited)
        if now == statement_lines(self.written, self.edited):
            return ""
        return f"another user has {'changed' if now else 'deleted'} {self.edited}"

    def _keys(self) -> Text:
        if self.editor is not None:
            return key_text(self.editor.keys, self.styles_by_word)
        shown = [c for c in COMMANDS if self.can_edit or c.group == "View"]
        return footer_text(self.styles_by_word, shown, "screen", self.app.size)

    def draw_findings_and_preview(self) -> None:
        """Draw the draft's validation errors and predicted cluster actions below the configuration tree."""
        styles = self.styles_by_word
        lines = finding_lines(self.findings, self.app.size.width - 2)
        wrong = Text("\n", no_wrap=True, overflow="ellipsis").join(
            Text(line, styles.get(word, Style())) for line, word in lines
        )
        self.write("findings", wrong)
        self.query("#studio-findings").set(display=bool(self.findings))
        plan = Text(no_wrap=True, overflow="ellipsis")
        if self.forecast is not None and self._ahead is not None:
            forecast = self.forecast.without(find_unstartable(self.findings, Cib(self._ahead)))
            plan.append(forecast.line(), styles.get("warn" if forecast.disturbed else "", Style()))
        self.write("plan", plan)

    def show_object(self) -> None:
        """Show the selected object in the right pane while no editor is open."""
        if not len(self.desk.picture.config.root):
            return
        about, _, keys = _SECTIONS[self.outline.section].partition("\n\n")
        entry, text = self.outline.entry, Text(f"{about}\n\n{keys}" if self.can_edit else about)
        title = self.outline.section
        if entry is None and title == FENCING:
            text.append(f"\n\n{describe_fencing(self.desk.picture.config.root)}")
        if entry is not None:
            title = "  ".join(filter(None, (entry.title, _MARKS.get(entry.mark, ""), entry.about)))
            text = self._difference(entry) if entry.mark == "~" else self._highlight(entry)
            more = object_status_lines(
                entry, self.desk.picture.config, self.view.live.board, stale=bool(self.view.trouble)
            )
            text = Text("\n").join([text, *render_lines(more, self.query_one("#studio-text").size.width)])
        self.write("title", title)
        self.write("text", text)
        self.explain(self._about(entry))

    def _highlight(self, entry: Entry) -> Text:
        return highlight_statement(self.desk.picture.text(entry.id).replace("\t", "    "), self.knowledge, self.words)

    def _difference(self, entry: Entry) -> Text:
        """Render a changed object as a diff against its committed version."""
        picture = self.desk.picture
        lines = changed_lines(*(statement_lines(config, entry.id) for config in (picture.original, picture.config)))
        return difference_text(lines, self.styles_by_word) if lines else self._highlight(entry)

    def _about(self, entry: Entry | None) -> str:
        """Return the help line for an object: the short description of its agent."""
        if entry is None or entry.keyword not in ("primitive", "rsc_template"):
            return ""
        standard, _, rest = entry.about.partition(":")
        provider, _, agent = rest.rpartition(":")
        info = self.knowledge.info(standard, provider, agent)
        return info.short if info is not None else ""

    def explain(self, text: str) -> None:
        """Show a help or error message at the bottom of the editor, and refresh the key hints below it."""
        style = self.styles_by_word.get("bad" if text.startswith("✗") else "dim", Style())
        self.write("about", Text(text, style, no_wrap=True, overflow="ellipsis"))
        self.write("keys", self._keys())


# The summary of a draft's errors and warnings below the configuration tree.


def finding_lines(findings: Sequence[Finding], width: int) -> Lines:
    """Format a draft's validation errors and warnings to fit in a few lines.

    Suggested remedies are dropped first. The review screen lists everything in full.
    """
    for with_remedy in (True, False):
        whole = [line for each in findings for line in _wrap_finding(each, max(width, 20), with_remedy)]
        if len(whole) <= _MAX_LINES:
            return whole
    shown = findings if len(findings) < _MAX_LINES else findings[: _MAX_LINES - 2]
    more = len(findings) - len(shown)
    return [_line(each) for each in shown] + [(f"… and {more} more (press ^S to see all)", "warn")] * (more > 0)


def _line(finding: Finding) -> tuple[str, str]:
    mark, word = ("✗", "bad") if finding.is_error else ("!", "warn")
    return f"{mark} {finding.diagnostic.text()}", word


def _wrap_finding(finding: Finding, width: int, with_remedy: bool) -> Iterator[tuple[str, str]]:
    text, word = _line(finding)
    yield from ((line, word) for line in textwrap.wrap(text, width, subsequent_indent="  "))
    if with_remedy and (remedy := with_editor_keys(finding.diagnostic.remedy())):
        yield from ((line, "dim") for line in textwrap.wrap(remedy, width, initial_indent="  ", subsequent_indent="  "))
