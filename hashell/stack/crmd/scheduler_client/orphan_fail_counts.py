"""Fail counts left by deleted resources, which would ban a new resource of the same name from a node.

The scheduler clears them only while the deleted resource has history. They remain if the history was removed first, or
a failure was counted afterwards.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from lxml import etree

from hashell.stack.crmd.scheduler_client.orphan_bundles import compile_bundle_pattern

_FAILURE = re.compile(r"(?:fail-count|last-failure)-([^#]+)#")


def find_orphan_failures(cib: etree._Element) -> Iterator[tuple[str, str]]:
    """Remove deleted resources' failure attributes from this CIB copy, and yield each (node, resource) pair.

    The resource name includes any clone instance number.
    """
    found: dict[tuple[str, str], list[etree._Element]] = {}
    for pair in cib.iterfind("status/node_state/transient_attributes/*/nvpair"):
        if failure := _FAILURE.match(pair.get("name") or ""):
            state = next(pair.iterancestors("node_state"))
            found.setdefault((state.get("uname") or "", failure[1]), []).append(pair)
    if not found:
        return
    known = _collect_known_names(cib)
    bundles = [compile_bundle_pattern(one.get("id", "")) for one in cib.iterfind("configuration/resources//bundle")]
    for (node, resource), pairs in found.items():
        name = resource.partition(":")[0]
        if name in known or any(parts.fullmatch(name) for parts in bundles):
            continue
        for pair in pairs:
            if (parent := pair.getparent()) is not None:
                parent.remove(pair)
        yield node, resource


def _collect_known_names(cib: etree._Element) -> set[str]:
    """Return the resource names that the CIB still knows, to recognize fail counts of deleted resources.

    These are the configured primitives, the guest nodes and all resources with operation history.
    """
    resources = cib.iterfind("configuration/resources//primitive")
    guests = cib.iterfind("configuration/resources//nvpair[@name='remote-node']")
    history = cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource")
    names = {element.get("id", "").partition(":")[0] for found in (resources, history) for element in found}
    return names | {pair.get("value", "") for pair in guests}
