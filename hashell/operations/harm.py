"""The kinds of harm that a change can do, and who must confirm or accept each."""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum, auto
from typing import ClassVar, NamedTuple

from hashell.client.diagnostics import CommandFailed, FreeTextDiagnostic, Note, Warned
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard
from hashell.model.hints import Advice


class Harm(Enum):
    """What a risk threatens. For a risk without a hazard, this decides who must confirm it; others get a warning.

    The monitor confirms every change anyway, and shows the risks in its prompt.
    """

    DUPLICATE = auto()  #: a resource could run twice; has a hazard, unless the command exists to override
    DATA_LOSS = auto()  #: data or the change itself could be lost; has a hazard, with the same exception
    OUTAGE = auto()  #: a service has no node left, or an absent node is fenced; needs confirmation in the shell
    DEFERRED = auto()  #: maintenance has held back a stop or a fencing; needs confirmation only at a terminal
    FUTILE = auto()  #: the action is predicted to miss its goal; needs confirmation only at a terminal
    STALE_START = auto()  #: a new replica could start outdated, so the commit sets wait_for_all; needs no confirmation
    STOP = auto()  #: other resources stop as a consequence; needs no confirmation


class Risk(NamedTuple):
    """A harmful effect that a change is predicted to have."""

    harm: Harm
    message: str
    advice: Advice | str = ""  #: the safe way
    question: str = ""  #: for a prompt, if the message is not suitable
    warning: Diagnostic | None = None  #: the diagnostic that reports the risk, if it has a code of its own
    hazard: Hazard | None = None  #: if set, the change is refused unless the user accepts this

    @classmethod
    def of_data_loss(cls, warning: Diagnostic) -> Risk:
        """Return the risk that a warning describes. The warning's attribute `hazard` names it."""
        return cls(Harm.DATA_LOSS, warning.text(), warning.remedy(), "", warning, getattr(warning, "hazard", None))

    def needs_confirmation(self, *, is_attended: bool, in_scripts: bool) -> bool:
        """Return whether the shell must ask about a risk without a hazard, a question that -y answers.

        `in_scripts` is false for a commit of the working copy, which prints its plan instead.
        """
        if self.harm in (Harm.STALE_START, Harm.STOP):
            return False
        return is_attended or (in_scripts and self.harm not in (Harm.DEFERRED, Harm.FUTILE))

    def as_question(self) -> str:
        """Return the sentence that describes the risk in a prompt."""
        if self.hazard is None:
            return self.question or self.message
        return f"Risk {self.hazard}: {self.message}" + (f" ({self.advice})" if self.advice else "")

    def as_diagnostic(self) -> Diagnostic:
        if self.warning is not None:
            return self.warning
        if self.harm in (Harm.STALE_START, Harm.STOP):
            return Note(message=self.message)
        return Warned(message=self.message, hint=self.advice)


#: The risk of any change of the CIB in a partition without quorum.
NO_QUORUM = Risk(
    Harm.DATA_LOSS,
    "there is no quorum, so the change may have no effect, and may be discarded when the other nodes rejoin",
    "make it on a node that has quorum, or restore quorum first",
    hazard=Hazard.NO_QUORUM,
)


class RiskNotAccepted(FreeTextDiagnostic):
    """A change was refused, because the user has not accepted one of its risks by name."""

    code: ClassVar[str] = "H130"
    exit_code: ClassVar[ExitCode] = ExitCode.REFUSED
    risk: str
    argument: str  #: what accepts the risk in the front end that reports it
    says = "refused because of the risk {risk}: {message}"

    def remedy(self) -> str:
        return "; ".join(filter(None, (self.hint, f"to accept the risk: {self.argument}")))


def refuse_risks(risks: Iterable[Risk], argument: str) -> None:
    """Raise HashellError with one diagnostic for each risk that has a hazard, if there is any.

    `argument` is what accepts a risk in the front end, with `{}` in place of its name.
    """
    errors = [
        RiskNotAccepted(message=each.message, hint=each.advice, risk=str(hazard), argument=argument.format(hazard))
        for each in risks
        if (hazard := each.hazard)
    ]
    if errors:
        raise HashellError(*dict.fromkeys(errors))


def find_named_hazards(sentences: Iterable[str]) -> set[Hazard]:
    """Return the hazards that a prompt has shown, by means of `Risk.as_question`."""
    return {hazard for sentence in sentences for hazard in Hazard if f"Risk {hazard}: " in sentence}


def parse_hazards(values: Iterable[str]) -> frozenset[Hazard]:
    """Return the hazards that a user has named, also in lists with commas. Raises HashellError for any other name."""
    names = [name.strip() for value in values for name in str(value).split(",")]
    known = sorted(hazard.value for hazard in Hazard)
    for name in names:
        if name not in known:
            message, hint = f"cannot accept '{name}': no risk has this name", f"expected {', '.join(known)}"
            error = CommandFailed(message=message, hint=hint, reason="invalid-value")
            raise HashellError(error, exit_code=ExitCode.USAGE)
    return frozenset(map(Hazard, names))
