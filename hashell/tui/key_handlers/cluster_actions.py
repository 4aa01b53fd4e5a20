"""The terminal UI's keyboard commands that change the cluster.

Each asks for confirmation, and most can be undone by pressing `z`.
"""

from __future__ import annotations

import asyncio
import subprocess
import time
from collections.abc import Awaitable, Callable
from functools import partial
from typing import TypeVar

from textual.app import SuspendNotSupported
from textual.screen import Screen

from hashell.client.commit_confirm import UnconfirmedChange, confirm_change, list_unconfirmed
from hashell.client.sources import LiveSource
from hashell.client.transition_progress import POLL_SECONDS
from hashell.client.undo.change import Change
from hashell.client.user_identity import describe_user
from hashell.model.diagnostics import HashellError
from hashell.model.secrets import redact_command
from hashell.model.values.ids import base_name
from hashell.operations.actions import Action, edit_copy
from hashell.status.dashboard.board import NodeView, ResourceView
from hashell.tui.cluster_changes.command_runner import classify_command, invocation
from hashell.tui.cluster_changes.executor import ClusterChangeExecutor, ProgressCallback
from hashell.tui.cluster_changes.preview import (
    PlannedChange,
    planned_action,
    planned_command,
    planned_undo,
    preview_change,
)
from hashell.tui.cluster_changes.prompts import change_label, command_warning, describe_rollback, prompt_for
from hashell.tui.cluster_view import ClusterView
from hashell.tui.draft.command_log import ROLLBACK
from hashell.tui.key_handlers.monitor_base import MonitorBase
from hashell.tui.screens.commit_confirm import TOO_LATE, FromElsewhere, PendingRollback, StillThere
from hashell.tui.screens.dialogs import Choose, Confirm, PreviewStream, TypeName, if_answered
from hashell.tui.screens.pages import Page
from hashell.tui.type_ahead import OPENING

T = TypeVar("T")
Work = Callable[[ProgressCallback], Awaitable[T]]
# The hashell command that opens an external editor.
_EDITOR = "configure edit"
_NO_REPLY = "the confirmation got no reply: check whether the change is still in place"
# Longer command output is shown on a page instead of in a notification.
_TOAST_LINES = 4


