"""Schema validation of raw XML changes.

Pacemaker's CIB manager rejects any schema violation, but hashell's checks only the structure. A misspelled attribute,
such as `with-rsc-rol`, would be stored and ignored, and Pacemaker could no longer read the CIB.
"""

from __future__ import annotations

import copy

from lxml import etree

from hashell.agenttools.cib_access import CibAccess, query_all
from hashell.agenttools.errors import ToolError
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.document import CallOption, Rc, rc_text
from hashell.model.cib_requests.processing import CibRequest, RequestContext, perform
from hashell.model.exit_codes import ExitCode
from hashell.model.schema import describe
from hashell.model.schema.additions import find_newer_syntax
from hashell.model.schema.elements import find_element_errors
from hashell.stack.wire.cib.client import CibError


async def validate_request(
    cib: CibAccess, op: str, section: str | None, data: etree._Element | None, options: int = 0
) -> None:
    """Raise ToolError if a request would violate the CIB's schema."""
    try:
        current = await query_all(cib)
    except CibError as error:
        if error.rc == Rc.EACCES:  # an ACL may allow creating an element although nothing is readable yet
            return
        raise
    request = CibRequest(op=op, section=section, data=copy.deepcopy(data), options=CallOption(options))
    if violations := find_new_violations(current, request):
        raise ToolError("\n  ".join([f"Call failed: {rc_text(Rc.SCHEMA_VALIDATION)}", *violations]), ExitCode.CONFIG)


def find_new_violations(cib: etree._Element, request: CibRequest) -> list[str]:
    """Return a message for each schema violation that a request would add to the CIB.

    Existing violations are ignored, so that they do not block a repair or a handler script. The result is empty if the
    request cannot be applied to `cib` at all. The CIB manager must judge such a request, because ACLs may have hidden
    parts of this copy.
    """
    outcome = perform(cib, request, RequestContext(now_text=""))
    if outcome.rc != Rc.OK or not (violations := list_violations(outcome.document)):
        return []
    existing = set(list_violations(cib))
    return [violation for violation in violations if violation not in existing]


def list_violations(cib: etree._Element) -> list[str]:
    """Return a message for each element or attribute of a CIB that its schema does not allow."""
    configuration = cib.find("configuration")
    if configuration is None or cib.get("validate-with") == "none":
        return []
    version = Cib(cib).schema_version
    errors = [*find_element_errors(configuration, version), *find_newer_syntax(cib, version)]
    return [f"{describe(element)}: {message} ({hint})" for element, message, hint in errors]
