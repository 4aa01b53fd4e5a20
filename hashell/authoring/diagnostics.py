"""The diagnostics for a configuration commit that is refused, or that puts data at risk."""

from __future__ import annotations

from typing import ClassVar

from hashell.client.diagnostics import Note, Warned
from hashell.grammar.diagnostics import CheckWarning
from hashell.model.diagnostics import Diagnostic
from hashell.model.hazards import Hazard


class NotCommitted(Diagnostic):
    code: ClassVar[str] = "H107"
    errors: int = 0
    forcible: bool = True
    missing: str = ""  # a rejected object of a script, without which the configuration would be incomplete

    def text(self) -> str:
        if self.missing:
            return f"nothing was committed, because {self.missing} could not be created"
        return (
            "nothing was committed, because of the error above"
            if self.errors == 1
            else (f"nothing was committed, because of the {self.errors} errors above")
        )

    def remedy(self) -> str:
        return "correct the configuration" + ("; `configure commit force` commits it anyway" if self.forcible else "")


class RecordOverridden(Warned):
    """A change contradicts what an agent or handler has recorded about which node has the current data."""

    code: ClassVar[str] = "H120"
    hazard: ClassVar[Hazard] = Hazard.OUTDATED_REPLICA


class UnfencedData(Warned):
    """Shared or replicated data is not protected by fencing."""

    code: ClassVar[str] = "H121"
    hazard: ClassVar[Hazard] = Hazard.UNFENCED_DATA


class UnsafeSetting(CheckWarning):
    """A cluster option or a fence device could lose data, run a resource twice or fence the wrong server."""

    code: ClassVar[str] = "H123"
    hazard: Hazard


class RecordsKept(Note):
    """The input of a change had other records about the data than the cluster, whose own were kept."""

    code: ClassVar[str] = "H122"
