"""Structured errors, warnings and notes for the user, rendered as text or JSON.

Each diagnostic is a class with a stable code, a severity, a remedy and its own fields. The wording belongs in the class
(`text`), not in the code that raises it.
"""

from __future__ import annotations

from enum import StrEnum
from typing import Any, ClassVar

from hashell.model.exit_codes import ExitCode
from hashell.model.message import Message


class Severity(StrEnum):
    ERROR = "error"
    WARNING = "warning"
    NOTE = "note"


# Maximum displayed length of a message, which may quote input of any length.
_SHOWN = 4000
_QUOTED = 80


def printable(text: str) -> str:
    """Make text safe for a terminal: replace control characters with `?`, and elide the middle of very long text."""
    if len(text) > _SHOWN:
        text = f"{text[: _SHOWN // 2]} … {text[-_SHOWN // 4 :]}"
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() or c in "\n\t" else "?" for c in text)


def quote_for_log(text: str) -> str:
    """Quote and truncate untrusted text for a log line."""
    return repr(text if len(text) <= _QUOTED else f"{text[:_QUOTED]}…")


class Place(Message):
    """A source location: file name ('' for interactive input), and 1-based line and column."""

    file: str = ""
    line: int = 0
    column: int = 0

    def __str__(self) -> str:
        parts = [self.file] if self.file else []
        if self.line:
            parts.append(str(self.line))
        if self.line and self.column:
            parts.append(str(self.column))
        return ":".join(parts)


class _Fields(dict[str, Any]):
    """A mapping that exposes a diagnostic's attributes to `str.format_map`."""

    def __init__(self, message: Diagnostic) -> None:
        super().__init__()
        self._message = message

    def __missing__(self, name: str) -> Any:
        return getattr(self._message, name)


class Diagnostic(Message):
    """Base class of all diagnostics. Subclasses set `code`, `severity`, `says` (message) and `helps` (remedy).

    `says` and `helps` are `str.format` templates over the fields. For conditional wording, override `text` or `remedy`.
    """

    code: ClassVar[str] = "H000"
    severity: ClassVar[Severity] = Severity.ERROR
    exit_code: ClassVar[ExitCode] = ExitCode.ERROR
    says: ClassVar[str] = ""
    helps: ClassVar[str] = ""

    place: Place | None = None

    def text(self) -> str:
        """Return the one-sentence message, without location or remedy."""
        return self.says.format_map(_Fields(self))

    def remedy(self) -> str:
        """Return a one-sentence remedy with any commands in backticks (see `hints`), or ''."""
        return self.helps.format_map(_Fields(self))

    def __str__(self) -> str:
        """Format for a terminal as `LOCATION: severity: text (remedy)`, with secrets redacted."""
        from hashell.model.secrets import redact_configuration  # most commands print no diagnostic

        where = f"{self.place}: " if self.place and str(self.place) else ""
        text, remedy = (printable(redact_configuration(each)) for each in (self.text(), self.remedy()))
        return f"{where}{self.severity}: {text}" + (f" ({remedy})" if remedy else "")

    def stable_reason(self) -> str:
        """Return the machine-readable cause. Unlike the wording, it never changes between releases."""
        from hashell.model.error_reason_codes import derive_reason

        return derive_reason(self.code, next(cls for cls in type(self).__mro__ if "code" in vars(cls)).__name__)

    def as_json(self) -> dict[str, Any]:
        """Return the JSON form: code, reason, severity, text, remedy, place and the class's own fields."""
        from hashell.model.secrets import redact_configuration, redact_data

        own = self.as_dict()
        own.pop("place")
        return {
            "code": self.code,
            "reason": self.stable_reason(),
            "severity": str(self.severity),
            "text": redact_configuration(self.text()),
            "remedy": redact_configuration(self.remedy()),
            "place": self.place.as_dict() if self.place else None,
            "fields": redact_data(own),
        }


class HashellError(Exception):
    """An error to report to the user. It carries one or more diagnostics and the process exit code."""

    def __init__(self, *diagnostics: Diagnostic, exit_code: ExitCode | None = None) -> None:
        super().__init__("\n".join(str(d) for d in diagnostics))
        self.diagnostics = diagnostics
        self.exit_code = (
            exit_code if exit_code is not None else (diagnostics[0].exit_code if diagnostics else ExitCode.ERROR)
        )
