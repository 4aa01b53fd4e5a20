"""Failures that are left of deleted resources, which would bar a new one of the same name from a node.

The scheduler has them cleared by the history of the deleted resource. Where that has gone first, or a failure was
counted after it, nobody else would.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from lxml import etree

from hashell.stack.crmd.scheduler.orphan_bundles import parts_of

_FAILURE = re.compile(r"(?:fail-count|last-failure)-([^#]+)#")


def find_orphan_failures(cib: etree._Element) -> Iterator[tuple[str, str]]:
    """Node and resource, also with the number of a clone's instance; they are taken out of this copy of the CIB."""
    found: dict[tuple[str, str], list[etree._Element]] = {}
    for pair in cib.iterfind("status/node_state/transient_attributes/*/nvpair"):
        if failure := _FAILURE.match(pair.get("name") or ""):
            state = next(pair.iterancestors("node_state"))
            found.setdefault((state.get("uname") or "", failure[1]), []).append(pair)
    if not found:
        return
    known = _known(cib)
    bundles = [parts_of(one.get("id", "")) for one in cib.iterfind("configuration/resources//bundle")]
    for (node, resource), pairs in found.items():
        name = resource.partition(":")[0]
        if name in known or any(parts.fullmatch(name) for parts in bundles):
            continue
        for pair in pairs:
            if (parent := pair.getparent()) is not None:
                parent.remove(pair)
        yield node, resource


def _known(cib: etree._Element) -> set[str]:
    """The names that are configured, those of guests included, and those of which there is a history."""
    resources = cib.iterfind("configuration/resources//primitive")
    guests = cib.iterfind("configuration/resources//nvpair[@name='remote-node']")
    history = cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource")
    names = {element.get("id", "").partition(":")[0] for found in (resources, history) for element in found}
    return names | {pair.get("value", "") for pair in guests}
