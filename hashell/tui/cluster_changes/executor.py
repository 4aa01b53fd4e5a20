"""Execution of the changes confirmed in the monitor, each over its own cluster connection."""

from __future__ import annotations

import asyncio
import contextlib
import threading
from collections.abc import Callable, Collection
from concurrent.futures import Future

from lxml.etree import _Element as Element

from hashell.authoring.record_keeping import advise_restoring, is_same_configuration
from hashell.client.connection import Connection
from hashell.client.diagnostics import Refused, failed
from hashell.client.factory import connect
from hashell.client.reconnection import running_peers
from hashell.client.sources import LiveSource, Source
from hashell.client.transition_progress import follow_transition
from hashell.client.undo.change import Change, effective_changes
from hashell.client.undo.history_file import Record
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.hazards import Hazard
from hashell.operations.actions import Action, edit_copy, rollback_edit
from hashell.operations.commit import commit_edit
from hashell.operations.context import Context
from hashell.operations.fencing import ask_fencing_history
from hashell.operations.runner import Runner
from hashell.operations.wait import take_baseline, wait_for_goals
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.tui.cluster_changes.command_runner import run_command

ProgressCallback = Callable[[str], None]  # receives the cluster's current activity, or "" if none is known

#: How long an interrupted action may take to clean up before the monitor exits without it.
_CLEANUP_SECONDS = 10.0
_COMMIT_POLL_SECONDS = 0.01


def _ignore_progress(_doing: str) -> None:
    """Discard a progress message."""


class _MonitorContext(Context):
    """The connection and the messages of one action, which runs in a thread of its own."""

    accepting_argument = "repeat the action, and confirm it once the prompt shows the risk {}"

    def __init__(self, source: Source, on_operations: ProgressCallback, accepted: Collection[Hazard]) -> None:
        super().__init__(Connection(place=lambda: source), accepted)
        self.on_operations = on_operations
        self.messages: list[Diagnostic] = []

    @property
    def is_committing(self) -> bool:
        cluster = self.connection.opened
        return cluster is not None and cluster.is_committing

    def tell(self, *diagnostics: Diagnostic) -> None:
        self.messages += diagnostics

    def note(self, message: str) -> None:
        """Discard the progress message, because the header shows the pending operations."""

    def board(self) -> Board:
        """Return the cluster's status, without the fencing history if the fencer hangs."""
        return build_board(self.cib().root, DaemonState(self.connection.result_of(ask_fencing_history(self.cluster()))))

    def carry_out(self, action: Action, *, wait: bool) -> bool:
        """Run a confirmed action, and return whether it can be undone."""
        self.connection.purpose = f"monitor: {action}"
        runner = Runner(self, action)
        if runner.move or runner.restart or (action.declaration.edit is None and not action.declaration.is_fencing):
            self.require_accepted(runner.find_risks())  # the other edits are checked by their commit
        is_edited = runner.run(None if wait else 0, until_idle=False)
        return is_edited and self.cluster().record.has_noted and not self.cluster().unrecorded

    def roll_back(self, change: Change) -> bool:
        """Roll back a change, and wait until the resources that it concerns are in their configured state."""
        self.connection.purpose = "monitor: undo"
        cib = self.cib().root
        if change.matters(cib) and is_same_configuration(cib, wanted := edit_copy(cib, rollback_edit(change))):
            message = "nothing was rolled back: this change concerns only records about the data"
            raise failed(message, advise_restoring(cib, wanted), reason="nothing-to-undo")
        baseline = take_baseline(self)
        commit_edit(self, rollback_edit(change), takes_back=[change.ident])
        wait_for_goals(self, baseline, None, ())
        return False


