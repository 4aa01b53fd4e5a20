"""The scheduler's errors, warnings and notes about the configuration and cluster status."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from hashell.model.commandcodes import ExitCode
from hashell.model.diagnostics import Diagnostic, Place, Severity

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.workingset import WorkingSet

#: kind -> (text, remedy); fields in braces.
_WORDING: dict[str, tuple[str, str]] = {
    "feature-set": (
        "The configuration is of a newer version ({have}) than this policy engine knows ({known})",
        "update this node",
    ),
    "node-type": ("Node {id} has unknown type '{value}': it and all after it are ignored", "use member or remote"),
    "node-twice": ("There is more than one node entry with name '{id}'", "remove all but one"),
    "no-id": ("An element {tag} without id is ignored", "give it an id"),
    "reference": ("Nothing has the id '{value}' that {id} refers to", "correct the reference"),
    "template": ("Resource {id} cannot use template '{value}'", "name an existing template of the same kind"),
    "resource": ("Resource {id} is invalid and ignored: {value}", "correct or remove it"),
    "option": ("Resource {id}: '{value}' is no valid {name}, the default is used", "correct the value"),
    "instances": ("Resource {id} cannot have {value} instances: it gets {name}", "ask for as many as can run"),
    "target-role": ("Resource {id}: '{value}' is no usable target-role", "use Started, Stopped or a promotable role"),
    "operation": ("Operation {id}: '{value}' is no usable {name}", "correct the operation"),
    "no-fencing": (
        "Resource start-up disabled since no fence device is defined",
        "define one, or set stonith-enabled=false if data loss is acceptable",
    ),
    "quorum-policy": ("no-quorum-policy={value} needs fencing, stop is used", "enable fencing or choose another"),
    "history": ("The history entry {id} on {value} is unusable and ignored", ""),
    "orphan": ("{id} is active on {value} but not configured", "delete its history or configure it"),
    "constraint": ("Constraint {id} is ignored: {value}", "correct or remove it"),
    "fencing-level": ("Fencing level {id} is ignored: {value}", "correct the level"),
    "discovery": ("Node {id}: resource-discovery-enabled is not supported there", "use location constraints"),
    "unclean": (
        "Node {name} is unclean and nobody may fence it, so what it may run is started nowhere else",
        "regain quorum, or enable fencing and define a device; only if it is certainly off: node clearstate",
    ),
    "failed": ("Failure of {name} of {id} on {value}", "see the failed actions of the status"),
    "threshold": ("Resource {id} has failed too often on {value} to run there", "clean it up there to allow it again"),
    "fencing": ("Node {name} is going to be fenced: {value}", ""),
    "no-quorum": (
        "Without quorum nobody is fenced, and resources are treated as no-quorum-policy={value} says",
        "bring more nodes back",
    ),
    "multiple": ("Resource {id} may be active on {value} nodes", "see that nothing but the cluster starts it"),
    "duplicate": (
        "Operation {id} has the name and interval of another of its resource: none of them is done",
        "give each an interval of its own",
    ),
}


class ConfigProblem(Diagnostic):
    """The scheduler found an error in the configuration or cluster status."""

    code: ClassVar[str] = "H701"
    exit_code: ClassVar[ExitCode] = ExitCode.CONFIG

    kind: str
    id: str = ""
    name: str = ""
    value: str = ""

    def text(self) -> str:
        fields = {"id": self.id, "name": self.name, "value": self.value, "tag": self.name}
        if self.kind == "feature-set":
            fields.update(have=self.value, known=self.name)
        return _WORDING[self.kind][0].format(**fields)

    def remedy(self) -> str:
        return _WORDING[self.kind][1]


class ConfigWarning(ConfigProblem):
    """The scheduler found a problem that the cluster can tolerate or is already handling."""

    code: ClassVar[str] = "H702"
    severity: ClassVar[Severity] = Severity.WARNING


class ConfigNote(ConfigProblem):
    """The scheduler reports information that needs no action."""

    code: ClassVar[str] = "H703"
    severity: ClassVar[Severity] = Severity.NOTE


def place_of(element: _Element | None) -> Place | None:
    """Return the element's source line, or None if it was not parsed from a file."""
    line = getattr(element, "sourceline", None)
    return Place(line=line) if isinstance(line, int) else None


def config_error(
    ws: WorkingSet, kind: str, element: _Element | None = None, *, id: str = "", name: str = "", value: str = ""
) -> None:
    """Record a configuration error. The run continues without the invalid part."""
    ws.messages.append(ConfigProblem(kind=kind, place=place_of(element), id=id, name=name, value=value))


def config_warning(
    ws: WorkingSet, kind: str, element: _Element | None = None, *, id: str = "", name: str = "", value: str = ""
) -> None:
    """Record a warning about the configuration."""
    ws.messages.append(ConfigWarning(kind=kind, place=place_of(element), id=id, name=name, value=value))


def config_note(
    ws: WorkingSet, kind: str, element: _Element | None = None, *, id: str = "", name: str = "", value: str = ""
) -> None:
    """Record an informational note about the configuration."""
    ws.messages.append(ConfigNote(kind=kind, place=place_of(element), id=id, name=name, value=value))
