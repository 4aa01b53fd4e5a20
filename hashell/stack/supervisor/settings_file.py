"""Loading of an embedded node's settings file."""

from __future__ import annotations

from pathlib import Path
from typing import ClassVar

from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.settings import NodeSettings
from hashell.system.limited_reads import read_settings_text


class BadSettings(Diagnostic):
    code: ClassVar[str] = "H515"
    exit_code: ClassVar[ExitCode] = ExitCode.CONFIG

    path: str = ""
    reason: str = ""
    says = "the settings file {path} cannot be used: {reason}"
    helps = "specify a settings.json written by an embedded cluster"


def read_settings(path: Path) -> NodeSettings:
    """Read node settings from a JSON file. Raises HashellError."""
    try:
        return NodeSettings.from_json(read_settings_text(path))
    except (OSError, ValueError, TypeError, RecursionError) as error:
        reason = getattr(error, "strerror", None) or str(error)
        raise HashellError(BadSettings(path=str(path), reason=reason)) from None
