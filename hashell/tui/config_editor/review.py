"""The review screen, which shows a draft's effects, errors and diff, and commits it."""

from __future__ import annotations

import asyncio
import contextlib
import math
import time
from collections.abc import Awaitable, Callable, Collection, Sequence
from functools import partial
from typing import TypeVar

from lxml import etree
from rich.style import Style
from rich.text import Text
from textual import events
from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import VerticalScroll
from textual.screen import Screen
from textual.widgets import Static

from hashell.client.cib_commands import is_acl_filtered
from hashell.client.diagnostics import UNREACHABLE_CODES, Conflict, NoAnswer, failed
from hashell.client.factory import connect
from hashell.client.sources import FileSource, LiveSource, Source
from hashell.client.transition_progress import Deadline, follow_transition
from hashell.model.cib.merge import are_elements_equal
from hashell.model.diagnostics import HashellError
from hashell.model.hazards import Hazard
from hashell.operations.fencing import FencingWatch
from hashell.operations.harm import NO_QUORUM, find_named_hazards
from hashell.prediction.forecast import Forecast
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.membership.lease_view import read_expired_leases
from hashell.tui.cluster_changes.lockout import Lockout, describe_lockout, fenced_local_node, ssh_server_address
from hashell.tui.cluster_view import ClusterView
from hashell.tui.config_editor.conflict_dialog import ConflictDialog
from hashell.tui.config_editor.draft_worker import DraftWorker
from hashell.tui.config_editor.file_dialog import saved_message
from hashell.tui.config_editor.key_bindings import with_editor_keys
from hashell.tui.config_editor.review_text import (
    EDITOR_KEYS_HINT,
    deferred_effects_warning,
    describe_risks,
    review_text,
)
from hashell.tui.config_editor.scheduler_preview import ACL_RESTRICTED_FORECAST, SimulationProcess
from hashell.tui.draft.draft import Draft, Finding
from hashell.tui.draft.unstartable_resources import with_unstartable_stopped
from hashell.tui.key_bindings import key_for
from hashell.tui.panes.header import Heading
from hashell.tui.screens.commit_confirm import TOO_LATE, PendingRollback
from hashell.tui.screens.dialogs import Confirm
from hashell.tui.screens.pages import Page
from hashell.tui.type_ahead import ConfirmationMixin
from hashell.tui.widgets.key_hints import KeyHints

T = TypeVar("T")

# Seconds between checks for changes to the draft or the cluster.
_POLL_SECONDS = 0.5
# Seconds that a commit waits for another node after losing the connected one.
_FAILOVER_TIMEOUT = 30.0
_PREDICTING = "predicting the effects …"
_READ_ONLY_FALLBACK = (
    "Not committed: {} does not answer, and access to the other nodes over ssh is read-only. The draft stays; y "
    "tries again."
)
_NO_ANSWER = "No node answers; the change may or may not have been committed. The draft stays; y tries again."
_CONCURRENT_CHANGE = "Another user has changed the configuration. The preview has been updated."
_IN_PROGRESS = "Committed. In progress: {}"
_WRONG = "Committed, with new problems:"
_STILL_WRONG = "New problems since the change:"
_PREVIEW_PENDING = "wait for the preview: it is being computed …"
_PREVIEW_UNSEEN = "The preview was updated after you pressed y. Read it, then press y again."
_READING_KEYS = "↑↓ Scroll  Esc Back to the draft"
_KEYS = f"y {{}}  w What if a node is lost  {_READING_KEYS}"
_DONE_KEYS = "↑↓ Scroll  Esc Back to the configuration"
_MAIN_VIEW_KEYS = "(These keys work in the main view: Esc Esc returns there.{})"
_UNDO = " z there rolls the change back."
# Timeout for applying a change, unless operations are still within their own timeouts.
_APPLY_SECONDS = 600.0


