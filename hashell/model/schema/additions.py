"""The syntax that each version of the CIB schema added, and its use in a CIB that declares an earlier version."""

from __future__ import annotations

from collections.abc import Iterator

from lxml import etree

from hashell.model.cib.document import nodes_matching
from hashell.model.schema.elements import Finding

_ROLE_ATTRIBUTES = (
    ("op", "role"), ("resource_set", "role"), ("rsc_location", "role"), ("rsc_ticket", "rsc-role"),
    ("rsc_colocation", "rsc-role"), ("rsc_colocation", "with-rsc-role"),
)  # fmt: skip
#: XPath expressions, separated by spaces.
_ADDITIONS = {
    (1, 2): "acls fencing-topology rsc_ticket template utilization node[@score] op[@on-fail='restart-container'] "
    "primitive[@class='nagios'] primitive[@class='service'] primitive[@class='systemd'] resource_set[@require-all] "
    "rsc_location[@role] rsc_location[resource_set]",
    (1, 3): "tags node[@type='remote'] nvpair[@id-ref]",
    (2, 0): "acl_group acl_permission acl_target acl_role[@description]",
    (2, 1): "resource_set[@ordering]",
    (2, 2): "rsc_location[@resource-discovery]",
    (2, 3): "rsc_order[@require-all]",
    (2, 4): "fencing-level[@target-attribute]",
    (2, 5): "alerts",
    (2, 6): "rsc_location[@rsc-pattern]",
    (2, 7): "template[@class='nagios'] template[@class='service'] template[@class='systemd']",
    (2, 8): "bundle",
    (2, 9): "expression[@value-source]",
    (2, 10): "rkt select",
    (3, 0): "docker[@promoted-max] rkt[@promoted-max] network[@add-host] resource_set[@kind]",
    (3, 2): "podman",
    (3, 4): "op_expression rsc_expression op[@on-fail='demote']",
    (3, 5): "expression[@type='integer']",
    (3, 6): "rsc_colocation[@influence]",
    (3, 7): " ".join(f"{tag}[@{name}='Promoted'] {tag}[@{name}='Unpromoted']" for tag, name in _ROLE_ATTRIBUTES),
    (3, 8): "acl_group[@name] acl_target[@name]",
    (3, 9): "date_spec[@minutes] date_spec[@seconds] date_spec[@yeardays] duration[@days] duration[@minutes] "
    "duration[@seconds]",
}


def find_newer_syntax(cib: etree._Element, version: tuple[int, int]) -> Iterator[Finding]:
    """Yield each element, attribute and value in a CIB that needs a later schema than `version` (major, minor)."""
    for (major, minor), paths in _ADDITIONS.items():
        if (major, minor) <= version:
            continue
        for path in paths.split():
            for element in nodes_matching(cib, f"/cib/configuration//{path}"):
                message = f"{path} needs the schema pacemaker-{major}.{minor} or later"
                yield element, message, "`cibadmin --upgrade --force` upgrades the CIB"
