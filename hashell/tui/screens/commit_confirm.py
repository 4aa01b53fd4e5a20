"""Commit-confirm: a change that may disconnect the user is rolled back unless it is confirmed in time."""

from __future__ import annotations

import asyncio
import time

from lxml import etree
from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import Vertical
from textual.screen import ModalScreen
from textual.widgets import Label

from hashell.client.commit_confirm import UnconfirmedChange, read_decision
from hashell.client.sources import LiveSource, Source
from hashell.operations.guard import Guard
from hashell.settings import NodeSettings
from hashell.tui.cluster_changes.lockout import Lockout, predict_lockout
from hashell.tui.cluster_changes.preview import PlannedChange
from hashell.tui.screens.dialogs import DIALOG_CSS, TypeName
from hashell.tui.type_ahead import ConfirmationMixin
from hashell.tui.widgets.key_hints import KeyHints

# Seconds that the user has to confirm the change.
KEEP_SECONDS = 60.0
# Within this many seconds of the deadline, even an unfinished change can be confirmed.
_AT_LAST_SECONDS = 20.0
_POLL_SECONDS = 0.5
TOO_LATE = "too late: the change is being rolled back"
_BACK = "The change was not confirmed, so it was rolled back."
_STAYS, _GOES = "was confirmed, and stays", "was not confirmed in time, and is rolled back"
_KEPT = "It was confirmed on another node, and stays."
_NOT_BACK = "The change was not confirmed, and the rollback failed. Check the cluster and undo it by hand."


class PendingRollback:
    """An automatic rollback that undoes a change unless the user confirms it in time.

    `cut` is a message that describes how the change may disconnect the user. The user can confirm only after the change
    has taken effect, or shortly before the deadline. An earlier confirmation would not prove that the connection
    survives the change.
    """

    def __init__(self, guard: Guard, cut: str) -> None:
        self.cut = cut
        self.is_done = False  # whether the change has taken effect
        self._guard = guard
        self._until = time.monotonic() + KEEP_SECONDS
        self._stays = False
        self._asking = asyncio.Lock()

    @classmethod
    async def prepare(cls, source: LiveSource, cut: Lockout) -> PendingRollback:
        """Schedule a rollback that undoes a change unless the user confirms it in time. Raises HashellError."""
        return cls(await asyncio.to_thread(Guard.arm, source, cut.before, cut.after, KEEP_SECONDS), cut.words)

    @classmethod
    async def of(
        cls, planned: PlannedChange, cib: etree._Element | None, source: Source | None
    ) -> PendingRollback | None:
        """Schedule and return an automatic rollback for a change that would cut off the user's session.

        The rollback runs unless the user confirms the change in time. Return None if no lockout is predicted or the
        change cannot be undone.
        """
        cut = await predict_lockout(planned.leaves, cib, source) if planned.returns else None
        return await cls.prepare(source, cut) if cut is not None and isinstance(source, LiveSource) else None

    @property
    def can_be_kept(self) -> bool:
        return self.is_done or self._left < _AT_LAST_SECONDS

    @property
    def _left(self) -> float:
        return self._until - time.monotonic()

    def keys(self) -> str:
        """Return the key hints and the countdown to show while a change awaits confirmation or rollback."""
        if self._left <= 0:
            return "the change is being rolled back …"
        if not self.can_be_kept:
            return f"applying the change; confirm it afterwards (rollback in {self._left:.0f} s)"
        return f"Still there?  Enter Keep the change (rollback in {self._left:.0f} s)"

    def ended(self) -> str:
        """Return a message on how the automatic rollback ended, or '' while it is still pending."""
        if not self._guard.is_over():
            return ""
        return _KEPT if self._guard.was_kept() else _NOT_BACK if self._guard.has_failed() else _BACK

    async def keep(self) -> bool:
        """Confirm a change to cancel its automatic rollback, and return whether the confirmation arrived in time."""
        async with self._asking:
            self._stays = self._stays or await asyncio.to_thread(self._guard.keep)
        return self._stays


class StillThere(ConfirmationMixin, ModalScreen[None]):
    """The countdown dialog that stays open until the user confirms a change or it is rolled back."""

    DEFAULT_CSS = DIALOG_CSS.format(name="StillThere")
    BINDINGS = [Binding("enter", "keep", "Keep"), Binding("escape", "leave", "Close")]
    is_asked_for = False

    def __init__(self, back: PendingRollback) -> None:
        super().__init__()
        self._back = back
        self._ended = ""

    def compose(self) -> ComposeResult:
        with Vertical():
            yield Label(f"{self._back.cut[:1].upper()}{self._back.cut[1:]}.", classes="question", markup=False)
            yield Label("Unless you keep the change, it is rolled back.", id="how", markup=False)
            yield KeyHints(self._back.keys())

    def on_mount(self) -> None:
        self.set_interval(_POLL_SECONDS, self._look)

    def _look(self) -> None:
        if not self._ended and (ended := self._back.ended()):
            self._ended = ended
            self.query_one("#how", Label).update(ended)
        self.query_one(KeyHints).tell("Esc Close" if self._ended else self._back.keys())

    def action_keep(self) -> None:
        if self._ended:
            self.dismiss()
        elif self._back.can_be_kept:
            self.run_worker(self._keep(), exclusive=True)

    async def _keep(self) -> None:
        if await self._back.keep():
            self.notify("kept")
            await _dismiss_when_on_top(self)
        else:
            self.notify(TOO_LATE, severity="warning")

    def action_leave(self) -> None:
        if self._ended:
            self.dismiss()


class FromElsewhere(TypeName):
    """The dialog in which a user who reconnected through another node can confirm a change before its deadline."""

    DEFAULT_CSS = DIALOG_CSS.format(name="FromElsewhere")
    is_asked_for = False

    def __init__(self, settings: NodeSettings, change: UnconfirmedChange) -> None:
        super().__init__(f"Keep the change that was just made on {change.node}?", _countdown_text(change), change.node)
        self._settings, self._change = settings, change

    def on_mount(self) -> None:
        self.run_worker(self._follow())

    async def _follow(self) -> None:
        decided = None
        while decided is None and self._change.seconds > 0:
            self.query_one("#effect", Label).update(_countdown_text(self._change))
            await asyncio.sleep(_POLL_SECONDS)
            decided = await read_decision(self._settings, self._change)
        self.notify(f"the change on {self._change.node} {_STAYS if decided else _GOES}")
        await _dismiss_when_on_top(self)


async def _dismiss_when_on_top(question: StillThere | FromElsewhere) -> None:
    """Dismiss a dialog as soon as it is the topmost screen."""
    while not question.is_current:
        await asyncio.sleep(_POLL_SECONDS)
    question.dismiss()


def _countdown_text(change: UnconfirmedChange) -> str:
    return f"It cut a user's connection, perhaps yours. Rollback in {max(change.seconds, 0):.0f} s."
