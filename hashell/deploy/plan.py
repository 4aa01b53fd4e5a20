"""Work on machines as data: what is done in which order, and what is taken back when it fails.

Every set-up has this form: a function returns a `Plan`, `Plan.lines` shows it, `carry_out` does it and tells how
it goes. A change of the list of nodes is planned under the lock on it, as others may have changed it before.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from pathlib import Path

from hashell.client.diagnostics import HostChanged
from hashell.client.hosts import Host
from hashell.deploy.events import Tell, mark_changed, note
from hashell.deploy.snapshot import Snapshot
from hashell.deploy.transaction import all_or_nothing, uninterrupted
from hashell.lightclass import dataclass, field
from hashell.model.commandcodes import ExitCode
from hashell.model.diagnostics import Diagnostic


@dataclass(frozen=True)
class Step:
    """One piece of the work."""

    what: str  #: in words that name the machines; "" for what need not be said before
    do: Callable[[Tell], ExitCode | None]  #: raises HashellError when it fails
    undo: Callable[[], object] | None = None  #: what is taken back besides the files of the ring
    idempotent: bool = False  #: may find nothing to do, so it reports a change itself

    def run(self, tell: Tell) -> ExitCode | None:
        """Do the work and report the change."""
        code = self.do(tell)
        if self.what and not self.idempotent:
            mark_changed(tell)
        return code


def remark(message: str) -> Step:
    """A step that only tells something."""
    return Step("", lambda tell: note(tell, message))


@dataclass(frozen=True)
class Plan:
    """What is done on machines, to be shown before `carry_out` does it."""

    machines: Sequence[Host]  #: their files of the ring are put back when a step fails
    steps: Sequence[Step]  #: done all of them, or none
    title: str = ""
    preparations: Sequence[Step] = ()  #: done first, and kept when the rest fails: they are no harm
    endings: Sequence[Step] = ()  #: done last, whatever key is pressed, for they cannot be taken back
    new: Sequence[Host] = ()  #: those of the machines on which no node ran before: it is stopped again
    files: Mapping[Path, int] = field(default_factory=dict)  #: further ones that are put back, with their modes
    difference: Sequence[str] = ()  #: lines that go and come in corosync.conf

    @property
    def can_be_taken_back(self) -> bool:
        return bool(self.machines) or any(step.undo is not None for step in self.steps)

    def lines(self) -> list[str]:
        """The plan for somebody who is asked whether to go ahead."""
        steps = (*self.preparations, *self.steps, *self.endings)
        return [*filter(None, [self.title]), *(f"  {step.what}" for step in steps if step.what)]


def carry_out(plan: Plan, tell: Tell) -> ExitCode:
    """Do all that is planned, or nothing; the first exit code of a step that is not OK. Raises HashellError."""
    codes = [step.run(tell) for step in plan.preparations]
    before = Snapshot(plan.machines, plan.files)
    begun: list[Step] = []
    held: list[Diagnostic] = []

    def hold_changes(event: Diagnostic) -> None:
        """Keep changes from being reported while they may still be rolled back."""
        if isinstance(event, HostChanged):
            held.append(event)
        else:
            tell(event)

    def take_back() -> None:
        before.put_back(tell, plan.new, *(step.undo for step in reversed(begun) if step.undo is not None))

    with all_or_nothing(tell, take_back) if plan.can_be_taken_back else nullcontext():
        for step in plan.steps:
            begun.append(step)
            codes.append(step.run(hold_changes if plan.can_be_taken_back else tell))
    if held:
        mark_changed(tell)
    if plan.endings:
        with uninterrupted():
            codes += [step.run(tell) for step in plan.endings]
    return next((code for code in codes if code), ExitCode.OK)
