"""The kinds of harm that a change can do, and who must confirm each."""

from __future__ import annotations

from enum import Enum, auto
from typing import NamedTuple

from hashell.client.diagnostics import Note, Warned
from hashell.model.diagnostics import Diagnostic
from hashell.model.hazards import Hazard


class Harm(Enum):
    """What a risk threatens, which decides who must confirm it. Everyone else gets a warning.

    The monitor confirms every change anyway, and shows the risks in its prompt.
    """

    DUPLICATE = auto()  #: a resource could run twice; needs confirmation in the shell and the API
    DATA_LOSS = auto()  #: a data record is overridden, or data has no fencing; needs confirmation only if typed
    OUTAGE = auto()  #: a service has no node left, or an absent node is fenced; needs confirmation in the shell
    DEFERRED = auto()  #: maintenance has held back a stop or a fencing; needs confirmation only at a terminal
    FUTILE = auto()  #: the action is predicted to miss its goal; needs confirmation only at a terminal
    STALE_START = auto()  #: a new replica could start outdated, so the commit sets wait_for_all; needs no confirmation
    STOP = auto()  #: other resources stop as a consequence; needs no confirmation


class Risk(NamedTuple):
    """A harmful effect that a change is predicted to have."""

    harm: Harm
    message: str
    hint: str = ""
    question: str = ""  #: for a prompt, if the message is not suitable
    warning: Diagnostic | None = None  #: the diagnostic that reports the risk, if it has a code of its own
    hazard: Hazard | None = None  #: if set, the change is refused unless the user accepts this

    @classmethod
    def of_data_loss(cls, warning: Diagnostic) -> Risk:
        """Return the risk that a warning about data describes."""
        text = warning.text()
        return cls(Harm.DATA_LOSS, text, warning.remedy(), f"{text[:1].upper()}{text[1:]}", warning)

    def needs_confirmation(self, *, is_attended: bool, in_scripts: bool, is_typed: bool = True) -> bool:
        """Return whether the shell must ask. `in_scripts` is false for a command that never fails a script."""
        if self.harm is Harm.DATA_LOSS:
            return is_attended and is_typed
        if self.harm in (Harm.STALE_START, Harm.STOP):
            return False
        return is_attended or in_scripts and self.harm in (Harm.DUPLICATE, Harm.OUTAGE)

    def as_diagnostic(self) -> Diagnostic:
        if self.warning is not None:
            return self.warning
        if self.harm in (Harm.STALE_START, Harm.STOP):
            return Note(message=self.message)
        return Warned(message=self.message, hint=self.hint)