class Review(ConfirmationMixin, Screen[None]):
    """The screen on which the user reviews uncommitted configuration changes and presses `y` to commit them.

    The predicted effects are recomputed whenever the cluster changes, so they always show what a commit would do at
    that moment. `known` is a prediction that was already computed for these changes, if there is one.
    """

    DEFAULT_CSS = """
    Review VerticalScroll { height: 1fr; padding: 0 1; }
    Review #review-state { height: auto; max-height: 8; padding: 0 1; }
    """
    BINDINGS = [
        Binding("y", "commit", "Commit"),
        Binding("w", "losses", "Simulate node loss"),
        Binding("enter", "keep", "Keep"),
        Binding("escape,q", "leave", "Back"),
    ]

    def __init__(
        self, desk: DraftWorker, view: ClusterView, styles: dict[str, Style], known: Forecast | None = None
    ) -> None:
        super().__init__()
        self._desk, self._view, self._styles = desk, view, styles
        self._findings: Sequence[Finding] = ()
        self._hazards: list[str] = []  # the risks on screen that the user must confirm
        self._forecast: Forecast | None = None  # a commit is possible only once this is set
        self._known = desk.picture.config.root, known
        self._seen: etree._Element | None = None  # the draft last examined
        self._shown: etree._Element | None = None  # the draft whose preview is on screen
        self._drawn_at = math.inf  # when that preview was first drawn
        self._typed_at = 0.0  # when the key that is being handled was typed
        self._news = ""  # message to show once the preview is current again
        self._engine = SimulationProcess()
        self._asking = asyncio.Lock()  # the simulation process handles one request at a time
        self._busy = self._committed = False
        self._before = desk.picture.original.root  #: the cluster as it was when the commit began
        self._back: PendingRollback | None = None
        self._losses: FencingWatch | None = None  # detects nodes fenced after the commit
        self._usual = view.watched.source
        self._file = self._usual.path if isinstance(self._usual, FileSource) else None
        self._keys = _KEYS.format(f"Save {self._file.name}" if self._file else "Commit")

    def compose(self) -> ComposeResult:
        yield Heading(self._view, "Review", draft=False, id="review-title")
        with VerticalScroll():
            yield Static(id="review-text", markup=False)
        yield Static(id="review-state", markup=False)
        yield KeyHints(_READING_KEYS, id="review-keys")  # no commit key until the preview is shown

    def on_mount(self) -> None:
        self.query_one(VerticalScroll).focus()
        self.run_worker(self._keep_preview_current(), group="look")

    def note_frame(self, now: float) -> None:
        self._drawn_at = min(self._drawn_at, now)

    def on_key(self, event: events.Key) -> None:
        self._typed_at = event.time

    async def _keep_preview_current(self) -> None:
        """Keep the draft's predicted effects up to date until it is committed, prompting to resolve any conflicts."""
        while not self._committed:
            if not self._busy and self._desk.overlaps and not await self._resolve_conflicts():
                self.dismiss()
                return
            if not self._busy and self._desk.picture.config.root is not self._seen:
                try:
                    await self._look()
                except HashellError as error:
                    self._show_status(error.diagnostics[0].text(), "bad")
            await asyncio.sleep(_POLL_SECONDS)

    async def _resolve_conflicts(self) -> bool:
        """Ask the user to resolve each merge conflict. Return False if they cancel."""
        settled: dict[str, bool] = {}
        for overlap in self._desk.overlaps:
            mine = await self.app.push_screen_wait(ConflictDialog(overlap, self._styles))
            if mine is None:
                return False
            settled[overlap.name] = mine
        await self._desk.settle(settled)
        return True

    async def _look(self) -> None:
        """Validate and simulate the draft configuration, then display its effects, errors and diff."""
        if self._forecast is None and not self._news:
            self._show_status(_PREDICTING)
        findings, lines = await self._desk.do(lambda draft: (draft.findings(), draft.difference()))
        draft, before = self._desk.picture.config, self._desk.picture.original.root
        seen = draft.root
        self._seen = seen
        self._call(f"Review   {self._desk.picture.changed} changed")
        known = self._known[1] if self._known[0] is seen else None
        if isinstance(self._usual, LiveSource) and is_acl_filtered(before):
            known = ACL_RESTRICTED_FORECAST
        elif known is None:
            silent = await read_expired_leases(self._place(), seen)
            async with self._asking:
                known = await self._engine.forecast(seen, silent, before)
        later = await asyncio.to_thread(deferred_effects_warning, seen)
        risks = await asyncio.to_thread(describe_risks, before, seen, self._place())
        if self._busy or not self._is_shown(seen):  # a commit has started, or the draft has changed
            return
        if self._forecast is None or not self._is_shown(self._shown):
            self._drawn_at = math.inf
        self._findings, self._shown = findings, seen
        alone = isinstance(self._usual, LiveSource) and before.get("have-quorum") == "0"
        self._hazards = [NO_QUORUM.as_question()] * alone + [risk for risk in risks if find_named_hazards([risk])]
        place = self._place()
        cut = describe_lockout(known, before, place, ssh_server_address()) if isinstance(place, LiveSource) else ""
        text = review_text(
            before, draft, known, findings, lines, self._styles, alone=alone, cut=cut, later=later, risks=risks
        )
        self._write("text", text)
        if self._forecast is None:
            self._show_status(self._news, "warn")
            self._news = ""
            self._set_key_hints(self._keys)
        self._forecast = known

    def _is_shown(self, draft: etree._Element | None) -> bool:
        """Return whether a previewed CIB (`draft`) still has the same configuration section as the editor.

        If not, the preview on the screen is outdated.
        """
        now = self._desk.picture.config.root
        return now is draft or (
            draft is not None and are_elements_equal(draft.find("configuration"), now.find("configuration"))
        )

    def _invalidate_preview(self, news: str = "") -> None:
        """Mark the draft's predicted effects as outdated, which blocks commits until they are recomputed."""
        self._seen = self._forecast = None
        self._news = news
        self._set_key_hints(_READING_KEYS)
        self._show_status(_PREVIEW_PENDING, "warn")

    def _show_status(self, text: str, word: str = "") -> None:
        self._write("state", Text(text, self._styles.get(word, Style())))

    def _write(self, part: str, text: Text | str) -> None:
        """Update a text widget. Does nothing if a late result arrives after the screen has closed."""
        for each in self.query(f"#review-{part}").results(Static):
            each.update(text)

    def _call(self, title: str) -> None:
        for heading in self.query(Heading):
            heading.tell(title)

    def _set_key_hints(self, keys: str) -> None:
        """Replace the keyboard shortcuts listed on the review screen."""
        for line in self.query(KeyHints):
            line.tell(keys)

    async def on_unmount(self) -> None:
        await self._engine.end()
        if self._losses is not None:
            await self._losses.close()

    # -- losses -------------------------------------------------------------------------------------------------

    def action_losses(self) -> None:
        if self._forecast is None or self._asking.locked():
            self._show_status(_PREVIEW_PENDING, "warn")
        elif not self._busy and not self._committed:
            self.run_worker(self._lose(), group="losses")

    async def _lose(self) -> None:
        self._show_status("simulating the loss of each node …")
        async with self._asking:
            cib = with_unstartable_stopped(self._findings, self._desk.picture.config)
            lines = await self._engine.ask("losses", cib, ring=self._view.live.ring)
        self._show_status("")
        if self.is_current:  # the user may have left this screen
            self.app.push_screen(
                Page("If a node were lost after this change", lines or ["the simulation gave no result"])
            )

    # -- the commit ---------------------------------------------------------------------------------------------

    def action_commit(self) -> None:
        if self._busy or self._committed:
            return
        if self._forecast is None:
            self._show_status(_PREVIEW_PENDING, "warn")
            return
        if not self._is_shown(self._shown):
            self._invalidate_preview(_CONCURRENT_CHANGE)
            return
        if self._typed_at < self._drawn_at:
            self._show_status(_PREVIEW_UNSEEN, "warn")
            return
        errors = [finding for finding in self._findings if finding.is_error]
        if fatal := next((finding.diagnostic for finding in errors if finding.is_fatal), None):
            remedy = (
                f"\n{told}. {EDITOR_KEYS_HINT}" if (told := with_editor_keys(fatal.remedy(), reviewed=True)) else ""
            )
            self._show_status(f"Invalid configuration: {fatal.text()}{remedy}", "bad")
            return
        place = self._place()
        fenced = fenced_local_node(self._forecast, place) if isinstance(place, LiveSource) else ""
        does, hazards = "Save" if self._file else "Commit", self._hazards
        if errors:
            question = Confirm(f"{does} despite errors?", "\n".join([errors[0].diagnostic.text(), *hazards]))
        elif fenced:
            effect = "Automatic rollback is not possible from this node. Commit from another node to have it."
            question = Confirm(f"Fence {fenced}, the node you are working through?", "\n".join([effect, *hazards]))
        elif hazards:
            question = Confirm(f"{does} despite the risk?", "\n".join(hazards))
        else:
            self.run_worker(self._commit(force=False), group="commit")
            return

        asked = self._shown

        def answered(yes: bool | None) -> None:
            if yes and not self._is_shown(asked):
                self._invalidate_preview(_CONCURRENT_CHANGE)
            elif yes:
                self.run_worker(self._commit(force=bool(errors), accepted=find_named_hazards(hazards)), group="commit")

        self.app.push_screen(question, answered)

    async def _commit(self, *, force: bool, accepted: Collection[Hazard] = ()) -> None:
        self._busy = True
        before, wanted, shown = self._desk.picture.original.root, self._desk.picture.config.root, self._shown
        self._before = before
        try:
            await self._arm(before, wanted)
            await self._watch_losses()
            self._show_status("saving …" if self._file else "committing …")
            work = partial(Draft.commit, force=force, shown=shown, accepted=accepted)
            notes = await self._run_with_failover(lambda: self._desk.do(work))
            self._committed = True
            self._call("Saved" if self._file else "Committed")
            self._show_status("" if self._file else _IN_PROGRESS.format("deciding"))
            if self._back is None:
                self._set_key_hints(_DONE_KEYS)
            await self._follow(before, notes)
        except HashellError as error:
            await self._report_failure(error)
        finally:
            self._busy = False
            if self._back is not None:
                self._back.is_done = True

    def _place(self) -> Source | None:
        """Return the source from which the terminal UI currently reads the cluster.

        This differs from the original source if the UI has reconnected through another node.
        """
        return self._view.watched.source or self._usual

    def _is_read_only_fallback(self) -> bool:
        """Return whether the monitor has failed over to a read-only SSH connection."""
        return self._view.watched.source is None

    async def _run_with_failover(self, work: Callable[[], Awaitable[T]]) -> T:
        """Run a cluster request, retrying through another node if the connected one becomes unreachable.

        Raises HashellError.
        """
        until = time.monotonic() + _FAILOVER_TIMEOUT
        while True:
            asked = self._place()
            try:
                return await self._answered(work, asked, until)
            except HashellError as error:
                if error.exit_code not in UNREACHABLE_CODES or time.monotonic() > until:
                    raise
                going = "waiting for it" if self._is_read_only_fallback() else "trying the next node"
                self._show_status(f"{asked} does not answer: {going} …", "warn")
            await asyncio.sleep(_POLL_SECONDS)

    async def _answered(self, work: Callable[[], Awaitable[T]], asked: Source | None, until: float) -> T:
        """Await the cluster request `work()` and return its result, giving up if the node `asked` is lost.

        Raises HashellError if the monitor switches to another node, or is disconnected after the monotonic time
        `until`.

        The lost node may still process the request. Retrying a commit elsewhere is safe, because the same commit is
        applied only once.
        """
        task = asyncio.ensure_future(work())
        while not (await asyncio.wait({task}, timeout=_POLL_SECONDS))[0]:
            if self._place() != asked or (self._view.trouble and time.monotonic() > until):
                task.cancel()
                await self._desk.break_off()
                raise HashellError(NoAnswer(daemon=str(asked), seconds=_FAILOVER_TIMEOUT))
        return task.result()

    async def _report_failure(self, error: HashellError) -> None:
        """Report why the commit failed, or why its progress can no longer be followed."""
        if self._committed:  # keep the rollback armed: the user may be locked out
            self._show_status(f"Committed, but cannot follow the progress: {error.diagnostics[0].text()}", "warn")
            return
        if error.exit_code in UNREACHABLE_CODES:  # the node may still apply it, so keep the rollback armed
            self._show_status(
                _READ_ONLY_FALLBACK.format(self._usual) if self._is_read_only_fallback() else _NO_ANSWER, "bad"
            )
            return
        await self._disarm_rollback()
        notes = await self._desk.do(lambda draft: draft.notes.taken())
        if isinstance(error.diagnostics[0], Conflict):
            with contextlib.suppress(HashellError):  # the monitor's feed delivers the CIB shortly anyway
                await self._desk.follow(await self._desk.do(lambda draft: draft.present()))
            self._invalidate_preview(_CONCURRENT_CHANGE)
        else:
            self._show_status(
                "\n".join([*(with_editor_keys(str(one), reviewed=True) for one in error.diagnostics), *notes]), "bad"
            )

    async def _follow(self, before: etree._Element, notes: list[str]) -> None:
        """Show the cluster's progress in applying a commit, and then show the outcome.

        If the commit is rolled back in the meantime, nothing more is shown here. The rollback has its own message.
        """
        back = self._back

        def tell(doing: str) -> None:
            if self._back is back:
                self._show_status(_IN_PROGRESS.format(doing or "deciding"))

        async def rest() -> list[str]:
            source = self._place()
            assert source is not None
            return await wait_for_commit(source, before, tell)

        problems = await self._wait_until_idle(rest)
        wrong = [*await self._fenced_node_messages(), *problems]
        if self._back is not back:
            return
        if wrong:
            self._show_status("\n".join([_WRONG, *wrong, *notes]), "bad")
            self.run_worker(self._track_new_problems(before, notes, back), group="look")
        elif back is not None:
            self._show_status("The change is applied.")
            # The user relies on this list when confirming.
            self.run_worker(self._track_new_problems(before, notes, back), group="look")
        else:
            done = [saved_message(self._file.absolute())] if self._file else ["done", *notes]
            self.notify("\n".join(done), markup=False)
            self.dismiss()

    async def _wait_until_idle(self, rest: Callable[[], Awaitable[list[str]]]) -> list[str]:
        """Wait for the cluster to become idle after a commit, and return the problems that have appeared.

        The `rest` callback does the waiting. It is retried if the cluster does not answer, unless an automatic rollback
        is pending.
        """
        while True:
            try:
                return await self._run_with_failover(rest)
            except HashellError as error:
                if self._back is not None or error.exit_code not in UNREACHABLE_CODES:
                    raise
                self._show_status(_IN_PROGRESS.format(f"{error.diagnostics[0].text()}, retrying …"), "warn")
            await asyncio.sleep(_POLL_SECONDS)

    async def _watch_losses(self) -> None:
        source = self._place()
        if self._losses is None and isinstance(source, LiveSource):
            with contextlib.suppress(HashellError):  # the commit will hit the same error and report it
                self._losses = await FencingWatch.open(source)

    async def _fenced_node_messages(self) -> list[str]:
        """Return a message for each node fenced since the commit began."""
        return [one.text() for one in await self._losses.found("with this change")] if self._losses is not None else []

    async def _track_new_problems(self, before: etree._Element, notes: list[str], back: PendingRollback | None) -> None:
        """Keep the list of problems after a commit up to date, until the screen closes or the rollback `back` ends."""
        seen = self._view.live.cib
        while self._back is back:
            if (newer := self._view.live.cib) is not None and newer is not seen:
                seen = newer
                wrong = [*await self._fenced_node_messages(), *await asyncio.to_thread(new_problems, before, newer)]
                said, word = ([_WRONG, *wrong, *notes], "bad") if wrong else (["The change is applied.", *notes], "")
                if self._back is back:
                    self._show_status("\n".join(said), word)
            await asyncio.sleep(_POLL_SECONDS)

    # -- automatic rollback -------------------------------------------------------------------------------------

    async def _arm(self, before: etree._Element, wanted: etree._Element) -> None:
        """Arm an automatic rollback if the change may disconnect the user. Raises HashellError."""
        await self._disarm_rollback()  # left over from an attempt that got no reply
        if self._back is not None:
            raise failed(
                "cannot commit yet: the previous commit attempt is being rolled back",
                "try again when the rollback has finished",
                reason="operation-in-progress",
            )
        source = self._place()
        assert self._forecast is not None
        if not isinstance(source, LiveSource):
            return
        words = describe_lockout(self._forecast, before, source, ssh_server_address())
        if words:
            self._show_status(f"{words}: setting up automatic rollback …", "warn")
            self._back = await PendingRollback.prepare(source, Lockout.of(words, before, wanted, ssh_server_address()))
            self.set_interval(_POLL_SECONDS, self._count_down)

    def _count_down(self) -> None:
        if self._back is None:
            return
        if ended := self._back.ended():
            self._back = None
            self._show_status(ended, "warn")
            self._set_key_hints(_DONE_KEYS if self._committed else self._keys)
            if self._committed:
                self.run_worker(self._track_remaining_problems(ended), group="look")
        else:
            self._set_key_hints(self._back.keys())

    async def _track_remaining_problems(self, ended: str) -> None:
        """Keep displaying the cluster problems that remain after a commit has been rolled back.

        A rollback restores only the configuration. It does not undo resource failures or fencing.
        """
        seen = None
        while True:
            if (newer := self._view.live.cib) is not None and newer is not seen:
                seen = newer
                wrong = [
                    *await self._fenced_node_messages(),
                    *await asyncio.to_thread(new_problems, self._before, newer, stands=False),
                ]
                self._show_status("\n".join([ended, *[_STILL_WRONG] * bool(wrong), *wrong]), "bad" if wrong else "warn")
            await asyncio.sleep(_POLL_SECONDS)

    def action_keep(self) -> None:
        if self._back is not None and self._back.can_be_kept:
            self.run_worker(self._keep(self._back), group="keep", exclusive=True)

    async def _keep(self, back: PendingRollback) -> None:
        if await back.keep():
            self._back = None
            self.notify("kept")
            self.dismiss()
        else:
            self.notify(TOO_LATE, severity="warning")

    async def _disarm_rollback(self) -> None:
        """Cancel the automatic rollback after a commit has failed. A rollback already in progress completes."""
        if self._back is not None and await self._back.keep():
            self._back = None
            self._set_key_hints(self._keys)

    def action_leave(self) -> None:
        if (self._busy and not self._committed) or self._back is not None:
            self.notify("cannot close the review: the change is still in progress", severity="warning")
            return
        self.dismiss()