async def _run_in_thread(
    source: Source,
    work: Callable[[_MonitorContext], bool],
    tell: ProgressCallback,
    running: set[_MonitorContext],
    accepted: Collection[Hazard],
) -> bool:
    """Run a change with its own connection, and return its result. Cancelling it has the effect of Ctrl-C.

    The change's context is in `running` meanwhile.
    """
    loop = asyncio.get_running_loop()
    outcome: Future[bool] = Future()

    def on_operations(pending: str) -> None:
        loop.call_soon_threadsafe(tell, pending)

    def run() -> None:
        try:
            with contextlib.closing(context.connection):
                result = work(context)
            outcome.set_result(result)
        except KeyboardInterrupt:
            outcome.set_result(False)
        except Exception as error:  # noqa: BLE001  # raised again in the monitor's thread
            outcome.set_exception(error)

    context = _MonitorContext(source, on_operations, accepted)
    running.add(context)
    threading.Thread(target=run, daemon=True).start()
    finished = asyncio.wrap_future(outcome)
    try:
        return await asyncio.shield(finished)
    except asyncio.CancelledError:
        count = len(context.messages)
        context.connection.interrupt()
        await asyncio.wait({finished}, timeout=_CLEANUP_SECONDS)
        if said := [part for each in context.messages[count:] for part in (each.text(), each.remedy()) if part]:
            tell("; ".join(said))
        raise
    finally:
        running.remove(context)


class ClusterChangeExecutor:
    """Applies changes to a live cluster or a CIB file. Methods raise HashellError if a change is refused.

    `accepted` has the hazards that the user has seen in the prompt.
    """

    def __init__(self, source: Source) -> None:
        self._source = source
        self._running: set[_MonitorContext] = set()

    async def carry_out(
        self, action: Action, tell: ProgressCallback = _ignore_progress, *, accepted: Collection[Hazard] = ()
    ) -> bool:
        """Perform a user's request, such as a move or standby, and return whether it can be undone.

        Progress is reported to `tell` until the request has finished.
        """
        source = self._source
        fences_self = (
            action.verb == "fence" and isinstance(source, LiveSource) and action.subject == source.settings.name
        )
        is_reversible = await _run_in_thread(
            source, lambda each: each.carry_out(action, wait=not fences_self), tell, self._running, accepted
        )
        if fences_self and isinstance(source, LiveSource) and (others := running_peers(source.settings)):
            async with connect(others[0]) as other:
                await follow_transition(other, on_operations=tell)
        return is_reversible

    async def wait_for_commits(self) -> None:
        """Wait until the actions and rollbacks that are being committed are in the history that `last` reads.

        The monitor can show a change before that.
        """
        while any(context.is_committing for context in self._running):
            await asyncio.sleep(_COMMIT_POLL_SECONDS)

    def last(self, cib: Element) -> Change | None:
        """Return this user's latest configuration change that is still in effect in `cib`, or None.

        Changes made in the terminal UI and in the shell both count.
        """
        return next((change for change in effective_changes(self._changes(cib)) if change.matters(cib)), None)

    def undone(self, cib: Element) -> list[float]:
        """Return the timestamps (epoch seconds) of the configuration changes that this user later rolled back."""
        changes = self._changes(cib)
        stands = {change.ident for change in effective_changes(changes)}
        return [change.when for change in changes if change.ident not in stands and not change.takes_back]

    def _changes(self, cib: Element) -> list[Change]:
        record = Record(self._source)
        try:
            return record.changes(cib)
        except OSError as error:
            raise HashellError(Refused(what=f"reading {record.path}", reason=str(error.strerror))) from None

    async def roll_back(
        self, change: Change, tell: ProgressCallback = _ignore_progress, *, accepted: Collection[Hazard] = ()
    ) -> None:
        """Roll back a change, preserving later changes by others, and wait for its effect."""
        await _run_in_thread(self._source, lambda context: context.roll_back(change), tell, self._running, accepted)

    async def run(
        self, command: str, tell: ProgressCallback | None = None, *, accepted: Collection[Hazard] = ()
    ) -> str:
        """Run a hashell command and return its output.

        If a progress callback is given, also wait for the command's goals, as the shell's option -w does.
        """
        return await run_command(
            self._source, command, tell if isinstance(self._source, LiveSource) else None, accepted
        )
