"""Errors and warnings of the configure language (H2xx), with source location and remedy."""

from __future__ import annotations

from typing import Any, ClassVar

from hashell.model.diagnostics import Diagnostic, Place, Severity, printable
from hashell.model.hazards import Hazard
from hashell.model.secrets import redact_keeping_columns, redact_secret_argument
from hashell.model.text.input_limits import MAX_ERRORS

# Number of characters shown around the error position in a very long line.
_EXCERPT = 160


class SourceDiagnostic(Diagnostic):
    """A diagnostic with a source location. `source` is the physical input line, or ''."""

    source: str = ""
    width: int = 1

    def as_json(self) -> dict[str, Any]:
        return Diagnostic.as_json(self.copy_with(source=redact_secret_argument(self.source, keep_length=True)))

    def __str__(self) -> str:
        head = super().__str__()
        if not self.source or self.place is None or not self.place.column:
            return head
        source = redact_secret_argument(self.source.expandtabs(1), keep_length=True)
        whole, at = redact_keeping_columns(source), self.place.column - 1
        start = max(0, at - _EXCERPT // 2) if len(whole) > 2 * _EXCERPT else 0
        end = start + _EXCERPT if len(whole) > 2 * _EXCERPT else len(whole)
        shown = ("…" if start else "") + printable(whole[start:end]) + ("…" if end < len(whole) else "")
        column = at - start + (1 if start else 0)
        indent = _count_cells(shown[:column].ljust(column))
        caret = " " * indent + "^" * max(1, _count_cells(shown[column : column + self.width]))
        return f"{head}\n    {shown}\n    {caret}"


def _count_cells(text: str) -> int:
    """Return the width of text on a terminal, where Chinese characters take two cells and combining marks none."""
    from unicodedata import category, east_asian_width

    return sum(2 if east_asian_width(char) in ("W", "F") else 1 for char in text if category(char) != "Mn")


class SyntaxFault(SourceDiagnostic):
    """A statement has a syntax error."""

    code: ClassVar[str] = "H201"
    statement: str = ""
    expected: str = ""
    found: str = ""
    hint: str = ""
    helps = "{hint}"

    def text(self) -> str:
        after = f", found '{redact_keeping_columns(self.found)}'" if self.found else ", found the end of the line"
        return f"{self.statement}: expected {self.expected}{after}"


class StatementFault(SourceDiagnostic):
    """A statement is syntactically correct but invalid."""

    code: ClassVar[str] = "H202"
    statement: str = ""
    message: str = ""
    hint: str = ""
    helps = "{hint}"

    def text(self) -> str:
        return f"{self.statement}: {self.message}" if self.statement else self.message


class UnusableMember(StatementFault):
    """A group, clone or bundle names a resource that does not exist or cannot be a member."""

    code: ClassVar[str] = "H206"


class UnknownStatement(SourceDiagnostic):
    """A line does not start with a statement keyword of the configure language."""

    code: ClassVar[str] = "H203"
    word: str = ""
    near: str = ""
    script: str = ""  #: the file's name, if it is a script of shell commands
    says = "'{word}' is not a statement of the configure language"

    def remedy(self) -> str:
        if self.script:
            return f"this file is a script; run it with `hashell -f {self.script}`"
        return f"did you mean '{self.near}'?" if self.near else "`help configure` lists the statements"


class OpenQuote(SourceDiagnostic):
    """A quotation mark that is never closed."""

    code: ClassVar[str] = "H204"
    quote: str = '"'
    says = "no closing quotation mark for {quote}"
    helps = "add the closing {quote}, or write \\{quote} for the character itself"


class XmlFault(SourceDiagnostic):
    """An `xml` statement whose text is not usable XML."""

    code: ClassVar[str] = "H205"
    message: str = ""
    says = "xml: {message}"

    def remedy(self) -> str:
        if self.place is not None and self.place.line:
            return "the element may take several lines if all but the last end in a backslash"
        return "in the interactive shell, put the XML between single quotes: xml '<… id=\"…\"/>'"


class WordedFault(SourceDiagnostic):
    """Base class for errors whose `message` and `hint` are supplied by the code that raises them."""

    message: str = ""
    hint: str = ""
    says = "{message}"
    helps = "{hint}"


class ObjectFault(WordedFault):
    """The error for a request that cannot be carried out on a resource, constraint or other CIB object."""

    code: ClassVar[str] = "H210"


class NoNode(ObjectFault):
    """The node does not exist in the CIB."""

    node: str

    def stable_reason(self) -> str:
        return "no-such-node"


class NoResource(ObjectFault):
    """The resource does not exist in the CIB."""

    def stable_reason(self) -> str:
        return "no-such-resource"


class NoSuchObject(SourceDiagnostic):
    """No configuration object has this id."""

    code: ClassVar[str] = "H211"
    name: str = ""
    near: str = ""
    says = "object {name} does not exist"

    def remedy(self) -> str:
        return f"did you mean '{self.near}'?" if self.near else "`configure show` lists all objects"


class DuplicateObject(SourceDiagnostic):
    """Two definitions of one id."""

    code: ClassVar[str] = "H212"
    kind: str = ""
    name: str = ""
    existing: bool = False
    helps = "use another id, or `edit`, `load update` or `delete` the existing one; `undo` reverts an uncommitted one"

    def text(self) -> str:
        if self.existing:
            return f"cannot create {self.kind} '{self.name}': an object with this id exists"
        return f"{self.name} is defined more than once"


class BrokenReference(SourceDiagnostic):
    """`$id-ref=X` or `@X` refers to an id that does not exist."""

    code: ClassVar[str] = "H213"
    owner: str = ""
    name: str = ""
    says = "{owner}: reference not found: {name}"
    helps = "add `$id={name}` to the set that you mean, or name the object that contains it"


class CheckError(Diagnostic):
    """Validation found an error that blocks the commit."""

    code: ClassVar[str] = "H220"
    owner: str = ""
    message: str = ""
    hint: str = ""
    fatal: bool = False
    helps = "{hint}"

    def text(self) -> str:
        return f"{self.owner}: {self.message}" if self.owner else self.message


class UnusableValue(CheckError):
    """The cluster or the agent cannot parse a value. If it is already committed, this is only a warning."""

    code: ClassVar[str] = "H224"


class OneNodeOnly(CheckError):
    """A resource is cloned although it is unsafe to run on several nodes at once.

    `check` and `verify` report a new clone with this error. A commit refuses it as a risk.
    """

    code: ClassVar[str] = "H229"
    hazard: ClassVar[Hazard] = Hazard.UNSAFE_CLONE

    def as_warning(self) -> CheckWarning:
        return CheckWarning(owner=self.owner, message=self.message, hint=self.hint)


class OrderCycle(CheckError):
    """Validation error: order constraints or groups form a cycle, so none of the actions in it can run.

    Only a newly introduced cycle blocks a commit.
    """

    code: ClassVar[str] = "H231"
    constraints: tuple[str, ...] = ()


class CheckWarning(CheckError):
    """Validation found a problem that does not block the commit."""

    code: ClassVar[str] = "H221"
    severity: ClassVar[Severity] = Severity.WARNING


class ImpossibleValue(CheckWarning):
    """A parameter has a value that no agent can use, but that earlier releases have accepted."""

    def as_error(self) -> UnusableValue:
        return UnusableValue(owner=self.owner, message=self.message, hint=self.hint)


class AbsentAgent(CheckError):
    """A resource cannot start because its agent is not installed on any node."""

    code: ClassVar[str] = "H226"


class NoNetwork(CheckWarning):
    """A virtual IP cannot start because no node has its subnet or interface."""

    code: ClassVar[str] = "H227"


class AbsentFile(CheckWarning):
    """A resource cannot start because a required file does not exist on any node."""

    code: ClassVar[str] = "H228"


class UnknownNode(CheckWarning):
    """A constraint names a node that the cluster does not have, or not yet."""

    code: ClassVar[str] = "H225"

    def remedy(self) -> str:
        return self.hint or "it has no effect until that node joins; `node show` lists the nodes"


class ChangeNote(Diagnostic):
    """A note that tells the user about a side effect of a configuration change."""

    code: ClassVar[str] = "H230"
    severity: ClassVar[Severity] = Severity.NOTE
    message: str = ""
    says = "{message}"


class LimitExceeded(WordedFault):
    """The input has too many errors, or a statement is too long."""

    code: ClassVar[str] = "H209"


class LegacyConverted(ChangeNote):
    """Syntax of an older Pacemaker was converted to the current form."""

    code: ClassVar[str] = "H240"


class LegacyDropped(Diagnostic):
    """A property of an older Pacemaker has no equivalent and was not stored."""

    code: ClassVar[str] = "H241"
    severity: ClassVar[Severity] = Severity.WARNING
    name: str = ""
    hint: str = ""
    says = "the property {name} no longer exists and is left out"
    helps = "{hint}"


def diagnose_error_limit(place: Place | None) -> LimitExceeded:
    """Return the error that ends the processing of an input with too many errors."""
    return LimitExceeded(
        place=place,
        message=f"stopped after {MAX_ERRORS} errors",
        hint="check that it is the right file, and correct them",
    )
