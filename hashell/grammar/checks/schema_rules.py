"""Reports a configuration's schema violations by the objects of the configure language that contain them.

The errors cannot be forced, because Pacemaker would reject the CIB (docs/protocols/crm-language.md 0 and 6).
"""

from __future__ import annotations

from lxml.etree import _Element as Element

from hashell.grammar.configuration import Configuration
from hashell.grammar.diagnostics import CheckError, CheckWarning
from hashell.grammar.editable_cib import object_id
from hashell.grammar.syntax_tree import keyword_of
from hashell.model.diagnostics import Diagnostic, Severity
from hashell.model.schema import UnknownReference, describe, find_cib_problems
from hashell.model.schema.elements import find_violations
from hashell.model.schema.tolerance import verify_refuses


def find_schema_errors(config: Configuration) -> tuple[list[Diagnostic], list[Diagnostic]]:
    """Return the schema violations that block a commit, and warnings for the others."""
    structural = [problem for problem in find_cib_problems(config.root) if _is_reported(problem)]
    reported = {problem.path for problem in structural}
    errors: list[Diagnostic] = [*structural]
    warnings: list[Diagnostic] = []
    version = config.schema_version
    for violation in find_violations(config.root, version):
        if describe(violation.element) in reported:
            continue
        owner = _owner(violation.element)
        if verify_refuses(violation, version):
            errors.append(CheckError(owner=owner, message=violation.message, hint=violation.hint))
        elif config.schema != "none":
            warnings.append(CheckWarning(owner=owner, message=violation.message, hint=violation.hint))
    if (3, 0) <= version < (4, 0):  # valid, but usually a mistake
        for pair in config.configuration.iterfind(".//nvpair[@id][@name]"):
            if pair.get("value") is None:
                message = f"{pair.get('name')} has no value"
                warnings.append(CheckWarning(owner=_owner(pair), message=message, hint="write NAME=VALUE"))
    return errors, warnings


def _owner(element: Element) -> str:
    """Return the name of the configuration object that contains an element."""
    above = next(filter(keyword_of, (element, *element.iterancestors())), None)
    return object_id(above) if above is not None else str(element.tag)


def _is_reported(problem: Diagnostic) -> bool:
    """Return whether to report a structural problem. The table's check has a better remedy for a missing resource."""
    if isinstance(problem, UnknownReference):
        return problem.attribute == "id-ref"
    return problem.severity is Severity.ERROR