class ClusterActions(MonitorBase):
    """The monitor's handlers for keys that change the cluster.

    They refuse to act if the view is read-only or does not show the live cluster state.
    """

    def __init__(self) -> None:
        super().__init__()
        self._left: list[str] = []  # changes in progress when the user quit

    def may_change(self) -> bool:
        """Return whether the user may change the cluster from the current view; if not, show the reason."""
        if self.read_only or self.view.watched.operator is None:
            self.warn("cannot change the cluster: this view is read-only")
        elif not self.view.is_present:
            self.warn("cannot change the cluster from this view; press l to return to the live state")
        else:
            return True
        return False

    def ask(self, action: Action) -> None:
        """Ask the user to confirm an action, then run it."""
        question, effect = prompt_for(action)
        if (cib := self.view.live.cib) is not None:
            try:
                edit_copy(cib, action.edit)
            except HashellError as error:
                self.warn(str(error))
                return

        planned = planned_action(action)
        dialog = Confirm(question, effect, self.preview_stream(planned))
        self._run_if_confirmed(dialog, partial(self._carry_out, action, question, planned))

    def _run_if_confirmed(self, dialog: Screen[bool], change: Callable[[], Awaitable[None]]) -> None:
        """Show a confirmation dialog, and start the change in the background if the user agrees."""
        self.push_screen(dialog, if_answered(lambda _: self.run_worker(change(), group="change")))

    def preview_stream(self, planned: PlannedChange) -> PreviewStream | None:
        """Return an async iterator of a proposed change's predicted effects, updated as the CIB changes.

        Return None if no CIB is available.
        """
        return None if self.view.shown.cib is None else _stream_previews(planned, self.view)

    async def _carry_out(self, action: Action, question: str, planned: PlannedChange) -> None:
        operator = self.view.watched.operator
        assert operator is not None
        work = partial(operator.carry_out, action, accepted={*planned.shown})
        reversible = await self._run_with_progress(self.view, str(action), action.command, work, planned)
        if reversible is not None:
            self.notify(f"done: {question.rstrip('?')}" + ("  (z undoes it)" if reversible else ""))

    async def _run_with_progress(
        self, view: ClusterView, what: str, command: str, work: Work[T], planned: PlannedChange | None
    ) -> T | None:
        """Run a cluster change while showing its progress in the header, and return its result.

        On failure, show the error and return None. If the change may disconnect the user, automatic rollback is set up
        first. `command` goes into the session's log, unless nothing is `planned` because it only reads.
        """
        back: PendingRollback | None = None
        state, began = what, time.time()

        def tell(doing: str) -> None:
            nonlocal state
            self.busy = state = f"{what}: {doing}" if doing else what
            self.draw_header()

        tell("")
        try:
            if planned is not None:
                back = await PendingRollback.of(planned, self.view.live.cib, self.view.watched.source)
            if back is not None:
                self.push_screen(StillThere(back))
            result: T | None = await work(tell)
            await self.feeds[self.views.index(view)].catch_up()
        except HashellError as error:
            self.notify_failure(str(error))
            result = None
        except asyncio.CancelledError:
            self._left.append(state)
            raise
        finally:
            if back is not None:
                back.is_done = True
            if self.busy.startswith(what):  # leave the progress text of a later action alone
                self.busy = ""
            self.draw_header()
        if planned is not None:
            view.note(command, began, failed=result is None)
        return result

    async def offer_pending_confirmations(self, source: LiveSource) -> None:
        """Prompt the user to confirm each earlier change that will otherwise be rolled back automatically.

        This is for a user who was disconnected by the change and has since reconnected.
        """

        async def confirm(change: UnconfirmedChange) -> None:
            stays = await confirm_change(source.settings, change)
            self.notify("kept" if stays else _NO_REPLY if stays is None else TOO_LATE)

        for change in await list_unconfirmed(source.settings):
            # appears unprompted, so the user may be typing
            self._run_if_confirmed(FromElsewhere(source.settings, change), partial(confirm, change))

    async def action_quit(self) -> None:
        """Exit the monitor and list any unfinished changes. The cluster completes them on its own."""
        changes = self.workers.cancel_group(self, "change")
        await asyncio.gather(*(change.wait() for change in changes), return_exceptions=True)
        self.exit(message="\n".join(f"Still in progress: {state}" for state in self._left))

    def ask_and_run(self, command: str) -> None:
        """Run a hashell command, asking for confirmation unless it is read-only."""
        self.run_worker(self._ask_and_run(command, self.view), group=OPENING)

    async def _ask_and_run(self, command: str, view: ClusterView) -> None:
        try:
            meant = await classify_command(command)
        except HashellError as error:
            self.notify(str(error), severity="error", timeout=10)
            return
        operator = view.watched.operator
        is_free = meant.is_open if self.read_only else meant.tells
        if operator is None or not (is_free or self.may_change()):
            return

        planned = None if meant.tells else planned_command(command, meant, view.live.ring)
        run = partial(self._run, command, planned, view, operator)
        if planned is None:
            self.run_worker(run())
        elif meant.name == _EDITOR:
            self._run_in_terminal(command)
        else:
            question = f"Run `{redact_command(command)}`?"
            foresee = self.preview_stream(planned)
            named = TypeName(question, meant.grave, meant.subject, foresee) if meant.grave else None
            self._run_if_confirmed(named or Confirm(question, command_warning(meant), foresee), run)

    async def _run(
        self, command: str, planned: PlannedChange | None, view: ClusterView, operator: ClusterChangeExecutor
    ) -> None:
        shown = redact_command(command)
        accepted = {*planned.shown} if planned else set()
        said = await self._run_with_progress(
            view,
            shown,
            command,
            lambda tell: operator.run(command, tell if planned else None, accepted=accepted),
            planned,
        )
        if said is not None:
            said = view.redact(said)
            if said.count("\n") > _TOAST_LINES:
                self.push_screen(Page(shown, said.splitlines()))
            else:
                self.notify(said or f"done: {shown}", timeout=10)

    def _run_in_terminal(self, command: str) -> None:
        """Suspend the monitor and give the terminal to a command that opens an editor and does its own prompting."""
        source = self.view.watched.source
        assert source is not None
        words, environment = invocation(source, command)
        began = time.time()
        try:
            with self.suspend():
                failed = subprocess.run(words, env=environment).returncode != 0
        except SuspendNotSupported:
            self.warn(f"cannot open an editor in this session; run in a terminal: hashell {command}")
        else:
            self.view.note(command, began, failed=failed)
            if failed:  # the board has already covered its output
                self.warn(f"editing failed: run `hashell {command}` in a shell to see why, or press e to use a form")
        self.feeds[self.current].request_refresh()

    # -- resources ----------------------------------------------------------------------------------------------

    def _resource(self, top: bool = True) -> ResourceView | None:
        if not self.may_change():
            return None
        found = self.selected_resource()
        if found is None:
            self.warn("select a resource first")
            return None
        return self.top_level_resource(found) if top else found

    def _choose_node(self, question: str, nodes: list[NodeView], then: Callable[[str], None]) -> None:
        here = self.selected_node()
        ordered = sorted(nodes, key=lambda node: node is not here)
        options = [(n.name, f"{n.name}  {n.state}, runs {n.running}") for n in ordered]
        self.push_screen(Choose(question, options), if_answered(then))

    def action_move(self) -> None:
        if (resource := self._resource()) is None:
            return
        board = self.view.shown.board
        primaries = board.primaries(resource.id)
        targets = [n for n in board.nodes if n.state == "online" and n.name not in (primaries or resource.nodes)]
        what = f"the primary of {resource.id}" if primaries else resource.id
        if not targets:
            self.warn(f"cannot move {what}: no other node is online")
            return
        self._choose_node(
            f"Move {what} to which node?", targets, lambda node: self.ask(Action("move", resource.id, node))
        )

    def action_ban(self) -> None:
        if (resource := self._resource()) is None:
            return
        nodes = [n for n in self.view.shown.board.nodes if n.kind != "guest"]
        self._choose_node(
            f"Ban {resource.id} from which node?", nodes, lambda node: self.ask(Action("ban", resource.id, node))
        )

    def action_clear(self) -> None:
        row = self.under_cursor()
        if row is not None and row.kind == "constraint":
            if self.may_change():
                self._remove_constraint(row.subject)
        elif (resource := self._resource()) is not None:
            self.ask(Action("clear", resource.id))

    def _remove_constraint(self, name: str) -> None:
        held = next((held for held in self.view.shown.board.move_constraints if held.id == name), None)
        if held is not None:
            self.ask(Action("clear", held.resource))
        else:
            self.ask_and_run(f"configure delete {name}")

    def _ask_resource_action(self, verb: str) -> None:
        if (resource := self._resource(top=False)) is not None:
            self.ask(Action(verb, resource.id.partition(":")[0]))

    def action_start(self) -> None:
        if not self._on_ticket("grant"):
            self._ask_resource_action("start")

    def action_stop(self) -> None:
        if not self._on_ticket("revoke"):
            self._ask_resource_action("stop")

    def action_restart(self) -> None:
        self._ask_resource_action("restart")

    def action_promote(self) -> None:
        """Ask for confirmation, then promote the selected resource.

        If the resource is already promoted on a node other than the selected one, the promoted role is moved to the
        selected node. A plain promotion would only set target-role, which cannot specify a node.
        """
        if (whole := self._resource()) is None:
            return
        node, board = self.selected_node(), self.view.shown.board
        primaries = board.primaries(whole.id)
        if primaries and node is not None and node.name not in primaries:
            self.ask(Action("move", whole.id, node.name))
        else:
            self._ask_resource_action("promote")

    def action_demote(self) -> None:
        self._ask_resource_action("demote")

    def action_cleanup(self) -> None:
        self._ask_resource_action("cleanup")

    def action_refresh(self) -> None:
        self._ask_resource_action("refresh")

    def _on_ticket(self, verb: str) -> bool:
        """Ask the user to confirm an operation on the selected ticket. Return False if no ticket is selected."""
        row = self.under_cursor()
        if row is None or row.kind != "ticket":
            return False
        if self.may_change():
            self.ask(Action("ticket", row.subject, verb))
        return True

    # -- nodes --------------------------------------------------------------------------------------------------

    def _with_node(self, question: str, then: Callable[[NodeView], None]) -> None:
        if not self.may_change():
            return
        nodes = {n.name: n for n in self.view.shown.board.nodes}
        here = self.selected_node()
        if here is not None:
            then(here)
        else:
            self._choose_node(question, list(nodes.values()), lambda name: then(nodes[name]))

    def action_standby(self) -> None:
        name = row.subject if (row := self.under_cursor()) is not None else ""
        waits = any(ticket.id == name and ticket.standby for ticket in self.view.shown.tickets)
        if not self._on_ticket("activate" if waits else "standby"):
            self._with_node("Standby or online: which node?", self._standby)

    def _standby(self, node: NodeView) -> None:
        self.ask(Action("online" if node.standby else "standby", node.name))

    def action_maintenance(self) -> None:
        if not self.may_change():
            return
        node, resource, board = self.selected_node(), self.selected_resource(), self.view.shown.board
        if board.maintenance:  # nothing can leave cluster-wide maintenance individually
            self.ask(Action("maintenance-off", ""))
        elif resource is not None and node is None:
            left = [n.maintenance_owner for n in board.nodes if n.state == "maintenance" and n.name in resource.nodes]
            if resource.maintenance and left:
                self.ask(Action("node-ready", left[0]))
            else:
                self.ask(
                    Action("maintenance-off" if resource.maintenance else "maintenance-on", base_name(resource.id))
                )
        elif node is not None and node.state == "maintenance":
            self.ask(Action("node-ready", node.maintenance_owner))
        elif node is not None:
            self.ask(Action("node-maintenance", node.name))
        else:
            self.ask(Action("maintenance-on", ""))

    def action_fence(self) -> None:
        self._with_node("Fence which node?", self._fence)

    def _fence(self, node: NodeView) -> None:
        if node.kind == "guest":
            self.warn(f"cannot fence guest node {node.name}: restart its resource {node.launcher} instead")
            return
        action = Action("fence", node.name, asked=time.time())
        question, effect = prompt_for(action)
        planned = planned_action(action, self.view.live.ring)
        dialog = TypeName(question, effect, node.name, self.preview_stream(planned))
        self._run_if_confirmed(dialog, partial(self._carry_out, action, question, planned))

    # -- undo ---------------------------------------------------------------------------------------------------

    def action_undo(self) -> None:
        if self.may_change():
            self.run_worker(self._ask_to_undo(self.view), group=OPENING)

    async def _ask_to_undo(self, view: ClusterView) -> None:
        operator, screen = view.watched.operator, self.screen
        assert operator is not None
        await operator.wait_for_commits()
        if self.view is not view or self.screen is not screen or not self.may_change():
            return  # The commit took so long that the user has moved on.
        cib = view.live.cib
        try:
            last = None if cib is None else operator.last(cib)
        except HashellError as error:
            self.notify(str(error), severity="error", timeout=10)
            return
        if last is None:
            self.warn("there is nothing to undo")
            return
        effect, planned = "\n".join(describe_rollback(last, describe_user())), planned_undo(last)
        dialog = Confirm(f"Undo: {change_label(last)}?", effect, self.preview_stream(planned))
        self._run_if_confirmed(dialog, partial(self._roll_back, last, planned))

    async def _roll_back(self, change: Change, planned: PlannedChange) -> None:
        operator, label = self.view.watched.operator, change_label(change)
        assert operator is not None

        async def work(tell: ProgressCallback) -> bool:
            await operator.roll_back(change, tell, accepted={*planned.shown})
            return True

        if await self._run_with_progress(self.view, f"undoing {label}", ROLLBACK, work, planned):
            self.notify(f"undone: {label}")


async def _stream_previews(planned: PlannedChange, view: ClusterView) -> PreviewStream:
    """Yield the predicted effects of a proposed cluster change, and yield them again after each CIB update."""
    known: object = None
    while True:
        cib, began = view.shown.cib, time.monotonic()
        if cib is not None and cib is not known:
            known = cib
            try:
                yield await preview_change(planned, cib, view.watched.source)
            except HashellError as error:
                yield [f"cannot predict the effects: {error}"]
        await asyncio.sleep(max(POLL_SECONDS, 2 * (time.monotonic() - began)))
