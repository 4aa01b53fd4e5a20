"""The option --dry-run: runs commands on a copy of the CIB, and prints the difference and the plan."""

from __future__ import annotations

import io
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from hashell.authoring.diagnostics import RecordsKept
from hashell.client.connection import Connection
from hashell.client.diagnostics import NeedsLiveCluster, Warned
from hashell.client.sources import FileSource, Source
from hashell.deploy.interrupts import unwind_on_signals
from hashell.lightclass import replace
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.text.xml_format import pretty
from hashell.operations.actions import prepare_move
from hashell.operations.harm import Risk
from hashell.operations.move import Move
from hashell.operations.runner import Runner
from hashell.operations.shadows import with_live_status
from hashell.prediction.cleanup import plan_after_cleanup
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.shell.command_options import Arguments
from hashell.shell.command_table import Command
from hashell.shell.commands.resource.relocation import parse_placement
from hashell.shell.lease_state import read_expired_node_ids
from hashell.shell.session import Session
from hashell.system.atomicfile import write_atomically

#: By level, the commands that work only on the session's CIB, besides those declared with `edits`.
_SIMULATED = {
    "configure": ("commit", "diff", "get_property", "load", "ptest", "refresh", "schema", "show", "undo", "upgrade",
                  "verify"),
    "resource": ("ban", "constraints", "locate", "move", "status", "trace", "untrace"),
    "node": ("show",),
}  # fmt: skip


class PreviewSession(Session):
    """A session on a copy of another session's CIB, which skips every command that might reach anything else."""

    def __init__(self, origin: Session, path: Path) -> None:
        super().__init__(replace(origin.options, shadow=""), replace(origin.output, stdout=io.StringIO()))
        self.one_line, self.hides_notes = origin.one_line, True
        self.skipped: list[dict[str, Any]] = []
        self.plans: list[dict[str, Any]] = []
        self._origin, self._path = origin, path
        cib = origin.workspace.original.root
        write_atomically(path, pretty(cib))
        self.is_live = origin.connection.opened is not None and not origin.is_file
        source = FileSource(path, is_scratch=True, origin=origin.target if self.is_live else None)
        # The origin's environment selects the directories of the agents.
        self.connection = Connection(origin.environ, self.tell, lambda: source)
        self.connection.before_change = self.confirm_quorum
        self._expired = read_expired_node_ids(origin, cib) if self.is_live else frozenset()
        self._copied = origin.environ().get("CIB_shadow") or "live"
        self._is_elsewhere = False  # the script has selected another CIB than the copied one
        self._planned_count = 0

    def apply_preferences(self) -> None:
        super().apply_preferences()
        self.options.wait = False  # the copy has no cluster to wait for

    def _environ(self) -> dict[str, str]:
        return {**super()._environ(), "CIB_file": str(self._path)}

    @property
    def checks_risks(self) -> bool:
        return self.is_live

    @property
    def may_ask_about_hazards(self) -> bool:
        return self.one_line and self._origin.may_ask_about_hazards and not self.has_agreed

    def find_quorum_risks(self) -> list[Risk]:
        return self._origin.find_quorum_risks() if self.is_live else []

    @property
    def target(self) -> Source:
        return self._origin.target if self.is_live else super().target

    def tell(self, *diagnostics: Diagnostic) -> None:
        for diagnostic in diagnostics:  # other notes report actions that a dry run does not take
            (self._origin.tell if isinstance(diagnostic, RecordsKept) else super().tell)(diagnostic)

    def confirm(self, question: str, *, yes: bool = False) -> None:
        if self._origin.terminal and not (yes or self.has_agreed or self.options.decline):
            self.tell(Warned(message=f"a real run would ask: {question}?", place=self.place))
        else:
            super().confirm(question, yes=yes)

    def invoke(self, command: Command, arguments: list[Any]) -> object:
        if command.switches_cib:
            target = arguments[0] if arguments else "live"
            self._is_elsewhere = self.pending or command.name != "use" or target != self._copied
            self.drop_workspace()
            self.has_failed_switch = False
            self._skip(command, "selects a CIB")
        elif self.level.name == "options" and command.name != "save" and not self.one_line:
            return super().invoke(command, arguments)  # a script's preferences last only until it ends
        elif self._is_elsewhere:
            self._skip(command, "follows a switch to another CIB")
        elif not command.edits and command.name not in _SIMULATED.get(self.level.name, ()):
            self._skip(command, "changes nothing" if command.read_only else "does more than edit the CIB")
        elif command.name == "load" and "://" in arguments[-1]:
            self._skip(command, "reads a URL")
        elif command.name == "move" and self.is_live and isinstance(arguments, Arguments):
            self._move(command, arguments)
        else:
            try:
                return super().invoke(command, arguments)
            except HashellError as error:
                if not (self.is_live and isinstance(error.diagnostics[0], NeedsLiveCluster)):
                    raise
                self._skip(command, "does more than edit the CIB")
        return None

    def _skip(self, command: Command, cause: str) -> None:
        name = f"{self.path()} {command.name}".strip()
        self.skipped.append({"line": self.place and self.place.line, "command": name, "text": cause})

    def _move(self, command: Command, arguments: Arguments) -> None:
        """Move a resource as on a running cluster, where the constraint may be removed after the move."""
        request = prepare_move(self.cib(), parse_placement(self, "move", arguments))
        if not request.is_temporary:
            super().invoke(command, arguments)
            return
        self.confirm_risks(Runner(self, request.action).find_risks(), in_scripts=True)
        self.connection.approve_change()
        move = Move(self.cluster(), request.action.subject, request.edit, request.action.argument, request.origins)
        self.run(move.begin())
        self.run_transition()
        try:
            self.tell(*self.run(move.end(settled=True)))
        except HashellError:
            self.run(move.roll_back())
            raise
        self._planned_count = self.connection.change_count

    def end_line(self) -> None:
        if self.is_live:
            self.run_transition()
        super().end_line()

    def run_transition(self) -> None:
        """Record the plan for the latest changes, and update the copy's status as if every action had succeeded."""
        if self._planned_count == self.connection.change_count:
            return
        self._planned_count = self.connection.change_count
        cib = with_live_status(self._origin, self.cib().root)
        if cib.find("status/node_state") is None:
            self.tell(Warned(message="cannot compute a plan: this CIB has no node states"))
            return
        try:
            plan = plan_after_cleanup(cib, self._expired)
            write_atomically(self._path, pretty(cib_after_transition(cib)))
        except HashellError as error:
            self.tell(Warned(message=f"cannot compute a plan: {error.diagnostics[0].text()}"))
            return
        steps = [step.text for step in plan.steps()]
        self.plans.append({"line": self.place and self.place.line, "summary": plan.summary(), "steps": steps})
        if self.working_copy is not None and not self.pending:
            self.working_copy.reload()


