"""The texts of the errors, warnings and notes that the scheduler reports about its input CIB."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from hashell.model.diagnostics import Diagnostic, Place, Severity
from hashell.model.exit_codes import ExitCode

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.working_set import WorkingSet

#: kind -> (text, remedy); fields in braces.
_WORDING: dict[str, tuple[str, str]] = {
    "feature-set": (
        "The configuration's feature set ({have}) is newer than this scheduler supports ({known})",
        "update this node",
    ),
    "node-type": ("Node {id} has unknown type '{value}': it and all later nodes are ignored", "use member or remote"),
    "node-twice": ("There is more than one node entry with name '{id}'", "remove all but one"),
    "no-id": ("Ignoring a {tag} element that has no id", "give it an id"),
    "reference": ("{id} refers to the id '{value}', which does not exist", "correct the reference"),
    "template": ("Resource {id} cannot use template '{value}'", "name an existing template of the same kind"),
    "resource": ("Resource {id} is invalid and ignored: {value}", "correct or remove it"),
    "bundle-setting": ("Bundle {id}: {value}", "correct the bundle"),
    "option": ("Resource {id}: '{value}' is not a valid {name}; using the default", "correct the value"),
    "instances": (
        "Resource {id} cannot have {value} instances; using {name}",
        "configure only as many instances as can run",
    ),
    "target-role": ("Resource {id}: '{value}' is not a valid target-role", "use Started, Stopped or a promotable role"),
    "operation": ("Operation {id}: '{value}' is not a valid {name}", "correct the operation"),
    "no-fencing": (
        "Resource start-up disabled since no fence device is defined",
        "define one, or set stonith-enabled=false if data loss is acceptable",
    ),
    "quorum-policy": (
        "no-quorum-policy={value} requires fencing; using stop",
        "enable fencing or choose another policy",
    ),
    "history": ("The history entry {id} on {value} is unusable and ignored", ""),
    "orphan": ("{id} is active on {value} but not configured", "delete its history or configure it"),
    "constraint": ("Constraint {id} is ignored: {value}", "correct or remove it"),
    "constraint-fallback": ("Constraint {id}: {value}; using {name}", "correct the constraint"),
    "failure-timeout": (
        "Resource {id}: failure-timeout is ignored because it conflicts with on-fail=block",
        "remove one of the two settings",
    ),
    "fencing-level": ("Fencing level {id} is ignored: {value}", "correct the level"),
    "discovery": ("Node {id}: resource-discovery-enabled is not supported there", "use location constraints"),
    "unclean": (
        "Node {name} is unclean and cannot be fenced, so its resources cannot be recovered elsewhere",
        "regain quorum, or enable fencing and define a device; only if it is certainly off: node clearstate",
    ),
    "failed": ("Failure of {name} of {id} on {value}", "see the failed actions in the cluster status"),
    "threshold": ("Resource {id} has failed too often on {value} to run there", "clean it up there to allow it again"),
    "fencing": ("Node {name} is going to be fenced: {value}", ""),
    "no-quorum": (
        "No quorum: lost nodes cannot be fenced, and resources follow no-quorum-policy={value}",
        "bring more nodes back",
    ),
    "multiple": ("Resource {id} may be active on {value} nodes", "make sure that only the cluster starts it"),
    "duplicate": (
        "Operation {id} has the same name and interval as another operation of its resource; neither will run",
        "give each operation a different interval",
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


def constraint_error(ws: WorkingSet, element: _Element, problem: str) -> None:
    """Record that a constraint or one of its resource sets is invalid, and is ignored."""
    config_error(ws, "constraint", element, id=element.get("id") or "", value=problem)


def constraint_fallback(ws: WorkingSet, element: _Element, problem: str, used: str, *, is_error: bool) -> None:
    """Record that the scheduler applies a constraint with the setting `used` in place of an invalid one."""
    report = config_error if is_error else config_warning
    report(ws, "constraint-fallback", element, id=element.get("id") or "", name=used, value=problem)
