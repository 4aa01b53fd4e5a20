"""Schema validation of raw XML changes.

Pacemaker's CIB manager rejects any schema violation, but hashell's checks only the structure. A misspelled attribute,
such as `with-rsc-rol`, would be stored and ignored, and Pacemaker could no longer read the CIB.
"""

from __future__ import annotations

import copy
import sys
from collections.abc import Collection

from lxml import etree

from hashell.agenttools.cib_access import CibAccess, query_all
from hashell.agenttools.errors import ToolError
from hashell.agenttools.value_guard import guard_request
from hashell.model.cib.document import CallOption, Rc, rc_text
from hashell.model.cib_requests.processing import CibRequest, RequestContext, perform
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard
from hashell.model.schema import describe
from hashell.model.schema.elements import Violation
from hashell.model.schema.tolerance import sort_violations, tools_refuse
from hashell.stack.wire.cib.client import CibError


async def validate_request(
    cib: CibAccess,
    op: str,
    section: str | None,
    data: etree._Element | None,
    options: int = 0,
    *,
    accepted: Collection[Hazard] = (),
) -> None:
    """Raise ToolError if a request would violate the CIB's schema, or warn if the violation is a tolerated one.

    Values that the cluster would misread are rewritten in `data`, or refused too, unless they are `accepted`.
    """
    try:
        current = await query_all(cib)
    except CibError as error:
        if error.rc == Rc.EACCES:  # an ACL may allow creating an element although nothing is readable yet
            return
        raise

    def execute() -> etree._Element | None:
        request = CibRequest(op=op, section=section, data=copy.deepcopy(data), options=CallOption(options))
        outcome = perform(current, request, RequestContext(now_text=""))
        return outcome.document if outcome.rc == Rc.OK else None

    result = execute()
    if result is None:  # the CIB manager must judge the request, because ACLs may have hidden parts of this copy
        return
    if Hazard.MISREAD_VALUE not in accepted:
        result = guard_request(current, result, data, execute)
    if violations := check_change(current, result):
        raise ToolError("\n  ".join([f"Call failed: {rc_text(Rc.SCHEMA_VALIDATION)}", *violations]), ExitCode.CONFIG)


def check_change(before: etree._Element, after: etree._Element) -> list[str]:
    """Return a message for each schema error that a change adds, and print a warning for each tolerated violation.

    Existing violations are ignored, so that they do not block a repair or a handler script.
    """
    refused, tolerated = sort_violations(after, tools_refuse)
    old_refused, old_tolerated = sort_violations(before, tools_refuse) if refused or tolerated else ([], [])
    for violation in _subtract(tolerated, old_tolerated):
        print(violation.as_warning(), file=sys.stderr)
    return [str(violation) for violation in _subtract(refused, old_refused)]


def _subtract(violations: list[Violation], existing: list[Violation]) -> list[Violation]:
    known = {(describe(each.element), each.message) for each in existing}
    return [each for each in violations if (describe(each.element), each.message) not in known]