def preview(session: Session, run: Callable[[Session], ExitCode]) -> ExitCode:
    """Call `run` with a session on a copy of the CIB, print what it did, and return its exit code."""
    with unwind_on_signals(), tempfile.TemporaryDirectory(prefix="hashell-dry-run-") as directory:
        copy = PreviewSession(session, Path(directory, "cib.xml"))
        try:
            code = run(copy)
            copy.run_transition()
            session.workspace.config.root = copy.cib().root
            diff = session.workspace.diff()
        finally:
            session.drop_workspace()
            copy.close()
    lines = list(_format_report(copy, diff, code))
    if session.output.form == "text":
        session.out("\n".join(lines))
    else:
        session.output.fields = {"diff": diff, "plans": copy.plans, "not_simulated": copy.skipped}
        session.output.document("dry-run", int(code), lines, changed=False)
    return code


def _format_report(copy: PreviewSession, diff: list[str], code: ExitCode) -> Iterator[str]:
    yield from diff
    if not diff and code is ExitCode.OK:
        yield "no difference in the configuration"
    for plan in copy.plans:
        where = f" after line {plan['line']}" if plan["line"] else ""
        yield f"plan{where}: {plan['summary']}"
        yield from (f"  {step}" for step in plan["steps"])
    if len(copy.plans) > 1:
        yield "each plan assumes that the previous one has finished, as with -w"
    if copy.skipped:
        yield "not simulated, so any effects are missing above:"
    for skipped in copy.skipped:
        where = f"line {skipped['line']}: " if skipped["line"] else ""
        yield f"  {where}{skipped['command']} ({skipped['text']})"
    yield "dry run: nothing was changed"
