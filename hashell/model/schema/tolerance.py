"""Which schema violations each front end refuses. It warns of the others.

A script that works must keep working, so a front end never starts to refuse a violation that it has accepted in a
release. A check that is added to the table therefore needs an entry here. The names are those of `Violation.subject`.
"""

from __future__ import annotations

from collections.abc import Callable

from lxml import etree

from hashell.model.cib.sections import CONFIGURATION_SECTIONS, parse_schema_version
from hashell.model.schema.elements import Violation, find_violations
from hashell.model.schema.shapes import Version

# The elements whose own attributes and children are only ever a reason for a warning.
_TOLERATED_ELEMENTS = (
    "cib", "configuration", *CONFIGURATION_SECTIONS, "lifetime", "acl_user", "role_ref", "read", "write", "deny",
)  # fmt: skip
# The other violations that no front end refuses, by tag.
_TOLERATED = {
    "acl_group": "id=",
    "obj_ref": "id=",
    "rsc_ticket": "rsc-role/with-rsc-role&",
    "rsc_colocation": "score-attribute-mangle&",
    "resource_set": "score&",
    "rule": "score/score-attribute!",
    "date_expression": "end/duration! end/duration&",
    **dict.fromkeys(("docker", "podman", "rkt"), "masters&"),
}
# The violations that `verify` refuses, but the tools do not.
_TOLERATED_BY_TOOLS = {
    "nvpair": "value! name&",
    "node": "type!",
    "rsc_colocation": "score-attribute&",
    "master": "<master>",
    "acl_user": "<acl_user>",
}
# The only violations that `simulate` refuses, and only those that no schema from 3.0 on allows.
_REFUSED_BY_SIMULATE = {
    "node": "type=",
    "nvpair": "name!",
    **dict.fromkeys(("primitive", "template"), "class= provider!"),
    "op": "name! interval! role= on-fail=",
    "rsc_location": "role= rsc/rsc-pattern/resource_set! rsc/rsc-pattern/resource_set& node/rule! node/rule& score!",
    "rsc_colocation": "rsc-role= with-rsc-role= rsc/resource_set! rsc/resource_set& with-rsc/resource_set! "
    "with-rsc/resource_set&",
    "rsc_order": "kind= first-action= then-action= symmetrical= require-all= first/resource_set! first/resource_set& "
    "then/resource_set! then/resource_set&",
    "rsc_ticket": "rsc-role= loss-policy= rsc/resource_set! rsc/resource_set&",
    "resource_set": "role= action= kind= sequential= require-all= resource_ref!",
    "expression": "attribute! operation!",
    "date_expression": "operation! start! end!",
    "fencing-level": "target/target-pattern/target-attribute!",
}


def sort_violations(
    cib: etree._Element, refuses: Callable[[Violation, Version], bool]
) -> tuple[list[Violation], list[Violation]]:
    """Return a CIB's violations of its schema: those that a front end `refuses`, and those that it tolerates."""
    refused: list[Violation] = []
    tolerated: list[Violation] = []
    if version := parse_schema_version(cib.get("validate-with")):
        for violation in find_violations(cib, version):
            group = refused if refuses(violation, version) else tolerated
            group.append(violation)
    return refused, tolerated


def tools_refuse(violation: Violation, version: Version) -> bool:
    """Return whether the bundled tools, such as `crm_verify` and `cibadmin`, refuse a violation."""
    if violation.entry is not None and version < violation.entry.since:
        return violation.element.tag != "cib" and violation.subject not in ("template", "requires=")
    return not _is_tolerated(violation, version) and not _is_listed(violation, _TOLERATED_BY_TOOLS)


def verify_refuses(violation: Violation, version: Version) -> bool:
    """Return whether a violation fails `verify` and blocks a commit."""
    if violation.entry is not None and version < violation.entry.since:
        return violation.entry.name == "integer"
    return not _is_tolerated(violation, version) or _is_listed(violation, _TOLERATED_BY_TOOLS)


def simulate_refuses(violation: Violation, version: Version) -> bool:
    """Return whether `simulate` refuses a CIB with a violation."""
    if version < (3, 0) or not _is_listed(violation, _REFUSED_BY_SIMULATE):
        return False
    if violation.entry is not None:
        return violation.entry.until <= (3, 0)
    return violation.subject.endswith("=") or violation.element.get("id-ref") is None


def _is_tolerated(violation: Violation, version: Version) -> bool:
    """Return whether both `verify` and the tools accept a violation, other than syntax that is too new."""
    element, subject = violation.element, violation.subject
    if subject.endswith("@"):
        return subject != "a second rule in a location@"
    if violation.entry is not None and subject.startswith("<"):
        return next(element.iterancestors()).tag in _TOLERATED_ELEMENTS
    if element.tag in _TOLERATED_ELEMENTS or element.get("id-ref") is not None:
        return True
    if subject == "reference=":
        return bool(element.xpath("@reference = //acl_target/@id"))
    if subject.endswith("=") and violation.entry is not None:
        return violation.entry.name == "ping"
    if subject == "rule&" or violation.entry is not None:
        return version < (4, 0)
    return _is_listed(violation, _TOLERATED)


def _is_listed(violation: Violation, subjects: dict[str, str]) -> bool:
    return violation.subject in subjects.get(violation.element.tag, "").split()