async def wait_for_commit(source: Source, before: etree._Element, tell: Callable[[str], None]) -> list[str]:
    """Wait until the cluster is idle, and return the problems that are new since `before`. Raises HashellError.

    `tell` receives progress messages.
    """
    async with connect(source) as cluster:
        if not cluster.live:
            return []
        deadline = Deadline(_APPLY_SECONDS)
        is_idle = await follow_transition(cluster, deadline, on_operations=tell)
        late = [] if is_idle else [f"the cluster is still busy after {deadline.seconds:.0f} s"]
        return late + await asyncio.to_thread(new_problems, before, await cluster.newest())


def new_problems(before: etree._Element, after: etree._Element, *, stands: bool = True) -> list[str]:
    """Compare the CIBs before and after a commit, and return a message for each new cluster problem.

    If any problem has a suggested remedy, a line of keyboard shortcuts is appended. Pass `stands=False` if the commit
    was already rolled back, to omit the undo shortcut.
    """
    known = {problem.what for problem in problems_of(build_board(before))}
    new = [problem for problem in problems_of(build_board(after)) if problem.what not in known]
    keys = _MAIN_VIEW_KEYS.format(_UNDO * stands)
    return [problem.render_message(key_for) for problem in new] + [keys] * any(problem.remedy for problem in new)
