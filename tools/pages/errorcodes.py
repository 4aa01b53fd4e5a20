"""The error code reference, generated from the diagnostic classes."""

from __future__ import annotations

import importlib
import re
from itertools import groupby
from pathlib import Path

import hashell
from hashell.model.diagnostics import Diagnostic
from hashell.model.error_reason_codes import REASONS, derive_reason
from tools.pages.markdown import GENERATED, table

_HEAD = f"""# Error codes

{GENERATED}

With `--output-as=json`, errors, warnings and notes have the fields `code`, `reason`, `severity`, `text`, `remedy`,
`place` and `fields`. `code` and `reason` are stable, but wording is not. Scripts should test `reason`, because H106
covers [many different failures](#reasons-of-h106). The process's [exit code](compatibility.md#exit-codes) is separate.
"""
_AREAS = {
    "H1": "Shell",
    "H2": "Configuration language",
    "H3": "CIB",
    "H4": "Membership and corosync.conf",
    "H5": "Daemons and connections",
    "H6": "Agents",
    "H7": "Scheduler",
}
#: Descriptions of the diagnostics that compose their message at run time.
_MEANINGS = {
    "H101": "Unknown command",
    "H102": "Ambiguous abbreviation",
    "H103": "Wrong arguments for a command",
    "H104": "Invalid global option",
    "H106": "General command failure",
    "H107": "Nothing was committed because an earlier statement failed",
    "H108": "General note",
    "H109": "General warning",
    "H110": "A demo step timed out",
    "H111": "A prerequisite of the demo is missing or in use",
    "H201": "Syntax error",
    "H202": "Well-formed but invalid statement",
    "H206": "A group, clone or bundle names a missing or unsuitable resource",
    "H210": "The operation cannot be applied to this object. The reason is `no-such-node` or `no-such-resource` "
    "if it does not exist",
    "H212": "Duplicate object id",
    "H220": "A validation error blocks the commit",
    "H221": "Validation warning",
    "H222": "Validation error at a position in a file",
    "H223": "Validation warning at a position in a file",
    "H224": "The cluster or agent cannot parse a value",
    "H225": "A constraint names an unknown node",
    "H226": "The agent is not installed on any node",
    "H227": "No node is in the virtual IP's network",
    "H228": "No node has a file that the resource needs",
    "H229": "A cloned resource is unsafe on more than one node",
    "H230": "A related object was also changed",
    "H231": "Order constraints and groups form a cycle",
    "H401": "Syntax error in corosync.conf",
    "H402": "Invalid value in corosync.conf",
    "H403": "Conflicting or missing settings in corosync.conf",
    "H410": "The change to corosync.conf is not allowed",
    "H501": "Cannot connect to the cluster",
    "H509": "The change does not fit the current configuration",
    "H510": "The node is already running",
    "H521": "No embedded cluster exists",
    "H526": "An embedded node failed to start",
    "H530": "Another process already serves an IPC socket",
    "H701": "Error in the configuration or status",
    "H702": "Warning about the configuration or status",
    "H703": "Note about the configuration or status",
    "H710": "Invalid simulation input or option",
}
_FIELD = re.compile(r"\{(\w+)[^}]*\}")


def page() -> str:
    """Return the page with one table per code range."""
    parts = [_HEAD]
    for prefix, classes in groupby(_find_diagnostics(), key=lambda diagnostic: diagnostic.code[:2]):
        rows = [(cls.code, _format_reason(cls), str(cls.severity), _describe(cls)) for cls in classes]
        parts += [f"## {_AREAS[prefix]}\n", table(("Code", "Reason", "Severity", "Message or meaning"), rows)]
    parts.append("## Reasons of H106\n")
    for topic, reasons in REASONS.items():
        meanings = [(f"`{reason}`", meaning) for reason, meaning in reasons.items()]
        parts += [f"### {topic}\n", table(("Reason", "Meaning"), meanings)]
    return "\n".join(parts)


def list_reasons() -> set[str]:
    """Return every pair of code and reason, as `CODE reason`."""
    derived = {f"{cls.code} {derive_reason(cls.code, cls.__name__)}" for cls in _find_diagnostics()}
    return derived | {f"H106 {reason}" for reasons in REASONS.values() for reason in reasons}


def _format_reason(diagnostic: type[Diagnostic]) -> str:
    if diagnostic.code == "H106":
        return "[see below](#reasons-of-h106)"
    return f"`{derive_reason(diagnostic.code, diagnostic.__name__)}`"


def _find_diagnostics() -> list[type[Diagnostic]]:
    """Return the classes that declare a code, in code order, importing only the modules that contain one."""
    package = Path(hashell.__file__).parent
    found = set()
    for path in package.rglob("*.py"):
        if re.search(r'"H\d{3}"', path.read_text(encoding="utf-8")):
            name = ".".join(path.relative_to(package.parent).with_suffix("").parts).removesuffix(".__init__")
            classes = (value for value in vars(importlib.import_module(name)).values() if isinstance(value, type))
            found |= {cls for cls in classes if issubclass(cls, Diagnostic) and "code" in vars(cls)}
    return sorted(found - {Diagnostic}, key=lambda diagnostic: diagnostic.code)


def _describe(diagnostic: type[Diagnostic]) -> str:
    """Return the listed meaning, else the message with placeholders, else the summary of the class."""
    if diagnostic.code in _MEANINGS:
        return _MEANINGS[diagnostic.code]
    if _FIELD.sub("", diagnostic.says).strip(": "):
        message = _FIELD.sub(lambda field: field[1].upper(), diagnostic.says).replace("`", "'")
        return f"`{message}`"
    return (diagnostic.__doc__ or diagnostic.__name__).splitlines()[0]
