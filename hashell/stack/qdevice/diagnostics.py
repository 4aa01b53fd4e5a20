"""Diagnostics for the quorum device."""

from __future__ import annotations

from typing import ClassVar

from hashell.model.diagnostics import Diagnostic
from hashell.model.exit_codes import ExitCode


class BadDevice(Diagnostic):
    """The quorum.device settings are invalid."""

    code: ClassVar[str] = "H411"
    exit_code: ClassVar[ExitCode] = ExitCode.CONFIG

    problem: str
    advice: str = ""
    says = "the quorum device cannot be used: {problem}"
    helps = "{advice}"
