"""Setup plans: ordered steps on hosts, with rollback on failure.

Every setup operation returns a `Plan`. `Plan.lines` describes it, and `execute_plan` executes it and reports progress.
Changes to the node list are planned under the node list lock, because another change may have come first.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from pathlib import Path

from hashell.client.diagnostics import HostChanged
from hashell.client.host import Host
from hashell.deploy.backups import Snapshot
from hashell.deploy.interrupts import all_or_nothing, uninterrupted
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import Diagnostic
from hashell.model.exit_codes import ExitCode


@dataclass(frozen=True)
class Step:
    """One step of a setup plan."""

    what: str  # description, naming the hosts; "" hides the step from the preview
    do: Callable[[ProgressCallback], ExitCode | None]  #: raises HashellError when it fails
    undo: Callable[[], object] | None = None  # rollback beyond restoring the Corosync files
    idempotent: bool = False  #: may find nothing to do, so it reports a change itself

    def run(self, progress: ProgressCallback) -> ExitCode | None:
        """Execute this setup step, report any host change to the progress callback, and return the exit code."""
        code = self.do(progress)
        if self.what and not self.idempotent:
            mark_changed(progress)
        return code


def note_step(message: str) -> Step:
    """Return a cluster setup step that shows `message` to the user and changes nothing."""
    return Step("", lambda progress: note(progress, message))


@dataclass(frozen=True)
class Plan:
    """The steps of a setup operation, which can be previewed before `execute_plan` executes them."""

    machines: Sequence[Host]  # hosts whose Corosync files are restored if a step fails
    steps: Sequence[Step]  # rolled back together if one fails
    title: str = ""
    preparations: Sequence[Step] = ()  # run first; harmless, so not rolled back
    endings: Sequence[Step] = ()  # irreversible, so run last and protected from interrupts
    new: Sequence[Host] = ()  # hosts that ran no node before; a rollback stops their nodes
    files: Mapping[Path, int] = field(default_factory=dict)  # extra files to restore, with their modes
    difference: Sequence[str] = ()  # diff of corosync.conf
    confs: tuple[str, str] | None = None  # the new and the former corosync.conf, if `difference` shows a change
    rolled_back: str = ""  # the state after a rollback, if that is not the previous state of all hosts

    @property
    def can_roll_back(self) -> bool:
        return bool(self.machines) or any(step.undo is not None for step in self.steps)

    def lines(self) -> list[str]:
        """Return the description of the plan for the confirmation prompt."""
        steps = (*self.preparations, *self.steps, *self.endings)
        return [*filter(None, [self.title]), *(f"  {step.what}" for step in steps if step.what)]


def execute_plan(plan: Plan, progress: ProgressCallback) -> ExitCode:
    """Execute a plan, rolling back on failure, and return the first non-OK exit code, or OK. Raises HashellError."""
    codes = [step.run(progress) for step in plan.preparations]
    before = Snapshot(plan.machines, plan.files)
    begun: list[Step] = []
    held: list[Diagnostic] = []

    def hold_changes(event: Diagnostic) -> None:
        """Report a setup step's progress, but hold back "host changed" messages, which a rollback could invalidate."""
        if isinstance(event, HostChanged):
            held.append(event)
        else:
            progress(event)

    def roll_back() -> None:
        if kept := [step.what for step in plan.preparations if step.what]:
            note(progress, f"these preparations are not rolled back: {'; '.join(kept)}")
        undos = (step.undo for step in reversed(begun) if step.undo is not None)
        before.restore(progress, plan.new, *undos, outcome=plan.rolled_back)

    with all_or_nothing(progress, roll_back) if plan.can_roll_back else nullcontext():
        for step in plan.steps:
            begun.append(step)
            codes.append(step.run(hold_changes if plan.can_roll_back else progress))
    if held:
        mark_changed(progress)
    if plan.endings:
        with uninterrupted():
            codes += [step.run(progress) for step in plan.endings]
    return next((code for code in codes if code), ExitCode.OK)
